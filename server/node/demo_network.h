/* demo_network.h: the simulated network between the regions of "cairnd demo".
 *
 *     node in fra ──> advertised RPC port ── delay ──> real RPC port of a node in ams
 *
 * A proxy owns the ports that the nodes advertise, and copies each connection's bytes after half of
 * the round trip between the two regions. The nodes run the same code as on a real network, and the
 * proxy needs no privileges. It learns a connection's region from the source address, because each
 * region's nodes connect from their own loopback address.
 *
 * While the file cut-REGION exists in the demo's directory, no bytes enter or leave that region.
 * Connections stay open, as they do when packets are lost.
 *
 * The nodes of a demo trust connections of their own user, and the proxy would hide a peer's user
 * from them. It therefore refuses other users itself.
 */
#ifndef CAIRN_SERVER_NODE_DEMO_NETWORK_H
#define CAIRN_SERVER_NODE_DEMO_NETWORK_H

#include "base/runtime/env_local.h"
#include "storage/tablet/zone_map.h"

enum { DEMO_NODES_MAX = 16, DEMO_REGIONS_MAX = 5, DEMO_HOST_BYTES = 16 };

struct demo_network {
    int region_count;
    char regions[DEMO_REGIONS_MAX][STORE_ZONE_MAX];
    uint32_t round_trip_ms[DEMO_REGIONS_MAX][DEMO_REGIONS_MAX];
    int node_count;
    /* The ports of the first node. Those of the others follow. */
    uint16_t advertised_port, real_port;
    const char *dir;
    /* The proxy sets these if it cannot open its ports. */
    struct err failure;
    _Atomic bool has_failed;
};

/* Reads the options --regions and --delays, of which the second may be NULL. */
MUST_CHECK int demo_network_parse(struct demo_network *network, const char *regions,
                                  const char *delays, struct err *err);
/* Returns the region of the node with this index. The nodes of a region are consecutive. */
int demo_network_region_of(const struct demo_network *network, int node);
/* Writes the address from which the nodes of a region must connect. */
void demo_network_source_host(int region, char out[DEMO_HOST_BYTES]);
/* Starts the proxy in a thread, which uses the arguments until the process exits. */
MUST_CHECK int demo_network_start(struct demo_network *network, struct env *env,
                                  const struct env_local *local, struct err *err);

#endif

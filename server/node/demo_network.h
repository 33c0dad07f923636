/* demo_network.h: the simulated network between the regions of "cairnd demo".
 *
 *     node in fra ──> 127.0.0.1:PORT ── delay ──> 127.0.2.2:PORT, a node in ams
 *
 * Each region has its own loopback address, at which its nodes listen and from which they connect.
 * They advertise 127.0.0.1, where a proxy listens. It copies each connection's bytes after half of
 * the round trip between the two regions. The nodes run the same code as on a real network, and the
 * proxy needs no privileges.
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
    uint16_t first_port; /* The RPC port of the first node. Those of the others follow. */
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
/* Writes the loopback address of a region. */
void demo_network_host_of(int region, char out[DEMO_HOST_BYTES]);
/* Starts the proxy in a thread, which uses the arguments until the process exits. */
MUST_CHECK int demo_network_start(struct demo_network *network, struct env *env,
                                  const struct env_local *local, struct err *err);

#endif

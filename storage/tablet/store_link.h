/* store_link.h: what a node has measured about its links to the other nodes.
 *
 * Any core may ask for round trips.
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_LINK_H
#define CAIRN_STORAGE_TABLET_STORE_LINK_H

#include "storage/tablet/store.h"

/* Returns the round trip of heartbeats to `node` on the path in use. The value falls at once and
 * rises slowly, so a late answer hardly changes it. It is 0 for this node, for an unknown node and
 * before the first answer. */
uint64_t store_round_trip_us(const struct store *store, uint32_t node);
/* Returns the longest round trip to a live node. */
uint64_t store_round_trip_us_max(const struct store *store);

/* Returns true if every heartbeat to `node` has taken at least handoff_round_trip_us for over a
 * second. A busy machine can delay all answers for that long, so for 30 seconds after a fast one,
 * they must take four times as long. */
bool store_node_is_distant(const struct store *store, uint32_t node);
/* Takes the round trip of one heartbeat into account for store_node_is_distant. */
struct store_peer;
void store_link_sample(struct store_peer *peer, uint64_t round_trip_us, uint64_t now_us);

/* Reports the state of the heartbeats to the RPC layer, which searches for paths (rpc_link.h). Core
 * 0 calls this in each heartbeat turn, after it has sent the pings. */
void store_link_update(struct store *store, uint64_t now_us);

#endif

/* store_sparse.h: sparse heartbeats, which keep the idle traffic of a large cluster linear in its
 * size (membership.md, H1 to H4).
 *
 * Every node pings the *monitors* several times a second. These are the nodes that vote or are
 * about to, and the nodes of the system group. It pings any other peer rarely, and counts it as
 * alive in between. A monitor that misses the pings of a node names it to all nodes as a *suspect*,
 * and each of them then pings the suspect at once.
 *
 * Invariants:
 * 1. A node declares a peer lost only because its own pings went unanswered. A wrong or lost
 *    suspicion costs messages or time.
 * 2. Nothing here extends a lease or a promise. Those last STORE_SUPPORT_MS as in a small cluster.
 *
 * Only the first three functions may be called on a core other than core 0.
 */
#ifndef CAIRN_STORAGE_TABLET_STORE_SPARSE_H
#define CAIRN_STORAGE_TABLET_STORE_SPARSE_H

#include "storage/tablet/store.h"

/* With sparse heartbeats, a monitor is pinged in one of this many heartbeat turns. */
enum { STORE_SPARSE_TURNS = 3 };

bool store_is_sparse(const struct store *store);
/* Returns whether heartbeats are sparse and there are too many nodes for all of them to vote. */
bool store_is_large(const struct store *store);
/* Returns the nodes that every node pings often. Without sparse heartbeats, these are all nodes. */
struct node_set store_monitors(const struct store *store);

/* Derives the monitors from the membership record that is being published. */
void store_sparse_publish(struct store *store);
/* Returns the nodes to ping in this heartbeat turn. `is_late` says that the turn ends a pause. */
struct node_set store_sparse_turn(struct store *store, uint64_t now_us, bool is_late);
/* Takes note of the suspects that a heartbeat of node `from` has named. */
void store_sparse_hear(struct store *store, uint32_t from, struct node_set suspects);
/* Returns whether to send the next ping to `node` now, in one write with the answer to its ping. */
bool store_sparse_pings_back(struct store *store, uint32_t node);
/* Returns for how much longer than STORE_SUPPORT_MS `node` counts as alive, now that it has
 * answered the ping that was sent at `sent_us`. */
uint64_t store_sparse_extension_us(const struct store *store, uint32_t node, uint64_t sent_us);

#endif

/* route_summary.h: counts a node's replicas by their state, without a visit to each idle group.
 *
 * Every heartbeat reports these counts, so they are kept until a route changes. Any core may call
 * the functions.
 */
#ifndef CAIRN_STORAGE_TABLET_ROUTE_SUMMARY_H
#define CAIRN_STORAGE_TABLET_ROUTE_SUMMARY_H

#include <stdint.h>

struct store;

struct route_summary {
    uint32_t held_count;   /* The groups that are assigned to this node. */
    uint32_t moving_count; /* Those of them whose members differ from their assignment. */
    bool is_leading;       /* Whether the node leads any group. */
};

struct route_summary_cache {
    _Atomic uint32_t change_count;
    _Atomic uint64_t packed;     /* A summary, with the `change_count` at which its pass began. */
    _Atomic uint64_t pass_count; /* The passes over all routes, for tests. */
};

struct route_summary route_summary_get(const struct store *store);
/* Must follow each change of the number of routes, of their node sets or of their `leads`. It must
 * precede the publication of the membership version that made the change (membership.md, M3). */
void route_summary_invalidate(struct store *store);

#endif

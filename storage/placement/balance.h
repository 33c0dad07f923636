/* balance.h: the next step towards even shares of copies and leaders. Pure: a view of the cluster
 * goes in, one step and its reason come out; or why there is none.
 *
 * In this order, each only when those before it have nothing to do:
 *
 *     1  the lead of any group away from a node whose disk is slow
 *     2  a new data group, until there are as many as nodes, and none need lead 1.2 times the mean
 *     3  a copy from a node to one that has two fewer
 *     4  a copy, or two in exchange, where a node holds over 1.1 times the mean of bytes
 *     5  the lead of a data group, until no node could lead two fewer than another
 *
 * A copy that leads gives that up first, as a step of its own.
 *
 * With as many groups as nodes, 3 leaves each node with three copies; then there is a way to let
 * each lead one (Hall's theorem), and 5 finds it, through other nodes if need be. Group 1 is small
 * and stays where it is.
 *
 * Invariants
 * 1. It never oscillates: by an unchanged view each step lowers the first of these that it changes,
 *    and none before: leads on slow nodes, groups missing, the sums of squares of copies, of bytes,
 *    of leads, the length of the shortest way that lowers the last.
 *    A lead given up for a copy is followed by a copy.
 * 2. Bytes move only for a twentieth of the mean and BALANCE_GAIN_BYTES_MIN, which noise is not.
 * 3. Every group keeps three copies, on nodes that share; none goes to a disk that has not twice
 *    its bytes free.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_BALANCE_H
#define CAIRN_STORAGE_PLACEMENT_BALANCE_H

#include "storage/tablet/place.h"

enum { BALANCE_GAIN_BYTES_MIN = 32 << 20, BALANCE_TEXT_MAX = 200 };

struct balance_group {
    node_set holders;
    uint32_t leader; /* 0: not known */
    uint64_t bytes;
    bool has_moved; /* lately: not again for its bytes */
};

struct balance_view {
    node_set nodes;      /* that share: up, and not going */
    node_set slow, full; /* their disks */
    bool is_calm;        /* all holders are among the nodes, and all is in place; else only 1 */
    uint64_t free_bytes[NODE_SET_MAX + 1]; /* by node */
    uint32_t n_groups;
    struct balance_group groups[1 + PLACE_DATA_GROUPS_MAX]; /* of group i + 1 */
};

enum balance_kind { BALANCE_NONE, BALANCE_RELIEVE, BALANCE_ADD, BALANCE_COPY, BALANCE_LEAD };

struct balance_step {
    enum balance_kind kind;
    uint32_t group, from, to;
    uint32_t back;    /* COPY: the group that goes the other way; 0: none */
    node_set holders; /* ADD */
    char text[BALANCE_TEXT_MAX];
};

/* Of the data groups. */
struct balance_share {
    uint32_t copies, leads;
    uint64_t bytes;
};

void balance_next(const struct balance_view *view, struct balance_step *step);
/* The view as it will be after the step. */
void balance_apply(struct balance_view *view, const struct balance_step *step);
/* shares: [NODE_SET_MAX + 1], by node. */
void balance_count(const struct balance_view *view, struct balance_share *shares);
/* The most bytes on a node, over the mean; 1 where there are none. */
double balance_skew(const struct balance_view *view);

#endif

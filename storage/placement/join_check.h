/* join_check.h: whether --join names the cluster that an existing store belongs to.
 *
 * A store never changes its cluster. A node whose --join list names another cluster must not start,
 * because it would serve its own cluster while the operator believes that it has joined the other.
 * A list may also be out of date, or its nodes may be down, and neither prevents a restart.
 *
 * The functions are pure. placement.c collects the answers of the listed addresses.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_JOIN_CHECK_H
#define CAIRN_STORAGE_PLACEMENT_JOIN_CHECK_H

#include "storage/placement/bootstrap.h"

enum join_verdict {
    /* The --join list names only this node, or a present or former member, or an address that
     * answers for the same cluster, or this single node together with an empty node that will join
     * it. */
    JOIN_OWN_CLUSTER,
    /* None of the conditions of JOIN_OWN_CLUSTER holds, and a listed node has another cluster ID or
     * an untrusted certificate. */
    JOIN_OTHER_CLUSTER,
    /* The --join list names only unknown addresses, and their answers do not show which cluster
     * they belong to. */
    JOIN_UNCONFIRMED,
};

/* Checks the --join list of a store that has a complete identity. stands[i] is the answer from
 * address i. `own_address` and `own_nonce` identify this process. Unless the result is
 * JOIN_OWN_CLUSTER, *at receives the position of an address that caused it. */
enum join_verdict join_check(const struct store_identity *id, const struct join_list *list,
                             const struct bootstrap_stand *stands, const char *own_address,
                             uint64_t own_nonce, uint32_t *at);

/* Sets and returns object_not_in_prerequisite_state (55000), with the remedy in the hint, for the
 * address that join_check has named. */
int join_refuse(const struct store_identity *id, const char *address,
                const struct bootstrap_stand *stand, struct err *err) MUST_CHECK;

#endif

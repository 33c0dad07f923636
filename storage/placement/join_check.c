/* join_check.c: validates the --join list of an existing store. */
#include "storage/placement/join_check.h"

#include <stdio.h>
#include <string.h>

static bool is_member_address(const struct store_identity *id, const char *address)
{
    for (uint32_t i = 0; i < id->n_nodes; i++) {
        if (strcmp(id->nodes[i].rpc, address) == 0)
            return true;
    }
    return false;
}

enum join_verdict join_check(const struct store_identity *id, const struct join_list *list,
                             const struct bootstrap_stand *stands, const char *own_address,
                             uint64_t own_nonce, uint32_t *at)
{
    enum join_verdict verdict = JOIN_OWN_CLUSTER;
    bool lists_self = false;
    bool has_newcomer = false;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct bootstrap_stand *stand = &stands[i];
        const char *address = list->addresses[i];
        if (strcmp(address, own_address) == 0 ||
            strcmp(address, id->nodes[id->node_id - 1].rpc) == 0 ||
            (stand->answered && stand->nonce == own_nonce)) {
            lists_self = true;
            continue;
        }
        bool has_cluster = stand->answered && stand->has_identity;
        if (is_member_address(id, address) ||
            (has_cluster && memcmp(stand->cluster_id, id->cluster_id, sizeof id->cluster_id) == 0))
            return JOIN_OWN_CLUSTER;
        has_newcomer = has_newcomer || (stand->answered && !stand->has_identity);
        if (verdict != JOIN_OTHER_CLUSTER) {
            verdict = has_cluster || stand->is_untrusted ? JOIN_OTHER_CLUSTER : JOIN_UNCONFIRMED;
            *at = i;
        }
    }
    return verdict == JOIN_UNCONFIRMED && lists_self && has_newcomer ? JOIN_OWN_CLUSTER : verdict;
}

int join_refuse(const struct store_identity *id, const char *address,
                const struct bootstrap_stand *stand, struct err *err)
{
    char ours[33];
    char theirs[33];
    char fact[80] = "is not a member of it";
    store_cluster_text(id->cluster_id, ours);
    store_cluster_text(stand->cluster_id, theirs);
    if (stand->answered && stand->has_identity)
        (void)snprintf(fact, sizeof fact, "belongs to cluster %s", theirs);
    else if (stand->is_untrusted)
        (void)snprintf(fact, sizeof fact, "has the certificate of another cluster");
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "store directory belongs to cluster %s%s, but node at %s %s", ours,
            id->n_nodes == 1 ? ", which it formed when it ran alone" : "", address, fact);
    return err_hint(err, "To join that node, move this store away and start with an empty "
                         "directory. To keep this store's data, start without --join; other nodes "
                         "can then join this one with empty directories.");
}

#include "storage/txn/gateway/kv_deciders.h"

#include "storage/kv_availability.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/route/nearest_replica.h"

enum { ANCHOR_CANDIDATES_MAX = 8, FORCED_REGION_COUNT = 3 };
/* The group is moving or about to move, so it shares its fate with no other group. */
enum { UNKNOWN_REGION = UINT16_MAX };

static bool needs_region(const struct kv *kv, uint32_t group, struct node_set region)
{
    struct store_route route = {0};
    uint32_t inside = 0;
    store_route(kv->store, group, &route);
    for (uint32_t i = 0; i < route.n_replicas; i++)
        inside += node_set_has(region, route.nodes[i]);
    return 2 * inside >= route.n_replicas;
}

static bool survives_any_region(const struct kv *kv, uint32_t group)
{
    struct node_set holders = store_group_holders(kv->store, group);
    for (uint32_t node = 0; (node = node_set_next(holders, node));)
        if (needs_region(kv, group, store_region_nodes(kv->store, node)))
            return false;
    return true;
}

/* Returns the first node of a region whose loss would stop the group but not the cluster.
 * Without such a region, it returns 0 or UNKNOWN_REGION. */
static node_id find_critical_region(const struct kv_txn *txn, uint32_t group,
                                    bool spans_tablespaces)
{
    const struct kv *kv = txn->kv;
    if (group == PLACE_SYSTEM_GROUP)
        return 0;
    /* The path is forced, so each transaction assumes a different layout. */
    if (!store_has_regions(kv->store))
        return (node_id)((txn->id.number + group) % FORCED_REGION_COUNT);

    struct store_route route = {0};
    store_route(kv->store, group, &route);
    for (uint32_t i = 0; i < route.n_replicas; i++) {
        struct node_set region = store_region_nodes(kv->store, route.nodes[i]);
        if (needs_region(kv, group, region) && !needs_region(kv, PLACE_SYSTEM_GROUP, region))
            return node_set_next(region, 0);
    }

    /* After a change of its policy, the group may move into one region before the commit ends. */
    struct node_set home = store_group_home_region(kv->store, group);
    bool is_entering = !node_set_is_empty(home) && !needs_region(kv, PLACE_SYSTEM_GROUP, home);
    /* Until a move has ended, the voters may need a region that the assigned replicas do not. */
    bool may_be_leaving = spans_tablespaces && !store_group_is_in_place(kv->store, group) &&
                          survives_any_region(kv, PLACE_SYSTEM_GROUP);
    return is_entering || may_be_leaving ? UNKNOWN_REGION : 0;
}

/* Returns whether one of the groups, which all seem to need the region, could survive its loss.
 * The voters can be one move behind the assigned replicas, and those can be behind the policy. */
static bool may_fail_apart(const struct kv *kv, const uint32_t *groups, uint32_t count,
                           node_id region)
{
    struct node_set inside = store_region_nodes(kv->store, region);
    for (uint32_t i = 0; i < count; i++) {
        bool is_inside = node_set_is_subset(store_group_holders(kv->store, groups[i]), inside);
        bool is_staying = node_set_has(store_group_home_region(kv->store, groups[i]), region);
        if (!is_inside || !is_staying)
            return true;
    }
    return false;
}

static bool has_several_tablespaces(const struct kv *kv, const uint32_t *groups, uint32_t count)
{
    uint32_t first = store_group_tablespace(kv->store, groups[0]);
    for (uint32_t i = 1; i < count; i++)
        if (store_group_tablespace(kv->store, groups[i]) != first)
            return true;
    return false;
}

struct placement_pin kv_deciders_pin(const struct kv_txn *txn, const uint32_t *groups,
                                     uint32_t count)
{
    struct store *store = txn->kv->store;
    bool needs_pin = store_has_regions(store) && has_several_tablespaces(txn->kv, groups, count);
    return needs_pin ? placement_pin_take(store) : (struct placement_pin){0};
}

uint32_t kv_deciders_sort(const struct kv_txn *txn, uint32_t *groups, uint32_t count)
{
    /* The status promises whole tablespaces, so a commit within one needs less caution. */
    bool spans_tablespaces = has_several_tablespaces(txn->kv, groups, count);
    node_id first_region = find_critical_region(txn, groups[0], spans_tablespaces);
    uint32_t early_count = first_region != 0;
    bool are_alike = first_region != UNKNOWN_REGION;
    for (uint32_t i = 1; i < count; i++) {
        uint32_t group = groups[i];
        node_id region = find_critical_region(txn, group, spans_tablespaces);
        are_alike &= region == first_region;
        if (region) {
            groups[i] = groups[early_count];
            groups[early_count++] = group;
        }
    }

    if (are_alike && first_region && spans_tablespaces && store_has_regions(txn->kv->store))
        are_alike = !may_fail_apart(txn->kv, groups, count, first_region);
    return are_alike ? 0 : early_count;
}

/* A group that the transaction has asked before may still have an abandoned request of it. */
static bool may_be_anchor(const struct kv_txn *txn, uint32_t group)
{
    return store_group_tablespace(txn->kv->store, group) == TABLESPACE_DEFAULT &&
           !kv_txn_find_part(txn, group) && !find_critical_region(txn, group, true) &&
           kv_group_has_quorum(txn->kv, group);
}

/* Prefers a leader in this region, and a data group to the system group. */
static uint32_t choose_anchor(const struct kv_txn *txn)
{
    uint32_t count = store_data_group_count(txn->kv->store), chosen = 0;
    count = count < ANCHOR_CANDIDATES_MAX ? count : ANCHOR_CANDIDATES_MAX;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t group = PLACE_DATA_GROUP_FIRST + (uint32_t)((txn->id.number + i) % count);
        if (!may_be_anchor(txn, group))
            continue;
        if (kv_group_has_leader(txn->kv, group) && !txn_group_is_far(txn->kv, group))
            return group;
        chosen = group;
    }
    return !chosen && may_be_anchor(txn, PLACE_SYSTEM_GROUP) ? PLACE_SYSTEM_GROUP : chosen;
}

int kv_deciders_add_anchor(struct task *task, struct kv_txn *txn, uint32_t *group, struct err *err)
{
    *group = choose_anchor(txn);
    if (!*group)
        return 0;

    /* The anchor needs an entry in its lock table, whose end keeps a late Prepare out (O8). Unlike
     * kv_txn_request, this does not enroll a SERIALIZABLE transaction, which is certified. */
    static const uint8_t no_rows[] = {0, 0, KV_LOCK_NONE, KV_WAIT, 0};
    struct kv_part *part = kv_txn_part(txn, *group);
    struct txn_call call;
    kv_txn_call_init(txn, part, TXN_OP_LOCK, *group, &call);
    call.isolation = KV_READ_COMMITTED;
    call.deadline_ns = 0;
    call.request = ++part->request;
    call.flags = lock_log_begin_request(txn, part, 0);
    call.body = no_rows;
    call.body_len = sizeof no_rows;

    struct txn_result result = {0};
    int code = kv_send_until_known(task, txn->kv, &call, &result, err);
    buf_done(&result.body);
    if (code || bug_if(result.status != TXN_OK || !result.incarnation, err))
        return err->code;
    part->incarnation = result.incarnation;
    part->lock_epoch = result.lock_epoch;
    return 0;
}

/* While replicas move, a group can have a leader without a majority of its assigned nodes. */
static bool is_lost(struct kv *kv, uint32_t group)
{
    struct store_route route;
    return store_route(kv->store, group, &route) &&
           !store_node_alive(kv->store, route.leader_node) && !kv_group_has_quorum(kv, group);
}

int kv_deciders_check_early(struct kv *kv, const uint32_t *groups, uint32_t count, struct err *err)
{
    /* A node that is cut off itself cannot tell, and its transactions may still survive. */
    if (!kv_group_has_quorum(kv, PLACE_SYSTEM_GROUP))
        return 0;

    for (uint32_t i = 0; i < count; i++) {
        if (!is_lost(kv, groups[i]))
            continue;
        err_set(err, ERR_SERIALIZATION_FAILURE, "could not commit: group %u has no leader",
                groups[i]);
        return kv_hint_lost_group(groups[i], err);
    }
    return 0;
}

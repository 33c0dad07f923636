/* forward_choice.c: chooses the node that runs a statement, from what its earlier runs have done.
 *
 * A wrong choice costs time but changes no answer, because a proxy returns what it cannot run.
 * Like any hidden retry, that can leave a gap in a sequence.
 */
#include <ctype.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "server/catalog/node_catalog.h"
#include "server/statement/forward_int.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_link.h"
#include "storage/tablet/store_regions.h"

enum {
    HINTS_MAX = 4096,
    MISSES_MAX = 10,
    /* A query is sent to a distant leader this often before it is measured here again. */
    DISTANT_QUERY_RUNS = 32,
    GROUP_IDS = PLACE_DATA_GROUPS_MAX + 2,
};
#define HINTS_IDLE_NS (600 * FORWARD_SECOND)

/* What a core knows about the statements that have the same text apart from their literals. */
struct forward_hint {
    uint32_t group;     /* The statement is sent to the leader of this group. */
    int64_t runs_left;  /* It runs this many more times on this node before it is forwarded. */
    uint8_t misses;     /* How often forwarding has recently saved nothing. */
    uint8_t query_runs; /* It counts toward DISTANT_QUERY_RUNS. */
    bool needs_origin;

    /* These describe its last run on this node (struct session_forward). */
    uint32_t round_trips;
    uint64_t plan_hash; /* It identifies the settings, including the search path. */
    bool only_if_distant, has_written, writes_fixed_table;
};

/* ---- hints ---- */

static void clear_map(struct intmap *map)
{
    for (size_t i = 0; i < map->entry_count; i++)
        free(map->entries[i].value);
    intmap_clear(map);
}

void forward_forget_hints(struct forward_core *core)
{
    clear_map(&core->hints);
    clear_map(&core->databases);
}

/* Hashes the text without its numbers and quoted strings. */
static uint64_t hash_text(const struct session *s, const struct forward_run *run)
{
    const uint64_t prime = UINT64_C(0x100000001b3);
    uint64_t hash = ((uint64_t)s->db_oid << 32 | s->role_oid) * prime;
    bool in_string = false;
    bool in_name = false;
    for (size_t i = 0; i < run->len; i++) {
        unsigned char c = (unsigned char)run->text[i];
        in_string ^= c == '\'';
        in_name = isalpha(c) || c == '_' || (in_name && isdigit(c));
        bool in_number = !in_name && (isdigit(c) || c == '-' || c == '.');
        if (!in_string && !in_number && c != '\'')
            hash = (hash ^ c) * prime;
    }
    return hash | 1;
}

/* The result is valid until the task waits. */
static struct forward_hint *find_hint(const struct session *s, uint64_t key)
{
    struct forward_core *core = s->sql_core->forward;
    uint64_t number = node_catalog_number(s->node->catalog);
    if (core->catalog_number != number || core->hints.count > HINTS_MAX)
        forward_forget_hints(core);
    core->catalog_number = number;
    return intmap_get(&core->hints, key);
}

/* ---- leaders and regions ---- */

/* Returns the node that leads the group, or 0 if it is unknown. */
static node_id leader_of(const struct session *s, uint32_t group)
{
    struct store_route route;
    return store_route(s->node->store, group, &route) ? route.leader_node : 0;
}

/* Returns false if a node is 0 or has no region. */
static bool share_region(const struct session *s, node_id a, node_id b)
{
    return a && b && node_set_has(store_region_nodes(s->node->store, a), b);
}

static struct forward_target target_of(const struct session *s, uint32_t group)
{
    node_id node = leader_of(s, group);
    bool is_distant =
        store_node_is_distant(s->node->store, node) && !share_region(s, kv_self(s->node->kv), node);
    return (struct forward_target){.node = node, .group = group, .is_distant = is_distant};
}

/* Returns true if the target leads all of the groups. A distant region counts as one node. */
static bool leads_all(const struct session *s, const struct forward_target *target,
                      const struct kv_usage *usage)
{
    for (uint32_t i = 0; i < usage->n_groups; i++) {
        node_id leader = leader_of(s, usage->groups[i]);
        bool is_neighbor = target->is_distant && share_region(s, target->node, leader);
        if (leader != target->node && !is_neighbor)
            return false;
    }
    return true;
}

static bool is_other_node(const struct session *s, node_id node)
{
    return node && node <= NODE_SET_MAX && node != kv_self(s->node->kv);
}

static bool accepts_statements(const struct session *s, node_id leader)
{
    if (!is_other_node(s, leader) || s->core->now < s->sql_core->forward->declined_until[leader])
        return false;

    struct sql_node *node = s->node;
    bool has_same_build = rpc_version_of(node->rpc, leader).build ==
                          rpc_version_of(node->rpc, kv_self(node->kv)).build;
    return has_same_build && store_node_alive(node->store, leader);
}

/* Returns an array that tells for each group whether it has a table of the session's database. */
static const bool *database_groups(const struct session *s)
{
    struct intmap *databases = &s->sql_core->forward->databases;
    bool *is_used = intmap_get(databases, s->db_oid);
    if (is_used)
        return is_used;

    is_used = mem_zalloc(GROUP_IDS, sizeof *is_used);
    intmap_put(databases, s->db_oid, is_used);

    uint64_t number;
    uint64_t at = 0;
    struct catalog *catalog = node_catalog_get(s->node->catalog, &number);
    for (const struct cat_object *obj; (obj = catalog_next_of(catalog, CLASS_RELATION, &at));) {
        const struct kv_schema *schema = obj->db_oid == s->db_oid ? obj->relation->schema : NULL;
        for (uint32_t i = 0; schema && schema->groups && i < schema->n_shards; i++)
            if (schema->groups[i] < GROUP_IDS)
                is_used[schema->groups[i]] = true;
    }
    catalog_unref(catalog);
    return is_used;
}

/* Returns true if `leader` is in another region, although this run may need only the data of this
 * node's region. The same text can use another partition with other values. */
static bool may_leave_region_in_vain(const struct session *s, const struct forward_hint *hint,
                                     node_id leader)
{
    node_id self = kv_self(s->node->kv);
    bool leaves_region = share_region(s, self, self) && !share_region(s, self, leader);
    bool writes_same_table = hint->writes_fixed_table && hint->plan_hash == s->settings->plan_hash;
    if (!leaves_region || writes_same_table)
        return false;

    const bool *is_used = database_groups(s);
    for (uint32_t group = 0; group < GROUP_IDS; group++)
        if (is_used[group] && share_region(s, self, leader_of(s, group)))
            return true;
    return false;
}

/* ---- the choice ---- */

bool forward_choose(const struct session *s, const struct forward_run *run,
                    struct forward_target *target)
{
    /* A core whose statements never gain does not even hash them. */
    struct forward_core *core = s->sql_core->forward;
    if (s->core->now >= core->hints_used_until)
        return false;

    uint64_t key = hash_text(s, run);
    const struct forward_hint *hint = find_hint(s, key);
    if (!hint || hint->runs_left || hint->needs_origin)
        return false;

    *target = target_of(s, hint->group);
    target->hint_key = key;
    if (hint->only_if_distant && !target->is_distant)
        return false;

    /* A session that accepts stale reads must not wait for a leader that it could do without. */
    bool is_distant_write = target->is_distant && hint->has_written;
    if (s->settings->s.max_read_staleness && !is_distant_write)
        return false;

    if (!accepts_statements(s, target->node) || may_leave_region_in_vain(s, hint, target->node))
        return false;

    core->hints_used_until = s->core->now + HINTS_IDLE_NS;
    return true;
}

/* ---- learning ---- */

void forward_learn_here(const struct session *s, const struct forward_run *run,
                        uint32_t round_trips)
{
    const struct session_forward *state = &run->state;
    struct forward_target target = {0};
    if (state->usage.n_groups)
        target = target_of(s, state->usage.groups[0]);
    if (atomic_load(&state->only_if_distant) && !target.is_distant)
        return;

    uint64_t saved_us =
        target.is_distant ? round_trips * store_round_trip_us(s->node->store, target.node) : 0;
    uint64_t output_bytes = s->client->ops->mark(s->client) - run->output_mark;
    bool needs_origin = atomic_load(&state->needs_origin) || forward_has_late_notice(s, saved_us) ||
                        output_bytes > (uint64_t)OPTIMIZATION(run_at_leader_bytes) / 2;

    /* A proxy costs CPU time, which a single saved round trip repays only over a distance. */
    bool is_distant_write = target.is_distant && state->has_written;
    int64_t round_trips_min = is_distant_write ? 2 : OPTIMIZATION(run_at_leader_round_trips);
    bool would_gain = round_trips >= round_trips_min && is_other_node(s, target.node) &&
                      leads_all(s, &target, &state->usage);
    if (!needs_origin && !would_gain)
        return;

    struct forward_core *core = s->sql_core->forward;
    uint64_t key = hash_text(s, run);
    struct forward_hint *hint = find_hint(s, key);
    if (!hint) {
        hint = mem_zalloc(1, sizeof *hint);
        hint->runs_left = target.is_distant ? 1 : OPTIMIZATION(run_at_leader_local_runs);
        intmap_put(&core->hints, key, hint);
    }
    core->hints_used_until = s->core->now + HINTS_IDLE_NS;

    hint->group = target.group;
    hint->runs_left -= hint->runs_left > 0;
    hint->needs_origin |= needs_origin;
    hint->round_trips = round_trips;
    hint->plan_hash = s->settings->plan_hash;
    hint->only_if_distant = atomic_load(&state->only_if_distant);
    hint->has_written = state->has_written;
    hint->writes_fixed_table = state->writes_fixed_table;
}

void forward_learn_there(const struct session *s, const struct forward_target *target,
                         const struct forward_answer *answer)
{
    const struct forward_done *done = &answer->done;
    if (done->status == FORWARD_DECLINED)
        s->sql_core->forward->declined_until[target->node] = s->core->now + FORWARD_SECOND;

    struct forward_hint *hint = find_hint(s, target->hint_key);
    if (!hint)
        return;
    hint->needs_origin |= done->status == FORWARD_NEEDS_ORIGIN || done->has_late_notice;
    if (done->status != FORWARD_COMMITTED)
        return;
    if (answer->usage.n_groups)
        hint->group = answer->usage.groups[0];

    /* A replica on this node may be able to answer the query by now. */
    if (target->is_distant && !hint->has_written && ++hint->query_runs % DISTANT_QUERY_RUNS == 0)
        hint->runs_left = 1;

    /* Round trips within a distant region are short, so they do not count against the proxy. */
    bool has_gained = done->round_trips + 1 < hint->round_trips ||
                      (target->is_distant && leads_all(s, target, &answer->usage));
    if (OPTIMIZATION_CHOOSES(run_at_leader, has_gained)) {
        hint->misses -= hint->misses > 0;
        return;
    }

    /* The data was elsewhere, for example because its group depends on the arguments. */
    hint->misses = hint->misses + 2 < MISSES_MAX ? hint->misses + 2 : MISSES_MAX;
    hint->runs_left = (int64_t)1 << hint->misses;
}

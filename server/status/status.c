#include "server/status/status.h"

#include <math.h>
#include <stdlib.h>

#include "base/json_writer.h"
#include "raft/raft.h"
#include "server/catalog/node_catalog.h"
#include "server/job/job_store.h"
#include "server/monitor/memory_report.h"
#include "server/session/activity.h"
#include "server/status/backup_status.h"
#include "server/status/group_tables.h"
#include "server/status/link_status.h"
#include "server/status/region_status.h"
#include "server/status/replication_status.h"
#include "server/status/standby_status.h"
#include "server/status/storage_status.h"
#include "server/status/trouble.h"
#include "storage/kv_journal.h"
#include "storage/kv_range_stats.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/placement/placement.h"
#include "storage/placement/survival.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_stall.h"

/* ---- JSON ---- */

static void put_nodes(struct task *task, struct sql_node *node, struct arena *arena,
                      struct buf *out)
{
    struct store_node *nodes;
    size_t n;
    struct err err;
    buf_put_text(out, ",\"nodes\":[");
    if (placement_nodes(task, node->placement, arena, &nodes, &n, &err))
        n = 0;
    bool has_zones = false;
    for (size_t i = 0; i < n; i++) {
        has_zones |= nodes[i].zone[0] != 0;
        bool alive = store_node_alive(node->store, nodes[i].id);
        char why[RPC_WHY_MAX];
        json_printf(out, "%s{\"id\":%u,\"alive\":%s,\"self\":%s", i ? "," : "", nodes[i].id,
                    alive ? "true" : "false",
                    nodes[i].id == store_node_id(node->store) ? "true" : "false");
        if (node_set_has(store_nodes_leaving(node->store), nodes[i].id))
            buf_put_text(out, ",\"leaving\":true");
        rpc_peer_why(task, node->rpc, nodes[i].id, why);
        if (!alive && why[0])
            json_put_member(out, "why", why);
        json_printf(out, ",\"level\":%u", rpc_version_of(node->rpc, nodes[i].id).level);
        bool votes = node_set_has(store_nodes_counted(node->store), nodes[i].id);
        json_printf(out, ",\"votes\":%s", votes ? "true" : "false");
        if (nodes[i].region[0])
            json_put_member(out, "region", nodes[i].region);
        if (nodes[i].zone[0])
            json_put_member(out, "zone", nodes[i].zone);
        json_put_member(out, "rpc", nodes[i].rpc);
        json_put_member(out, "sql", nodes[i].sql);
        json_put_member(out, "http", nodes[i].http);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');

    if (has_zones && survival_is_zone_at_risk(task, node->store))
        buf_put_text(out, ",\"vote_change_risks_zone\":true");
}

/* ---- the table or index that owns each physical table ---- */

struct owner {
    uint64_t storage;
    const struct cat_object *table;
    const char *index; /* The index's name, or NULL for the table's own rows. */
};

struct owners {
    const struct catalog *catalog; /* Owns the memory of the names. */
    struct owner *list;            /* Sorted by storage ID. */
    size_t n;
};

static int compare_owners(const void *a, const void *b)
{
    const struct owner *x = a, *y = b;
    if (x->storage != y->storage)
        return x->storage < y->storage ? -1 : 1;
    /* A primary key shares its table's storage ID. The table sorts first, so that it is reported.
     */
    return (x->index != NULL) - (y->index != NULL);
}

static void list_owners(const struct catalog *catalog, struct arena *arena, struct owners *out)
{
    size_t room = 0;
    *out = (struct owners){.catalog = catalog};
    const struct cat_object *obj;
    for (uint64_t at = 0; catalog && (obj = catalog_next(catalog, &at));)
        room += obj->relation ? 1 + obj->relation->n_indexes : 0;
    out->list = arena_alloc(arena, (room + 1) * sizeof *out->list);
    for (uint64_t at = 0; catalog && (obj = catalog_next(catalog, &at));) {
        if (!obj->relation)
            continue;
        out->list[out->n++] = (struct owner){obj->relation->storage, obj, NULL};
        for (uint32_t k = 0; k < obj->relation->n_indexes; k++)
            out->list[out->n++] = (struct owner){obj->relation->indexes[k].storage, obj,
                                                 obj->relation->indexes[k].name};
    }
    qsort(out->list, out->n, sizeof *out->list, compare_owners);
}

static const struct owner *find_owner(const struct owners *owners, uint64_t storage)
{
    size_t lo = 0, hi = owners->n;
    while (lo < hi) {
        size_t mid = (lo + hi) / 2;
        if (owners->list[mid].storage < storage)
            lo = mid + 1;
        else
            hi = mid;
    }
    return lo < owners->n && owners->list[lo].storage == storage ? &owners->list[lo] : NULL;
}

static const char *object_name(const struct catalog *catalog, uint32_t oid)
{
    const struct cat_object *obj = catalog_find(catalog, oid);
    return obj ? obj->name : "";
}

/* Appends the JSON members that name the owner of a physical table: the database, the schema, the
 * table and, for an index, the index. */
static void put_owner(const struct owners *owners, uint64_t storage, struct buf *out)
{
    static const char *const fixed[] = {
        "", "catalog objects", "catalog names", "catalog counters", "sequences", "jobs"};
    const struct owner *owner = find_owner(owners, storage);
    if (storage >= CATALOG_OBJECT && storage <= JOB_STORAGE) {
        json_put_member(out, "table", fixed[storage]);
    } else if (kv_journal_is_segment(storage)) {
        json_put_member(out, "table", "change journal");
    } else if (owner) {
        json_put_member(out, "database", object_name(owners->catalog, owner->table->db_oid));
        json_put_member(out, "schema", object_name(owners->catalog, owner->table->namespace_oid));
        json_put_member(out, "table", owner->table->name);
        if (owner->index)
            json_put_member(out, "index", owner->index);
    }
}

static void put_tablet_totals(const struct kv_range_report *tablets, struct buf *out)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < tablets->count; i++)
        bytes += tablets->items[i].bytes;
    json_printf(out, ",\"tablet_count\":%u,\"bytes\":%llu", tablets->count,
                (unsigned long long)bytes);
}

/* The bounds of a range are values of rows, so the status has only its position in the shard. */
static void put_tablet(struct task *task, struct kv *kv, const struct kv_range_stats *t,
                       const struct owners *owners, struct buf *out)
{
    json_printf(out, "{\"storage\":%llu,\"shard\":%u,\"rows\":%llu,\"bytes\":%llu",
                (unsigned long long)t->range.storage, t->range.shard, (unsigned long long)t->rows,
                (unsigned long long)t->bytes);
    put_owner(owners, t->range.storage, out);

    /* The target of a copy enters the catalog only when it is complete. */
    uint64_t job;
    if (t->range.storage >= PLACE_SYSTEM_STORAGES && !find_owner(owners, t->range.storage) &&
        kv_range_is_filling(task, kv, t->range.group, t->range.storage, &job))
        json_printf(out, ",\"filling\":true,\"job\":%llu", (unsigned long long)job);

    if (t->table)
        json_printf(out, ",\"range\":%u,\"reads_per_second\":%u,\"writes_per_second\":%u",
                    kv_range_count_before(kv, &t->range), (unsigned)ceil(t->reads),
                    (unsigned)ceil(t->writes));
    buf_put_u8(out, '}');
}

/* Returns the ranges of a replica. `items` is NULL if a file is unreadable. Weighing thousands of
 * tablets takes seconds, in which the node would seem to be down, so it stops at `rough_at`. */
static struct kv_range_report measure_ranges(struct task *task, struct sql_node *node,
                                             uint32_t group, mono_ns rough_at, struct arena *arena)
{
    bool is_disk_stalled =
        store_log_stalled_ms(node->store) || store_stall_blocks_disk(node->store);
    bool is_rough = is_disk_stalled || env_mono_ns(node->env) >= rough_at;

    struct kv_range_report report;
    struct err ignored;
    if (kv_range_report_local(task, node->kv, group, is_rough, arena, &report, &ignored))
        return (struct kv_range_report){0};
    return report;
}

static int compare_tree(const void *key, const void *item)
{
    const struct kv_range *x = key, *y = &((const struct kv_range_stats *)item)->range;
    if (x->storage != y->storage)
        return x->storage < y->storage ? -1 : 1;
    return x->shard - y->shard;
}

/* The ranges replace their trees. A tree whose keys have all moved away has no range here. */
static struct kv_range_report list_tablets(struct kv *kv, const struct store_group_status *g,
                                           struct kv_range_report ranges, struct arena *arena)
{
    struct kv_range_report all = {
        arena_array(arena, struct kv_range_stats, g->n_tablets + ranges.count + 1)};
    for (const struct store_tablet_status *t = g->tablets; t < g->tablets + g->n_tablets; t++) {
        struct kv_range_stats tree = {
            {t->storage, t->shard, .group = g->group_id}, .bytes = t->bytes, .rows = t->rows};
        bool is_replaced = ranges.items && (kv_range_is_reported(kv, g->group_id, t->storage) ||
                                            bsearch(&tree.range, ranges.items, ranges.count,
                                                    sizeof tree, compare_tree));
        if (!is_replaced)
            all.items[all.count++] = tree;
    }

    for (uint32_t i = 0; i < ranges.count; i++)
        all.items[all.count++] = ranges.items[i];
    return all;
}

static void put_tablets(struct task *task, struct kv *kv, const struct kv_range_report *tablets,
                        const struct owners *owners, struct buf *out)
{
    buf_put_text(out, ",\"tablets\":[");
    for (uint32_t i = 0; i < tablets->count; i++) {
        buf_put_text(out, i ? "," : "");
        put_tablet(task, kv, &tablets->items[i], owners, out);
    }
    buf_put_u8(out, ']');
}

/* Leaves the group's object open. */
static void begin_group(const struct store_group_status *g, bool first, struct buf *out)
{
    static const char *const roles[] = {[RAFT_FOLLOWER] = "follower",
                                        [RAFT_PRECANDIDATE] = "pre-candidate",
                                        [RAFT_CANDIDATE] = "candidate",
                                        [RAFT_LEADER] = "leader"};
    json_printf(
        out,
        "%s{\"id\":%u,\"core\":%u,\"role\":\"%s\",\"leader\":%u,\"term\":%llu,\"applied\":%llu,"
        "\"committed\":%llu,\"last\":%llu,\"checkpoint\":%llu,\"quarantined\":%s,\"replicas\":[",
        first ? "" : ",", g->group_id, g->core,
        g->role < sizeof roles / sizeof *roles ? roles[g->role] : "?", g->leader_node,
        (unsigned long long)g->term, (unsigned long long)g->applied_index,
        (unsigned long long)g->commit_index, (unsigned long long)g->last_index,
        (unsigned long long)g->checkpoint_index, g->quarantine ? "true" : "false");
    for (uint8_t i = 0; i < g->n_replicas; i++)
        buf_printf(out, "%s%u", i ? "," : "", g->nodes[i]);
    buf_put_text(out, "],\"coming\":[");
    for (uint32_t id = 0, i = 0; (id = node_set_next(g->coming, id)); i++)
        buf_printf(out, "%s%u", i ? "," : "", id);
    buf_put_u8(out, ']');
}

/* Lists the data groups that seem to have no leader, with their tables. This includes groups of
 * which no live node has a replica. `local` has this node's replicas in the order of their IDs. */
static void put_leaderless(struct task *task, struct sql_node *node,
                           const struct store_group_status *local, size_t n_local, bool is_summary,
                           struct buf *out)
{
    const struct store *store = node->store;
    const char *separator = "";
    size_t at = 0;
    buf_put_text(out, ",\"leaderless\":[");
    for (uint32_t id = PLACE_DATA_GROUP_FIRST; id <= store_group_count(store); id++) {
        struct node_set holders = store_group_holders(store, id);
        uint32_t n_alive = 0;
        for (uint32_t holder = 0; (holder = node_set_next(holders, holder));)
            n_alive += store_node_alive(store, holder);
        while (at < n_local && local[at].group_id < id)
            at++;
        bool is_local = at < n_local && local[at].group_id == id;
        if (2 * n_alive > node_set_count(holders) &&
            (!is_local || store_node_alive(store, local[at].leader_node)))
            continue;
        json_printf(out, "%s{\"id\":%u,\"replicas\":[", separator, id);
        for (uint32_t holder = 0, i = 0; (holder = node_set_next(holders, holder)); i++)
            buf_printf(out, "%s%u", i ? "," : "", holder);
        buf_put_text(out, "],\"tables\":");
        group_tables_put(task, node, id, out);
        if (!is_summary && !is_local) {
            buf_put_text(out, ",\"tablets\":");
            group_tables_put_tablets(task, node, id, out);
        }
        buf_put_u8(out, '}');
        separator = ",";
    }
    buf_put_u8(out, ']');
}

static void put_groups(struct task *task, struct sql_node *node, bool is_summary,
                       struct arena *arena, struct buf *out)
{
    struct store_group_status *groups = NULL;
    size_t n;
    struct err err;
    buf_put_text(out, ",\"groups\":[");
    if (store_status(task, node->store, arena, &groups, &n, &err))
        n = 0;
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct owners owners;
    if (!is_summary)
        list_owners(catalog, arena, &owners);

    const uint64_t weighing_ns = 500 * UINT64_C(1000000);
    mono_ns rough_at = env_mono_ns(node->env) + weighing_ns;
    for (size_t i = 0; i < n; i++) {
        const struct store_group_status *g = &groups[i];
        begin_group(g, i == 0, out);
        struct kv_range_report ranges = measure_ranges(task, node, g->group_id, rough_at, arena);
        struct kv_range_report tablets = list_tablets(node->kv, g, ranges, arena);
        if (is_summary)
            put_tablet_totals(&tablets, out);
        else
            put_tablets(task, node->kv, &tablets, &owners, out);

        /* The groups are listed one after another, so a reader must know of moves in between. */
        uint64_t settled_ms = kv_range_settled_ms(node->kv, g->group_id);
        if (settled_ms != UINT64_MAX)
            json_printf(out, ",\"settled_ms\":%llu", (unsigned long long)settled_ms);
        buf_put_u8(out, '}');
    }
    catalog_unref(catalog);
    buf_put_u8(out, ']');
    put_leaderless(task, node, groups, n, is_summary, out);
}

static void put_sessions(struct task *task, struct sql_node *node, struct arena *arena,
                         struct buf *out)
{
    struct session_info *infos;
    uint32_t n;
    struct err err;
    buf_put_text(out, ",\"sessions\":[");
    if (activity_list(task, node, false, arena, &infos, &n, &err))
        n = 0;
    for (uint32_t i = 0; i < n; i++) {
        json_printf(out, "%s{\"pid\":%u", i ? "," : "", infos[i].pid);
        json_put_member(out, "database", infos[i].database);
        json_put_member(out, "role", infos[i].role);
        json_put_member(out, "application", infos[i].application_name);
        json_put_member(out, "client", infos[i].client_address);
        json_put_member(out, "state", infos[i].state);
        json_printf(out, ",\"statement_us\":%llu}", (unsigned long long)infos[i].statement_us);
    }
    buf_put_u8(out, ']');
}

static void put_troubles(const struct trouble *list, size_t n, bool warnings, struct buf *out)
{
    json_printf(out, ",\"%s\":[", warnings ? "warnings" : "troubles");
    for (size_t i = 0, shown = 0; i < n; i++) {
        if (trouble_is_warning(list[i].kind) != warnings)
            continue;
        buf_put_text(out, shown++ ? ",{" : "{");
        json_put_member(out, "kind", trouble_name(list[i].kind));
        json_put_member(out, "text", list[i].text);
        buf_put_u8(out, '}');
    }
    buf_put_u8(out, ']');
}

/* A stalled disk is not asked, because the call could block. */
static void put_disk(struct task *task, const struct sql_node *node, struct buf *out)
{
    uint64_t free_bytes, total_bytes;
    struct err err;
    if (!store_log_stalled_ms(node->store) && !store_stall_blocks_disk(node->store) &&
        !fs_free_space(task, node->store_path, &free_bytes, &total_bytes, &err))
        json_printf(out, ",\"disk\":{\"free_bytes\":%llu,\"total_bytes\":%llu}",
                    (unsigned long long)free_bytes, (unsigned long long)total_bytes);
}

/* Only the placement controller has this list. */
static void put_unsplit_tables(const struct sql_node *node, struct buf *out)
{
    struct buf *list = balancer_unsplit_tables(controller_balancer(node->placement_controller));
    if (list->len)
        json_printf(out, ",\"unsplit_tables\":%s", buf_text(list));
}

static void put_status(struct task *task, struct sql_node *node, bool is_summary, struct buf *out)
{
    bool ready = atomic_load(&node->accepting);
    struct env_memory memory;
    env_memory(node->env, &memory);
    json_printf(
        out,
        "{\"version\":\"%s\",\"ready\":%s,\"uptime_us\":%llu,\"memory_bytes\":%llu,\"cores\":%u",
        CAIRN_VERSION, ready ? "true" : "false",
        (unsigned long long)(env_wall_us(node->env) - node->boot_us),
        (unsigned long long)memory.resident_bytes, node->runtime->core_count);
    struct arena arena;
    arena_init(&arena, NULL);
    struct trouble *troubles;
    size_t n_troubles = trouble_list(task, node, &arena, &troubles);
    put_troubles(troubles, n_troubles, false, out);
    put_troubles(troubles, n_troubles, true, out);
    if (ready) {
        char cluster[33];
        store_cluster_text(store_cluster_id(node->store), cluster);
        json_printf(out, ",\"cluster\":\"%s\",\"node\":%u,\"epoch\":%u,\"quorum\":%s", cluster,
                    store_node_id(node->store), store_boot_epoch(node->store),
                    store_has_quorum(node->store) ? "true" : "false");
        json_printf(out, ",\"level\":%u", store_level(node->store));
        struct store_scrub scrub;
        store_scrub_get(node->store, &scrub);
        json_printf(out, ",\"scrub\":{\"files\":%llu,\"bytes\":%llu,\"damaged\":%llu}",
                    (unsigned long long)scrub.files, (unsigned long long)scrub.bytes,
                    (unsigned long long)scrub.damaged);
        backup_status_put_json(node, out);
        replication_status_put_json(node, out);
        standby_status_put_json(node, out);
        memory_report_put_json(out);
        storage_status_put_json(task, node, out);
        put_nodes(task, node, &arena, out);
        link_status_put_json(node, out);
        region_status_put_json(task, node, out);
        put_groups(task, node, is_summary, &arena, out);
        put_unsplit_tables(node, out);
        if (is_summary)
            put_disk(task, node, out);
        else
            put_sessions(task, node, &arena, out);
    }
    arena_done(&arena);
    buf_put_u8(out, '}');
}

void status_put(struct task *task, struct sql_node *node, struct buf *out)
{
    put_status(task, node, false, out);
}

void status_put_summary(struct task *task, struct sql_node *node, struct buf *out)
{
    put_status(task, node, true, out);
}

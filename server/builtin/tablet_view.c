/* tablet_view.c: the rows of cairn_tablets.
 *
 * The ranges come from the node's directory. The groups' leaders are asked only if the query reads
 * a size or a load, and these columns are NULL for a group that is lost.
 */
#include <stdlib.h>

#include "planner/catalog/distribution.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/privilege/policy.h"
#include "server/builtin/host.h"
#include "server/builtin/key_text.h"
#include "server/monitor/view.h"
#include "storage/kv_availability.h"
#include "storage/kv_range_stats.h"
#include "storage/kv_temp.h"
#include "storage/tablet/store.h"

struct listing {
    struct view *view;
    struct sql_node *node;
    struct session_host host;
    struct arena arena;
    bool wants_stats;
    struct intmap reports;         /* It maps groups to their struct kv_range_report. */
    struct intmap hidden_families; /* Their column is unreadable in at least one member. */
};

/* A table or one of its secondary indexes. */
struct subject {
    const struct cat_object *table;
    const struct cat_index *index; /* It is NULL for the table. */
    struct key_format keys;
    bool shows_keys;
};

/* A bound is the key of some row, so the role must be able to read its columns in every row. */
static bool may_read_keys(const struct catalog_view *view, const struct subject *s)
{
    if (policies_apply_to_role(view, s->table, view->role_oid))
        return false;

    if (!acl_allows(view, view->role_oid, ACL_OF_SCHEMA, s->table->namespace_oid, ACL_USAGE))
        return false;
    if (acl_allows(view, view->role_oid, ACL_OF_TABLE, s->table->oid, ACL_SELECT))
        return true;

    /* A predicate or an expression can depend on any column. */
    if (s->index && s->index->predicate)
        return false;
    for (uint32_t i = 0; i < s->keys.part_count; i++) {
        int32_t attnum = s->keys.parts[i].attnum;
        if (attnum <= 0 || attnum == CATALOG_ROWID ||
            !statistics_are_visible(view, s->table, attnum))
            return false;
    }
    return true;
}

static bool has_tablets(const struct cat_relation *r)
{
    return r->schema && !r->is_foreign && !kv_is_temp(r->storage);
}

static void find_hidden_families(struct listing *l)
{
    const struct catalog_view *view = &l->view->session->view;
    const struct cat_object *table;
    for (uint64_t at = 0; (table = catalog_view_next(view, CLASS_RELATION, &at));
         task_tick(l->view->task, 100)) {
        if (!has_tablets(table->relation))
            continue;

        int32_t column;
        uint32_t family = distribution_range_family(view, table, &column);
        struct phys_part part = {.attnum = column};
        struct subject member = {table, .keys = {.parts = &part, .part_count = 1}};
        if (column && !may_read_keys(view, &member))
            intmap_put(&l->hidden_families, family, l);
    }
}

/* The tables of a family are cut at the same values, so a bound can be the key of any of them. */
static bool may_have_hidden_bounds(const struct listing *l, const struct subject *s)
{
    int32_t column;
    uint32_t family = distribution_range_family(&l->view->session->view, s->table, &column);
    return s->keys.parts[0].attnum == column && intmap_get(&l->hidden_families, family);
}

static int compare_ranges(const void *key, const void *item)
{
    const struct kv_range *x = key, *y = &((const struct kv_range_stats *)item)->range;
    if (x->storage != y->storage)
        return x->storage < y->storage ? -1 : 1;
    if (x->shard != y->shard)
        return x->shard - y->shard;
    return key_compare(x->span.start, x->span.start_len, y->span.start, y->span.start_len);
}

/* Sets *out to the group's report, or to NULL if the group is or turns out to be lost. */
static int find_report(struct listing *l, uint32_t group, struct kv_range_report **out,
                       struct err *err)
{
    *out = intmap_get(&l->reports, group);
    if (*out || kv_group_is_lost(l->node->kv, group))
        return 0;

    struct kv_range_report *report = arena_new(&l->arena, struct kv_range_report);
    int code = kv_range_report(l->view->task, l->node->kv, group, 0, &l->arena, report, err);
    if (code == ERR_SYSTEM_ERROR && kv_group_is_lost(l->node->kv, group)) {
        err_clear(err);
        return 0;
    }

    if (!code) {
        intmap_put(&l->reports, group, report);
        *out = report;
    }
    return code;
}

static void set_stats(struct view *v, const struct kv_range_report *report,
                      const struct kv_range *range)
{
    /* A whole shard is missing if it is empty, and a range if it has just changed. */
    static const struct kv_range_stats empty;
    const struct kv_range_stats *stats =
        bsearch(range, report->items, report->count, sizeof *stats, compare_ranges);
    if (!stats && (range->span.start_len || range->span.end))
        return;

    stats = stats ? stats : &empty;
    view_set_int(v, "row_count", (int64_t)stats->rows);
    view_set_int(v, "bytes", (int64_t)stats->bytes);
    view_set_number(v, "reads_per_second", stats->reads);
    view_set_number(v, "writes_per_second", stats->writes);
}

static void add_range(struct listing *l, const struct subject *s, const struct kv_range *range,
                      uint32_t number)
{
    struct view *v = l->view;
    system_row_begin(v->rows);
    view_set_int(v, "relation", s->table->oid);
    if (s->index)
        view_set_text(v, "index_name", s->index->name);
    view_set_int(v, "storage_id", (int64_t)range->storage);
    view_set_int(v, "shard", range->shard);
    view_set_int(v, "range_number", number);

    const struct kv_span *span = &range->span;
    if (s->shows_keys && span->start_len)
        view_set_text(v, "start_key", key_text(&s->keys, span->start, span->start_len));
    if (s->shows_keys && span->end)
        view_set_text(v, "end_key", key_text(&s->keys, span->end, span->end_len));

    struct store_route route;
    view_set_int(v, "group_id", range->group);
    if (store_route(l->node->store, range->group, &route) && route.leader_node &&
        !kv_group_is_lost(l->node->kv, range->group))
        view_set_int(v, "leader", route.leader_node);
}

static int add_subject(struct listing *l, const struct cat_object *table,
                       const struct cat_index *index, struct err *err)
{
    struct session *session = l->view->session;
    struct arena arena;
    struct phys_part *parts;
    arena_init(&arena, &session->account);
    uint32_t part_count = phys_key(table->relation, index, &arena, &parts);
    struct subject s = {table, index, {&l->host.host.env, parts, part_count, &arena}};
    s.shows_keys = may_read_keys(&session->view, &s) && !may_have_hidden_bounds(l, &s);

    const struct kv_schema *schema = index ? index->schema : table->relation->schema;
    int rc = 0;
    for (uint16_t shard = 0; !rc && shard < schema->n_shards; shard++) {
        struct kv_ranges ranges = kv_range_list(l->node->kv, schema, shard, &arena);
        for (uint32_t i = 0; !rc && i < ranges.count; i++) {
            /* The request comes first, because it corrects what this node knows of the leader. */
            struct kv_range_report *report = NULL;
            rc = l->wants_stats ? find_report(l, ranges.items[i].group, &report, err) : 0;
            add_range(l, &s, &ranges.items[i], i);
            if (report)
                set_stats(l->view, report, &ranges.items[i]);
            task_tick(l->view->task, 100);
        }
    }
    arena_done(&arena);
    return rc;
}

static int add_table(struct listing *l, const struct cat_object *table, struct err *err)
{
    const struct cat_relation *r = table->relation;
    if (!has_tablets(r))
        return 0;

    int rc = add_subject(l, table, NULL, err);
    for (uint32_t i = 0; !rc && i < r->n_indexes; i++)
        if (r->indexes[i].schema && !r->indexes[i].primary)
            rc = add_subject(l, table, &r->indexes[i], err);
    return rc;
}

int tablet_view_add_rows(struct view *v, struct err *err)
{
    struct session *session = v->session;
    struct listing l = {.view = v, .node = session->node};
    l.wants_stats = view_wants(v, "row_count") || view_wants(v, "bytes") ||
                    view_wants(v, "reads_per_second") || view_wants(v, "writes_per_second");
    session_host_init(&l.host, session, &session->view, 0);
    arena_init(&l.arena, &session->account);
    find_hidden_families(&l);

    int rc = 0;
    const struct cat_object *table;
    for (uint64_t at = 0; !rc && (table = catalog_view_next(&session->view, CLASS_RELATION, &at));)
        rc = add_table(&l, table, err);

    intmap_done(&l.hidden_families);
    intmap_done(&l.reports);
    arena_done(&l.arena);
    return rc;
}

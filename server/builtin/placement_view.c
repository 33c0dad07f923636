/* placement_view.c: the rows of cairn_table_placement. */
#include <string.h>

#include "planner/catalog/tablespace.h"
#include "server/builtin/host.h"
#include "server/monitor/view.h"
#include "storage/kv_range.h"
#include "storage/kv_temp.h"
#include "storage/placement/placement.h"
#include "storage/placement/tablespace_admin.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"
#include "storage/tablet/store_regions.h"

struct survey {
    struct view *view;
    struct store *store;
    struct arena arena;
    const char *regions[NODE_SET_MAX + 1]; /* They are indexed by node, and may be NULL. */
    struct intmap progress;                /* It maps tablespaces to their struct admin_result. */
};

static int read_regions(struct survey *s, struct err *err)
{
    struct store_node *nodes;
    size_t count;
    if (placement_nodes(s->view->task, s->view->session->node->placement, &s->arena, &nodes, &count,
                        err))
        return err->code;
    for (size_t i = 0; i < count; i++)
        s->regions[nodes[i].id] = nodes[i].region;
    return 0;
}

static void set_array(struct survey *s, const char *column, struct buf *take_items)
{
    const char *items = buf_text(take_items);
    system_row_parsed(s->view->rows, column, arena_printf(&s->arena, "{%s}", items + !!*items));
    buf_done(take_items);
}

static void set_nodes(struct survey *s, const char *column, const char *region_column,
                      struct node_set nodes)
{
    struct buf ids = {0}, names = {0};
    for (const char *last = "", *next;; last = next) {
        next = NULL;
        for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
            const char *name = s->regions[node];
            if (name && strcmp(name, last) > 0 && (!next || strcmp(name, next) < 0))
                next = name;
        }
        if (!next)
            break;
        buf_printf(&names, ",\"%s\"", next);
    }
    for (uint32_t node = 0; (node = node_set_next(nodes, node));)
        buf_printf(&ids, ",%u", node);
    set_array(s, column, &ids);
    set_array(s, region_column, &names);
}

/* An index can have tablets in other groups than its table. */
static void mark_groups(struct kv *kv, const struct cat_relation *r, bool *is_used)
{
    uint32_t groups[PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_MAX];
    uint32_t count = kv_range_add_owners(kv, r->schema, groups, 0);
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (r->indexes[i].schema)
            count = kv_range_add_owners(kv, r->indexes[i].schema, groups, count);

    for (uint32_t i = 0; i < count; i++)
        is_used[groups[i]] = true;
}

static void set_placement(struct survey *s, const struct cat_relation *r)
{
    bool is_used[PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_MAX] = {0};
    struct node_set leaders = {0}, replicas = {0}, readers = {0};
    struct buf groups = {0};
    mark_groups(s->view->session->node->kv, r, is_used);
    for (uint32_t group = 1; group < sizeof is_used; group++) {
        struct store_route route;
        if (!is_used[group])
            continue;
        buf_printf(&groups, ",%u", group);
        if (!store_route(s->store, group, &route))
            continue;
        if (route.leader_node)
            node_set_add(&leaders, route.leader_node);
        replicas = node_set_union(replicas, store_group_holders(s->store, group));
        readers = node_set_union(readers, store_group_readers(s->store, group));
    }
    set_array(s, "groups", &groups);
    set_nodes(s, "leaders", "leader_regions", leaders);
    set_nodes(s, "replicas", "regions", replicas);
    set_nodes(s, "read_replicas", "read_regions", readers);
}

/* The controller is asked once for each tablespace. */
static int set_verdict(struct survey *s, uint32_t tablespace, struct err *err)
{
    struct view *v = s->view;
    struct admin_result *progress = intmap_get(&s->progress, tablespace);
    if (!progress) {
        progress = arena_new(&s->arena, struct admin_result);
        progress->done = !tablespace;
        int rc = tablespace
                     ? tablespace_get_progress(v->task, v->session->node->placement_controller,
                                               tablespace, progress, err)
                     : 0;
        if (rc && rc != ERR_UNDEFINED_OBJECT)
            return rc;
        if (rc) {
            err_clear(err);
            *progress = (struct admin_result){.text = "the policy has not been applied yet"};
        }
        intmap_put(&s->progress, tablespace, progress);
    }
    view_set_int(v, "policy_met", progress->done);
    if (!progress->done)
        view_set_text(v, "problem", progress->text);
    return 0;
}

int placement_view_add_rows(struct view *v, struct err *err)
{
    struct session *session = v->session;
    struct survey s = {.view = v, .store = session->node->store};
    const struct cat_object *table;
    arena_init(&s.arena, &session->account);
    int rc = read_regions(&s, err);
    for (uint64_t at = 0; !rc && (table = catalog_view_next(&session->view, CLASS_RELATION, &at));
         task_tick(v->task, 100)) {
        const struct cat_relation *r = table->relation;
        if (!r->schema || r->system || r->is_foreign || kv_is_temp(r->storage))
            continue;
        system_row_begin(v->rows);
        view_set_int(v, "relation", table->oid);
        view_set_text(v, "tablespace", tablespace_name(&session->view, r->tablespace));
        set_placement(&s, r);
        if (view_wants(v, "policy_met") || view_wants(v, "problem"))
            rc = set_verdict(&s, r->tablespace, err);
    }
    intmap_done(&s.progress);
    arena_done(&s.arena);
    return rc;
}

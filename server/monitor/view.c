/* view.c: sets the columns of statistics views. */
#include "server/monitor/view.h"

#include <stdio.h>

#include "planner/catalog/role_predefined.h"
#include "server/session/session_role.h"
#include "storage/tablet/store.h"

int view_gather(struct view *v, uint32_t parts, const struct record_set **out, struct err *err)
{
    parts |= v->flags & VIEW_BY_NODE ? GATHER_BY_NODE : 0;
    return stat_snapshot_get(v->task, v->session, parts, out, err);
}

bool view_next_node(const struct view *v, uint32_t *node)
{
    if (!(v->flags & VIEW_BY_NODE))
        return ++*node == 0;
    struct node_set nodes =
        node_set_minus(store_nodes(v->session->node->store), stat_snapshot_missing(v->session));
    *node = node_set_next(nodes, *node == UINT32_MAX ? 0 : *node);
    return *node != 0;
}

bool view_wants(struct view *v, const char *column)
{
    if (!v->rows)
        return strcmp(column, v->only_column) == 0;
    size_t slot = (uintptr_t)column % VIEW_NAME_SLOTS;
    if (v->names[slot].name != column) {
        v->names[slot].name = column;
        v->names[slot].is_wanted = system_rows_read_column(v->rows, column);
    }
    return v->names[slot].is_wanted;
}

bool view_may_watch(const struct view *v, uint32_t role_oid)
{
    return session_acts_as(v->session, role_oid) ||
           session_acts_as(v->session, ROLE_READ_ALL_STATS);
}

void view_begin_row(struct view *v, uint32_t node)
{
    enum { ROW_WORK_UNITS = 50 };
    if (!v->rows)
        return;
    task_tick(v->task, ROW_WORK_UNITS);
    system_row_begin(v->rows);
    view_set_int(v, "node_id", node);
}

void view_set_int(struct view *v, const char *column, int64_t value)
{
    if (v->rows && view_wants(v, column))
        system_row_int(v->rows, column, value);
}

void view_set_number(struct view *v, const char *column, double value)
{
    if (!view_wants(v, column))
        return;
    v->has_value = true;
    v->value = value;
    if (v->rows)
        system_row_number(v->rows, column, value);
}

void view_set_numbers(struct view *v, const struct view_column *columns, const double *values)
{
    for (; columns->name; columns++)
        view_set_number(v, columns->name, columns->index == VIEW_ZERO ? 0 : values[columns->index]);
}

void view_set_time(struct view *v, const char *column, double wall_us)
{
    if (wall_us > 0)
        view_set_number(v, column, wall_us - (double)SQL_EPOCH_US);
}

void view_set_text(struct view *v, const char *column, const char *text)
{
    if (v->rows && view_wants(v, column))
        system_row_text(v->rows, column, text);
}

void view_set_relation_name(struct view *v, uint32_t oid)
{
    const struct session *s = v->session;
    const struct cat_object *table = catalog_find(s->view.catalog, oid);
    const struct cat_object *schema =
        table ? catalog_find(s->view.catalog, table->namespace_oid) : NULL;
    if (!schema || (table->db_oid != s->db_oid && !view_may_watch(v, table->owner)))
        return;
    char name[128];
    (void)snprintf(name, sizeof name, "%s.%s", schema->name, table->name);
    view_set_text(v, "relname", name);
}

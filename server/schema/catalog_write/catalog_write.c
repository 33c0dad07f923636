/* catalog_write.c: finds the rows that a write to a system catalog affects.
 *
 * The write becomes a query that returns the keys of each row, followed by the old and the new
 * value of each assigned column:
 *
 *     UPDATE pg_enum e SET enumlabel = $1 FROM t WHERE ...
 *     SELECT e.enumtypid, e.enumlabel, e.enumlabel, $1::name FROM pg_enum e, t WHERE ...
 */
#include "server/schema/catalog_write/catalog_write.h"

#include <stdio.h>
#include <string.h>

#include "base/hashmap.h"
#include "parser/statement_kind.h"
#include "planner/bind/bind_dml.h"
#include "server/query/portal/portal.h"
#include "server/schema/catalog_write/catalog_action.h"
#include "server/schema/common/ddl.h"
#include "server/schema/common/ddl_version_check.h"
#include "types/type/type_module.h"

struct write {
    struct arena *arena;
    struct ast_range_var *target;
    const struct cat_object *catalog; /* It is NULL if a user's table hides the catalog. */
    const struct catalog_action **actions;
    uint32_t action_count, key_count;
    struct ast_select_stmt *query;
    struct hashmap rows; /* Maps the joined keys of a row to all its values. */
};

static struct ast_node *make_cast(struct write *w, struct ast_node *value, uint32_t type)
{
    struct ast_type_cast *cast = ast_new(w->arena, type_cast);
    cast->arg = value;
    cast->type = ast_new(w->arena, type_name);
    cast->type->names = ast_name_list(w->arena, "pg_catalog", type_info(type)->name);
    return &cast->node;
}

static void select_value(struct write *w, const char *column, struct ast_node *value)
{
    struct ast_res_target *output = ast_new(w->arena, res_target);
    output->name = column;
    uint32_t type = cat_column_named(w->catalog->relation, column)->type_oid;
    output->val = make_cast(w, make_cast(w, value, type), TYPE_TEXT);
    w->query->targets = ast_list_add(w->arena, w->query->targets, output);
}

static void select_column(struct write *w, const char *column)
{
    struct ast_column_ref *ref = ast_new(w->arena, column_ref);
    ref->fields = ast_name_list(
        w->arena, w->target->alias ? w->target->alias->name : w->target->name, column);
    select_value(w, column, &ref->node);
}

static bool add_action(struct write *w, enum ast_tag command, const char *column)
{
    const struct catalog_action *action = catalog_action_find(w->catalog->name, command, column);
    for (uint32_t i = 0; i < w->action_count; i++)
        if (w->actions[i] == action)
            return false;
    if (!action)
        return false;
    w->actions[w->action_count++] = action;
    while (w->key_count < CATALOG_KEY_COUNT && action->keys[w->key_count])
        select_column(w, action->keys[w->key_count++]);
    return true;
}

static void join_sources(struct write *w, const struct ast_list *others)
{
    w->query->from = ast_list_add(w->arena, NULL, w->target);
    for (uint32_t i = 0; i < ast_count(others); i++)
        w->query->from = ast_list_add(w->arena, w->query->from, others->items[i]);
}

static bool convert_update(struct write *w, const struct ast_update_stmt *stmt)
{
    w->query->with = stmt->with;
    w->query->where = stmt->where;
    join_sources(w, stmt->from);
    for (uint32_t i = 0; i < ast_count(stmt->targets); i++) {
        const struct ast_res_target *set = ast_to(res_target, stmt->targets->items[i]);
        if (!ast_is(res_target, set) || set->indirection ||
            !add_action(w, AST_update_stmt, set->name))
            return false;
        select_column(w, set->name);
        select_value(w, set->name, set->val);
    }
    return true;
}

static bool convert_delete(struct write *w, const struct ast_delete_stmt *stmt)
{
    w->query->with = stmt->with;
    w->query->where = stmt->where;
    join_sources(w, stmt->using_items);
    return add_action(w, AST_delete_stmt, "");
}

static int convert(struct write *w, struct session *s, const struct ast_node *stmt, struct err *err)
{
    w->target = statement_catalog_target(stmt);
    const struct cat_object *table =
        catalog_view_relation(&s->view, w->target->schema, w->target->name);
    if (!table || !table->relation->system)
        return 0;
    w->catalog = table;
    w->actions = arena_array(w->arena, const struct catalog_action *, table->relation->n_columns);
    w->query = ast_new(w->arena, select_stmt);
    bool is_supported = ast_is(update_stmt, stmt) ? convert_update(w, ast_to(update_stmt, stmt))
                                                  : convert_delete(w, ast_to(delete_stmt, stmt));
    if (is_supported && s->who.is_superuser)
        return 0;
    return bind_refuse_catalog_write(table->name, s->who.is_superuser, err);
}

int catalog_write_query(struct session *s, struct arena *arena, struct ast_node **stmt,
                        struct err *err)
{
    struct write w = {arena};
    int rc = convert(&w, s, *stmt, err);
    if (!rc && w.catalog)
        *stmt = &w.query->node;
    return rc;
}

/* A join may find a row several times, but the row is changed only once. */
static int collect_rows(void *ctx, struct batch *batch, struct err *err)
{
    struct write *w = ctx;
    const struct ast_list *columns = w->query->targets;
    for (uint32_t c = 0; c < columns->count; c++)
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < batch_count(batch); i++) {
        const char **values = arena_array(w->arena, const char *, columns->count), *key = "";
        for (uint32_t c = 0; c < columns->count; c++) {
            uint32_t row = batch_row(batch, i);
            if (vec_is_null(&batch->cols[c], row))
                return err_set(
                    err, ERR_NOT_NULL_VIOLATION,
                    "null value in column \"%s\" of relation \"%s\" violates not-null constraint",
                    ast_to(res_target, columns->items[c])->name, w->catalog->name);
            const struct bytes_view *text = (const struct bytes_view *)batch->cols[c].data + row;
            values[c] = arena_strndup(w->arena, (const char *)view_data(text), text->len);
            if (c < w->key_count)
                key = arena_printf(w->arena, "%s %s", key, values[c]);
        }
        hashmap_put(&w->rows, key, strlen(key), (void *)values);
    }
    return type_check_room(w->arena, 0, err);
}

static int apply_actions(const struct write *w, struct catalog_row row, struct err *err)
{
    for (size_t i = 0; i < w->action_count; i++) {
        row.action = w->actions[i];
        if (row.action->command == AST_update_stmt) {
            const char *const *old_and_new = row.keys + w->key_count + 2 * i;
            row.value = old_and_new[1];
            if (strcmp(old_and_new[0], row.value) == 0)
                continue;
        }
        if (row.action->apply(&row, err))
            return err->code;
    }
    task_tick(row.d->task, 1);
    return task_check(row.d->task, err);
}

int catalog_write_run(struct ddl *d, const struct ast_node *stmt, ddl_command *run, struct err *err)
{
    struct write w = {d->arena};
    uint64_t count = 0;
    int rc = convert(&w, d->s, stmt, err);
    if (rc)
        return rc;
    hashmap_init(&w.rows);
    rc = session_run_nested(d->task, d->s, w.catalog ? &w.query->node : stmt, d->text,
                            w.catalog ? collect_rows : NULL, &w, &count, err);
    if (w.catalog)
        count = w.rows.count;
    /* The commands must not take names for the variables of a routine. */
    const struct statement_params *params = d->s->params;
    d->s->params = NULL;
    session_planner_options(d->s, &d->host.host.env, NULL, 0, &d->po);
    ddl_version_check_begin(d);
    for (size_t i = 0; !rc && i < w.rows.entry_count; i++)
        rc = apply_actions(&w, (struct catalog_row){d, run, .keys = w.rows.entries[i].value}, err);
    d->s->params = params;
    hashmap_done(&w.rows);
    char command[COMMAND_TAG_BYTES];
    if (!rc)
        (void)snprintf(d->result->tag, sizeof d->result->tag, "%.6s %llu",
                       statement_tag(stmt, command), (unsigned long long)count);
    return rc;
}

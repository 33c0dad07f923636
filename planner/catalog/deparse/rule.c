/* rule.c: looks up rewrite rules and prints them as SQL. */
#include "planner/catalog/deparse/rule.h"

#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/buf.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/stored_tree.h"
#include "planner/plan/plan.h"
#include "types/stored/stored_name.h"
#include "types/type/extension.h"
#include "types/type/type.h"

const char *rule_command_name(uint8_t command)
{
    return command == PLAN_INSERT ? "INSERT" : command == PLAN_UPDATE ? "UPDATE" : "DELETE";
}

static bool has_star(const struct ast_list *targets)
{
    for (uint32_t i = 0; i < targets->count; i++) {
        const struct ast_node *value = ast_to(res_target, targets->items[i])->val;
        const struct ast_list *path = ast_is(column_ref, value) ? ast_to(column_ref, value)->fields
                                      : ast_is(a_indirection, value)
                                          ? ast_to(a_indirection, value)->indirection
                                          : NULL;
        if (ast_count(path) && ast_is(star, path->items[path->count - 1]))
            return true;
    }
    return false;
}

struct ast_list **rule_find_returning(struct ast_node *action)
{
    struct ast_list **list = ast_is(select_stmt, action) ? NULL : stored_tree_outputs(action);
    return list && ast_count(*list) && !has_star(*list) ? list : NULL;
}

/* CREATE RULE requires a RETURNING entry for each column. This appends nulls for the columns that
 * were added after the rule, so that a dump can be restored. */
static int complete_returning(const struct cat_relation *r, const char **action,
                              struct arena *arena, struct err *err)
{
    struct parse_result parsed;
    if (parse_sql(*action, strlen(*action), arena, NULL, &parsed, err) ||
        bug_if(parsed.count != 1, err))
        return err->code;
    struct ast_list **list = rule_find_returning(parsed.statements[0].node);
    if (!list)
        return 0;
    struct buf text = {0};
    buf_put_text(&text, *action);
    for (uint32_t i = 0, count = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (c->dropped || ++count <= ast_count(*list))
            continue;
        buf_put_text(&text, ", NULL::");
        if (extension_has(c->type_oid))
            stored_name_put(&text, c->type_oid);
        else
            type_format(c->type_oid, c->typmod, &text);
    }
    *action = arena_strdup(arena, buf_text(&text));
    buf_done(&text);
    return 0;
}

static int put_actions(const struct catalog_view *view, const struct cat_object *rule,
                       const struct cat_relation *relation, struct buf *out, struct err *err)
{
    const struct cat_texts *actions = &rule->rule->actions;
    struct arena arena;
    int rc = 0;
    arena_init(&arena, NULL);
    buf_put_text(out, actions->n > 1 ? "(" : actions->n ? "" : "NOTHING");
    for (uint32_t i = 0; !rc && i < actions->n; i++) {
        const char *sql, *action = actions->items[i];
        /* An action keeps its stored form, but the analyzer can refuse it to a dump. */
        if (!view->n_search_path)
            rc = bound_to_tree(view, action, rule->oid, true, &arena, &(struct shown_tree){0}, err);
        if (!rc)
            rc = complete_returning(relation, &action, &arena, err);
        if (!rc)
            rc = bound_to_sql(view, action, 0, true, &arena, &sql, err);
        if (!rc)
            buf_printf(out, " %s%s", sql, actions->n > 1 ? ";\n" : "");
    }
    buf_put_text(out, actions->n > 1 ? ");" : ";");
    arena_done(&arena);
    return rc;
}

int rule_put_definition(const struct catalog_view *view, const struct cat_object *rule,
                        struct buf *out, struct err *err)
{
    const struct cat_rule *r = rule->rule;
    const struct cat_object *relation = catalog_view_object(view, rule->parent_oid);
    if (bug_if(!relation, err))
        return err->code;
    buf_put_text(out, "CREATE RULE ");
    system_def_name(out, rule->name);
    buf_printf(out, " AS\n    ON %s TO ", rule_command_name(r->command));
    system_def_relation(view, relation, true, out);
    if (r->condition) {
        buf_put_text(out, "\n   WHERE ");
        if (system_def_expr(view, r->condition, rule->oid, out, err))
            return err->code;
    }
    buf_put_text(out, r->instead ? " DO INSTEAD " : " DO ");
    return put_actions(view, rule, relation->relation, out, err);
}

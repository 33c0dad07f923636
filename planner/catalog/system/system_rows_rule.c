/* system_rows_rule.c: generates the rows of pg_rewrite and pg_rules. A view's _RETURN rule has the
 * same OID as the view. */
#include "base/buf.h"
#include "planner/catalog/deparse/rule.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/plan/plan.h"

static void add_rewrite(struct system_rows *rows, const struct cat_object *obj)
{
    const struct cat_rule *r = obj->rule;
    system_row_begin(rows);
    system_row_int(rows, "oid", obj->oid);
    system_row_text(rows, "rulename", r ? obj->name : "_RETURN");
    system_row_int(rows, "ev_class", r ? obj->parent_oid : obj->oid);
    system_row_char(rows, "ev_type",
                    !r                          ? '1'
                    : r->command == PLAN_UPDATE ? '2'
                    : r->command == PLAN_INSERT ? '3'
                                                : '4');
    system_row_char(rows, "ev_enabled", r ? r->enabled : 'O');
    system_row_bool(rows, "is_instead", !r || r->instead);
}

void make_pg_rewrite(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, 0, &at));)
        if (obj->rule || (obj->relation && obj->relation->view_query))
            add_rewrite(rows, obj);
}

void make_pg_rules(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; !rows->rc && (obj = catalog_view_next(rows->view, CLASS_RULE, &at));) {
        const struct cat_object *relation = catalog_view_object(rows->view, obj->parent_oid);
        struct buf text = {0};
        rows->rc = rule_put_definition(rows->view, obj, &text, rows->err);
        if (!rows->rc) {
            system_row_begin(rows);
            system_row_text(rows, "schemaname",
                            catalog_view_namespace_name(rows->view, relation->namespace_oid));
            system_row_text(rows, "tablename", relation->name);
            system_row_text(rows, "rulename", obj->name);
            system_row_text(rows, "definition", buf_text(&text));
        }
        buf_done(&text);
    }
}

/* system_rows_rule.c: generates the rows of pg_rewrite and pg_rules. A view's _RETURN rule has the
 * same OID as the view. */
#include <string.h>

#include "base/buf.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/rule.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/plan/plan.h"

void find_view_columns(struct system_rows *rows, const struct cat_object *obj,
                       struct view_columns *out)
{
    const struct bound_analyzer *analyzer = rows->view->analyzer;
    struct mem_account budget = {.limit_bytes = BOUND_ANALYSIS_BYTES_MAX};
    struct view_columns found = {0};
    struct arena scratch;
    struct err not_bindable;
    uint32_t n_outputs = obj->relation->n_columns;
    arena_init(&scratch, &budget);
    bool is_bound =
        analyzer && !analyzer->find_columns(rows->view, obj, &scratch, &found, &not_bindable);
    out->n_read = found.n_read;
    out->read = arena_array(rows->arena, struct bound_column, found.n_read + 1);
    out->origins = arena_array(rows->arena, struct bound_column, n_outputs + 1);
    if (is_bound) {
        memcpy(out->read, found.read, found.n_read * sizeof *found.read);
        memcpy(out->origins, found.origins, n_outputs * sizeof *found.origins);
    }
    arena_done(&scratch);
}

/* Sets ev_action to the part of PostgreSQL's query tree that clients read: the origin of each
 * output column, from which PostgREST derives the keys and relationships of a view. */
static void add_view_tree(struct system_rows *rows, const struct cat_object *obj)
{
    struct view_columns columns;
    struct buf tree = {0};
    uint32_t n = obj->relation->n_columns;
    find_view_columns(rows, obj, &columns);
    buf_put_text(&tree, "({QUERY :commandType 1 :targetList ");
    for (uint32_t i = 0; i < n; i++)
        buf_printf(&tree,
                   "%s{TARGETENTRY :expr <> :resno %u :ressortgroupref 0 :resorigtbl %u "
                   ":resorigcol %d :resjunk false}",
                   i ? " " : "(", i + 1, columns.origins[i].relation, columns.origins[i].attnum);
    buf_printf(&tree, "%s :override 0 :onConflict <>})", n ? ")" : "<>");
    system_row_text(rows, "ev_action", buf_text(&tree));
    buf_done(&tree);
}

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
    system_row_text(rows, "ev_qual", r && r->condition ? r->condition : "<>");
    if (r)
        system_row_text(rows, "ev_action", "({QUERY :targetList <> :override 0})");
    else if (system_row_wants(rows, "ev_action"))
        add_view_tree(rows, obj);
}

void make_pg_rewrite(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, 0, &at));)
        if (obj->rule || (obj->relation && obj->relation->view_query))
            add_rewrite(rows, obj);
}

void make_pg_rules(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; !rows->rc && (obj = catalog_view_next(rows->view, CLASS_RULE, &at));) {
        const struct cat_object *relation = catalog_view_object(rows->view, obj->parent_oid);
        if (!system_rows_want_name(rows, relation->name))
            continue;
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

void make_pg_event_trigger(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_EVENT_TRIGGER, &at));) {
        const char *tags = cat_attribute(obj, "tags");
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_text(rows, "evtname", obj->name);
        system_row_text(rows, "evtevent", cat_attribute(obj, "event"));
        system_row_int(rows, "evtowner", obj->owner);
        system_row_int(rows, "evtfoid", obj->uses[0]);
        system_row_text(rows, "evtenabled", cat_attribute(obj, "enabled"));
        if (!tags)
            continue;
        const char **list = arena_array(rows->arena, const char *, strlen(tags) + 1);
        uint32_t count = 0;
        for (const char *end; (end = strchr(tags, ',')); tags = end + 1)
            list[count++] = arena_strndup(rows->arena, tags, (size_t)(end - tags));
        system_row_texts(rows, "evttags", list, count);
    }
}

/* foreign_change.c: decides whether a foreign server can run a whole UPDATE or DELETE. */
#include "planner/opt/foreign_change.h"

#include "base/config/optimization.h"
#include "planner/bind/bind_returning.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/routine.h"
#include "planner/opt/node/foreign_scan.h"

/* Returns whether a row trigger or a generated column needs to see the rows here. */
static bool needs_rows(struct planner *p, const struct cat_object *table, uint8_t command)
{
    uint32_t kind = TRIGGER_ROW | (command == PLAN_UPDATE ? TRIGGER_UPDATE : TRIGGER_DELETE);
    if (trigger_exists(p->b->view, table->oid, kind, 0))
        return true;

    for (uint32_t i = 0; command == PLAN_UPDATE && i < table->relation->n_columns; i++)
        if (table->relation->columns[i].generated_expr)
            return true;
    return false;
}

/* A view may have a check option, and conditions that must precede those of the statement. */
static bool is_simple(struct planner *p, const struct query *q, const struct rel *rel)
{
    return (q->command == PLAN_UPDATE || q->command == PLAN_DELETE) &&
           is_foreign_table(rel->object) && !rel->partitioned && !rel->through && q->from &&
           q->from->is_leaf && !bind_returning_before(q) && !needs_rows(p, rel->object, q->command);
}

struct pnode *foreign_change_plan(struct planner *p, struct query *q)
{
    struct rel *rel = p->b->rels[q->target_rel];
    struct foreign_text text = {0};
    if (!is_simple(p, q, rel) || !OPTIMIZATION(foreign_direct_write))
        return NULL;
    struct expr **terms = NULL;
    uint32_t n_terms = 0, capacity = 0;
    split_terms(p->arena, q->where, &terms, &n_terms, &capacity);
    bool is_sent = foreign_scan_write_change(p, q, terms, n_terms, &text);
    const char *sql = arena_strdup(p->arena, buf_text(&text.sql));
    buf_done(&text.sql);
    if (!is_sent)
        return NULL;
    struct pnode *params = node_new(p, PLAN_OP_VALUES, NULL, NULL);
    params->rows = params->n_rows = 1;
    node_price(p, params);
    if (text.param_count) {
        params = node_new(p, PLAN_OP_PROJECT, params, NULL);
        node_outs(p, params, text.params, text.param_count);
        params->defs = params->outs;
        node_price(p, params);
    }
    struct pnode *n = node_new(p, PLAN_OP_FIRE, params, NULL);
    n->outs = arena_array(p->arena, struct expr *, rel->n_columns);
    n->n_outs = n->n_order = 0;
    for (uint32_t i = 0; i < rel->n_columns && rel->columns[i].attnum != REL_KEY; i++)
        n->outs[n->n_outs++] = rel_column_expr(p->b, rel, i);
    n->query = q;
    n->rel = rel;
    n->remote_write = sql;
    node_price(p, n);
    return n;
}

/* emit_foreign_write.c: chooses the columns that a write sends to a server and reads back. */
#include "planner/opt/emit/emit_foreign_write.h"

#include "planner/bind/bind_access.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/routine.h"
#include "planner/plan/plan_foreign_write.h"
#include "types/stored/stored_text.h"

struct column_search {
    const struct rel *rel;
    bool *is_read; /* By position in the full row. */
};

static bool note_column(const struct expr *e, void *arg, bool *stop)
{
    struct column_search *search = arg;
    if (e->op == EXPR_COLUMN && e->rel == search->rel->number && e->index < search->rel->n_visible)
        search->is_read[e->index] = true;
    return true;
}

/* The remote user needs the SELECT privilege on these columns, so no others are asked for. */
static struct plan_list emit_returned(struct planner *p, const struct pnode *n)
{
    const struct rel *rel = n->rel;
    const struct view_check *checks = rel->through ? rel->through->checks : NULL;
    bool needs_all = rel->whole ||
                     trigger_exists(p->b->view, rel->object->oid, TRIGGER_ROW, TRIGGER_BEFORE) ||
                     (checks && n->query->command != PLAN_DELETE);
    struct column_search search = {rel, arena_array(p->arena, bool, rel->n_visible + 1)};
    for (uint32_t i = 0; i < n->query->n_returning; i++)
        expr_walk(n->query->returning[i].expr, note_column, &search);
    uint32_t *positions = arena_array(p->arena, uint32_t, rel->n_visible + 1), count = 0;
    for (uint32_t i = 0; i < rel->n_visible; i++)
        if ((needs_all || search.is_read[i]) &&
            !cat_column_at(rel->object->relation, rel->columns[i].attnum)->is_virtual)
            positions[count++] = i;
    return plan_put_list(&p->pb, positions, count);
}

static bool is_regenerated(const struct rel *rel, uint32_t position, struct expr *const *set)
{
    const char *expression =
        cat_column_at(rel->object->relation, rel->columns[position].attnum)->generated_expr;
    for (uint32_t i = 0; expression && i < rel->n_visible; i++)
        if (set[i] && stored_text_has(expression, STORED_COLUMN, 0, rel->columns[i].attnum))
            return true;
    return false;
}

static struct plan_list emit_assigned(struct planner *p, const struct pnode *n,
                                      struct expr *const *set)
{
    const struct rel *rel = n->rel;
    uint8_t command = n->query->command;
    uint32_t *positions = arena_array(p->arena, uint32_t, rel->n_visible + 1), count = 0;
    for (uint32_t i = 0; i < rel->n_visible; i++)
        if (command == PLAN_INSERT || (set && (set[i] || is_regenerated(rel, i, set))))
            positions[count++] = i;
    for (uint32_t i = 0; set && !count && i < rel->n_visible; i++) /* SET generated = DEFAULT */
        if (cat_column_at(rel->object->relation, rel->columns[i].attnum)->generated_expr)
            positions[count++] = i;
    return plan_put_list(&p->pb, positions, count);
}

int emit_foreign_write(struct planner *p, const struct pnode *n, struct expr *const *set,
                       plan_off *out, struct err *err)
{
    const struct rel *rel = n->rel;
    if (n->query->command == PLAN_INSERT && n->n_outs > rel->n_visible + 1)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "system column \"xmax\" of a foreign table is not supported");
    struct plan_foreign_write write = {.role = rel->access ? rel->access->role : 0,
                                       .ignores_conflicts = n->query->conflict != NULL,
                                       .returned = emit_returned(p, n)};
    if (n->remote_write)
        write.statement = plan_put_str(&p->pb, n->remote_write);
    else
        write.assigned = emit_assigned(p, n, n->query->command == PLAN_UPDATE ? set : NULL);
    p->uses_session = true;
    *out = plan_put(&p->pb, &write, sizeof write);
    return 0;
}

/* emit_trigger.c: selection and emission of a table's triggers. */
#include "planner/opt/emit/emit_trigger.h"

#include <string.h>

#include "planner/bind/bind_routine.h"
#include "planner/bind/stored/bind_virtual.h"
#include "planner/catalog/catalog_lookup.h"
#include "types/stored/stored_text.h"

/* Returns whether the assignments `set`, or a BEFORE trigger, may change a generated column. */
static bool recomputes(struct planner *p, const struct cat_object *table, const char *expression,
                       struct expr *const *set)
{
    const struct cat_relation *r = table->relation;
    bool any = p->b->sets_generated || emit_columns_set(p, table, set) != set;
    for (uint32_t i = 0; i < r->n_columns && !any; i++)
        any = stored_text_has(expression, STORED_COLUMN, 0, r->columns[i].attnum) &&
              set[row_position(r, r->columns[i].attnum)];
    return any;
}

/* Returns whether the assignments `set` match the UPDATE OF column list of trigger `t`. */
static bool sets_any(struct planner *p, const struct cat_object *table, const struct cat_trigger *t,
                     struct expr *const *set)
{
    const struct cat_relation *r = table->relation;
    bool any = !t->n_columns;
    for (uint32_t i = 0; i < t->n_columns && !any; i++) {
        int32_t at = row_position(r, t->columns[i]);
        const char *expression = at >= 0 ? cat_column_at(r, t->columns[i])->generated_expr : NULL;
        any = at >= 0 && (set[at] || (expression && recomputes(p, table, expression, set)));
    }
    return any;
}

/* Returns whether `t` is a tsvector_update_trigger and `set` assigns none of its text columns. A
 * trigger with invalid arguments still fires, to report them. */
static bool keeps_search_vector(const struct cat_relation *r, const struct cat_trigger *t,
                                struct expr *const *set)
{
    enum { FIRST_TEXT_ARG = 2, BEFORE_ROW = TRIGGER_BEFORE | TRIGGER_ROW };
    bool is_search = t->function == TRIGGER_TSVECTOR || t->function == TRIGGER_TSVECTOR_COLUMN;
    if (!is_search || t->n_args <= FIRST_TEXT_ARG || (t->type & BEFORE_ROW) != BEFORE_ROW)
        return false;

    for (uint32_t i = FIRST_TEXT_ARG; i < t->n_args; i++) {
        const struct cat_column *column = cat_column_named(r, t->args[i]);
        if (!column || column->generated_expr || set[row_position(r, column->attnum)])
            return false;
    }
    return true;
}

/* Returns a placeholder node that outputs all columns of the table `rel`. */
static struct pnode *row_node(struct planner *p, const struct rel *rel)
{
    const struct cat_relation *r = rel->object->relation;
    struct pnode *n = arena_new(p->arena, struct pnode);
    n->n_outs = row_width(r) + cat_hidden_column_count(r);
    n->outs = arena_array(p->arena, struct expr *, n->n_outs + 1);
    for (uint32_t i = 0; i < n->n_outs; i++)
        n->outs[i] =
            expr_column(p->arena, rel->number, i, rel->columns[i].type, rel->columns[i].typmod);
    return n;
}

static int emit_when(struct planner *p, const struct cat_object *table, const char *bound,
                     plan_off *out, struct err *err)
{
    struct rel *rows[2];
    struct expr *e;
    int rc = bind_stored_when(p->b, table, bound, rows, &e, err);
    for (int i = 0; !rc && i < 2; i++)
        rc = bind_virtual_expand(p->b, rows[i], &e, err);
    return rc ? rc
              : emit_program(p, row_node(p, rows[0]), row_node(p, rows[1]), &e, 1, false, out, err);
}

static enum plan_trigger_rank rank_name(const char *name)
{
    if (strcmp(name, "RI_ConstraintTrigger_a_") <= 0)
        return PLAN_TRIGGER_FIRST;
    return strcmp(name, "RI_ConstraintTrigger_c_") <= 0 ? PLAN_TRIGGER_BETWEEN : PLAN_TRIGGER_LAST;
}

/* The AFTER triggers of `after_events` are emitted in addition to those of `command`. */
static int emit_chosen(struct planner *p, const struct cat_object *table, uint8_t command,
                       uint32_t after_events, struct expr *const *set, enum trigger_choice choice,
                       struct plan_list *out, struct err *err)
{
    const struct cat_object **all;
    uint32_t n_all = catalog_view_list_attached(p->opt->view, CLASS_TRIGGER, table->oid, p->arena,
                                                &all),
             n = 0;
    uint32_t *items = arena_array(p->arena, uint32_t, n_all + 1);
    for (uint32_t i = 0; i < n_all; i++) {
        const struct cat_trigger *t = all[i]->trigger;
        uint32_t events = command == PLAN_INSERT   ? TRIGGER_INSERT
                          : command == PLAN_DELETE ? TRIGGER_DELETE
                                                   : 0;
        if (command != PLAN_DELETE && set && sets_any(p, table, t, set) &&
            !keeps_search_vector(table->relation, t, set))
            events |= TRIGGER_UPDATE;
        if (!(t->type & TRIGGER_BEFORE))
            events |= after_events;
        struct plan_trigger trigger = {.oid = all[i]->oid,
                                       .type = t->type & (events | TRIGGER_ROW | TRIGGER_BEFORE),
                                       .enabled = t->enabled,
                                       .rank = (uint8_t)rank_name(all[i]->name),
                                       .has_tables = t->old_table || t->new_table};
        /* The statement's target also collects the transition tables of row triggers. */
        bool is_chosen = t->type & TRIGGER_ROW ? choice != FIRE_STATEMENT || trigger.has_tables
                                               : choice != FIRE_ROWS;
        if (!(t->type & events) || t->enabled == 'D' || !is_chosen)
            continue;
        /* Like a BEFORE trigger, an INSTEAD OF trigger sees each row and may change or skip it. */
        if (t->type & TRIGGER_INSTEAD)
            trigger.type |= TRIGGER_BEFORE;
        if (t->when && emit_when(p, table, t->when, &trigger.when, err))
            return err->code;
        const struct cat_object *routine = catalog_view_object(p->opt->view, t->function);
        p->b->calls_stable |= routine && routine->function && routine->function->volatility == 's';
        items[n++] = plan_put(&p->pb, &trigger, sizeof trigger);
    }
    p->uses_session |= n > 0;
    if (n)
        *out = plan_put_list(&p->pb, items, n);
    return 0;
}

int emit_triggers(struct planner *p, const struct cat_object *table, uint8_t command,
                  struct expr *const *set, enum trigger_choice choice, struct plan_list *out,
                  struct err *err)
{
    return emit_chosen(p, table, command, 0, set, choice, out, err);
}

int emit_merge_update_triggers(struct planner *p, const struct cat_object *table,
                               const struct query *merge, struct plan_list *out, struct err *err)
{
    uint32_t others =
        (merge->merge->deletes ? TRIGGER_DELETE : 0) | (merge->merge->inserts ? TRIGGER_INSERT : 0);
    return emit_chosen(p, table, PLAN_UPDATE, others, merge->set_exprs, FIRE_STATEMENT, out, err);
}

struct expr *const *emit_columns_set(struct planner *p, const struct cat_object *table,
                                     struct expr *const *set)
{
    enum { CHANGES = TRIGGER_BEFORE | TRIGGER_ROW | TRIGGER_UPDATE };
    const struct cat_object **all;
    uint32_t n =
        set ? catalog_view_list_attached(p->opt->view, CLASS_TRIGGER, table->oid, p->arena, &all)
            : 0;
    while (n && ((all[n - 1]->trigger->type & CHANGES) != CHANGES ||
                 all[n - 1]->trigger->enabled == 'D'))
        n--;
    if (!n)
        return set;
    uint32_t width = row_width(table->relation);
    struct expr **every = arena_array(p->arena, struct expr *, width + 1);
    for (uint32_t i = 0; i < width; i++)
        every[i] = set[i] ? set[i] : expr_const_bool(p->arena, true);
    return every;
}

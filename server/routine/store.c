/* store.c: assignments whose target is known before they run.
 *
 * The cast to the target's type becomes a part of the expression, and the value goes straight into
 * the slot. `s := s || x` and `a := a || x` compute only what is added. All else, and a target that
 * changes its type, goes by assign.c. */
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "server/routine/embedded_sql.h"

enum way { UNCHOSEN, GENERAL, PUT, PUT_ELEMENT, ADD_TEXT, ADD_ELEMENT };

void store_drop(struct site *site)
{
    if (site->store.formula != site->formula)
        formula_destroy(site->store.formula);
}

/* ---- choosing the way ---- */

/* NULL: it is not plain. */
static struct slot *find_slot(struct frame *f, const struct pl_target *target, struct store *store)
{
    struct slot *slot = &f->slots[target->var];
    const struct pl_step *step = target->steps;
    store->row = NULL;
    if (step && step->field) {
        int32_t field = slot->is_row && f->typed_key ? shape_field(slot->shape, step->field) : -1;
        if (field < 0 || slot->domain)
            return NULL;
        store->row = slot;
        slot = &slot->fields[field];
        step = step->next;
    }
    store->subscripts = step;
    if (step && !slot_has_elements(slot))
        return NULL;
    while (step && step->subscript)
        step = step->next;
    return slot->is_row || slot->domain || step ? NULL : slot;
}

/* The site's expression as one of this type; NULL: that takes more than a chain of casts. */
static struct expr *add_cast(struct frame *f, struct site *site, uint32_t type, int32_t typmod)
{
    struct expr *e = site->expr, *cast, **place = &cast;
    struct planner_options options;
    struct err later; /* it is for the assignment to say */
    uint32_t element = array_element_type(type);
    if (e->type == type && (typmod < 0 || typmod == e->typmod))
        return e;
    frame_planner_options(f, &options);
    if (e->type == TYPE_UNKNOWN || type_is_record(element ? element : type) ||
        plan_cast(e->type, type, typmod, &options, &site->prepared->arena, &cast, &later))
        return NULL;
    for (; (*place)->op != EXPR_PARAM; place = &(*place)->args[0]) {
        const struct func_info *info = (*place)->op == EXPR_FUNC ? func_info((*place)->func) : NULL;
        if ((*place)->n_args != 1 ||
            ((*place)->op == EXPR_FUNC && (!info || !(info->flags & FUNC_STRICT))))
            return NULL;
    }
    *place = e;
    return cast;
}

static enum way choose_way(struct frame *f, struct site *site, struct expr **e)
{
    const struct store *store = &site->store;
    const struct value *to = &store->slot->value;
    uint32_t param = 0;
    if (store->subscripts)
        return (*e = add_cast(f, site, array_element_type(to->type), to->typmod)) ? PUT_ELEMENT
                                                                                  : GENERAL;
    *e = to->typmod < 0 ? expr_appended(site->expr, &site->prepared->arena, &param) : NULL;
    if (*e && site->inputs[param].value == &to->datum) {
        if (!array_element_type(to->type))
            return ADD_TEXT;
        if (site->expr->type == to->type && (*e)->type == array_element_type(to->type))
            return ADD_ELEMENT;
    }
    return (*e = add_cast(f, site, to->type, to->typmod)) ? PUT : GENERAL;
}

/* What the site's formula reads whole the store's may not: then it needs no site_get. */
static int make_formula(struct frame *f, struct site *site, struct expr *e, struct err *err)
{
    struct prepared *pr = site->prepared;
    struct store *store = &site->store;
    struct expr_input *inputs =
        arena_memdup(&pr->arena, site->inputs, (pr->n_types + 1) * sizeof *inputs);
    for (uint32_t i = 0; i < pr->n_types; i++)
        inputs[i].is_read_whole = false;
    int rc = formula_create(f, e, inputs, &pr->arena, &store->formula, err);
    store->reads_in_place = true;
    for (uint32_t i = 0; i < pr->n_types; i++) {
        store->reads_in_place &=
            inputs[i].value != &site->values[i] && !(inputs[i].table && inputs[i].is_read_whole);
        site->inputs[i].is_read_whole |= inputs[i].is_read_whole;
    }
    return rc;
}

static int prepare(struct frame *f, const struct pl_target *target, const struct pl_sql *sql,
                   struct err *err)
{
    struct site *site;
    if (site_get(f, sql, &site, err))
        return err->code;
    struct store *store = &site->store;
    struct slot *slot = site->formula ? find_slot(f, target, store) : NULL;
    struct expr *e = NULL;
    if (slot && store->way == UNCHOSEN) {
        store->slot = slot;
        store->type = slot->value.type;
        store->typmod = slot->value.typmod;
        bool computes = compute_open(f->task);
        enum way way = OPTIMIZATION(routine_direct_assignment) ? choose_way(f, site, &e) : GENERAL;
        int rc = way == GENERAL || e == site->expr ? 0 : make_formula(f, site, e, err);
        compute_close(f->task, computes);
        if (rc || (store->formula && site_get(f, sql, &site, err)))
            return err->code;
        store->formula = store->formula ? store->formula : site->formula;
        store->way = (uint8_t)way;
    }
    bool holds = slot && slot == store->slot && slot->value.type == store->type &&
                 slot->value.typmod == store->typmod;
    store->way_now = holds ? store->way : GENERAL;
    store->word = store->way_now == PUT ? store->formula->word : NULL;
    store->epoch = store->way_now == ADD_ELEMENT && store->reads_in_place && f->typed_key
                       ? f->epoch
                       : site->epoch;
    return 0;
}

/* ---- running ---- */

static int put(struct frame *f, const struct pl_target *target, const struct store *store,
               const struct datum *value, struct err *err)
{
    struct slot *slot = store->slot;
    if (store->row)
        store->row->value.datum.null = false;
    if (store->way == PUT_ELEMENT) {
        const struct pl_step *steps = store->subscripts;
        int32_t at[ARRAY_DIMS_MAX] = {0};
        uint32_t n;
        int rc = read_subscripts(f, &steps, at, &n, err);
        return rc ? rc : slot_put_element(f, slot, at, n, value, err);
    }
    if (store->way == ADD_ELEMENT)
        return slot_add_element(f, slot, value, err);
    if (value->null || (store->way == ADD_TEXT && slot->value.datum.null)) /* it may be NOT NULL */
        return target_assign(f, target, &(struct value){null_of(store->type), store->type, -1},
                             err);
    if (store->way == PUT)
        return slot_put(f, slot, value, err);
    return slot_append(f, slot, NULL, 0, view_data(&value->u.bytes), value->u.bytes.len, err);
}

/* a[i][j] := x where all are words and the array is dense. False: nothing was done. */
static inline bool put_dense(struct frame *f, const struct store *store)
{
    const struct datum *array = &store->slot->value.datum;
    const struct formula *formula = store->formula;
    int32_t at[ARRAY_DIMS_MAX];
    uint32_t n = 0, width = phys_width[formula->kind];
    int64_t word;
    struct array_place place;
    if (!formula->word || array->null || (store->slot->table && store->slot->table->cells))
        return false;
    for (const struct pl_step *step = store->subscripts; step; step = step->next) {
        if (n == ARRAY_DIMS_MAX || !evaluate_word(f, step->subscript, TYPE_INT4, &word))
            return false;
        at[n++] = (int32_t)word;
    }
    size_t offset = array_place(&array->u.bytes, at, n, &place)
                        ? array_dense_offset(&array->u.bytes, &place, width)
                        : 0;
    if (!offset || !word_run(formula->word, &word))
        return false;
    uint8_t *to = store->slot->bytes + offset;
    if (width == sizeof(int32_t))
        store_le32(to, (uint32_t)word);
    else if (width == sizeof(bool))
        *to = (uint8_t)word;
    else
        memcpy(to, &word, width);
    return true;
}

/* Assigns the value of `site`. A record that comes straight from a variable keeps the domains and
 * collations of its fields, which the value itself does not hold. */
static int assign_value(struct frame *f, const struct pl_target *target, const struct site *site,
                        const struct value *value, struct err *err)
{
    struct slot *slot = &f->slots[target->var];
    if (value->type != TYPE_RECORD || value->datum.null || target->steps || !slot->is_row ||
        slot->domain || !site->formula || site->expr->op != EXPR_PARAM)
        return target_assign(f, target, value, err);
    const struct site_param *source = &site->params[site->expr->index];
    struct row row;
    if (record_to_row(f, &value->datum, &row, err))
        return err->code;
    if (source->field < 0 && source->shape && source->shape->n == row.n)
        row.columns = source->shape->columns;
    return slot_assign_row(f, slot, &row, err);
}

int store_slowly(struct frame *f, const struct pl_target *target, const struct pl_sql *sql,
                 struct err *err)
{
    struct site *site = &f->sites[sql->number];
    const struct store *store = &site->store;
    struct value value;
    bool is_ready = store->epoch == f->epoch && frame_is_in_sync(f) &&
                    (store->way_now != ADD_ELEMENT || slot_is_list(store->slot));
    if (is_ready && store->way_now == PUT_ELEMENT && put_dense(f, store))
        return 0;
    if (!is_ready && prepare(f, target, sql, err))
        return err->code;
    if (store->way_now == GENERAL || (store->way == ADD_ELEMENT && !slot_is_list(store->slot))) {
        int rc = evaluate_site(f, site, &value, err);
        return rc ? rc : assign_value(f, target, site, &value, err);
    }
    const struct formula *formula = store->formula;
    int rc = formula->word ? formula_value(f, formula, &value, err) : formula_run(f, formula, err);
    return rc ? rc : put(f, target, store, formula->word ? &value.datum : formula->result, err);
}

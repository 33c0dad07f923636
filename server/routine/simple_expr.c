/* simple_expr.c: evaluates casts, and expressions that read no table, directly instead of through
 * the executor. */
#include <string.h>

#include "base/runtime/compute.h"
#include "server/routine/extra_checks.h"
#include "server/routine/routine_int.h"
#include "server/session/session_forward.h"

struct cast {
    struct cast *next;
    struct arena arena;
    uint32_t from, to;
    int32_t typmod;
    struct formula *formula;
    struct datum input;
};

/* ---- the evaluation context ---- */

int frame_refresh(struct frame *f, struct err *err)
{
    struct session *s = f->s;
    int rc = session_view_refresh(f->task, s, err);
    if (rc)
        return rc;
    session_host_init(&f->host, s, &s->view, (int64_t)(s->statement_us - SQL_EPOCH_US));
    if (!f->routine->in_sql)
        extra_read_settings(s, &f->extra);
    /* Rules depend on session_replication_role. A session reads plpgsql.variable_conflict only when
     * it first prepares a statement, but a proxy serves sessions with different values. */
    uint64_t conflict = session_is_proxy(s) ? f->extra.conflict : 0;
    uint64_t key =
        session_view_key(s) ^ (conflict << 2 | (session_triggers(s)->is_replica ? 2 : 0));
    if (key != f->key) {
        casts_drop(f);
        f->typed_key = 0;
        f->epoch++;
    }
    f->key = key;
    f->stamp = s->view_state.stamp;
    return 0;
}

void frame_planner_options(struct frame *f, struct planner_options *out)
{
    session_planner_options(f->s, &f->host.host.env, NULL, 0, out);
}

/* ---- formulas ---- */

int formula_create(struct frame *f, struct expr *e, struct expr_input *inputs, struct arena *arena,
                   struct formula **out, struct err *err)
{
    struct expr_scalar *x;
    int rc = expr_scalar_create(e, inputs, &f->host.host, arena, &x, err);
    if (rc)
        return rc;
    *out = arena_new(arena, struct formula);
    **out = (struct formula){
        x, expr_scalar_word(x), expr_scalar_result(x), null_of(e->type).kind, e->type, e->typmod};
    return 0;
}

void formula_destroy(struct formula *formula)
{
    if (formula)
        expr_scalar_destroy(formula->scalar);
}

int formula_run(struct frame *f, const struct formula *formula, struct err *err)
{
    struct task *task = f->task;
    bool computes = compute_open(task);
    f->is_in_formula = true;
    int rc = expr_scalar_run(task, formula->scalar, &f->scratch, err);
    f->is_in_formula = false;
    if (f->snapshot.read_ts && !f->routine->read_only)
        f->snapshot.read_ts = 0;
    compute_close(task, computes);
    return rc;
}

int formula_value(struct frame *f, const struct formula *formula, struct value *out,
                  struct err *err)
{
    int64_t word;
    int rc = 0;
    if (formula->word && word_run(formula->word, &word))
        word_put(word, formula->kind, &out->datum);
    else if (!(rc = formula_run(f, formula, err)))
        out->datum = *formula->result;
    out->type = formula->type;
    out->typmod = formula->typmod;
    return rc;
}

/* ---- casts ---- */

void casts_drop(struct frame *f)
{
    for (struct cast *cast; (cast = f->casts);) {
        f->casts = cast->next;
        formula_destroy(cast->formula);
        struct arena arena = cast->arena;
        arena_done(&arena);
    }
}

static int add_cast(struct frame *f, uint32_t from, uint32_t to, int32_t typmod, struct err *err)
{
    struct planner_options options;
    struct arena arena;
    struct expr *e;
    struct formula *formula;
    frame_planner_options(f, &options);
    arena_init(&arena, f->arena.account);
    struct cast *cast = arena_new(&arena, struct cast);
    *cast = (struct cast){f->casts, arena, from, to, typmod};
    if (plan_cast(from, to, typmod, &options, &cast->arena, &e, err) ||
        formula_create(f, e, &(struct expr_input){&cast->input}, &cast->arena, &formula, err)) {
        arena = cast->arena;
        arena_done(&arena);
        return err->code;
    }
    cast->formula = formula;
    f->casts = cast;
    return 0;
}

int cast_scalar(struct frame *f, struct value *value, uint32_t to, int32_t typmod, struct err *err)
{
    /* A null needs no cast to a built-in type. A domain is different, because it may reject null.
     */
    if (value->datum.null && type_info(to)) {
        *value = (struct value){null_of(to), to, typmod};
        return 0;
    }
    struct cast *cast = f->casts;
    while (cast && (cast->from != value->type || cast->to != to || cast->typmod != typmod))
        cast = cast->next;
    if (!cast && add_cast(f, value->type, to, typmod, err))
        return err->code;
    cast = cast ? cast : f->casts;
    cast->input = value->datum.null ? null_of(value->type) : value->datum;
    return formula_value(f, cast->formula, value, err);
}

/* program.c: compiled expressions of a plan, ready for one execution; and keys made of their
 * values. */
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "types/type/collator.h"
#include "types/type/type.h"

int program_open(struct exec *x, plan_off at, struct program *out, struct err *err)
{
    *out = (struct program){0};
    if (at == 0)
        return 0;
    uint32_t len;
    const void *code = plan_program_code(&x->plan->plan, at, &len);
    struct expr_program_info info;
    if (!expr_program_info(code, len, &info))
        return err_set(err, ERR_DATA_CORRUPTED, "a plan contains a malformed expression");
    int rc = expr_exec_create(&x->arena, code, len, &x->expr_env, &out->exec, err);
    if (rc)
        return rc;
    out->traits = info.traits;
    if ((info.traits & EXPR_HAS_VOLATILE) && x->env.host && x->env.host->is_seeded)
        out->traits |= EXPR_IN_TURN | EXPR_TURNS;
    x->sees_writes |= (info.traits & EXPR_SEES_WRITES) != 0;
    x->has_impure |= !program_pure(out);
    if (info.traits & EXPR_HAS_OUTER)
        expr_exec_outer(out->exec, x->outer, x->n_outer);
    struct program *link = op_alloc(x, sizeof *link);
    *link = *out;
    link->next = x->programs;
    x->programs = link;
    return 0;
}

bool program_may_open_late(const struct exec *x, plan_off at)
{
    uint32_t len = 0;
    const void *code = at ? plan_program_code(&x->plan->plan, at, &len) : NULL;
    struct expr_program_info info;
    return code && OPTIMIZATION(lazy_programs) && expr_program_info(code, len, &info) &&
           !(info.traits & ~(uint32_t)(EXPR_HAS_COLUMN | EXPR_HAS_PARAM));
}

static struct expr_plain read_plain(const struct exec *x, plan_off at)
{
    uint32_t len = 0;
    const void *code = at ? plan_program_code(&x->plan->plan, at, &len) : NULL;
    return code ? expr_program_plain(code, len) : (struct expr_plain){0};
}

/* Returns whether `plain` is a parameter that the interpreter would neither convert nor copy. */
static bool is_short_parameter(const struct exec *x, struct expr_plain plain)
{
    if (plain.op != EXPR_PARAM || plain.index >= x->env.n_params || plain.type == TYPE_NUMERIC)
        return false;
    const struct datum *value = &x->env.params[plain.index];
    return value->null || value->kind != PHYS_BYTES || value->u.bytes.len <= VIEW_INLINE;
}

int program_open_column(struct exec *x, plan_off at, struct program *out, struct err *err)
{
    *out = (struct program){.plain = read_plain(x, at)};
    if (OPTIMIZATION(lazy_programs) && is_short_parameter(x, out->plain))
        return 0;
    return out->plain.op == EXPR_COLUMN ? 0 : program_open(x, at, out, err);
}

int program_open_value(struct exec *x, plan_off at, struct program *out, struct err *err)
{
    struct expr_plain plain = read_plain(x, at);
    uint32_t n = plain.op == EXPR_PARAM ? x->env.n_params : plain.op == EXPR_OUTER ? x->n_outer : 0;
    *out = (struct program){.plain = plain};
    return plain.index < n && plain.type != TYPE_NUMERIC ? 0 : program_open(x, at, out, err);
}

void op_runs(struct op *op, const struct program *p)
{
    op->pure &= program_pure(p);
    op->stays |= program_stays(p);
    op->in_turn |= p->exec && (p->traits & EXPR_IN_TURN);
    op->reads_settings |= p->exec && (p->traits & (EXPR_HAS_STABLE | EXPR_HAS_SETTING));
    if (p->exec && (p->traits & EXPR_HAS_SUBPLAN))
        op->reads_settings |= (op->x->plan->head->flags & PLAN_READS_SETTINGS) != 0;
}

bool program_stays(const struct program *p)
{
    return p->exec &&
           (p->traits & (EXPR_HAS_VOLATILE | EXPR_HAS_STABLE | EXPR_WAITS | EXPR_HAS_OUTER |
                         EXPR_HAS_SUBPLAN | EXPR_HAS_HOST | EXPR_HAS_SETTING));
}

bool program_pure(const struct program *p)
{
    return !p->exec ||
           !(p->traits & (EXPR_FALLIBLE | EXPR_HAS_VOLATILE | EXPR_WAITS | EXPR_HAS_SUBPLAN));
}

/* Tells every program that the outer values changed. */
void exec_set_outer(struct exec *x)
{
    for (struct program *p = x->programs; p; p = p->next)
        if (p->traits & (EXPR_HAS_OUTER | EXPR_HAS_SUBPLAN))
            expr_exec_outer(p->exec, x->outer, x->n_outer);
}

int program_scalar(struct exec *x, struct program *p, struct arena *arena, struct datum *out,
                   struct err *err)
{
    if (p->exec)
        return expr_eval_scalar(x->env.task, p->exec, out, arena, err);
    *out = (p->plain.op == EXPR_PARAM ? x->env.params : x->outer)[p->plain.index];
    return 0;
}

int program_filter(struct exec *x, struct program *p, struct batch *b, uint32_t rows_max,
                   uint32_t *n_seen, struct err *err)
{
    uint16_t *sel = arena_alloc(b->arena, BATCH_ROWS * sizeof *sel);
    uint32_t n_sel = 0;
    *n_seen = batch_count(b);
    int rc = expr_filter(x->env.task, p->exec, b, rows_max, sel, &n_sel, n_seen, err);
    b->sel = sel;
    b->n_sel = n_sel;
    return rc;
}

/* ---- several programs over the same rows ---- */

/* Do rows have to be computed one by one? */
static bool mind_turns(const struct program *programs, uint32_t n)
{
    uint32_t calls = 0;
    for (uint32_t c = 0; c < n; c++)
        if (programs[c].exec)
            calls += (programs[c].traits & EXPR_IN_TURN ? 1u : 0u) +
                     (programs[c].traits & EXPR_TURNS ? 1u : 0u);
    return calls > 1;
}

/* A live row as a batch of its own: an expression's cost goes by the rows of its batch. */
static struct batch one_row(const struct batch *b, uint32_t row, struct arena *arena)
{
    struct batch one = {.n_rows = 1, .n_cols = b->n_cols, .arena = arena};
    one.cols = arena_array(arena, struct vec, b->n_cols + 1);
    for (uint32_t c = 0; c < b->n_cols; c++) {
        struct datum d = vec_datum(&b->cols[c], row);
        vec_const(&one.cols[c], &d, 1, arena);
    }
    return one;
}

static int eval_in_turn(struct exec *x, const struct program *programs, uint32_t n,
                        const uint32_t *types, struct batch *b, struct vec *cols, uint32_t *n_ok,
                        struct err *err)
{
    struct arena scratch;
    int rc = 0;
    arena_init(&scratch, x->env.account);
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; rc == 0 && i < *n_ok; i++) {
        uint32_t row = batch_row(b, i), one_ok;
        arena_reset(&scratch);
        struct batch one = one_row(b, row, &scratch);
        for (uint32_t c = 0; rc == 0 && c < n; c++) {
            struct vec v;
            if (!programs[c].exec || !(programs[c].traits & EXPR_IN_TURN))
                continue;
            rc = expr_eval(x->env.task, programs[c].exec, &one, 1, &v, &scratch, &one_ok, err);
            if (rc)
                break;
            struct datum d = vec_datum(&v, 0);
            d = compute_copy_datum(&d, b->arena);
            vec_put_value(&cols[c], row, types[c], &d, b->arena);
        }
        if (rc)
            *n_ok = i;
        task_tick(x->env.task, 1);
    }
    arena_done(&scratch);
    return rc;
}

int programs_eval(struct exec *x, const struct program *programs, uint32_t n, const uint32_t *types,
                  struct batch *b, struct vec *cols, uint32_t *n_ok, struct err *err)
{
    bool in_turn = mind_turns(programs, n);
    int failed = 0;
    *n_ok = batch_count(b);
    for (uint32_t c = 0; c < n; c++) {
        struct err first;
        uint32_t before = *n_ok;
        if (programs[c].plain.op == EXPR_PARAM) {
            vec_const(&cols[c], &x->env.params[programs[c].plain.index], b->n_rows, b->arena);
        } else if (programs[c].plain.op) {
            if (bug_if(programs[c].plain.index >= b->n_cols, err)) {
                *n_ok = 0;
                return err->code;
            }
            cols[c] = expr_plain_column(programs[c].plain, b);
        }
        if (!programs[c].exec)
            continue;
        if (in_turn && (programs[c].traits & EXPR_IN_TURN)) {
            const struct type_info *t = type_info(types[c]);
            vec_alloc(&cols[c], t ? (enum phys_kind)t->phys : PHYS_BYTES, b->n_rows, b->arena);
            continue;
        }
        /* A later column is computed only for rows whose earlier ones were: the first row's first
         * error wins. */
        err_clear(&first);
        int rc =
            expr_eval(x->env.task, programs[c].exec, b, before, &cols[c], b->arena, n_ok, &first);
        if (!rc)
            continue;
        *err = first;
        failed = rc;
        /* A later column's subquery would make the transaction forget the need for a retry. */
        if (x->env.txn && kv_txn_retry(x->env.txn) != KV_RETRY_NONE) {
            *n_ok = 0;
            return rc;
        }
    }
    int rc = in_turn ? eval_in_turn(x, programs, n, types, b, cols, n_ok, err) : 0;
    return rc ? rc : failed;
}

/* ---- keys ---- */

static struct key_part part_of(const struct plan_key_part *p)
{
    return (struct key_part){
        .kind = p->kind, .desc = p->desc, .nulls_first = p->nulls_first, .dec_scale = p->dec_scale};
}

int key_put_null(struct buf *out, const struct plan_key_part *part)
{
    struct key_part k = part_of(part);
    struct datum null = datum_null((enum phys_kind)part->kind);
    key_append(out, &k, &null);
    return 0;
}

static int put_sort_key(struct buf *out, const struct plan_key_part *part,
                        const struct datum *value, struct err *err)
{
    const struct collator_stamp *stamp = (const struct collator_stamp *)(part + 1);
    struct key_part k = part_of(part);
    struct buf key = {0};
    int rc = collator_put_stored_key(stamp->rules, (uint64_t)stamp->hash << 32 | stamp->version,
                                     part->type_oid, &value->u.bytes, &key, err);
    struct datum stored = datum_bytes(key.data, (uint32_t)key.len);
    if (!rc)
        key_append(out, &k, &stored);
    buf_done(&key);
    return rc;
}

int key_put(struct buf *out, const struct plan_key_part *part, const struct datum *value,
            struct err *err)
{
    struct key_part k = part_of(part);
    struct arena scratch;
    struct datum stored;
    if (value->null)
        return key_put_null(out, part);
    if (!part->opaque && value->kind == part->kind && value->dec_scale == part->dec_scale) {
        key_append(out, &k, value);
        return 0;
    }
    if (collation_is_icu(part->collation))
        return put_sort_key(out, part, value, err);
    arena_init(&scratch, NULL);
    int rc = 0;
    if (part->opaque)
        stored = type_key_bytes(part->type_oid, value, &scratch);
    else
        rc = type_store(part->type_oid, part->typmod, value, &scratch, &stored, err);
    if (rc == 0)
        key_append(out, &k, &stored);
    arena_done(&scratch);
    return rc;
}

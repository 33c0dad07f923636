/* exec_batch.c: batches whose memory is charged to a statement, and lists of such batches. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/compute.h"
#include "executor/exec_int.h"
#include "types/type/type.h"

static double fullness(const struct mem_account *a)
{
    return a && a->limit_bytes ? (double)mem_used(a) / (double)a->limit_bytes : 0;
}

/* Returns true if an out-of-memory error is better explained by the node's limit for all statements
 * than by the statement's own limit. */
static bool is_node_full(const struct mem_account *account)
{
    const struct mem_account *top = account;
    while (top && top->parent)
        top = top->parent;
    return top != account && top->limit_bytes &&
           (top->limit_bytes <= account->limit_bytes || fullness(top) > fullness(account));
}

int exec_no_memory(struct exec *x, const char *what, struct err *err)
{
    if (mem_blame_owner(x->env.account, err))
        return ERR_OUT_OF_MEMORY;
    if (is_node_full(x->env.account)) {
        err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
        err_detail(err,
                   "%s could not get memory because other statements on this node are using it.",
                   what);
        return err_hint(err, "Run fewer large statements at once, or raise node_mem_limit.");
    }
    err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    err_detail(err, "%s needs more than the statement's limit of %llu MB.", what,
               (unsigned long long)(x->env.account ? x->env.account->limit_bytes >> 20 : 0));
    return err_hint(err, "Raise statement_mem_limit, or process less data in one statement.");
}

struct batch *batch_for(struct exec *x, uint32_t n_cols)
{
    return batch_create(n_cols, x->env.account);
}

struct batch *batch_slice(struct exec *x, const struct batch *b, uint32_t from, uint32_t n)
{
    struct batch *out = batch_for(x, b->n_cols);
    uint16_t *all = b->sel ? NULL : arena_alloc(out->arena, n * sizeof *all);
    for (uint32_t i = 0; all && i < n; i++)
        all[i] = (uint16_t)(from + i);
    out->n_rows = n;
    compute_tick(b->n_cols); /* vec_copy_rows does not count the work for a single row. */
    for (uint32_t c = 0; c < b->n_cols; c++)
        vec_copy_rows(&out->cols[c], &b->cols[c], b->sel ? b->sel + from : all, n, out->arena);
    return out;
}

static void destroy_inner(void *batch)
{
    batch_destroy(batch);
}

struct batch *batch_charged(struct exec *x, struct batch *take_batch)
{
    const struct mem_account *account = take_batch->arena->account;
    if (!x->has_impure || (account && account != mem_budget_for_arena(BUDGET_SCANS)))
        return take_batch;
    struct batch *b = batch_for(x, 0);
    struct arena *arena = b->arena;
    *b = *take_batch;
    b->arena = arena;
    b->unpin = destroy_inner;
    b->pins = take_batch;
    return b;
}

struct batch *batch_keep(struct exec *x, const struct batch *b, const char *what, struct err *err)
{
    struct mem_account *a = x->env.account;
    /* The copy is charged as it grows. Check the limit first, so that the error names the operator
     * that needs the memory. */
    if (mem_is_over(a)) {
        exec_no_memory(x, what, err);
        return NULL;
    }
    return batch_slice(x, b, 0, batch_count(b));
}

int batch_list_add(struct exec *x, struct batch_list *s, const struct batch *b, const char *what,
                   struct err *err)
{
    if (s->n == s->cap) {
        s->cap = s->cap ? s->cap * 2 : 8;
        s->batches = mem_resize(s->batches, s->cap * sizeof(struct batch *));
    }
    struct batch *copy = batch_keep(x, b, what, err);
    if (!copy)
        return err->code;
    s->batches[s->n++] = copy;
    s->rows += batch_count(copy);
    s->bytes += copy->arena->total_bytes;
    return compute_check(0, err);
}

void batch_list_clear(struct batch_list *s)
{
    for (uint32_t i = 0; i < s->n; i++) {
        batch_destroy(s->batches[i]);
        compute_tick(20);
    }
    free(s->batches);
    *s = (struct batch_list){0};
}

void keys_canon(struct exec *x, struct batch *b, const uint32_t *cols, const uint32_t *types,
                uint32_t n_keys, struct vec *out, struct arena *arena)
{
    uint32_t live = batch_count(b), *idx = arena_alloc(arena, (live + 1) * sizeof *idx);
    for (uint32_t i = 0; i < live; i++)
        idx[i] = batch_row(b, i);
    for (uint32_t k = 0; k < n_keys; k++) {
        struct vec *v = &b->cols[cols[k]], dense;
        vec_flatten(v, b->sel, b->n_sel, b->arena);
        if (b->sel)
            vec_gather(&dense, v, idx, live, false, arena);
        else
            dense = *v;
        type_canon(types[k], -1, &dense, NULL, live, arena, &out[k]);
        vec_flatten(&out[k], NULL, live, arena);
    }
}

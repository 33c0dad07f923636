/* write_key.c: computes the keys of rows in a physical table or index. Both writing statements and
 * index builds use this code for all index entries. */
#include <string.h>

#include "base/encoding/key_vec.h"
#include "executor/write/write_int.h"

int target_compute(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                   struct index_input *out, struct arena *arena, struct err *err)
{
    struct target_index *x = &t->indexes[index];
    uint32_t n = rows->n_rows, n_seen;
    uint16_t *sel = arena_alloc(arena, (n + 1) * sizeof *sel);
    struct batch some = {.n_rows = n, .n_cols = rows->n_cols, .sel = sel, .arena = arena};
    for (uint32_t i = 0; i < n; i++)
        if (!pick || pick[i])
            sel[some.n_sel++] = (uint16_t)i;
    *out = (struct index_input){.rows = sel, .n = some.n_sel};
    if (x->plan->inputs.n == 0 || some.n_sel == 0)
        return 0;
    /* Copy the vector headers, because programs flatten their input in place and only for the
     * selected rows. */
    some.cols = arena_memdup(arena, rows->cols, rows->n_cols * sizeof *rows->cols);
    out->exprs = arena_array(arena, struct vec, x->plan->exprs.n + 1);
    int rc = x->predicate.exec ? program_filter(t->x, &x->predicate, &some, n, &n_seen, err) : 0;
    for (uint32_t k = 0; !rc && some.n_sel && k < x->plan->exprs.n; k++)
        if (x->exprs[k].exec)
            rc = expr_eval(t->x->env.task, x->exprs[k].exec, &some, some.n_sel, &out->exprs[k],
                           arena, &n_seen, err);
    out->rows = some.sel;
    out->n = some.n_sel;
    return rc;
}

struct datum target_key_value(const struct plan_key_part *part, const struct batch *rows,
                              const struct index_input *in, uint32_t row)
{
    return vec_datum(part->column >= PLAN_EXPR_PART ? &in->exprs[part->column - PLAN_EXPR_PART]
                                                    : &rows->cols[part->column],
                     row);
}

static int put_key(const struct target_index *x, bool has_ties, const struct batch *rows,
                   const struct index_input *in, uint32_t row, struct buf *key, struct err *err)
{
    bool null = false;
    int rc = 0;
    for (uint32_t k = 0; rc == 0 && k < x->plan->key.n; k++) {
        struct datum d = target_key_value(x->parts[k], rows, in, row);
        if (k < x->plan->n_unique)
            null |= d.null;
        /* In a unique index, rows with equal values must get the same key so that they collide. The
         * trailing key parts that would distinguish the rows are therefore written as null. A key
         * that contains a null keeps those parts, unless the index is NULLS NOT DISTINCT. */
        if (has_ties && k >= x->plan->n_unique && (!null || x->plan->nulls_not_distinct))
            rc = key_put_null(key, x->parts[k]);
        else
            rc = key_put(key, x->parts[k], &d, err);
    }
    return rc;
}

/* A fast path that encodes keys column by column. It applies if all key parts are non-null integers
 * that are already in their stored representation. Returns false if it does not apply. */
static bool put_integer_keys(const struct target_index *x, bool has_ties, const struct batch *rows,
                             const struct index_input *in, struct bytes_view *keys,
                             struct arena *arena)
{
    uint32_t n_values = has_ties ? x->plan->n_unique : x->plan->key.n, width = 0;
    for (uint32_t k = 0; k < n_values; k++) {
        const struct plan_key_part *part = x->parts[k];
        const struct vec *v = part->column < PLAN_EXPR_PART ? &rows->cols[part->column] : NULL;
        if (!v || part->opaque || v->kind != part->kind || v->dec_scale != part->dec_scale ||
            !key_vec_width(v))
            return false;
        width += key_vec_width(v);
    }
    struct buf ties = {0};
    for (uint32_t k = n_values; k < x->plan->key.n; k++)
        (void)key_put_null(&ties, x->parts[k]);
    size_t stride = width + ties.len;
    uint8_t *bytes = arena_alloc(arena, in->n * stride), *at = bytes;
    for (uint32_t k = 0; k < n_values; k++) {
        const struct vec *v = &rows->cols[x->parts[k]->column];
        key_vec_store(v, x->parts[k]->desc, in->rows, in->n, at, stride);
        at += key_vec_width(v);
    }
    for (uint32_t i = 0; ties.len && i < in->n; i++)
        memcpy(at + i * stride, ties.data, ties.len);
    for (uint32_t i = 0; i < in->n; i++)
        keys[in->rows[i]] = view_of(bytes + i * stride, (uint32_t)stride);
    buf_done(&ties);
    return true;
}

int target_keys(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                struct bytes_view *keys, struct arena *arena, struct err *err)
{
    const struct target_index *x = &t->indexes[index];
    struct index_input in;
    struct buf key = {0};
    memset(keys, 0, rows->n_rows * sizeof *keys);
    int rc = target_compute(t, index, rows, pick, &in, arena, err);
    bool has_ties = index > 0 && x->plan->unique;
    if (rc == 0 && in.n && put_integer_keys(x, has_ties, rows, &in, keys, arena))
        return 0;
    for (uint32_t i = 0; rc == 0 && i < in.n; i++) {
        buf_reset(&key);
        rc = put_key(x, has_ties, rows, &in, in.rows[i], &key, err);
        keys[in.rows[i]] = view_copy(arena, key.data, (uint32_t)key.len);
    }
    buf_done(&key);
    return rc;
}

void target_key_text(struct target *t, uint32_t index, struct batch *rows, uint32_t row,
                     struct buf *out)
{
    const struct target_index *x = &t->indexes[index];
    const struct plan *bytes = &t->x->plan->plan;
    struct index_input in;
    struct err ignored;
    bool *pick = arena_array(rows->arena, bool, rows->n_rows);
    pick[row] = true;
    bool known = target_compute(t, index, rows, pick, &in, rows->arena, &ignored) == 0 && in.n;
    buf_put_text(out, "(");
    for (uint32_t k = 0; k < x->plan->n_unique; k++) {
        buf_put_text(out, k ? ", " : "");
        buf_put_text(out, x->plan->expr_texts.n
                              ? plan_str(bytes, plan_list_get(bytes, x->plan->expr_texts, k))
                              : target_column(t, x->parts[k]->column));
    }
    buf_put_text(out, ")=(");
    for (uint32_t k = 0; known && k < x->plan->n_unique; k++) {
        struct datum d = x->exclusion ? vec_datum(&in.exprs[k], row)
                                      : target_key_value(x->parts[k], rows, &in, row);
        buf_put_text(out, k ? ", " : "");
        target_put_value(t, x->exclusion ? x->exclusion->keys[k]->type_oid : x->parts[k]->type_oid,
                         &d, out);
    }
    buf_put_text(out, ")");
}

void target_note_keys(struct target *t, uint32_t index, const struct bytes_view *keys, uint32_t n)
{
    struct item_list *written = &t->indexes[index].exclusion->written;
    for (uint32_t i = 0; i < n; i++)
        if (keys[i].len)
            item_list_push(written, view_copy(written->arena, view_data(&keys[i]), keys[i].len));
}

int target_note_rows(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                     struct err *err)
{
    struct bytes_view *keys = arena_array(rows->arena, struct bytes_view, rows->n_rows + 1);
    int rc = target_keys(t, 0, rows, pick, keys, rows->arena, err);
    if (!rc)
        target_note_keys(t, index, keys, rows->n_rows);
    return rc;
}

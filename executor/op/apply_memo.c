/* apply_memo.c: the result cache of the APPLY operator. */
#include "executor/op/apply_memo.h"

#include "base/config/optimization.h"
#include "base/runtime/compute.h"

enum { TRIAL_ROWS = 8192, KNOWN_LEAST_PERCENT = 5, LIMIT_SHARE = 16 };

void apply_memo_init(struct apply_memo *m, uint32_t n_cols, struct mem_account *account)
{
    *m = (struct apply_memo){0};
    arena_init(&m->arena, account);
    row_store_init(&m->rows, n_cols, account);
}

void apply_memo_clear(struct apply_memo *m)
{
    if (!m->n_asked)
        return;
    row_table_done(&m->values);
    row_store_clear(&m->rows);
    arena_done(&m->arena);
    apply_memo_init(m, m->rows.n_cols, m->arena.account);
}

static bool has_room(const struct apply_memo *m)
{
    const struct mem_account *a = m->arena.account;
    uint64_t bytes = row_store_bytes(&m->rows) + m->arena.total_bytes + m->values.charged_bytes;
    return bytes < OPTIMIZATION(lateral_memo_bytes) &&
           (!a || !a->limit_bytes || bytes < a->limit_bytes / LIMIT_SHARE);
}

static struct memo_rows *find_answer(struct apply_memo *m, const struct datum *values, uint32_t n,
                                     struct arena *scratch)
{
    struct vec *keys = arena_array(scratch, struct vec, n + 1);
    uint64_t hash;
    bool added;
    for (uint32_t k = 0; k < n; k++)
        vec_const(&keys[k], &values[k], 1, scratch);
    keys_hash(keys, n, 1, &hash);
    if (!m->values.slots)
        row_table_init(&m->values, n, &m->arena);
    uint32_t entry = row_table_find(&m->values, keys, 0, hash, has_room(m), &added);
    if (entry == UINT32_MAX)
        return NULL;
    if (entry == m->cap) {
        const struct memo_rows *old = m->answers;
        m->cap = 2 * m->cap + 16;
        m->answers = arena_array(&m->arena, struct memo_rows, m->cap);
        if (entry)
            memcpy(m->answers, old, entry * sizeof *old);
    }
    return &m->answers[entry];
}

bool apply_memo_begin(struct apply_memo *m, const struct datum *values, uint32_t n,
                      struct arena *scratch)
{
    bool pays = m->n_asked < TRIAL_ROWS || 100 * m->n_known >= KNOWN_LEAST_PERCENT * m->n_asked;
    struct memo_rows *answer = pays ? find_answer(m, values, n, scratch) : NULL;
    m->rest = answer ? *answer : (struct memo_rows){0};
    m->learning = m->rest.is_whole ? NULL : answer;
    m->n_asked++;
    m->n_known += m->rest.is_whole;
    if (m->learning)
        *m->learning = (struct memo_rows){.first = m->rows.n};
    return m->rest.is_whole;
}

int apply_memo_next(struct apply_memo *m, struct op *inner, uint32_t rows_max, struct batch **out,
                    struct err *err)
{
    if (m->rest.is_whole) {
        uint32_t n = m->rest.n < rows_max ? m->rest.n : rows_max;
        int rc = compute_check(5, err);
        if (rc)
            return rc;
        *out = n ? row_store_batch(&m->rows, m->rest.first, n, false, m->arena.account) : NULL;
        m->rest.first += n;
        m->rest.n -= n;
        return 0;
    }
    int rc = op_next(inner, rows_max, out, err);
    if (rc || !m->learning)
        return rc;
    if (!*out) {
        m->learning->is_whole = true;
    } else if (has_room(m)) {
        m->learning->n += batch_count(*out);
        row_store_add(&m->rows, *out, NULL);
    } else {
        m->learning = NULL;
    }
    return 0;
}

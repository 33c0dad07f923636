/* write_all.c: writes a batch of rows to a table and all its indexes. */
#include "executor/write/write_all.h"

#include <string.h>

#include "base/config/optimization.h"
#include "executor/write/duplicate.h"
#include "executor/write/index_ops.h"
#include "storage/kv_write_many.h"

/* The state of one call of target_write_all. */
struct writing {
    struct target *t;
    const struct index_write *writes;
    uint32_t count;
    struct arena *arena;
    const struct op *insert; /* The INSERT operator that makes the writes, or NULL. */
    /* The number of leading writes that were encoded, and their nonempty ones. For each of the
     * latter, `sources` has its index in `writes` and `positions` has the positions of its rows. */
    uint32_t encoded_count, listed_count;
    struct kv_listed_write *listed;
    uint32_t *sources, **positions;
    /* For each encoded write, the enum kv_row_result of each row of its batch. */
    uint8_t **results;
    /* For each encoded write to an inverted index, the entries that are not written yet. */
    struct item_list *entries;
    /* The error from encoding the next write, or NULL. A violation in an earlier write precedes it.
     */
    struct err *failure;
};

bool target_has_exclusion(const struct target *t)
{
    for (uint32_t i = 0; i < t->n_indexes; i++)
        if (t->indexes[i].exclusion)
            return true;
    return false;
}

static bool is_empty(const struct index_write *write)
{
    return write->entries ? !write->entries->n
                          : write->pick && !memchr(write->pick, true, write->rows->n_rows);
}

/* ---- writing together ---- */

static uint8_t classify(const struct writing *w, const struct index_write *write)
{
    const struct target *t = w->t;
    const struct plan_target_index *index = t->indexes[write->index].plan;
    if (write->op == KV_INSERT && w->insert && t->plan->hidden_rowid && t->n_indexes == 1)
        return KV_WRITE_NEW_ROWS;
    if (!write->is_locked)
        return KV_WRITE_CONTENDED;
    bool is_watched = (write->index && index->unique) || index->partial || target_has_exclusion(t);
    return is_watched ? KV_WRITE_LOCKED : KV_WRITE_BUFFERABLE;
}

static bool is_inverted(const struct writing *w, uint32_t at)
{
    return w->t->indexes[w->writes[at].index].plan->items.n > 0;
}

/* Returns whether the rows are so small that their inverted index entries can be listed at once. */
static bool has_few_items(struct batch *rows)
{
    enum { ROW_BYTES = 128 };
    int64_t room = OPTIMIZATION(combined_item_bytes) - (int64_t)rows->n_rows * ROW_BYTES;
    for (const struct vec *v = rows->cols; room >= 0 && v < rows->cols + rows->n_cols; v++)
        for (uint32_t r = 0; v->kind == PHYS_BYTES && r < rows->n_rows; r++)
            room -= vec_is_null(v, r) ? 0 : vec_datum(v, r).u.bytes.len;
    return room >= 0;
}

static int encode_next_write(struct writing *w, struct kv_write *out, struct err *err)
{
    static const struct vec no_columns;
    const struct index_write *write = &w->writes[w->encoded_count];
    if (!is_inverted(w, w->encoded_count))
        return target_encode_write(w->t, write, w->arena, out, &w->positions[w->listed_count], err);
    struct item_list *entries = &w->entries[w->encoded_count];
    *entries = write->entries ? *write->entries : (struct item_list){.arena = w->arena};
    if (!write->entries && target_list_entries(w->t, write, entries, err))
        return err->code;
    *out = (struct kv_write){.schema = w->t->indexes[write->index].schema,
                             .op = write->op,
                             .wait = KV_WAIT,
                             .n_rows = entries->n,
                             .keys = entries->items,
                             .columns = write->op == KV_PUT ? &no_columns : NULL};
    return 0;
}

/* Encodes the writes up to the first that reads its index, or may have many entries in an inverted
 * index. */
static int encode_writes(struct writing *w, struct err *err)
{
    w->listed = arena_array(w->arena, struct kv_listed_write, w->count);
    w->sources = arena_array(w->arena, uint32_t, w->count);
    w->positions = arena_array(w->arena, uint32_t *, w->count);
    w->results = arena_array(w->arena, uint8_t *, w->count);
    w->entries = arena_array(w->arena, struct item_list, w->count);
    for (; w->encoded_count < w->count; w->encoded_count++) {
        const struct index_write *write = &w->writes[w->encoded_count];
        struct kv_listed_write *listed = &w->listed[w->listed_count];
        if (is_empty(write))
            continue;
        if (w->t->indexes[write->index].ops->reads_index ||
            (is_inverted(w, w->encoded_count) && !has_few_items(write->rows)))
            break;
        if (encode_next_write(w, &listed->write, err)) {
            if (kv_txn_retry(w->t->x->env.txn) != KV_RETRY_NONE)
                return err->code;
            w->failure = arena_memdup(w->arena, err, sizeof *err);
            err_clear(err);
            break;
        }
        w->results[w->encoded_count] = arena_array(w->arena, uint8_t, write->rows->n_rows);
        if (!listed->write.n_rows)
            continue;
        listed->kind = classify(w, write);
        listed->results = arena_array(w->arena, uint8_t, listed->write.n_rows);
        w->sources[w->listed_count++] = w->encoded_count;
    }
    return 0;
}

/* Returns whether the operator is all that its statement does after the input is computed, apart
 * from a RETURNING list that cannot fail. */
static bool is_whole_statement(const struct op *op)
{
    const struct op *root = op->x->root;
    if (root->plan->kind != PLAN_OP_PROJECT || root->child[0] != op)
        return root == op;
    struct plan_list programs = ((const struct plan_project *)root->plan)->programs;
    for (uint32_t i = 0; i < programs.n; i++) {
        const struct plan *bytes = &op->x->plan->plan;
        uint32_t len = 0;
        const void *code = plan_program_code(bytes, plan_list_get(bytes, programs, i), &len);
        if (!code || expr_program_plain(code, len).op != EXPR_COLUMN)
            return false;
    }
    return true;
}

/* Returns whether `rows` are the only rows of the INSERT operator, and nothing is checked, read or
 * written after them. */
static bool is_last_write(const struct target *t, const struct op *op, const struct batch *rows)
{
    const struct plan *bytes = &t->x->plan->plan;
    const struct op *source = op->child[0];
    if (t->plan->triggers.n || t->plan->foreign_keys.n || !is_whole_statement(op))
        return false;
    /* If the write fails, the statement's output is discarded, with the notices of any routine. */
    if (t->x->sees_writes || t->x->plan->head->flags & PLAN_CALLS_STABLE)
        return false;
    for (uint32_t i = 0; i < t->plan->checks.n; i++)
        if (plan_at(bytes, plan_list_get(bytes, t->plan->checks, i), struct plan_check)->kind ==
            PLAN_CHECK_VIEW)
            return false;
    while (source->plan->kind == PLAN_OP_PROJECT)
        source = source->child[0];
    return source->plan->kind == PLAN_OP_VALUES &&
           ((const struct plan_values *)source->plan)->n_rows == rows->n_rows;
}

static bool is_row_id(const struct target *t, uint32_t index)
{
    return !index && t->plan->hidden_rowid;
}

/* Returns how many unique keys a postponed INSERT has at most. It formats the error for each of
 * them in advance. */
static int64_t postponed_keys_max(void)
{
    enum { KEYS_MAX = 8 };
    int64_t keys = OPTIMIZATION(write_request_bytes) / 1024;
    return keys < KEYS_MAX ? keys : KEYS_MAX;
}

/* Returns whether the leader can find the row of an index entry by itself, as it must after a
 * conflict in a secondary unique index (transactions.md, U6). */
static bool leader_finds_rows(const struct target_index *table)
{
    for (uint32_t k = 0; k < table->plan->key.n; k++)
        if (table->parts[k]->opaque)
            return false;
    return table->schema->n_shards == 1;
}

/* Postpones the writes until COMMIT if that is allowed. The leader stops at the first index with a
 * violation, which is also the first row with one only if there is one row or one unique index. */
static bool try_postpone(struct writing *w)
{
    struct kv_txn *txn = w->t->x->env.txn;
    uint32_t key_count = 0, unique_count = 0;
    for (uint32_t i = 0; i < w->listed_count; i++) {
        if (w->listed[i].write.op != KV_INSERT)
            continue;
        if (w->writes[w->sources[i]].index && !leader_finds_rows(&w->t->indexes[0]))
            return false;
        key_count += w->listed[i].write.n_rows;
        unique_count += !is_row_id(w->t, w->writes[w->sources[i]].index);
    }
    if (key_count > postponed_keys_max() || (unique_count > 1 && w->writes[0].rows->n_rows > 1) ||
        !kv_may_postpone_writes(txn, w->listed, w->listed_count))
        return false;
    struct err *violations = arena_array(w->arena, struct err, key_count), *next = violations;
    uint32_t failed_row = w->t->failed_row;
    for (uint32_t i = 0; i < w->listed_count; i++) {
        const struct index_write *write = &w->writes[w->sources[i]];
        for (uint32_t r = 0; write->op == KV_INSERT && r < w->listed[i].write.n_rows; r++, next++) {
            if (is_row_id(w->t, write->index))
                err_set(next, ERR_INTERNAL_ERROR, "a hidden row ID was assigned twice");
            else
                (void)target_duplicate(w->t, write->index, write->rows, w->positions[i][r], next);
        }
    }
    w->t->failed_row = failed_row;
    kv_postpone_writes(txn, w->listed, w->listed_count, violations);
    return true;
}

/* Records what is left to do of the listed write `i`. */
static void note_results(struct writing *w, uint32_t i)
{
    const struct kv_listed_write *listed = &w->listed[i];
    uint32_t at = w->sources[i];
    w->entries[at] = (struct item_list){.arena = w->arena};
    for (uint32_t r = 0; r < listed->write.n_rows; r++) {
        if (!is_inverted(w, at))
            w->results[at][w->positions[i][r]] = listed->results[r];
        else if (listed->results[r] == KV_ROW_SKIPPED)
            item_list_push(&w->entries[at], listed->write.keys[r]);
    }
}

static int write_together(struct writing *w, struct err *err)
{
    struct exec *x = w->t->x;
    int rc = encode_writes(w, err);
    if (rc || !w->listed_count)
        return rc;
    bool is_complete = w->encoded_count == w->count;
    x->wrote = true;
    if (!is_complete || !w->insert || !is_last_write(w->t, w->insert, w->writes[0].rows) ||
        !try_postpone(w))
        rc = kv_write_many(x->env.task, x->env.txn, w->listed, w->listed_count,
                           is_complete ? x->read.read_seq : 0, err);
    for (uint32_t i = 0; !rc && i < w->listed_count; i++)
        note_results(w, i);
    return rc;
}

/* ---- writing one index after another ---- */

/* Writes those of the first `*limit` rows of one write that are not written yet. If one of them has
 * a duplicate key, *limit becomes the position of the first such row. */
static int finish_write(struct writing *w, uint32_t at, uint32_t *limit, struct err *err)
{
    struct index_write write = w->writes[at];
    if (at < w->encoded_count && is_inverted(w, at))
        write.entries = &w->entries[at];
    if (write.entries)
        return target_write_entries(w->t, write.index, write.op, false, write.entries, err);
    uint32_t n = write.rows->n_rows;
    const uint8_t *earlier = at < w->encoded_count ? w->results[at] : NULL;
    uint8_t *results = arena_array(w->arena, uint8_t, n + 1);
    if (earlier || *limit < n) {
        bool *left = arena_array(w->arena, bool, n + 1);
        for (uint32_t r = 0; r < *limit; r++)
            left[r] = earlier ? earlier[r] == KV_ROW_SKIPPED : !write.pick || write.pick[r];
        write.pick = left;
    }
    if (!is_empty(&write) && target_write(w->t, write.index, write.op, write.rows, write.pick,
                                          results, false, write.moved_to, w->arena, err))
        return err->code;
    if (write.op != KV_INSERT)
        return 0;
    for (uint32_t r = 0; earlier && r < *limit; r++)
        if (earlier[r] == KV_ROW_EXISTS)
            results[r] = KV_ROW_EXISTS;
    if (duplicate_retry(w->t, write.index, write.rows, *limit, results, err))
        return err->code;
    for (uint32_t r = 0; r < *limit; r++)
        if (results[r] == KV_ROW_EXISTS)
            *limit = r;
    return 0;
}

static int write_all(struct writing *w, struct err *err)
{
    const struct index_write *violated = NULL;
    uint32_t limit = w->count ? w->writes[0].rows->n_rows : 0;
    if (limit && kv_may_write_many(w->t->x->env.txn, w->t->indexes[0].schema) &&
        write_together(w, err))
        return err->code;
    /* After a violation, only the rows before it are still checked against the later indexes. */
    for (uint32_t at = 0; at < w->count && limit; at++) {
        const struct index_write *write = &w->writes[at];
        uint32_t before = limit;
        if (is_empty(write) || (violated && write->op != KV_INSERT))
            continue;
        if (w->failure && at == w->encoded_count && !violated) {
            *err = *w->failure;
            return err->code;
        }
        if (finish_write(w, at, &limit, err))
            return err->code;
        if (limit < before)
            violated = write;
    }
    return violated ? target_duplicate(w->t, violated->index, violated->rows, limit, err) : 0;
}

int target_write_all(struct target *t, const struct index_write *writes, uint32_t count,
                     struct arena *arena, struct err *err)
{
    return write_all(&(struct writing){.t = t, .writes = writes, .count = count, .arena = arena},
                     err);
}

/* ---- INSERT ---- */

int target_insert(struct target *t, const struct op *op, struct batch *rows, struct err *err)
{
    struct index_write *writes = arena_array(rows->arena, struct index_write, t->n_indexes);
    for (uint32_t i = 0; i < t->n_indexes; i++)
        writes[i] = (struct index_write){
            .index = i, .op = t->indexes[i].plan->unique ? KV_INSERT : KV_PUT, .rows = rows};
    struct writing w = {
        .t = t, .writes = writes, .count = t->n_indexes, .arena = rows->arena, .insert = op};
    return write_all(&w, err);
}

/* write.c: checks a target's constraints and writes to one of its indexes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/encoding/key_bucket.h"
#include "base/encoding/row_inherit.h"
#include "base/runtime/compute.h"
#include "base/utf8.h"
#include "executor/write/index_ops.h"
#include "storage/kv_row_placement.h"
#include "types/type/type.h"

/* ---- errors ---- */

const struct type_env *target_env(struct exec *x)
{
    return x->expr_env.env ? x->expr_env.env : &type_env_default;
}

void target_put_value(struct target *t, uint32_t type, const struct datum *d, struct buf *out)
{
    if (d->null)
        buf_put_text(out, "null");
    else if (type_out(target_env(t->x), type, d, out, NULL) != 0)
        buf_put_text(out, "?");
}

void target_row_text(struct target *t, struct batch *rows, uint32_t row, struct buf *out)
{
    uint32_t n = t->plan->width, n_virtuals = 0;
    buf_put_text(out, "(");
    for (uint32_t c = 0; c < n; c++) {
        struct datum d = vec_datum(&rows->cols[c], row);
        if (c)
            buf_put_text(out, ", ");
        if (n_virtuals < t->plan->virtuals.n &&
            plan_list_get(&t->x->plan->plan, t->plan->virtuals, n_virtuals) == c) {
            n_virtuals++;
            buf_put_text(out, "virtual");
            continue;
        }
        if (t->checks_updates && row_is_placeholder(&d) &&
            !target_fetch_unread(t, rows, row, c, &d)) {
            buf_put_text(out, "...");
            continue;
        }
        size_t at = out->len;
        target_put_value(t, t->cols[c]->type_oid, &d, out);
        size_t len = out->len - at;
        out->len = at + utf8_cut(out->data + at, len, 64); /* as PostgreSQL does */
        if (out->len < at + len)
            buf_put_text(out, "...");
    }
    buf_put_text(out, ")");
}

const char *target_column(struct target *t, uint32_t at)
{
    const struct plan *bytes = &t->x->plan->plan;
    return plan_str(bytes, plan_list_get(bytes, t->plan->column_names, at));
}

void target_name(struct target *t, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    snprintf(err->schema_name, sizeof err->schema_name, "%s",
             plan_str(bytes, t->plan->schema_name));
    snprintf(err->table_name, sizeof err->table_name, "%s", plan_str(bytes, t->plan->table_name));
}

static int report_null(struct target *t, struct batch *rows, uint32_t row, const char *column,
                       struct err *err)
{
    struct buf text;
    buf_init(&text);
    t->failed_row = row;
    target_row_text(t, rows, row, &text);
    err_set(err, ERR_NOT_NULL_VIOLATION,
            "null value in column \"%s\" of relation \"%s\" violates not-null constraint",
            column, plan_str(&t->x->plan->plan, t->plan->table_name));
    err_detail(err, "Failing row contains %s.", buf_text(&text));
    buf_done(&text);
    target_name(t, err);
    snprintf(err->column_name, sizeof err->column_name, "%s", column);
    return err->code;
}

static int report_check(struct target *t, struct batch *rows, uint32_t row,
                        const struct plan_check *check, struct err *err)
{
    const char *table = plan_str(&t->x->plan->plan, t->plan->table_name),
               *name = plan_str(&t->x->plan->plan, check->name);
    if (check->kind == PLAN_CHECK_NOT_NULL)
        return report_null(t, rows, row, name, err);
    struct buf text;
    buf_init(&text);
    t->failed_row = row;
    target_row_text(t, rows, row, &text);
    if (check->kind == PLAN_CHECK_VIEW)
        err_set(err, ERR_WITH_CHECK_OPTION_VIOLATION,
                "new row violates check option for view \"%s\"", name);
    else if (check->kind == PLAN_CHECK_PARTITION)
        err_set(err, ERR_CHECK_VIOLATION,
                "new row for relation \"%s\" violates partition constraint", table);
    else
        err_set(err, ERR_CHECK_VIOLATION,
                "new row for relation \"%s\" violates check constraint \"%s\"", table, name);
    err_detail(err, "Failing row contains %s.", buf_text(&text));
    buf_done(&text);
    if (check->kind == PLAN_CHECK_VIEW)
        return err->code;
    target_name(t, err);
    snprintf(err->constraint_name, sizeof err->constraint_name, "%s", name);
    return err->code;
}

int target_duplicate(struct target *t, uint32_t index, struct batch *rows, uint32_t row,
                     struct err *err)
{
    const char *name = plan_str(&t->x->plan->plan, t->indexes[index].plan->name);
    struct buf text;
    buf_init(&text);
    t->failed_row = row;
    target_key_text(t, index, rows, row, &text);
    err_set(err, ERR_UNIQUE_VIOLATION, "duplicate key value violates unique constraint \"%s\"",
            name);
    err_detail(err, "Key %s already exists.", buf_text(&text));
    buf_done(&text);
    target_name(t, err);
    snprintf(err->constraint_name, sizeof err->constraint_name, "%s", name);
    return err->code;
}

int target_duplicated(struct target *t, uint32_t index, struct batch *rows, uint32_t row,
                      struct err *err)
{
    const char *name = plan_str(&t->x->plan->plan, t->indexes[index].plan->name);
    struct buf text = {0};
    target_key_text(t, index, rows, row, &text);
    err_set(err, ERR_UNIQUE_VIOLATION, "could not create unique index \"%s\"", name);
    err_detail(err, "Key %s is duplicated.", buf_text(&text));
    buf_done(&text);
    target_name(t, err);
    snprintf(err->constraint_name, sizeof err->constraint_name, "%s", name);
    return err->code;
}


/* ---- checks ---- */

static int generate_columns(struct target *t, struct batch *rows, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && rows->n_rows && i < t->plan->generated.n; i++) {
        const struct plan_generated *g =
            plan_at(bytes, plan_list_get(bytes, t->plan->generated, i), struct plan_generated);
        struct vec v;
        uint32_t n_ok;
        rc = expr_eval(t->x->env.task, t->generated[i].exec, rows, rows->n_rows, &v, rows->arena,
                       &n_ok, err);
        if (rc == 0) {
            vec_flatten(&v, NULL, 0, rows->arena);
            rows->cols[g->column] = v;
        }
    }
    return rc;
}

/* Of the first n rows. kinds: a bit for each plan_check_kind that has its turn. */
static int run_checks(struct target *t, struct batch *rows, uint32_t n, uint32_t kinds,
                      struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    for (uint32_t i = 0; n && i < t->plan->checks.n; i++) {
        struct vec v;
        uint32_t n_ok;
        const struct plan_check *check =
            plan_at(bytes, plan_list_get(bytes, t->plan->checks, i), struct plan_check);
        if (!(kinds >> check->kind & 1))
            continue;
        int rc = expr_eval(t->x->env.task, t->checks[i].exec, rows, n, &v, rows->arena, &n_ok, err);
        if (rc)
            return rc;
        for (uint32_t r = 0; r < n; r++) {
            struct datum d = vec_datum(&v, r);
            if (!d.null && !d.u.b)
                return report_check(t, rows, r, check, err);
        }
    }
    return 0;
}

/* Marks rows as written by the transaction, which gets its ID at the first of them. */
static int stamp_writer(struct target *t, struct batch *rows, struct err *err)
{
    const struct exec_env *env = &t->x->env;
    if (!t->plan->has_stamps || !env->get_writer || !rows->n_rows)
        return 0;

    if (!t->writer) {
        bool computes = compute_hold(env->task);
        int rc = env->get_writer(env->task, env->foreign_ctx, &t->writer, err);
        compute_close(env->task, computes);
        if (rc)
            return rc;
    }

    struct vec *writers = &rows->cols[t->plan->width + 1];
    vec_alloc(writers, PHYS_INT64, rows->n_rows, rows->arena);
    for (uint32_t i = 0; i < rows->n_rows; i++)
        ((int64_t *)writers->data)[i] = t->writer;
    return 0;
}

static int check_new(struct target *t, struct batch *rows, enum plan_check_kind policies,
                     struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    uint32_t n = rows->n_rows, bad_row = n, bad_column = 0;
    int rc = stamp_writer(t, rows, err);
    if (rc == 0)
        rc = generate_columns(t, rows, err);
    if (rc == 0)
        rc = run_checks(t, rows, n, 1 << PLAN_CHECK_POLICY | 1 << policies, err);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < t->plan->not_null.n; i++) {
        uint32_t c = plan_list_get(bytes, t->plan->not_null, i);
        for (uint32_t r = 0; r < bad_row; r++) {
            if (vec_is_null(&rows->cols[c], r)) {
                bad_row = r;
                bad_column = c;
            }
        }
    }
    enum { KINDS = 1 << PLAN_CHECK_NOT_NULL | 1 << PLAN_CHECK_CONSTRAINT };
    rc = run_checks(t, rows, bad_row, KINDS | 1 << PLAN_CHECK_PARTITION, err);
    if (rc || bad_row == n)
        return rc;
    return report_null(t, rows, bad_row, target_column(t, bad_column), err);
}

int target_propose(struct target *t, struct batch *rows, struct err *err)
{
    return check_new(t, rows, PLAN_CHECK_POLICY_INSERT, err);
}

int target_prepare_foreign(struct target *t, struct batch *rows, bool is_update, bool checks_bound,
                           struct err *err)
{
    uint32_t kinds = 1u << PLAN_CHECK_POLICY | (uint32_t)checks_bound << PLAN_CHECK_PARTITION |
                     1u << (is_update ? PLAN_CHECK_POLICY_UPDATE : PLAN_CHECK_POLICY_INSERT);
    int rc = generate_columns(t, rows, err);
    return rc ? rc : run_checks(t, rows, rows->n_rows, kinds, err);
}

int target_check_views(struct target *t, struct batch *rows, struct err *err)
{
    return run_checks(t, rows, rows->n_rows, 1 << PLAN_CHECK_VIEW, err);
}

int target_complete(struct target *t, struct batch *rows, struct err *err)
{
    t->checks_updates = true;
    int rc = check_new(t, rows, PLAN_CHECK_POLICY_UPDATE, err);
    if (!rc)
        rc = target_check_views(t, rows, err);
    t->checks_updates = false;
    return rc;
}

int target_complete_upsert(struct target *t, struct batch *rows, struct err *err)
{
    t->checks_updates = true;
    int rc = run_checks(t, rows, rows->n_rows, 1 << PLAN_CHECK_PARTITION, err);
    t->checks_updates = false;
    if (rc != ERR_CHECK_VIOLATION || *err->constraint_name)
        return rc ? rc : target_complete(t, rows, err);
    err_clear(err);
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "invalid ON UPDATE specification");
    err_detail(err,
               "The result tuple would appear in a different partition than the original tuple.");
    return err->code;
}

/* ---- keys and values ---- */

/* Returns a new row ID, and stores its key in `key`. */
static uint64_t draw_row_id(const struct target *t, struct buf *key)
{
    const struct exec_env *env = &t->x->env;
    uint64_t id = env->row_id(env->row_id_ctx);
    struct datum value = datum_i64((int64_t)id);
    struct err unused; /* Every integer has a key. */
    buf_reset(key);
    (void)!key_put(key, t->indexes[0].parts[0], &value, &unused);
    return id;
}

/* Draws row IDs until one hashes to the shard that storage prefers (transactions.md, W12). */
static uint64_t place_row(const struct target *t, struct buf *key)
{
    enum { DRAWS_MAX = 16 * KV_PLACED_SHARDS_MAX };
    const struct kv_schema *table = t->indexes[0].schema;
    uint64_t id = draw_row_id(t, key);
    int shard = kv_row_placement_choose(t->x->env.txn, table, key->data, (uint32_t)key->len);
    for (uint32_t i = 0; shard >= 0 && i < DRAWS_MAX; i++) {
        id = draw_row_id(t, key);
        if (kv_row_placement_find(table, key->data, (uint32_t)key->len) == shard)
            break;
    }
    return id;
}

/* Longer batches are spread by their hashes alone. */
static bool may_place_rows(const struct target *t, const struct batch *rows)
{
    enum { ROWS_MAX = 4 };
    const struct kv_schema *table = t->indexes[0].schema;
    bool is_hashed_by_id = table && table->id == table->home && table->n_shards > 1 &&
                           t->plan->hidden_rowid && !t->plan->distribution;
    return is_hashed_by_id && rows->n_rows <= ROWS_MAX && OPTIMIZATION(row_placement);
}

/* Returns the hidden ID for a new row. `key` is scratch space. */
static uint64_t new_row_id(struct target *t, const struct batch *rows, uint32_t row,
                           struct buf *key)
{
    const struct exec_env *env = &t->x->env;
    if (env->txn && t->n_indexes && may_place_rows(t, rows))
        return place_row(t, key);
    if (!t->plan->distribution || !env->row_id_in_bucket)
        return env->row_id(env->row_id_ctx);
    const struct plan_key_part *part =
        plan_at(&t->x->plan->plan, t->plan->distribution, struct plan_key_part);
    struct datum value = vec_datum(&rows->cols[part->column], row);
    struct err ignored;
    buf_reset(key);
    /* A value that cannot be stored is reported when the row is written. */
    if (key_put(key, part, &value, &ignored))
        return env->row_id(env->row_id_ctx);
    uint32_t bucket =
        key_bucket_of_value(&(struct key_part){.kind = part->kind}, key->data, (uint32_t)key->len);
    return env->row_id_in_bucket(env->row_id_ctx, bucket, t->indexes[0].schema->n_shards);
}

/* The writer is set when the rows are checked. Consecutive births take little space. */
static void add_stamps(struct target *t, struct batch *rows)
{
    const struct exec_env *env = &t->x->env;
    struct vec *births = &rows->cols[rows->n_cols++];
    int64_t first = env->draw_births(env->foreign_ctx, t->next_birth, rows->n_rows);
    t->next_birth = first + rows->n_rows;

    vec_alloc(births, PHYS_INT64, rows->n_rows, rows->arena);
    for (uint32_t i = 0; i < rows->n_rows; i++)
        ((int64_t *)births->data)[i] = first + i;
    rows->cols[rows->n_cols++] = *births;
}

static void add_row_ids(struct target *t, struct batch *rows)
{
    struct vec *ids = &rows->cols[rows->n_cols++];
    struct buf key = {0};
    vec_alloc(ids, PHYS_INT64, rows->n_rows, rows->arena);
    for (uint32_t i = 0; i < rows->n_rows; i++)
        ((int64_t *)ids->data)[i] = (int64_t)new_row_id(t, rows, i, &key);
    buf_done(&key);
}

struct batch *target_full_rows(struct target *t, const struct batch *in)
{
    struct batch *rows = batch_slice(t->x, in, 0, batch_count(in));
    if (rows->n_cols >= t->n_row)
        return rows;

    struct vec *cols = arena_array(rows->arena, struct vec, t->n_row + 1);
    rows->cols = memcpy(cols, rows->cols, rows->n_cols * sizeof *cols);
    if (t->plan->has_stamps && rows->n_cols == t->plan->width)
        add_stamps(t, rows);
    if (t->plan->hidden_rowid)
        add_row_ids(t, rows);
    return rows;
}

int target_values(struct target *t, uint32_t index, struct batch *rows, struct vec **columns,
                  struct arena *arena, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    const struct plan_target_index *x = t->indexes[index].plan;
    struct vec *out = arena_array(arena, struct vec, x->values.n + 1);
    for (uint32_t v = 0; v < x->values.n; v++) {
        uint32_t at = plan_list_get(bytes, x->values, v);
        int rc = type_store_vec(t->cols[at]->type_oid, t->cols[at]->typmod, &rows->cols[at], NULL,
                                rows->n_rows, arena, &out[v], err);
        if (rc)
            return rc;
        if (out[v].form != VEC_FLAT && out[v].form != VEC_CONST)
            vec_flatten(&out[v], NULL, rows->n_rows, arena);
    }
    *columns = out;
    return 0;
}

static void pick_vectors(struct vec *columns, uint32_t n_columns, const uint32_t *idx, uint32_t n,
                         struct arena *arena)
{
    for (uint32_t c = 0; c < n_columns; c++) {
        struct vec picked;
        vec_flatten(&columns[c], NULL, 0, arena);
        vec_gather(&picked, &columns[c], idx, n, false, arena);
        columns[c] = picked;
    }
}

int target_ask_for_copies(const struct vec *columns, uint32_t n_columns, uint32_t n_rows,
                          struct err *err)
{
    enum { COPIES = 6, LONG_ROW_BYTES = 512 * 1024, LONG_BYTES = 16 * 1024 * 1024 };
    size_t bytes = 0;
    for (uint32_t c = 0; c < n_columns; c++) {
        const struct vec *v = &columns[c];
        for (uint32_t i = 0; v->kind == PHYS_BYTES && i < n_rows; i++)
            if (!vec_is_null(v, i))
                bytes += ((const struct bytes_view *)v->data)[v->form == VEC_CONST ? 0 : i].len;
    }
    /* Writers of very long rows take turns if the copies of all of them would not fit. */
    if (bytes > (size_t)n_rows * LONG_ROW_BYTES && compute_reserve(COPIES * bytes, err))
        return err->code;
    if (bytes < LONG_BYTES)
        return 0;
    struct arena copies;
    arena_init(&copies, NULL);
    bool has_room = arena_try_alloc(&copies, COPIES * bytes) != NULL;
    arena_done(&copies);
    if (has_room)
        return 0;
    err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    return err_detail(err, "The node does not have enough memory to store %zu bytes at once.",
                      bytes);
}

int target_encode_write(struct target *t, const struct index_write *write, struct arena *arena,
                        struct kv_write *out, uint32_t **positions, struct err *err)
{
    const struct target_index *ix = &t->indexes[write->index];
    uint32_t n = write->rows->n_rows, kept = 0;
    struct bytes_view *keys = arena_array(arena, struct bytes_view, n + 1);
    uint32_t *idx = *positions = arena_array(arena, uint32_t, n + 1);
    struct bytes_view *moved =
        write->moved_to ? arena_array(arena, struct bytes_view, n + 1) : NULL;
    struct vec *columns = NULL;
    int rc = target_keys(t, write->index, write->rows, write->pick, keys, arena, err);
    if (rc == 0 && (write->op == KV_INSERT || write->op == KV_PUT))
        rc = target_values(t, write->index, write->rows, &columns, arena, err);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < n; i++) {
        if (keys[i].len == 0)
            continue;
        keys[kept] = keys[i];
        if (moved)
            moved[kept] = write->moved_to[i];
        idx[kept++] = i;
    }
    if (columns && kept && kept != n)
        pick_vectors(columns, ix->plan->values.n, idx, kept, arena);
    *out = (struct kv_write){.schema = ix->schema,
                             .op = write->op,
                             .wait = t->skips_locked ? KV_SKIP_LOCKED : KV_WAIT,
                             .n_rows = kept,
                             .keys = keys,
                             .columns = columns,
                             .moved_to = moved};
    return columns ? target_ask_for_copies(columns, ix->plan->values.n, kept, err) : 0;
}

int target_write(struct target *t, uint32_t index, uint8_t op, struct batch *rows, const bool *pick,
                 uint8_t *results, bool bulk, const struct bytes_view *moved_to,
                 struct arena *arena, struct err *err)
{
    struct index_write write = {
        .index = index, .op = op, .rows = rows, .pick = pick, .moved_to = moved_to};
    memset(results, KV_ROW_OK, rows->n_rows);
    return t->indexes[index].ops->write(t, &write, bulk, results, arena, err);
}

int index_write_ordered(struct target *t, const struct index_write *write, bool bulk,
                        uint8_t *results, struct arena *arena, struct err *err)
{
    struct exec *x = t->x;
    struct kv_write w;
    uint32_t *idx;
    int rc = target_encode_write(t, write, arena, &w, &idx, err);
    if (rc || !w.n_rows)
        return rc;
    uint8_t *some = arena_array(arena, uint8_t, w.n_rows + 1);
    rc = bulk ? kv_bulk_write(x->env.task, x->env.txn, &w, some, err)
              : kv_write(x->env.task, x->env.txn, &w, some, err);
    for (uint32_t i = 0; rc == 0 && i < w.n_rows; i++)
        results[idx[i]] = some[i];
    x->wrote = true;
    return rc;
}

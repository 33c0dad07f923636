/* foreign.c: foreign keys at the end of a statement: does the parent exist, does a child still
 * point at what went, and what the session does for keys that act or wait. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "base/compute.h"
#include "types/type/type.h"

#include "executor/write_int.h"

static int report_foreign(struct target *t, const struct plan_foreign_key *f, struct batch *rows,
                          uint32_t row, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    struct buf text;
    buf_init(&text);
    buf_put_text(&text, "(");
    for (uint32_t k = 0; k < f->columns.n; k++)
        buf_printf(&text, "%s%s", k ? ", " : "",
                   target_column(t, plan_list_get(bytes, f->columns, k)));
    buf_put_text(&text, ")=(");
    bool any_null = false; /* only MATCH FULL asks about such a key */
    for (uint32_t k = 0; k < f->columns.n; k++) {
        uint32_t c = plan_list_get(bytes, f->columns, k);
        struct datum d = vec_datum(&rows->cols[c], row);
        any_null |= d.null;
        buf_put_text(&text, k ? ", " : "");
        target_put_value(t, t->cols[c]->type_oid, &d, &text);
    }
    buf_put_text(&text, ")");
    const char *table = plan_str(bytes, f->table), *other = plan_str(bytes, f->other_table),
               *name = plan_str(bytes, f->name);
    if (f->reverse) {
        err_set(err, ERR_FOREIGN_KEY_VIOLATION,
                "update or delete on table \"%s\" violates foreign key constraint \"%s\" on table "
                "\"%s\"",
                table, name, other);
        err_detail(err, "Key %s is still referenced from table \"%s\".", buf_text(&text), other);
    } else {
        err_set(err, ERR_FOREIGN_KEY_VIOLATION,
                "insert or update on table \"%s\" violates foreign key constraint \"%s\"", table,
                name);
        if (any_null)
            err_detail(err, "MATCH FULL does not allow mixing of null and nonnull key values.");
        else
            err_detail(err, "Key %s is not present in table \"%s\".", buf_text(&text), other);
    }
    buf_done(&text);
    target_name(t, err);
    if (f->reverse)
        snprintf(err->table_name, sizeof err->table_name, "%s", other);
    snprintf(err->constraint_name, sizeof err->constraint_name, "%s", name);
    return err->code;
}

/* The equal value of another type; false: it has none. Integers directly, others by their text,
 * which must lead back unless they are rounded to a float, as a cast does. */
static bool convert_key(struct exec *x, uint32_t from, const struct datum *value, uint32_t to,
                        struct arena *arena, struct datum *out)
{
    if (type_is_equal_alike(from, to) && type_info(from)->category == 'N')
        return type_resize_integer(from, value, to, out);
    if (from == TYPE_FLOAT4 && to == TYPE_FLOAT8) { /* the text of a float4 is that of another */
        *out = (struct datum){.kind = PHYS_FLOAT64, .dec_scale = -1, .u.f64 = value->u.f32};
        return true;
    }
    if (from == TYPE_FLOAT8 && to == TYPE_FLOAT4) {
        *out = (struct datum){.kind = PHYS_FLOAT32, .dec_scale = -1, .u.f32 = (float)value->u.f64};
        return isnan(value->u.f64) || out->u.f32 == value->u.f64;
    }
    struct buf text = {0};
    struct datum back;
    struct err ignored;
    int rc = type_out(target_env(x), from, value, &text, &ignored);
    while (from == TYPE_BPCHAR && text.len && text.data[text.len - 1] == ' ')
        text.len--;
    if (rc == 0)
        rc = type_in(target_env(x), to, -1, buf_text(&text), text.len, arena, out, &ignored);
    if (to == TYPE_FLOAT4 || to == TYPE_FLOAT8) {
        buf_done(&text);
        return rc == 0;
    }
    buf_reset(&text);
    if (rc == 0)
        rc = type_out(target_env(x), to, out, &text, &ignored);
    if (rc == 0)
        rc = type_in(target_env(x), from, -1, buf_text(&text), text.len, arena, &back, &ignored);
    buf_done(&text);
    return rc == 0 && type_compare(from, value, &back) == 0;
}

enum { FOREIGN_COLUMNS_MAX = 64 };

struct search {
    const struct plan_foreign_key *f;
    const struct datum *own; /* the key as this side has it */
    struct kv_scan_spec spec;
    /* Without an index: the parts of the key that the scan gives out, to be compared here. */
    const uint32_t *compared;
    uint32_t n_compared;
};

static uint32_t own_type(const struct target *t, const struct plan_foreign_key *f, uint32_t k)
{
    return t->cols[plan_list_get(&t->x->plan->plan, f->columns, k)]->type_oid;
}

/* A column of a fixed scale would round another number to one of its keys. */
static bool fits_numeric(int32_t typmod, const struct datum *value, struct arena *arena)
{
    struct datum stored;
    struct err ignored;
    return type_store(TYPE_NUMERIC, typmod, value, arena, &stored, &ignored) == 0 &&
           type_compare(TYPE_NUMERIC, value, &stored) == 0;
}

/* The values as the searched columns hold them; false: one cannot be there. */
static bool convert_keys(struct target *t, const struct plan_foreign_key *f,
                         const struct datum *own, struct arena *arena, struct datum *out)
{
    for (uint32_t k = 0; k < f->columns.n; k++) {
        uint32_t from = own_type(t, f, k), to = plan_list_get(&t->x->plan->plan, f->other_types, k);
        out[k] = own[k];
        if (from != to && !convert_key(t->x, from, &own[k], to, arena, &out[k]))
            return false;
        int32_t typmod = (int32_t)plan_list_get(&t->x->plan->plan, f->other_typmods, k);
        if (to == TYPE_NUMERIC && !fits_numeric(typmod, &out[k], arena))
            return false;
    }
    return true;
}

/* No index on the child: the whole table, with a test on every column of the key whose equal values
 * are equal bytes too. 1.0 and 1 are not. */
static int search_all(struct target *t, struct search *s, struct arena *arena, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    const struct plan_foreign_key *f = s->f;
    uint32_t n = f->columns.n;
    struct kv_test *tests = arena_array(arena, struct kv_test, n + 1);
    struct datum *stored = arena_array(arena, struct datum, n + 1);
    uint32_t *ids = arena_array(arena, uint32_t, n + 1),
             *compared = arena_array(arena, uint32_t, n + 1);
    for (uint32_t k = 0; k < n; k++) {
        uint32_t type = plan_list_get(bytes, f->other_types, k),
                 id = plan_list_get(bytes, f->other_columns, k);
        int32_t typmod = (int32_t)plan_list_get(bytes, f->other_typmods, k);
        uint32_t own = own_type(t, f, k);
        struct datum value = s->own[k];
        if (!type_is_equal_alike(own, type) || !type_is_tested(type, typmod, false) ||
            (own != type && !convert_key(t->x, own, &s->own[k], type, arena, &value))) {
            ids[s->n_compared] = id;
            compared[s->n_compared++] = k;
            continue;
        }
        int rc = type_store(type, typmod, &value, arena, &stored[k], err);
        if (rc)
            return rc;
        tests[s->spec.n_tests++] =
            (struct kv_test){.column_id = id, .op = KV_EQ, .n_values = 1, .values = &stored[k]};
    }
    s->compared = compared;
    s->spec.tests = tests;
    s->spec.column_ids = ids;
    s->spec.n_columns = (uint16_t)s->n_compared;
    if (s->n_compared)
        s->spec.limit_hint = 0;
    return 0;
}

static int search_key(struct target *t, struct search *s, const struct datum *values,
                      struct arena *arena, struct err *err)
{
    const struct plan *bytes = &t->x->plan->plan;
    const struct plan_foreign_key *f = s->f;
    struct kv_span *span = arena_new(arena, struct kv_span);
    struct buf key;
    int rc = 0;
    buf_init(&key);
    for (uint32_t k = 0; k < f->columns.n && rc == 0; k++)
        rc = key_put(&key, plan_at(bytes, plan_list_get(bytes, f->key, k), struct plan_key_part),
                     &values[k], err);
    if (rc == 0) {
        span->start = arena_memdup(arena, key.data, key.len);
        span->start_len = (uint32_t)key.len;
        span->point = f->columns.n == f->key.n;
        if (!span->point && key_prefix_end(&key)) {
            span->end = arena_memdup(arena, key.data, key.len);
            span->end_len = (uint32_t)key.len;
        }
        s->spec.spans = span;
        s->spec.n_spans = 1;
    }
    buf_done(&key);
    return rc;
}

/* In the type of this side, the parent's: PostgreSQL compares so. */
static bool is_match(struct target *t, const struct search *s, struct batch *b, uint32_t row)
{
    for (uint32_t i = 0; i < s->n_compared; i++) {
        uint32_t k = s->compared[i], own = own_type(t, s->f, k),
                 other = plan_list_get(&t->x->plan->plan, s->f->other_types, k);
        struct datum there = vec_datum(&b->cols[i], row), here = there;
        if (there.null ||
            (other != own && !convert_key(t->x, other, &there, own, b->arena, &here)) ||
            type_compare(own, &s->own[k], &here) != 0)
            return false;
    }
    return true;
}

/* *out NULL: none. Else *at is the row's place in it. */
static int next_match(struct target *t, const struct search *s, struct kv_scan *scan,
                      struct batch **out, uint32_t *at, struct err *err)
{
    for (;;) {
        struct task *task = t->x->env.task;
        int rc = kv_scan_next(task, scan, s->n_compared ? BATCH_ROWS : 1, out, err);
        if (rc || !*out)
            return rc;
        struct batch *b = *out;
        for (uint32_t i = 0; i < s->n_compared; i++)
            vec_flatten(&b->cols[i], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; i < batch_count(b); i++) {
            *at = batch_row(b, i);
            if (is_match(t, s, b, *at))
                return 0;
        }
        task_tick(task, batch_count(b) * (s->n_compared + 1));
        batch_destroy(b);
        *out = NULL;
    }
}

/* KEY SHARE on the row found. *kept: it is still the one that was read. */
static int keep_row(struct exec *x, const struct kv_schema *schema, const struct kv_read *read,
                    const struct batch *b, uint32_t row, bool *kept, struct err *err)
{
    struct datum k = vec_datum(&b->cols[b->n_cols - 1], row);
    struct bytes_view row_key = k.u.bytes;
    struct kv_lock_request request = {.schema = schema,
                                      .read = read,
                                      .mode = KV_LOCK_KEY_SHARE,
                                      .wait = KV_WAIT,
                                      .n_rows = 1,
                                      .keys = &row_key};
    uint8_t result;
    struct batch *changed = NULL;
    int rc = kv_lock(x->env.task, x->env.txn, &request, &result, &changed, err);
    batch_destroy(changed);
    *kept = rc == 0 && result == KV_ROW_OK;
    return rc;
}

/* Is there a row with these key values? It stays, by a lock: a parent for its child, and a child's
 * end is waited for before its parent is refused to go. What changed while its lock was waited for
 * is looked for again, at a newer reading. */
static int search_row(struct target *t, const struct search *s, struct kv_read *read, bool *found,
                      struct err *err)
{
    struct exec *x = t->x;
    const struct kv_schema *schema = s->spec.schema;
    for (bool kept = false; !kept;) {
        struct kv_scan *scan;
        struct batch *b = NULL;
        uint32_t row = 0;
        int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, read, &s->spec, &scan, err);
        if (rc)
            return rc;
        rc = next_match(t, s, scan, &b, &row, err);
        kv_scan_close(x->env.task, scan);
        *found = b != NULL;
        kept = !*found;
        if (!rc && *found)
            rc = keep_row(x, schema, read, b, row, &kept, err);
        if (!rc && !kept)
            rc = kv_read_latest(x->env.task, x->env.txn, &schema, 1, read, err);
        batch_destroy(b);
        if (rc)
            return rc;
    }
    return 0;
}

/* Without a lock. */
static int see_row(struct target *t, const struct search *s, const struct kv_read *read,
                   bool *found, struct err *err)
{
    struct exec *x = t->x;
    struct kv_scan *scan;
    struct batch *b = NULL;
    uint32_t row;
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, read, &s->spec, &scan, err);
    if (rc)
        return rc;
    rc = next_match(t, s, scan, &b, &row, err);
    kv_scan_close(x->env.task, scan);
    *found = b != NULL;
    batch_destroy(b);
    return rc;
}

/* *seen, of a parent under REPEATABLE READ: whether it is in the snapshot, which is older than what
 * search_row goes by. It must be in it, and still be there.
 * only_look: a child that may still go before its parent's end is asked about is not kept. */
static int find_row(struct target *t, const struct plan_foreign_key *f, struct kv_read *read,
                    const struct datum *own, bool only_look, bool *seen, bool *found,
                    struct err *err)
{
    struct search s = {
        .f = f,
        .own = own,
        .spec = {.schema = t->x->plan->schemas[f->schema], .with_key = true, .limit_hint = 1}};
    struct datum values[FOREIGN_COLUMNS_MAX];
    struct arena arena;
    int rc = 0;
    *seen = *found = false;
    arena_init(&arena, NULL);
    if (f->full_scan || convert_keys(t, f, own, &arena, values)) {
        rc = f->full_scan ? search_all(t, &s, &arena, err) : search_key(t, &s, values, &arena, err);
        bool in_snapshot = !f->reverse && t->x->read.isolation != KV_READ_COMMITTED;
        if (rc == 0 && in_snapshot) {
            struct kv_read snapshot = kv_read_now(t->x->env.txn, &t->x->read);
            rc = see_row(t, &s, &snapshot, seen, err);
        }
        if (rc == 0 && only_look)
            rc = see_row(t, &s, read, found, err);
        else if (rc == 0 && (!in_snapshot || *seen))
            rc = search_row(t, &s, read, found, err);
    }
    arena_done(&arena);
    return rc;
}

/* The key's values in the constraint's order. */
static void take_key(struct target *t, const struct plan_foreign_key *f, const struct batch *rows,
                     uint32_t row, uint32_t *types, struct datum *values)
{
    const struct plan *bytes = &t->x->plan->plan;
    for (uint32_t k = 0; k < f->columns.n; k++) {
        uint32_t c = plan_list_get(bytes, f->columns, k), at = plan_list_get(bytes, f->places, k);
        types[at] = t->cols[c]->type_oid;
        values[at] = vec_datum(&rows->cols[c], row);
    }
}

static int tell_session(struct foreign_keys *fk, const struct plan_foreign_key *f,
                        const struct batch *rows, const struct batch *moved, uint32_t row,
                        char action, bool *settled, struct err *err)
{
    struct exec *x = fk->t->x;
    uint32_t types[FOREIGN_COLUMNS_MAX];
    struct datum key[FOREIGN_COLUMNS_MAX], new_key[FOREIGN_COLUMNS_MAX];
    take_key(fk->t, f, rows, row, types, key);
    if (moved)
        take_key(fk->t, f, moved, row, types, new_key);
    struct exec_foreign event = {.constraint_oid = f->oid,
                                 .child_oid = f->reverse ? f->other_oid : fk->t->plan->table_oid,
                                 .reverse = f->reverse,
                                 .action = action,
                                 .n = f->columns.n,
                                 .types = types,
                                 .key = key,
                                 .new_key = moved ? new_key : NULL};
    if (bug_if(!x->env.foreign, err))
        return err->code;
    bool computes = compute_hold(x->env.task);
    int rc = x->env.foreign(x->env.foreign_ctx, x->env.task, &event, settled, err);
    compute_close(x->env.task, computes);
    return rc;
}

static bool same_key(struct target *t, const struct plan_foreign_key *f, const struct batch *a,
                     uint32_t at_a, const struct batch *b, uint32_t at_b)
{
    const struct plan *bytes = &t->x->plan->plan;
    for (uint32_t k = 0; k < f->columns.n; k++) {
        uint32_t c = plan_list_get(bytes, f->columns, k);
        struct datum x = vec_datum(&a->cols[c], at_a), y = vec_datum(&b->cols[c], at_b);
        if (x.null != y.null || (!x.null && type_compare(t->cols[c]->type_oid, &x, &y) != 0))
            return false;
    }
    return true;
}

/* moved: the row's new version, at the same place; NULL: none. */
static int check_row(struct foreign_keys *fk, const struct plan_foreign_key *f,
                     struct kv_read *read, struct batch *rows, const struct batch *moved,
                     uint32_t row, struct err *err)
{
    struct target *t = fk->t;
    const struct plan *bytes = &t->x->plan->plan;
    struct datum values[FOREIGN_COLUMNS_MAX];
    uint32_t nulls = 0, n = f->columns.n;
    if (bug_if(n > FOREIGN_COLUMNS_MAX, err))
        return err->code;
    for (uint32_t k = 0; k < n; k++) {
        values[k] = vec_datum(&rows->cols[plan_list_get(bytes, f->columns, k)], row);
        nulls += values[k].null;
    }
    if (nulls == n || (nulls && (f->reverse || !f->match_full)))
        return 0;
    if (nulls)
        return report_foreign(t, f, rows, row, err);
    bool found, seen, settled = false;
    int rc = 0;
    if (f->action) {
        rc = tell_session(fk, f, rows, moved, row, f->action, &settled, err);
        if (rc || (f->action != 'd' && t->x->read.isolation == KV_READ_COMMITTED))
            return rc;
        if (f->action == 'c' && moved && same_key(t, f, rows, row, moved, row))
            return 0; /* only spelled anew: whoever points at it has a parent */
        /* A row whose default is the very key that goes still points at it; so does one that others
         * wrote since this transaction's snapshot, which the action did not see. */
        rc = kv_read_latest(t->x->env.task, t->x->env.txn, &t->x->plan->schemas[f->schema], 1, read,
                            err);
        settled = false;
    }
    bool may_go = f->reverse && f->deferrable && !f->action;
    if (rc == 0)
        rc = find_row(t, f, read, values, may_go, &seen, &found, err);
    if (rc || found != f->reverse)
        return rc;
    bool changed = seen || (f->action && f->action != 'd'); /* since the snapshot */
    if (f->deferrable && !f->action)
        rc = tell_session(fk, f, rows, NULL, row, 0, &settled, err);
    if (!rc && !settled && may_go) { /* asked now: its end is waited for */
        rc = find_row(t, f, read, values, false, &seen, &found, err);
        settled = !found;
    }
    if (rc || settled)
        return rc;
    if (changed)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent update");
    return report_foreign(t, f, rows, row, err);
}

enum { NO_MOVE = UINT32_MAX }; /* row_table_find: not there */

static const struct vec *key_vectors(struct target *t, const struct plan_foreign_key *f,
                                     struct batch *rows, uint64_t **hashes, struct arena *arena)
{
    const struct plan *bytes = &t->x->plan->plan;
    uint32_t cols[FOREIGN_COLUMNS_MAX], types[FOREIGN_COLUMNS_MAX], n = f->columns.n;
    struct vec *keys = arena_array(arena, struct vec, n + 1);
    for (uint32_t k = 0; k < n; k++) {
        cols[k] = plan_list_get(bytes, f->columns, k);
        types[k] = t->cols[cols[k]]->type_oid;
    }
    keys_canon(t->x, rows, cols, types, n, keys, arena);
    *hashes = arena_array(arena, uint64_t, rows->n_rows + 1);
    keys_hash(keys, n, rows->n_rows, *hashes);
    return keys;
}

/* A removed key that the same statement gave to another row is still there: the keys it gave. */
static void list_added(struct foreign_keys *fk, const struct plan_foreign_key *f,
                       struct row_table *added_keys)
{
    for (uint32_t b = 0; b < fk->added.n; b++) {
        struct batch *rows = fk->added.batches[b];
        uint64_t *hashes;
        bool added;
        const struct vec *keys = key_vectors(fk->t, f, rows, &hashes, added_keys->arena);
        for (uint32_t r = 0; r < rows->n_rows; r++)
            row_table_find(added_keys, keys, r, hashes[r], true, &added);
    }
}

/* ---- ON UPDATE CASCADE ---- */

/* A row whose key changed, among all of its statement. */
struct move {
    uint32_t batch, row;
    uint32_t next; /* the move to the key that this one leaves, or NO_MOVE */
    bool waits;    /* another move leaves the key that this one takes */
};

bool foreign_is_spelled_anew(struct target *t, const struct plan_foreign_key *f,
                             const struct batch *old, const struct batch *new, uint32_t row)
{
    bool differs = false;
    for (uint32_t k = 0; k < f->columns.n && !differs; k++) {
        uint32_t c = plan_list_get(&t->x->plan->plan, f->columns, k);
        struct datum x = vec_datum(&old->cols[c], row), y = vec_datum(&new->cols[c], row);
        if (x.null || (x.kind != PHYS_BYTES && y.kind == x.kind && x.dec_scale == y.dec_scale) ||
            (x.kind == PHYS_BYTES && y.kind == x.kind && view_equal(&x.u.bytes, &y.u.bytes)))
            continue;
        struct buf was = {0}, is = {0};
        target_put_value(t, t->cols[c]->type_oid, &x, &was);
        target_put_value(t, t->cols[c]->type_oid, &y, &is);
        differs = strcmp(buf_text(&was), buf_text(&is)) != 0;
        buf_done(&was);
        buf_done(&is);
    }
    return differs;
}

/* Moves are numbered as their old keys are in the table. Nothing points at a key with a null. */
static uint32_t list_moves(struct foreign_keys *fk, const struct plan_foreign_key *f,
                           struct row_table *old_keys, struct move *moves)
{
    uint32_t n = 0;
    for (uint32_t b = 0; b < fk->removed.n; b++) {
        struct batch *rows = fk->removed.batches[b];
        uint64_t *hashes;
        const struct vec *keys = key_vectors(fk->t, f, rows, &hashes, old_keys->arena);
        for (uint32_t r = 0; r < rows->n_rows; r++) {
            const struct batch *moved = fk->moved->batches[b];
            bool added, skip = same_key(fk->t, f, rows, r, moved, r) &&
                               !foreign_is_spelled_anew(fk->t, f, rows, moved, r);
            for (uint32_t k = 0; k < f->columns.n; k++)
                skip |= vec_is_null(&keys[k], r);
            if (skip)
                continue;
            row_table_find(old_keys, keys, r, hashes[r], true, &added);
            if (added)
                moves[n++] = (struct move){.batch = b, .row = r, .next = NO_MOVE};
        }
    }
    return n;
}

static void link_moves(struct foreign_keys *fk, const struct plan_foreign_key *f,
                       struct row_table *old_keys, struct move *moves, uint32_t n)
{
    const struct vec *keys = NULL;
    uint64_t *hashes = NULL;
    for (uint32_t i = 0; i < n; i++) {
        if (i == 0 || moves[i].batch != moves[i - 1].batch)
            keys =
                key_vectors(fk->t, f, fk->moved->batches[moves[i].batch], &hashes, old_keys->arena);
        uint32_t r = moves[i].row;
        bool added;
        uint32_t left = row_table_find(old_keys, keys, r, hashes[r], false, &added);
        moves[i].waits = left != NO_MOVE && left != i;
        if (moves[i].waits)
            moves[left].next = i;
    }
}

/* Each move takes along the rows that point at its old key. Those of one row must not arrive at a
 * key before another's have left it, or they would be taken further: the last of a chain of moves
 * goes first. Moves in a circle have no last. */
static int cascade_moves(struct foreign_keys *fk, const struct plan_foreign_key *f,
                         struct kv_read *read, struct err *err)
{
    struct arena arena;
    struct row_table old_keys;
    if (bug_if(f->columns.n > FOREIGN_COLUMNS_MAX, err))
        return err->code;
    arena_init(&arena, fk->t->x->env.account);
    row_table_init(&old_keys, f->columns.n, &arena);
    struct move *moves = arena_array(&arena, struct move, fk->removed.rows + 1);
    uint32_t n = list_moves(fk, f, &old_keys, moves), n_run = 0;
    link_moves(fk, f, &old_keys, moves, n);
    int rc = 0;
    for (uint32_t i = 0; i < n && !rc; i++) {
        for (uint32_t m = moves[i].waits ? NO_MOVE : i; m != NO_MOVE && !rc; m = moves[m].next) {
            uint32_t b = moves[m].batch;
            rc = check_row(fk, f, read, fk->removed.batches[b], fk->moved->batches[b], moves[m].row,
                           err);
            n_run++;
        }
    }
    if (!rc && n_run < n) {
        const struct plan *bytes = &fk->t->x->plan->plan;
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                     "rows that exchange their keys under ON UPDATE CASCADE are not supported");
        err_detail(err, "Foreign key constraint \"%s\" on table \"%s\" follows the keys.",
                   plan_str(bytes, f->name), plan_str(bytes, f->other_table));
        err_hint(err, "Move one of the rows to an unused key first.");
    }
    row_table_done(&old_keys);
    arena_done(&arena);
    return rc;
}

/* ---- all keys of a statement ---- */

enum { PARENTS_KEPT_MAX = 16384 };

/* Where the keys of a statement are searched. */
struct searched {
    const struct plan_foreign_key *f,
        *last; /* the key; as it is for the storage that `read` is of */
    struct kv_read read;
    struct program choice;
};

static int turn_to_partition(struct exec *x, struct searched *s, uint32_t oid, struct err *err)
{
    const struct plan *bytes = &x->plan->plan;
    const struct plan_foreign_key *found = s->f;
    for (uint32_t low = 0, high = s->f->partitions.n; low < high && found == s->f;) {
        uint32_t middle = (low + high) / 2;
        const struct plan_foreign_key *f =
            plan_at(bytes, plan_list_get(bytes, s->f->partitions, middle), struct plan_foreign_key);
        if (f->other_oid == oid)
            found = f;
        else if (f->other_oid < oid)
            low = middle + 1;
        else
            high = middle;
    }
    if (found == s->last)
        return 0;
    s->last = found;
    return kv_read_latest(x->env.task, x->env.txn, &x->plan->schemas[found->schema], 1, &s->read,
                          err);
}

/* other: the same rows' other versions, or NULL. stay: keys that need no look, or NULL: a parent's
 * that are there still; a child's that were looked for before, and are locked or waited for. */
static int check_batch(struct foreign_keys *fk, struct searched *s, struct batch *rows,
                       struct batch *other, struct row_table *stay, struct err *err)
{
    const struct plan_foreign_key *f = s->f;
    uint64_t *hashes = NULL;
    uint32_t type = TYPE_OID, n_ok;
    struct vec oids;
    bool added;
    int rc = f->choice ? programs_eval(fk->t->x, &s->choice, 1, &type, rows, &oids, &n_ok, err) : 0;
    const struct vec *keys = stay ? key_vectors(fk->t, f, rows, &hashes, rows->arena) : NULL;
    for (uint32_t r = 0; r < rows->n_rows && !rc; r++) {
        if (other && same_key(fk->t, f, rows, r, other, r))
            continue;
        bool keeps = stay && !f->reverse && stay->n < PARENTS_KEPT_MAX;
        if (stay && row_table_find(stay, keys, r, hashes[r], keeps, &added) != NO_MOVE && !added)
            continue;
        if (f->choice)
            rc = turn_to_partition(fk->t->x, s, (uint32_t)vec_datum(&oids, r).u.i64, err);
        if (!rc)
            rc = check_row(fk, s->last, &s->read, rows, f->reverse ? other : NULL, r, err);
    }
    return rc;
}

static int check_key(struct foreign_keys *fk, const struct plan_foreign_key *f, struct err *err)
{
    struct exec *x = fk->t->x;
    struct batch_list *s = f->reverse ? &fk->removed : &fk->added;
    /* UPDATE: the same rows' other versions. INSERT: removed are those of DO UPDATE alone. */
    const struct batch_list *others = fk->moved;
    if (!f->reverse)
        others = fk->moved == &fk->added ? &fk->removed : NULL;
    struct searched where = {f, f};
    if (!s->n)
        return 0;
    /* Actions of the keys before this one have written. */
    int rc =
        kv_read_latest(x->env.task, x->env.txn, &x->plan->schemas[f->schema], 1, &where.read, err);
    if (!rc && f->action == 'c' && fk->moved)
        return cascade_moves(fk, f, &where.read, err);
    if (!rc)
        rc = program_open(x, f->choice, &where.choice, err);
    struct arena arena;
    struct row_table added;
    bool may_stay = f->reverse && !f->action && !f->restricts && fk->added.n;
    if (rc || bug_if(f->columns.n > FOREIGN_COLUMNS_MAX, err))
        return err->code;
    arena_init(&arena, x->env.account);
    row_table_init(&added, f->columns.n, &arena);
    if (may_stay)
        list_added(fk, f, &added);
    for (uint32_t b = 0; b < s->n && !rc; b++)
        rc = check_batch(fk, &where, s->batches[b], others ? others->batches[b] : NULL,
                         may_stay || (!f->reverse && s->rows > 1) ? &added : NULL, err);
    row_table_done(&added);
    arena_done(&arena);
    return rc;
}

int foreign_check(struct foreign_keys *fk, struct err *err)
{
    const struct plan *bytes = &fk->t->x->plan->plan;
    for (uint32_t i = 0; i < fk->t->plan->foreign_keys.n; i++) {
        int rc = check_key(fk,
                           plan_at(bytes, plan_list_get(bytes, fk->t->plan->foreign_keys, i),
                                   struct plan_foreign_key),
                           err);
        if (rc)
            return rc;
    }
    return 0;
}

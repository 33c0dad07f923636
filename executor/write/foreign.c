#include "executor/write/foreign.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/sqlstate.h"
#include "executor/trigger_host.h"
#include "executor/write/foreign_lock.h"
#include "storage/kv_lock_order.h"
#include "types/func/type_family.h"
#include "types/type/collator.h"
#include "types/type/type.h"

static int report_foreign(struct target *t, const struct plan_foreign_key *f,
                          const struct datum *values, struct err *err)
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
        any_null |= values[k].null;
        buf_put_text(&text, k ? ", " : "");
        target_put_value(t, t->cols[c]->type_oid, &values[k], &text);
    }
    buf_put_text(&text, ")");
    const char *table = plan_str(bytes, f->table), *other = plan_str(bytes, f->other_table),
               *name = plan_str(bytes, f->name);
    if (f->restricts && target_env(t->x)->pg_version >= PG_18) {
        err_set(err, (enum err_code)sqlstate_code("23001"), /* restrict_violation */
                "update or delete on table \"%s\" violates RESTRICT setting of foreign key "
                "constraint \"%s\" on table \"%s\"",
                table, name, other);
        err_detail(err, "Key %s is referenced from table \"%s\".", buf_text(&text), other);
    } else if (f->reverse) {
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
    if (type_family_shares_values(from, to)) {
        *out = *value;
        return true;
    }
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

struct search {
    const struct plan_foreign_key *f;
    const struct datum *key;      /* For a table scan, it has the referenced columns' types. */
    const struct search *locator; /* The search of plan_foreign_key.locator, or NULL. */
    struct kv_scan_spec spec;
    /* Without an index: the parts of the key that the scan gives out, to be compared here. */
    const uint32_t *compared;
    uint32_t n_compared;
};

static uint32_t own_type(const struct target *t, const struct plan_foreign_key *f, uint32_t k)
{
    return t->cols[plan_list_get(&t->x->plan->plan, f->columns, k)]->type_oid;
}

static uint32_t referenced_type(const struct target *t, const struct plan_foreign_key *f,
                                uint32_t k)
{
    return f->reverse ? own_type(t, f, k) : plan_list_get(&t->x->plan->plan, f->other_types, k);
}

/* Compares two values of key column `k` that are not null. */
static bool are_equal(const struct target *t, const struct plan_foreign_key *f, uint32_t k,
                      uint32_t type, const struct datum *a, const struct datum *b)
{
    const struct plan *bytes = &t->x->plan->plan;
    plan_off rules = plan_list_get(bytes, f->collations, k);
    return type_compare(type, a, b) == 0 ||
           (rules && collator_compare(plan_str(bytes, rules), type, &a->u.bytes, &b->u.bytes) == 0);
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
        uint32_t own = referenced_type(t, f, k);
        struct datum value = s->key[k];
        if (!type_is_equal_alike(own, type) || !type_is_tested(type, typmod, false) ||
            plan_list_get(bytes, f->collations, k) ||
            (own != type && !convert_key(t->x, own, &s->key[k], type, arena, &value))) {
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

/* Compares in the types of the referenced columns, as PostgreSQL does. */
static bool is_match(struct target *t, const struct search *s, struct batch *b, uint32_t row)
{
    for (uint32_t i = 0; i < s->n_compared; i++) {
        uint32_t k = s->compared[i], own = referenced_type(t, s->f, k),
                 other = plan_list_get(&t->x->plan->plan, s->f->other_types, k);
        struct datum there = vec_datum(&b->cols[i], row), here = there;
        if (there.null ||
            (other != own && !convert_key(t->x, other, &there, own, b->arena, &here)) ||
            !are_equal(t, s->f, k, own, &s->key[k], &here))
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
        for (uint32_t i = 0; i < s->spec.n_columns; i++)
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

static void count_searches(const struct exec *x, const struct plan_foreign_key *f,
                           uint32_t searches, uint32_t rows)
{
    if (x->env.count_searches)
        x->env.count_searches(x->env.foreign_ctx, f->other_oid,
                              f->full_scan ? 0 : x->plan->schemas[f->schema]->id, searches, rows);
}

static int scan_row(struct target *t, const struct search *s, const struct kv_read *read,
                    struct arena *arena, struct foreign_match *match, bool *found, struct err *err)
{
    struct exec *x = t->x;
    struct kv_scan *scan;
    struct batch *b = NULL;
    uint32_t row = 0;
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, read, &s->spec, &scan, err);
    if (rc)
        return rc;
    rc = next_match(t, s, scan, &b, &row, err);
    kv_scan_close(x->env.task, scan);
    *found = b != NULL;
    if (!s->locator) /* The search of the locator has been counted instead. */
        count_searches(x, s->f, 1, *found);
    if (!rc && b)
        rc = foreign_read_match(x, s->f, &s->spec, b, row, arena, match, err);
    batch_destroy(b);
    return rc;
}

/* Looks for a row with the key at `read`, without a lock. */
static int see_row(struct target *t, const struct search *s, const struct kv_read *read,
                   struct arena *arena, struct foreign_match *match, bool *found, struct err *err)
{
    int rc = scan_row(t, s->locator ? s->locator : s, read, arena, match, found, err);
    if (rc || !*found || !s->locator)
        return rc;
    struct bytes_view key = match->row_key;
    struct kv_span span = {.start = view_data(&key), .start_len = key.len, .point = true};
    struct search located = *s;
    located.spec.spans = &span;
    located.spec.n_spans = 1;
    return scan_row(t, &located, read, arena, match, found, err);
}

static int prepare_search(struct target *t, const struct plan_foreign_key *f,
                          const struct datum *key, struct arena *arena, struct search *s,
                          struct err *err)
{
    *s = (struct search){
        .f = f,
        .key = key,
        .spec = {.schema = t->x->plan->schemas[f->schema], .with_key = true, .limit_hint = 1}};
    int rc = f->full_scan ? search_all(t, s, arena, err) : search_key(t, s, key, arena, err);
    foreign_request_row_key(t->x, f, &s->spec, arena);
    return rc;
}

/* Is there a row with these key values? It stays, by a lock: a parent for its child, and a child's
 * end is waited for before its parent is refused to go. What changed while its lock was waited for
 * is looked for again, at a newer reading. */
static int search_row(struct target *t, const struct search *s, struct kv_read *read,
                      struct arena *arena, struct foreign_match *match, bool *found,
                      struct err *err)
{
    struct exec *x = t->x;
    for (;;) {
        uint8_t result = KV_ROW_OK;
        int rc = see_row(t, s, read, arena, match, found, err);
        if (!rc && *found)
            rc = foreign_lock_matches(x, s->f, read, match, 1, &result, arena, err);
        if (rc || result == KV_ROW_OK)
            return rc;
        if ((result != KV_ROW_CHANGED && foreign_verify_match(x, s->f, read, match, err)) ||
            kv_read_latest(x->env.task, x->env.txn, &s->spec.schema, 1, read, err))
            return err->code;
    }
}

/* Locks the parent that the transaction's snapshot sees. Another row that has taken its key since
 * then does not count as found. */
static int search_in_snapshot(struct target *t, const struct search *s, struct kv_read *latest,
                              struct arena *arena, bool *seen, bool *found, struct err *err)
{
    struct kv_read snapshot = kv_read_now(t->x->env.txn, &t->x->read);
    struct foreign_match old, current;
    uint8_t result = KV_ROW_GONE;
    int rc = see_row(t, s, &snapshot, arena, &old, seen, err);
    if (!rc && *seen)
        rc = foreign_lock_matches(t->x, s->f, &snapshot, &old, 1, &result, arena, err);
    *found = result == KV_ROW_OK;
    if (rc || result != KV_ROW_CHANGED)
        return rc;
    rc = search_row(t, s, latest, arena, &current, found, err);
    *found = !rc && *found && view_equal(&old.row_key, &current.row_key);
    return rc;
}

/* *seen, of a parent under REPEATABLE READ: whether it is in the snapshot, which is older than what
 * search_row goes by. It must be in it, and still be there.
 * only_look: a child that may still go before its parent's end is asked about is not kept. */
static int find_row(struct target *t, const struct plan_foreign_key *f, struct kv_read *read,
                    const struct datum *own, bool only_look, bool *seen, bool *found,
                    struct err *err)
{
    struct search s, locator;
    struct datum values[FOREIGN_COLUMNS_MAX];
    struct arena arena;
    int rc = 0;
    *seen = *found = false;
    arena_init(&arena, NULL);
    bool scans_children = f->full_scan && f->reverse;
    if (scans_children || convert_keys(t, f, own, &arena, values)) {
        rc = prepare_search(t, f, scans_children ? own : values, &arena, &s, err);
        if (rc == 0 && f->locator) {
            s.locator = &locator;
            rc = prepare_search(t, plan_at(&t->x->plan->plan, f->locator, struct plan_foreign_key),
                                values, &arena, &locator, err);
        }
        struct foreign_match match;
        if (rc == 0 && only_look)
            rc = see_row(t, &s, read, &arena, &match, found, err);
        else if (rc == 0 && !f->reverse && t->x->read.isolation != KV_READ_COMMITTED)
            rc = search_in_snapshot(t, &s, read, &arena, seen, found, err);
        else if (rc == 0)
            rc = search_row(t, &s, read, &arena, &match, found, err);
    }
    arena_done(&arena);
    return rc;
}

/* ---- which rows are affected ---- */

static uint32_t read_key(const struct target *t, const struct plan_foreign_key *f,
                         const struct batch *rows, uint32_t row, struct datum *values)
{
    uint32_t null_count = 0;
    for (uint32_t k = 0; k < f->columns.n; k++) {
        values[k] = vec_datum(&rows->cols[plan_list_get(&t->x->plan->plan, f->columns, k)], row);
        null_count += values[k].null;
    }
    return null_count;
}

static bool is_equal_key(const struct target *t, const struct plan_foreign_key *f,
                         const struct datum *a, const struct datum *b)
{
    for (uint32_t k = 0; k < f->columns.n; k++)
        if (a[k].null != b[k].null ||
            (!a[k].null && !are_equal(t, f, k, own_type(t, f, k), &a[k], &b[k])))
            return false;
    return true;
}

/* Equal keys can still differ, such as 1.0 and 1.00, -0 and 0, or 'a' and 'A' in citext. */
static bool has_other_text(struct target *t, const struct plan_foreign_key *f,
                           const struct datum *old, const struct datum *new_key)
{
    bool differs = false;
    for (uint32_t k = 0; k < f->columns.n && !differs; k++) {
        const struct datum *a = &old[k], *b = &new_key[k];
        if (a->kind == b->kind && a->dec_scale == b->dec_scale &&
            (a->kind == PHYS_BYTES ? view_equal(&a->u.bytes, &b->u.bytes)
                                   : memcmp(&a->u, &b->u, phys_width[a->kind]) == 0))
            continue;
        struct buf was = {0}, is = {0};
        target_put_value(t, own_type(t, f, k), a, &was);
        target_put_value(t, own_type(t, f, k), b, &is);
        differs = strcmp(buf_text(&was), buf_text(&is)) != 0;
        buf_done(&was);
        buf_done(&is);
    }
    return differs;
}

bool foreign_is_affected(struct target *t, const struct plan_foreign_key *f,
                         const struct batch *old, const struct batch *new_rows, uint32_t row)
{
    const struct batch *rows = f->reverse ? old : new_rows, *other = f->reverse ? new_rows : old;
    struct datum values[FOREIGN_COLUMNS_MAX], other_values[FOREIGN_COLUMNS_MAX];
    if (!rows)
        return false;
    uint32_t null_count = read_key(t, f, rows, row, values);
    if (null_count == f->columns.n || (null_count && (f->reverse || !f->match_full)))
        return false;
    if (!other)
        return true;
    read_key(t, f, other, row, other_values);
    if (!is_equal_key(t, f, values, other_values))
        return true;
    return (f->action || f->restricts) && has_other_text(t, f, values, other_values);
}

/* ---- requests to the session ---- */

/* Fills in the constraint and its keys, with the columns in the constraint's order. */
static int ask_session(struct foreign_key *key, struct exec_foreign event,
                       const struct datum *values, const struct datum *new_values, bool *settled,
                       struct err *err)
{
    const struct plan_foreign_key *f = key->plan;
    struct exec *x = key->target->x;
    uint32_t types[FOREIGN_COLUMNS_MAX], n = f->columns.n;
    struct arena arena;
    if (bug_if(!x->env.foreign, err))
        return err->code;
    arena_init(&arena, x->env.account);
    size_t value_count = (size_t)event.key_count * n;
    struct datum *keys = arena_array(&arena, struct datum, (new_values ? 2 : 1) * value_count);
    for (uint32_t k = 0; k < n; k++) {
        uint32_t at = plan_list_get(&x->plan->plan, f->places, k);
        types[at] = own_type(key->target, f, k);
        for (size_t i = 0; i < event.key_count; i++)
            keys[i * n + at] = values[i * n + k];
        for (size_t i = 0; new_values && i < event.key_count; i++)
            keys[value_count + i * n + at] = new_values[i * n + k];
    }
    event.constraint_oid = f->oid;
    event.child_oid = f->reverse ? f->other_oid : key->target->plan->table_oid;
    event.reverse = f->reverse;
    event.n = n;
    event.types = types;
    event.key = keys;
    event.new_key = new_values ? keys + value_count : NULL;
    bool computes = compute_hold(x->env.task);
    int rc = x->env.foreign(x->env.foreign_ctx, x->env.task, &event, settled, err);
    compute_close(x->env.task, computes);
    arena_done(&arena);
    return rc;
}

int foreign_act(struct foreign_key *key, const struct datum *values, const struct datum *new_values,
                uint32_t count, bool *has_acted, struct err *err)
{
    struct trigger_host *host = key->target->x->env.triggers;
    struct exec_foreign event = {.action = key->plan->action, .key_count = count};
    if (bug_if(!host, err))
        return err->code;
    host->action_queue = key->queue;
    int rc = ask_session(key, event, values, new_values, has_acted, err);
    host->action_queue = NULL;
    key->searched = NULL;
    return rc;
}

/* A row whose default is the removed key still references it. So does a row that was committed
 * after this transaction's snapshot, which the action did not see. */
bool foreign_checks_action(const struct foreign_key *key)
{
    return key->plan->action == 'd' || key->target->x->read.isolation != KV_READ_COMMITTED;
}

int foreign_enforce(struct foreign_key *key, const struct datum *values,
                    const struct datum *new_values, struct err *err)
{
    bool has_acted;
    if (foreign_act(key, values, new_values, 1, &has_acted, err))
        return err->code;
    if (!foreign_checks_action(key) ||
        (new_values && is_equal_key(key->target, key->plan, values, new_values)))
        return 0;
    return foreign_check(key, values, err);
}

/* ---- checking one key ---- */

static const struct plan_foreign_key *find_partition(const struct plan *bytes,
                                                     const struct plan_foreign_key *f, uint32_t oid)
{
    for (uint32_t low = 0, high = f->partitions.n; low < high;) {
        uint32_t middle = (low + high) / 2;
        const struct plan_foreign_key *partition =
            plan_at(bytes, plan_list_get(bytes, f->partitions, middle), struct plan_foreign_key);
        if (partition->other_oid == oid)
            return partition;
        if (partition->other_oid < oid)
            low = middle + 1;
        else
            high = middle;
    }
    return f;
}

/* Returns the variant of the key for the partition that would hold the referenced row. Sets *out
 * to NULL if the bounds of a referencing partition exclude the key. */
static int choose_partition(struct foreign_key *key, const struct datum *values,
                            const struct plan_foreign_key **out, struct err *err)
{
    const struct plan_foreign_key *f = *out = key->plan;
    struct exec *x = key->target->x;
    if (!f->choice)
        return 0;
    if (program_is_absent(&key->choice) && program_open(x, f->choice, &key->choice, err))
        return err->code;
    struct batch *row = batch_for(x, key->target->n_row);
    uint32_t type = f->reverse ? TYPE_BOOL : TYPE_OID, n_ok;
    struct vec choice;
    row->n_rows = 1;
    for (uint32_t k = 0; k < f->columns.n; k++)
        vec_const(&row->cols[plan_list_get(&x->plan->plan, f->columns, k)], &values[k], 1,
                  row->arena);
    int rc = programs_eval(x, &key->choice, 1, &type, row, &choice, &n_ok, err);
    if (!rc && f->reverse)
        *out = vec_datum(&choice, 0).u.b ? f : NULL;
    else if (!rc)
        *out = find_partition(&x->plan->plan, f, (uint32_t)vec_datum(&choice, 0).u.i64);
    batch_destroy(row);
    return rc;
}

static int take_snapshot(struct foreign_key *key, const struct plan_foreign_key *f, struct err *err)
{
    struct exec *x = key->target->x;
    if (key->searched == f)
        return 0;
    key->searched = f;
    return kv_read_latest(x->env.task, x->env.txn, &x->plan->schemas[f->schema], 1, &key->read,
                          err);
}

static bool has_null(const struct datum *values, uint32_t count)
{
    for (uint32_t k = 0; k < count; k++)
        if (values[k].null)
            return true;
    return false;
}

/* Only the session knows when the check of a new reference under a deferrable key is due. */
static bool is_left_to_session(const struct plan_foreign_key *f)
{
    return f->deferrable && !f->reverse && !f->has_period;
}

int foreign_check(struct foreign_key *key, const struct datum *values, struct err *err)
{
    struct target *t = key->target;
    const struct plan_foreign_key *f = key->plan;
    if (has_null(values, f->columns.n) && !is_left_to_session(f))
        return report_foreign(t, f, values, err);
    /* Under NO ACTION another row may have taken the key, or the check may be deferred. The
     * referencing row is therefore not locked before the session has been asked. */
    bool is_no_action = f->reverse && !f->restricts && (!f->action || f->action == 'd');
    bool seen, found, settled = false;
    if (f->has_period || is_left_to_session(f))
        return ask_session(key,
                           (struct exec_foreign){.key_count = 1, .is_immediate = !f->deferrable},
                           values, NULL, &settled, err);
    if (choose_partition(key, values, &f, err))
        return err->code;
    if (!f)
        return 0;
    if (take_snapshot(key, f, err) ||
        find_row(t, f, &key->read, values, is_no_action, &seen, &found, err))
        return err->code;
    if (found != f->reverse)
        return 0;
    bool is_concurrent = seen || (f->action && f->action != 'd');
    struct exec_foreign event = {.key_count = 1,
                                 .is_immediate = !f->deferrable || f->action,
                                 .rechecks = f->reverse ? is_no_action : key->rows_may_be_gone};
    if ((!event.is_immediate || event.rechecks) &&
        ask_session(key, event, values, NULL, &settled, err))
        return err->code;
    if (!settled && is_no_action) {
        if (find_row(t, f, &key->read, values, false, &seen, &found, err))
            return err->code;
        settled = !found;
    }
    if (settled)
        return 0;
    if (is_concurrent)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent update");
    return report_foreign(t, f, values, err);
}

/* ---- checking many keys ---- */

struct probe {
    const struct plan_foreign_key *f;
    struct kv_span span;
    uint32_t index; /* Of the key in the caller's array. */
    bool is_found;
    struct foreign_match match;
};

static int compare_keys(const struct probe *a, const struct probe *b)
{
    if (a->f != b->f)
        return a->f < b->f ? -1 : 1;
    struct bytes_view x = view_of(a->span.start, a->span.start_len);
    struct bytes_view y = view_of(b->span.start, b->span.start_len);
    return view_compare(&x, &y);
}

static int compare_probes(const void *left, const void *right)
{
    const struct probe *a = left, *b = right;
    int order = compare_keys(a, b);
    return order ? order : (a->index > b->index) - (a->index < b->index);
}

/* Sets is_found and match of the probes, which are sorted, distinct and of one storage. */
static int scan_probes(struct exec *x, const struct kv_read *read, struct probe *probes,
                       uint32_t count, struct arena *arena, struct err *err)
{
    struct kv_span *spans = arena_array(arena, struct kv_span, count);
    for (uint32_t i = 0; i < count; i++) {
        spans[i] = probes[i].span;
        spans[i].wants_one = !spans[i].point;
        probes[i].is_found = false;
    }
    struct kv_scan_spec spec = {.schema = x->plan->schemas[probes[0].f->schema],
                                .spans = spans,
                                .n_spans = count,
                                .with_key = true,
                                .with_span = true};
    struct kv_scan *scan;
    struct batch *rows;
    foreign_request_row_key(x, probes[0].f, &spec, arena);
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, read, &spec, &scan, err);
    if (rc)
        return rc;
    while (!rc && !(rc = kv_scan_next(x->env.task, scan, BATCH_ROWS, &rows, err)) && rows) {
        for (uint32_t c = 0; c < rows->n_cols; c++)
            vec_flatten(&rows->cols[c], rows->sel, rows->n_sel, rows->arena);
        for (uint32_t i = 0; !rc && i < batch_count(rows); i++) {
            uint32_t row = batch_row(rows, i);
            struct probe *probe = &probes[vec_datum(&rows->cols[spec.n_columns + 1], row).u.i32];
            if (!probe->is_found)
                rc = foreign_read_match(x, probe->f, &spec, rows, row, arena, &probe->match, err);
            probe->is_found = true;
        }
        task_tick(x->env.task, batch_count(rows));
        count_searches(x, probes[0].f, 0, batch_count(rows));
        batch_destroy(rows);
    }
    count_searches(x, probes[0].f, count, 0);
    kv_scan_close(x->env.task, scan);
    return rc;
}

/* Locks the referenced rows that were found at `read`. A key passes if its row still has it. */
static int lock_probes(struct exec *x, const struct kv_read *read, const struct probe *probes,
                       uint32_t count, bool *passes, struct arena *arena, struct err *err)
{
    struct foreign_match *matches = arena_array(arena, struct foreign_match, count);
    uint8_t *results = arena_array(arena, uint8_t, count);
    uint32_t found = 0;
    for (uint32_t i = 0; i < count; i++)
        if (probes[i].is_found)
            matches[found++] = probes[i].match;
    int rc = foreign_lock_matches(x, probes[0].f, read, matches, found, results, arena, err);
    for (uint32_t i = 0; !rc && i < count; i++)
        if (probes[i].is_found)
            passes[probes[i].index] = *results++ == KV_ROW_OK;
    return rc;
}

static int check_probes(struct foreign_key *key, struct probe *probes, uint32_t count, bool *passes,
                        struct arena *arena, struct err *err)
{
    struct exec *x = key->target->x;
    bool needs_snapshot = !key->plan->reverse && x->read.isolation != KV_READ_COMMITTED;
    if (!needs_snapshot && take_snapshot(key, probes[0].f, err))
        return err->code;
    struct kv_read read = needs_snapshot ? kv_read_now(x->env.txn, &x->read) : key->read;
    if (scan_probes(x, &read, probes, count, arena, err))
        return err->code;
    if (!key->plan->reverse)
        return lock_probes(x, &read, probes, count, passes, arena, err);
    for (uint32_t i = 0; i < count; i++)
        passes[probes[i].index] = !probes[i].is_found;
    return 0;
}

/* Makes a probe for each key that an index can be searched for. A key that fails here is left to
 * foreign_check, which reports the error in its turn. */
static uint32_t make_probes(struct foreign_key *key, const struct datum *values, uint32_t count,
                            struct probe *probes, struct arena *arena)
{
    uint32_t n = key->plan->columns.n, probe_count = 0;
    struct err ignored;
    for (uint32_t i = 0; i < count; i++, values += n) {
        struct datum converted[FOREIGN_COLUMNS_MAX];
        struct search search = {0};
        compute_tick(1);
        if (has_null(values, n) || choose_partition(key, values, &search.f, &ignored) ||
            !search.f || search.f->full_scan ||
            !convert_keys(key->target, search.f, values, arena, converted) ||
            search_key(key->target, &search, converted, arena, &ignored))
            continue;
        probes[probe_count++] =
            (struct probe){.f = search.f, .span = search.spec.spans[0], .index = i};
    }
    return probe_count;
}

int foreign_check_batch(struct foreign_key *key, const struct datum *values, uint32_t count,
                        bool *passes, struct arena *arena, struct err *err)
{
    /* The session would take a single key for a call of foreign_check. */
    if (key->plan->has_period || (is_left_to_session(key->plan) && count == 1))
        return 0;
    if (is_left_to_session(key->plan))
        return ask_session(key, (struct exec_foreign){.key_count = count}, values, NULL, passes,
                           err);

    struct probe *probes = arena_array(arena, struct probe, count);
    uint32_t probe_count = make_probes(key, values, count, probes, arena), distinct = 0;
    qsort(probes, probe_count, sizeof *probes, compare_probes);
    for (uint32_t i = 0; i < probe_count; i++) {
        if (!distinct || compare_keys(&probes[distinct - 1], &probes[i]) != 0)
            probes[distinct++] = probes[i];
        else /* The check of the first row that references a key decides for the others. */
            passes[probes[i].index] = !key->plan->reverse;
    }
    for (uint32_t first = 0, end = 0; first < distinct; first = end) {
        while (end < distinct && probes[end].f == probes[first].f)
            end++;
        if (check_probes(key, probes + first, end - first, passes, arena, err))
            return err->code;
    }
    return 0;
}

/* ---- locking the referenced rows of several foreign keys together ---- */

/* Returns the full key of the referenced row. In a unique index, the parts after the referenced
 * columns are null (kv.h). */
static struct bytes_view make_row_key(const struct plan *bytes, const struct probe *probe,
                                      struct arena *arena)
{
    const struct plan_foreign_key *f = probe->f;
    if (probe->span.point)
        return view_of(probe->span.start, probe->span.start_len);
    struct buf key = {0};
    buf_put(&key, probe->span.start, probe->span.start_len);
    for (uint32_t k = f->columns.n; k < f->key.n; k++)
        (void)key_put_null(&key,
                           plan_at(bytes, plan_list_get(bytes, f->key, k), struct plan_key_part));
    struct bytes_view copy = view_copy(arena, key.data, (uint32_t)key.len);
    buf_done(&key);
    return copy;
}

/* Appends a struct foreign_key_list to `lists` for each physical table that the batch references,
 * and points batch->results[i] to the place where the result of key i will be stored. */
static void list_parents(struct foreign_batch *batch, struct buf *lists, struct arena *arena)
{
    struct exec *x = batch->key->target->x;
    struct probe *probes = arena_array(arena, struct probe, batch->count);
    struct bytes_view *keys = arena_array(arena, struct bytes_view, batch->count);
    uint8_t *results = arena_array(arena, uint8_t, batch->count);
    uint32_t count = make_probes(batch->key, batch->values, batch->count, probes, arena);
    qsort(probes, count, sizeof *probes, compare_probes);
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        struct kv_key_list list = {.schema = x->plan->schemas[probes[first].f->schema],
                                   .keys = keys + first,
                                   .results = results + first};
        while (end < count && probes[end].f == probes[first].f)
            end++;
        if (!kv_may_lock_keys(x->env.txn, list.schema))
            continue;
        for (uint32_t i = first; i < end; i++) {
            if (i == first || compare_keys(&probes[i - 1], &probes[i]) != 0)
                keys[first + list.n_keys++] = make_row_key(&x->plan->plan, &probes[i], arena);
            batch->results[probes[i].index] = &list.results[list.n_keys - 1];
        }
        count_searches(x, probes[first].f, end - first, end - first);
        if (batch->may_use_leases && kv_check_leased_keys(x->env.task, x->env.txn, &list))
            continue;
        struct foreign_key_list listed = {x, probes[first].f, list};
        buf_put(lists, &listed, sizeof listed);
    }
}

static bool may_lock_by_key(const struct exec *x, const struct exec_plan *plan,
                            const struct plan_foreign_key *f)
{
    return OPTIMIZATION(foreign_key_lock_request) &&
           kv_may_lock_keys(x->env.txn, plan->schemas[f->schema]);
}

bool foreign_may_lock_parents(const struct exec *x, const struct exec_plan *plan,
                              const struct plan_foreign_key *f, uint32_t count)
{
    return !f->reverse && !f->has_period && !f->deferrable &&
           (may_lock_by_key(x, plan, f) || count >= OPTIMIZATION(foreign_key_check_rows));
}

/* Sets the results with a scan. Fails with lock_not_available (55P03) instead of waiting. */
static int search_parents(struct foreign_batch *batch, struct arena *arena, struct err *err)
{
    static const uint8_t found = KV_ROW_OK;
    struct kv_txn *txn = batch->key->target->x->env.txn;
    bool *passes = arena_array(arena, bool, batch->count);
    uint64_t timeout_ns = kv_exchange_lock_timeout(txn, KV_NO_WAIT_NS);
    int rc = foreign_check_batch(batch->key, batch->values, batch->count, passes, arena, err);
    kv_exchange_lock_timeout(txn, timeout_ns);

    for (uint32_t i = 0; i < batch->count; i++)
        batch->results[i] = passes[i] ? &found : NULL;
    return rc;
}

int foreign_lock_parents(struct exec *x, struct foreign_batch *batches, uint32_t count,
                         struct arena *arena, struct err *err)
{
    static const uint8_t skipped = KV_ROW_SKIPPED;
    struct buf lists = {0};
    uint32_t since = 0;
    int rc = 0;
    for (struct foreign_batch *batch = batches; batch < batches + count; batch++) {
        batch->results = arena_array(arena, const uint8_t *, batch->count);
        if (may_lock_by_key(x, batch->key->target->x->plan, batch->key->plan)) {
            list_parents(batch, &lists, arena);
        } else if (!rc) {
            since = since ? since : kv_read_now(x->env.txn, &x->read).read_seq;
            rc = search_parents(batch, arena, err);
        }
    }

    bool is_blocked = rc == ERR_LOCK_NOT_AVAILABLE;
    if (!rc && lists.len)
        rc = foreign_lock_keys(x, (const struct foreign_key_list *)lists.data,
                               (uint32_t)(lists.len / sizeof(struct foreign_key_list)), arena, err);
    buf_done(&lists);
    if (!is_blocked)
        return rc;

    err_clear(err);
    kv_unlock_since(x->env.task, x->env.txn, since);
    for (struct foreign_batch *batch = batches; batch < batches + count; batch++) {
        batch->key->searched = NULL;
        for (uint32_t i = 0; i < batch->count; i++)
            batch->results[i] = &skipped;
    }
    return 0;
}

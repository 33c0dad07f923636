/* trigger.c: selects and fires the triggers of a target table. */
#include "executor/write/trigger.h"

#include <string.h>

#include "base/encoding/row_inherit.h"
#include "base/runtime/compute.h"
#include "executor/write/after_queue.h"
#include "types/type/numeric/numeric.h"
#include "types/type/numeric/numeric_vec.h"

/* The number of kinds of trigger events: INSERT, DELETE and UPDATE, in the order of their TRIGGER_*
 * bits. */
enum { EVENT_COUNT = 3 };

struct trigger {
    const struct plan_trigger *plan;
    bool is_enabled;
    struct program when;
};

struct triggers {
    uint32_t n;
    struct trigger *items; /* The triggers, in the order of plan_target.triggers. */
    uint32_t width;        /* The number of columns in a row, excluding the hidden row ID. */
    /* For each kind of trigger, a bit mask of the events that have an enabled trigger of that kind.
     */
    uint32_t before_row, after_row, before_statement, after_statement, with_tables;
    bool begun, by_row;
    struct datum *old, *new_row;
};

static bool is_of(const struct trigger *g, uint32_t kind, uint32_t event)
{
    return g->is_enabled && (g->plan->type & (TRIGGER_ROW | TRIGGER_BEFORE)) == kind &&
           (g->plan->type & event);
}

/* ---- opening ---- */

int triggers_open(struct target *t, struct err *err)
{
    struct exec *x = t->x;
    const struct plan *bytes = &x->plan->plan;
    if (!t->plan->triggers.n && !t->plan->has_whole)
        return 0;
    if (bug_if(!x->env.triggers, err))
        return err->code;
    struct triggers *all = t->triggers = op_alloc(x, sizeof *all);
    all->n = t->plan->triggers.n;
    all->items = op_alloc(x, sizeof *all->items * all->n);
    all->width = t->plan->width;
    all->old = op_alloc(x, sizeof *all->old * (t->n_row + 1));
    all->new_row = op_alloc(x, sizeof *all->new_row * (all->width + 1));
    for (uint32_t i = 0; i < all->n; i++) {
        struct trigger *g = &all->items[i];
        const struct plan_trigger *p = g->plan =
            plan_at(bytes, plan_list_get(bytes, t->plan->triggers, i), struct plan_trigger);
        g->is_enabled = p->enabled == 'A' || (p->enabled == 'R') == x->env.triggers->is_replica;
        g->is_enabled &= (p->type & TRIGGER_ROW) || !x->env.triggers->is_rows_only;
        if (!g->is_enabled)
            continue;
        uint32_t events = p->type & TRIGGER_EVENTS;
        all->before_row |= is_of(g, TRIGGER_ROW | TRIGGER_BEFORE, events) ? events : 0;
        all->after_row |= is_of(g, TRIGGER_ROW, events) ? events : 0;
        all->before_statement |= is_of(g, TRIGGER_BEFORE, events) ? events : 0;
        all->after_statement |= is_of(g, 0, events) ? events : 0;
        all->with_tables |= p->has_tables ? events : 0;
        if (program_open(x, p->when, &g->when, err))
            return err->code;
    }
    return 0;
}

bool triggers_capture(const struct target *t, uint32_t event)
{
    return t->triggers && (t->triggers->with_tables & event);
}

bool triggers_precede_changes(const struct target *t)
{
    return t->triggers && (t->triggers->before_row & (TRIGGER_UPDATE | TRIGGER_DELETE));
}

bool triggers_follow_rows(const struct target *t)
{
    return t->triggers && t->triggers->after_row;
}

bool triggers_follow_statement(const struct target *t, uint32_t event)
{
    return t->triggers && (t->triggers->after_statement & event);
}

/* ---- firing ---- */

static uint32_t event_of(const struct batch *old, const struct batch *new_rows)
{
    return !old ? TRIGGER_INSERT : new_rows ? TRIGGER_UPDATE : TRIGGER_DELETE;
}

/* Encodes the key of a stored row, whose values are followed by its hidden columns. */
static int put_row_key(const struct target *t, const struct datum *row, struct buf *key,
                       struct err *err)
{
    const struct target_index *table = &t->indexes[0];
    for (uint32_t k = 0; k < table->plan->key.n; k++)
        if (bug_if(table->parts[k]->column >= t->n_row, err) ||
            key_put(key, table->parts[k], &row[table->parts[k]->column], err))
            return err->code;
    return 0;
}

int trigger_fire(struct target *t, const struct plan_trigger *trigger, struct trigger_call *call,
                 struct err *err)
{
    struct exec *x = t->x;
    call->trigger_oid = trigger->oid;
    call->read_seq = x->read.read_seq;
    call->n_columns = t->plan->width;
    if (call->old && t->n_indexes && t->plan->has_stamps)
        call->old_writer = (uint32_t)call->old[t->plan->width + 1].u.i64;
    if (!trigger->has_tables)
        call->old_table = call->new_table = datum_null(PHYS_BYTES);

    struct buf key = {0};
    int rc = call->old && t->n_indexes ? put_row_key(t, call->old, &key, err) : 0;
    call->old_key = key.len ? view_of(key.data, (uint32_t)key.len) : (struct bytes_view){0};

    bool computes = compute_hold(x->env.task);
    if (!rc)
        rc = x->env.triggers->fire(x->env.triggers->ctx, x->env.task, call, err);
    compute_close(x->env.task, computes);
    buf_done(&key);
    return rc;
}

/* Evaluates the trigger's WHEN condition into *holds. The condition's input is the full old row
 * followed by the full new row. */
static int test_when(struct target *t, struct trigger *g, const struct trigger_call *call,
                     bool *holds, struct err *err)
{
    *holds = true;
    if (!g->when.exec)
        return 0;
    struct arena arena;
    struct vec result;
    uint32_t n_ok;
    arena_init(&arena, t->x->env.account);
    struct batch row = {.n_rows = 1, .n_cols = 2 * t->n_row, .arena = &arena};
    row.cols = arena_array(&arena, struct vec, row.n_cols + 1);
    for (uint32_t c = 0; c < t->triggers->width; c++) {
        struct datum null = datum_null((enum phys_kind)t->cols[c]->kind);
        null.dec_scale = t->cols[c]->dec_scale;
        vec_const(&row.cols[c], call->old ? &call->old[c] : &null, 1, &arena);
        vec_const(&row.cols[t->n_row + c], call->new_row ? &call->new_row[c] : &null, 1, &arena);
    }
    int rc = expr_eval(t->x->env.task, g->when.exec, &row, 1, &result, &arena, &n_ok, err);
    struct datum value = rc ? datum_null(PHYS_BOOL) : vec_datum(&result, 0);
    *holds = !value.null && value.u.b;
    arena_done(&arena);
    return rc;
}

static int fire_before_statement(struct target *t, uint32_t event, struct err *err)
{
    if (!(t->triggers->before_statement & event) || !after_queue_claim_before(t, event))
        return 0;
    int rc = 0;
    for (struct trigger *g = t->triggers->items; !rc && g < t->triggers->items + t->triggers->n;
         g++) {
        struct trigger_call call = {.event = event};
        bool fires = is_of(g, TRIGGER_BEFORE, event);
        if (fires)
            rc = test_when(t, g, &call, &fires, err);
        if (fires)
            rc = trigger_fire(t, g->plan, &call, err);
    }
    return rc;
}

int triggers_begin(struct target *t, bool *by_row, struct err *err)
{
    struct triggers *all = t->triggers;
    const struct trigger_host *host = t->x->env.triggers;
    struct task *task = t->x->env.task;
    int rc = 0;
    for (uint32_t i = 0; !all->begun && !rc && !all->by_row && i < all->n; i++) {
        bool quiet = true, computes = compute_hold(task);
        if (is_of(&all->items[i], TRIGGER_ROW | TRIGGER_BEFORE, TRIGGER_EVENTS))
            rc = host->is_quiet(host->ctx, task, all->items[i].plan->oid, &quiet, err);
        compute_close(task, computes);
        all->by_row = !quiet;
    }
    for (uint32_t i = 0; !all->begun && !rc && i < EVENT_COUNT; i++)
        rc = fire_before_statement(t, (uint32_t)TRIGGER_INSERT << i, err);
    all->begun = true;
    t->x->sees_writes |= all->by_row;
    *by_row = all->by_row;
    return rc;
}

int triggers_check_purity(struct target *t, bool *are_pure, struct err *err)
{
    const struct trigger_host *host = t->x->env.triggers;
    struct task *task = t->x->env.task;
    int rc = 0;
    *are_pure = true;
    for (uint32_t i = 0; !rc && *are_pure && i < t->triggers->n; i++) {
        const struct trigger *g = &t->triggers->items[i];
        if (!g->is_enabled || !(g->plan->type & TRIGGER_ROW))
            continue;
        *are_pure = !(g->when.traits & (EXPR_IN_TURN | EXPR_WAITS | EXPR_HAS_HOST));
        bool computes = compute_hold(task);
        if (*are_pure && g->plan->type & TRIGGER_BEFORE)
            rc = host->is_pure(host->ctx, task, g->plan->oid, are_pure, err);
        compute_close(task, computes);
    }
    return rc;
}

/* ---- BEFORE ROW ---- */

static struct datum *read_row(const struct vec *cols, uint32_t width, uint32_t row,
                              struct datum *out)
{
    for (uint32_t c = 0; cols && c < width; c++)
        out[c] = vec_datum(&cols[c], row);
    return cols ? out : NULL;
}

static bool is_same_datum(const struct datum *a, const struct datum *b)
{
    if (a->null || b->null)
        return a->null == b->null;
    if (a->kind != b->kind || a->dec_scale != b->dec_scale)
        return false;
    return a->kind == PHYS_BYTES ? view_equal(&a->u.bytes, &b->u.bytes)
                                 : memcmp(&a->u, &b->u, phys_width[a->kind]) == 0;
}

/* Stores the row that the BEFORE ROW triggers returned in row `row` of the batch. A column may
 * share its memory with the old rows, so it is copied before its first change. own[c] records that
 * column c has been copied. */
static void write_back(struct target *t, struct batch *rows, uint32_t row, bool *own)
{
    for (uint32_t c = 0; c < t->triggers->width; c++) {
        struct vec *v = &rows->cols[c];
        const struct datum was = vec_datum(v, row), *is = &t->triggers->new_row[c];
        bool numeric = t->cols[c]->type_oid == TYPE_NUMERIC;
        if (is_same_datum(&was, is))
            continue;
        if (!own[c]) {
            vec_flatten(v, NULL, 0, rows->arena);
            /* Convert to the representation that can hold any numeric value. */
            if (numeric && v->kind != PHYS_BYTES) {
                uint64_t *valid = v->valid;
                numeric_vec_to_num(v, NULL, rows->n_rows, rows->arena, v);
                v->valid = valid;
            }
            v->data =
                arena_memdup(rows->arena, v->data, (size_t)rows->n_rows * phys_width[v->kind]);
            if (v->valid)
                v->valid = arena_memdup(rows->arena, v->valid,
                                        (rows->n_rows + 63) / 64 * sizeof *v->valid);
            own[c] = true;
        }
        struct datum value = *is;
        if (numeric && !is->null) {
            struct numeric n;
            numeric_open(is, rows->arena, &n);
            value = numeric_close_num(&n, rows->arena);
        }
        vec_put_value(v, row, t->cols[c]->type_oid, &value, rows->arena);
    }
}

/* Upgrades the row locks to FOR UPDATE if a trigger changed a column of a unique key. The statement
 * chose its lock mode only from the columns that it sets itself. */
static int lock_for_keys(struct target *t, const struct bytes_view *keys, struct batch *rows,
                         const bool *changed, struct err *err)
{
    bool any = false;
    for (const struct target_index *x = t->indexes; x < t->indexes + t->n_indexes; x++)
        for (uint32_t k = 0; x->plan->unique && k < x->plan->key.n; k++)
            any |= x->parts[k]->column < t->triggers->width && changed[x->parts[k]->column];
    if (!any)
        return 0;
    struct batch *newer = NULL;
    struct kv_lock_request request = {.schema = t->indexes[0].schema,
                                      .read = &t->x->read,
                                      .mode = KV_LOCK_UPDATE,
                                      .wait = KV_WAIT,
                                      .n_rows = rows->n_rows,
                                      .keys = keys};
    uint8_t *results = arena_array(rows->arena, uint8_t, rows->n_rows + 1);
    int rc = kv_lock(t->x->env.task, t->x->env.txn, &request, results, &newer, err);
    batch_destroy(newer);
    return rc;
}

int triggers_before(struct target *t, struct batch *old, const struct bytes_view *keys,
                    struct batch *new_rows, bool *live, struct err *err)
{
    struct triggers *all = t->triggers;
    struct batch *rows = new_rows ? new_rows : old;
    uint32_t event = event_of(old, new_rows);
    if (!(all->before_row & event))
        return 0;
    bool *own = arena_array(rows->arena, bool, all->width + 1);
    for (uint32_t row = 0; row < rows->n_rows; row++) {
        struct trigger_call call = {.event = event, .arena = rows->arena};
        call.old =
            read_row(old ? old->cols : NULL, t->n_indexes ? t->n_row : all->width, row, all->old);
        call.new_row = read_row(new_rows ? new_rows->cols : NULL, all->width, row, all->new_row);
        for (struct trigger *g = all->items; !call.skips && g < all->items + all->n; g++) {
            bool fires = is_of(g, TRIGGER_ROW | TRIGGER_BEFORE, event);
            if ((fires && test_when(t, g, &call, &fires, err)) ||
                (fires && trigger_fire(t, g->plan, &call, err))) {
                t->failed_row = row;
                return err->code;
            }
        }
        live[row] &= !call.skips;
        if (new_rows && !call.skips)
            write_back(t, new_rows, row, own);
    }
    return event == TRIGGER_UPDATE && keys ? lock_for_keys(t, keys, rows, own, err) : 0;
}

/* ---- AFTER ---- */

int trigger_applies(struct target *t, uint32_t index, uint32_t type, const struct batch *old,
                    const struct batch *new_rows, uint32_t row, bool *applies, struct err *err)
{
    struct triggers *all = t->triggers;
    struct trigger *g = &all->items[index];
    struct trigger_call call = {.event = type & TRIGGER_EVENTS};
    *applies = is_of(g, type & TRIGGER_ROW, call.event);
    if (!*applies || !g->when.exec)
        return 0;
    call.old = read_row(old ? old->cols : NULL, all->width, row, all->old);
    call.new_row = read_row(new_rows ? new_rows->cols : NULL, all->width, row, all->new_row);
    return test_when(t, g, &call, applies, err);
}

/* ---- detecting rows that were modified during their own statement ---- */

void target_watch(struct target *t)
{
    struct trigger_host *host = t->x->env.triggers;
    if (host)
        t->writes_seen = ++host->writes[t->plan->table_oid % TRIGGER_WRITE_COUNTS];
}

static bool is_same_value(uint32_t type, const struct datum *a, const struct datum *b)
{
    /* Equal numeric values can have different physical representations. */
    return is_same_datum(a, b) ||
           (type == TYPE_NUMERIC && !a->null && !b->null && !type_compare(type, a, b));
}

static int is_unchanged(struct target *t, const struct kv_read *read, const struct batch *old,
                        uint32_t row, const struct bytes_view *key, bool *same, struct err *err)
{
    struct exec *x = t->x;
    struct kv_span span = {.start = view_data(key), .start_len = key->len, .point = true};
    struct kv_scan_spec spec = {.schema = t->indexes[0].schema,
                                .spans = &span,
                                .n_spans = 1,
                                .column_ids = t->ids,
                                .n_columns = (uint16_t)t->n_row};
    struct kv_scan *scan;
    struct batch *now = NULL;
    if (kv_scan_open(x->env.task, x->env.kv, x->env.txn, read, &spec, &scan, err))
        return err->code;
    int rc = kv_scan_next(x->env.task, scan, 1, &now, err);
    *same = now && batch_count(now);
    for (uint32_t c = 0; *same && c < t->n_row; c++) {
        struct datum was = vec_datum(&old->cols[c], row),
                     is = vec_datum(&now->cols[c], batch_row(now, 0));
        bool is_unread = (spec.schema->unread_columns & row_column_bit(t->ids[c])) &&
                         (row_is_placeholder(&was) || row_is_placeholder(&is));
        *same = is_unread || is_same_value(t->cols[c]->type_oid, &was, &is);
    }
    batch_destroy(now);
    kv_scan_close(x->env.task, scan);
    return rc;
}

int target_check_untouched(struct target *t, const struct batch *old, const struct bytes_view *keys,
                           const char *verb, struct err *err)
{
    struct exec *x = t->x;
    const struct trigger_host *host = x->env.triggers;
    if (!host || host->writes[t->plan->table_oid % TRIGGER_WRITE_COUNTS] == t->writes_seen)
        return 0;
    struct kv_read read;
    bool same = true;
    if (!t->ids)
        t->ids = target_ids(t);
    int rc = kv_read_latest(x->env.task, x->env.txn, &t->indexes[0].schema, 1, &read, err);
    for (uint32_t row = 0; !rc && same && row < old->n_rows; row++)
        rc = is_unchanged(t, &read, old, row, &keys[row], &same, err);
    if (rc || same)
        return rc;
    err_set(err, ERR_TRIGGERED_DATA_CHANGE_VIOLATION,
            "tuple to be %s was already modified by an operation triggered by the current command",
            verb);
    return err_hint(err, "Consider using an AFTER trigger instead of a BEFORE trigger to propagate "
                         "changes to other rows.");
}

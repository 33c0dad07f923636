#include "executor/trigger.h"

#include <string.h>

#include "base/compute.h"
#include "executor/trigger_host.h"
#include "executor/writers.h"
#include "types/type/array.h"
#include "types/type/numeric.h"
#include "types/type/numeric_vec.h"
#include "types/type/record.h"

enum { EVENT_COUNT = 3 }; /* INSERT, DELETE, UPDATE, in the order of their bits */

struct trigger {
    const struct plan_trigger *plan;
    struct program when;
};

struct triggers {
    uint32_t n;
    struct trigger *items;                     /* those that are enabled */
    uint32_t width;                            /* of a row without its hidden id */
    uint32_t before_row, waiting, with_tables; /* events that have such triggers */
    bool begun, by_row;
    /* Batches of: the event, for each trigger whether it fires, the old row, the new row. */
    struct batch_list queue;
    struct datum *old, *new_row;
    struct datum tables[EVENT_COUNT][2]; /* old and new */
};

static bool is_of(const struct trigger *g, uint32_t kind, uint32_t event)
{
    return (g->plan->type & (TRIGGER_ROW | TRIGGER_BEFORE)) == kind && (g->plan->type & event);
}

/* ---- opening ---- */

static int fire_after(struct target *t, struct err *err);

int triggers_open(struct target *t, struct err *err)
{
    struct exec *x = t->x;
    const struct plan *bytes = &x->plan->plan;
    if (!t->plan->triggers.n && !t->plan->has_whole)
        return 0;
    if (bug_if(!x->env.triggers, err))
        return err->code;
    struct triggers *all = t->triggers = op_alloc(x, sizeof *all);
    t->at_end = fire_after;
    all->items = op_alloc(x, sizeof *all->items * t->plan->triggers.n);
    all->width = t->n_row - t->plan->hidden_rowid;
    all->old = op_alloc(x, sizeof *all->old * (all->width + 1));
    all->new_row = op_alloc(x, sizeof *all->new_row * (all->width + 1));
    for (uint32_t i = 0; i < t->plan->triggers.n; i++) {
        const struct plan_trigger *p =
            plan_at(bytes, plan_list_get(bytes, t->plan->triggers, i), struct plan_trigger);
        if (p->enabled != 'A' && (p->enabled == 'R') != x->env.triggers->is_replica)
            continue;
        struct trigger *g = &all->items[all->n++];
        uint32_t events = p->type & TRIGGER_EVENTS;
        g->plan = p;
        all->before_row |= is_of(g, TRIGGER_ROW | TRIGGER_BEFORE, events) ? events : 0;
        all->waiting |= is_of(g, TRIGGER_ROW, events) || p->has_tables ? events : 0;
        all->with_tables |= p->has_tables ? events : 0;
        if (p->has_tables && t->plan->gathers_moves)
            all->waiting = all->with_tables = TRIGGER_INSERT | TRIGGER_DELETE | TRIGGER_UPDATE;
        if (program_open(x, p->when, &g->when, err))
            return err->code;
    }
    return 0;
}

void triggers_close(struct target *t)
{
    if (t->triggers)
        batch_list_clear(&t->triggers->queue);
}

void triggers_take_over(struct target *t, struct target *before)
{
    if (!t->triggers || !before->triggers || t->triggers->n != before->triggers->n)
        return;
    t->triggers->begun = before->triggers->begun;
    t->triggers->by_row = before->triggers->by_row;
    t->triggers->queue = before->triggers->queue;
    before->triggers->queue = (struct batch_list){0};
}

/* ---- firing ---- */

static uint32_t event_of(const struct batch *old, const struct batch *new_rows)
{
    return !old ? TRIGGER_INSERT : new_rows ? TRIGGER_UPDATE : TRIGGER_DELETE;
}

static uint32_t event_number(uint32_t event)
{
    return (uint32_t)__builtin_ctz(event / TRIGGER_INSERT);
}

static int fire(struct target *t, const struct trigger *g, struct trigger_call *call,
                struct err *err)
{
    struct exec *x = t->x;
    const struct datum *tables = t->triggers->tables[event_number(call->event)];
    call->trigger_oid = g->plan->oid;
    call->read_seq = x->read.read_seq;
    call->n_columns = t->triggers->width;
    call->old_table = g->plan->has_tables ? tables[0] : datum_null(PHYS_BYTES);
    call->new_table = g->plan->has_tables ? tables[1] : datum_null(PHYS_BYTES);
    bool computes = compute_hold(x->env.task);
    int rc = x->env.triggers->fire(x->env.triggers->ctx, x->env.task, call, err);
    compute_close(x->env.task, computes);
    return rc;
}

/* WHEN reads the old full row and the new one behind it. */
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

static int fire_statement(struct target *t, uint32_t kind, uint32_t event, struct err *err)
{
    int rc = 0;
    for (struct trigger *g = t->triggers->items; !rc && g < t->triggers->items + t->triggers->n;
         g++) {
        struct trigger_call call = {.event = event};
        bool fires = is_of(g, kind, event);
        if (fires)
            rc = test_when(t, g, &call, &fires, err);
        if (fires)
            rc = fire(t, g, &call, err);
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
        rc = fire_statement(t, TRIGGER_BEFORE, (uint32_t)TRIGGER_INSERT << i, err);
    all->begun = true;
    *by_row = all->by_row;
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

/* A vector may share its memory with the old row's: own[c] says that it does no longer. */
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
            if (numeric && v->kind != PHYS_BYTES) { /* the form that takes any value */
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

/* The statement locked its rows for the columns that it sets itself. */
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
        call.old = read_row(old ? old->cols : NULL, all->width, row, all->old);
        call.new_row = read_row(new_rows ? new_rows->cols : NULL, all->width, row, all->new_row);
        for (struct trigger *g = all->items; !call.skips && g < all->items + all->n; g++) {
            bool fires = is_of(g, TRIGGER_ROW | TRIGGER_BEFORE, event);
            if ((fires && test_when(t, g, &call, &fires, err)) ||
                (fires && fire(t, g, &call, err))) {
                t->failed_row = row;
                return err->code;
            }
        }
        live[row] &= !call.skips;
        if (new_rows && !call.skips)
            write_back(t, new_rows, row, own);
    }
    return event == TRIGGER_UPDATE ? lock_for_keys(t, keys, rows, own, err) : 0;
}

/* ---- AFTER ---- */

static uint32_t first_old(const struct triggers *all)
{
    return 1 + all->n;
}

static uint32_t first_new(const struct triggers *all, uint32_t event)
{
    return first_old(all) + (event == TRIGGER_INSERT ? 0 : all->width);
}

static struct trigger_call read_event(struct triggers *all, const struct batch *b, uint32_t row)
{
    struct trigger_call call = {.event = (uint32_t)vec_datum(&b->cols[0], row).u.i32};
    if (call.event != TRIGGER_INSERT)
        call.old = read_row(b->cols + first_old(all), all->width, row, all->old);
    if (call.event != TRIGGER_DELETE)
        call.new_row =
            read_row(b->cols + first_new(all, call.event), all->width, row, all->new_row);
    return call;
}

/* WHEN is asked now, as the row is written; a row for which nothing fires is not kept. */
static int choose_rows(struct target *t, uint32_t event, struct batch *b, struct err *err)
{
    struct triggers *all = t->triggers;
    uint16_t *sel = arena_array(b->arena, uint16_t, b->n_rows + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < batch_count(b); i++) {
        uint32_t row = batch_row(b, i);
        bool wanted = all->with_tables & event;
        for (uint32_t k = 0; k < all->n; k++) {
            struct trigger *g = &all->items[k];
            bool fires = is_of(g, TRIGGER_ROW, event);
            if (fires && g->when.exec) {
                struct trigger_call call = read_event(all, b, row);
                if (test_when(t, g, &call, &fires, err))
                    return err->code;
            }
            ((uint8_t *)b->cols[1 + k].data)[row] = fires;
            wanted |= fires;
        }
        if (wanted)
            sel[n++] = (uint16_t)row;
    }
    b->sel = sel;
    b->n_sel = n;
    return 0;
}

static int note_own(struct target *t, const struct batch *old, const struct batch *new_rows,
                    struct err *err)
{
    uint32_t event = event_of(old, new_rows);
    struct triggers *all = t->triggers;
    if (!(all->waiting & event))
        return 0;
    struct batch b = new_rows ? *new_rows : *old;
    b.n_cols = first_new(all, event) + (new_rows ? all->width : 0);
    b.cols = arena_array(b.arena, struct vec, b.n_cols);
    vec_const(&b.cols[0], &(struct datum){PHYS_INT32, false, -1, .u.i32 = (int32_t)event}, b.n_rows,
              b.arena);
    for (uint32_t k = 0; k < all->n; k++)
        vec_alloc(&b.cols[1 + k], PHYS_BOOL, b.n_rows, b.arena);
    if (old)
        memcpy(b.cols + first_old(all), old->cols, all->width * sizeof *b.cols);
    if (new_rows)
        memcpy(b.cols + first_new(all, event), new_rows->cols, all->width * sizeof *b.cols);
    if (choose_rows(t, event, &b, err))
        return err->code;
    return b.n_sel ? batch_list_add(t->x, &all->queue, &b, "AFTER triggers", err) : 0;
}

/* The rows with the columns of the table that the statement names. */
static const struct batch *as_whole(const struct target *t, const struct batch *rows,
                                    struct batch *out)
{
    if (!rows)
        return NULL;
    *out = *rows;
    out->n_cols = t->plan->whole.n;
    out->cols = arena_array(rows->arena, struct vec, out->n_cols + 1);
    for (uint32_t c = 0; c < out->n_cols; c++)
        out->cols[c] = rows->cols[plan_list_get(&t->x->plan->plan, t->plan->whole, c)];
    return out;
}

int triggers_note(struct target *t, const struct batch *old, const struct batch *new_rows,
                  struct err *err)
{
    struct target *whole = t->plan->has_whole ? *writers_whole(t->x) : NULL;
    struct batch views[2];
    if (whole && whole->triggers &&
        note_own(whole, as_whole(t, old, &views[0]), as_whole(t, new_rows, &views[1]), err))
        return err->code;
    return note_own(t, old, new_rows, err);
}

uint32_t triggers_mark(const struct target *t)
{
    return t && t->triggers ? t->triggers->queue.n : 0;
}

void triggers_forget(struct target *t, uint32_t mark)
{
    while (triggers_mark(t) > mark)
        batch_destroy(t->triggers->queue.batches[--t->triggers->queue.n]);
}

static int add_record(struct target *t, const struct datum *values, struct buf *bytes,
                      struct array_builder *rows, struct err *err)
{
    buf_reset(bytes);
    record_begin(bytes, t->triggers->width);
    for (uint32_t c = 0; c < t->triggers->width; c++) {
        const char *name = target_column(t, c);
        record_add(bytes, t->cols[c]->type_oid, name, (uint32_t)strlen(name), &values[c]);
    }
    if (record_end(bytes, err))
        return err->code;
    struct datum record = datum_bytes(bytes->data, (uint32_t)bytes->len);
    array_add(rows, &record);
    return type_check_size(rows->bytes.len, err) ? err->code : compute_check(5, err);
}

static int make_table(struct target *t, uint32_t event, bool of_new, struct err *err)
{
    struct triggers *all = t->triggers;
    struct array_builder rows;
    struct buf bytes = {0};
    int rc = 0;
    array_begin(&rows, TYPE_RECORD);
    for (uint32_t i = 0; !rc && i < all->queue.n; i++) {
        const struct batch *b = all->queue.batches[i];
        for (uint32_t row = 0; !rc && row < b->n_rows; row++) {
            struct trigger_call call = read_event(all, b, row);
            const struct datum *values = of_new ? call.new_row : call.old;
            if ((call.event == event || t->plan->gathers_moves) && values)
                rc = add_record(t, values, &bytes, &rows, err);
        }
    }
    all->tables[event_number(event)][of_new] = array_end(&rows, &t->x->arena);
    buf_done(&bytes);
    return !rc && mem_is_over(t->x->env.account) ? exec_no_memory(t->x, "a transition table", err)
                                                 : rc;
}

static int fire_after(struct target *t, struct err *err)
{
    struct triggers *all = t->triggers;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < 2 * EVENT_COUNT; i++)
        if (all->with_tables & (uint32_t)TRIGGER_INSERT << i / 2 &&
            (!t->plan->gathers_moves || TRIGGER_INSERT << i / 2 == TRIGGER_UPDATE))
            rc = make_table(t, (uint32_t)TRIGGER_INSERT << i / 2, i % 2, err);
    for (uint32_t i = 0; !rc && i < all->queue.n; i++) {
        const struct batch *b = all->queue.batches[i];
        for (uint32_t row = 0; !rc && row < b->n_rows; row++) {
            struct trigger_call call = read_event(all, b, row);
            for (uint32_t k = 0; !rc && k < all->n; k++)
                if (vec_datum(&b->cols[1 + k], row).u.b)
                    rc = fire(t, &all->items[k], &call, err);
        }
    }
    batch_list_clear(&all->queue);
    for (uint32_t i = EVENT_COUNT; !rc && i-- > 0;)
        rc = fire_statement(t, 0, (uint32_t)TRIGGER_INSERT << i, err);
    return rc;
}

/* ---- rows that changed under their statement ---- */

void target_watch(struct target *t)
{
    struct trigger_host *host = t->x->env.triggers;
    if (host)
        t->writes_seen = ++host->writes[t->plan->table_oid % TRIGGER_WRITE_COUNTS];
}

static bool is_same_value(uint32_t type, const struct datum *a, const struct datum *b)
{
    /* A numeric has several forms. */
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
        *same = is_same_value(t->cols[c]->type_oid, &was, &is);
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

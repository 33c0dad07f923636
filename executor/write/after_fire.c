/* after_fire.c: fires the AFTER triggers, foreign key checks and referential actions that a
 * statement has queued (after_queue.h).
 *
 * Events are read in windows of up to BATCH_ROWS consecutive events. Before the events of a window
 * fire one by one, their foreign key work is done in batches, where that makes no observable
 * difference:
 *
 * - A check that passes now would also pass when its event fires. The referenced row is locked, and
 *   if the transaction itself breaks the key in between, that write has a check of its own. Checks
 *   that do not pass stay pending and report their errors in order. The referenced rows of all
 *   foreign keys are first looked for together (lock_parents), which settles nearly all checks.
 * - ON DELETE actions run as one statement for many keys if the session finds that the order of all
 *   the cascades does not matter (trigger_host.is_order_free). So do the ON UPDATE actions of
 *   an UPDATE without AFTER triggers in which no row takes the key of another.
 */
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/trigger_host.h"
#include "executor/write/after_queue_int.h"
#include "executor/write/trigger.h"
#include "storage/kv_key_lock.h"
#include "types/type/array.h"
#include "types/type/record.h"

struct event {
    uint64_t offset;
    struct after_source *source;
    struct after_group *group;
    uint32_t type;
    /* The enum after_step_state of each trigger and foreign key of the written table. */
    uint8_t *states;
    struct buf_reader values; /* The encoded values of the event's old and new row. */
};

struct firing {
    struct after_queue *queue;
    /* Holds the events that are being fired. It is reset after each set of up to BATCH_ROWS events.
     */
    struct arena arena;
    bool may_batch_actions, is_order_known;
    bool may_use_leases; /* The commit directly follows the checks (transactions.md, U8). */
    /* The number of leading entries in queue->sources that are tables written by the statement
     * itself, and not by its referential actions. */
    uint32_t root_count;
};

/* ---- reading events ---- */

/* Parses the queued event at position *at of `chunk` and advances *at. `chunk` holds the bytes of
 * the queue's log from `offset` on. */
static struct event parse_event(const struct after_queue *queue, const struct buf *chunk,
                                uint64_t offset, size_t *at)
{
    uint32_t length = load_le32(chunk->data + *at);
    struct buf_reader reader = buf_reader_of(chunk->data + *at + RECORD_LOG_HEADER_BYTES, length);
    struct event event = {.offset = offset + *at};
    event.source = queue->sources[buf_take_varint(&reader)];
    event.type = buf_take_u8(&reader);
    uint64_t group = buf_take_varint(&reader);
    event.group = group ? queue->groups[group - 1] : NULL;
    event.states = (uint8_t *)buf_take(&reader, event.source->step_count);
    event.values = reader;
    *at += RECORD_LOG_HEADER_BYTES + (size_t)length;
    return event;
}

static struct datum *take_values(struct buf_reader *reader, const struct after_source *source,
                                 struct datum *row)
{
    for (uint32_t i = 0; i < source->column_count; i++)
        row[source->columns[i]] = record_log_take_value(reader);
    return row;
}

/* Decodes the old and new row of a queued event into a trigger call. The rows stay valid until the
 * next event for the same written table (event->source) is decoded. */
static struct trigger_call decode_event(const struct event *event)
{
    struct after_source *source = event->source;
    struct buf_reader reader = event->values;
    struct trigger_call call = {.event = event->type & TRIGGER_EVENTS};
    if ((event->type & TRIGGER_ROW) && call.event != TRIGGER_INSERT)
        call.old = take_values(&reader, source, source->old);
    if ((event->type & TRIGGER_ROW) && call.event != TRIGGER_DELETE)
        call.new_row = take_values(&reader, source, source->new_row);
    return call;
}

static int open_source(struct after_queue *queue, struct after_source *source, struct err *err)
{
    if (source->target)
        return 0;
    const struct plan *bytes = &source->plan->plan;
    source->context = exec_open_context(source->plan, queue->owner);
    source->target = op_alloc(source->context, sizeof *source->target);
    return target_open(source->context,
                       (plan_off)((const uint8_t *)source->plan_target - bytes->data),
                       source->target, err);
}

static void close_sources(struct after_queue *queue)
{
    for (uint32_t i = 0; i < queue->source_count; i++) {
        struct after_source *source = queue->sources[i];
        for (uint32_t k = 0; k < source->step_count; k++)
            source->steps[k].key = (struct foreign_key){.plan = source->steps[k].key.plan};
        if (!source->context)
            continue;
        exec_close(source->context);
        source->context = NULL;
        source->target = NULL;
    }
}

/* ---- transition tables ---- */

/* Collects a transition table. The first page stays in memory, and the others go to `rest`. */
struct table_builder {
    struct after_queue *queue;
    struct datum *first; /* Null until the first page is complete. */
    struct record_log *rest;
    struct array_builder rows;
};

static void begin_table(struct table_builder *table)
{
    const struct exec_env *env = &table->queue->owner->env;
    *table->first = datum_null(PHYS_BYTES);
    record_log_done(env->task, table->rest); /* An earlier attempt may have built the table. */
    *table->rest = (struct record_log){.account = env->account, .space = env->spill};
    array_begin(&table->rows, TYPE_RECORD);
}

static bool is_page_full(const struct table_builder *table)
{
    enum { LIMIT_SHARE = 64 }; /* Each statement of the trigger copies the first page. */
    const struct mem_account *account = table->rest->account;
    uint64_t bytes = table->rows.bytes.len;
    if (!table->first->null)
        return bytes >= (uint64_t)OPTIMIZATION(spill_buffer_bytes);
    return bytes >= (uint64_t)OPTIMIZATION(batch_store_memory_bytes) ||
           (account && account->limit_bytes && bytes >= account->limit_bytes / LIMIT_SHARE);
}

static int end_page(struct table_builder *table, struct err *err)
{
    if (table->first->null) {
        *table->first = array_end(&table->rows, &table->queue->arena);
        array_begin(&table->rows, TYPE_RECORD);
        return 0;
    }
    if (!table->rows.n)
        return 0;

    struct arena arena;
    arena_init(&arena, table->rest->account);
    struct datum page = array_end(&table->rows, &arena);
    array_begin(&table->rows, TYPE_RECORD);

    uint64_t offset = record_log_begin(table->rest);
    buf_put(&table->rest->tail, view_data(&page.u.bytes), page.u.bytes.len);
    arena_done(&arena);
    return record_log_end(table->queue->owner->env.task, table->rest, offset, err);
}

static int add_record(struct target *t, uint32_t width, const struct datum *values,
                      struct buf *bytes, struct table_builder *table, struct err *err)
{
    buf_reset(bytes);
    record_begin(bytes, width);
    for (uint32_t c = 0; c < width; c++) {
        const char *name = target_column(t, c);
        record_add(bytes, t->cols[c]->type_oid, name, (uint32_t)strlen(name), &values[c]);
    }
    if (record_end(bytes, err))
        return err->code;
    struct datum record = datum_bytes(bytes->data, (uint32_t)bytes->len);
    array_add(&table->rows, &record);
    if (type_check_size(table->rows.bytes.len, err) ||
        (is_page_full(table) && end_page(table, err)))
        return err->code;
    return compute_check(5, err);
}

/* Builds the transition tables for one table and operation (`group`) from the queued events, and
 * closes the group. Rows that are written later go into new transition tables. */
static int close_group(struct after_queue *queue, struct after_group *group,
                       const struct after_source *source, struct err *err)
{
    struct exec *x = queue->owner;
    struct table_builder old_rows = {queue, &group->old_table, &group->old_rest};
    struct table_builder new_rows = {queue, &group->new_table, &group->new_rest};
    struct buf chunk = {0}, bytes = {0};
    int rc = 0;
    begin_table(&old_rows);
    begin_table(&new_rows);
    for (uint64_t offset = group->rows_from; !rc && offset < group->rows_to; offset += chunk.len) {
        rc = record_log_read(x->env.task, &queue->log, offset, group->rows_to, &chunk, err);
        for (size_t at = 0; !rc && at < chunk.len;) {
            struct event event = parse_event(queue, &chunk, offset, &at);
            bool is_copied_to_parent = event.source->plan_target->has_whole;
            if (event.group != group || is_copied_to_parent)
                continue;
            struct trigger_call call = decode_event(&event);
            if (call.old)
                rc = add_record(source->target, source->width, call.old, &bytes, &old_rows, err);
            if (!rc && call.new_row)
                rc =
                    add_record(source->target, source->width, call.new_row, &bytes, &new_rows, err);
        }
    }
    if (!rc)
        rc = end_page(&old_rows, err) ? err->code : end_page(&new_rows, err);
    array_abandon(&old_rows.rows);
    array_abandon(&new_rows.rows);
    group->is_closed = true;
    buf_done(&bytes);
    buf_done(&chunk);
    return !rc && mem_is_over(x->env.account) ? exec_no_memory(x, "A transition table", err) : rc;
}

/* ---- foreign keys ---- */

static void copy_key(const struct after_source *source, const struct after_step *step,
                     const struct datum *row, struct datum *out)
{
    struct plan_list columns = step->key.plan->columns;
    for (uint32_t k = 0; k < columns.n; k++)
        out[k] = row[plan_list_get(&source->plan->plan, columns, k)];
}

/* Returns the foreign key that `step` enforces, prepared so that its next search sees all rows that
 * triggers and referential actions have written so far. */
static struct foreign_key *prepare_key(struct after_queue *queue, struct after_source *source,
                                       struct after_step *step)
{
    const struct trigger_host *host = queue->owner->env.triggers;
    uint32_t table_oid = source->plan_target->table_oid;
    step->key.target = source->target;
    step->key.queue = queue;
    step->key.rows_may_be_gone =
        host && host->writes[table_oid % TRIGGER_WRITE_COUNTS] != source->writes_seen;
    if (step->read_epoch != queue->epoch)
        step->key.searched = NULL;
    step->read_epoch = queue->epoch;
    return &step->key;
}

static int fire_key(struct after_queue *queue, const struct event *event, uint32_t index,
                    const struct trigger_call *call, struct err *err)
{
    struct after_source *source = event->source;
    struct after_step *step = &source->steps[index];
    struct foreign_key *key = prepare_key(queue, source, step);
    struct datum values[FOREIGN_COLUMNS_MAX];
    const struct datum *new_row = call->new_row;
    int rc;
    copy_key(source, step, key->plan->reverse ? call->old : new_row, values);
    if (event->states[index] == AFTER_STEP_ACTED || !key->plan->action) {
        rc = foreign_check(key, values, err);
    } else if (new_row && key->plan->action == 'c') {
        rc = key_moves_cascade(step->moves, event->offset, key, err);
    } else {
        struct datum new_values[FOREIGN_COLUMNS_MAX];
        if (new_row)
            copy_key(source, step, new_row, new_values);
        rc = foreign_enforce(key, values, new_row ? new_values : NULL, err);
    }
    queue->epoch += key->plan->action != 0;
    /* A referential action wrote this table, so the statement's privilege check did not cover it.
     * Remove the key values from the error if the user may not read the table. */
    const struct trigger_host *host = queue->owner->env.triggers;
    if (rc && source->context)
        host->hide_detail(host->ctx, source->plan_target->table_oid, err);
    return rc;
}

/* ---- batches ---- */

static bool may_batch_actions(struct firing *firing)
{
    struct after_queue *queue = firing->queue;
    const struct trigger_host *host = queue->owner->env.triggers;
    if (firing->is_order_known)
        return firing->may_batch_actions;
    uint32_t *tables = arena_array(&firing->arena, uint32_t, firing->root_count);
    for (uint32_t i = 0; i < firing->root_count; i++)
        tables[i] = queue->sources[i]->plan_target->table_oid;
    firing->is_order_known = true;
    firing->may_batch_actions = host->is_order_free(host->ctx, tables, firing->root_count);
    return firing->may_batch_actions;
}

/* Returns whether the session may be offered the ON UPDATE actions of `step` together. */
static bool may_batch_updates(const struct firing *firing, const struct event *events,
                              uint32_t count, const struct after_step *step)
{
    const struct after_source *source = events[0].source;
    if (firing->root_count != 1 || source != firing->queue->sources[0] ||
        (step->moves && !key_moves_are_independent(step->moves)))
        return false;
    for (uint32_t k = 0; k < source->step_count; k++)
        if (source->steps[k].trigger)
            return false;
    for (uint32_t i = 0; i < count; i++)
        if (events[i].source == source && (events[i].type & TRIGGER_EVENTS) != TRIGGER_UPDATE)
            return false;
    return true;
}

/* Counts the events of the written table events[0].source in which step `index` is in `state`. */
static uint32_t count_steps(const struct event *events, uint32_t count, uint32_t index,
                            uint8_t state)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < count; i++)
        n += events[i].source == events[0].source && events[i].states[index] == state;
    return n;
}

/* Returns the keys of the `n` events that count_steps has counted, and stores pointers to the
 * states of their step in `states`. */
static struct datum *collect_keys(struct event *events, uint32_t index, uint8_t state, uint32_t n,
                                  uint8_t **states, struct arena *arena)
{
    struct after_source *source = events[0].source;
    const struct after_step *step = &source->steps[index];
    const struct plan_foreign_key *plan = step->key.plan;
    struct datum *keys = arena_array(arena, struct datum, (size_t)n * plan->columns.n);
    for (uint32_t i = 0, k = 0; k < n; i++) {
        if (events[i].source != source || events[i].states[index] != state)
            continue;
        struct trigger_call call = decode_event(&events[i]);
        copy_key(source, step, plan->reverse ? call.old : call.new_row,
                 keys + (size_t)k * plan->columns.n);
        states[k++] = &events[i].states[index];
    }
    return keys;
}

/* Returns the updated keys of the `n` UPDATE events in which step `index` is pending. */
static struct datum *collect_new_keys(const struct event *events, uint32_t index, uint32_t n,
                                      struct arena *arena)
{
    const struct after_source *source = events[0].source;
    const struct after_step *step = &source->steps[index];
    size_t width = step->key.plan->columns.n;
    struct datum *keys = arena_array(arena, struct datum, n * width);
    for (uint32_t i = 0, k = 0; k < n; i++)
        if (events[i].source == source && events[i].states[index] == AFTER_STEP_PENDING)
            copy_key(source, step, decode_event(&events[i]).new_row, keys + k++ * width);
    return keys;
}

/* The checks of a window that foreign_lock_parents can make. */
struct parent_checks {
    struct buf batches; /* An array of struct foreign_batch. */
    /* Pointers to the step states of the keys of all batches, in the same order. */
    struct buf states;
};

/* Adds the pending checks of the written table events[0].source. */
static void add_parent_checks(struct firing *firing, struct event *events, uint32_t count,
                              struct parent_checks *checks)
{
    struct after_source *source = events[0].source;
    for (uint32_t k = 0; k < source->step_count; k++) {
        struct after_step *step = &source->steps[k];
        uint32_t n = step->key.plan ? count_steps(events, count, k, AFTER_STEP_PENDING) : 0;
        if (!n || !foreign_may_lock_parents(firing->queue->owner, source->plan, step->key.plan, n))
            continue;
        uint8_t **states = (uint8_t **)buf_extend(&checks->states, n * sizeof *states);
        struct foreign_batch batch = {
            .key = prepare_key(firing->queue, source, step),
            .values = collect_keys(events, k, AFTER_STEP_PENDING, n, states, &firing->arena),
            .count = n,
            .may_use_leases = firing->may_use_leases};
        buf_put(&checks->batches, &batch, sizeof batch);
    }
}

/* Opens the written tables of a window, locks the rows that its new rows reference, and marks the
 * checks that have found their row as done. Sets *is_blocked if a row may have to be waited for. */
static int lock_parents(struct firing *firing, struct event *events, uint32_t count,
                        bool *is_blocked, struct err *err)
{
    struct after_queue *queue = firing->queue;
    struct parent_checks checks = {0};
    int rc = 0;
    queue->window++;
    for (uint32_t i = 0; !rc && i < count; i++) {
        if (events[i].source->window == queue->window)
            continue;
        events[i].source->window = queue->window;
        rc = open_source(queue, events[i].source, err);
        if (!rc)
            add_parent_checks(firing, events + i, count - i, &checks);
    }
    struct foreign_batch *batches = (struct foreign_batch *)checks.batches.data;
    uint32_t n_batches = (uint32_t)(checks.batches.len / sizeof *batches);
    uint8_t **states = (uint8_t **)checks.states.data;
    if (!rc && n_batches)
        rc = foreign_lock_parents(queue->owner, batches, n_batches, &firing->arena, err);
    for (uint32_t b = 0; !rc && b < n_batches; b++)
        for (uint32_t i = 0; i < batches[b].count; i++, states++) {
            const uint8_t *result = batches[b].results[i];
            if (result && *result == KV_ROW_OK)
                **states = AFTER_STEP_DONE;
            *is_blocked |= result && *result == KV_ROW_SKIPPED;
        }
    buf_done(&checks.batches);
    buf_done(&checks.states);
    return rc;
}

/* Runs the referential action or the check of one foreign key for many queued events at once. The
 * key is step number `index` of the written table events[0].source. Only that table's events in
 * which the step is in `state` are included. */
static int batch_step(struct firing *firing, struct event *events, uint32_t count, uint32_t index,
                      uint8_t state, struct err *err)
{
    struct after_source *source = events[0].source;
    struct after_step *step = &source->steps[index];
    const struct plan_foreign_key *plan = step->key.plan;
    bool acts = plan->action && state == AFTER_STEP_PENDING;
    uint32_t n = count_steps(events, count, index, state);
    if (n < (acts ? OPTIMIZATION(foreign_key_action_rows) : OPTIMIZATION(foreign_key_check_rows)))
        return 0;
    bool updates = acts && may_batch_updates(firing, events, count, step), has_acted = false;
    if (acts && !updates && !may_batch_actions(firing))
        return 0;
    struct arena arena;
    arena_init(&arena, firing->arena.account);
    uint8_t **states = arena_array(&arena, uint8_t *, n);
    struct datum *keys = collect_keys(events, index, state, n, states, &arena);
    bool *passes = arena_array(&arena, bool, n);
    struct foreign_key *key = prepare_key(firing->queue, source, step);
    struct datum *new_keys = updates ? collect_new_keys(events, index, n, &arena) : NULL;
    int rc = acts ? foreign_act(key, keys, new_keys, n, &has_acted, err)
                  : foreign_check_batch(key, keys, n, passes, &arena, err);
    firing->queue->epoch += acts;
    for (uint32_t k = 0; k < n; k++) {
        if (has_acted)
            *states[k] = foreign_checks_action(key) ? AFTER_STEP_ACTED : AFTER_STEP_DONE;
        else if (passes[k])
            *states[k] = AFTER_STEP_DONE;
    }
    arena_done(&arena);
    return rc;
}

static int batch_window(struct firing *firing, struct event *events, uint32_t count,
                        struct err *err)
{
    struct after_queue *queue = firing->queue;
    queue->window++;
    for (uint32_t i = 0; i < count; i++) {
        struct after_source *source = events[i].source;
        if (source->window == queue->window)
            continue;
        source->window = queue->window;
        for (uint32_t k = 0; k < source->step_count; k++) {
            const struct plan_foreign_key *key = source->steps[k].key.plan;
            if (key && (batch_step(firing, events + i, count - i, k, AFTER_STEP_PENDING, err) ||
                        (key->action &&
                         batch_step(firing, events + i, count - i, k, AFTER_STEP_ACTED, err))))
                return err->code;
        }
    }
    return 0;
}

/* ---- firing ---- */

static int fire_event(const struct firing *firing, const struct event *event, struct err *err)
{
    struct after_queue *queue = firing->queue;
    struct after_source *source = event->source;
    if (!(event->type & TRIGGER_ROW) && event->group->statement_event != event->offset)
        return 0;
    for (uint32_t i = 0; i < source->step_count; i++) {
        const struct plan_trigger *trigger = source->steps[i].trigger;
        if (event->states[i] == AFTER_STEP_DONE)
            continue;
        bool has_tables = trigger && trigger->has_tables;
        if (bug_if(has_tables && !event->group, err) ||
            (has_tables && !event->group->is_closed &&
             close_group(queue, event->group, source, err)))
            return err->code;
        struct trigger_call call = decode_event(event);
        call.is_of_action = source->number >= firing->root_count;
        call.old_table = has_tables ? event->group->old_table : datum_null(PHYS_BYTES);
        call.new_table = has_tables ? event->group->new_table : datum_null(PHYS_BYTES);
        if (has_tables && record_log_size(&event->group->old_rest))
            call.old_rest = &event->group->old_rest;
        if (has_tables && record_log_size(&event->group->new_rest))
            call.new_rest = &event->group->new_rest;
        queue->epoch += trigger != NULL;
        if (trigger ? trigger_fire(source->target, trigger, &call, err)
                    : fire_key(queue, event, i, &call, err))
            return err->code;
    }
    return compute_check(1, err);
}

static int fire_window(struct firing *firing, struct event *events, uint32_t count, struct err *err)
{
    bool is_blocked = false;
    if (task_check(firing->queue->owner->env.task, err) ||
        lock_parents(firing, events, count, &is_blocked, err))
        return err->code;

    /* A batch would wait in the order of keys and groups, and hold the locks of later rows. */
    if (is_blocked && count > 1) {
        uint32_t half = count / 2;
        if (fire_window(firing, events, half, err))
            return err->code;
        return fire_window(firing, events + half, count - half, err);
    }

    int rc = batch_window(firing, events, count, err);
    for (uint32_t i = 0; !rc && i < count; i++)
        rc = fire_event(firing, &events[i], err);
    return rc;
}

/* Returns whether the events are the whole queue, and only check new references. `end` is the
 * offset after the last of them. */
static bool are_final_checks(const struct after_queue *queue, const struct event *events,
                             uint32_t count, uint64_t end)
{
    if (events[0].offset || end != record_log_size(&queue->log))
        return false;

    for (const struct event *event = events; event < events + count; event++) {
        for (uint32_t i = 0; i < event->source->step_count; i++) {
            const struct plan_foreign_key *key = event->source->steps[i].key.plan;
            bool is_plain_check = key && !key->reverse && !key->deferrable && !key->has_period;
            if (event->states[i] != AFTER_STEP_DONE && !is_plain_check)
                return false;
        }
    }
    return true;
}

static int fire_chunk(struct firing *firing, const struct buf *chunk, struct err *err)
{
    enum { EVENT_BYTES_MIN = RECORD_LOG_HEADER_BYTES + 3 };
    struct after_queue *queue = firing->queue;
    size_t capacity = chunk->len / EVENT_BYTES_MIN;
    capacity = capacity < BATCH_ROWS ? capacity : BATCH_ROWS;
    for (size_t at = 0; at < chunk->len;) {
        uint32_t count = 0;
        arena_reset(&firing->arena);
        struct event *events = arena_alloc(&firing->arena, capacity * sizeof *events);
        while (at < chunk->len && count < capacity)
            events[count++] = parse_event(queue, chunk, queue->fired_to, &at);
        firing->may_use_leases = kv_may_check_leased_keys(queue->owner->env.txn) &&
                                 are_final_checks(queue, events, count, queue->fired_to + at);
        if (fire_window(firing, events, count, err))
            return err->code;
    }
    queue->fired_to += chunk->len;
    return 0;
}

int after_queue_fire(struct exec *x, struct err *err)
{
    struct after_queue *queue = x->after.queue;
    x->after.has_succeeded = true;
    if (!queue || x->after.is_action)
        return 0;
    struct firing firing = {.queue = queue,
                            .root_count = queue->source_count,
                            .is_order_known = queue->has_new_rows || !x->env.triggers};
    struct buf chunk = {0};
    int rc = 0;
    arena_init(&firing.arena, x->env.account);
    while (!rc && queue->fired_to < record_log_size(&queue->log)) {
        rc = record_log_read(x->env.task, &queue->log, queue->fired_to,
                             record_log_size(&queue->log), &chunk, err);
        if (!rc)
            rc = fire_chunk(&firing, &chunk, err);
    }
    close_sources(queue);
    arena_done(&firing.arena);
    buf_done(&chunk);
    return rc;
}

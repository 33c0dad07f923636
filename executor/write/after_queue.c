/* after_queue.c: adds AFTER trigger and foreign key events to a statement's queue.
 * after_queue_int.h describes the structures. */
#include "executor/write/after_queue_int.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "executor/trigger_host.h"
#include "executor/write/trigger.h"
#include "executor/write/writers.h"

/* ---- the queue ---- */

static struct after_queue *get_queue(struct exec *x)
{
    if (x->after.queue)
        return x->after.queue;
    struct after_queue *queue = mem_zalloc(1, sizeof *queue);
    queue->owner = x;
    queue->log = (struct record_log){.account = x->env.account, .space = x->env.spill};
    arena_init(&queue->arena, x->env.account);
    intmap_init(&queue->source_by_target);
    intmap_init(&queue->open_groups);
    intmap_init(&queue->moves_by_key);
    x->after.queue = queue;
    x->after.statement = queue->statement_count = 1;
    return queue;
}

static void drop_moves(struct after_queue *queue)
{
    const struct after_move *moves = (const void *)queue->moves.data;
    for (size_t i = 0; i < queue->moves.len / sizeof *moves; i++) {
        batch_destroy(moves[i].old);
        batch_destroy(moves[i].new_rows);
    }
    buf_reset(&queue->moves);
}

/* Moves the event queue from the failed execution `before` to `x`, which continues the same
 * statement with a new plan. The failed input batch and all fired events have been rolled back, so
 * that batch's events are dropped and the earlier ones will fire again. */
static void take_over(struct exec *x, struct exec *before)
{
    struct after_queue *queue = before->after.queue;
    x->after = before->after;
    before->after.queue = NULL;
    queue->owner = x;
    queue->fired_to = 0;
    record_log_truncate(&queue->log, x->after.source_position);
    for (uint32_t i = 0; i < queue->source_count; i++) {
        queue->sources[i]->is_orphan |= queue->sources[i]->target != NULL;
        queue->sources[i]->target = NULL;
    }
    for (uint32_t i = queue->group_count; i-- > 0;) {
        struct after_group *group = queue->groups[i];
        /* If several groups have this key, the oldest is stored last and remains. */
        intmap_put(&queue->open_groups, group->key, group);
        group->is_closed = false;
        if (group->rows_to > x->after.source_position)
            group->rows_to = x->after.source_position;
        if (group->rows_from > group->rows_to)
            group->rows_from = group->rows_to;
        if (group->before_statement > 1)
            group->before_statement = 0;
    }
}

void after_queue_attach(struct exec *x)
{
    if (x->env.before && x->env.before->after.queue) {
        take_over(x, x->env.before);
    } else if (x->env.triggers && x->env.triggers->action_queue) {
        struct after_queue *queue = x->after.queue = x->env.triggers->action_queue;
        x->after.is_action = true;
        x->after.statement = ++queue->statement_count;
        x->after.start = record_log_size(&queue->log);
    }
}

/* Removes the events that the failed referential action `x` has queued. The action may be retried,
 * and then queues its events and fires its BEFORE triggers again. */
static void take_back(struct after_queue *queue, const struct exec *x)
{
    record_log_truncate(&queue->log, x->after.start);
    for (uint32_t i = 0; i < queue->group_count; i++) {
        struct after_group *group = queue->groups[i];
        if (group->rows_to > x->after.start)
            group->rows_to = x->after.start;
        if (group->before_statement == x->after.statement)
            group->before_statement = 0;
    }
}

void after_queue_detach(struct exec *x)
{
    struct after_queue *queue = x->after.queue;
    if (!queue)
        return;
    drop_moves(queue);
    if (x->after.is_action && !x->after.has_succeeded)
        take_back(queue, x);
    if (x->after.is_action)
        return;
    buf_done(&queue->moves);
    for (uint32_t i = 0; i < queue->source_count; i++)
        exec_plan_unref(queue->sources[i]->plan);
    for (size_t i = 0; i < queue->moves_by_key.entry_count; i++)
        key_moves_destroy(queue->moves_by_key.entries[i].value);
    intmap_done(&queue->moves_by_key);
    for (uint32_t i = 0; i < queue->group_count; i++) {
        record_log_done(x->env.task, &queue->groups[i]->old_rest);
        record_log_done(x->env.task, &queue->groups[i]->new_rest);
    }
    record_log_done(x->env.task, &queue->log);
    intmap_done(&queue->source_by_target);
    intmap_done(&queue->open_groups);
    arena_done(&queue->arena);
    free(queue);
}

uint64_t after_queue_position(const struct exec *x)
{
    return x->after.queue ? record_log_size(&x->after.queue->log) : 0;
}

/* Returns the pointer array `items`, or a larger copy of it, with room for one more pointer. */
static void *grow_list(struct arena *arena, void *items, uint32_t count, uint32_t *capacity)
{
    if (count < *capacity)
        return items;
    *capacity = count ? count * 2 : 4;
    void *larger = arena_alloc(arena, *capacity * sizeof(void *));
    return count ? memcpy(larger, items, count * sizeof(void *)) : larger;
}

/* ---- the written tables from which events come (struct after_source) ---- */

static void add_trigger_steps(struct after_source *source, enum plan_trigger_rank rank)
{
    const struct plan *bytes = &source->plan->plan;
    struct plan_list triggers = source->plan_target->triggers;
    for (uint32_t i = 0; i < triggers.n; i++) {
        const struct plan_trigger *trigger =
            plan_at(bytes, plan_list_get(bytes, triggers, i), struct plan_trigger);
        if (trigger->rank == rank && !(trigger->type & TRIGGER_BEFORE))
            source->steps[source->step_count++] =
                (struct after_step){.trigger = trigger, .trigger_index = i};
    }
}

static void add_key_steps(struct after_source *source, bool reverse)
{
    const struct plan *bytes = &source->plan->plan;
    struct plan_list keys = source->plan_target->foreign_keys;
    for (uint32_t i = 0; i < keys.n; i++) {
        const struct plan_foreign_key *key =
            plan_at(bytes, plan_list_get(bytes, keys, i), struct plan_foreign_key);
        if (key->reverse == reverse)
            source->steps[source->step_count++] = (struct after_step){.key.plan = key};
    }
}

/* Chooses the columns that the table's queued events must store. Triggers need whole rows, whereas
 * foreign keys need only their own columns. */
static void choose_columns(struct after_source *source, uint32_t stored_width, struct arena *arena)
{
    bool *is_used = arena_array(arena, bool, source->width + 1), uses_all = false;
    for (uint32_t i = 0; i < source->step_count; i++) {
        const struct plan_trigger *trigger = source->steps[i].trigger;
        const struct plan_foreign_key *key = source->steps[i].key.plan;
        uses_all |= trigger && (trigger->has_tables || (trigger->type & TRIGGER_ROW));
        for (uint32_t k = 0; !trigger && k < key->columns.n; k++)
            is_used[plan_list_get(&source->plan->plan, key->columns, k)] = true;
    }
    source->columns = arena_array(arena, uint32_t, stored_width + 1);
    for (uint32_t c = 0; c < source->width; c++)
        if (uses_all || is_used[c])
            source->columns[source->column_count++] = c;

    /* The writer is OLD.xmin, and a row ID is the key of OLD. */
    uint32_t first_hidden = source->width + source->plan_target->has_stamps;
    for (uint32_t c = first_hidden; uses_all && c < stored_width; c++)
        source->columns[source->column_count++] = c;
}

static struct after_source describe_source(struct after_queue *queue, const struct target *t)
{
    const struct trigger_host *host = t->x->env.triggers;
    struct after_source source = {
        .number = queue->source_count,
        .plan = exec_plan_ref(t->x->plan),
        .plan_target = t->plan,
        .width = t->plan->width,
        .writes_seen = host ? host->writes[t->plan->table_oid % TRIGGER_WRITE_COUNTS] : 0};
    source.steps = arena_array(&queue->arena, struct after_step,
                               t->plan->triggers.n + t->plan->foreign_keys.n + 1);
    add_trigger_steps(&source, PLAN_TRIGGER_FIRST);
    add_key_steps(&source, true);
    add_trigger_steps(&source, PLAN_TRIGGER_BETWEEN);
    add_key_steps(&source, false);
    add_trigger_steps(&source, PLAN_TRIGGER_LAST);
    choose_columns(&source, t->n_indexes ? t->n_row : source.width, &queue->arena);
    source.old = arena_array(&queue->arena, struct datum, 2 * t->n_row + 1);
    source.new_row = source.old + t->n_row;
    return source;
}

static bool has_same_events(const struct after_source *a, const struct after_source *b)
{
    bool is_same = a->plan_target->table_oid == b->plan_target->table_oid &&
                   a->step_count == b->step_count && a->column_count == b->column_count &&
                   !memcmp(a->columns, b->columns, a->column_count * sizeof *a->columns);
    for (uint32_t i = 0; is_same && i < a->step_count; i++) {
        const struct after_step *x = &a->steps[i], *y = &b->steps[i];
        is_same = x->trigger ? y->trigger && x->trigger->oid == y->trigger->oid
                             : !y->trigger && x->key.plan->oid == y->key.plan->oid;
    }
    return is_same;
}

/* Handles a COPY that continues with a new plan. If the old plan queued events for the same table,
 * triggers and keys as `fresh`, replaces their after_source by `fresh`, so that they fire with the
 * new plan, and returns it. Otherwise returns NULL. */
static struct after_source *replace_orphan(struct after_queue *queue,
                                           const struct after_source *fresh)
{
    for (uint32_t i = 0; i < queue->source_count; i++) {
        struct after_source *orphan = queue->sources[i];
        if (!orphan->is_orphan || !has_same_events(orphan, fresh))
            continue;
        intmap_remove(&queue->source_by_target, (uintptr_t)orphan->plan_target);
        exec_plan_unref(orphan->plan);
        *orphan = *fresh;
        orphan->number = i;
        return orphan;
    }
    return NULL;
}

static struct after_source *get_source(struct target *t)
{
    if (t->after_source)
        return t->after_source;
    struct after_queue *queue = get_queue(t->x);
    struct after_source *source = intmap_get(&queue->source_by_target, (uintptr_t)t->plan);
    if (!source) {
        struct after_source fresh = describe_source(queue, t);
        source = t->x->env.source ? replace_orphan(queue, &fresh) : NULL;
        if (!source) {
            source = arena_memdup(&queue->arena, &fresh, sizeof fresh);
            queue->sources = grow_list(&queue->arena, (void *)queue->sources, queue->source_count,
                                       &queue->source_capacity);
            queue->sources[queue->source_count++] = source;
        }
        intmap_put(&queue->source_by_target, (uintptr_t)t->plan, source);
    }
    if (t->x == queue->owner)
        source->target = t;
    return t->after_source = source;
}

/* ---- state shared for one table and operation (struct after_group) ---- */

static struct after_group *get_group(struct target *t, uint32_t event)
{
    struct after_queue *queue = get_queue(t->x);
    /* An inheritance parent appears as two targets: one that writes its own rows, and one without
     * physical tables (n_indexes is 0) for the statement as a whole. They share the group, and the
     * second supplies all rows of the transition tables. */
    uint64_t key = (uint64_t)t->plan->table_oid << 32 | event;
    struct after_group *group = intmap_get(&queue->open_groups, key);
    if (group && !group->is_closed)
        return group;
    group = arena_new(&queue->arena, struct after_group);
    queue->groups =
        grow_list(&queue->arena, (void *)queue->groups, queue->group_count, &queue->group_capacity);
    queue->groups[queue->group_count++] = group;
    group->key = key;
    group->number = queue->group_count;
    group->rows_from = group->rows_to = t->x->after.start;
    intmap_put(&queue->open_groups, key, group);
    return group;
}

bool after_queue_claim_before(struct target *t, uint32_t event)
{
    struct after_group *group = get_group(t, event);
    if (group->before_statement)
        return false;
    group->before_statement = t->x->after.statement;
    return true;
}

/* ---- events ---- */

static void put_values(struct record_log *log, const struct after_source *source,
                       const struct batch *rows, uint32_t row)
{
    for (uint32_t i = 0; rows && i < source->column_count; i++) {
        struct datum value = vec_datum(&rows->cols[source->columns[i]], row);
        record_log_put_value(log, &value);
    }
}

/* An event while it is being added. The batches are NULL where the event has no such row. */
struct new_event {
    struct target *t;
    struct after_source *source;
    struct after_group *group;
    uint32_t type;
    /* True if the event is for a row that moved to another partition. Only foreign keys to the
     * partitioned table handle such an event. */
    bool is_move;
    const struct batch *old, *new_rows;
    uint32_t row;
    uint8_t *states;
};

/* Decides which of the table's triggers and foreign keys must run for the event, and records that
 * in event->states. WHEN conditions are evaluated now, as in PostgreSQL. */
static int choose_steps(struct new_event *event, bool *has_any, struct err *err)
{
    struct target *t = event->t;
    const struct trigger_host *host = t->x->env.triggers;
    bool has_keys = (event->type & TRIGGER_ROW) && !(host && host->is_replica);
    *has_any = false;
    for (uint32_t i = 0; i < event->source->step_count; i++) {
        const struct after_step *step = &event->source->steps[i];
        bool is_needed = false;
        if (!step->trigger && has_keys && step->key.plan->follows_move == event->is_move)
            is_needed =
                foreign_is_affected(t, step->key.plan, event->old, event->new_rows, event->row);
        bool only_collects = step->trigger && step->trigger->has_tables && !t->n_indexes &&
                             (event->type & TRIGGER_ROW);
        if (step->trigger && !event->is_move && !only_collects &&
            trigger_applies(t, step->trigger_index, event->type, event->old, event->new_rows,
                            event->row, &is_needed, err))
            return err->code;
        event->states[i] = is_needed ? AFTER_STEP_PENDING : AFTER_STEP_DONE;
        *has_any |= is_needed;
    }
    return 0;
}

static void add_moves(const struct new_event *event, uint64_t offset)
{
    struct exec *x = event->t->x;
    for (uint32_t i = 0; i < event->source->step_count; i++) {
        struct after_step *step = &event->source->steps[i];
        if (step->trigger || step->key.plan->action != 'c' || !event->states[i])
            continue;
        struct after_queue *queue = x->after.queue;
        step->moves = intmap_get(&queue->moves_by_key, step->key.plan->oid);
        if (!step->moves) {
            step->moves = key_moves_create(step->key.plan->columns.n, queue->arena.account);
            intmap_put(&queue->moves_by_key, step->key.plan->oid, step->moves);
        }
        uint32_t types[FOREIGN_COLUMNS_MAX];
        struct datum key[FOREIGN_COLUMNS_MAX], new_key[FOREIGN_COLUMNS_MAX];
        for (uint32_t k = 0; k < step->key.plan->columns.n; k++) {
            uint32_t c = plan_list_get(&x->plan->plan, step->key.plan->columns, k);
            types[k] = event->t->cols[c]->type_oid;
            key[k] = vec_datum(&event->old->cols[c], event->row);
            new_key[k] = vec_datum(&event->new_rows->cols[c], event->row);
        }
        key_moves_add(step->moves, x->after.statement, offset, types, key, new_key);
    }
}

static int append_event(const struct new_event *event, struct err *err)
{
    struct exec *x = event->t->x;
    struct record_log *log = &x->after.queue->log;
    uint64_t offset = record_log_begin(log);
    buf_put_varint(&log->tail, event->source->number);
    buf_put_u8(&log->tail, (uint8_t)event->type);
    buf_put_varint(&log->tail, event->group ? event->group->number : 0);
    buf_put(&log->tail, event->states, event->source->step_count);
    put_values(log, event->source, event->old, event->row);
    put_values(log, event->source, event->new_rows, event->row);
    if (event->old && event->new_rows)
        add_moves(event, offset);
    x->after.queue->has_new_rows |= event->new_rows != NULL;
    return record_log_end(x->env.task, log, offset, err);
}

static int add_rows(struct target *t, const struct batch *old, const struct batch *new_rows,
                    bool is_move, struct err *err)
{
    uint32_t operation = !old ? TRIGGER_INSERT : new_rows ? TRIGGER_UPDATE : TRIGGER_DELETE;
    /* A row that moves to another partition is an UPDATE in the transition tables. */
    uint32_t captured = t->plan->gathers_moves ? TRIGGER_UPDATE : operation;
    bool captures = !is_move && triggers_capture(t, captured);
    if (!captures && !t->plan->foreign_keys.n && !triggers_follow_rows(t))
        return 0;
    const struct batch *rows = new_rows ? new_rows : old;
    struct new_event event = {.t = t,
                              .source = get_source(t),
                              .group = captures ? get_group(t, captured) : NULL,
                              .type = operation | TRIGGER_ROW,
                              .is_move = is_move,
                              .old = old,
                              .new_rows = new_rows};
    event.states = arena_alloc(rows->arena, event.source->step_count + 1);
    for (uint32_t i = 0; i < batch_count(rows); i++) {
        bool has_steps;
        event.row = batch_row(rows, i);
        if (choose_steps(&event, &has_steps, err) ||
            ((has_steps || captures) && append_event(&event, err)) || compute_check(1, err))
            return err->code;
    }
    if (captures)
        event.group->rows_to = after_queue_position(t->x);
    return mem_is_over(t->x->env.account) ? exec_no_memory(t->x, "The trigger queue", err) : 0;
}

/* Rearranges the columns of `rows`, which belong to a partition or child table, into those of the
 * parent table that the statement names. Returns `out`, or NULL if `rows` is NULL. */
static const struct batch *map_to_parent(const struct target *t, const struct batch *rows,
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

static int add_to_parent(struct target *t, const struct batch *old, const struct batch *new_rows,
                         struct err *err)
{
    struct target *parent = t->plan->has_whole ? *writers_whole(t->x) : NULL;
    struct batch views[2];
    if (!parent)
        return 0;
    return add_rows(parent, map_to_parent(t, old, &views[0]), map_to_parent(t, new_rows, &views[1]),
                    false, err);
}

int after_queue_add_rows(struct target *t, const struct batch *old, const struct batch *new_rows,
                         struct err *err)
{
    return add_to_parent(t, old, new_rows, err) ? err->code
                                                : add_rows(t, old, new_rows, false, err);
}

int after_queue_add_moved(struct target *t, const struct batch *old, const struct batch *new_rows,
                          struct err *err)
{
    /* The new rows share the columns of the old ones, so both are copied. */
    struct after_move move = {t, batch_slice(t->x, old, 0, batch_count(old)),
                              batch_slice(t->x, new_rows, 0, batch_count(new_rows))};
    buf_put(&get_queue(t->x)->moves, &move, sizeof move);
    return after_queue_add_rows(t, old, NULL, err);
}

int after_queue_finish_moves(struct exec *x, struct err *err)
{
    struct after_queue *queue = x->after.queue;
    if (!queue)
        return 0;
    const struct after_move *moves = (const void *)queue->moves.data;
    int rc = 0;
    for (size_t i = 0; !rc && i < queue->moves.len / sizeof *moves; i++)
        rc = add_rows(moves[i].target, moves[i].old, moves[i].new_rows, true, err);
    drop_moves(queue);
    return rc;
}

int after_queue_add_statement(struct target *t, struct err *err)
{
    static const uint32_t operations[] = {TRIGGER_DELETE, TRIGGER_UPDATE, TRIGGER_INSERT};
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
        if (!triggers_follow_statement(t, operations[i]))
            continue;
        struct new_event event = {.t = t,
                                  .source = get_source(t),
                                  .group = get_group(t, operations[i]),
                                  .type = operations[i]};
        uint8_t *states = event.states = mem_alloc(event.source->step_count);
        bool has_steps;
        int rc = choose_steps(&event, &has_steps, err);
        event.group->statement_event = after_queue_position(t->x);
        if (!rc)
            rc = append_event(&event, err);
        free(states);
        if (rc)
            return rc;
    }
    return 0;
}

/* deferred_references.c: queues the references of deferred foreign keys, and reads them back. */
#include "server/query/constraint/deferred_references.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "executor/record_log.h"
#include "server/query/constraint/deferred_events.h"
#include "server/query/constraint/foreign.h"
#include "server/query/constraint/reference_check.h"
#include "storage/kv_savepoint.h"

struct deferred_references {
    struct record_log log;
    struct intmap latest; /* Maps the OID of a constraint to its latest struct reference_event. */
};

struct reference_event {
    struct deferred_event event;
    struct reference common; /* What its references have in common, which is all but the values. */
    uint64_t from, to;       /* The range of the log that contains them. */
};

/* ---- firing ---- */

/* The distinct references that are checked together. */
struct window {
    struct intmap events;  /* The firing events by their numbers. */
    struct hashmap seen;   /* The records of `references`, without their sequence numbers. */
    struct buf references; /* An array of struct reference. */
    struct arena arena;
    size_t size_bytes;
};

static void add_record(struct session *s, struct window *w, struct buf_reader record)
{
    uint32_t seq = buf_take_le32(&record);
    const uint8_t *bytes = record.at;
    size_t size = buf_reader_left(&record);
    struct reference_event *event = intmap_get(&w->events, buf_take_varint(&record));
    if (!event || deferred_events_is_void(s, seq) || hashmap_get(&w->seen, bytes, size))
        return;

    const uint8_t *copy = arena_memdup(&w->arena, bytes, size);
    hashmap_put(&w->seen, copy, size, event);
    w->size_bytes += size;

    struct reference reference = event->common;
    struct datum *values = arena_array(&w->arena, struct datum, reference.column_count);
    record = buf_reader_of(copy + (record.at - bytes), buf_reader_left(&record));
    for (uint32_t i = 0; i < reference.column_count; i++)
        values[i] = record_log_take_value(&record);
    reference.values = values;
    buf_put(&w->references, &reference, sizeof reference);
}

static int check_window(struct task *task, struct session *s, struct window *w,
                        bool ends_transaction, struct err *err)
{
    struct reference *references = (struct reference *)w->references.data;
    int rc = reference_check_deferred(task, s, references, (uint32_t)w->seen.count,
                                      ends_transaction, err);
    hashmap_clear(&w->seen);
    buf_reset(&w->references);
    arena_reset(&w->arena);
    w->size_bytes = 0;
    return rc;
}

static int add_chunk(struct task *task, struct session *s, struct window *w,
                     const struct buf *chunk, struct err *err)
{
    for (struct buf_reader in = buf_reader_of(chunk->data, chunk->len); buf_reader_left(&in);) {
        uint32_t size = buf_take_le32(&in);
        add_record(s, w, buf_reader_of(buf_take(&in, size), size));
        task_tick(task, 1);

        bool is_full = w->seen.count == BATCH_ROWS ||
                       (int64_t)w->size_bytes >= OPTIMIZATION(after_event_bytes);
        if (is_full && check_window(task, s, w, false, err))
            return err->code;
    }
    return task_check(task, err);
}

static bool is_deferred(struct session *s, const struct deferred_event *event)
{
    const struct reference *common = &((const struct reference_event *)event)->common;
    const struct cat_constraint *key = foreign_find(s, common->child_oid, common->constraint_oid);
    return key && constraint_is_deferred(s, key->oid, key->initially_deferred);
}

static int fire(struct task *task, struct session *s, struct deferred_event *const *events,
                uint32_t count, struct err *err)
{
    struct window w = {0};
    intmap_init(&w.events);
    hashmap_init(&w.seen);
    arena_init(&w.arena, &s->account);

    uint64_t from = UINT64_MAX, to = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct reference_event *e = (struct reference_event *)events[i];
        if (!foreign_find(s, e->common.child_oid, e->common.constraint_oid))
            continue;
        intmap_put(&w.events, e->event.number, e);
        from = e->from < from ? e->from : from;
        to = e->to > to ? e->to : to;
    }

    struct buf chunk = {0};
    int rc = 0;
    for (; !rc && from < to; from += chunk.len) {
        rc = record_log_read(task, &s->references->log, from, to, &chunk, err);
        rc = rc ? rc : add_chunk(task, s, &w, &chunk, err);
    }

    /* Only the end of a transaction takes an event from the queue while it is still deferred. */
    bool ends_transaction = is_deferred(s, events[0]) && !deferred_events_first(s);
    if (!rc && w.seen.count)
        rc = check_window(task, s, &w, ends_transaction, err);

    buf_done(&chunk);
    buf_done(&w.references);
    arena_done(&w.arena);
    hashmap_done(&w.seen);
    intmap_done(&w.events);
    return rc;
}

static const struct deferred_kind reference_kind = {DEFERRED_EVENTS_AT_ONCE_MAX, is_deferred, fire};

int deferred_references_check(struct task *task, struct session *s, uint32_t constraint_oid,
                              struct err *err)
{
    for (struct deferred_event *e = deferred_events_first(s); e; e = e->next) {
        bool is_wanted = e->kind == &reference_kind &&
                         ((struct reference_event *)e)->common.constraint_oid == constraint_oid;
        if (is_wanted && fire(task, s, &e, 1, err))
            return err->code;
    }
    return 0;
}

/* ---- queuing ---- */

/* Finds or queues the event to which a new reference belongs. */
static int choose_event(struct session *s, const struct reference *reference,
                        struct reference_event **out, struct err *err)
{
    size_t types_size = reference->column_count * sizeof *reference->types;
    struct reference_event *latest = intmap_get(&s->references->latest, reference->constraint_oid);
    bool has_same_types = latest && memcmp(latest->common.types, reference->types, types_size) == 0;
    if (has_same_types && deferred_events_may_extend(s, &latest->event)) {
        *out = latest;
        return 0;
    }

    struct reference_event *e = *out = arena_new(&s->txn.arena, struct reference_event);
    e->common = *reference;
    e->common.values = NULL;
    e->common.types = has_same_types ? latest->common.types
                                     : arena_memdup(&s->txn.arena, reference->types, types_size);
    e->from = e->to = record_log_size(&s->references->log);
    intmap_put(&s->references->latest, reference->constraint_oid, e);
    return deferred_events_add(s, &e->event, &reference_kind, err);
}

int deferred_references_add(struct task *task, struct session *s, const struct reference *reference,
                            struct err *err)
{
    if (!s->references) {
        s->references = arena_new(&s->txn.arena, struct deferred_references);
        s->references->log = (struct record_log){.account = &s->account, .space = session_spill(s)};
        intmap_init(&s->references->latest);
    }
    struct reference_event *e;
    if (choose_event(s, reference, &e, err))
        return err->code;

    struct record_log *log = &s->references->log;
    uint64_t offset = record_log_begin(log);
    buf_put_le32(&log->tail, kv_txn_seq(session_kv(s)));
    buf_put_varint(&log->tail, e->event.number);
    for (uint32_t i = 0; i < reference->column_count; i++)
        record_log_put_value(log, &reference->values[i]);

    int rc = record_log_end(task, log, offset, err);
    if (rc)
        record_log_truncate(log, offset);
    e->to = record_log_size(log);
    return rc;
}

void deferred_references_end(struct task *task, struct session *s)
{
    if (!s->references)
        return;
    task_mask(task);
    record_log_done(task, &s->references->log);
    task_unmask(task);
    intmap_done(&s->references->latest);
    s->references = NULL;
}

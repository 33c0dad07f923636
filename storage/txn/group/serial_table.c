/* serial_table.c: conflict detection for SERIALIZABLE transactions at a group's leader. */
#include "storage/txn/group/serial_table.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem_budget.h"

enum {
    /* This many ended transactions are kept although all snapshots see them. Forgetting one raises
     * the table's `floor`, below which conflicts must be assumed, so keeping a few makes false
     * conflicts rare. */
    SEEN_KEPT = 32,
    /* serial_is_doomed skips its early check beyond this many transactions or key ranges. */
    EARLY_TXNS = 64,
    EARLY_RANGES = 64,
    STORAGE_FLOORS_MAX = 1024,
};
/* The position in the serial order of a writing transaction that has not begun its commit-time
 * certification. It comes after all others. */
#define STILL_RUNNING (SERIAL_NEVER - 1)

struct storage_floor {
    storage_id storage;
    hlc_time floor;
};

static hlc_time earlier(hlc_time a, hlc_time b)
{
    return a < b ? a : b;
}

static hlc_time later(hlc_time a, hlc_time b)
{
    return a > b ? a : b;
}

static struct serial_txn *txn_at(const struct list *list, const struct list_node *node)
{
    return node == &list->head ? NULL : container_of(node, struct serial_txn, link);
}

static struct serial_txn *last_ended(const struct serial_table *table)
{
    return txn_at(&table->ended, table->ended.head.prev);
}

static struct serial_txn *ended_before(const struct serial_table *table, const struct serial_txn *t)
{
    return txn_at(&table->ended, t->link.prev);
}

static size_t txn_size_bytes(const struct serial_txn *txn)
{
    return sizeof *txn + span_set_bytes(&txn->reads) + span_set_bytes(&txn->writes);
}

static void destroy(struct serial_txn *txn)
{
    list_remove(&txn->link);
    span_set_done(&txn->reads);
    span_set_done(&txn->writes);
    buf_done(&txn->moves);
    mem_budget_free(BUDGET_CONFLICTS, txn);
}

void serial_table_init(struct serial_table *table)
{
    *table = (struct serial_table){0};
    hashmap_init(&table->txns);
    list_init(&table->open);
    list_init(&table->ended);
}

void serial_table_clear(struct serial_table *table)
{
    list_splice_back(&table->ended, &table->open);
    list_each_safe(struct serial_txn, txn, &table->ended, link) destroy(txn);
    hashmap_done(&table->txns);
    buf_done(&table->storage_floors);
    serial_table_init(table);
}

void serial_table_raise(struct serial_table *table, hlc_time floor)
{
    table->floor = later(table->floor, floor);
}

/* Moves the oldest floors of single tables, up to `until`, into the common floor. */
static void merge_floors(struct serial_table *table, hlc_time until)
{
    struct storage_floor *floors = (struct storage_floor *)table->storage_floors.data;
    size_t count = table->storage_floors.len / sizeof *floors, merged = 0;
    for (; merged < count && floors[merged].floor <= until; merged++)
        serial_table_raise(table, floors[merged].floor);
    if (!merged)
        return;

    table->storage_floors.len -= merged * sizeof *floors;
    memmove(floors, floors + merged, table->storage_floors.len);
}

void serial_table_raise_for(struct serial_table *table, storage_id storage, hlc_time floor)
{
    const struct storage_floor *oldest = (const struct storage_floor *)table->storage_floors.data;
    if (table->storage_floors.len == STORAGE_FLOORS_MAX * sizeof *oldest)
        merge_floors(table, oldest->floor);
    buf_put(&table->storage_floors, &(struct storage_floor){storage, floor}, sizeof *oldest);
}

hlc_time serial_table_floor(const struct serial_table *table, const struct serial_txn *txn)
{
    const struct storage_floor *floors = (const struct storage_floor *)table->storage_floors.data;
    const struct kv_span all = {0};
    hlc_time floor = table->floor;
    for (size_t i = 0; i < table->storage_floors.len / sizeof *floors; i++) {
        bool applies = !txn || span_set_has(&txn->reads, floors[i].storage, &all) ||
                       span_set_has(&txn->writes, floors[i].storage, &all);
        if (applies)
            floor = later(floor, floors[i].floor);
    }
    return floor;
}

struct serial_txn *serial_find(const struct serial_table *table, const struct kv_txn_id *id)
{
    return hashmap_get(&table->txns, id, sizeof *id);
}

struct serial_txn *serial_enroll(struct serial_table *table, const struct kv_txn_id *id,
                                 bool read_only, hlc_time now, hlc_time snapshot)
{
    struct serial_txn *txn = serial_find(table, id);
    if (!txn) {
        txn = mem_budget_zalloc(BUDGET_CONFLICTS, 1, sizeof *txn);
        *txn = (struct serial_txn){.id = *id, .ticket = now, .since = earlier(now, snapshot)};
        txn->safe_snapshot = snapshot < table->safe_snapshot ? table->safe_snapshot : 0;
        hashmap_put(&table->txns, &txn->id, sizeof txn->id, txn);
        struct list_node *before = table->open.head.prev;
        while (before != &table->open.head && txn_at(&table->open, before)->since > txn->since)
            before = before->prev;
        list_insert_before(before->next, &txn->link);
    }
    if (txn->phase == SERIAL_ENROLLED) {
        txn->read_only = read_only;
        txn->snapshot = snapshot;
    }
    return txn;
}

void serial_table_append(struct serial_table *table, const struct serial_txn *take_txn)
{
    struct serial_txn *txn = mem_budget_zalloc(BUDGET_CONFLICTS, 1, sizeof *txn);
    *txn = *take_txn;
    if (txn->phase == SERIAL_ENDED) {
        list_push_back(&table->ended, &txn->link);
        table->n_ended++;
        table->ended_bytes += txn_size_bytes(txn);
        return;
    }
    list_push_back(&table->open, &txn->link);
    hashmap_put(&table->txns, &txn->id, sizeof txn->id, txn);
    table->n_applied += txn->end != 0;
}

void serial_roll_back(struct serial_table *table, const struct kv_txn_id *id, uint32_t since)
{
    struct serial_txn *txn = serial_find(table, id);
    if (txn && txn->phase == SERIAL_ENROLLED)
        span_set_remove_since(&txn->writes, since);
}

/* ---- certification ---- */

struct overlap {
    bool reads_other; /* Whether the transaction read keys that the other one wrote. */
    bool read_by_other, both_write, any;
};

static struct overlap find_overlap(const struct serial_txn *txn, const struct serial_txn *other)
{
    struct overlap m = {span_sets_overlap(&txn->reads, &other->writes),
                        span_sets_overlap(&txn->writes, &other->reads),
                        span_sets_overlap(&txn->writes, &other->writes), false};
    m.any = m.reads_other || m.read_by_other || m.both_write;
    return m;
}

static hlc_time place_of(const struct serial_txn *txn)
{
    if (txn->read_only)
        return earlier(txn->snapshot, STILL_RUNNING);
    return txn->phase == SERIAL_ENROLLED ? STILL_RUNNING : txn->stamp;
}

/* Adds the conflicts of `txn` with running transactions to *edges. Of two transactions with
 * overlapping predicate locks, the one with the smaller certification timestamp (`stamp`) must be
 * certified and end first (transactions.md, V4). Returns SERIAL_WAIT or SERIAL_AGAIN to enforce
 * that order. */
static enum serial_verdict check_open_txns(const struct serial_table *table,
                                           const struct serial_txn *txn, struct serial_edges *edges)
{
    enum serial_verdict verdict = SERIAL_DONE;
    list_each(struct serial_txn, other, &table->open, link)
    {
        struct overlap m = other == txn ? (struct overlap){0} : find_overlap(txn, other);
        if (m.read_by_other)
            edges->in = later(edges->in, place_of(other));
        if (m.reads_other && txn->phase == SERIAL_ENROLLED && other->end > txn->snapshot)
            edges->out = earlier(edges->out, other->stamp);
        if (!m.any || txn->phase != SERIAL_STAMPED || other->phase != SERIAL_STAMPED)
            continue;
        if (other->stamp >= txn->stamp && other->judged)
            return SERIAL_AGAIN;
        if (other->stamp < txn->stamp && !other->read_only)
            verdict = SERIAL_WAIT;
    }
    return verdict;
}

static enum serial_verdict check_ended_txns(const struct serial_table *table,
                                            const struct serial_txn *txn,
                                            struct serial_edges *edges)
{
    const struct serial_txn *other = last_ended(table);
    for (; other && other->end > txn->snapshot; other = ended_before(table, other)) {
        struct overlap m = find_overlap(txn, other);
        if (m.any && txn->phase == SERIAL_STAMPED && other->stamp >= txn->stamp)
            return SERIAL_AGAIN;
        if (m.read_by_other || m.both_write)
            edges->in = later(edges->in, other->place);
        if (!m.reads_other)
            continue;
        edges->out = earlier(edges->out, other->first_stamp);
        edges->ahead = earlier(edges->ahead, other->out);
        if (other->vague)
            edges->in = later(edges->in, earlier(other->place, txn->snapshot));
    }
    /* Transactions that committed before the snapshot also come before `txn` in the serial order.
     * They matter if the snapshot was taken between some transaction's certification and its
     * commit. */
    for (uint32_t n = 0; other && other->end > edges->in; other = ended_before(table, other))
        if (++n > SEEN_KEPT)
            edges->in = other->end;
        else if (find_overlap(txn, other).any)
            edges->in = later(edges->in, other->place);
    return SERIAL_DONE;
}

static enum serial_verdict find_edges(const struct serial_table *table,
                                      const struct serial_txn *txn, struct serial_edges *edges)
{
    *edges = SERIAL_NO_EDGES;
    edges->in = later(serial_table_floor(table, txn), txn->writes.n ? txn->safe_snapshot : 0);
    if (txn->n_copies)
        serial_edges_add(edges, &txn->copy_edges);
    enum serial_verdict verdict = check_open_txns(table, txn, edges);
    return verdict == SERIAL_DONE ? check_ended_txns(table, txn, edges) : verdict;
}

void serial_edges_add(struct serial_edges *to, const struct serial_edges *edges)
{
    to->in = later(to->in, edges->in);
    to->out = earlier(to->out, edges->out);
    to->ahead = earlier(to->ahead, edges->ahead);
}

bool serial_edges_are_dangerous(const struct serial_edges *edges, hlc_time snapshot, bool read_only)
{
    hlc_time place = read_only ? snapshot : STILL_RUNNING;
    return edges->out <= earlier(edges->in, place) || edges->ahead <= place;
}

bool serial_is_doomed(const struct serial_table *table, const struct serial_txn *txn)
{
    struct serial_edges edges;
    bool precedes = false;
    uint32_t n = 0;
    if (txn->phase != SERIAL_ENROLLED || txn->reads.n + txn->writes.n > EARLY_RANGES)
        return false;
    for (const struct serial_txn *other = last_ended(table); other && other->end > txn->snapshot;
         other = ended_before(table, other)) {
        if (++n > EARLY_TXNS)
            return false;
        precedes = precedes || span_sets_overlap(&txn->reads, &other->writes);
    }
    if (table->n_applied)
        list_each(struct serial_txn, other, &table->open, link) precedes =
            precedes ||
            (other->end > txn->snapshot && span_sets_overlap(&txn->reads, &other->writes));
    return precedes && find_edges(table, txn, &edges) == SERIAL_DONE &&
           serial_edges_are_dangerous(&edges, txn->snapshot, !txn->writes.n);
}

static bool wrote_unseen(const struct serial_txn *writer, const struct serial_txn *txn,
                         storage_id storage, const struct kv_span *key)
{
    return writer->end > txn->snapshot && span_set_has(&writer->writes, storage, key) &&
           span_sets_overlap(&txn->reads, &writer->writes);
}

bool serial_precedes_writer(const struct serial_table *table, const struct serial_txn *txn,
                            storage_id storage, const struct kv_span *key)
{
    for (const struct serial_txn *other = last_ended(table); other && other->end > txn->snapshot;
         other = ended_before(table, other))
        if (wrote_unseen(other, txn, storage, key))
            return true;
    list_each(struct serial_txn, other, &table->open, link)
    {
        if (wrote_unseen(other, txn, storage, key))
            return true;
    }
    return false;
}

bool serial_find_missed_writers(const struct serial_table *table, storage_id storage,
                                hlc_time snapshot, struct serial_edges *edges)
{
    const struct kv_span all = {0};
    list_each(struct serial_txn, other, &table->open, link)
    {
        if (other->phase == SERIAL_STAMPED && span_set_has(&other->writes, storage, &all))
            return false;
    }
    for (const struct serial_txn *other = last_ended(table); other && other->end > snapshot;
         other = ended_before(table, other))
        if (span_set_has(&other->writes, storage, &all))
            serial_edges_add(edges, &(struct serial_edges){0, other->first_stamp, other->out});
    return true;
}

void serial_add_copy_edges(struct serial_txn *txn, storage_id storage,
                           const struct serial_edges *edges)
{
    if (!txn->n_copies)
        txn->copy_edges = SERIAL_NO_EDGES;
    serial_edges_add(&txn->copy_edges, edges);
    txn->copies[txn->n_copies++ % SERIAL_COPIES] = storage;
}

bool serial_has_copy_edges(const struct serial_txn *txn, storage_id storage)
{
    for (uint32_t i = 0; i < SERIAL_COPIES; i++)
        if (txn->copies[i] == storage)
            return true;
    return false;
}

void serial_note_drop(struct serial_table *table, const struct kv_txn_id *dropper,
                      storage_id storage)
{
    const struct serial_txn *own = serial_find(table, dropper);
    list_each(struct serial_txn, txn, &table->open, link)
    {
        if (txn != own && span_set_has(&txn->reads, storage, &(struct kv_span){0}))
            txn->has_read_dropped = true;
    }
}

void serial_note_applied(struct serial_table *table, const struct kv_txn_id *id, hlc_time end)
{
    struct serial_txn *txn = serial_find(table, id);
    if (!txn || txn->end)
        return;
    txn->end = end;
    table->n_applied++;
}

void serial_stamp(struct serial_txn *txn, hlc_time snapshot, hlc_time stamp, bool read_only)
{
    assert(txn->phase != SERIAL_ENDED && stamp >= txn->stamp);
    txn->judged &= stamp == txn->stamp;
    if (txn->phase == SERIAL_ENROLLED) /* The report of its end gets time to arrive (V6). */
        txn->asked_ns = 0;
    txn->phase = SERIAL_STAMPED;
    txn->snapshot = snapshot;
    txn->stamp = txn->first_stamp = stamp;
    txn->read_only = read_only;
}

enum serial_verdict serial_certify(const struct serial_table *table, struct serial_txn *txn,
                                   struct serial_edges *edges)
{
    assert(txn->phase == SERIAL_STAMPED);
    if (txn->has_read_dropped && !txn->read_only)
        return SERIAL_LOST;
    if (txn->writes.n && txn->stamp <= serial_table_floor(table, txn))
        return SERIAL_AGAIN;
    enum serial_verdict verdict = find_edges(table, txn, edges);
    txn->judged |= verdict == SERIAL_DONE;
    return verdict;
}

enum serial_verdict serial_check_snapshot(const struct serial_table *table, hlc_time snapshot,
                                          struct kv_txn_id *others, uint32_t max, uint32_t *n)
{
    *n = 0;
    for (const struct serial_txn *other = last_ended(table); other && other->end > snapshot;
         other = ended_before(table, other))
        if (other->writes.n && other->out <= snapshot)
            return SERIAL_AGAIN;
    list_each(struct serial_txn, other, &table->open, link)
    {
        if (!other->read_only && other->since < snapshot && *n < max)
            others[(*n)++] = other->id;
    }
    return *n ? SERIAL_WAIT : SERIAL_DONE;
}

hlc_time serial_first_unseen(const struct serial_table *table, hlc_time snapshot)
{
    hlc_time first = SERIAL_NEVER;
    for (const struct serial_txn *other = last_ended(table); other && other->end > snapshot;
         other = ended_before(table, other))
        if (other->writes.n)
            first = earlier(first, other->first_stamp);
    return first;
}

/* ---- ending transactions ---- */

static void drop_ended(struct serial_table *table, struct serial_txn *txn)
{
    table->n_ended--;
    table->ended_bytes -= txn_size_bytes(txn);
    destroy(txn);
}

/* Makes the record `txn` also stand for `other`, which has not ended earlier. */
static void absorb(struct serial_table *table, struct serial_txn *txn,
                   const struct serial_txn *other)
{
    table->ended_bytes -= txn_size_bytes(txn);
    span_set_add_all(&txn->reads, &other->reads);
    span_set_add_all(&txn->writes, &other->writes);
    table->ended_bytes += txn_size_bytes(txn);

    txn->vague |= other->vague;
    txn->stamp = later(txn->stamp, other->stamp);
    txn->first_stamp = earlier(txn->first_stamp, other->first_stamp);
    txn->place = later(txn->place, other->place);
    txn->out = earlier(txn->out, other->out);
    txn->end = other->end;
}

static void absorb_next(struct serial_table *table, struct serial_txn *txn)
{
    struct serial_txn *next = txn_at(&table->ended, txn->link.next);
    assert(next);
    txn->vague = true;
    absorb(table, txn, next);
    drop_ended(table, next);
}

static void forget_some(struct serial_table *table)
{
    const struct serial_txn *oldest = txn_at(&table->open, table->open.head.next);
    hlc_time seen = oldest ? oldest->since : SERIAL_NEVER;
    if (table->expects_late)
        seen = earlier(seen, table->horizon);
    merge_floors(table, seen);
    while (table->n_ended > 1) {
        struct serial_txn *first = txn_at(&table->ended, table->ended.head.next);
        assert(first);
        bool full = table->ended_bytes > SERIAL_ENDED_BYTES ||
                    (table->ended_bytes > SERIAL_ENDED_BYTES / 32 &&
                     mem_budget_should_shrink(BUDGET_CONFLICTS));
        if (first->end <= seen && (full || table->n_ended > SEEN_KEPT)) {
            serial_table_raise(table, first->stamp);
            if (first->writes.n)
                table->untracked_ts = later(table->untracked_ts, first->end);
            drop_ended(table, first);
        } else if (full) {
            absorb_next(table, first);
        } else {
            return;
        }
    }
}

void serial_table_set_horizon(struct serial_table *table, hlc_time horizon)
{
    table->horizon = horizon;
    forget_some(table);
}

/* Inserts `txn` behind `before`, or as the first ended transaction if that is NULL. */
static void insert_ended(struct serial_table *table, struct serial_txn *before,
                         struct serial_txn *txn)
{
    list_insert_before(before ? before->link.next : table->ended.head.next, &txn->link);
    table->n_ended++;
    table->ended_bytes += txn_size_bytes(txn);
}

void serial_table_merge_ended(struct serial_table *table, struct serial_table *from)
{
    struct serial_txn *before = last_ended(table), *previous;
    for (struct serial_txn *txn = last_ended(from); txn; txn = previous) {
        previous = ended_before(from, txn);
        while (before && before->end > txn->end)
            before = ended_before(table, before);

        /* Keys that move back and forth would otherwise double the records each time. */
        struct serial_txn *same = before;
        while (same && same->end == txn->end && memcmp(&same->id, &txn->id, sizeof txn->id) != 0)
            same = ended_before(table, same);
        if (same && same->end == txn->end) {
            absorb(table, same, txn);
            destroy(txn);
        } else {
            list_remove(&txn->link);
            insert_ended(table, before, txn);
        }
    }

    from->n_ended = 0;
    from->ended_bytes = 0;
    forget_some(table);
}

static void close_txn(struct serial_table *table, struct serial_txn *txn)
{
    hashmap_remove(&table->txns, &txn->id, sizeof txn->id);
    table->n_applied -= txn->end != 0;
}

void serial_abort(struct serial_table *table, struct serial_txn *txn)
{
    close_txn(table, txn);
    destroy(txn);
    forget_some(table);
}

void serial_commit(struct serial_table *table, struct serial_txn *txn, hlc_time end, hlc_time out)
{
    if (txn->phase != SERIAL_STAMPED || (!txn->reads.n && !txn->writes.n)) {
        /* The transaction never began certification in this Raft group, or has no predicate locks
         * in it, so there is nothing to remember. */
        serial_abort(table, txn);
        return;
    }
    close_txn(table, txn);
    list_remove(&txn->link);
    buf_done(&txn->moves);
    txn->phase = SERIAL_ENDED;
    txn->place = place_of(txn);
    txn->end = later(end, txn->stamp);
    txn->out = txn->read_only ? SERIAL_NEVER : out;
    struct serial_txn *before = last_ended(table);
    while (before && before->end > txn->end)
        before = ended_before(table, before);
    insert_ended(table, before, txn);
    forget_some(table);
}

void serial_abandon(struct serial_table *table, struct serial_txn *txn, hlc_time now)
{
    txn->vague = true;
    /* Pass the smallest possible `out` timestamp, so that the transaction is assumed to have a
     * rw-conflict out to every other transaction. */
    serial_commit(table, txn, now, 1);
}

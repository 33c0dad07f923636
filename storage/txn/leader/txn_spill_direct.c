/* txn_spill_direct.c: writes runs of a large transaction's rows to its spill tablet without using
 * the lock table. A sorted array of their keys, called a claim, locks the rows in the meantime. */
#include "storage/txn/leader/txn_spill_direct.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/encoding/row_inherit.h"
#include "base/mem.h"
#include "base/sort.h"
#include "storage/txn/entry/txn_spill.h"
#include "storage/txn/group/spill_filter.h"
#include "storage/txn/group/txn_spill_tablet.h"

/* Limits on the work done without yielding, and on the size of a log entry. */
enum {
    CLAIM_BYTES = 512 * 1024,
    CLAIM_ROW_BYTES = 8 * 1024,
    CLAIM_UNORDERED_ROWS = BATCH_ROWS,
    CLAIM_LOOKUPS = 1024,
    /* The spill threshold divided by this is the minimum number of rows to spill directly, which is
     * about 64 at a threshold of 2 MiB. */
    SPILL_BYTES_A_ROW = 32 * 1024,
};

uint32_t txn_claim_rows_min(const struct kv *kv)
{
    uint64_t rows = kv->spill_bytes / SPILL_BYTES_A_ROW + 1;
    return rows < CLAIM_UNORDERED_ROWS ? (uint32_t)rows : CLAIM_UNORDERED_ROWS;
}

void txn_claim_done(struct txn_claim *c)
{
    assert(!c->n);
    free(c->rows);
    free(c->sorted);
}

static int compare_rows(const void *a, const void *b, void *ctx)
{
    const struct txn_claim_row *x = a, *y = b;
    if (x->shard != y->shard)
        return x->shard < y->shard ? -1 : 1;
    return key_compare(x->key, x->key_len, y->key, y->key_len);
}

static int compare_placed(const void *element, const void *row, void *ctx)
{
    return compare_rows(*(struct txn_claim_row *const *)element, row, ctx);
}

uint8_t txn_claim_mode(const struct txn_claim *c, uint64_t storage, uint16_t shard,
                       const uint8_t *key, uint32_t key_len)
{
    if (!c || c->storage != storage || c->g->kv->faults & TXN_FAULT_CLAIM_UNSEEN)
        return KV_LOCK_NONE;
    const struct txn_claim_row row = {.key = key, .key_len = key_len, .shard = shard};
    size_t at = sort_lower_bound(c->sorted, c->n, sizeof(struct txn_claim_row *), &row,
                                 compare_placed, NULL);
    return at < c->n && compare_rows(c->sorted[at], &row, NULL) == 0 ? c->mode : KV_LOCK_NONE;
}

/* ---- choosing the rows to claim ---- */

/* Decodes rows of the request into c->rows, and stops before the first row that is too long or is
 * already in the lock table. */
static void take_rows(struct txn_claim *c, struct buf_reader in, uint64_t left)
{
    if (!c->rows) {
        c->cap = left < (uint32_t)OPTIMIZATION(spill_direct_rows)
                     ? (uint32_t)left
                     : (uint32_t)OPTIMIZATION(spill_direct_rows);
        c->rows = mem_alloc(c->cap * sizeof *c->rows);
        c->sorted = mem_alloc(c->cap * sizeof(struct txn_claim_row *));
    }
    for (size_t bytes = 0; c->n < left && c->n < c->cap && bytes < CLAIM_BYTES; c->n++) {
        size_t key_len = 0, data_len = 0;
        struct txn_claim_row *row = c->sorted[c->n] = &c->rows[c->n];
        *row = (struct txn_claim_row){.shard = (uint16_t)buf_take_varint(&in)};
        row->key = buf_take_sized(&in, &key_len);
        row->data = c->has_data ? buf_take_sized(&in, &data_len) : NULL;
        row->key_len = (uint32_t)key_len;
        row->data_len = (uint32_t)data_len;
        if (in.bad || key_len + data_len > CLAIM_ROW_BYTES || row->shard == LOCK_SHARD_CHANGES ||
            lock_table_find(&c->g->locks, c->storage, row->shard, row->key, row->key_len))
            return;
        if (c->mode == KV_LOCK_NO_KEY_UPDATE && row_inherits(row->data, data_len))
            return; /* Its placeholders must be replaced first (txn_unread.h). */
        bytes += key_len + data_len;
    }
}

static void truncate_claim(struct txn_claim *c, uint32_t n)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; n < c->n && i < c->n; i++)
        if (c->sorted[i] < c->rows + n)
            c->sorted[kept++] = c->sorted[i];
    c->n = n;
}

/* Sorts the claimed rows by key into c->sorted. The run of rows is cut off before the second
 * occurrence of any key, because that occurrence must see the result of the first. */
static void sort_rows(struct txn_claim *c)
{
    uint32_t n = c->n, ordered = 1;
    while (ordered < n && compare_rows(&c->rows[ordered - 1], &c->rows[ordered], NULL) < 0)
        ordered++;
    if (n > CLAIM_UNORDERED_ROWS)
        c->n = n = ordered > CLAIM_UNORDERED_ROWS ? ordered : CLAIM_UNORDERED_ROWS;
    if (ordered >= n)
        return;
    sort_pointers((void **)c->sorted, n, compare_rows, NULL, NULL);
    for (uint32_t i = 1; i < c->n; i++)
        if (c->sorted[i] < c->rows + n && compare_rows(c->sorted[i - 1], c->sorted[i], NULL) == 0)
            n = (uint32_t)(c->sorted[i] - c->rows);
    truncate_claim(c, n);
}

static bool may_be_in_ingest_tablet(const struct txn_claim *c, const struct lock_txn *txn)
{
    for (uint32_t from = 0, to; from < c->n; from = to + 1) {
        const struct txn_claim_row *first = c->sorted[from];
        to = c->sorted[c->n - 1]->shard == first->shard ? c->n - 1 : from;
        while (to + 1 < c->n && c->sorted[to + 1]->shard == first->shard)
            to++;
        const struct txn_claim_row *last = c->sorted[to];
        struct lsm *ingest_tablet = txn_find_ingest_tablet(c->g, txn, c->storage, first->shard);
        if (ingest_tablet &&
            lsm_may_hold(ingest_tablet, first->key, first->key_len, last->key, last->key_len, 0))
            return true;
    }
    return false;
}

static bool may_be_spilled(const struct txn_claim *c, const struct lock_txn *txn)
{
    const struct txn_claim_row *first = c->sorted[0], *last = c->sorted[c->n - 1];
    struct lsm *side = group_tablet(c->g->group, txn->spill, 0);
    struct buf from = {0}, to = {0};
    txn_spill_key(&from, c->storage, first->shard, first->key, first->key_len);
    txn_spill_key(&to, c->storage, last->shard, last->key, last->key_len);
    bool may =
        side && lsm_may_hold(side, from.data, (uint32_t)from.len, to.data, (uint32_t)to.len, 0);
    buf_done(&from);
    buf_done(&to);
    return may || may_be_in_ingest_tablet(c, txn);
}

static bool may_be_committed(const struct txn_claim *c)
{
    const struct txn_claim_row *first = c->sorted[0], *last = c->sorted[c->n - 1];
    struct lsm *lsm = group_tablet(c->g->group, c->storage, first->shard);
    return first->shard != last->shard || !lsm ||
           lsm_may_hold(lsm, first->key, first->key_len, last->key, last->key_len, c->after);
}

/* Returns true if the tablet is known not to contain the key, without reading from disk. `lsm` may
 * be NULL. */
static bool lacks_key(struct lsm *lsm, const uint8_t *key, size_t key_len)
{
    struct lsm_version_info info;
    return !lsm || (lsm_newest_now(lsm, key, (uint32_t)key_len, &info) && !info.found);
}

/* Cuts off the run of rows in `c` before the first row that the transaction `other` has locked, or
 * for which that cannot be ruled out without reading from disk. */
static void exclude_rows_held_by(struct txn_claim *c, const struct lock_txn *other,
                                 uint32_t *lookups)
{
    struct lsm *side = may_be_spilled(c, other) ? group_tablet(c->g->group, other->spill, 0) : NULL;
    struct buf key = {0};
    uint32_t n = side || other->claim ? 0 : c->n;
    for (; n < c->n; n++) {
        const struct txn_claim_row *row = &c->rows[n];
        if (txn_claim_mode(other->claim, c->storage, row->shard, row->key, row->key_len))
            break;
        if (!side || !spill_filter_may_have(other->spill_filter,
                                            spill_filter_hash(c->storage, row->key, row->key_len)))
            continue;
        buf_reset(&key);
        txn_spill_key(&key, c->storage, row->shard, row->key, row->key_len);
        struct lsm *ingest_tablet = txn_find_ingest_tablet(c->g, other, c->storage, row->shard);
        if (++*lookups > CLAIM_LOOKUPS || !lacks_key(side, key.data, key.len) ||
            !lacks_key(ingest_tablet, row->key, row->key_len))
            break;
    }
    buf_done(&key);
    truncate_claim(c, n);
}

bool txn_claim_begin(struct txn_claim *c, struct lock_txn *txn, struct buf_reader in, uint64_t left)
{
    struct lock_table *locks = &c->g->locks;
    uint32_t lookups = 0;
    assert(!c->n && txn->spill_batches && !txn->claim && !txn->spilling);
    take_rows(c, in, left);
    sort_rows(c);
    list_each(struct lock_txn, other, &locks->spilled, spill_link)
    {
        if (other != txn && c->n)
            exclude_rows_held_by(c, other, &lookups);
    }
    if (c->n < txn_claim_rows_min(c->g->kv)) {
        c->n = 0;
        return false;
    }
    c->may_be_own = may_be_spilled(c, txn);
    c->may_be_committed = may_be_committed(c);
    c->term = c->g->term;
    c->seq = c->call->seq;
    c->incarnation = txn->incarnation;
    for (uint32_t i = 0; i < c->n; i++) {
        const struct txn_claim_row *row = &c->rows[i];
        txn->spill_mask |= lock_spill_bit(c->storage, row->shard);
        spill_filter_add(txn->spill_filter, spill_filter_hash(c->storage, row->key, row->key_len));
    }
    txn->claim = c;
    txn->spilling = true;
    locks->moves++;
    return true;
}

/* ---- spilling the claimed rows ---- */

static struct lock_txn *find_claimant(const struct txn_claim *c, const struct kv_txn_id *id)
{
    struct lock_txn *txn =
        txn_group_is_leading(c->g, c->term) ? lock_table_txn(&c->g->locks, id) : NULL;
    return txn && txn->incarnation == c->incarnation ? txn : NULL;
}

static struct lock_txn *find_txn(const struct txn_claim *c)
{
    return find_claimant(c, &c->call->txn);
}

static void make_entry(const struct txn_claim *c, const struct lock_txn *txn,
                       struct txn_spill_entry *e)
{
    uint32_t seq = c->seq;
    txn_spill_entry_init(e, NULL, c->g, txn);
    buf_reserve(&e->command, c->call->body_len < CLAIM_BYTES ? 2 * c->call->body_len : CLAIM_BYTES);
    for (uint32_t i = 0; i < c->n; i++) {
        const struct txn_claim_row *row = c->sorted[i];
        const struct txn_spill_lock *own = &row->own;
        if (!row->kept || (row->op == LOCK_OP_NONE && own->held && own->mode >= c->mode))
            continue;
        struct txn_ingest_version version = {seq, own->held ? own->since : seq,
                                             own->held && own->mode > c->mode ? own->mode
                                                                              : c->mode};
        txn_spill_entry_put(
            e, &(struct txn_spilled_row){.storage = c->storage,
                                         .shard = row->shard,
                                         .key = row->key,
                                         .key_len = row->key_len,
                                         .data = row->data,
                                         .data_len = row->op == LOCK_OP_NONE ? 0 : row->data_len,
                                         .op = row->op,
                                         .version = version,
                                         .is_first = !own->met});
    }
    txn_spill_entry_end(e);
}

static int spill_rows(struct task *task, struct txn_claim *c, struct lock_txn *txn,
                      struct txn_result *result, struct err *err)
{
    struct txn_spill_entry e;
    struct txn_answer answer;
    make_entry(c, txn, &e);
    uint32_t n = e.n_items;
    int code = n ? txn_propose_patiently(task, c->g, &e.command, &result->status, &answer, err) : 0;
    txn_spill_entry_done(&e);
    txn = find_txn(c);
    if (!n || code || !txn || result->status != TXN_OK)
        return code;
    if (answer.verdict != TXN_DONE)
        return txn_fail_locks_lost(result, err);
    txn->spill_batches++;
    return 0;
}

/* Releases the rows of `c` that do not stay locked. Another transaction that tried to lock one of
 * them may have copied its lock into the lock table. */
static void release_others(const struct txn_claim *c, struct lock_txn *txn)
{
    for (const struct txn_claim_row *r = c->rows; r < c->rows + c->n; r++) {
        struct lock_row *row =
            r->kept || r->own.held
                ? NULL
                : lock_table_find(&c->g->locks, c->storage, r->shard, r->key, r->key_len);
        if (row)
            lock_release(&c->g->locks, txn, row);
    }
}

static bool has_kept_others_out(const struct txn_claim *c, const struct lock_txn *txn)
{
    const struct lock_table *locks = &c->g->locks;
    uint16_t shard = c->sorted[0]->shard;
    if (shard == c->sorted[c->n - 1]->shard && !lock_table_seek(locks, c->storage, shard, "", 0))
        return true;
    for (const struct txn_claim_row *r = c->rows; r < c->rows + c->n; r++)
        if (!lock_is_free(locks, txn, c->storage, r->shard, r->key, r->key_len, c->mode))
            return false;
    return true;
}

static void remove_claim(const struct txn_claim *c, struct lock_txn *txn)
{
    assert(has_kept_others_out(c, txn));
    txn->claim = NULL;
    txn->spilling = false;
    /* Make concurrent lock lookups start again, because rows that they found in `c` may no longer
     * be locked. */
    c->g->locks.moves++;
}

int txn_claim_end(struct task *task, struct txn_claim *c, int code, struct txn_result *result,
                  struct err *err)
{
    struct lock_txn *txn = find_txn(c);
    if (txn && !code && result->status == TXN_OK)
        code = spill_rows(task, c, txn, result, err);
    txn = find_txn(c);
    if (txn)
        remove_claim(c, txn);
    if (txn && !code && result->status == TXN_OK)
        release_others(c, txn);
    else if (!txn && !code)
        txn_result_elsewhere(c->g, result);
    c->n = 0;
    return code;
}

/* ---- trailing claims ---- */

struct trailing {
    struct txn_behind behind;
    struct txn_claim claim;
    struct kv_txn_id id;
    struct buf keys;
};

static void free_trailing(struct trailing *t)
{
    t->claim.n = 0;
    txn_claim_done(&t->claim);
    buf_done(&t->keys);
    free(t);
}

static void end_trailing(struct txn_behind *behind, bool is_done)
{
    struct trailing *t = container_of(behind, struct trailing, behind);
    struct txn_group *g = t->claim.g;
    struct lock_txn *txn = find_claimant(&t->claim, &t->id);
    if (txn)
        remove_claim(&t->claim, txn);
    if (txn && is_done)
        txn->spill_batches++;
    /* The session's node was told that these rows are written, but they may not be. Renumber the
     * transaction's lock table entry, so that its next request finds its locks lost
     * (transactions.md, L3). */
    else if (txn)
        lock_txn_renumber(&g->locks, txn);
    free_trailing(t);
    wait_queue_wake_all(&g->claim_news);
}

/* Moves the claim into `t`. The keys are copied, because they point into the request, which is
 * about to end. */
static void take_claim(struct trailing *t, struct txn_claim *c)
{
    size_t bytes = 1;
    for (uint32_t i = 0; i < c->n; i++)
        bytes += c->rows[i].key_len;
    uint8_t *at = buf_extend(&t->keys, bytes);
    for (struct txn_claim_row *row = c->rows; row < c->rows + c->n; row++) {
        row->key = memcpy(at, row->key, row->key_len);
        row->data = NULL;
        at += row->key_len;
    }
    t->id = c->call->txn;
    t->claim = *c;
    t->claim.call = NULL;
    t->claim.trails = true;
    c->rows = NULL;
    c->sorted = NULL;
    c->n = 0;
}

/* Returns whether the response may be sent before the log entry with the claimed rows is applied.
 * All rows must be writes that stay locked, so that only the entry remains to be done. The sender
 * must also know the number of its lock table entry (`incarnation`), so that it would detect lost
 * locks. */
static bool may_trail(const struct txn_claim *c)
{
    for (uint32_t i = 0; i < c->n; i++)
        if (!c->rows[i].kept || c->rows[i].op == LOCK_OP_NONE)
            return false;
    return c->call->incarnation != 0;
}

int txn_claim_end_last(struct task *task, struct txn_claim *c, int code, struct txn_result *result,
                       struct err *err)
{
    struct lock_txn *txn = find_txn(c);
    if (!txn || code || result->status != TXN_OK || !may_trail(c))
        return txn_claim_end(task, c, code, result, err);
    struct txn_spill_entry e;
    struct trailing *t = mem_zalloc(1, sizeof *t);
    t->behind.done = end_trailing;
    make_entry(c, txn, &e);
    code = txn_propose_behind(task, c->g, &e.command, &t->behind, &result->status, err);
    txn_spill_entry_done(&e);
    if (code || result->status != TXN_OK) {
        free_trailing(t);
        return txn_claim_end(task, c, code, result, err);
    }
    take_claim(t, c);
    txn = find_claimant(&t->claim, &t->id);
    if (txn)
        txn->claim = &t->claim;
    else
        txn_result_elsewhere(c->g, result);
    /* Raft log entries are sent at the end of the event loop iteration. Yield now, because the
     * caller may run for a long time. */
    struct err ignored; /* The caller notices a cancellation at its next check. */
    (void)!task_sleep(task, 1, &ignored);
    return 0;
}

bool txn_claim_await(struct task *task, struct txn_group *g, const struct kv_txn_id *id,
                     uint32_t before)
{
    bool waited = false;
    while (!list_is_empty(&g->locks.spilled)) {
        const struct lock_txn *txn = lock_table_txn(&g->locks, id);
        if (!txn || !txn->claim || !txn->claim->trails || txn->claim->seq >= before)
            break;
        wait_queue_wait_always(task, &g->claim_news);
        waited = true;
    }
    return waited;
}

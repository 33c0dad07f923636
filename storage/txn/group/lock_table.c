#include "storage/txn/group/lock_table.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "storage/txn/entry/kv_read.h"
#include "storage/txn/group/lock_family.h"

void lock_table_init(struct lock_table *table)
{
    *table = (struct lock_table){.incarnation_next = 1};
    hashmap_init(&table->txns);
    list_init(&table->spilled);
    intmap_init(&table->spaces);
    prng_init(&table->prng, 1);
}

void lock_table_clear(struct lock_table *table, int code)
{
    for (size_t i = 0; i < table->txns.entry_count; i++) {
        struct lock_txn *txn = table->txns.entries[i].value;
        if (txn)
            lock_waits_fail(table, txn, code);
    }
    for (size_t i = 0; i < table->txns.entry_count; i++)
        if (table->txns.entries[i].value)
            lock_txn_end(table, table->txns.entries[i].value, code);
    assert(!table->row_count && !table->bytes && !table->prepared_count); /* 3 */
    assert(list_is_empty(&table->spilled));
    hashmap_clear(&table->txns);
}

void lock_table_done(struct lock_table *table)
{
    lock_table_clear(table, ERR_ADMIN_SHUTDOWN);
    for (size_t i = 0; i < table->spaces.entry_count; i++)
        mem_budget_free(BUDGET_LOCKS, table->spaces.entries[i].value);
    intmap_done(&table->spaces);
    hashmap_done(&table->txns);
}

struct lock_txn *lock_table_txn(const struct lock_table *table, const struct kv_txn_id *id)
{
    return hashmap_get(&table->txns, id, sizeof *id);
}

static void set_undecided(struct lock_table *table, struct lock_txn *txn, bool is_undecided)
{
    if (table->summary && txn->is_undecided != is_undecided)
        lock_summary_add(&table->summary->undecided_count, is_undecided ? 1 : -1);
    txn->is_undecided = is_undecided;
}

void lock_txn_renumber(struct lock_table *table, struct lock_txn *txn)
{
    if (table->summary)
        lock_summary_end_txn(table->summary, txn->incarnation);
    txn->incarnation = table->incarnation_next++;
    txn->first_epoch = txn->first_incarnation = txn->unlogged_requests = 0;
    txn->is_unlogged = false;
    if (table->summary)
        lock_summary_begin_txn(table->summary, txn->incarnation);
}

struct lock_txn *lock_table_txn_add(struct lock_table *table, const struct kv_txn_id *id)
{
    struct lock_txn *txn = mem_budget_zalloc(BUDGET_LOCKS, 1, sizeof *txn);
    assert(id->gateway && !lock_table_txn(table, id));
    txn->id = *id;
    lock_txn_renumber(table, txn);
    list_init(&txn->holders);
    list_init(&txn->watchers);
    list_init(&txn->waits);
    arena_init(&txn->arena, mem_budget_for_arena(BUDGET_LOCKS));
    hashmap_put(&table->txns, &txn->id, sizeof txn->id, txn);
    return txn;
}

/* ---- rows ----------------------------------------------------------------------------------- */

static struct lock_space *find_space(const struct lock_table *table, uint64_t storage,
                                     uint16_t shard)
{
    return intmap_get(&table->spaces, storage << 16 | shard);
}

static struct lock_space *need_space(struct lock_table *table, uint64_t storage, uint16_t shard)
{
    struct lock_space *space = find_space(table, storage, shard);
    if (space)
        return space;
    space = mem_budget_zalloc(BUDGET_LOCKS, 1, sizeof *space);
    space->table = table;
    space->storage = storage;
    space->shard = shard;
    intmap_put(&table->spaces, storage << 16 | shard, space);
    return space;
}

static struct lock_row **link_behind(struct lock_space *space, struct lock_row *row, int level)
{
    return row ? &row->next[level] : &space->head[level];
}

static bool is_before(const struct lock_row *row, const void *key, uint32_t key_len)
{
    return row && key_compare(row->key, row->key_len, key, key_len) < 0;
}

/* At the end of the last search, or a step behind it. */
static bool find_near(struct lock_space *space, const void *key, uint32_t key_len)
{
    if (space->before[0] && !is_before(space->before[0], key, key_len))
        return false;
    struct lock_row *row = *link_behind(space, space->before[0], 0);
    if (!is_before(row, key, key_len))
        return true;
    for (int level = 0; level < row->level; level++)
        space->before[level] = row;
    return !is_before(row->next[0], key, key_len);
}

/* The first row with key >= key; space->before are those that lead to it. */
static struct lock_row *find_place(struct lock_space *space, const void *key, uint32_t key_len)
{
    struct lock_row *at = NULL, *row;
    for (int level = find_near(space, key, key_len) ? -1 : LOCK_LEVELS - 1; level >= 0; level--) {
        while (is_before(row = *link_behind(space, at, level), key, key_len))
            at = row;
        space->before[level] = at;
    }
    return *link_behind(space, space->before[0], 0);
}

struct lock_row *lock_table_seek(const struct lock_table *table, uint64_t storage, uint16_t shard,
                                 const void *key, uint32_t key_len)
{
    struct lock_space *space = find_space(table, storage, shard);
    return space && space->count ? find_place(space, key, key_len) : NULL;
}

struct lock_row *lock_table_seek_before(const struct lock_table *table, uint64_t storage,
                                        uint16_t shard, const void *key, uint32_t key_len)
{
    struct lock_space *space = find_space(table, storage, shard);
    struct lock_row *at = NULL, *row;
    for (int level = LOCK_LEVELS - 1; space && level >= 0; level--)
        while ((row = *link_behind(space, at, level)) && (!key || is_before(row, key, key_len)))
            at = row;
    return at;
}

struct lock_row *lock_table_find(const struct lock_table *table, uint64_t storage, uint16_t shard,
                                 const void *key, uint32_t key_len)
{
    struct lock_row *row = lock_table_seek(table, storage, shard, key, key_len);
    return row && row->key_len == key_len && !memcmp(row->key, key, key_len) ? row : NULL;
}

static size_t row_bytes(const struct lock_row *row)
{
    return sizeof *row + row->level * sizeof row->next[0] + row->key_len;
}

/* The row must be counted in its space during this call. */
static void summarize_row(struct lock_summary *summary, const struct lock_row *row, int change)
{
    lock_summary_add(&summary->keys[row->summary_slot], change);
    if (row->space->count == 1)
        lock_summary_count_tablet(summary, row->space->storage, row->space->shard, change);
}

static struct lock_row *need_row(struct lock_table *table, uint64_t storage, uint16_t shard,
                                 const void *key, uint32_t key_len)
{
    struct lock_space *space = need_space(table, storage, shard);
    struct lock_row *row = find_place(space, key, key_len);
    if (row && row->key_len == key_len && !memcmp(row->key, key, key_len))
        return row;
    uint8_t level = 1;
    for (uint64_t bits = prng_next(&table->prng); !(bits & 3) && level < LOCK_LEVELS; bits >>= 2)
        level++;
    row = mem_budget_zalloc(BUDGET_LOCKS, 1, sizeof *row + level * sizeof row->next[0] + key_len);
    uint8_t *copy = (uint8_t *)&row->next[level];
    if (key_len)
        memcpy(copy, key, key_len);
    row->space = space;
    row->key = copy;
    row->key_len = key_len;
    row->level = level;
    list_init(&row->holders);
    list_init(&row->waiters);
    for (int i = 0; i < level; i++) {
        struct lock_row **link = link_behind(space, space->before[i], i);
        assert(!*link || key_compare(key, key_len, (*link)->key, (*link)->key_len) < 0);
        row->next[i] = *link;
        *link = row;
    }
    space->count++;
    if (table->summary) {
        row->summary_slot = lock_summary_key_slot(storage, shard, key, key_len);
        summarize_row(table->summary, row, 1);
    }
    table->row_count++;
    table->bytes += row_bytes(row);
    return row;
}

static void drop_row_if_idle(struct lock_table *table, struct lock_row *row)
{
    if (!list_is_empty(&row->holders) || !list_is_empty(&row->waiters))
        return;
    assert(!row->writer);
    find_place(row->space, row->key, row->key_len);
    for (int i = 0; i < row->level; i++) {
        struct lock_row **link = link_behind(row->space, row->space->before[i], i);
        assert(*link == row);
        *link = row->next[i];
    }
    assert(row->space->count && table->row_count && table->bytes >= row_bytes(row));
    if (table->summary)
        summarize_row(table->summary, row, -1);
    row->space->count--;
    table->row_count--;
    table->bytes -= row_bytes(row);
    mem_budget_free(BUDGET_LOCKS, row);
}

/* ---- granting ------------------------------------------------------------------------------- */

static struct lock_holder *find_holder(const struct lock_row *row, const struct lock_txn *txn)
{
    list_each(struct lock_holder, h, &row->holders, row_link) if (h->txn == txn) return h;
    return NULL;
}

uint8_t lock_held(const struct lock_row *row, const struct lock_txn *txn)
{
    struct lock_holder *holder = find_holder(row, txn);
    return holder ? holder->mode : KV_LOCK_NONE;
}

static bool is_blocked_by_holders(const struct lock_row *row, const struct lock_txn *txn,
                                  uint8_t mode)
{
    list_each(struct lock_holder, h, &row->holders, row_link)
    {
        if (lock_row_conflict(row, h->mode, mode) && !lock_family_includes(txn, h->txn))
            return true;
    }
    return false;
}

/* By waiters before `until` (NULL: by any). */
static bool is_blocked_by_waiters(const struct lock_row *row, const struct lock_txn *txn,
                                  uint8_t mode, const struct lock_waiter *until)
{
    list_each(struct lock_waiter, w, &row->waiters, link)
    {
        if (w == until)
            return false;
        if (w->txn != txn && lock_row_conflict(row, w->mode, mode))
            return true;
    }
    return false;
}

static bool is_table_row(const struct lock_row *row)
{
    return row->space->shard == LOCK_SHARD_CHANGES;
}

bool lock_tables_include(uint8_t held, uint8_t mode)
{
    for (uint8_t m = KV_ACCESS_SHARE; m <= LOCK_CHANGE; m++)
        if (lock_tables_conflict(mode, m) && !lock_tables_conflict(held, m))
            return false;
    return true;
}

/* Nothing is to be taken for the mode any more. */
static bool has_mode(const struct lock_row *row, const struct lock_txn *txn, uint8_t mode)
{
    if (!is_table_row(row))
        return lock_held(row, txn) >= mode;
    list_each(struct lock_holder, h, &row->holders,
              row_link) if (h->txn == txn && lock_tables_include(h->mode, mode)) return true;
    return false;
}

/* A holder that was added, strengthened or written to by the statement `seq`. */
struct journal_entry {
    struct lock_holder *holder; /* Its row is NULL once it has been released. */
    uint32_t seq;
};

static struct journal_entry *last_in_journal(const struct lock_txn *txn)
{
    return txn->journal.len ? (struct journal_entry *)(txn->journal.data + txn->journal.len) - 1
                            : NULL;
}

/* Makes rollbacks to `seq` or earlier look at all holders. */
static void bypass_journal(struct lock_txn *txn, uint32_t seq)
{
    if (txn->journal_from && txn->journal_from <= seq)
        txn->journal_from = seq + 1;
}

static void add_to_journal(struct lock_holder *holder, uint32_t seq)
{
    struct lock_txn *txn = holder->txn;
    const struct journal_entry *last = last_in_journal(txn);
    if (!txn->journal_from || (last && last->holder == holder && last->seq == seq))
        return;
    if (last && last->seq > seq)
        bypass_journal(txn, seq);
    else
        buf_put(&txn->journal, &(struct journal_entry){holder, seq}, sizeof *last);
}

static void add_holder(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                       uint8_t mode)
{
    assert(!is_blocked_by_holders(row, txn, mode)); /* 1 */
    assert(is_table_row(row) || mode < KV_LOCK_NO_KEY_UPDATE || !row->writer || row->writer == txn);
    struct lock_holder *holder = is_table_row(row) ? NULL : find_holder(row, txn);
    if (holder) {
        if (mode > holder->mode) {
            struct lock_weaker *weaker = arena_new(&txn->arena, struct lock_weaker);
            *weaker = (struct lock_weaker){holder->mode, txn->seq, holder->weaker};
            holder->weaker = weaker;
            holder->mode = mode;
            holder->spilled = false;
            add_to_journal(holder, txn->seq);
        }
        return;
    }
    holder = arena_new(&txn->arena, struct lock_holder);
    holder->txn = txn;
    holder->row = row;
    holder->mode = mode;
    holder->weaker = NULL;
    holder->seq = txn->seq;
    if (is_table_row(row) && txn->seq > txn->table_lock_seq)
        txn->table_lock_seq = txn->seq;
    add_to_journal(holder, txn->seq);
    list_push_back(&row->holders, &holder->row_link);
    list_push_back(&txn->holders, &holder->txn_link);
    txn->lock_count++;
    txn->bytes += sizeof *holder;
    table->bytes += sizeof *holder;
}

/* Whoever comes now. A row lock that conflicts with no holder is had at once; a table lock waits
 * behind who waits already, unless its transaction has another there. */
static bool is_blocked(const struct lock_row *row, const struct lock_txn *txn, uint8_t mode)
{
    return is_blocked_by_holders(row, txn, mode) || (is_table_row(row) && !lock_held(row, txn) &&
                                                     is_blocked_by_waiters(row, txn, mode, NULL));
}

bool lock_acquire(struct lock_table *table, struct lock_txn *txn, uint64_t storage, uint16_t shard,
                  const void *key, uint32_t key_len, uint8_t mode, struct lock_row **out)
{
    struct lock_row *row = need_row(table, storage, shard, key, key_len);
    *out = row;
    if (has_mode(row, txn, mode))
        return true;
    if (is_blocked(row, txn, mode))
        return false;
    add_holder(table, txn, row, mode);
    return true;
}

bool lock_is_free(const struct lock_table *table, const struct lock_txn *txn, uint64_t storage,
                  uint16_t shard, const void *key, uint32_t key_len, uint8_t mode)
{
    struct lock_row *row = lock_table_find(table, storage, shard, key, key_len);
    if (!row)
        return true;
    return (txn && has_mode(row, txn, mode)) || !is_blocked(row, txn, mode);
}

/* ---- storages as a whole -------------------------------------------------------------------- */

static void note_use(struct lock_txn *txn, uint64_t storage, uint32_t version, uint8_t mode)
{
    if (txn->n_uses == txn->cap_uses) {
        uint32_t cap = txn->cap_uses ? 2 * txn->cap_uses : 2;
        struct lock_use *more = arena_array(&txn->arena, struct lock_use, cap);
        if (txn->n_uses)
            memcpy(more, txn->uses, txn->n_uses * sizeof *more);
        txn->uses = more;
        txn->cap_uses = cap;
    }
    txn->uses[txn->n_uses++] = (struct lock_use){storage, version, txn->seq, mode};
}

/* A restored transaction gets its strong table locks first, and may roll them back later. */
static bool has_table_lock_by(const struct lock_row *row, const struct lock_txn *txn, uint8_t mode,
                              uint32_t seq)
{
    list_each(struct lock_holder, h, &row->holders, row_link)
    {
        if (h->txn == txn && h->seq <= seq && lock_tables_include(h->mode, mode))
            return true;
    }
    return false;
}

bool lock_use(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
              uint64_t storage, uint32_t version, uint8_t mode)
{
    assert(mode <= KV_ROW_EXCLUSIVE); /* strong ones are taken, not noted */
    for (uint32_t i = txn->n_uses; i > 0; i--) {
        struct lock_use *use = &txn->uses[i - 1];
        if (use->storage != storage || use->mode < mode)
            continue;
        use->version = use->version ? use->version : version;
        return true;
    }
    if (row && !lock_acquire(table, txn, storage, LOCK_SHARD_CHANGES, "", 0, mode, &row))
        return false;
    if (row && !has_table_lock_by(row, txn, mode, txn->seq))
        add_holder(table, txn, row, mode);
    note_use(txn, storage, version, mode);
    return true;
}

static void show_use(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                     uint8_t mode, uint32_t seq)
{
    if (has_mode(row, txn, mode) || is_blocked_by_holders(row, txn, mode))
        return; /* the latter only for who is not known to have used just this storage */
    uint32_t now = txn->seq;
    txn->seq = seq;
    add_holder(table, txn, row, mode);
    txn->seq = now;
}

void lock_uses_show(struct lock_table *table, uint64_t storage)
{
    struct lock_row *row = need_row(table, storage, LOCK_SHARD_CHANGES, "", 0);
    for (size_t i = 0; i < table->txns.entry_count; i++) {
        struct lock_txn *txn = table->txns.entries[i].value;
        if (!txn || txn->settling)
            continue;
        if (txn->uses_unknown)
            show_use(table, txn, row, KV_ROW_EXCLUSIVE, 0);
        for (uint32_t u = 0; u < txn->n_uses; u++)
            if (txn->uses[u].storage == storage)
                show_use(table, txn, row, txn->uses[u].mode, txn->uses[u].seq);
    }
    drop_row_if_idle(table, row);
}

/* A transaction that gives statements back may still have written by earlier ones. */
static void show_writes_below(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                              uint64_t storage, uint32_t version)
{
    if (txn->uses_unknown)
        show_use(table, txn, row, KV_ROW_EXCLUSIVE, 0);
    for (uint32_t u = 0; u < txn->n_uses; u++)
        if (txn->uses[u].storage == storage && txn->uses[u].mode >= KV_ROW_EXCLUSIVE &&
            txn->uses[u].version < version)
            show_use(table, txn, row, KV_ROW_EXCLUSIVE, txn->uses[u].seq);
}

void lock_uses_gather(struct lock_table *table, uint64_t storage, uint32_t version, const void *key,
                      uint32_t key_len)
{
    assert(key_len); /* the empty key is the table's own */
    struct lock_row *row = need_row(table, storage, LOCK_SHARD_CHANGES, key, key_len);
    for (size_t i = 0; i < table->txns.entry_count; i++) {
        struct lock_txn *txn = table->txns.entries[i].value;
        if (txn && !txn->settling)
            show_writes_below(table, txn, row, storage, version);
    }
    drop_row_if_idle(table, row);
}

bool lock_only_settles(const struct lock_txn *txn, const struct lock_row *row, uint8_t mode)
{
    list_each(struct lock_holder, h, &row->holders, row_link)
    {
        if (!lock_family_includes(txn, h->txn) && lock_row_conflict(row, h->mode, mode) &&
            h->txn->phase == LOCK_ACTIVE && !h->txn->dropping)
            return false;
    }
    return lock_family_holds(row, txn) || !is_blocked_by_waiters(row, txn, mode, NULL);
}

void lock_wait(struct lock_table *table, struct lock_waiter *waiter, struct lock_txn *txn,
               struct lock_row *row, uint8_t mode)
{
    /* Else nobody would wake it. */
    assert(is_blocked(row, txn, mode) && !has_mode(row, txn, mode));
    waiter->txn = txn;
    waiter->row = row;
    waiter->mode = mode;
    waiter->granted = false;
    waiter->failed = 0;
    waiter->knows_obstacle = waiter->is_obstacle = false;
    table->weakest_waits += mode == KV_LOCK_KEY_SHARE;
    if (lock_family_holds(row, txn)) {
        list_each(struct lock_waiter, w, &row->waiters, link) w->knows_obstacle = false;
        list_push_front(&row->waiters, &waiter->link);
    } else {
        list_push_back(&row->waiters, &waiter->link);
    }
    list_push_back(&txn->waits, &waiter->txn_link);
}

static void leave_queue(struct lock_waiter *waiter)
{
    assert(!waiter->granted && !waiter->failed); /* its memory may be gone since */
    list_remove(&waiter->link);
    list_remove(&waiter->txn_link);
    waiter->row->space->table->weakest_waits -= waiter->mode == KV_LOCK_KEY_SHARE;
    if (waiter->is_obstacle)
        list_each(struct lock_waiter, w, &waiter->row->waiters, link) w->knows_obstacle &=
            w->obstacle != waiter;
}

/* Returns whether all later waiters conflict with this one, so that a long queue costs nothing. */
static bool blocks_rest(const struct lock_table *table, const struct lock_waiter *w)
{
    return !is_table_row(w->row) && !lock_family_holds(w->row, w->txn) &&
           w->mode >= (table->weakest_waits ? KV_LOCK_UPDATE : KV_LOCK_NO_KEY_UPDATE);
}

/* After a holder or waiter went: whoever need not wait any more, in order. */
static void grant_waiters(struct lock_table *table, struct lock_row *row)
{
    list_each_safe(struct lock_waiter, w, &row->waiters, link)
    {
        if (is_blocked_by_holders(row, w->txn, w->mode) ||
            (!lock_family_holds(row, w->txn) && is_blocked_by_waiters(row, w->txn, w->mode, w))) {
            if (blocks_rest(table, w))
                return;
            continue;
        }
        leave_queue(w);
        add_holder(table, w->txn, row, w->mode);
        w->granted = true;
        table->waiter_woken(w);
    }
}

/* Handles a row in which `txn`, which keeps running, has given up a lock or a wait. */
static void make_way(struct lock_table *table, const struct lock_txn *txn, struct lock_row *row)
{
    grant_waiters(table, row);
    if (txn->is_reported && txn->phase == LOCK_ACTIVE)
        list_each(struct lock_waiter, w, &row->waiters, link) table->waiter_woken(w);
}

void lock_wait_cancel(struct lock_table *table, struct lock_waiter *waiter)
{
    if (waiter->granted || waiter->failed)
        return;
    struct lock_row *row = waiter->row;
    leave_queue(waiter);
    make_way(table, waiter->txn, row);
    drop_row_if_idle(table, row);
}

static void release_holder(struct lock_table *table, struct lock_holder *holder)
{
    struct lock_row *row = holder->row;
    list_remove(&holder->row_link);
    list_remove(&holder->txn_link);
    assert(holder->txn->lock_count && (row->writer != holder->txn || lock_held(row, holder->txn)));
    holder->txn->lock_count--;
    holder->row = NULL;
    make_way(table, holder->txn, row);
    drop_row_if_idle(table, row);
}

void lock_release(struct lock_table *table, struct lock_txn *txn, struct lock_row *row)
{
    struct lock_holder *holder = find_holder(row, txn);
    if (holder && row->writer != txn)
        release_holder(table, holder);
}

bool lock_was_released(const struct lock_txn *txn, uint32_t seq)
{
    size_t low = 0, high = txn->released.len / 8;
    while (low < high) { /* Both ends of the ranges ascend. */
        size_t middle = (low + high) / 2;
        if (load_le32(txn->released.data + 8 * middle) <= seq)
            low = middle + 1;
        else
            high = middle;
    }
    return low && seq <= load_le32(txn->released.data + 8 * low - 4);
}

static void note_released(struct lock_txn *txn, uint32_t from, uint32_t to)
{
    struct buf *released = &txn->released;
    while (released->len && load_le32(released->data + released->len - 8) >= from)
        released->len -= 8; /* inside the new one */
    buf_put_le32(released, from);
    buf_put_le32(released, to);
}

/* What was written since is void: who had only locked the row before has not written it. The last
 * value stays where there may be one below it in the side tablet. */
static void drop_values_since(struct lock_txn *txn, struct lock_row *row, uint32_t from)
{
    while (row->writer == txn && row->value && (row->value->older || !txn->spill) &&
           row->value->seq >= from)
        row->value = row->value->older;
    if (row->writer == txn && !row->value)
        row->writer = NULL;
    else if (row->writer == txn && row->value->seq >= from && row->value->seq > txn->lasting_seq)
        txn->lasting_seq = row->value->seq;
}

/* A lock from before the savepoint that became stronger since. */
static void weaken(struct lock_table *table, struct lock_holder *h, uint32_t from)
{
    struct lock_row *row = h->row;
    uint8_t mode = h->mode;
    for (; h->weaker && h->weaker->until >= from; h->weaker = h->weaker->weaker)
        h->mode = h->weaker->mode;
    if (h->mode == mode)
        return;
    h->spilled = false;
    if (h->mode < KV_LOCK_NO_KEY_UPDATE && row->writer == h->txn) {
        row->writer = NULL; /* whatever it wrote came with the stronger one */
        row->value = NULL;
    }
    make_way(table, h->txn, row);
}

static void roll_back_holder(struct lock_table *table, struct lock_holder *h, uint32_t from,
                             uint32_t to)
{
    struct lock_row *row = h->row;
    if (!row || h->seq > to)
        return;
    if (h->seq < from) {
        drop_values_since(h->txn, row, from);
        weaken(table, h, from);
        return;
    }
    if (row->writer == h->txn && (!is_table_row(row) || h->mode == LOCK_CHANGE)) {
        row->writer = NULL;
        row->value = NULL;
    }
    release_holder(table, h);
}

void lock_release_since(struct lock_table *table, struct lock_txn *txn, uint32_t from, uint32_t to)
{
    uint32_t n = 0;
    assert(txn->phase == LOCK_ACTIVE); /* the entry on its way names them all */
    if (txn->spill && (txn->lasting_seq >= from || !txn->lasting_seq))
        note_released(txn, from, to);
    for (uint32_t i = 0; i < txn->n_uses; i++)
        if (txn->uses[i].seq < from || txn->uses[i].seq > to)
            txn->uses[n++] = txn->uses[i];
    txn->n_uses = n;
    const struct journal_entry *last = last_in_journal(txn);
    if (txn->journal_from && from >= txn->journal_from && (!last || last->seq <= to)) {
        while ((last = last_in_journal(txn)) && last->seq >= from) {
            txn->journal.len -= sizeof *last;
            roll_back_holder(table, last->holder, from, to);
        }
        return;
    }
    list_each_safe(struct lock_holder, h, &txn->holders, txn_link)
        roll_back_holder(table, h, from, to);
    buf_reset(&txn->journal);
    txn->journal_from = to >= txn->seq ? from : txn->seq + 1;
}

void lock_waits_fail(struct lock_table *table, struct lock_txn *txn, int code)
{
    struct list_node *node;
    while ((node = list_first(&txn->waits))) {
        struct lock_waiter *waiter = container_of(node, struct lock_waiter, txn_link);
        struct lock_row *row = waiter->row;
        leave_queue(waiter);
        waiter->failed = code;
        table->waiter_woken(waiter);
        grant_waiters(table, row);
        drop_row_if_idle(table, row);
    }
}

/* ---- values --------------------------------------------------------------------------------- */

static bool is_held_as(const struct lock_row *row, const struct lock_txn *txn, uint8_t mode)
{
    list_each(struct lock_holder, h, &row->holders,
              row_link) if (h->txn == txn && h->mode == mode) return true;
    return false;
}

static void put_value(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                      uint32_t seq, enum lock_op op, const void *data, uint32_t len)
{
    assert(!row->writer || row->writer == txn);
    assert(is_table_row(row) ? is_held_as(row, txn, LOCK_CHANGE)
                             : lock_held(row, txn) >= KV_LOCK_NO_KEY_UPDATE); /* 1 */
    assert(txn->phase == LOCK_ACTIVE && !txn->settling);
    struct lock_value *value = arena_new(&txn->arena, struct lock_value);
    value->seq = seq;
    value->op = (uint8_t)op;
    value->len = len;
    value->data = data;
    value->older = row->value;
    row->value = value;
    row->writer = txn;
    struct lock_holder *holder = find_holder(row, txn);
    holder->spilled = false;
    add_to_journal(holder, seq);
    txn->bytes += sizeof *value + len;
    table->bytes += sizeof *value + len;
}

void lock_value_put(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                    uint32_t seq, enum lock_op op, const void *data, uint32_t len)
{
    void *copy = len ? arena_memdup(&txn->arena, data, len) : NULL;
    put_value(table, txn, row, seq, op, copy, len);
}

void lock_value_take(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                     uint32_t seq, enum lock_op op, void *take_block, uint32_t len)
{
    arena_take(&txn->arena, take_block);
    put_value(table, txn, row, seq, op, take_block, len);
}

void lock_value_borrow(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                       enum lock_op op, const void *data, uint32_t len)
{
    put_value(table, txn, row, 0, op, len ? data : NULL, len);
}

bool lock_value_undo(struct lock_table *table, struct lock_txn *txn, struct lock_row *row,
                     uint32_t seq)
{
    if (row->writer != txn || !row->value || row->value->seq != seq)
        return false;
    assert(txn->phase == LOCK_ACTIVE);
    row->value = row->value->older;
    if (row->value)
        return true;
    row->writer = NULL;
    if (!txn->spill && find_holder(row, txn)->seq == seq)
        lock_release(table, txn, row);
    return true;
}

const struct lock_value *lock_value_seen(const struct lock_row *row, uint32_t read_seq,
                                         const struct kv_seq_range *voided, uint32_t n_void)
{
    const struct lock_value *value = row->value;
    while (value && (value->seq >= read_seq || kv_read_is_void(voided, n_void, value->seq)))
        value = value->older;
    return value;
}

/* ---- the life of a transaction -------------------------------------------------------------- */

void lock_txn_publish(struct lock_table *table, struct lock_txn *txn, hlc_time ts, uint32_t epoch)
{
    assert(ts && txn->phase != LOCK_PUBLISHED && !txn->settling);
    assert(txn->phase == LOCK_ACTIVE || epoch >= txn->epoch); /* staged again */
    if (txn->phase == LOCK_ACTIVE)
        table->prepared_count++;
    /* Prepared again under a higher epoch: readers are held from the first timestamp on. */
    if (!txn->prep_ts || ts < txn->prep_ts)
        txn->prep_ts = ts;
    txn->phase = LOCK_PUBLISHED;
    set_undecided(table, txn, !txn->one_group);
    txn->epoch = epoch;
}

static void wake_watchers(struct lock_table *table, struct lock_txn *txn)
{
    struct list_node *node;
    while ((node = list_pop_front(&txn->watchers))) {
        struct lock_watch *watch = container_of(node, struct lock_watch, link);
        watch->ended = true;
        watch->outcome_ts = txn->outcome_ts;
        table->watch_woken(watch);
    }
}

void lock_txn_unpublish(struct lock_table *table, struct lock_txn *txn)
{
    if (txn->phase == LOCK_ACTIVE)
        return;
    assert(txn->phase == LOCK_PUBLISHED && table->prepared_count);
    table->prepared_count--;
    txn->phase = LOCK_ACTIVE;
    set_undecided(table, txn, false);
    txn->prep_ts = 0;
    wake_watchers(table, txn);
}

void lock_txn_prepared(struct lock_table *table, struct lock_txn *txn)
{
    if (txn->phase == LOCK_ACTIVE)
        table->prepared_count++;
    assert(txn->prep_ts); /* readers would pass it by */
    txn->phase = LOCK_PREPARED;
}

void lock_txn_count_parked(struct lock_table *table, struct lock_txn *txn, size_t bytes)
{
    table->parked_bytes += bytes - txn->parked_bytes;
    txn->parked_bytes = bytes;
}

size_t lock_txn_measure(const struct lock_txn *txn)
{
    size_t bytes = txn->bytes;
    list_each(struct lock_holder, h, &txn->holders, txn_link)
    {
        if (h->row->writer == txn) /* Other rows may be shared. */
            bytes += row_bytes(h->row);
    }
    return bytes;
}

/* ---- side tablets --------------------------------------------------------------------------- */

void lock_txn_spill(struct lock_table *table, struct lock_txn *txn, uint64_t storage)
{
    assert(!txn->spill);
    txn->spill = storage;
    list_push_back(&table->spilled, &txn->spill_link);
    if (table->summary)
        lock_summary_add(&table->summary->spilled_count, 1);
}

void lock_forget(struct lock_table *table, struct lock_holder *holder)
{
    struct lock_txn *txn = holder->txn;
    struct lock_row *row = holder->row;
    assert(txn->spill && !is_table_row(row)); /* 5 */
    holder->spilled = true;
    if (row->writer == txn) {
        row->writer = NULL;
        row->value = NULL;
    }
    if (!list_is_empty(&row->waiters))
        return;
    list_remove(&holder->row_link);
    list_remove(&holder->txn_link);
    txn->lock_count--;
    holder->row = NULL;
    table->moves++;
    drop_row_if_idle(table, row);
}

void lock_note_again(struct lock_txn *txn, struct lock_row *row)
{
    find_holder(row, txn)->again = true;
}

struct lock_row *lock_restore(struct lock_table *table, struct lock_txn *txn, uint64_t storage,
                              uint16_t shard, const void *key, uint32_t key_len, uint8_t mode,
                              uint32_t seq)
{
    struct lock_row *row = need_row(table, storage, shard, key, key_len);
    assert(txn->spill && !is_table_row(row));
    /* Who has the row now got it because it was given back: a new leader is not told of that. */
    if (!find_holder(row, txn) && !is_blocked_by_holders(row, txn, mode)) {
        add_holder(table, txn, row, mode);
        struct lock_holder *holder = find_holder(row, txn);
        holder->spilled = true;
        holder->seq = seq;
        bypass_journal(txn, seq);
    }
    return row;
}

/* Releases either the table locks or the row locks of a committed transaction. */
static void release_committed(struct lock_table *table, struct lock_txn *txn, bool is_of_tables)
{
    list_each_safe(struct lock_holder, h, &txn->holders, txn_link)
    {
        if (is_table_row(h->row) != is_of_tables)
            continue;
        if (h->row->writer == txn) {
            h->row->writer = NULL;
            h->row->value = NULL;
        }
        release_holder(table, h);
    }
}

void lock_txn_release_rows(struct lock_table *table, struct lock_txn *txn, hlc_time ts)
{
    assert(txn->phase == LOCK_PREPARED && !txn->spill && ts >= txn->prep_ts);
    release_committed(table, txn, false);
    set_undecided(table, txn, false);
    txn->is_released = true;
    txn->outcome_ts = ts;
    wake_watchers(table, txn);
}

void lock_txn_settle(struct lock_table *table, struct lock_txn *txn, hlc_time ts)
{
    assert(txn->spill && !txn->settling && ts >= txn->prep_ts);
    release_committed(table, txn, true);
    txn->settling = true;
    txn->outcome_ts = ts;
    lock_txn_prepared(table, txn);
    wake_watchers(table, txn);
}

void lock_txn_rename(struct lock_table *table, struct lock_txn *txn, const struct kv_txn_id *id)
{
    assert(!txn->spill && list_is_empty(&txn->waits) && !lock_table_txn(table, id));
    hashmap_remove(&table->txns, &txn->id, sizeof txn->id);
    txn->id = *id;
    hashmap_put(&table->txns, &txn->id, sizeof txn->id, txn);
    set_undecided(table, txn, false);
    lock_txn_renumber(table, txn);
    table->prepared_count -= txn->phase != LOCK_ACTIVE;
    txn->phase = LOCK_ACTIVE;
    txn->prep_ts = txn->outcome_ts = 0;
    txn->request = txn->running = txn->published_ns = txn->heard_ns = 0;
    txn->recovering = false;
    buf_reset(&txn->journal);
    txn->journal_from = 0;
    wake_watchers(table, txn);
}

void lock_txn_end(struct lock_table *table, struct lock_txn *txn, int code)
{
    lock_waits_fail(table, txn, code);
    set_undecided(table, txn, false);
    if (table->summary)
        lock_summary_end_txn(table->summary, txn->incarnation);
    if (txn->spill)
        list_remove(&txn->spill_link);
    if (txn->spill && table->summary)
        lock_summary_add(&table->summary->spilled_count, -1);
    assert(txn->phase == LOCK_ACTIVE || table->prepared_count);
    if (txn->phase != LOCK_ACTIVE)
        table->prepared_count--;
    hashmap_remove(&table->txns, &txn->id, sizeof txn->id);
    struct list_node *node;
    while ((node = list_pop_front(&txn->holders))) {
        struct lock_holder *holder = container_of(node, struct lock_holder, txn_link);
        struct lock_row *row = holder->row;
        list_remove(&holder->row_link);
        if (row->writer == txn) {
            row->writer = NULL;
            row->value = NULL;
        }
        grant_waiters(table, row);
        drop_row_if_idle(table, row);
    }
    wake_watchers(table, txn);
    assert(list_is_empty(&txn->waits) && table->bytes >= txn->bytes);
    table->bytes -= txn->bytes;
    table->parked_bytes -= txn->parked_bytes;
    buf_done(&txn->reply);
    buf_done(&txn->released);
    buf_done(&txn->journal);
    replaced_rows_destroy(txn->replaced);
    if (txn->heir)
        *txn->heir = txn->arena;
    else
        arena_done(&txn->arena);
    mem_budget_free(BUDGET_LOCKS, txn->spill_filter);
    mem_budget_free(BUDGET_LOCKS, txn);
}

void lock_watch_add(struct lock_watch *watch, struct lock_txn *txn)
{
    /* Other transactions may go on for hours. */
    assert(txn->phase != LOCK_ACTIVE || txn->dropping || watch->is_brief);
    watch->txn = txn;
    watch->ended = false;
    list_push_back(&txn->watchers, &watch->link);
}

void lock_watch_remove(struct lock_watch *watch)
{
    list_remove(&watch->link);
}

#include "storage/txn/group/closed_timestamps.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"

enum {
    COUNTING_US = 1000000, /* read_lease_reads counts the reads within this time. */
    LEASE_REQUEST_PAUSE_US = 200000,
    FORCED_LEASE_REQUEST_PAUSE_US = 5000,
    READ_INDEX_PAUSE_US = 1000000,
    STALE_IDLE_US = 60000000,
};

struct reference_lease {
    hlc_time granted_ts;
    uint64_t until_us;
};

bool table_list_add(struct table_list *list, uint64_t id)
{
    for (uint32_t i = 0; i < list->n; i++)
        if (list->ids[i] == id)
            return true;
    if (list->n == TABLE_LIST_MAX)
        return false;
    list->ids[list->n++] = id;
    return true;
}

void closed_init(struct closed_timestamps *c)
{
    lock_init(&c->lock);
    intmap_init(&c->references);
}

void closed_done(struct closed_timestamps *c)
{
    closed_expire_references(c, UINT64_MAX);
    intmap_done(&c->references);
    lock_done(&c->lock);
}

static struct closed_table *find_table(struct closed_timestamps *c, uint64_t id)
{
    for (uint32_t i = 0; i < CLOSED_TABLES_MAX; i++)
        if (c->tables[i].id == id)
            return &c->tables[i];
    return NULL;
}

/* Replaces the least recently used entry if the table has none. Losing an entry is harmless,
 * because the table is then read at the leader. */
static struct closed_table *use_table(struct closed_timestamps *c, uint64_t id, uint64_t now_us)
{
    struct closed_table *table = find_table(c, id);
    if (!table) {
        table = c->tables;
        for (uint32_t i = 1; i < CLOSED_TABLES_MAX; i++)
            if (c->tables[i].used_us < table->used_us)
                table = &c->tables[i];
        *table = (struct closed_table){.id = id};
    }
    table->used_us = now_us;
    return table;
}

static void raise_to(uint64_t *value, uint64_t at_least)
{
    if (*value < at_least)
        *value = at_least;
}

bool closed_covers(struct closed_timestamps *c, uint64_t table, hlc_time ts, uint64_t *index)
{
    if (ts > atomic_load_explicit(&c->newest, memory_order_relaxed))
        return false;
    lock_take(&c->lock);
    const struct closed_table *entry = find_table(c, table);
    bool covers = ts <= c->group_ts || (entry && ts <= entry->ts);
    const struct reference_lease *lease = covers ? NULL : intmap_get(&c->references, table);
    if (lease && ts <= reference_limit(lease->granted_ts)) {
        raise_to(&c->promised_ts, ts);
        covers = true;
    }
    *index = c->index;
    lock_give(&c->lock);
    return covers;
}

struct read_index_start closed_start_request(struct closed_timestamps *c, uint64_t now_us)
{
    lock_take(&c->lock);
    struct read_index_start start = {now_us, c->index, c->revocations};
    lock_give(&c->lock);
    return start;
}

static void store_reference(struct closed_timestamps *c, uint64_t table, hlc_time ts,
                            uint64_t sent_us)
{
    struct reference_lease *lease = intmap_get(&c->references, table);
    if (!lease) {
        lease = mem_zalloc(1, sizeof *lease);
        intmap_put(&c->references, table, lease);
    }
    raise_to(&lease->granted_ts, ts);
    raise_to(&lease->until_us, sent_us + REFERENCE_LEASE_US);
}

void closed_store(struct closed_timestamps *c, const struct table_list *tables,
                  const struct read_index_start *start, const struct read_index *response,
                  bool ignores_revocations)
{
    lock_take(&c->lock);
    hlc_time newest = atomic_load(&c->newest);
    raise_to(&c->index, response->index);
    raise_to(&c->group_ts, response->group_ts);
    raise_to(&newest, response->group_ts);
    if (start->sent_us < c->stale_until_us && response->group_ts > c->stale_ts) {
        c->stale_ts = response->group_ts;
        c->stale_sent_us = start->sent_us;
    }
    bool accepts_leases = c->revocations == start->revocations || ignores_revocations;
    for (uint32_t i = 0; i < tables->n; i++) {
        if (response->is_for_references) {
            if (!response->is_leased[i] || !accepts_leases)
                continue;
            store_reference(c, tables->ids[i], response->table_ts[i], start->sent_us);
            raise_to(&newest, reference_limit(response->table_ts[i]));
            continue;
        }
        struct closed_table *table = use_table(c, tables->ids[i], start->sent_us);
        raise_to(&table->ts, response->table_ts[i]);
        raise_to(&newest, response->table_ts[i]);
        /* The lease counts from the request, so it ends here before it ends at the leader. */
        if (response->is_leased[i] && accepts_leases)
            raise_to(&table->lease_until_us, start->sent_us + READ_LEASE_US);
    }
    atomic_store(&c->newest, newest);
    lock_give(&c->lock);
}

void closed_pause_requests(struct closed_timestamps *c, const struct table_list *tables,
                           uint64_t now_us)
{
    lock_take(&c->lock);
    for (uint32_t i = 0; i < tables->n; i++)
        use_table(c, tables->ids[i], now_us)->read_index_after_us = now_us + READ_INDEX_PAUSE_US;
    lock_give(&c->lock);
}

bool closed_is_paused(struct closed_timestamps *c, const struct table_list *tables, uint64_t now_us)
{
    bool is_paused = false;
    lock_take(&c->lock);
    for (uint32_t i = 0; i < tables->n; i++) {
        const struct closed_table *table = find_table(c, tables->ids[i]);
        is_paused |= table && now_us < table->read_index_after_us;
    }
    lock_give(&c->lock);
    return is_paused;
}

/* Counts one read, and returns whether to request the table's lease now. Far from the leader, a
 * few reads that have waited long are enough, and a renewal must start earlier. */
static bool count_read(struct closed_table *table, uint64_t now_us, uint64_t round_trip_us)
{
    if (now_us > table->counted_since_us + COUNTING_US) {
        table->counted_since_us = now_us;
        table->reads = 0;
    }
    table->reads++;
    bool has_waited = (table->reads - 1) * round_trip_us >= COUNTING_US / 4;
    bool is_due = now_us < table->lease_until_us
                      ? table->lease_until_us - now_us < READ_LEASE_US / 2 + round_trip_us
                      : has_waited || table->reads >= OPTIMIZATION(read_lease_reads);
    if (!is_due || now_us < table->lease_request_after_us)
        return false;
    uint64_t pause_us = LEASE_REQUEST_PAUSE_US / (round_trip_us > READ_LEASE_US / 2 ? 2 : 1);
    table->lease_request_after_us =
        now_us + (OPTIMIZATION_IS_FORCED(read_leases) ? FORCED_LEASE_REQUEST_PAUSE_US : pause_us);
    return true;
}

hlc_time closed_use_leases(struct closed_timestamps *c, const struct table_list *tables,
                           uint64_t now_us, uint64_t round_trip_us, struct table_list *wanted)
{
    hlc_time ts = 0;
    bool are_leased = true;
    wanted->n = 0;
    lock_take(&c->lock);
    for (uint32_t i = 0; i < tables->n; i++) {
        struct closed_table *table = use_table(c, tables->ids[i], now_us);
        if (count_read(table, now_us, round_trip_us))
            table_list_add(wanted, table->id);
        are_leased &= now_us < table->lease_until_us;
        raise_to(&ts, table->ts);
    }
    /* No leased table has changed since its own timestamp. Its next commit will be above every
     * timestamp that the group has reported so far, so the largest one is closed for all. */
    for (uint32_t i = 0; are_leased && i < tables->n; i++) {
        struct closed_table *table = find_table(c, tables->ids[i]);
        are_leased = table != NULL;
        if (table)
            table->ts = ts;
    }
    lock_give(&c->lock);
    return are_leased ? ts : 0;
}

struct held_lease closed_find_lease(struct closed_timestamps *c, uint64_t table)
{
    struct held_lease lease = {0};
    lock_take(&c->lock);
    const struct closed_table *entry = find_table(c, table);
    if (entry)
        lease = (struct held_lease){entry->ts, entry->lease_until_us, c->revocations};
    lock_give(&c->lock);
    return lease;
}

uint64_t closed_count_revocations(struct closed_timestamps *c)
{
    lock_take(&c->lock);
    uint64_t count = c->revocations;
    lock_give(&c->lock);
    return count;
}

hlc_time closed_revoke_lease(struct closed_timestamps *c, uint64_t table)
{
    lock_take(&c->lock);
    struct closed_table *entry = find_table(c, table);
    if (entry)
        entry->lease_until_us = 0;
    free(intmap_remove(&c->references, table));
    c->revocations++;
    hlc_time promised_ts = c->promised_ts;
    lock_give(&c->lock);
    return promised_ts;
}

hlc_time closed_find_reference(struct closed_timestamps *c, uint64_t table, uint64_t at_us)
{
    lock_take(&c->lock);
    const struct reference_lease *lease = intmap_get(&c->references, table);
    hlc_time ts = lease && at_us < lease->until_us ? lease->granted_ts : 0;
    lock_give(&c->lock);
    return ts;
}

void closed_expire_references(struct closed_timestamps *c, uint64_t now_us)
{
    lock_take(&c->lock);
    for (size_t i = 0; i < c->references.entry_count; i++) {
        const struct intmap_entry *entry = &c->references.entries[i];
        const struct reference_lease *lease = entry->value;
        if (lease && now_us >= lease->until_us)
            free(intmap_remove(&c->references, entry->key));
    }
    lock_give(&c->lock);
}

hlc_time closed_use_stale(struct closed_timestamps *c, uint64_t bound_us, uint64_t now_us,
                          uint64_t *age_us)
{
    lock_take(&c->lock);
    *age_us = now_us > c->stale_sent_us ? now_us - c->stale_sent_us : 0;
    if (now_us >= c->stale_until_us || *age_us > c->stale_bound_us)
        c->stale_ts = 0;
    if (now_us >= c->stale_until_us)
        c->stale_bound_us = 0;
    raise_to(&c->stale_bound_us, bound_us);
    raise_to(&c->stale_until_us, now_us + bound_us + STALE_IDLE_US);
    hlc_time ts = c->stale_ts;
    lock_give(&c->lock);
    return ts;
}

bool closed_maintain_stale(struct closed_timestamps *c, uint64_t now_us, hlc_time *oldest_read)
{
    lock_take(&c->lock);
    bool is_expected = now_us < c->stale_until_us;
    if (!is_expected || now_us > c->stale_sent_us + c->stale_bound_us)
        c->stale_ts = 0;
    if (c->stale_ts && c->stale_ts < *oldest_read)
        *oldest_read = c->stale_ts;
    lock_give(&c->lock);
    return is_expected;
}

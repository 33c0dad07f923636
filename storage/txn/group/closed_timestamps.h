/* closed_timestamps.h: the timestamps up to which a replica may serve reads without its leader, and
 * the read leases that its node holds (transactions.md, F1 to F8, F11 and F12). Pure.
 *
 * A timestamp is closed for a table if every version of the table's rows at or below it is in the
 * tablets of a replica that has applied the log up to a known index. This stays true forever. The
 * leader reports one closed timestamp for the whole group, and a possibly later one for each table
 * that it was asked about.
 *
 * The lease of a reference table also closes the timestamps up to its *limit*, which is in the
 * future. A revocation takes that back, except for those that a read has used.
 *
 * Any core may call these functions. `now_us` is the time since the machine booted.
 */
#ifndef CAIRN_STORAGE_TXN_CLOSED_TIMESTAMPS_H
#define CAIRN_STORAGE_TXN_CLOSED_TIMESTAMPS_H

#include <stdatomic.h>

#include "base/hashmap.h"
#include "base/lock.h"
#include "storage/kv.h"

enum {
    CLOSED_TABLES_MAX = 64, /* The number of tables that a replica keeps track of. */
    TABLE_LIST_MAX = 16,
    READ_LEASE_US = 500000,
    REFERENCE_LEASE_US = 3000000,
};

/* Returns the limit of a reference table's lease that was granted at `ts`. */
static inline hlc_time reference_limit(hlc_time ts)
{
    return ts + hlc_make(REFERENCE_LEASE_US, 0);
}

struct table_list {
    uint32_t n;
    uint64_t ids[TABLE_LIST_MAX];
};

/* The leader's response to a read index request. The arrays follow the request's table_list. */
struct read_index {
    uint64_t index;
    hlc_time group_ts;
    hlc_time table_ts[TABLE_LIST_MAX];
    bool is_leased[TABLE_LIST_MAX];
    bool is_for_references; /* The leases are those of reference tables. */
};

/* The replica's state at the time when a read index request was sent. */
struct read_index_start {
    uint64_t sent_us;
    uint64_t index;
    uint64_t revocations;
};

/* A lease lasts until `until_us`, provided that the group still has this number of revocations. */
struct held_lease {
    hlc_time ts;
    uint64_t until_us;
    uint64_t revocations;
};

struct closed_table {
    uint64_t id;
    hlc_time ts;
    uint64_t used_us;
    uint64_t lease_until_us;
    uint32_t reads; /* The number of reads since `counted_since_us`. */
    uint64_t counted_since_us;
    uint64_t lease_request_after_us;
    uint64_t read_index_after_us; /* Until then, read index requests are expected to be in vain. */
};

struct closed_timestamps {
    _Atomic hlc_time newest; /* No timestamp in this struct is larger. */
    _Atomic bool is_refreshing;
    struct lock lock; /* Protects all following members. */
    uint64_t index;   /* The log index that a replica needs for any of these timestamps. */
    hlc_time group_ts;
    uint64_t revocations;
    /* Stale reads are expected until `stale_until_us`, and accept an age of up to `stale_bound_us`.
     * `stale_ts` is the value of `group_ts` that they use. It is 0 unless it has been protected
     * from garbage collection ever since it was requested at `stale_sent_us`. */
    uint64_t stale_until_us, stale_bound_us, stale_sent_us;
    hlc_time stale_ts;
    struct closed_table tables[CLOSED_TABLES_MAX];
    struct intmap references; /* Maps a reference table to its lease. */
    hlc_time promised_ts;     /* The largest snapshot that only such a lease has closed. */
};

/* Adds a table unless the list has it. Returns false if the list is full. */
bool table_list_add(struct table_list *list, uint64_t id);

/* `c` must be zeroed. */
void closed_init(struct closed_timestamps *c);
void closed_done(struct closed_timestamps *c);

/* Returns whether `ts` is closed for the table. If so, *index is the log index that is needed. */
bool closed_covers(struct closed_timestamps *c, uint64_t table, hlc_time ts, uint64_t *index);
struct read_index_start closed_start_request(struct closed_timestamps *c, uint64_t now_us);
/* Stores a response. Its leases are ignored if a revocation has arrived since `start`, unless
 * `ignores_revocations` (an injected bug) is set. */
void closed_store(struct closed_timestamps *c, const struct table_list *tables,
                  const struct read_index_start *start, const struct read_index *response,
                  bool ignores_revocations);

/* Records that a read index request for these tables was in vain, and tests for that. */
void closed_pause_requests(struct closed_timestamps *c, const struct table_list *tables,
                           uint64_t now_us);
bool closed_is_paused(struct closed_timestamps *c, const struct table_list *tables,
                      uint64_t now_us);

/* Counts a read of the tables. If all of them are leased, it returns a closed timestamp at which
 * they have their current contents, and otherwise 0. *wanted receives the tables whose leases the
 * caller should request or renew. */
hlc_time closed_use_leases(struct closed_timestamps *c, const struct table_list *tables,
                           uint64_t now_us, uint64_t round_trip_us, struct table_list *wanted);
/* Returns the table's lease, whose `until_us` is 0 if there is none. */
struct held_lease closed_find_lease(struct closed_timestamps *c, uint64_t table);
uint64_t closed_count_revocations(struct closed_timestamps *c);
/* Gives up the table's lease, and returns a timestamp above which its next write must commit. */
hlc_time closed_revoke_lease(struct closed_timestamps *c, uint64_t table);

/* If the lease of the reference table lasts beyond `at_us`, this returns a timestamp at or above
 * all commits of the table, and otherwise 0. */
hlc_time closed_find_reference(struct closed_timestamps *c, uint64_t table, uint64_t at_us);
/* Frees the leases of reference tables that have expired. */
void closed_expire_references(struct closed_timestamps *c, uint64_t now_us);

/* Announces stale reads that accept an age of `bound_us`. Returns the timestamp for them, or 0.
 * *age_us is the time since that timestamp was requested. */
hlc_time closed_use_stale(struct closed_timestamps *c, uint64_t bound_us, uint64_t now_us,
                          uint64_t *age_us);
/* Returns whether stale reads are still expected. *oldest_read is lowered to the timestamp that
 * garbage collection must preserve for them. */
bool closed_maintain_stale(struct closed_timestamps *c, uint64_t now_us, hlc_time *oldest_read);

#endif

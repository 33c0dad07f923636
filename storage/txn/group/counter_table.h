/* counter_table.h: the sequence counters in the memory of a leader (kv_counter.h). The functions do
 * no I/O. The caller checks leadership, the locks and the version of a counter's row.
 *
 * The holder of a row's lock makes a reservation, which takes effect when its transaction commits.
 * A reservation whose transaction aborts is replaced by the next one. An extension is a reservation
 * during which the counter continues to count.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_COUNTER_TABLE_H
#define CAIRN_STORAGE_TXN_GROUP_COUNTER_TABLE_H

#include "base/hashmap.h"
#include "base/list.h"
#include "base/runtime/sync.h"
#include "storage/kv_counter.h"

struct counter_values {
    struct kv_counter_options options;
    struct kv_counter_state state;
    uint64_t reserved; /* The number of values after `state` that the row covers. */
};

struct counter {
    /* Whether `values` is in force, provided that the row has no version after `row_ts`. */
    bool is_valid;
    struct counter_values values;
    hlc_time row_ts;
    uint64_t reserve_size; /* How many values the last reservation has asked for. */
    /* When the last reservation was made, or first used. A long commit must not keep it small. */
    uint64_t reserved_at_ns;
    uint64_t used_at_ns;
    bool is_unused; /* Whether no value was drawn since that reservation has committed. */
    /* Until this time, a chosen caller or the leader's writer is expected to reserve values. */
    uint64_t expects_until_ns;
    bool is_low; /* Whether the counter is in the table's `low` list. */
    struct list_node low_link;
    /* The reservation. These fields are set while the counter is in the table's `pending` list. */
    bool is_pending;
    struct list_node link;
    struct kv_txn_id txn;
    struct counter_values next; /* For an extension, only `reserved` is set, to the added values. */
    bool is_extension;
    struct kv_counter_answer answer; /* Kept for a duplicate of the request. */
    /* The hash key consists of `storage` and the first `key_len` bytes of `key`. */
    uint32_t key_len;
    struct counter_name {
        storage_id storage;
        uint8_t key[KV_COUNTER_KEY_BYTES_MAX];
    } name;
};

/* The background fiber that extends the counters of a group and writes them back
 * (kv_counter_writer.h). It runs as long as the group has counters. */
struct counter_writer {
    task_fn *run;
    bool is_running;
    /* The number of requests to write back all counters, and how many of them have been served. */
    uint64_t requested, served;
    /* Woken when one of these changes, when a counter runs low, and when the leadership ends. */
    struct wait_queue changed;
    struct kv_txn_id txn; /* Its transaction, which may begin even during a transfer. */
};

struct counter_table {
    struct hashmap counters;
    struct list pending;
    struct list low; /* The counters that are due for an extension. */
};

void counter_table_init(struct counter_table *table);
/* Removes all counters and frees their memory. The table remains usable. */
void counter_table_clear(struct counter_table *table);

/* Returns NULL if the request's row has no counter. */
struct counter *counter_table_find(const struct counter_table *table,
                                   const struct kv_counter_request *request);
void counter_table_remove(struct counter_table *table, struct counter *counter);

/* Takes the requested values if all of them are reserved. `counter` may be NULL. */
struct kv_counter_answer counter_table_draw(struct counter *counter,
                                            const struct kv_counter_request *request,
                                            uint64_t now_ns);
/* Takes the requested values for `txn`, which has locked the row. If they are not reserved, it
 * makes a reservation, which includes further values if `reserves_ahead` is set. */
struct kv_counter_answer counter_table_reserve(struct counter_table *table,
                                               const struct kv_counter_request *request,
                                               const struct kv_txn_id *txn, bool reserves_ahead,
                                               uint64_t now_ns);
/* Returns true if the caller, which got no values, is to make the reservation, and then expects
 * that until `until_ns`. Returns false while a reservation is already expected. */
bool counter_table_choose_caller(struct counter_table *table,
                                 const struct kv_counter_request *request, uint64_t now_ns,
                                 uint64_t until_ns);
/* Adds the counter to the `low` list if half of its reserve is used, and returns whether it did. An
 * extension is then expected until `until_ns`. */
bool counter_table_note_low(struct counter_table *table, struct counter *counter,
                            uint64_t until_ns);
/* Removes and returns the first counter of the `low` list. Returns NULL if that is empty. */
struct counter *counter_table_pop_low(struct counter_table *table);
/* Begins an extension for `txn`, which has locked the row and will write the new ceiling to it.
 * Answers KV_COUNTER_NONE if none is due. `counter` may be NULL. */
struct kv_counter_answer counter_table_extend(struct counter_table *table, struct counter *counter,
                                              const struct kv_txn_id *txn, uint64_t now_ns);
/* Returns whether `txn` has made the pending reservation of the counter, which may be NULL. */
bool counter_is_pending_for(const struct counter *counter, const struct kv_txn_id *txn);
/* Makes a reservation of no values for `txn`, which has locked the row and will write the exact
 * state to it. `counter` may be NULL. */
struct kv_counter_answer counter_table_release(struct counter_table *table, struct counter *counter,
                                               const struct kv_txn_id *txn);
/* Puts the reservations of a transaction that has committed into effect. */
void counter_table_commit(struct counter_table *table, const struct kv_txn_id *txn,
                          hlc_time commit_ts);

/* Returns whether the loss of the counter might leave a gap. */
static inline bool counter_has_reserve(const struct counter *counter)
{
    return counter->is_valid && counter->values.reserved;
}

#endif

/* counter_table.c: counts the values of sequences, and decides how many to reserve. */
#include "storage/txn/group/counter_table.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/txn/entry/kv_read.h"

/* The reserve of a counter grows until it lasts this long. */
#define RESERVE_TARGET_NS UINT64_C(1000000000)

struct kv_counter_range kv_counter_advance(const struct kv_counter_options *options,
                                           struct kv_counter_state *state, uint64_t wanted)
{
    assert(wanted > 0 && options->increment != 0);
    int64_t increment = options->increment;
    bool ascends = increment > 0;
    int64_t limit = ascends ? options->max : options->min;
    int128 first = (int128)state->last + (state->is_called ? increment : 0);
    if (state->is_called && (ascends ? first > limit : first < limit)) {
        if (!options->cycle)
            return (struct kv_counter_range){0};
        first = ascends ? options->min : options->max;
    }
    int128 further = (limit - first) / increment;
    uint64_t count = further < 0 ? 1 : further < wanted ? (uint64_t)further + 1 : wanted;
    state->last = (int64_t)(first + (int128)(count - 1) * increment);
    state->is_called = true;
    return (struct kv_counter_range){.first = (int64_t)first, .count = count};
}

/* ---- the table ---- */

void counter_table_init(struct counter_table *table)
{
    hashmap_init(&table->counters);
    list_init(&table->pending);
}

void counter_table_clear(struct counter_table *table)
{
    for (size_t i = 0; i < table->counters.entry_count; i++)
        free(table->counters.entries[i].value);
    hashmap_done(&table->counters);
    counter_table_init(table);
}

static struct counter_name name_of(const struct kv_counter_request *request)
{
    struct counter_name name = {.storage = request->storage};
    memcpy(name.key, request->key, request->key_len);
    return name;
}

static size_t name_len(uint32_t key_len)
{
    return offsetof(struct counter_name, key) + key_len;
}

struct counter *counter_table_find(const struct counter_table *table,
                                   const struct kv_counter_request *request)
{
    struct counter_name name = name_of(request);
    return hashmap_get(&table->counters, &name, name_len(request->key_len));
}

static struct counter *add_counter(struct counter_table *table,
                                   const struct kv_counter_request *request)
{
    struct counter *counter = mem_zalloc(1, sizeof *counter);
    counter->name = name_of(request);
    counter->key_len = request->key_len;
    hashmap_put(&table->counters, &counter->name, name_len(counter->key_len), counter);
    return counter;
}

static void end_pending(struct counter *counter)
{
    if (counter->is_pending)
        list_remove(&counter->link);
    counter->is_pending = false;
}

void counter_table_remove(struct counter_table *table, struct counter *counter)
{
    end_pending(counter);
    hashmap_remove(&table->counters, &counter->name, name_len(counter->key_len));
    free(counter);
}

/* ---- values ---- */

static bool are_same_options(const struct kv_counter_options *a, const struct kv_counter_options *b)
{
    return a->increment == b->increment && a->min == b->min && a->max == b->max &&
           a->cycle == b->cycle;
}

struct kv_counter_answer counter_table_draw(struct counter *counter,
                                            const struct kv_counter_request *request,
                                            uint64_t now_ns)
{
    struct kv_counter_answer none = {.outcome = KV_COUNTER_NONE};
    /* A request with other options may have outlived its sender and an ALTER SEQUENCE. */
    if (!counter || !counter->is_valid ||
        !are_same_options(&counter->values.options, &request->options))
        return none;
    struct kv_counter_state state = counter->values.state;
    struct kv_counter_range range = kv_counter_advance(&request->options, &state, request->wanted);
    if (range.count > counter->values.reserved)
        return none;
    counter->values.state = state;
    counter->values.reserved -= range.count;
    counter->used_at_ns = now_ns;
    return (struct kv_counter_answer){.outcome = KV_COUNTER_SERVED, .range = range};
}

static uint64_t choose_reserve_size(const struct counter *counter, uint64_t now_ns)
{
    uint64_t size = counter->reserve_size;
    if (now_ns - counter->reserved_at_ns >= RESERVE_TARGET_NS)
        size /= 2;
    else if (counter->is_valid) /* The last reserve was used up, and not given up. */
        size *= 2;
    uint64_t least = (uint64_t)OPTIMIZATION(sequence_reserve_min);
    uint64_t most = (uint64_t)OPTIMIZATION(sequence_reserve_max);
    return size < least ? least : size > most ? most : size;
}

static bool is_pending_for(const struct counter *counter, const struct kv_txn_id *txn)
{
    return counter->is_pending && kv_txn_id_equal(&counter->txn, txn);
}

static struct kv_counter_answer begin_pending(struct counter_table *table, struct counter *counter,
                                              const struct kv_txn_id *txn,
                                              struct kv_counter_range range,
                                              struct kv_counter_state ceiling)
{
    end_pending(counter);
    list_push_back(&table->pending, &counter->link);
    counter->is_pending = true;
    counter->txn = *txn;
    counter->answer = (struct kv_counter_answer){KV_COUNTER_MUST_WRITE, range, ceiling};
    return counter->answer;
}

struct kv_counter_answer counter_table_reserve(struct counter_table *table,
                                               const struct kv_counter_request *request,
                                               const struct kv_txn_id *txn, bool reserves_ahead,
                                               uint64_t now_ns)
{
    struct counter *counter = counter_table_find(table, request);
    /* The transaction may already have written the ceiling from the first answer. */
    if (counter && is_pending_for(counter, txn))
        return counter->answer;
    struct kv_counter_answer answer = counter_table_draw(counter, request, now_ns);
    if (answer.outcome == KV_COUNTER_SERVED)
        return answer;
    struct kv_counter_state state =
        counter && counter->is_valid ? counter->values.state : request->row;
    struct kv_counter_range range = kv_counter_advance(&request->options, &state, request->wanted);
    if (!range.count)
        return (struct kv_counter_answer){.outcome = KV_COUNTER_SERVED};

    counter = counter ? counter : add_counter(table, request);
    counter->reserve_size = choose_reserve_size(counter, now_ns);
    counter->reserved_at_ns = counter->used_at_ns = now_ns;
    counter->next = (struct counter_values){.options = request->options, .state = state};
    if (reserves_ahead)
        counter->next.reserved =
            kv_counter_advance(&request->options, &state, counter->reserve_size).count;
    return begin_pending(table, counter, txn, range, state);
}

struct kv_counter_answer counter_table_release(struct counter_table *table, struct counter *counter,
                                               const struct kv_txn_id *txn)
{
    if (!counter || !counter_has_reserve(counter))
        return (struct kv_counter_answer){.outcome = KV_COUNTER_NONE};
    counter->next = (struct counter_values){0};
    return begin_pending(table, counter, txn, (struct kv_counter_range){0}, counter->values.state);
}

void counter_table_commit(struct counter_table *table, const struct kv_txn_id *txn,
                          hlc_time commit_ts)
{
    list_each_safe(struct counter, counter, &table->pending, link)
    {
        if (!is_pending_for(counter, txn))
            continue;
        end_pending(counter);
        counter->values = counter->next;
        counter->is_valid = counter->values.reserved != 0;
        counter->row_ts = commit_ts;
    }
}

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
    list_init(&table->low);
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
    counter->is_pending = counter->is_extension = false;
}

void counter_table_remove(struct counter_table *table, struct counter *counter)
{
    end_pending(counter);
    if (counter->is_low)
        list_remove(&counter->low_link);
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
    if (counter->is_unused)
        counter->reserved_at_ns = now_ns;
    counter->is_unused = false;
    return (struct kv_counter_answer){.outcome = KV_COUNTER_SERVED, .range = range};
}

/* `lasted_ns` is how long the whole of the last reserve has lasted, or would have. */
static uint64_t choose_reserve_size(const struct counter *counter, uint64_t lasted_ns)
{
    uint64_t size = counter->reserve_size;
    if (lasted_ns >= RESERVE_TARGET_NS)
        size /= 2;
    else if (counter->is_valid) /* The last reserve was used up, and not given up. */
        size *= 2;
    uint64_t least = (uint64_t)OPTIMIZATION(sequence_reserve_min);
    uint64_t most = (uint64_t)OPTIMIZATION(sequence_reserve_max);
    return size < least ? least : size > most ? most : size;
}

bool counter_is_pending_for(const struct counter *counter, const struct kv_txn_id *txn)
{
    return counter && counter->is_pending && kv_txn_id_equal(&counter->txn, txn);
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
    if (counter)
        counter->expects_until_ns = 0;
    /* The transaction may already have written the ceiling from the first answer. */
    if (counter_is_pending_for(counter, txn))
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
    counter->reserve_size = choose_reserve_size(counter, now_ns - counter->reserved_at_ns);
    counter->reserved_at_ns = counter->used_at_ns = now_ns;
    counter->next = (struct counter_values){.options = request->options, .state = state};
    if (reserves_ahead)
        counter->next.reserved =
            kv_counter_advance(&request->options, &state, counter->reserve_size).count;
    return begin_pending(table, counter, txn, range, state);
}

bool counter_table_choose_caller(struct counter_table *table,
                                 const struct kv_counter_request *request, uint64_t now_ns,
                                 uint64_t until_ns)
{
    struct counter *counter = counter_table_find(table, request);
    counter = counter ? counter : add_counter(table, request);
    if (now_ns < counter->expects_until_ns)
        return false;
    counter->expects_until_ns = until_ns;
    counter->used_at_ns = now_ns;
    return true;
}

/* Returns whether half of the reserve is used, and the sequence has further values behind it. */
static bool needs_extension(const struct counter *counter)
{
    struct counter_values values = counter->values;
    return counter->is_valid && values.reserved <= counter->reserve_size / 2 &&
           kv_counter_advance(&values.options, &values.state, values.reserved + 1).count >
               values.reserved;
}

bool counter_table_note_low(struct counter_table *table, struct counter *counter, uint64_t until_ns)
{
    if (counter->is_low || counter->is_pending || !needs_extension(counter))
        return false;
    counter->is_low = true;
    counter->expects_until_ns = until_ns;
    list_push_back(&table->low, &counter->low_link);
    return true;
}

struct counter *counter_table_pop_low(struct counter_table *table)
{
    struct list_node *node = list_pop_front(&table->low);
    if (!node)
        return NULL;
    struct counter *counter = container_of(node, struct counter, low_link);
    counter->is_low = false;
    return counter;
}

struct kv_counter_answer counter_table_extend(struct counter_table *table, struct counter *counter,
                                              const struct kv_txn_id *txn, uint64_t now_ns)
{
    struct kv_counter_answer none = {.outcome = KV_COUNTER_NONE};
    if (counter_is_pending_for(counter, txn))
        return counter->answer;
    if (counter)
        counter->expects_until_ns = 0;
    if (!counter || !needs_extension(counter))
        return none;
    counter->reserve_size = choose_reserve_size(counter, 2 * (now_ns - counter->reserved_at_ns));
    counter->reserved_at_ns = now_ns;
    struct counter_values ceiling = counter->values;
    uint64_t count =
        kv_counter_advance(&ceiling.options, &ceiling.state, counter->reserve_size).count;
    if (count <= ceiling.reserved)
        return none;
    counter->next = (struct counter_values){.reserved = count - ceiling.reserved};
    begin_pending(table, counter, txn, (struct kv_counter_range){0}, ceiling.state);
    counter->is_extension = true;
    return counter->answer;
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
        if (!counter_is_pending_for(counter, txn))
            continue;
        if (counter->is_extension)
            counter->values.reserved += counter->next.reserved;
        else
            counter->values = counter->next;
        end_pending(counter);
        counter->is_valid = counter->values.reserved != 0;
        counter->is_unused = true;
        counter->row_ts = commit_ts;
    }
}

/* key_load.c: keeps the sampled keys of the last two periods. */
#include "storage/txn/group/key_load.h"

#include <math.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"

#define PERIOD_NS UINT64_C(10000000000)
#define WANTED_NS (6 * PERIOD_NS)

enum { USES_MAX = 1024, KEY_BYTES_MAX = 256 };

static void free_key(const struct key_use *use)
{
    free((void *)use->key);
}

static void clear_period(struct key_load_period *period)
{
    for (uint32_t i = 0; i < period->uses.count; i++)
        free_key(&period->uses.items[i]);
    free(period->uses.items);
    *period = (struct key_load_period){0};
}

static void begin_period(struct key_load *load, uint64_t now_ns)
{
    clear_period(&load->previous);
    load->previous = load->current;
    load->current = (struct key_load_period){.start_ns = now_ns, .interval = 1};
    load->interval = 1;
}

static void stop_sampling(struct key_load *load)
{
    clear_period(&load->previous);
    clear_period(&load->current);
    load->interval = 0;
}

void key_load_init(struct key_load *load)
{
    *load = (struct key_load){0};
    lock_init(&load->lock);
}

void key_load_done(struct key_load *load)
{
    stop_sampling(load);
    lock_done(&load->lock);
}

void key_load_want(struct key_load *load, uint64_t now_ns)
{
    lock_take(&load->lock);
    load->wanted_until_ns = now_ns + WANTED_NS;
    if (!key_load_is_wanted(load))
        begin_period(load, now_ns);
    lock_give(&load->lock);
}

void key_load_age(struct key_load *load, uint64_t now_ns)
{
    if (!key_load_is_wanted(load))
        return;

    lock_take(&load->lock);
    if (now_ns >= load->wanted_until_ns)
        stop_sampling(load);
    else if (now_ns >= load->current.start_ns + PERIOD_NS)
        begin_period(load, now_ns);
    lock_give(&load->lock);
}

/* The choice within each pair is random, because reads and writes often alternate. */
static void halve_sample(struct key_load_period *period, uint64_t seed)
{
    struct key_use *items = period->uses.items;
    period->uses.count /= 2;
    period->interval *= 2;
    for (size_t i = 0; i < period->uses.count; i++) {
        size_t kept = 2 * i + hash_u64(i, seed) % 2;
        free_key(&items[kept ^ 1]);
        items[i] = items[kept];
    }
}

static void add_use(struct key_uses *uses, struct key_use use)
{
    use.key_len = use.key_len < KEY_BYTES_MAX ? use.key_len : KEY_BYTES_MAX;
    uint8_t *key = mem_alloc(use.key_len + 1);
    if (use.key_len)
        memcpy(key, use.key, use.key_len);
    use.key = key;

    if (!uses->items)
        uses->items = mem_alloc(USES_MAX * sizeof use);
    uses->items[uses->count++] = use;
}

void key_load_note(struct key_load *load, struct key_use use)
{
    uint64_t number = atomic_fetch_add_explicit(&load->use_count, 1, memory_order_relaxed);
    if (hash_u64(number, 0) & (load->interval - 1))
        return;

    lock_take(&load->lock);
    if (key_load_is_wanted(load))
        add_use(&load->current.uses, use);
    if (load->current.uses.count == USES_MAX) {
        halve_sample(&load->current, number);
        load->interval = load->current.interval;
    }
    lock_give(&load->lock);
}

static void copy_period(const struct key_load_period *period, double seconds, struct arena *arena,
                        struct key_uses *out)
{
    for (uint32_t i = 0; i < period->uses.count; i++) {
        struct key_use use = period->uses.items[i];
        use.key = arena_memdup(arena, use.key, use.key_len);
        use.rate = period->interval / seconds;
        out->items[out->count++] = use;
    }
}

struct key_uses key_load_copy(struct key_load *load, uint64_t now_ns, struct arena *arena)
{
    lock_take(&load->lock);
    uint64_t start_ns = load->previous.interval ? load->previous.start_ns : load->current.start_ns;
    double seconds = fmax(((double)now_ns - (double)start_ns) / 1e9, 1);
    uint32_t count = load->previous.uses.count + load->current.uses.count;
    struct key_uses uses = {.items = arena_array(arena, struct key_use, count + 1)};
    copy_period(&load->previous, seconds, arena, &uses);
    copy_period(&load->current, seconds, arena, &uses);
    lock_give(&load->lock);
    return uses;
}

bool key_use_is_in(const struct key_use *use, const struct kv_range *range)
{
    const struct kv_span *span = &range->span;
    if (use->storage != range->storage || use->shard != range->shard)
        return false;
    return key_compare(use->key, use->key_len, span->start, span->start_len) >= 0 &&
           (!span->end || key_compare(use->key, use->key_len, span->end, span->end_len) < 0);
}

/* Returns whether the tablet begins at or below the key. */
static bool begins_by(const struct kv_range *range, const struct key_use *use)
{
    if (range->storage != use->storage)
        return range->storage < use->storage;
    if (range->shard != use->shard)
        return range->shard < use->shard;
    return key_compare(range->span.start, range->span.start_len, use->key, use->key_len) <= 0;
}

/* Returns the position of the tablet that has the key, or the number of tablets if none has it. */
static uint32_t find_tablet(const struct kv_range_report *report, const struct key_use *use)
{
    uint32_t low = 0;
    for (uint32_t high = report->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (begins_by(&report->items[middle].range, use))
            low = middle + 1;
        else
            high = middle;
    }
    return low && key_use_is_in(use, &report->items[low - 1].range) ? low - 1 : report->count;
}

/* Compares the later half of a tablet's writes with the highest key of the earlier half. */
struct write_trend {
    uint32_t write_count, seen_count, rising_count;
    const struct key_use *highest;
};

static void follow_trend(struct write_trend *trend, const struct key_use *write)
{
    const struct key_use *highest = trend->highest;
    bool is_higher =
        !highest || key_compare(write->key, write->key_len, highest->key, highest->key_len) > 0;
    if (trend->seen_count++ >= trend->write_count / 2)
        trend->rising_count += is_higher;
    else if (is_higher)
        trend->highest = write;
}

/* With random keys, about one of the later writes is above all earlier ones. */
static bool is_rising(const struct write_trend *trend)
{
    enum { RISING_MIN = 4, RISING_SHARE = 3 };
    return trend->rising_count >= RISING_MIN &&
           trend->rising_count * RISING_SHARE >= trend->write_count / 2;
}

void key_load_describe(struct key_uses uses, struct kv_range_report *report, struct arena *arena)
{
    uint32_t *owners = arena_array(arena, uint32_t, uses.count + 1);
    struct write_trend *trends = arena_zalloc(arena, (report->count + 1) * sizeof *trends);
    for (uint32_t i = 0; i < uses.count; i++) {
        const struct key_use *use = &uses.items[i];
        owners[i] = find_tablet(report, use);
        if (owners[i] == report->count)
            continue;

        struct kv_range_stats *tablet = &report->items[owners[i]];
        *(use->is_write ? &tablet->writes : &tablet->reads) += use->rate;
        trends[owners[i]].write_count += use->is_write;
    }

    for (uint32_t i = 0; i < uses.count; i++)
        if (uses.items[i].is_write && owners[i] < report->count)
            follow_trend(&trends[owners[i]], &uses.items[i]);
    for (uint32_t i = 0; i < report->count; i++)
        report->items[i].grows_at_end = is_rising(&trends[i]);
}

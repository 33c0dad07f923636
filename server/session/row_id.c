#include "server/session/row_id.h"

#include "base/encoding/key_bucket.h"
#include "base/mem.h"
#include "base/runtime/hlc.h"

#define EPOCH_US UINT64_C(1577836800000000)

/* Returns the first tick from `tick` on that belongs to the node's bank. */
static uint64_t align_to_bank(uint64_t tick, uint32_t node, uint32_t banks)
{
    return banks == 1 ? tick : tick + ((node - 1) / 64 + banks - tick % banks) % banks;
}

uint64_t row_id_next(struct hlc *clock, _Atomic uint64_t *last, uint32_t life, uint32_t node,
                     uint32_t banks)
{
    const uint64_t first_bit = UINT64_C(1) << 62;
    uint64_t now = (hlc_micros(hlc_now(clock)) - EPOCH_US) << 3;
    uint64_t before = atomic_load(last), next;
    do {
        next = !before        ? now + 8 /* the life before may have ended within this microsecond */
               : now > before ? now
                              : before + 1;
        next = align_to_bank(next, node, banks);
    } while (!atomic_compare_exchange_weak(last, &before, next));
    if (next >> 3 > now >> 3)
        hlc_merge_trusted(clock, hlc_make((next >> 3) + EPOCH_US + 1, 0));
    return first_bit | (next & ((UINT64_C(1) << 54) - 1)) << 8 | (life & 3) << 6 | (node & 63);
}

enum { TICK_US = 64, TICK_BITS = KEY_ROW_ID_BUCKET_SHIFT - 8 };
enum {
    TICKS_A_MINUTE = 60000000 / TICK_US,
    LAG_TICKS_MAX = 60 * TICKS_A_MINUTE, /* No older tick is used. */
};

struct row_id_buckets {
    _Atomic uint64_t last_tick[KEY_BUCKETS];
};

static uint64_t current_tick(struct hlc *clock)
{
    return (hlc_micros(hlc_now(clock)) - EPOCH_US) / TICK_US;
}

struct row_id_buckets *row_id_buckets_create(struct hlc *clock)
{
    struct row_id_buckets *buckets = mem_alloc(sizeof *buckets);
    uint64_t now = current_tick(clock);
    for (uint32_t i = 0; i < KEY_BUCKETS; i++)
        atomic_init(&buckets->last_tick[i], now);
    return buckets;
}

void row_id_buckets_skip(struct row_id_buckets *buckets, struct hlc *clock)
{
    uint64_t now = current_tick(clock);
    for (uint32_t i = 0; i < KEY_BUCKETS; i++) {
        uint64_t last = atomic_load(&buckets->last_tick[i]);
        while (last < now && !atomic_compare_exchange_weak(&buckets->last_tick[i], &last, now))
            ;
    }
}

uint64_t row_id_next_in_bucket(struct row_id_buckets *buckets, struct hlc *clock, uint32_t bucket,
                               uint32_t n_shards, uint32_t life, uint32_t node, uint32_t banks)
{
    uint32_t shard = key_bucket_shard(bucket, n_shards);
    uint32_t first = (shard * KEY_BUCKETS + n_shards - 1) / n_shards;
    uint32_t count = ((shard + 1) * KEY_BUCKETS + n_shards - 1) / n_shards - first;
    uint64_t now = current_tick(clock);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t at = first + (bucket - first + i) % count;
        for (uint64_t last = atomic_load(&buckets->last_tick[at]); last < now;) {
            uint64_t tick = last + LAG_TICKS_MAX < now ? now - LAG_TICKS_MAX : last + 1;
            tick = align_to_bank(tick, node, banks);
            if (tick > now)
                break;
            if (atomic_compare_exchange_weak(&buckets->last_tick[at], &last, tick))
                return UINT64_C(1) << 63 | at << KEY_ROW_ID_BUCKET_SHIFT |
                       tick % (UINT64_C(1) << TICK_BITS) << 8 | (life & 3) << 6 | (node & 63);
        }
    }
    return 0;
}

uint64_t row_id_choose_shift(struct hlc *clock, uint64_t newest_us)
{
    /* The extra minute allows for the clocks of other nodes. */
    uint64_t now = current_tick(clock), margin = LAG_TICKS_MAX + TICKS_A_MINUTE;
    uint64_t newest = newest_us > EPOCH_US ? (newest_us - EPOCH_US) / TICK_US : now;
    return newest + margin > now ? newest + margin - now : 0;
}

uint64_t row_id_shift(uint64_t id, uint64_t shift)
{
    const uint64_t ticks = ((UINT64_C(1) << TICK_BITS) - 1) << 8;
    return id >> 63 ? (id & ~ticks) | ((id - (shift << 8)) & ticks) : id;
}

/* key_load.h: a sample of the keys that a group's leader has recently read and written.
 *
 * The sample is taken only while it is wanted, and otherwise a request costs one load of a flag.
 * Whenever the sample is full, it drops every other key and takes half as many from then on.
 * Any core may call these functions.
 */
#ifndef CAIRN_STORAGE_TXN_GROUP_KEY_LOAD_H
#define CAIRN_STORAGE_TXN_GROUP_KEY_LOAD_H

#include <stdatomic.h>

#include "base/buf.h"
#include "base/lock.h"
#include "storage/kv_range_stats.h"

struct key_use {
    storage_id storage;
    uint16_t shard;
    bool is_write;
    uint32_t key_len;
    const uint8_t *key;
    double rate; /* The uses per second that it stands for. Only key_load_copy sets it. */
};

struct key_uses {
    struct key_use *items; /* The oldest comes first. */
    uint32_t count;
};

struct key_load_period {
    struct key_uses uses; /* The period owns the keys. */
    uint64_t start_ns;
    uint32_t interval;
};

struct key_load {
    _Atomic uint32_t interval; /* One use in so many is taken. It is 0 or a power of two. */
    _Atomic uint64_t use_count;
    struct lock lock; /* It protects the following fields. */
    uint64_t wanted_until_ns;
    struct key_load_period previous, current;
};

void key_load_init(struct key_load *load);
void key_load_done(struct key_load *load);
/* Has the sample taken for the next minute. */
void key_load_want(struct key_load *load, uint64_t now_ns);
/* Forgets old uses. It is to be called about once a second. */
void key_load_age(struct key_load *load, uint64_t now_ns);

static inline bool key_load_is_wanted(const struct key_load *load)
{
    return atomic_load_explicit(&load->interval, memory_order_relaxed) != 0;
}

void key_load_note(struct key_load *load, struct key_use use);
struct key_uses key_load_copy(struct key_load *load, uint64_t now_ns, struct arena *arena);

bool key_use_is_in(const struct key_use *use, const struct kv_range *range);
/* Sets the reads, the writes and `grows_at_end` of the report's tablets. */
void key_load_describe(struct key_uses uses, struct kv_range_report *report, struct arena *arena);

#endif

/* period_cache.c: finds the period of a to_char template, and keeps the texts of recent periods. */
#include "types/func/datetime/period_cache.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "types/type/datetime/datetime.h"

/* The entries cover the days of eleven years. */
enum { ENTRY_COUNT = 4096, TEMPLATE_BYTES_MAX = 64 };
/* The entries of one call site may take this fraction of the statement's free memory. */
enum { MEMORY_SHARE = 32 };

struct period_cache {
    struct func_state base;
    uint32_t template_len;
    uint8_t template[TEMPLATE_BYTES_MAX];
    int64_t period_us; /* It is 0 if the template needs more than the local minute. */
    bool shows_date;
    struct period_text *entries; /* It is NULL if there is no period, or too little memory. */
};

static int64_t period_of_token(enum token token)
{
    switch (token) {
    case T_FF:
    case T_MS:
    case T_US:
    case T_SS:
    case T_SSSS:
    case T_OF:
    case T_TZ:
    case T_TZH:
    case T_TZM:
        return 0;
    case T_MI:
        return US_PER_MIN;
    case T_AM:
    case T_AM_DOTS:
    case T_HH12:
    case T_HH24:
        return US_PER_HOUR;
    default:
        return US_PER_DAY;
    }
}

static void read_template(struct period_cache *cache)
{
    const uint8_t *at = cache->template, *end = at + cache->template_len;
    int64_t shortest = US_PER_DAY;
    struct piece piece;
    while (date_format_next(&at, end, &piece)) {
        int64_t period = period_of_token(piece.token);
        shortest = period < shortest ? period : shortest;
        cache->shows_date |= period == US_PER_DAY && piece.token != T_NONE;
    }
    cache->period_us = at == end ? shortest : 0;
}

struct period_cache *period_cache_open(struct func_call *call)
{
    if (!call->state || call->args[1].form != VEC_CONST || !call->n)
        return NULL;
    struct period_cache *cache = (struct period_cache *)*call->state;
    const struct bytes_view *template = call->args[1].data;
    bool is_worthwhile = cache || call->n >= OPTIMIZATION(to_char_cache_rows);
    if (!is_worthwhile || template->len > TEMPLATE_BYTES_MAX)
        return NULL;

    if (!cache) {
        cache = arena_new(call->keep, struct period_cache);
        cache->template_len = template->len;
        memcpy(cache->template, view_data(template), template->len);
        read_template(cache);
        uint64_t bytes_max = mem_room(call->keep->account) / MEMORY_SHARE;
        if (cache->period_us && ENTRY_COUNT * sizeof *cache->entries <= bytes_max)
            cache->entries = arena_array(call->keep, struct period_text, ENTRY_COUNT);
        *call->state = &cache->base;
    }

    /* A template that is a parameter may change, and only the first one is cached. */
    bool is_same = cache->template_len == template->len &&
                   memcmp(cache->template, view_data(template), template->len) == 0;
    return is_same && cache->entries ? cache : NULL;
}

struct period_text *period_cache_find(struct period_cache *cache, int64_t local_us)
{
    if (!cache->shows_date)
        local_us = (local_us % US_PER_DAY + US_PER_DAY) % US_PER_DAY;

    /* Constant divisors become multiplications. */
    int64_t before = local_us < 0, us = local_us + before;
    int64_t period = cache->period_us == US_PER_DAY    ? us / US_PER_DAY - before
                     : cache->period_us == US_PER_HOUR ? us / US_PER_HOUR - before
                                                       : us / US_PER_MIN - before;

    struct period_text *entry = &cache->entries[(uint64_t)period % ENTRY_COUNT];
    if (entry->period != period)
        *entry = (struct period_text){.period = period};
    return entry;
}

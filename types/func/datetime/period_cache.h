/* period_cache.h: remembers what to_char has written for each day, hour or minute.
 *
 * If a template shows neither seconds nor the zone, its text depends only on the period of local
 * time that its finest field names. Reports group by such texts, so the periods repeat. The cache
 * is direct-mapped, and belongs to one call site of one execution.
 */
#ifndef CAIRN_TYPES_FUNC_DATETIME_PERIOD_CACHE_H
#define CAIRN_TYPES_FUNC_DATETIME_PERIOD_CACHE_H

#include "types/func/datetime/date_format.h"
#include "types/func/func.h"

enum { PERIOD_TEXT_BYTES_MAX = 23 };

struct period_text {
    int64_t period;
    uint8_t len; /* It is 0 while the text is unknown. */
    uint8_t bytes[PERIOD_TEXT_BYTES_MAX];
};

struct period_cache;

/* Returns the cache for a call of to_char on a timestamp, or NULL if its template or the size of
 * its batch does not suit one, or if memory is short. */
struct period_cache *period_cache_open(struct func_call *call);
/* Returns the entry for a finite local time. If its text is unknown, the caller may store it. */
struct period_text *period_cache_find(struct period_cache *cache, int64_t local_us);

#endif

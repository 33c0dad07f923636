#include "server/sql/session/row_id.h"

#include "base/runtime/hlc.h"

uint64_t row_id_next(struct hlc *clock, _Atomic uint64_t *last, uint32_t life, uint32_t node)
{
    const uint64_t begin_us = UINT64_C(1577836800000000), first_bit = UINT64_C(1) << 62;
    uint64_t now = (hlc_micros(hlc_now(clock)) - begin_us) << 3;
    uint64_t before = atomic_load(last), next;
    do {
        next = !before        ? now + 8 /* the life before may have ended within this microsecond */
               : now > before ? now
                              : before + 1;
    } while (!atomic_compare_exchange_weak(last, &before, next));
    if (next >> 3 > now >> 3)
        hlc_merge_trusted(clock, hlc_make((next >> 3) + begin_us + 1, 0));
    return first_bit | (next & ((UINT64_C(1) << 54) - 1)) << 8 | (life & 3) << 6 | (node & 63);
}

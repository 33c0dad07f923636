/* host_uuid.c: generates the time-ordered UUIDs of RFC 9562 (version 7).
 *
 * As in PostgreSQL, 12 bits for the fraction of a millisecond follow the timestamp. The session
 * remembers its last time, so that its UUIDs ascend even if the clock stands still or goes back. */
#include "base/mem.h"
#include "server/builtin/host_int.h"
#include "server/session/session_random.h"
#include "types/type/datetime/datetime.h"

enum { TICKS_PER_MS = 4096, UUID_BYTES = 16 };

static int128 ticks_of(int128 us)
{
    return us * TICKS_PER_MS / 1000;
}

int host_answer_uuidv7(struct host_answer *a, struct err *err)
{
    struct session *s = a->host->session;
    int64_t now_us = session_clock(s), shifted_us = now_us;
    int64_t now = (int64_t)ticks_of(now_us - DATETIME_UNIX_EPOCH_US);
    if (!s->builtins)
        s->builtins = mem_zalloc(1, sizeof *s->builtins);
    struct builtin_session *state = s->builtins;
    state->last_uuid_ticks = now > state->last_uuid_ticks ? now : state->last_uuid_ticks + 1;
    if (a->n_args) {
        struct interval shift = interval_load(&a->args[0].u.bytes);
        if (datetime_add_interval(a->host->host.env.zone, now_us, &shift, &shifted_us, err))
            return err->code;
    }
    int128 ticks = state->last_uuid_ticks + ticks_of((int128)shifted_us - now_us);
    if (ticks < 0 || ticks / TICKS_PER_MS >= INT64_C(1) << 48)
        return err_set(err, ERR_DATETIME_FIELD_OVERFLOW,
                       "timestamp out of range for UUID version 7");
    uint8_t uuid[UUID_BYTES];
    store_be64(uuid,
               (uint64_t)(ticks / TICKS_PER_MS) << 16 | 0x7000 | (uint64_t)(ticks % TICKS_PER_MS));
    store_be64(uuid + 8, session_random_next(s, false) >> 2 | UINT64_C(1) << 63);
    a->out->u.bytes = view_copy(a->arena, uuid, sizeof uuid);
    return 0;
}

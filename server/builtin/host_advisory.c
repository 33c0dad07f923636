/* host_advisory.c: pg_advisory_lock and related functions, implemented with session/advisory.h. */
#include "server/builtin/host_int.h"
#include "server/lock/advisory_home.h"

static struct advisory_key key_of(const struct host_answer *a)
{
    uint32_t db = a->host->session->db_oid;
    if (a->n_args < 2)
        return (struct advisory_key){advisory_space(db, false), a->args[0].u.i64};
    uint64_t high = (uint32_t)a->args[0].u.i32, low = (uint32_t)a->args[1].u.i32;
    return (struct advisory_key){advisory_space(db, true), (int64_t)(high << 32 | low)};
}

enum { SHARED = 1, TRY = 2, OF_TXN = 4, UNLOCK = 8, UNLOCK_ALL = 16 };

static uint8_t form_of(enum host_func func)
{
#define BOTH(name) HOST_##name##_INT8 : case HOST_##name##_INT4
    switch (func) {
    case BOTH(PG_ADVISORY_LOCK):
        return 0;
    case BOTH(PG_ADVISORY_LOCK_SHARED):
        return SHARED;
    case BOTH(PG_TRY_ADVISORY_LOCK):
        return TRY;
    case BOTH(PG_TRY_ADVISORY_LOCK_SHARED):
        return TRY | SHARED;
    case BOTH(PG_ADVISORY_XACT_LOCK):
        return OF_TXN;
    case BOTH(PG_ADVISORY_XACT_LOCK_SHARED):
        return OF_TXN | SHARED;
    case BOTH(PG_TRY_ADVISORY_XACT_LOCK):
        return OF_TXN | TRY;
    case BOTH(PG_TRY_ADVISORY_XACT_LOCK_SHARED):
        return OF_TXN | TRY | SHARED;
    case BOTH(PG_ADVISORY_UNLOCK):
        return UNLOCK;
    case BOTH(PG_ADVISORY_UNLOCK_SHARED):
        return UNLOCK | SHARED;
    default:
        return UNLOCK_ALL;
    }
#undef BOTH
}

int host_advisory_call(struct task *task, struct host_answer *a, enum host_func func,
                       struct err *err)
{
    struct session *s = a->host->session;
    uint8_t form = form_of(func);
    bool taken = false;
    if (form == UNLOCK_ALL) {
        advisory_release_all(task, s);
        answer_text(a, "");
        return 0;
    }
    struct advisory_wish wish = {.key = key_of(a),
                                 .shared = form & SHARED,
                                 .try = form & TRY,
                                 .find_homes = advisory_home_find};
    if (form & UNLOCK) {
        answer_bool(a, advisory_unlock(task, s, &wish));
        return 0;
    }
    int rc = form & OF_TXN ? advisory_lock_txn(task, s, &wish, &taken, err)
                           : advisory_lock_session(task, s, &wish, &taken, err);
    if (rc)
        return rc;
    if (wish.try)
        answer_bool(a, taken);
    else
        answer_text(a, ""); /* The function returns void. */
    return 0;
}

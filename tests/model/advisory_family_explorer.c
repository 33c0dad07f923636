/* advisory_family_explorer.c: the model checker for one session's locks on one key
 * (transactions.md, L12).
 *
 * A session holds the key through up to three storage transactions: its SQL transaction, and a
 * session lock in each mode. Another session takes and releases the key too. A new leader loads
 * the locks in any order, so all holders must be compatible at all times.
 */
#include "tests/model/explorer.h"

enum rule { JOIN_TXN, JOIN_LOCK, BORROW, LOGGED, RULES };
static const struct rule_words rules[RULES] = {
    {"join-txn", "L12", "a session lock joins the family of a transaction that holds the key"},
    {"join-lock", "L12", "it joins the family of the session lock in the other mode"},
    {"borrow", "L12", "a transaction takes no lock of its own beside a session lock"},
    {"logged", "L12", "the log entry of a session lock has its family"},
};

enum violation { NONE, SELF_WAIT, CONFLICT, STUCK };
static const char *const violations[] = {"none", "a session waits for itself",
                                         "a new leader finds conflicting locks", "stuck"};

enum mode { FREE, SHARED, EXCLUSIVE };
enum role { TXN, SHARED_LOCK, EXCLUSIVE_LOCK, OTHER_SESSION, ROLES };

struct holder {
    uint8_t mode, family;
};

struct state {
    uint8_t violation;
    struct holder holders[ROLES];
};

static bool conflicts(struct holder a, struct holder b)
{
    return a.mode && b.mode && a.family != b.family && (a.mode == EXCLUSIVE || b.mode == EXCLUSIVE);
}

/* Transaction numbers are never reused, so a new one differs from every family. */
static uint8_t make_number(const struct state *s)
{
    uint32_t used = 1;
    for (int i = 0; i < ROLES; i++)
        used |= 1U << s->holders[i].family;
    return (uint8_t)__builtin_ctz(~used);
}

static uint8_t choose_family(const bool *on, const struct state *s, int role)
{
    if (role == TXN || role == OTHER_SESSION)
        return s->holders[role].mode ? s->holders[role].family : make_number(s);

    struct holder sibling = s->holders[role == SHARED_LOCK ? EXCLUSIVE_LOCK : SHARED_LOCK];
    if (sibling.mode && on[JOIN_LOCK])
        return sibling.family;
    return s->holders[TXN].mode && on[JOIN_TXN] ? s->holders[TXN].family : make_number(s);
}

static void take_lock(const bool *on, struct state next, int role, uint8_t mode,
                      struct taker *taker)
{
    bool has_session_lock = next.holders[SHARED_LOCK].mode || next.holders[EXCLUSIVE_LOCK].mode;
    if (next.holders[role].mode >= mode || (role == TXN && has_session_lock && on[BORROW]))
        return;

    struct holder wanted = {mode, choose_family(on, &next, role)};
    for (int i = 0; i < ROLES; i++) {
        if (!conflicts(wanted, next.holders[i]))
            continue;
        if (i == OTHER_SESSION || role == OTHER_SESSION)
            return;
        next.violation = SELF_WAIT;
    }
    next.holders[role] = wanted;
    taker_step(taker, &next, "a lock is taken");
}

static void change_leader(const bool *on, struct state next, struct taker *taker)
{
    for (int role = SHARED_LOCK; role <= EXCLUSIVE_LOCK; role++)
        if (next.holders[role].mode && !on[LOGGED])
            next.holders[role].family = make_number(&next);

    for (int a = 0; a < ROLES; a++)
        for (int b = 0; b < a; b++)
            if (conflicts(next.holders[a], next.holders[b]))
                next.violation = CONFLICT;
    taker_step(taker, &next, "a new leader loads the locks");
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int role = 0; role < ROLES; role++) {
        if (role != EXCLUSIVE_LOCK)
            take_lock(model, *s, role, SHARED, taker);
        if (role != SHARED_LOCK)
            take_lock(model, *s, role, EXCLUSIVE, taker);

        struct state next = *s;
        next.holders[role] = (struct holder){0};
        taker_step(taker, &next, "a lock is released");
    }
    change_leader(model, *s, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->holders[OTHER_SESSION].mode == EXCLUSIVE;
}

static struct world world_at(int i)
{
    return (struct world){"key", "two sessions lock one key in all modes and scopes", true, true,
                          33};
}

static const struct planted planted[] = {{"key", {"join-txn"}, SELF_WAIT},
                                         {"key", {"join-lock"}, SELF_WAIT},
                                         {"key", {"borrow"}, SELF_WAIT},
                                         {"key", {"logged"}, CONFLICT}};

const struct protocol protocol = PROTOCOL("advisory_family_explorer", 1, NULL, NULL);

/* keys_explorer.c: the model checker for foreign key checks with kv_lock_keys (transactions.md, U1
 * to U3 and U5).
 *
 * One transaction checks one parent row repeatedly. It can also insert and delete that row, and
 * roll back to one savepoint. Other transactions insert and delete the row, and the leader can
 * change. Requests and commits are atomic here, because txn_explorer checks them.
 *
 * A separate part of the model has a check through a unique index, and a transaction that locks the
 * parent FOR UPDATE and then deletes its index entry.
 */
#include "tests/model/explorer.h"

enum rule {
    LOCKS,
    OWN_WRITES,
    SNAPSHOT,
    FORGET_DELETED,
    FORGET_ROLLED_BACK,
    LOST_LOCKS,
    LOCKS_ROW,
    ROW_FIRST,
    RULES
};
static const struct rule_words rules[RULES] = {
    {"locks", "U1", "a key exists only if its lock was granted"},
    {"own-writes", "U1", "the transaction's own write decides before the committed version"},
    {"snapshot", "U2", "a version above a REPEATABLE READ snapshot decides nothing"},
    {"forget-deleted", "U3", "the gateway forgets held rows when it deletes from their table"},
    {"forget-rolled-back", "U3", "the gateway forgets held rows at ROLLBACK TO"},
    {"lost-locks", "L3", "a transaction that has lost its locks cannot commit"},
    {"locks-row", "U5", "a check through an index also locks the row"},
    {"row-first", "U5", "a check releases the index entry before it waits for the row"},
};

enum violation { NONE, ORPHAN, UNSEEN, UNLOCKED, STUCK };
static const char *const violations[] = {
    "none", "a child is committed without its parent",
    "a child references a parent outside its snapshot",
    "a child is accepted for a parent that is locked FOR UPDATE", "stuck"};

static const struct world world = {"keys", "one parent, a savepoint and a leader change", true,
                                   true, 1644};

enum own_write { NO_WRITE, PUT, DELETED };
enum holder { FREE, CHECKER, DELETER };
enum index_step { NO_INDEX, TRIES_ENTRY, TRIES_ROW, AWAITS_ROW, AWAITS_ENTRY, ACCEPTED };

/* The part of the transaction that ROLLBACK TO restores. */
struct work {
    uint8_t own_write;
    bool is_locked, has_child;
    bool is_unseen; /* The child's parent was not visible to the transaction. */
};

struct state {
    uint8_t violation;
    bool exists, is_newer, was_visible; /* The committed row, and its relation to the snapshot. */
    bool is_repeatable, has_begun, has_ended;
    bool other_holds; /* Another transaction has locked the row to insert or delete it. */
    bool has_savepoint, has_locks, has_lost_locks;
    bool is_held; /* The gateway remembers the row. */
    struct work now, saved;
    uint8_t index_step, row_holder, entry_holder;
};

static bool sees_row(const struct state *s)
{
    return s->now.own_write ? s->now.own_write == PUT : s->exists;
}

static void move_others(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->other_holds) {
        next.other_holds = false;
        taker->take(taker, &next, "another transaction aborts");
        next.exists = !s->exists;
        next.is_newer = true;
        taker->take(taker, &next, "another transaction commits");
    } else if (!s->now.is_locked || s->has_lost_locks) {
        next.other_holds = true;
        taker->take(taker, &next, "another transaction locks the parent");
    }
    next = *s;
    next.has_lost_locks = s->has_locks;
    next.other_holds = false;
    taker->take(taker, &next, "the leader changes");
}

/* Inserts a child if the fast path accepts it. The ordinary check handles the other cases. */
static void check_parent(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (!s->is_held) {
        bool is_own = s->now.own_write && on[OWN_WRITES];
        if (s->has_lost_locks || (s->other_holds && on[LOCKS]) ||
            !(is_own ? s->now.own_write == PUT : s->exists) ||
            (!is_own && s->is_repeatable && s->is_newer && on[SNAPSHOT]))
            return;
        next.now.is_locked = !s->other_holds;
        next.has_locks = next.is_held = true;
    }
    next.now.has_child = true;
    next.now.is_unseen |= s->is_repeatable && !s->now.own_write && !s->was_visible;
    taker->take(taker, &next,
                s->is_held ? "the gateway accepts a child" : "the leader accepts a child");
}

/* Deleting a parent that has a child fails its own check, so that step is left out. */
static void write_parent(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->other_holds || s->has_lost_locks || s->now.has_child)
        return;
    next.now.is_locked = next.has_locks = true;
    next.now.own_write = PUT;
    next.is_held = true;
    taker->take(taker, &next, "the transaction writes the parent");
    next.now.own_write = DELETED;
    next.is_held = s->is_held && !on[FORGET_DELETED];
    taker->take(taker, &next, "the transaction deletes the parent");
}

static void move_transaction(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    next.has_savepoint = true;
    next.saved = s->now;
    taker->take(taker, &next, "SAVEPOINT");
    next = *s;
    next.now = s->saved;
    next.is_held = s->is_held && !on[FORGET_ROLLED_BACK];
    if (s->has_savepoint)
        taker->take(taker, &next, "ROLLBACK TO");
    next = *s;
    next.is_held = false;
    taker->take(taker, &next, "the gateway's memory overflows");
    next.has_ended = true;
    if (s->now.has_child && (!s->has_lost_locks || !on[LOST_LOCKS]))
        next.violation = !sees_row(s) ? ORPHAN : s->now.is_unseen ? UNSEEN : NONE;
    taker->take(taker, &next, "COMMIT");
}

static void move_deleter(const struct state *s, struct taker *taker)
{
    struct state next = *s;
    if (s->row_holder == FREE) {
        next.row_holder = DELETER;
        taker->take(taker, &next, "another transaction locks the row");
    } else if (s->row_holder == DELETER && s->entry_holder == FREE) {
        next.entry_holder = DELETER;
        taker->take(taker, &next, "it deletes the entry");
    } else if (s->entry_holder == DELETER) {
        next.row_holder = next.entry_holder = FREE;
        taker->take(taker, &next, "it aborts");
    }
}

static void check_through_index(const bool *on, const struct state *s, struct taker *taker)
{
    struct state next = *s;
    bool wants_entry = s->index_step == TRIES_ENTRY || s->index_step == AWAITS_ENTRY;
    uint8_t *holder = wants_entry ? &next.entry_holder : &next.row_holder;
    if (s->index_step == ACCEPTED) {
        next.has_ended = true;
        next.violation = s->row_holder == DELETER ? UNLOCKED : NONE;
        taker->take(taker, &next, "COMMIT");
    } else if (*holder != DELETER) {
        *holder = CHECKER;
        bool is_done =
            next.entry_holder == CHECKER && (next.row_holder == CHECKER || !on[LOCKS_ROW]);
        next.index_step = is_done ? ACCEPTED : s->index_step + 1;
        taker->take(taker, &next,
                    wants_entry ? "the check locks the entry" : "the check locks the row");
    } else if (s->index_step < AWAITS_ROW) {
        next.index_step = AWAITS_ROW;
        if (s->entry_holder == CHECKER && on[ROW_FIRST])
            next.entry_holder = FREE;
        taker->take(taker, &next, "the check leaves the fast path");
    }
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int choice = 0; !s->has_begun && choice < 4; choice++) {
        struct state next = *s;
        next.has_begun = true;
        next.is_repeatable = choice & 1;
        next.exists = next.was_visible = choice & 2;
        taker->take(taker, &next, next.is_repeatable ? "BEGIN, REPEATABLE READ" : "BEGIN");
    }
    if (!s->has_begun)
        taker->take(taker, &(struct state){.has_begun = true, .index_step = TRIES_ENTRY},
                    "BEGIN, with an index");
    if (!s->has_begun || s->has_ended)
        return;
    if (s->index_step != NO_INDEX) {
        move_deleter(s, taker);
        check_through_index(model, s, taker);
        return;
    }
    move_others(s, taker);
    check_parent(model, s, taker);
    write_parent(model, s, taker);
    move_transaction(model, s, taker);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->has_ended;
}

static struct world world_at(int i)
{
    return world;
}

static const struct planted planted[] = {
    {"keys", {"locks"}, ORPHAN},
    {"keys", {"own-writes"}, ORPHAN},
    {"keys", {"snapshot"}, UNSEEN},
    {"keys", {"forget-deleted"}, ORPHAN},
    {"keys", {"forget-rolled-back"}, ORPHAN},
    {"keys", {"lost-locks"}, ORPHAN},
    {"keys", {"locks-row"}, UNLOCKED},
    {"keys", {"row-first"}, STUCK},
};

const struct protocol protocol = PROTOCOL("keys_explorer", 1, NULL, NULL);

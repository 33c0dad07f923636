/* schema_model_int.h: what the parts of the machine share.
 *
 * model    schema_model.c     what is handed on, how transactions end, the properties
 * way      schema_way.c       who stands in whose way, and deadlocks
 * rows     schema_rows.c      statements that read and write, commits of rows
 * lock     schema_lock.c      a strong lock: mark, close, confirm
 * change   schema_change.c    what is done under it, and its commit
 * trouble  schema_trouble.c   faults, and what is cleared up after them
 *
 * Parts called moves_* and move_* hand on successors; all others look, or change the state they are
 * given. Nothing here waits or fails.
 */
#ifndef CAIRN_TESTS_MODEL_SCHEMA_MODEL_INT_H
#define CAIRN_TESTS_MODEL_SCHEMA_MODEL_INT_H

#include "tests/model/schema_model.h"

enum {
    ALL_GROUPS = (1 << GROUPS) - 1,
    ELSEWHERE = 0x80, /* in `wrote`: a table that is not looked at */
    STRONG = 0xf8,    /* SHARE UPDATE EXCLUSIVE and above */
};
enum { ACCESS_SHARE = 1, ROW_EXCLUSIVE = 3 };

/* A state whose successors are handed to `taker`. */
struct moves {
    const struct model *model;
    const struct state *from;
    struct taker *taker;
};

static inline uint8_t bit(int member)
{
    return (uint8_t)(1u << member);
}

static inline bool has(uint8_t set, int member)
{
    return set >> member & 1;
}

static inline uint8_t mode_bit(int mode)
{
    return bit(mode - 1);
}

static inline int node_of(const struct model *m, int i)
{
    return m->scenario->plan[i].node;
}

static inline bool has_ended(const struct txn *t)
{
    return t->phase >= COMMITTED;
}

/* The operation it is at: two characters, or "" after the last. */
static inline const char *op_of(const struct model *m, const struct state *s, int i)
{
    return m->scenario->plan[i].ops + 2 * s->t[i].op;
}

/* model */
/* Normalizes `next`, looks whether the properties hold, and hands it on. */
void moves_take(struct moves *mv, struct state *next, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void txn_abort(struct state *s, int i);
void txn_commit(const struct model *m, struct state *s, int i);
/* It has the lock from now on: its access was let through, or a strong lock granted. */
void txn_get_lock(const struct model *m, struct state *s, int i, int mode, int table);
/* Its node forgets its marks; one that is cut off does not hear of it. */
void txn_drop_marks(struct state *s, int i);
/* Groups of the tables it has strong locks on; with those it wrote to. */
uint8_t txn_locked_groups(const struct model *m, const struct txn *t);
uint8_t txn_commit_groups(const struct model *m, const struct txn *t);

/* way: sets of transactions */
uint8_t conflicts(int mode); /* the modes it conflicts with */
uint8_t way_gates(const struct model *m, const struct state *s, int i, int mode, int group);
uint8_t way_lockers(const struct model *m, const struct state *s, int i, int mode, int group);
uint8_t way_writers(const struct state *s, int i, int mode, int group);
uint8_t way_old_writers(const struct model *m, const struct state *s, int group, uint8_t version);
uint8_t way_marks(const struct model *m, const struct state *s, int i, int mode, int table);
uint8_t way_users(const struct model *m, const struct state *s, int i, int mode, int node,
                  int table);
void move_deadlock(struct moves *mv);

/* rows */
int weak_mode(char op);
/* Is the lease under which it took its locks over, so that every leader refuses it? */
bool lease_is_over(const struct model *m, const struct state *s, int i);
/* Its node's own look at that lease; refuses the transaction if it finds a lapse. */
bool move_lapse(struct moves *mv, int i);
bool may_start(const struct model *m, const struct state *s, int i);
void move_statement(struct moves *mv, int i);
/* It waits only for others that wait for the table, too, and goes ahead of them. False: it is not
 * so. */
bool move_pass(struct moves *mv, int i);
/* It came before those whose marks are in its way, and has its turn (S2). */
void move_turn(struct moves *mv, int i);
void move_commit_rows(struct moves *mv, int i);
void index_row(const struct model *m, struct state *s, int i, int group);
bool lost_gate(const struct model *m, const struct state *s, int i, int group);
bool lost_rows(const struct state *s, int i, int group);

/* lock */
void moves_lock(struct moves *mv, int i);
void move_rollback_to(struct moves *mv, int i);

/* change */
void moves_change(struct moves *mv, int i); /* an operation under the lock */
void move_write_object(struct moves *mv, int i);
void moves_prepare(struct moves *mv, int i);
void moves_settle(struct moves *mv, int i); /* once committed: apply, publish */
int find_unfilled(const struct model *m, const struct state *s);

/* trouble */
void moves_trouble(struct moves *mv);

#endif

/* schema_model_int.h: declarations shared by the files of the schema change model.
 *
 *     schema_model.c     successor states, transaction endings, safety properties
 *     schema_way.c       lock conflicts and deadlocks
 *     schema_rows.c      statements that read and write, and commits of rows
 *     schema_lock.c      acquiring a strong lock
 *     schema_change.c    the work done under a strong lock, and its commit
 *     schema_trouble.c   faults and the cleanup after them
 *
 * Functions named moves_* and move_* emit successor states. The others inspect or modify the state
 * that they are given. No function blocks or fails.
 */
#ifndef CAIRN_TESTS_MODEL_SCHEMA_MODEL_INT_H
#define CAIRN_TESTS_MODEL_SCHEMA_MODEL_INT_H

#include "tests/model/schema_model.h"

enum {
    ALL_GROUPS = (1 << GROUPS) - 1,
    ELSEWHERE = 0x80, /* The bit in `wrote` for a table outside the model. */
    STRONG = 0xf8,    /* The strong lock modes, which are SHARE UPDATE EXCLUSIVE and above. */
};
enum { ACCESS_SHARE = 1, ROW_EXCLUSIVE = 3 };

/* The state being expanded. Its successors are passed to `taker`. */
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

/* Returns the two characters of transaction i's current operation, or "" after the last one. */
static inline const char *op_of(const struct model *m, const struct state *s, int i)
{
    return m->scenario->plan[i].ops + 2 * s->t[i].op;
}

/* ---- schema_model.c ---- */
/* Normalizes `next`, checks the safety properties, and emits it as a successor state. */
void moves_take(struct moves *mv, struct state *next, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void txn_abort(struct state *s, int i);
void txn_commit(const struct model *m, struct state *s, int i);
/* Records that transaction i holds the lock, because its access was admitted or its strong lock was
 * granted. */
void txn_get_lock(const struct model *m, struct state *s, int i, int mode, int table);
/* Removes the nodes' in-memory records of transaction i's lock requests. On an unreachable node
 * they become stale instead. */
void txn_drop_marks(struct state *s, int i);
/* Returns the groups of the tables on which `t` holds strong locks. txn_commit_groups() adds the
 * groups that it wrote to. */
uint8_t txn_locked_groups(const struct model *m, const struct txn *t);
uint8_t txn_commit_groups(const struct model *m, const struct txn *t);

/* ---- schema_way.c: each way_* function returns the set of blocking transactions ---- */
uint8_t conflicts(int mode); /* Returns the set of modes that conflict with `mode`. */
uint8_t way_table_locks(const struct model *m, const struct state *s, int i, int mode, int group);
uint8_t way_lockers(const struct model *m, const struct state *s, int i, int mode, int group);
uint8_t way_writers(const struct state *s, int i, int mode, int group);
uint8_t way_old_writers(const struct model *m, const struct state *s, int group, uint8_t version);
uint8_t way_marks(const struct model *m, const struct state *s, int i, int mode, int table);
uint8_t way_users(const struct model *m, const struct state *s, int i, int mode, int node,
                  int table);
void move_deadlock(struct moves *mv);

/* ---- schema_rows.c ---- */
int weak_mode(char op);
/* Returns true if the lease under which transaction i took its locks has expired, so that every
 * leader rejects it. */
bool lease_is_over(const struct model *m, const struct state *s, int i);
/* Models the check by transaction i's node that it has held its lease without interruption. If the
 * lease has lapsed, emits a state in which transaction i aborts and returns true. */
bool move_lapse(struct moves *mv, int i);
bool may_start(const struct model *m, const struct state *s, int i);
void move_statement(struct moves *mv, int i);
/* Lets transaction i overtake the requests that block it, if all of them are themselves still
 * waiting for the table. Returns false if that does not apply. */
bool move_pass(struct moves *mv, int i);
/* Lets transaction i proceed because it arrived before the lock requests that block it on its node
 * (transactions.md, S2). */
void move_turn(struct moves *mv, int i);
void move_commit_rows(struct moves *mv, int i);
void index_row(const struct model *m, struct state *s, int i, int group);
bool lost_table_lock(const struct model *m, const struct state *s, int i, int group);
bool lost_rows(const struct state *s, int i, int group);

/* ---- schema_lock.c ---- */
void moves_lock(struct moves *mv, int i);
void move_rollback_to(struct moves *mv, int i);

/* ---- schema_change.c ---- */
/* Emits the next step of an operation that runs under a strong lock. */
void moves_change(struct moves *mv, int i);
void move_write_object(struct moves *mv, int i);
void moves_prepare(struct moves *mv, int i);
/* Emits the steps after the commit, which apply the change in each group and notify each node. */
void moves_settle(struct moves *mv, int i);
int find_unfilled(const struct model *m, const struct state *s);

/* ---- schema_trouble.c ---- */
void moves_trouble(struct moves *mv);

#endif

/* foreign_due.h: finds and locks the rows that deferrable foreign keys reference, apart from the
 * statements that wrote the references (transactions.md, U7). */
#ifndef CAIRN_EXECUTOR_WRITE_FOREIGN_DUE_H
#define CAIRN_EXECUTOR_WRITE_FOREIGN_DUE_H

#include "executor/exec.h"

/* The values of a foreign key in a row that the transaction has written. */
struct reference {
    uint32_t child_oid, constraint_oid;
    uint32_t column_count;
    const uint32_t *types; /* The types and values have the order of the constraint's columns. */
    const struct datum *values;
    /* The referenced row is locked, or an earlier reference with equal values decides. */
    bool is_confirmed;
};

/* At most BATCH_ROWS references of one constraint. */
struct foreign_due {
    struct exec_plan *plan; /* A PLAN_FILL_REFERENCES plan for columns of the references' types. */
    struct reference **references;
    uint32_t count;
};

/* Locks the referenced rows FOR KEY SHARE, and confirms their references. Nothing is known about
 * the others. Without `may_wait`, it acts as foreign_lock_parents. */
MUST_CHECK int foreign_due_lock(const struct exec_env *env, const struct foreign_due *lists,
                                uint32_t count, bool may_wait, struct arena *arena,
                                struct err *err);

#endif

/* check_sweep.h: the parallel and resumable part of the check of a large table.
 *
 * A sweep divides the check into subjects, and each subject into pieces (work_units.h). Workers
 * take the pieces in short transactions, each of which ends with a checkpoint. A sweep reports
 * nothing. The ordinary steps of the check follow it and use its results. They repeat only the
 * subjects that have failed, so the findings are the same with and without a sweep.
 *
 * Surplus index entries are found by comparing counts. All rows and entries are therefore read at
 * one timestamp, which the job protects from garbage collection.
 */
#ifndef CAIRN_SERVER_CHECK_CHECK_SWEEP_H
#define CAIRN_SERVER_CHECK_CHECK_SWEEP_H

#include "server/check/check_int.h"
#include "server/schema/rows/work_units.h"

/* The job's slot for the plan of the current sweep. The slots of its pieces follow. */
#define SWEEP_SLOT (UINT64_C(1) << 32)

/* The numbers are stored. */
enum sweep_kind {
    SWEEP_ROWS,       /* Compares the rows with all indexes that have no SWEEP_INDEX. */
    SWEEP_INDEX,      /* Compares the rows with the index `at`, under the writers' settings. */
    SWEEP_ENTRIES,    /* Counts the entries of the index `at`. */
    SWEEP_CONSTRAINT, /* Runs check_constraint_step(at). */
    SWEEP_ARRAYS,
    SWEEP_REPLICAS, /* Compares the replicas of the table if `at` is 0, or of the index `at` - 1. */
};

/* The counts of a piece begin with its rows or entries. In a comparison, these three follow for
 * each index, and then the nulls of each column. */
enum { SWEEP_MATCHED, SWEEP_MISSING, SWEEP_CONFLICTS, SWEEP_INDEX_COUNTS };

struct sweep_subject {
    enum sweep_kind kind;
    uint32_t at, width;
    bool has_failed;  /* A piece has met an error, or something that it cannot count. */
    uint64_t *counts; /* These are the `width` sums over the finished pieces. */
};

struct check_sweep {
    struct arena arena;
    uint32_t unit, oid;
    uint64_t definition; /* The result of check_definition_sum. */
    hlc_time ts;
    mono_ns held_at;
    bool is_outdated; /* The table has been changed, or the timestamp has become too old. */
    struct sweep_subject *subjects; /* The first one is SWEEP_ROWS. */
    uint32_t subject_count;
    struct work_units pieces; /* Their `table` is the number of a subject. */
};

/* ---- check_sweep.c ---- */

/* Returns true if a job should sweep the table, which may be NULL. */
bool check_sweep_is_worthwhile(const struct check *c, const struct cat_object *table);
/* Runs or continues the sweep, of which the caller has set `arena`, `unit` and `oid`. */
int check_sweep_run(struct task *task, struct job *job, struct check_sweep *sweep,
                    struct err *err) MUST_CHECK;
/* Protects `ts` from garbage collection in the groups of c->table. A `ts` of 0 ends that. */
int check_sweep_hold(struct check *c, hlc_time ts, struct err *err) MUST_CHECK;
/* Empties the slots that have the work of the job's last sweep, and adds that work to *work. */
int check_sweep_take_work(struct task *task, struct job *job, uint64_t *work,
                          struct err *err) MUST_CHECK;
/* Releases what the sweeps of a job hold. */
int check_sweep_clean_up(struct task *task, struct job *job, struct err *err) MUST_CHECK;

/* Returns the physical table whose tablets are the pieces of the subject. */
const struct kv_schema *check_sweep_schema(const struct cat_relation *r,
                                           const struct sweep_subject *subject);
/* Returns whether the subject is a comparison that includes the secondary index `at`. */
bool check_sweep_compares(const struct check_sweep *sweep, const struct sweep_subject *subject,
                          uint32_t at);
/* Returns true if c->sweep has verified this subject without a failure. */
bool check_sweep_has_passed(const struct check *c, enum sweep_kind kind, uint32_t at);
/* Fills in `found` as ddl_verify_indexes would, or returns false if c->sweep does not tell. Unless
 * `is_first` is set, `wanted` has one index. */
bool check_sweep_recall(struct check *c, const bool *wanted, bool is_first,
                        struct table_verification *found);

/* ---- check_piece.c ---- */

/* Finishes one piece of `sweep` and adds its counts to its subject. It suits job_for_each. */
int check_piece_run(struct task *task, struct job *worker, uint32_t number, void *sweep,
                    struct err *err) MUST_CHECK;

#endif

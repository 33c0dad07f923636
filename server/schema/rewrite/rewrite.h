/* rewrite.h: what the files of online rewrites share.
 *
 * A source is a table as it is, and its target is the same table as the statement leaves it, with
 * staged tablets. A list of keys is a buffer of sized byte strings.
 */
#ifndef CAIRN_SERVER_SCHEMA_REWRITE_REWRITE_H
#define CAIRN_SERVER_SCHEMA_REWRITE_REWRITE_H

#include "planner/convert_plan.h"
#include "server/job/job.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/rows/online_copy.h"
#include "server/schema/rows/work_units.h"

/* ---- the plan (rewrite_plan.c) ---- */

enum { REWRITE_BRIEF_BYTES = 1 << 20 }; /* A direct rewrite of less blocks others only briefly. */
enum { KEY_MAP_OLD = 1, KEY_MAP_NEW = 2 }; /* These are the column IDs of a key map. */

struct rewrite_table {
    struct conversion conversion;
    storage_id key_map_id; /* It is 0 if the new key can be computed from the old row (A4). */
    const struct kv_schema *key_map;
    uint64_t target_fingerprint;
    struct ddl_oids uses; /* See rewrite_uses.h. */
    uint64_t uses_fingerprint;
};

/* It holds a reference to each of its catalog objects. */
struct rewrite_plan {
    const char *sql;
    int64_t now_us;
    uint32_t table_count, sequence_count;
    struct rewrite_table *tables;
    const struct cat_object **sequences; /* The statement creates these. */
    struct ddl_oids foreign_keys;        /* The job validates these constraints. */
    struct ddl_oids locks, weak_locks;   /* The switch locks only the first kind exclusively. */
    struct ddl_oids reads; /* STABLE functions of the new values may read these relations (A10). */
    uint64_t reads_fingerprint;
};

void rewrite_plan_encode(const struct rewrite_plan *plan, struct buf *out);
/* Fills a zeroed plan, which needs rewrite_plan_done even after a failure. */
MUST_CHECK int rewrite_plan_decode(struct buf_reader in, struct arena *arena,
                                   struct rewrite_plan *plan, struct err *err);
void rewrite_plan_done(struct rewrite_plan *plan);
/* Returns the entry of a table, or NULL if the plan does not rewrite it. */
const struct rewrite_table *rewrite_plan_find(const struct rewrite_plan *plan, uint32_t oid);
/* Returns the size of a table, which may be NULL, as a measure of the time to rewrite it. */
uint64_t rewrite_estimate_bytes(struct ddl *d, const struct cat_object *table);
/* Returns a checksum of all that decides which rows a table accepts and how it stores them. */
uint64_t rewrite_fingerprint(const struct catalog_view *view, const struct cat_object *table);
/* Fails with object_not_in_prerequisite_state (55000) because `table` has been changed. */
int rewrite_fail_changed(const struct cat_object *table, struct err *err);
/* Fails in the same way because a table that the conversion of `table` reads has been changed. */
int rewrite_fail_read(const struct cat_object *table, struct err *err);
bool rewrite_is_changed_error(const struct err *err);
/* Fails if the source, or a type or function of its new values, has changed since the plan. */
MUST_CHECK int rewrite_check_source(const struct catalog_view *view, const struct rewrite_table *t,
                                    struct err *err);

/* ---- the meaning of the statement (rewrite_binding.c, A11) ---- */

/* Fails with object_not_in_prerequisite_state (55000) if a name in the statement now stands for
 * another part of its table, or for a column of another type. While the statement `has_client`, it
 * accepts a replaced constraint, and a new type of a column that it only casts. */
MUST_CHECK int rewrite_check_names(struct ddl *d, const struct rewrite_plan *plan, bool has_client,
                                   struct err *err);
/* Fails in the same way if `next` refers to an object to which `plan` does not. */
MUST_CHECK int rewrite_check_objects(struct ddl *d, const struct rewrite_plan *plan,
                                     const struct rewrite_plan *next, struct err *err);

/* ---- a run of the job ---- */

/* The job's slots. Those below them belong to rewrite_round.c. */
#define REWRITE_SLOT_PLAN (UINT64_C(1) << 32)         /* It replaces the job's arguments. */
#define REWRITE_SLOT_OLD_PLAN (REWRITE_SLOT_PLAN + 1) /* Its tablets must be dropped. */
#define REWRITE_SLOT_FOREIGN (REWRITE_SLOT_PLAN + 2)  /* Each foreign key has one from here on. */

struct rewrite {
    struct job *job;
    struct rewrite_plan plan;
    struct online_copy copy;
    uint32_t recorded_round, finished_round;
    uint32_t blocked_count; /* The last rounds in which a worker waited for the switch's locks. */
    uint32_t waiting_count; /* The workers that have long been waiting for a lock. */
    bool is_serial;         /* One worker copies all tablets. */
    struct foreign_validation *validations;
    bool has_changed_reads; /* One of plan.reads has changed. */
    struct buf bounds;      /* They divide the sources into the units. */
    struct work_units units;

    /* The remaining members describe what a client's transaction did before the statement. */
    struct catalog_change *changes;
    uint32_t change_count;
    int64_t elapsed_us; /* The statement began this long after the transaction. */
    bool has_locks;
    bool is_stuck; /* A worker may be waiting for these locks. */
};

/* One transaction of a worker. */
struct rewrite_step {
    struct rewrite *rewrite;
    struct job *worker;
    struct ddl *d;
    uint64_t row_count, size_bytes; /* It has read this much. */
};

typedef int rewrite_step_fn(struct rewrite_step *step, void *arg, struct err *err);

/* ---- rounds (rewrite_round.c) ---- */

/* Runs `fn` as job_transact does, in a transaction that sees the plan's sequences and r->changes.
 * Its changes of the catalog overlay are discarded. */
MUST_CHECK int rewrite_transact(struct task *task, struct rewrite *r, struct job *worker,
                                enum kv_isolation isolation, rewrite_step_fn *fn, void *arg,
                                struct err *err);
/* Shows a copy of `object` to the transaction until its overlay is rolled back to d->seq. */
void rewrite_show_object(struct ddl *d, const struct cat_object *object);
/* Sets r->copy.round to the last round that was recorded, if there is one, and sets r->units. */
MUST_CHECK int rewrite_load_round(struct task *task, struct rewrite *r, struct err *err);
/* Within a step of the job, discards the checkpoints of r->plan. */
MUST_CHECK int rewrite_reset_rounds(struct task *task, struct rewrite *r, struct err *err);
/* Runs or continues r->copy.round. */
MUST_CHECK int rewrite_run_round(struct rewrite *r, struct err *err);
/* Fails as rewrite_fail_changed does if one of r->plan.reads has changed since the previous round.
 */
MUST_CHECK int rewrite_check_reads(struct rewrite *r, struct err *err);

/* ---- rows (rewrite_rows.c) ---- */

/* A position in a key range of one shard. */
struct rewrite_cursor {
    uint16_t shard;
    bool is_at_end;
    struct buf after;    /* The last key that was read. It is empty at the start. */
    struct kv_span span; /* A zeroed span stands for the whole shard. */
};

typedef int rewrite_rows_fn(void *arg, struct batch *take_rows, struct err *err);

/* Returns whether the step has read as much as one transaction should. */
bool rewrite_step_is_full(const struct rewrite_step *step);
/* Appends the next keys that changed in `round` to `keys`, until the step is full. */
MUST_CHECK int rewrite_list_changes(struct task *task, struct rewrite_step *step,
                                    const struct kv_schema *schema, const struct copy_round *round,
                                    struct rewrite_cursor *cursor, struct buf *keys,
                                    struct err *err);
/* Passes the rows with these keys to `fn`, as of `ts`, or as they are now if that is 0. */
MUST_CHECK int rewrite_fetch(struct rewrite_step *step, struct kv_scan_spec spec, hlc_time ts,
                             const struct buf *keys, rewrite_rows_fn *fn, void *arg,
                             struct err *err);
/* Passes the next rows of the cursor as of `ts` to `fn`, until the step is full. Each row is
 * followed by its key. */
MUST_CHECK int rewrite_scan_next(struct rewrite_step *step, struct kv_scan_spec spec, hlc_time ts,
                                 struct rewrite_cursor *cursor, rewrite_rows_fn *fn, void *arg,
                                 struct err *err);
/* Copies the next rows of the first round, until the step is full. */
MUST_CHECK int rewrite_copy_rows(struct rewrite_step *step, const struct rewrite_table *t,
                                 struct rewrite_cursor *cursor, struct err *err);
/* Removes the rows that earlier rounds made from the source rows with these keys. */
MUST_CHECK int rewrite_remove_rows(struct rewrite_step *step, const struct rewrite_table *t,
                                   const struct buf *keys, struct err *err);
/* Copies the source rows that have these keys at the timestamp of the round. */
MUST_CHECK int rewrite_insert_rows(struct rewrite_step *step, const struct rewrite_table *t,
                                   const struct buf *keys, struct err *err);

/* ---- foreign keys (rewrite_foreign.c) ---- */

/* Returns those foreign keys of d->deferral that the statement, which has just run, may violate. */
struct ddl_oids rewrite_foreign_select(struct ddl *d, const struct rewrite_plan *plan);
/* Sets *out to `table` and its partitions, and returns their number. */
uint32_t rewrite_foreign_parents(struct ddl *d, const struct cat_object *table,
                                 const struct cat_object ***out);
/* Returns the work that the validation adds to the job. */
uint64_t rewrite_foreign_estimate_rows(struct ddl *d, const struct rewrite_plan *plan);
/* Loads the state of the validation from the job's checkpoints. */
MUST_CHECK int rewrite_foreign_load(struct rewrite *r, struct err *err);
/* Validates what has changed since the last call, and more of the other rows. Under the locks of
 * the switch, it proves the foreign keys, fails with foreign_key_violation (23503), or unlocks. */
MUST_CHECK int rewrite_foreign_validate(struct rewrite *r, struct err *err);
void rewrite_foreign_done(struct rewrite *r);

#endif

/* check_int.h: the types and functions that the files of this folder share. See README.md for the
 * invariants. */
#ifndef CAIRN_SERVER_CHECK_CHECK_INT_H
#define CAIRN_SERVER_CHECK_CHECK_INT_H

#include "planner/catalog/role.h"
#include "server/job/job.h"
#include "server/schema/rows/ddl_verify.h"

/* The state of one call of a check function. */
struct check {
    struct ddl d; /* The DDL context. Its arena is reset after each table. */
    /* The table being checked, or NULL while the catalog is checked. */
    const struct cat_object *table;
    const char *table_name; /* The table's quoted, schema-qualified name, or "" for the catalog. */
    /* The comma-separated elements of the two JSON arrays in the result. */
    struct buf findings, skipped;
    uint64_t table_count, row_count, index_count, constraint_count, tablet_count;
    mono_ns progress_at; /* The time at which progress was last reported. */
    /* The settings of the current step, which its repair commands need too, or NULL. */
    const struct writer_settings *settings;
    uint32_t settings_path;
    /* If not NULL, nothing is checked, and the units are appended for check_job_submit. */
    struct buf *listed;
    struct job *job; /* These two are NULL unless a job runs the check. */
    struct check_unit *unit;
    const struct check_sweep *sweep; /* The finished sweep of the table, or NULL. */
    const struct datum *ctids;       /* If not NULL, queries look only at the rows in this array. */
};

/* Returns true if the current user has the privileges of the object's owner. */
static inline bool check_is_permitted(const struct check *c, const struct cat_object *obj)
{
    return c->d.s->who.is_superuser || role_acts_as(c->d.view, c->d.s->role_oid, obj->owner);
}

/* ---- check.c ---- */

typedef int check_table_fn(struct check *c, void *arg, struct err *err);
/* Locks a table and calls `fn` with c->table set, unless it is gone or may not be checked. */
int check_with_table(struct check *c, uint32_t oid, check_table_fn *fn, void *arg,
                     struct err *err) MUST_CHECK;
/* Checks one table, or the catalog itself if `oid` is 0. */
int check_run_unit(struct check *c, uint32_t oid, struct err *err) MUST_CHECK;

/* ---- check_job.c ---- */

/* Returns true if a job would see what the session sees, and could not wait for the session. */
bool check_job_is_possible(struct session *s);
/* Starts a job for the listed units. */
int check_job_submit(struct check *c, uint32_t table_oid, uint64_t *id, struct err *err) MUST_CHECK;
/* Calls check_with_table in a transaction of the job, and discards what `fn` reports. */
int check_job_transact(struct task *task, struct job *job, uint32_t oid, check_table_fn *fn,
                       void *arg, struct err *err) MUST_CHECK;
/* Fails with data_corrupted (XX001) because a checkpoint cannot be decoded. */
int check_job_fail_malformed(struct err *err);
/* Returns a checksum of a table's definition that ignores statistics, comments and privileges. */
uint64_t check_definition_sum(const struct cat_object *table);
/* The next functions do nothing outside a unit. This one restores the checkpoint of c->table. */
int check_job_resume_table(struct check *c, struct err *err) MUST_CHECK;
/* Counts a step of the unit, and returns false if the checkpoint includes it. */
bool check_job_begin_step(struct check *c);
int check_job_end_step(struct check *c, struct err *err) MUST_CHECK;
/* Notes that a scan of the table has read `row_count` rows so far, and yields. */
int check_job_note_scan(struct check *c, uint64_t row_count, struct err *err) MUST_CHECK;

/* ---- check_report.c ---- */

struct finding {
    const char *kind;   /* The kind of finding, one of those listed in check.md. */
    const char *object; /* The name of the index, constraint, column or type. */
    const char *text;
    const char *repair; /* The SQL text that repairs the problem. */
};

void check_add_finding(struct check *c, struct finding finding);
void check_add_skipped(struct check *c, const char *object, const char *why);
/* If rc is an error that only concerns the object, such as one that a user's function raised, this
 * function lists the object as skipped and returns 0. Otherwise it returns rc. */
int check_skip_on_error(struct check *c, const char *object, int rc, struct err *err) MUST_CHECK;
/* Sends a progress notice to the client, at most once every two seconds. */
void check_progress(struct check *c, const char *format, ...) PRINTF_LIKE(2, 3);
void check_put_result(const struct check *c, struct buf *json);

/* Copies the buffer's text into the check's arena, frees the buffer and returns the copy. */
const char *check_take_text(struct check *c, struct buf *take_text);
const char *check_quote(struct check *c, const char *name);
/* Returns "schema.name" with each part quoted as needed. */
const char *check_qualify(struct check *c, uint32_t namespace_oid, const char *name);
/* Returns the SQL text of a transaction that runs `statements` as the owner of the table. */
const char *check_as_owner(struct check *c, const char *statements);

/* ---- check_settings.c ---- */

/* The check of one index or constraint of the current table. */
struct check_step {
    const char *name;
    uint32_t part; /* See likely_schemas.h. */
    int (*run)(struct check *c, const void *subject, struct err *err);
    const void *subject;
};

/* Returns whether the part can run user-defined code, or the table's writers have stored settings
 * that built-in functions can depend on. */
bool check_needs_settings(struct check *c, uint32_t part);
/* Runs the step, and handles its error as check_skip_on_error does. A step that needs settings
 * passes if it does so under one of the writers' likely settings, or under those of the session. */
int check_run_step(struct check *c, struct check_step step, struct err *err) MUST_CHECK;
/* Runs the step only under the settings that check_run_step tries first. */
int check_try_step(struct check *c, struct check_step step, struct err *err) MUST_CHECK;

/* ---- check_constraint.c ---- */

/* Returns the step for the table's constraint `at`. The position after the last constraint stands
 * for the partition bounds. */
struct check_step check_constraint_step(const struct check *c, uint32_t at);

/* A query of the check refers to functions and operators by OID, so that it cannot call a closer
 * match that was created later. A repair command has names and casts, as in a dump. */
enum check_text { CHECK_TEXT_QUERY, CHECK_TEXT_REPAIR };

/* Prints a stored expression over `table_oid` so that it does not depend on the search path. */
int check_put_expression(struct check *c, enum check_text form, const char *stored,
                         uint32_t table_oid, struct buf *out, struct err *err) MUST_CHECK;
/* Counts the rows of the current table that satisfy `condition`, in which the table has the alias
 * c. The query runs as the table's owner and uses no secondary indexes. */
int check_count_rows(struct check *c, const char *condition, uint64_t *count,
                     struct err *err) MUST_CHECK;
/* Returns a statement that deletes the rows of the current table that satisfy `condition`. */
const char *check_delete_rows(struct check *c, const char *condition);

/* ---- check steps, which require the table to be locked ---- */

int check_indexes(struct check *c, struct err *err) MUST_CHECK;
/* Returns whether the index is compared by itself, because it can depend on settings. */
bool check_index_needs_own_scan(struct check *c, const struct cat_index *x);
int check_constraints(struct check *c, struct err *err) MUST_CHECK;
int check_columns(struct check *c, struct err *err) MUST_CHECK;
/* Compares the replicas of every tablet of a table or index. `name` identifies that table or index
 * in the findings. With `is_verified`, the tablets are only counted. */
int check_replicas(struct check *c, const struct kv_schema *schema, const char *name,
                   bool is_verified, struct err *err) MUST_CHECK;
/* Compares the replicas of a span, or of the whole shard if `span` is NULL. */
int check_tablet_replicas(struct check *c, const struct kv_schema *schema, const char *name,
                          uint16_t shard, const struct kv_span *span, struct err *err) MUST_CHECK;
/* Checks the collations, range types and casts that the current user owns. */
void check_types(struct check *c);

#endif

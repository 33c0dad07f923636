/* ddl.h: statements that change the catalog.
 *
 * A DDL statement reads s->view, makes changed objects, puts them into s->txn.overlay (so that the
 * rest of the transaction sees them), writes their rows through catalog_store.h and their storages
 * through kv.h, all in session_kv(s). At COMMIT the session calls object_locks_check, kv_commit,
 * ddl_after_commit.
 *
 * Before it looks at what it changes it locks that: against its users everywhere (server/lock)
 * and against others who change it, by the object's row in the catalog (ddl_own). Every node has
 * the new versions before the client is answered.
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_H

#include "server/session/session.h"

/* Building an index beside its writers, and REINDEX or ANALYZE of many tables, are many
 * transactions: while there is a step after ddl_run, ddl_go_on is to be called, each time in a new
 * one. */
struct index_build {
    enum {
        BUILD_NONE,
        BUILD_ANALYZE,
        BUILD_TABLES,
        BUILD_FAMILY, /* The tables behind `table` that are co-located with `root` are resharded. */
        BUILD_DROP_INDEX, /* `index` is dropped concurrently. */
        BUILD_DETACH,     /* `table` is detached concurrently from `root`. */
        BUILD_DRAIN,
        BUILD_FILL,
        BUILD_READY,
        BUILD_DONE,
    } step;
    uint32_t table, index; /* OIDs */
    storage_id storage;    /* that is read; another one is read from the start */
    struct buf after;      /* key of the last row that has its entry */
    struct buf end;        /* behind the last row that may lack one */
    /* BUILD_TABLES: those behind `table` have their turn. */
    uint32_t schema; /* OID; 0: all */
    uint32_t root;   /* only the partitions of this table, and of `index` if that is not 0 */
    bool concurrently;
    /* BUILD_ANALYZE: `after` has the tables' OIDs, u32 each. */
    uint32_t n_analyzed;
    bool skip_locked, vacuums, analyzes, is_full;
};
/* What a step did was lost with its transaction. */
void ddl_step_back(struct index_build *b);
struct command_result {
    char tag[96]; /* "CREATE TABLE" */
    struct index_build build;
    bool is_alone;   /* The caller sets it if the statement is all of its transaction. */
    uint64_t job_id; /* The job that continues the statement after its commit (job/job.h), or 0. */
    /* The OIDs for the audit log, if the statement continues after its commit. */
    struct buf audited;
};

/* Runs CREATE, ALTER, DROP, TRUNCATE, COMMENT, GRANT, REVOKE, REINDEX, LOCK TABLE ... `text` is the
 * whole query string, for positions. */
int ddl_run(struct task *task, struct session *s, const struct ast_node *stmt, const char *text,
            struct command_result *result, struct err *err) MUST_CHECK;

int ddl_go_on(struct task *task, struct session *s, struct command_result *result,
              struct err *err) MUST_CHECK;

/* Returns whether the transaction has changed an object that other sessions can see. */
bool ddl_has_shared_changes(const struct session *s);
/* After kv_commit of one whose overlay is not empty. 40003: committed, but not every node knows. */
int ddl_after_commit(struct task *task, struct session *s, hlc_time commit_ts,
                     struct err *err) MUST_CHECK;
/* The end of every transaction, after ddl_after_commit if that was called: gives locks back. */
void ddl_end(struct task *task, struct session *s);
/* ROLLBACK TO a savepoint: the overlay was rolled back already. unlocked: row locks were given back
 * too. */
void ddl_rollback_to(struct session *s, uint32_t seq, bool unlocked);

/* Writes the audit line of a statement that has continued after its first transaction. For one that
 * created a job there, ddl_access_end writes none. `failure` is NULL after a success. */
void ddl_access_end_later(struct session *s, const struct ast_node *stmt, const char *text,
                          const struct command_result *result, const struct err *failure);

/* Node level: registers RPC handlers (before rpc_listen) and frees. Methods 160 to 191. */
int ddl_node_init(struct sql_node *node, struct err *err) MUST_CHECK;
/* Once the catalog is loaded: its fibers, on this core, until ddl_node_stop there. */
void ddl_node_start(struct sql_node *node, struct core *core);
void ddl_node_stop(struct task *task, struct sql_node *node);
void ddl_node_done(struct sql_node *node); /* after rpc_stop */

/* ---- temporary objects (ddl_temp.h) ---- */

/* Implements DISCARD TEMP by dropping all objects in the session's temporary schema. */
int ddl_temp_discard(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* Runs just before a commit. It handles ON COMMIT DROP, schedules ON COMMIT DELETE ROWS, and fails
 * if a permanent object still depends on a temporary one (ddl_temp.h, invariant 2). */
int ddl_temp_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;
/* Cleans up after a transaction has committed or aborted, and empties ON COMMIT DELETE ROWS tables.
 * Committed changes must already be in the catalogs. */
void ddl_temp_end(struct session *s);
/* Updates the session's temporary objects after other sessions changed objects that they depend on.
 * It is the callback session_above.follow_shared, and is defined in ddl_temp_propagate.c. */
int ddl_temp_follow(struct task *task, struct session *s, struct err *err) MUST_CHECK;

/* ---- indexes that other libraries have built (library-stamps.md) ---- */

/* Each step locks the table and looks the index up again. It does nothing if the index is gone or
 * no longer needs it. */
struct ddl_stamp_step {
    enum {
        /* Announces this node's versions. If it compares the keys, it may instead refuse the
         * versions, or admit them at once. */
        STAMP_ANNOUNCE,
        /* Admits the announced versions. All nodes must have learned of the announcement. */
        STAMP_ADMIT,
        /* Takes both steps for all indexes of a table, which it locks against readers. Fails with
         * object_not_in_prerequisite_state (55000) if an index refuses the versions. */
        STAMP_ADMIT_TABLE,
        /* Waits until the steps could lock a table, and keeps no lock. */
        STAMP_AWAIT_TABLE,
        /* Creates the job of REINDEX INDEX CONCURRENTLY, unless the table has a job already. An
         * index that no job can build is rebuilt at once. The session keeps the settings of the
         * table's writers, with a search path that depends on `attempt`. */
        STAMP_REBUILD,
    } kind;
    uint32_t oid, attempt;
    uint64_t job_id; /* The step sets it to the job that it has created, or to 0. */
};

/* Takes a step in the session's transaction. It is defined in index_stamp.c. */
int ddl_stamp_run(struct task *task, struct session *s, struct ddl_stamp_step *step,
                  struct err *err) MUST_CHECK;

/* ---- event triggers ---- */

/* Returns whether a DDL statement fires event triggers. Maintenance commands do not, nor do
 * commands on objects of the whole cluster or on event triggers. */
bool event_trigger_covers(const struct ast_node *stmt);
/* Returns whether the statement can fire sql_drop. */
bool event_trigger_may_drop(const struct ast_node *stmt);
/* Lists the functions of the enabled triggers that match, in the order of the triggers' names, and
 * returns their number. */
uint32_t event_trigger_list(struct session *s, const char *event, const char *tag,
                            struct arena *arena, uint32_t **functions);

/* ---- schema changes that other statements make ---- */

/* Replaces a write to a system catalog with a statement that can be planned and has the same
 * parameters. Fails if the write is not supported or not permitted. */
int catalog_write_query(struct session *s, struct arena *arena, struct ast_node **stmt,
                        struct err *err) MUST_CHECK;
/* Runs cairn_install_extension, cairn_uninstall_extension or pg_extension_config_dump. */
int ddl_extension_call(struct task *task, struct session *s, enum host_func func,
                       const struct datum *args, struct err *err) MUST_CHECK;
/* Runs pg_restore_attribute_stats() or a related function as DDL in the host's session. */
int statistics_restore_call(struct task *task, struct expr_host *host, enum host_func func,
                            const struct datum *args, uint32_t n_args, struct datum *out,
                            struct err *err) MUST_CHECK;

/* ---- the kinds of jobs that change a schema ---- */

extern const struct job_ops index_job_ops;
extern const struct job_ops rewrite_job_ops;
extern const struct job_ops reshard_job_ops;
extern const struct job_ops move_job_ops;
/* Lets older snapshots see the rows with which the transaction commits `table`, if it has given the
 * table new storage (transactions.md, S18). */
MUST_CHECK int ddl_freeze_table(struct task *task, struct session *s,
                                const struct cat_object *table, struct err *err);

#endif

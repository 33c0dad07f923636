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

/* After kv_commit of one whose overlay is not empty. 40003: committed, but not every node knows. */
int ddl_after_commit(struct task *task, struct session *s, hlc_time commit_ts,
                     struct err *err) MUST_CHECK;
/* The end of every transaction, after ddl_after_commit if that was called: gives locks back. */
void ddl_end(struct task *task, struct session *s);
/* ROLLBACK TO a savepoint: the overlay was rolled back already. unlocked: row locks were given back
 * too. */
void ddl_rollback_to(struct session *s, uint32_t seq, bool unlocked);

/* Node level: registers RPC handlers (before rpc_listen) and frees. Methods 160 to 191. */
int ddl_node_init(struct sql_node *node, struct err *err) MUST_CHECK;
/* Once the catalog is loaded: its fibers, on this core, until ddl_node_stop there. */
void ddl_node_start(struct sql_node *node, struct core *core);
void ddl_node_stop(struct task *task, struct sql_node *node);
void ddl_node_done(struct sql_node *node); /* after rpc_stop */

#endif

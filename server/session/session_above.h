/* session_above.h: callbacks through which a subsystem reaches those above it (server/README.md).
 * Every session points to the same table, which statement/session_life.c fills in. */
#ifndef CAIRN_SERVER_SESSION_SESSION_ABOVE_H
#define CAIRN_SERVER_SESSION_SESSION_ABOVE_H

#include "executor/exec.h"
#include "types/expr/host.h"

struct cached_plan;
struct host_answer;
struct routine_above;
struct index_question;
struct session;
struct session_host;
struct sql_node;
struct utility_run;
struct view;

struct kv_counter_range;

struct session_above {
    /* Handles a foreign key action or a deferred foreign key check, which run statements of their
     * own. This is the exec_env.foreign callback. */
    int (*foreign_event)(void *ctx, struct task *task, const struct exec_foreign *event,
                         bool *settled, struct err *err);
    /* Adds the rows of pg_cursors if `cursors` is true, and those of pg_prepared_statements
     * otherwise. */
    void (*add_portals)(const struct session *s, bool cursors, struct system_rows *rows);
    /* Adds the rows of cairn_stat_plan_changes. */
    int (*add_plan_changes)(struct view *v, struct err *err);
    /* Returns a key of a cursor's current row for WHERE CURRENT OF (see portal_key_get). */
    int (*cursor_key)(struct session_host *host, const struct datum *args, struct arena *arena,
                      struct datum *out, struct err *err);
    /* The callbacks for functions, procedures and triggers (see routine/routine.h). */
    func_kernel call_routine;
    int (*check_routine)(struct task *task, struct session *s, const struct cat_object *function,
                         const char *statement, struct err *err);
    int (*check_unused)(struct session *s, const struct cat_object *table, const char *what,
                        struct err *err);
    const struct routine_above *routines;
    /* Runs SQL in a new session (see statement/internal_session.c). */
    int (*run_internal)(struct task *task, struct sql_node *node, uint32_t db_oid, const char *sql,
                        const char *timeout, struct err *failure, struct err *err);
    /* Asks the index advisor about a statement of any database (statement/internal_session.c). */
    int (*advise_index)(struct task *task, struct sql_node *node, struct index_question *question,
                        struct err *err);
    /* The counter of transaction IDs (see sequence/txid_counter.h). */
    int (*draw_txids)(struct task *task, struct session *s, uint64_t wanted,
                      struct kv_counter_range *range, struct err *err);
    int (*read_txids)(struct task *task, struct session *s, uint64_t *next, struct err *err);
    /* The callbacks for large objects (see large_object/large_object.h). */
    int (*large_call)(struct task *task, struct session *s, const struct kv_read *caller,
                      enum host_func func, const struct datum *args, struct arena *arena,
                      struct datum *out, struct err *err);
    int (*large_set_owner)(struct task *task, struct session *s, uint32_t oid, uint32_t owner,
                           struct err *err);
    int (*large_owned)(struct task *task, struct session *s, uint32_t db_oid, uint32_t role,
                       bool *owns, struct err *err);
    int (*large_reassign_owned)(struct task *task, struct session *s, uint32_t role, uint32_t heir,
                                struct err *err);
    /* Runs cairn_check() and related functions (see check/check.h). */
    int (*check_call)(struct task *task, struct session *s, enum host_func func,
                      const struct datum *args, struct arena *arena, struct datum *out,
                      struct err *err);
    /* Adapts the session's temporary objects to changes in the shared objects that they use (see
     * schema/common/ddl_temp.h). */
    int (*follow_shared)(struct task *task, struct session *s, struct err *err);
    /* Waits for the schema changes of commits that the session has met (lock/schema_commit.h). */
    int (*await_schema_commit)(struct task *task, struct session *s, struct err *err);
    /* Appends the value of a SET statement to `out` as a single string. */
    int (*setting_text)(struct session *s, const struct ast_variable_set_stmt *stmt,
                        struct buf *out, struct err *err);
    /* Runs a utility command inside another statement, and stores its rows in u->keeps. */
    int (*run_command)(struct task *task, struct utility_run *u, struct err *err);
    /* Runs the functions that change statistics (see schema/table/statistics_restore.c). */
    int (*statistics_call)(struct task *task, struct expr_host *host, enum host_func func,
                           const struct datum *args, uint32_t n_args, struct datum *out,
                           struct err *err);
    /* Runs the functions that change extensions (see schema/common/ddl.h). */
    int (*extension_call)(struct task *task, struct session *s, enum host_func func,
                          const struct datum *args, struct err *err);
    int (*query_call)(struct host_answer *a, enum host_func func, struct err *err);
    /* Rolls the state of the higher subsystems back to a savepoint (query/portal/savepoint.h). */
    void (*roll_back)(struct session *s, uint32_t seq, bool unlocks);
    /* Read and set the number of cursor names that routines have generated. */
    uint64_t (*count_cursor_names)(const struct session *s);
    void (*set_cursor_name_count)(struct session *s, uint64_t count);
    /* Discards the deferred checks and triggers of a transaction that begins again. */
    void (*discard_deferred)(struct task *task, struct session *s);
    /* Lets this node write the indexes of a plan (see statement/index_admission.c). */
    int (*admit_libraries)(struct task *task, struct session *s, const struct cached_plan *plan,
                           struct err *err);
};

#endif

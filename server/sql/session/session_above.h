/* session_above.h: what the folders above a session (run, routine, statement) do for those below
 * them. Every session points at the one table of these that statement/session_life.c fills. */
#ifndef CAIRN_SERVER_SQL_SESSION_ABOVE_H
#define CAIRN_SERVER_SQL_SESSION_ABOVE_H

#include "executor/exec.h"
#include "types/expr/host.h"

struct routine_above;
struct session;

struct session_above {
    /* exec_env.foreign: foreign keys that act or wait run statements of their own. */
    int (*foreign_event)(void *ctx, struct task *task, const struct exec_foreign *event,
                         bool *settled, struct err *err);
    /* Rows of pg_cursors, or else of pg_prepared_statements. */
    void (*add_portals)(const struct session *s, bool cursors, struct system_rows *rows);
    /* portal_key_get, for WHERE CURRENT OF. */
    int (*cursor_key)(struct session *s, const struct datum *args, struct arena *arena,
                      struct datum *out, struct err *err);
    /* These are in routine/routine.h. */
    func_kernel call_routine;
    int (*check_routine)(struct task *task, struct session *s, const struct cat_object *function,
                         const char *statement, struct err *err);
    int (*check_unused)(struct session *s, const struct cat_object *table, const char *what,
                        struct err *err);
    const struct routine_above *routines;
    /* statement/large_object.h and large_store.h */
    int (*large_call)(struct task *task, struct session *s, enum host_func func,
                      const struct datum *args, struct arena *arena, struct datum *out,
                      struct err *err);
    int (*large_give)(struct task *task, struct session *s, uint32_t oid, uint32_t owner,
                      struct err *err);
    int (*large_owned)(struct task *task, struct session *s, uint32_t db_oid, uint32_t role,
                       bool *owns, struct err *err);
    int (*large_pass_on)(struct task *task, struct session *s, uint32_t role, uint32_t heir,
                         struct err *err);
    /* check/check.h */
    int (*check_call)(struct task *task, struct session *s, enum host_func func,
                      const struct datum *args, struct arena *arena, struct datum *out,
                      struct err *err);
    /* ddl/common/ddl_temp.h */
    int (*follow_shared)(struct task *task, struct session *s, struct err *err);
    /* The value of a SET as one text. */
    int (*setting_text)(struct session *s, const struct ast_variable_set_stmt *stmt,
                        struct buf *out, struct err *err);
};

#endif

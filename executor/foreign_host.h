/* foreign_host.h: the session's callbacks through which the executor reads foreign tables. */
#ifndef CAIRN_EXECUTOR_FOREIGN_HOST_H
#define CAIRN_EXECUTOR_FOREIGN_HOST_H

#include "base/arena.h"
#include "base/runtime/task.h"
#include "planner/catalog/catalog.h"
#include "types/type/type.h"

/* A value in its text form. `data` is NULL for a null value, and need not end with a zero byte. */
struct foreign_value {
    const char *data;
    uint32_t len;
};

/* One run of a foreign scan. It is borrowed for the call of `open`. */
struct foreign_request {
    const struct catalog_view *view;
    const struct cat_object *table;
    uint32_t role; /* The role whose user mapping applies, or 0 for the current user. */
    const char *query;
    const struct foreign_value *params;
    uint32_t param_count, column_count;
    struct mem_account *account;
    bool is_early; /* The server only fixes what the scan will see. No row may ever be needed. */
};

/* A wrapper's state of a scan starts with this. */
struct foreign_scan {
    /* Sets *row to column_count values, which are valid until the next call, or to NULL after the
     * last row. */
    int (*next)(struct task *task, struct foreign_scan *scan, const struct foreign_value **row,
                struct err *err);
    /* Returns whether `next` would answer without waiting for the server. */
    bool (*is_ready)(const struct foreign_scan *scan);
    /* Frees the scan without waiting. Its transaction may have ended. */
    void (*close)(struct foreign_scan *scan);
    /* Returns whether a rollback has undone the opening of an early scan. */
    bool (*is_undone)(const struct foreign_scan *scan);
};

/* The type of exec_env.open_foreign_scan, which receives exec_env.foreign_ctx. */
typedef int foreign_open_fn(struct task *task, void *session, const struct foreign_request *request,
                            struct foreign_scan **out, struct err *err);

struct exec;

/* Opens the scans of an execution that use a user mapping and have not begun, so that they do not
 * see a write that follows. A scan whose parameters are not known yet is left out. */
int exec_open_foreign_scans(struct exec *x, uint32_t mapping_oid, struct err *err) MUST_CHECK;

/* Returns `session` with the formats in which foreign servers read and write values. */
struct type_env foreign_value_env(const struct type_env *session);
/* Converts a value of `column`, and checks it against the column's domain. An error names the
 * column. */
int foreign_value_parse(const struct type_env *env, const struct cat_object *table,
                        const struct cat_column *column, struct foreign_value text,
                        struct arena *arena, struct datum *out, struct err *err) MUST_CHECK;

#endif

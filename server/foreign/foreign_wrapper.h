/* foreign_wrapper.h: the server's interface to a foreign data wrapper.
 *
 * Wrappers are compiled in, and registered by a WRAPPER row (extensions/README.md) under the symbol
 * of their handler function. A wrapper may keep state, such as connections, in a session. That
 * session then stays on its node.
 */
#ifndef CAIRN_SERVER_FOREIGN_FOREIGN_WRAPPER_H
#define CAIRN_SERVER_FOREIGN_FOREIGN_WRAPPER_H

#include "executor/foreign_host.h"
#include "server/session/session.h"

/* IMPORT FOREIGN SCHEMA. */
struct foreign_import {
    const struct cat_object *server;
    const char *remote_schema;
    struct cat_texts options; /* As "name=value". */
    struct cat_texts tables;  /* Those of LIMIT TO or EXCEPT. */
    bool is_limited;          /* The list is that of LIMIT TO. */
    struct arena *arena;
    struct cat_texts statements; /* The wrapper sets this to CREATE FOREIGN TABLE statements. */
};

/* The tables of one server in a TRUNCATE. */
struct foreign_truncate {
    const struct catalog_view *view;
    const struct cat_object *server, *const *tables;
    uint32_t table_count;
    bool restarts_identity, cascades;
};

struct foreign_write;

struct foreign_wrapper {
    bool (*is_updatable)(const struct catalog_view *view, const struct cat_object *table);
    int (*write)(struct task *task, struct session *s, struct foreign_write *write,
                 struct err *err);
    int (*truncate)(struct task *task, struct session *s, const struct foreign_truncate *truncate,
                    struct err *err);
    int (*open_scan)(struct task *task, struct session *s, const struct foreign_request *request,
                     struct foreign_scan **out, struct err *err);
    int (*import_schema)(struct task *task, struct session *s, struct foreign_import *import,
                         struct err *err);
    /* Counts the rows of a table as its owner, and writes a query for open_scan that returns all
     * columns of about rows_max random rows. */
    int (*plan_sample)(struct task *task, struct session *s, const struct cat_object *table,
                       uint32_t rows_max, uint64_t *row_count, struct buf *query, struct err *err);
};

/* What a wrapper keeps in a session starts with this. */
struct foreign_state {
    struct foreign_state *next;
    /* Frees the state when the session ends. It also identifies the state's owner. */
    void (*destroy)(struct foreign_state *state);
    bool is_pinning; /* It has something that another node would lack. */
};

/* Finds the wrapper of a server or a foreign table. Fails with object_not_in_prerequisite_state
 * (55000) if it has no handler. */
int foreign_wrapper_find(const struct catalog_view *view, const struct cat_object *object,
                         const struct foreign_wrapper **out, struct err *err) MUST_CHECK;
/* This is the callback exec_env.open_foreign_scan. */
int foreign_wrapper_open_scan(struct task *task, void *session,
                              const struct foreign_request *request, struct foreign_scan **out,
                              struct err *err) MUST_CHECK;
/* The function for exec_env.write_foreign. Fails with 55000 if the table is not updatable. */
int foreign_wrapper_write(struct task *task, void *session, struct foreign_write *write,
                          struct err *err) MUST_CHECK;
/* Returns whether the session must run its statements on this node. */
bool foreign_wrapper_pins_session(const struct session *s);
void foreign_wrapper_end_session(struct session *s);

#endif

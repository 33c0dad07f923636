/* session_admission.h: puts a session's statements under admission control
 * (base/runtime/admit_queue.h), and into the share of its login role and database. */
#ifndef CAIRN_SERVER_SESSION_SESSION_ADMISSION_H
#define CAIRN_SERVER_SESSION_SESSION_ADMISSION_H

#include "base/runtime/tenant.h"
#include "server/session/session.h"

struct session_share {
    struct tenant *tenant;        /* It is NULL for the node's own sessions. */
    struct task_tag tag;          /* The tag for the fiber of the next statement. */
    struct mem_account cursors;   /* The parent account of all named portals. */
    struct admit_ticket *tickets; /* One for each tenant_scope, or NULL until one is needed. */
    bool is_spared;               /* The last defense spares the statement (memory_defense.h). */
};

/* Sets s->share. The session's role and database must be known. */
void session_share_create(struct session *s);
/* Puts the session into its tenant's share, unless it is the node's own. It must be called whenever
 * is_background has been cleared. */
void session_share_join(struct session *s);
void session_share_destroy(struct session *s);
/* Fails with out_of_memory (53200) if the open cursors leave no room for another. */
MUST_CHECK int session_admit_cursor(struct session *s, struct err *err);
/* Puts the statement that the fiber is running under admission control, which may make it wait for
 * CPU or memory. Does nothing if that has already been done. */
void session_admission_begin(struct task *task, struct session *s);
/* Ends admission control for the statement, and records its CPU time for the next one. */
void session_admission_end(struct session *s, uint64_t elapsed_us);
/* Returns statement_mem_limit in bytes, or a lower limit of the role, the database or the node. */
uint64_t session_statement_limit(const struct session *s);

#endif

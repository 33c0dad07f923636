/* forward.h: runs a statement on the node that leads its data (transactions.md, X1 to X7).
 *
 * A procedure, or a statement with triggers, foreign keys or joins, pays a round trip for each
 * step on a node that does not lead its data. If such a statement is alone in its transaction, the
 * client's session (the origin) sends it to a proxy session at the leader, which runs and commits
 * it. The decision is based on earlier runs of the same text on the origin's core.
 *
 *     forward.c          decides, and learns from each run
 *     forward_channel.c  the origin's side of the protocol
 *     forward_proxy.c    the leader's side
 *     forward_wire.c     the messages
 */
#ifndef CAIRN_SERVER_STATEMENT_FORWARD_H
#define CAIRN_SERVER_STATEMENT_FORWARD_H

#include "server/query/portal/portal.h"
#include "server/session/session_forward.h"

struct forward_core *forward_core_create(void);
void forward_core_destroy(struct forward_core *core);

/* One run of a client's statement. */
struct forward_run {
    const char *text;
    size_t len;
    const struct portal *portal; /* NULL for a Query message. */
    bool is_observed;
    uint32_t earlier_round_trips;
    uint64_t output_mark;
    struct session_forward state;
};

static inline void forward_init(struct forward_run *run, const char *text, size_t len,
                                const struct portal *portal)
{
    run->text = text;
    run->len = len;
    run->portal = portal;
    run->is_observed = false;
}

/* Runs the statement at the leader if that is possible and saves round trips. If it returns true,
 * *rc is the statement's result, and the client has its output. The session's own transaction is
 * empty and must still be ended. Otherwise the caller runs the statement and calls forward_end. */
bool forward_try(struct task *task, struct session *s, struct forward_run *run, int *rc,
                 struct err *err);
void forward_end(struct task *task, struct session *s, struct forward_run *run);

/* Commits like txn_commit. Unless `tag` is NULL, the commit is the last step of the request,
 * and only the command tag follows it. The tag of a Sync is "". */
int forward_commit_last(struct task *task, struct session *s, const char *tag,
                        struct err *err) MUST_CHECK;

/* The following hooks are called only if s->forward is set. */

/* Called when the client's statement has run a plan to its end, before the commit. */
void forward_note_plan(struct session *s, const struct portal *p, const char *tag);
/* Called before a utility command, and with a NULL `node` for a string of several statements. Only
 * CALL can run in a proxy. */
int forward_note_command(struct session *s, const struct ast_node *node,
                         struct err *err) MUST_CHECK;
/* Called by every commit after the deferred triggers. An error aborts the transaction. */
int forward_before_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;

#endif

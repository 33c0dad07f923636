/* forward.h: runs a statement on the node that leads its data (transactions.md, X1 to X8).
 *
 * A session, and each of its transaction blocks, stays on the node of its client. Storage sends its
 * reads and locks to the leaders, and restores the locks at a new leader. A block therefore
 * survives the loss of any other node, but pays a round trip for each step.
 *
 * There is one exception. If a statement or a query string is a whole transaction, the client's
 * session (the origin) may send it to a proxy session at the leader, which runs and commits it. The
 * client gets no output before the outcome is known. If the proxy's node dies, the origin looks the
 * outcome up in storage (recover_status in forward_channel.c):
 *
 *     not committed   The origin runs the statement itself, and the client notices nothing.
 *     committed       The origin returns the result, which the proxy has sent before its commit.
 *     otherwise       Without the outcome or the result, the statement fails with 40003.
 *
 * A node that stops returns its proxies' statements to their origins. The session always continues.
 *
 *     forward.c          which statements a proxy can run
 *     forward_choice.c   which of them gain, judged from earlier runs of the same text on this core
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

/* The following hooks are called only if s->forward is set. */

/* Called when the client's statement has run a plan to its end, before the commit. */
void forward_note_plan(struct session *s, const struct portal *p, const char *tag);
/* Called before a string of several statements. */
int forward_note_string(struct session *s, struct err *err) MUST_CHECK;
/* Called before a utility command. Only CALL and DO can run in a proxy. */
int forward_note_command(struct session *s, const struct ast_node *node,
                         struct err *err) MUST_CHECK;
/* Called by every commit after the deferred triggers. An error aborts the transaction. */
int forward_before_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;

#endif

/* handoff_int.h: hands a session to the node that leads its data (transactions.md, X8 to X11).
 *
 * The client's connection is the origin. While its session is away, the origin relays the client's
 * messages unread to a proxy. The proxy is a struct pg_conn without a socket, with an ordinary
 * session, so it can do all that a connection can. A request consists of the messages that have
 * arrived, up to the first one that is answered with ReadyForQuery. Each request has one answer.
 *
 *     origin                      proxy
 *     MOVE     ─────────────────>           the session's state
 *     INPUT    ─────────────────>           a request, in pieces
 *              <─────────────────  UPDATE   output that cannot wait, and the state so far
 *              <─────────────────  COMMIT   the ticket of a commit, and the result if it succeeds
 *     CONFIRM  ─────────────────>           only if the origin's ticket does not cover the commit
 *              <─────────────────  UPDATE   the answer: output, state and the next ticket
 *
 * The origin may send CANCEL at any time. During COPY FROM, it sends data without asking for
 * answers. The stream serves one session, and stays open for a while after it has returned.
 * If the stream breaks, the call HANDOFF_METHOD_RESULT returns the COMMIT for a struct kv_txn_id
 * once more. Both nodes run the same build, so structs without pointers are sent as they are.
 *
 * Invariants:
 * 1. The origin's session is a copy of the proxy's as of the last output that the client was given,
 *    apart from the contents of the transaction. It is unused while the session is away.
 * 2. Unless the origin was told that the request has had effects, the request can have an effect
 *    only by a commit under the ticket that the origin holds.
 */
#ifndef CAIRN_SERVER_PGWIRE_HANDOFF_INT_H
#define CAIRN_SERVER_PGWIRE_HANDOFF_INT_H

#include "base/runtime/sync.h"
#include "server/pgwire/pgwire_int.h"
#include "server/session/login_facts.h"

enum {
    HANDOFF_METHOD = 202,
    HANDOFF_METHOD_RESULT = 203,
    /* The RPC layer sends a message of this size as a whole or not at all. */
    HANDOFF_INPUT_BYTES = 32 * 1024,
    HANDOFF_OUTPUT_BYTES = 256 * 1024,
};

/* The first byte of a message. */
enum handoff_message {
    HANDOFF_MESSAGE_MOVE = 1,
    HANDOFF_MESSAGE_INPUT,      /* The payload is input. */
    HANDOFF_MESSAGE_LAST_INPUT, /* The payload is the end of a request. */
    HANDOFF_MESSAGE_CONFIRM,
    HANDOFF_MESSAGE_CANCEL,
    HANDOFF_MESSAGE_UPDATE,
    HANDOFF_MESSAGE_COMMIT,
};

/* The message that opens the stream. */
struct handoff_login {
    uint32_t db_oid, role_oid, pid;
    uint64_t connected_us;
    char client_address[64];
    bool has_facts;
    struct login_facts facts; /* Its pointers are NULL, and their texts follow. */
    char method[32], tls_version[32], tls_cipher[64];
    struct session_origin_node node;
};

/* The start of a MOVE. The session's state follows. */
struct handoff_move {
    hlc_time catalog_version; /* The proxy's catalog must not be older. */
    uint64_t wall_us, loaded_us;
    uint32_t anchor_group; /* This completes the ticket from the last answer. */
};

/* The start of an UPDATE. The payload is output for the client. The session's state follows, unless
 * `is_partial` is set. */
struct handoff_update {
    bool is_partial; /* The output continues in the next UPDATE, and may end within a message. */
    bool is_answer;
    bool is_last; /* The output ends with a FATAL error. */
    bool is_pinned, is_skipping, asks_reload;
    uint32_t proxy_pid; /* The proxy's own process ID, under which it can be canceled. */
    /* The following members are set only in an answer. */
    bool is_returned; /* The session continues at the origin. */
    bool is_copying;  /* The proxy waits for more data of a COPY. */
    uint32_t round_trips;
    struct kv_commit_ticket ticket;
    struct handoff_report report;
};

/* The start of a COMMIT. If `has_result` is set, the commit is the last step of the request. Then
 * the output that precedes the tag follows with its length, and then the state after the commit. */
struct handoff_commit {
    struct kv_commit_ticket ticket;
    bool needs_confirmation, has_result, is_pinned;
    bool has_effects;      /* The request may have effects even if this commit fails. */
    uint64_t update_count; /* The result continues so many UPDATEs of the stream. */
    char tag[COMMAND_TAG_BYTES];
};

/* Records that the client knows the reported settings of a session whose state was just copied. */
void handoff_skip_report(struct pg_conn *c);

#endif

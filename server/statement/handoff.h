/* handoff.h: what server/pgwire needs to hand a session to the node that leads its data
 * (transactions.md, X8 to X11).
 *
 * A session is handed off only while its transaction is blank, and comes back only between
 * transactions. The state that travels is therefore small: settings, prepared statements, the
 * values of currval and a few counters. A session with any other state is pinned to its node.
 *
 *     handoff_choice.c  decides where a transaction runs, and learns from earlier ones
 *     handoff_state.c   copies a session's state between the origin and the proxy
 */
#ifndef CAIRN_SERVER_STATEMENT_HANDOFF_H
#define CAIRN_SERVER_STATEMENT_HANDOFF_H

#include "server/session/session_forward.h"

/* ---- the decision ---- */

/* The first statement of a transaction, and what becomes of it. A decision never affects a result,
 * because a proxy can run any request. */
struct handoff_choice {
    uint64_t key;   /* Identifies the statement, or is 0 if there is nothing to learn. */
    node_id node;   /* The node that should run the transaction, or 0 for this one. */
    uint32_t group; /* The expected anchor group. */
    /* While the transaction runs on this node, the caller counts these. */
    uint32_t statement_count, round_trip_count;
};

/* Returns true if the session could be handed off now, and some node is distant. It is cheap. */
bool handoff_is_possible(struct session *s);
/* Decides where the transaction that starts with `text` runs. It may wait for the catalog. */
struct handoff_choice handoff_choose(struct task *task, struct session *s, const char *text,
                                     size_t len);
/* Returns the text of a prepared statement, or NULL if there is none with that name. */
const char *handoff_prepared_text(struct session *s, const char *name, size_t *len);

/* How a transaction at a proxy has ended. */
struct handoff_report {
    struct kv_usage usage;
    bool has_written, is_pinned;
};
void handoff_learn_here(struct session *s, const struct handoff_choice *choice);
void handoff_learn_there(struct session *s, const struct handoff_choice *choice,
                         const struct handoff_report *report);
/* Makes the sessions of this core avoid a node for a second. */
void handoff_avoid(struct session *s, node_id node);
/* Returns where the core counts the sessions that were handed to it. */
uint32_t *handoff_proxy_count_of(struct sql_core *core);

/* ---- the state ---- */

enum { HANDOFF_SETTINGS_COUNT = 8 };

/* What both ends of a stream have, so that only changes are sent. The ends take turns, and each
 * reads all that the other has written. All pointers are counted references. */
struct handoff_shared {
    struct session_settings *settings[HANDOFF_SETTINGS_COUNT];
    uint32_t next_settings;  /* The entry that is replaced next. */
    struct hashmap prepared; /* Maps a name to its struct prepared. */
};
void handoff_shared_init(struct handoff_shared *shared);
/* Call it before the session is destroyed. */
void handoff_shared_done(struct handoff_shared *shared);

enum handoff_copy {
    HANDOFF_MOVE,   /* The session continues at the reader. */
    HANDOFF_MIRROR, /* The session continues at the writer. */
    /* The state that the running commit will leave. The other end reads it only if the stream has
     * broken, and nothing was written after it. */
    HANDOFF_AFTER_COMMIT,
};
/* Neither function waits. The reader's transaction must be blank. handoff_state_take returns false
 * if the bytes are malformed or this node lacks a time zone, which leaves the state incomplete. */
void handoff_state_put(struct session *s, struct handoff_shared *shared, enum handoff_copy copy,
                       struct buf *out);
bool handoff_state_take(struct session *s, struct handoff_shared *shared,
                        struct buf_reader *in) MUST_CHECK;

/* Returns true if the session has state that outlasts its transaction and cannot be copied. */
bool handoff_is_pinned(const struct session *s);
/* Returns true if the unnamed statement is long. The next statement usually replaces it, so it is
 * never copied. The session stays where it is instead, and loses that statement with its proxy. */
bool handoff_is_heavy(const struct session *s);
/* Returns true if the session's transaction, if any, has done nothing but BEGIN and SET. */
bool handoff_is_blank(struct session *s);
/* Fails the origin's transaction block after the loss of its proxy. The block's next statement gets
 * serialization_failure (40001). */
void handoff_fail_block(struct session *s);

/* Returns a version that the catalog of a proxy's node must have reached, or 0. */
hlc_time forward_catalog_version(struct sql_node *node);
/* Returns whether the catalog of this node has reached that version. */
bool forward_has_catalog(struct sql_node *node, hlc_time version);

/* ---- the results of lost answers (X4) ---- */

struct handoff_result {
    struct kv_txn_id txn; /* Its number is 0 if there is no result. */
    struct buf message;
};
/* Takes over the message of a proxy that closes. A core keeps only the newest of these. */
void handoff_result_keep(struct sql_core *core, struct handoff_result *take_result);
/* Returns a kept result, or NULL. It is valid until the task waits. */
const struct handoff_result *handoff_result_find(const struct sql_core *core,
                                                 const struct kv_txn_id *txn);
/* Asks `node` for the result of a committed transaction with an RPC method, for about a second.
 * Returns false if there is none. Otherwise the caller must free the reply. */
bool forward_fetch_result(struct task *task, struct sql_node *sql, node_id node, uint16_t method,
                          const struct kv_txn_id *txn, struct rpc_reply *reply);

/* ---- the outcome slots of proxies (X5) ---- */

/* A ticket expires long before the record of its abort does. */
#define FORWARD_TICKET_LIFE_NS UINT64_C(120000000000)

/* Returns a slot of the running core, or 0 if too many slots were retired recently. */
uint64_t forward_slot_take(struct sql_core *core, mono_ns now);
void forward_slot_retire(struct sql_core *core, uint64_t slot, mono_ns now);

#endif

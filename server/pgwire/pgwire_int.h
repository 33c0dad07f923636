/* pgwire_int.h: what the files of this folder share. */
#ifndef CAIRN_SERVER_PGWIRE_PGWIRE_INT_H
#define CAIRN_SERVER_PGWIRE_PGWIRE_INT_H

#include <string.h>

#include "server/pgwire/pgwire.h"
#include "server/replication/replication.h"

enum {
    STARTUP_BYTES_MAX = 10000,
    FLUSH_BYTES = 64 * 1024,
    READ_BYTES = 16 * 1024,
    FIRST_READ_BYTES = 1024,
};

enum conn_phase { CONN_STARTUP, CONN_READY, CONN_CLOSED };

struct pg_conn {
    struct session_client client; /* first */
    struct list_node link;        /* sql_core.connections */
    struct list_node stranger_link;
    struct login_facts *facts; /* NULL: --insecure, or not looked at yet */
    struct sql_node *node;
    struct core *core;
    struct sock *sock;
    const struct proxy_list *proxies; /* It is set while a PROXY header is awaited. */
    struct session *session;
    struct task *task; /* NULL: idle */
    uint8_t phase;     /* enum conn_phase */
    bool is_stranger;  /* it is in sql_core.strangers, and idle_timer is its time to log in */
    bool is_surplus;   /* sock_is_surplus, and no stranger has made room */
    bool was_asked_ssl, was_asked_gss;
    bool skipping;     /* until Sync */
    bool ending;       /* to be closed with end_error once nothing runs */
    bool broken;       /* the socket failed: nothing is written any more */
    mono_ns stop_by;   /* the node stops: it ends with its transaction, or then; 0 = not asked */
    bool notified;     /* its fiber was begun for notifications, not for something to read */
    struct err end_error;
    mono_ns idle_since;
    struct core_timer idle_timer;
    bool is_kept_alive; /* as keepalive says */
    struct sock_keepalive keepalive;
    uint8_t *in;
    size_t in_len, in_at, in_cap;
    size_t charged_bytes; /* of a large message, to the session */
    uint64_t budgeted_bytes; /* What the node's memory budget knows of the buffers. */
    uint8_t *kept; /* the bytes of a message that reads others while it is handled */
    struct buf out;
    uint64_t flushed; /* bytes that left before out.data[0] */
    struct err write_error;
    struct replication_client replication;
    bool is_duplex; /* During COPY BOTH, reading does not flush, because another fiber writes. */
    /* notice.c */
    struct core_timer notice_timer;
    size_t out_sent;             /* This many bytes at the start of `out` have been sent. */
    size_t notice_end;           /* The offset in `out` after the last notice. */
    bool is_writing;             /* conn_flush is waiting for the socket. */
    struct buf sent_description; /* The RowDescription of an attempt that was taken back. */
};

extern const struct session_client_ops conn_client_ops;

/* ---- bytes (conn.c) ---- */
/* Waits until n bytes stand at in_at. *got false: the stream ended before. */
int conn_need(struct task *task, struct pg_conn *c, size_t n, bool *got,
              struct err *err) MUST_CHECK;
int conn_flush(struct task *task, struct pg_conn *c, struct err *err) MUST_CHECK;
/* Reports the sizes of the connection's buffers to the node's memory budget. */
void conn_track_buffers(struct pg_conn *c);
/* Sends the output up to offset `end` without waiting. The bytes stay in the buffer until the next
 * conn_flush that has more to send, which limits what a client that does not read can queue. */
void conn_send_early(struct pg_conn *c, size_t end);
/* A message whose bytes have arrived completely, as a reader of its body; *got false: the stream
 * ended. */
int conn_read_message(struct task *task, struct pg_conn *c, char *type, struct buf_reader *body,
                      bool *got, struct err *err) MUST_CHECK;
/* The message being handled reads more of them (COPY): its own bytes stay where they are until it
 * is done. */
void conn_keep_message(struct pg_conn *c);
static inline size_t conn_pending(const struct pg_conn *c)
{
    return c->in_len - c->in_at;
}
/* session_client_ops.notified */
void conn_notified(struct session_client *client);
/* True when a whole message is here; *type its kind. */
bool conn_peek(const struct pg_conn *c, char *type);
void conn_leave_strangers(struct pg_conn *c);

/* ---- startup.c ---- */
/* One packet before the session, with all that it leads to. *over: nothing more is to be said. */
int startup_step(struct task *task, struct pg_conn *c, bool *over, struct err *err) MUST_CHECK;

/* ---- the client's encoding (encoding.c) ---- */
/* A text of a message: replaced when it is in another encoding than ours. 22021, 22P05. */
int encoding_take(struct pg_conn *c, const char **text, struct err *err) MUST_CHECK;
/* Appends a text with its NUL; '?' for what the client's encoding lacks. */
void encoding_put(struct pg_conn *c, const char *text);
/* Converts what stands in the output from `at` on. 22P05. */
int encoding_convert_tail(struct pg_conn *c, size_t at, struct err *err) MUST_CHECK;

/* ---- messages out (message.c) ---- */
size_t message_begin(struct pg_conn *c, char type);
void message_end(struct pg_conn *c, size_t at);
void message_error(struct pg_conn *c, const struct err *e, const char *severity);
/* Those that wait, if the session is between transactions. May end the connection. */
void message_notifications(struct pg_conn *c);
void message_ready(struct pg_conn *c);
void message_parameter(struct session_client *client, const char *name, const char *value);

/* ---- notice.c ---- */
void notice_init(struct pg_conn *c);
/* Arranges for the notice at the end of the output to be sent while its statement still runs. */
void notice_send_soon(struct pg_conn *c);
/* Takes back the output from offset `at` on, so that the statement can be retried. Returns false
 * and changes nothing if the client has received a part of the result. */
bool notice_rewind(struct pg_conn *c, size_t at);
/* Acts as conn_flush, but a statement that has produced no row can still be retried. */
MUST_CHECK int notice_flush(struct task *task, struct pg_conn *c, struct err *err);
/* Removes the RowDescription at offset `at` if the client has it from an earlier attempt. */
void notice_drop_repeated_description(struct pg_conn *c, size_t at);

/* ---- messages in ---- */
/* Up to its NUL; without one the reader is bad. */
static inline const char *take_text(struct buf_reader *r)
{
    const uint8_t *end = buf_reader_left(r) ? memchr(r->at, 0, buf_reader_left(r)) : NULL;
    if (!end) {
        r->bad = true;
        return "";
    }
    const char *text = (const char *)r->at;
    r->at = end + 1;
    return text;
}
/* Handles one. *over: the connection ends without a word. A returned error ends it with FATAL. */
int message_handle(struct task *task, struct pg_conn *c, char type, struct buf_reader *body,
                   bool *over, struct err *err) MUST_CHECK;

/* ---- rows.c ---- */
void rows_describe(struct session_client *client, const struct result_shape *shape);
int rows_send(struct task *task, struct session_client *client, const struct type_env *env,
              const struct result_shape *shape, struct batch *batch, struct err *err);
/* The batch's one value as a FunctionCallResponse. */
int rows_send_value(struct task *task, struct pg_conn *c, const struct type_env *env,
                    const struct result_column *column, struct batch *batch, struct err *err);

/* ---- fast_path.c ---- */
/* Names the portal and statement of `args` itself. What remains is what follows an Execute. */
int fast_path_call(struct task *task, struct pg_conn *c, uint32_t oid, struct session_bind *args,
                   struct err *err) MUST_CHECK;

#endif

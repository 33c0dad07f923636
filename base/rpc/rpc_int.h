/* rpc_int.h: what the files of rpc share.
 *
 *     rpc.c         set-up, peers, calls, one-way messages
 *     rpc_conn.c    connections: dialling, hello, dispatch, coalesced writing
 *     rpc_guard.c   TLS before the hello, and whether the certificate bears it out
 *     rpc_read.c    frames out of the byte stream
 *     rpc_stream.c  streams
 *     rpc_frame.c   header, hello and error codecs
 *
 * Long frames of a fiber travel in parts (RPC_PART), between which everybody else's go, on both
 * sides: what sends, reads and checks them gives way after each. A part names its place in the body
 * of the whole (u32); the first brings the header of the whole too.
 *
 * An rpc_core is the part of one core; all its state is that core's alone. A connection is used in
 * one direction: the side that dialled sends requests, one-way messages and stream openings, the
 * other side answers. It is counted: the table it is in, its fiber and each running handler hold
 * it.
 */
#ifndef CAIRN_BASE_RPC_RPC_INT_H
#define CAIRN_BASE_RPC_RPC_INT_H

#include "base/hashmap.h"
#include "base/lock.h"
#include "base/metric.h"
#include "base/rpc/rpc.h"
#include "base/rpc/rpc_generation.h"
#include "base/rpc/rpc_link_int.h"
#include "base/runtime/log.h"
#include "base/runtime/sync.h"

enum {
    RPC_HEADER_BYTES = 36,
    RPC_MAGIC = 0x314e5243, /* "CRN1" */
    RPC_READ_BYTES = 16 * 1024,
    RPC_DIRECT_BYTES = 16 * 1024, /* payloads from here on are not copied into the out buffer */
    RPC_QUEUE_MAX = 64 * 1024 * 1024,
    RPC_HOST_MAX = 128,
    RPC_PART_BYTES = 256 * 1024,
    RPC_STRANGERS_MAX = 256, /* connections that have not said hello */
};

enum rpc_kind {
    RPC_HELLO = 1,
    RPC_HELLO_OK,
    RPC_HELLO_REFUSED,
    RPC_REQUEST,
    RPC_ANSWER,
    RPC_ANSWER_ERROR,
    RPC_CANCEL,
    RPC_ONEWAY,
    RPC_STREAM_OPEN,
    RPC_STREAM_DATA,   /* message, payload */
    RPC_STREAM_CREDIT, /* message: varint bytes consumed */
    RPC_STREAM_END,    /* nothing more from this side */
    RPC_STREAM_ERROR,  /* the handler failed */
    RPC_PART,          /* a piece of a long frame */
    RPC_HELLO_RELAY,   /* See rpc_relay.c. */
    RPC_PING,          /* See rpc_watch.c. */
    RPC_PONG,
    RPC_PROGRESS,
    RPC_ABANDON,
    RPC_PATH_ASK, /* See rpc_link.c. */
    RPC_PATH_OFFER,
    RPC_TENANT = 40, /* rpc_tenant.h */
    RPC_CRASH,       /* rpc_crash.h */
};

/* Returns whether a frame is about the connection itself, and belongs to no method. */
static inline bool rpc_kind_is_control(uint8_t kind)
{
    return kind >= RPC_PING && kind <= RPC_PATH_OFFER;
}

struct rpc_header {
    uint8_t kind, cls;
    uint16_t method;
    uint32_t crc, timeout_ms, msg_len, payload_len;
    uint64_t corr;
};

/* A received frame in memory of its own. */
struct rpc_frame {
    struct list_node link;
    struct rpc_header header;
    uint8_t bytes[]; /* message, payload */
};

/* A long frame on its way in. */
struct rpc_parts {
    struct rpc_frame *frame;
    size_t have;
};

struct rpc_hello {
    uint8_t cluster_id[16];
    node_id self, target;
    uint64_t boot_epoch;
    uint8_t cls;
    uint32_t core;
    uint32_t version;
    struct rpc_version is;
    uint32_t generation;   /* Of `self`. */
};

enum rpc_state { RPC_DIALLING, RPC_UP, RPC_BROKEN };

struct rpc_core;
struct rpc_peer;

struct rpc_conn {
    struct rpc_core *rc;
    struct rpc_peer *peer; /* of a dialled connection in its table; else NULL */
    struct list_node link; /* in rc->conns */
    struct list_node stranger_link;
    struct sock *sock;
    struct task *fiber;
    uint32_t refs;
    uint8_t cls;
    uint8_t state;
    bool dialled;
    bool in_handler; /* its fiber runs the handler of a one-way message */
    bool is_stranger; /* it is in rc->strangers */
    node_id remote;
    node_id bearer; /* of an accepted one, with a guard: by its certificate, or else its hello */
    uint32_t generation, bearer_generation; /* Of `remote` and of `bearer`. */
    char host[RPC_HOST_MAX];
    uint16_t port;
    struct buf out; /* frames of this turn */
    struct core_defer flush;
    uint8_t *in; /* RPC_READ_BYTES */
    size_t in_start, in_end;
    struct intmap calls;    /* corr -> struct rpc_pending */
    struct intmap services; /* corr -> struct rpc_service */
    struct intmap streams;  /* corr -> struct rpc_stream */
    struct intmap parts;    /* corr -> struct rpc_parts */
    uint64_t next_corr;
    struct task_tag tag;       /* That of the last RPC_TENANT frame. */
    struct mutex writing;      /* who waits for the socket to take a part; its fiber at the end */
    struct wait_queue greeted; /* no longer RPC_DIALLING */
    struct rpc_watch watch;
    struct rpc_peer *owner;   /* The peer that was dialed, even if `peer` is NULL. */
    struct rpc_path path;     /* The relays through which it was dialed. */
    bool is_probe;            /* It was dialed outside of the peer's table. */
    struct rpc_conn *suspect; /* The silent connection that this probe may replace. */
    struct rpc_route route;   /* What the hello that is sent or was received asks a relay for. */
    struct rpc_conn *twin;    /* At a relay, the other side of the tunnel. */
    bool is_tunnel;           /* It was dialed as the far side of a tunnel. */
    bool is_copying;          /* At a relay, this side is connected. */
};

struct rpc_peer {
    node_id id;
    char host[RPC_HOST_MAX];
    uint16_t port;
    bool down;
    struct rpc_conn *conns[RPC_CLASS_COUNT];
    uint64_t backoff_ns[RPC_CLASS_COUNT];
    mono_ns dial_after[RPC_CLASS_COUNT];
    char why[RPC_WHY_MAX]; /* the last attempt of liveness failed so; "" = it is there */
    uint64_t abandoned[RPC_CLASS_COUNT]; /* The IDs of closed connections, yet to be reported. */
    struct rpc_path path;                /* The path of new connections. */
    struct rpc_link link;
};

/* A call waiting for its answer; on the caller's stack. */
struct rpc_pending {
    struct task *task;
    bool done;
    struct rpc_frame *frame; /* RPC_ANSWER or RPC_ANSWER_ERROR */
    struct err err;          /* when there is no frame */
};

/* A request being served. */
struct rpc_service {
    struct rpc_conn *conn;
    struct rpc_frame *frame;
    struct task *task;
    struct rpc_out out;
    bool is_detached; /* Its connection has broken, and it is in rpc_core.detached. */
    struct list_node link;
};

struct rpc_method {
    const char *name;
    rpc_handler *fn;
    rpc_stream_handler *stream_fn;
    void *ctx;
};

struct rpc_core {
    struct rpc *rpc;
    struct core *core;
    struct intmap peers; /* node id -> struct rpc_peer */
    struct list conns;
    struct list strangers; /* accepted, and without a hello yet; the oldest first */
    uint32_t stranger_count;
    struct list local; /* of rpc_frame: one-way messages to ourselves */
    struct task *local_fiber;
    uint32_t fibers;   /* connections' and handlers' */
    struct cond ended; /* a fiber ended */
    struct prng jitter;
    struct list watched; /* The connections that are checked for progress. */
    struct core_timer watch_timer;
    uint32_t tunnel_count;
    struct buf wanted; /* The message of this turn's RPC_PATH_ASK. */
    mono_ns asked_at, newest_search_at;
    bool stopping;
    struct list detached; /* The services that have outlived their connections. */
};

struct rpc {
    struct runtime *runtime;
    struct env *env;
    struct rpc_config config;
    const struct rpc_guard *guard; /* NULL: everybody is believed */
    _Atomic uint32_t self;
    _Atomic uint64_t cluster_lo, cluster_hi;
    _Atomic uint32_t level_min;
    /* By node number: twice the generation of its latest holder, plus 1 if that was removed. */
    _Atomic uint32_t holders[RPC_NODES_MAX + 1];
    _Atomic bool is_superseded;
    _Atomic mono_ns claimed_at;
    struct rpc_method methods[RPC_METHOD_MAX];
    struct rpc_core **cores;
    struct lock versions_lock;
    struct intmap versions; /* node id -> struct rpc_version */
    struct listener *listener;
    struct core *listener_core; /* Only this core may touch the listener. */
    uint16_t port;
};

struct rpc_stream {
    struct rpc_core *rc;
    struct rpc_conn *conn; /* NULL: the other end is `twin` on this core */
    struct rpc_stream *twin;
    uint64_t corr;
    uint8_t cls;
    node_id remote;
    struct list received; /* of rpc_frame */
    struct rpc_frame *current;
    struct task *receiver, *sender;
    int64_t credit;
    uint64_t consumed; /* not yet told to the other side */
    bool we_ended, they_ended, broken;
    struct err err;         /* set when they failed or the connection broke */
    struct rpc_frame *open; /* server side: the opening frame */
    struct task *handler;
    struct task_root user; /* That of the task that has opened it or last sent on it. */
};

/* ---- rpc_frame.c ---- */
void rpc_header_store(uint8_t out[RPC_HEADER_BYTES], const struct rpc_header *header,
                      const void *msg, const void *payload);
/* Without a checksum. */
void rpc_header_fill(uint8_t out[RPC_HEADER_BYTES], const struct rpc_header *header);
/* False when it is no header of ours. */
bool rpc_header_load(const uint8_t *at, struct rpc_header *out);
uint32_t rpc_frame_crc(const uint8_t *header, const uint8_t *body, size_t body_len);
struct rpc_frame *rpc_frame_make(const struct rpc_header *header, const void *msg,
                                 const void *payload);
void rpc_hello_store(struct buf *out, const struct rpc_hello *hello);
bool rpc_hello_load(const uint8_t *at, size_t len, struct rpc_hello *out);

/* ---- rpc_conn.c ---- */
struct rpc_conn *rpc_conn_dial(struct rpc_core *rc, struct rpc_peer *peer, enum rpc_class cls,
                               const char *host, uint16_t port, node_id expected);
/* Dials the peer through `path`, without entering the connection in the peer's table. */
struct rpc_conn *rpc_conn_probe(struct rpc_core *rc, struct rpc_peer *peer, enum rpc_class cls,
                                const struct rpc_path *path);
/* The two steps of dialing: a TCP connection to conn->host, and then TLS and the hello. */
MUST_CHECK int rpc_conn_connect(struct task *task, struct rpc_conn *conn, struct err *err);
MUST_CHECK int rpc_conn_handshake(struct task *task, struct rpc_conn *conn, struct err *err);
void rpc_conn_ref(struct rpc_conn *conn);
void rpc_conn_unref(struct rpc_conn *conn);
/* Ends it: calls fail, handlers are cancelled, its fiber leaves. */
void rpc_conn_break(struct rpc_conn *conn, const char *why);
/* Puts a frame into the out buffer (or sends it at once when the payload is large). */
void rpc_conn_send(struct rpc_conn *conn, const struct rpc_header *header, const void *msg,
                   const void *payload);
/* The same for what may be long, in parts. Fails when the task is cancelled: what was sent of it
 * then counts for nothing. */
MUST_CHECK int rpc_conn_send_long(struct task *task, struct rpc_conn *conn,
                                  const struct rpc_header *header, const void *msg,
                                  const void *payload, struct err *err);
/* Sends the task's tag if the frame `next` needs it. The caller must not wait before it sends that
 * frame or a part of it. */
void rpc_conn_announce_tenant(const struct task *task, struct rpc_conn *conn,
                              const struct rpc_header *next);
/* Writes the out buffer to the connection's own socket now. A failure breaks the connection. */
void rpc_conn_flush(struct rpc_conn *conn);
/* Flushes at the end of the turn, or later if the core is busy. */
void rpc_conn_schedule_flush(struct rpc_conn *conn);
void rpc_run_oneway(struct task *task, const struct rpc_method *m, const struct rpc_in *in);
void rpc_accept_loop(struct task *task, void *arg);
enum task_class rpc_task_class(uint8_t cls);
void rpc_fiber_ended(struct rpc_core *rc);
const char *rpc_method_name(const struct rpc *rpc, uint16_t method);

/* ---- rpc_guard.c ---- */
/* Each may replace conn->sock. *over: no hello will follow, and nothing is wrong. */
MUST_CHECK int rpc_guard_dial(struct task *task, struct rpc_conn *conn, struct err *err);
MUST_CHECK int rpc_guard_accept(struct task *task, struct rpc_conn *conn, bool *over,
                                struct err *err);
MUST_CHECK int rpc_guard_judge(const struct rpc_conn *conn, const struct rpc_hello *theirs,
                               struct err *err);
void rpc_guard_set_bearer(struct rpc_conn *conn);
/* Of a connection that has a bearer. */
MUST_CHECK int rpc_guard_frame(const struct rpc_conn *conn, const struct rpc_header *header,
                               struct err *err);

/* ---- rpc_read.c ---- */
/* Reads one frame. A small one is left in the read buffer (*body points there until the next call).
 * One of kind RPC_PART has been taken care of. */
MUST_CHECK int rpc_read_frame(struct task *task, struct rpc_conn *conn, struct rpc_header *header,
                              const uint8_t **body, struct rpc_frame **owned, bool *ended,
                              struct err *err);
/* Counts and logs an invalid frame, and returns protocol_violation (08P01). */
MUST_CHECK int rpc_refuse_frame(struct rpc_conn *conn, const char *what, struct err *err);
/* Nobody waits for the rest. */
void rpc_parts_drop(struct rpc_conn *conn, uint64_t corr);

/* ---- rpc_replay.c ---- */
/* May arrange for a copy of a request, one-way message or stream opening to be served later.
 * Returns true if the copy takes the place of the original. */
bool rpc_replay(struct rpc_conn *conn, const struct rpc_header *header, const uint8_t *body);
/* May sleep, whether or not the task is canceled. */
void rpc_replay_delay(struct task *task, const struct rpc_core *rc);

/* ---- rpc_stream.c ---- */
void rpc_stream_accept(struct rpc_conn *conn, struct rpc_frame *take_frame);
/* Hands a stream's frame to it (copies). */
void rpc_stream_deliver(struct rpc_stream *stream, const struct rpc_header *header,
                        const uint8_t *msg, struct rpc_frame *take_frame);
void rpc_stream_conn_broken(struct rpc_stream *stream, const struct err *err);

/* ---- rpc.c ---- */
struct rpc_core *rpc_core_of(struct rpc *rpc, struct core *core);
void rpc_version_note(struct rpc *rpc, const struct rpc_hello *theirs);
MUST_CHECK int rpc_conn_to(struct rpc_core *rc, node_id id, enum rpc_class cls,
                           struct rpc_conn **out, struct err *err);
struct rpc_header rpc_call_header(const struct rpc_call *call, enum rpc_kind kind, uint64_t corr,
                                  uint64_t timeout_ns);
void rpc_in_fill(struct rpc_in *in, const struct rpc_header *header, const uint8_t *body,
                 node_id from, struct core *core);

/* Checks each connection to a node, and each that has open streams. If the node has lost power and
 * restarted, it resets those connections, and the streams end instead of waiting forever. The node
 * has just connected to this one, so the backoff of attempts to connect to it ends too. */
void rpc_peer_probe(struct rpc *rpc, node_id id);
/* Calls rpc_link_doubt on core 0. */
void rpc_peer_doubt(struct rpc *rpc, node_id id);

#endif

/* rpc_link_int.h: the state and the hooks of rpc_watch.c, rpc_link.c and rpc_relay.c (links.md). */
#ifndef CAIRN_BASE_RPC_RPC_LINK_INT_H
#define CAIRN_BASE_RPC_RPC_LINK_INT_H

#include "base/rpc/rpc_link.h"

#define RPC_MS UINT64_C(1000000)

/* A frame with this much padding needs a packet of full size, even with jumbo frames. */
enum { RPC_PADDING_BYTES = 9000 };
/* A search has one direct probe in flight, and at most this many on different relayed paths. */
enum { RPC_RELAYED_PROBES_MAX = 4 };
extern const uint8_t rpc_padding[RPC_PADDING_BYTES];

struct rpc_conn;
struct rpc_core;
struct rpc_header;
struct rpc_peer;

/* The progress of one end of a connection. */
struct rpc_watch {
    struct list_node link; /* In rpc_core.watched while the connection is in use. */
    uint64_t id;           /* A random number by which both ends know the connection. */
    bool is_on;            /* Both ends know the frames from RPC_PING on. */
    bool has_sent;         /* Data was sent after the last ping. */
    bool is_reading;       /* The connection's fiber waits for bytes. */
    bool awaits_pong;
    bool has_probe;            /* A probe for this connection is in its handshake. */
    uint32_t silent_ticks;     /* For how long a pong has been awaited without any byte arriving. */
    uint32_t last_tick;        /* If not 0, the connection ends at this value of `silent_ticks`. */
    uint64_t unreported_bytes; /* Bytes read since the last pong or report of progress. */
    uint64_t round_trip_ns;
    uint64_t slowest_ns; /* The time of the slowest recent ping. It decays with each pong. */
    mono_ns pinged_at;
};

/* The search for a path to one peer. Only core 0 uses it. */
struct rpc_link {
    struct rpc_heartbeats heartbeats;
    mono_ns padded_at;    /* When the last padded ping was sent. */
    mono_ns wanted_since; /* Since when other nodes are asked for a path, or 0. */
    mono_ns doubted_at;   /* When another connection failed, or 0 after a later handshake. */
    mono_ns direct_at;    /* When the next direct probe may start. */
    mono_ns relay_at;     /* When the round's relayed probe may start, or 0 if it has. */
    uint32_t relay_tries; /* The relayed probes of this search. */
    uint32_t probe_count;
    struct rpc_path probes[1 + RPC_RELAYED_PROBES_MAX]; /* The paths of the probes in flight. */
    struct rpc_path offer;
    uint32_t offer_rank;               /* The offer with the lowest rank is tried. */
    mono_ns offered_since, offered_at; /* The first and the last offer of an unbroken series. */
    mono_ns switching_until;
    mono_ns returned_at; /* When the path last became direct. */
    uint64_t hold_ns;    /* For how long a new relayed path is kept. */
    /* The first and the last time, in an unbroken series, that this node offered its own path. */
    mono_ns asked_since, asked_at;
    mono_ns connected_at; /* When a handshake with the peer last succeeded. */
    mono_ns probed_since; /* When the first later probe of the current path started, or 0. */
    bool is_refused;      /* One of these probes has failed. */
};

/* The destination that a relay is asked to connect to. A `target` of 0 means none. */
struct rpc_route {
    node_id target;
    struct rpc_path path; /* The further relays. */
};

/* ---- rpc_watch.c ---- */
void rpc_watch_init(struct rpc_core *rc);
/* Checks the connection periodically until it is idle again. */
void rpc_watch_start(struct rpc_conn *conn);
/* Records that the connection is not silent. */
void rpc_watch_note_progress(struct rpc_conn *conn);
/* Sends a ping, unless the last one is unanswered. */
void rpc_watch_ping(struct rpc_conn *conn, bool is_padded);
/* Handles a frame of a kind from RPC_PING to RPC_PATH_OFFER. */
void rpc_watch_receive(struct rpc_conn *conn, const struct rpc_header *header, const uint8_t *body);
/* Makes new calls use another connection. This one is closed when its work is done. */
void rpc_watch_retire(struct rpc_conn *conn);
/* Makes new calls use a probe that has completed its handshake. */
void rpc_watch_adopt(struct rpc_conn *probe);
/* The hooks for the end of an outgoing handshake, successful or not, and of a connection. */
void rpc_watch_dialed(struct rpc_conn *conn);
void rpc_watch_broken(struct rpc_conn *conn);

/* ---- rpc_link.c ---- */
/* Returns whether this is an outgoing connection of the class and core that heartbeats use. */
bool rpc_link_carries_heartbeats(const struct rpc_conn *conn);
/* The hook for the end of the handshake of such a connection. */
void rpc_link_dialed(struct rpc_conn *conn);
/* Starts a search although heartbeats may work, because another connection has failed. */
void rpc_link_doubt(struct rpc_core *rc, struct rpc_peer *peer);
/* Moves a core's connections with the peer to `path`. */
void rpc_link_set_path(struct rpc_core *rc, struct rpc_peer *peer, const struct rpc_path *path);
void rpc_link_answer(struct rpc_conn *conn, struct buf_reader question);
void rpc_link_take_offers(struct rpc_conn *conn, struct buf_reader offers);

/* ---- rpc_relay.c ---- */
/* Returns the peer with this ID if it is another current member of the cluster, or NULL. */
struct rpc_peer *rpc_relay_member(struct rpc_core *rc, node_id id);
/* Sets conn->sock to a byte stream that reaches the peer's RPC port through conn->path. */
MUST_CHECK int rpc_relay_connect(struct task *task, struct rpc_conn *conn, struct err *err);
/* Starts to connect an accepted connection to conn->route. Fails if the route is not allowed. */
MUST_CHECK int rpc_relay_accept(struct rpc_conn *conn, struct err *err);
/* Copies the bytes of one side of a tunnel to the other. Sets `err` to the reason for the end. */
void rpc_relay_copy(struct task *task, struct rpc_conn *conn, struct err *err);
/* Ends the other side of a broken connection's tunnel, if there is one. */
void rpc_relay_broken(struct rpc_conn *conn);

#endif

/* rpc_piggyback.h: sends all small frames for a peer in one write (links.md, N10 to N12).
 *
 * A busy core often has requests, answers and Raft messages for one peer on three connections. The
 * output of a statement connection (a passenger) then travels as a chunk on the outgoing consensus
 * connection (the carrier). The receiver serves the frames as if the passenger had read them.
 *
 *     RPC_CHUNK    on the carrier; correlation id: the passenger's ID; payload: whole frames
 *                  message:  0  u64 the number of earlier chunks
 *                            8  u64 the bytes written earlier to the passenger's own socket
 *     RPC_BARRIER  on the passenger, before its next own write; correlation id: the carrier's ID
 *                  message:  0  u64 the number of earlier chunks
 *
 * Both nodes need cluster version 15. Byte counts start after the handshake.
 */
#ifndef CAIRN_BASE_RPC_RPC_PIGGYBACK_H
#define CAIRN_BASE_RPC_RPC_PIGGYBACK_H

#include "base/runtime/sync.h"

struct rpc_conn;
struct rpc_core;
struct rpc_header;
struct rpc_hello;

struct rpc_piggyback {
    bool is_possible; /* The connection may send as a passenger or as a carrier. */
    uint32_t remote_core;

    /* The sending side. */
    struct list_node link; /* In rpc_core.passengers until the connection is flushed. */
    uint64_t written_bytes;
    uint64_t pinged_bytes, confirmed_bytes; /* Those before the last ping, sent and answered. */
    uint64_t sent_count;
    uint64_t carrier_id;  /* The carrier of the chunks since the last barrier, or 0. */
    bool needs_own_write; /* The next flush must use the connection's own socket. */

    /* The receiving side. */
    uint64_t read_bytes, served_bytes;
    uint64_t served_count;
    struct list chunks; /* Those that have arrived, in the order of their numbers. */
    struct task *fiber; /* It exists while a chunk can be served. */
    struct cond changed;
};

/* The hooks for the peer's hello, for the start and the end of a connection, and for rpc_stop. */
void rpc_piggyback_greeted(struct rpc_conn *conn, const struct rpc_hello *theirs);
void rpc_piggyback_up(struct rpc_conn *conn);
void rpc_piggyback_broken(struct rpc_conn *conn);
void rpc_piggyback_stop(struct rpc_core *rc);

/* Writes the output for the peer of `conn` to the carrier, if that saves a write. The caller must
 * flush what is left in `conn`. */
void rpc_piggyback_gather(struct rpc_conn *conn);
/* Puts a barrier before the output of a connection that has a carrier. */
void rpc_piggyback_put_barrier(struct rpc_conn *conn);

/* Handles RPC_CHUNK or RPC_BARRIER. Breaks the connection if the frame is invalid, or if a chunk
 * before the barrier is lost. */
void rpc_piggyback_receive(struct task *task, struct rpc_conn *conn,
                           const struct rpc_header *header, const uint8_t *body);
/* Records that a frame from the connection's own socket has been served. */
void rpc_piggyback_advance(struct rpc_conn *conn);

#endif

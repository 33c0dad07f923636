/* backup_link.h: cairnctl's side of the backup protocol (base/encoding/backup_wire.h), over a
 * connection to any one node.
 *
 * The functions return the node's errors with their SQLSTATE, or connection_failure (08006) if the
 * node does not respond. After any error, the caller must reconnect the link.
 */
#ifndef CAIRN_CLIENT_BACKUP_LINK_H
#define CAIRN_CLIENT_BACKUP_LINK_H

#include <signal.h>

#include "base/buf.h"
#include "base/encoding/backup_wire.h"
#include "base/runtime/hlc.h"

enum { BACKUP_STREAMS_MAX = 64 };

struct backup_link {
    /* The ID of the cluster to connect to. Nodes are tried in turn, and a node of another cluster
     * is skipped. */
    const char *cluster;
    /* Connects to node number `at`, which is less than n_nodes. */
    struct pg_conn *(*connect)(const void *ctx, size_t at);
    const void *ctx;
    size_t n_nodes, turn;
    bool has_key; /* Whether the rows that are read go into encrypted files. */
    /* How long to wait for a silent node, or 0 to wait forever. It doubles after each timeout, in
     * case the request itself is slow. */
    int silence_ms_max;
    /* Whether a silent node is given up once it also ignores a new connection. This suits requests
     * that can take any time. */
    bool probes;
    /* If it points to true, a wait for the node fails with query_canceled (57014). */
    const volatile sig_atomic_t *is_interrupted;

    struct pg_conn *conn;
    uint32_t level;    /* The cluster version reported in the last handshake. */
    hlc_time boot_ts;  /* The time at which the connected node started. */
    bool awaits;       /* A request has been sent whose response has not been read yet. */
    uint64_t heard_us; /* When the node last showed that it is alive. */
    bool has_vanished; /* Whether the node of `conn` has failed a probe. */
    struct buf request, answer;
};

int backup_link_connect(struct backup_link *l, struct err *err) MUST_CHECK;
/* Repeats the HELLO handshake, which checks the cluster ID and refreshes `level` and `boot_ts`. */
int backup_link_handshake(struct backup_link *l, struct err *err) MUST_CHECK;
/* Ends the statement after a successful backup, so that the node does not count it as failed. */
void backup_link_end(struct backup_link *l);
void backup_link_done(struct backup_link *l);

/* Starts a new request of the given type. The caller appends the arguments to the returned buffer.
 */
struct buf *backup_link_request(struct backup_link *l, uint8_t request);
/* Sends l->request and waits for the response, which is stored in l->answer. */
int backup_link_ask(struct backup_link *l, struct err *err) MUST_CHECK;
/* Sends l->request without waiting for the response. If the request fails, the next request reports
 * the error. */
int backup_link_send(struct backup_link *l, struct err *err) MUST_CHECK;
/* Waits for the response to the request that was sent last, and stores it in l->answer. */
int backup_link_receive(struct backup_link *l, struct err *err) MUST_CHECK;
/* Waits for the CALL statement to end, as it does after COMMIT, and returns its error, if any. */
int backup_link_finish(struct backup_link *l, struct err *err) MUST_CHECK;
/* Returns true if the error is transient, so that a retry on the same or another node may succeed.
 */
bool backup_link_may_retry(int code);

struct backup_table {
    uint64_t storage;
    uint16_t n_shards;
    char name[200]; /* The table's name, or "" for a part of the catalog. */
};
/* Decodes the next table from a response. Returns false at the end, or for malformed input, in
 * which case in->bad is set. */
bool backup_table_take(struct buf_reader *in, struct backup_table *out);
/* Returns the next sized list of a response, which is empty for malformed input. */
struct buf_reader backup_list_take(struct buf_reader *in);
int backup_link_fail_answer(struct err *err);

#endif

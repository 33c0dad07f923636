/* backup_link.h: cairnctl's side of base/encoding/backup_wire.h: a conversation with any one node.
 *
 * Errors are the node's, with its SQLSTATE, or 08006 where it is not heard. After one the link is
 * to be connected again.
 */
#ifndef CAIRN_CLIENT_BACKUP_LINK_H
#define CAIRN_CLIENT_BACKUP_LINK_H

#include "base/buf.h"
#include "base/encoding/backup_wire.h"
#include "base/runtime/hlc.h"

struct backup_link {
    /* Whom to call. Nodes are taken in turn; one of another cluster is passed over. */
    const char *cluster;
    struct pg_conn *(*connect)(const void *ctx, size_t at); /* at < n_nodes */
    const void *ctx;
    size_t n_nodes, turn;
    /* A node that says nothing for so long is given up; 0: never. Doubles each time, in case it is
     * the request that takes long. */
    int silence_ms_max;

    struct pg_conn *conn;
    uint32_t level;   /* of the cluster, at the last greeting */
    hlc_time boot_ts; /* when it started */
    bool awaits;      /* an answer */
    struct buf request, answer;
};

int backup_link_connect(struct backup_link *l, struct err *err) MUST_CHECK;
/* Asks again what connecting has asked. */
int backup_link_greet(struct backup_link *l, struct err *err) MUST_CHECK;
void backup_link_done(struct backup_link *l);

/* Begins a request; the caller appends the rest. */
struct buf *backup_link_request(struct backup_link *l, enum backup_request request);
/* Sends it and waits for l->answer. */
int backup_link_ask(struct backup_link *l, struct err *err) MUST_CHECK;
/* Sends it and goes on while the node works; its error comes with the next request. */
int backup_link_tell(struct backup_link *l, struct err *err) MUST_CHECK;
/* After COMMIT: how the statement ended. */
int backup_link_finish(struct backup_link *l, struct err *err) MUST_CHECK;
/* May another node, or the same a moment later, do better? */
bool backup_link_may_retry(int code);

struct backup_table {
    uint64_t storage;
    uint16_t n_shards;
    char name[200]; /* "": a part of the catalog */
};
/* The next of an answer; false: no more, or in->bad. */
bool backup_table_take(struct buf_reader *in, struct backup_table *out);
int backup_link_fail_answer(struct err *err);

#endif

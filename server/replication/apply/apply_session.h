/* apply_session.h: the session in which a subscription writes. It belongs to the subscription's
 * owner, and has session_replication_role = replica. */
#ifndef CAIRN_SERVER_REPLICATION_APPLY_APPLY_SESSION_H
#define CAIRN_SERVER_REPLICATION_APPLY_APPLY_SESSION_H

#include "server/subscription/publisher.h"
#include "server/subscription/subscription_store.h"

struct apply_session {
    struct session_client client;
    struct task *task;
    struct session *s;
    const struct cat_object *subscription;
    struct publisher publisher; /* COPY FROM STDIN reads from it. */
    /* The end of a statement clears its fiber's cancellation, but not this flag. */
    bool is_stopping;
    int64_t row_count; /* Of the last statement. */
    struct buf origin; /* The record for change sets. */
    struct err failure;
    struct pgclient_rows *rows;
    struct arena *rows_arena;
    bool has_copy_begun, has_copy_ended;
};

/* `a` must be zeroed. The caller closes it even after a failure, which rolls back. */
int apply_session_open(struct task *task, struct sql_node *node,
                       const struct cat_object *subscription, struct apply_session *a,
                       struct err *err) MUST_CHECK;
void apply_session_close(struct apply_session *a);
int apply_session_run(struct apply_session *a, const char *sql, struct err *err) MUST_CHECK;
/* Starts a transaction, if the subscription's owner is still a superuser. If its changes are
 * published, they name the subscription and `lsn` as their origin. */
int apply_session_begin(struct apply_session *a, uint64_t lsn, struct err *err) MUST_CHECK;
/* Acts as subscription_store_fence for the session's transaction, which *t then stands for. */
int apply_session_fence(struct apply_session *a, uint64_t epoch, struct job_txn *t,
                        struct err *err) MUST_CHECK;
/* Runs a statement that can call the code of a table's owner, and so has only that role's
 * rights. `parameters` is NULL or an array of struct pgoutput_value. */
int apply_session_write(struct apply_session *a, uint32_t owner, const char *sql,
                        const struct buf *parameters, struct err *err) MUST_CHECK;
/* Runs a query whose columns all have the type text. */
int apply_session_query(struct apply_session *a, const char *sql, struct arena *arena,
                        struct pgclient_rows *rows, struct err *err) MUST_CHECK;

#endif

/* session_client.h: the interface through which a session sends results to its client. */
#ifndef CAIRN_SERVER_SESSION_SESSION_CLIENT_H
#define CAIRN_SERVER_SESSION_SESSION_CLIENT_H

#include "base/buf.h"
#include "server/session/result_shape.h"

struct batch;
struct type_env;

enum copy_format { COPY_TEXT, COPY_CSV, COPY_BINARY };

struct session_client {
    const struct session_client_ops *ops;
};
/* Output is buffered by the client; calls with a task may sleep until there is room. */
struct session_client_ops {
    bool needs_typed_rows; /* It cannot use rows that another node has already formatted. */
    void (*describe)(struct session_client *c, const struct result_shape *shape);
    int (*rows)(struct task *task, struct session_client *c, const struct type_env *env,
                const struct result_shape *shape, struct batch *batch, struct err *err);
    void (*complete)(struct session_client *c, const char *tag);
    void (*suspended)(struct session_client *c);
    void (*empty)(struct session_client *c); /* EmptyQueryResponse */
    void (*error)(struct session_client *c, const struct err *err,
                  const char *severity); /* "ERROR", "WARNING", "NOTICE" */
    void (*parameter)(struct session_client *c, const char *name, const char *value);
    /* A place in the output; true when everything since it could be taken back. */
    uint64_t (*mark)(struct session_client *c);
    bool (*rewind)(struct session_client *c, uint64_t mark);
    int (*copy_out_begin)(struct session_client *c, enum copy_format format, uint32_t n_columns);
    int (*copy_out)(struct task *task, struct session_client *c, const void *data, size_t len,
                    struct err *err);
    void (*copy_out_end)(struct session_client *c);
    int (*copy_in_begin)(struct task *task, struct session_client *c, enum copy_format format,
                         uint32_t n_columns, struct err *err);
    /* One CopyData's bytes appended to out; *end: CopyDone. CopyFail is 57014. */
    int (*copy_in)(struct task *task, struct session_client *c, struct buf *out, bool *end,
                   struct err *err);
    /* Starts COPY BOTH, which copy_out_end ends. Meanwhile one fiber may be in copy_in, and another
     * in copy_out or flush. Only a client that can ask for replication has these three. */
    void (*copy_both_begin)(struct session_client *c);
    int (*flush)(struct task *task, struct session_client *c, struct err *err);
    /* Sends a CopyData message from any fiber, or returns false if it would have to wait. */
    bool (*copy_offer)(struct session_client *c, const void *data, size_t len);
    void (*notified)(struct session_client *c); /* notify_next has something; may be NULL */
    /* Sends what waits, if that is much: between messages that may have no end. May be NULL. */
    int (*drain)(struct task *task, struct session_client *c, struct err *err);
    void (*terminate)(
        struct session_client *c); /* ends the connection once the statement has ended */
};

#endif

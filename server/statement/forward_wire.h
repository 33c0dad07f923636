/* forward_wire.h: the messages between an origin and its proxy.
 *
 * They travel on one RPC stream, which serves one statement after another. Both nodes run the same
 * build, so structs without pointers are sent as they are. The first byte is the kind of message.
 *
 *     origin                      proxy
 *     REQUEST  ─────────────────>
 *              <─────────────────  RESULT   the output, sent before the commit starts
 *              <─────────────────  TICKET   only if the origin's ticket does not cover the commit
 *     CONFIRM  ─────────────────>
 *              <─────────────────  DONE     the outcome, and a ticket for the next statement
 *
 * The origin may send CANCEL at any time. A later RESULT replaces an earlier one. If the stream
 * breaks, the call FORWARD_METHOD_RESULT returns the RESULT for a struct kv_txn_id once more.
 */
#ifndef CAIRN_SERVER_STATEMENT_FORWARD_WIRE_H
#define CAIRN_SERVER_STATEMENT_FORWARD_WIRE_H

#include "server/statement/forward.h"

enum { FORWARD_METHOD = 200, FORWARD_METHOD_RESULT = 201, FORWARD_TAG_BYTES = 96 };

enum forward_message {
    FORWARD_REQUEST = 1,
    FORWARD_CONFIRM,
    FORWARD_CANCEL,
    FORWARD_RESULT,
    FORWARD_TICKET,
    FORWARD_DONE,
};

/* The message that opens the stream. */
struct forward_login {
    uint32_t db_oid, role_oid;
    char database[64]; /* A database can be renamed while its proxies are idle. */
};

/* The start of a REQUEST. The settings follow if `has_settings` is set, and then the values of
 * currval, the text, and for a portal its parameters and result columns. */
struct forward_request {
    hlc_time clock;
    hlc_time catalog_version; /* The proxy's catalog must not be older. */
    uint64_t wall_us;
    int64_t transaction_start_us;
    int64_t uuid_ticks;
    uint32_t pid;
    uint32_t anchor_group; /* This completes the ticket from the last DONE. */
    bool has_settings;
    bool has_portal;
    bool is_distant;
};

/* The start of a RESULT. The values of currval follow, and the output is the RPC payload. */
struct forward_result {
    struct kv_usage usage;
    int64_t uuid_ticks;
    char tag[FORWARD_TAG_BYTES]; /* The tag of the last statement, which follows the commit. */
};

enum forward_status : uint8_t {
    FORWARD_COMMITTED,
    FORWARD_FAILED,       /* The statement was rolled back. Its error follows. */
    FORWARD_NEEDS_ORIGIN, /* It was rolled back because it cannot run in a proxy. */
    FORWARD_DECLINED,     /* It was rolled back or not started because of the leader's state. */
    FORWARD_RETURNED,     /* It was rolled back for a reason that is unlikely to last. */
    FORWARD_UNKNOWN,      /* The proxy could not determine the outcome of its commit. */
};

/* Returns true if the client is told this outcome, so that the statement does not run again. */
static inline bool forward_is_final(uint8_t status)
{
    return status == FORWARD_COMMITTED || status == FORWARD_FAILED;
}

struct forward_done {
    struct kv_commit_ticket next; /* Its slot is 0 if the stream ends. */
    hlc_time clock;
    uint32_t round_trips;
    enum forward_status status;
    bool has_late_notice;
};

/* Copies `size` bytes to `out`, or zeroes it and marks the reader as bad. */
void forward_take(struct buf_reader *in, void *out, size_t size);
void forward_put_error(struct buf *out, const struct err *err);
void forward_take_error(struct buf_reader *in, struct err *err);

/* The parameters and result columns of a bound portal. */
struct forward_binding {
    uint32_t n_params;
    uint32_t *types;
    struct datum *values;
    struct result_shape shape;
};
void forward_put_binding(struct buf *out, const struct portal *p);
void forward_take_binding(struct buf_reader *in, struct arena *arena, struct forward_binding *out);

/* A statement's output is a sequence of records, which the following four functions append. */
void forward_put_description(struct buf *out, const struct result_shape *shape);
void forward_put_tag(struct buf *out, const char *tag);
void forward_put_notice(struct buf *out, const struct err *notice, const char *severity);
/* Converts the values to the client's formats. Stops early once `out` is longer than `limit`. */
int forward_put_rows(struct buf *out, size_t limit, const struct type_env *env,
                     const struct result_shape *shape, struct batch *batch,
                     struct err *err) MUST_CHECK;
/* Sends the output to the session's client. */
int forward_send_output(struct task *task, struct session *s, const struct buf *output,
                        struct err *err) MUST_CHECK;

#endif

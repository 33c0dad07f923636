/* notice.c: sends notices while their statement is still running.
 *
 * A statement can be retried only while its result is still in the output buffer, so a notice must
 * not simply flush the buffer. A timer sends the start of the buffer instead, up to the last notice
 * but not beyond the first row of the running statement. The bytes stay in the buffer, because the
 * fiber may be in the middle of appending a message. A retry is still possible afterwards. The
 * client then receives the notices of both attempts, but only one RowDescription.
 */
#include <string.h>

#include "base/config/optimization.h"
#include "server/pgwire/pgwire_int.h"
#include "server/query/portal/portal.h"
#include "server/session/session_retry.h"

static size_t message_size(const struct pg_conn *c, size_t at)
{
    return 1 + (size_t)load_be32(c->out.data + at + 1);
}

/* Returns the offset up to which the output can be sent without preventing a retry. */
static size_t find_sendable_end(const struct pg_conn *c)
{
    size_t end = c->notice_end;
    for (size_t at = c->out_sent; at < c->notice_end; at += message_size(c, at)) {
        char type = (char)c->out.data[at];
        if (strchr("CEsZ", type))
            end = c->notice_end; /* The rows before this message are final. */
        else if (strchr("DHd", type) && at < end)
            end = at;
    }
    return end;
}

static void send_notices(struct core *core, struct core_timer *timer)
{
    struct pg_conn *c = container_of(timer, struct pg_conn, notice_timer);
    conn_send_early(c, find_sendable_end(c));
}

void notice_init(struct pg_conn *c)
{
    core_timer_init(&c->notice_timer, send_notices);
}

void notice_send_soon(struct pg_conn *c)
{
    uint64_t delay_ns = (uint64_t)OPTIMIZATION(notice_delay_ms) * 1000000;
    c->notice_end = c->out.len;
    conn_track_buffers(c);
    if (!core_timer_is_armed(&c->notice_timer))
        core_timer_start(c->core, &c->notice_timer, env_mono_ns(c->node->env) + delay_ns);
}

bool notice_rewind(struct pg_conn *c, size_t at)
{
    for (size_t sent = at; sent < c->out_sent; sent += message_size(c, sent))
        if (c->out.data[sent] != 'N' && c->out.data[sent] != 'T')
            return false;
    for (; at < c->out_sent; at += message_size(c, at)) {
        if (c->out.data[at] == 'T') {
            buf_reset(&c->sent_description);
            buf_put(&c->sent_description, c->out.data + at, message_size(c, at));
        }
    }
    if (at < c->out.len)
        c->out.len = at;
    if (at < c->notice_end)
        c->notice_end = at;
    return true;
}

/* Returns the running statement whose result can still be taken back, or NULL. */
static struct portal *find_repeatable(const struct pg_conn *c)
{
    for (const struct retry_point *point = c->session->retry_point; point; point = point->outer) {
        const struct portal *p = point->portal;
        if (p && p->is_sent_to_client && p->output_mark >= c->flushed)
            return (struct portal *)p;
    }
    return NULL;
}

int notice_flush(struct task *task, struct pg_conn *c, struct err *err)
{
    struct portal *p = find_repeatable(c);
    if (!p)
        return conn_flush(task, c, err);

    struct buf description = {0};
    size_t at = p->output_mark - c->flushed;
    for (; at < c->out.len && strchr("NT", c->out.data[at]); at += message_size(c, at))
        if (c->out.data[at] == 'T')
            buf_put(&description, c->out.data + at, message_size(c, at));
    bool has_result = at < c->out.len;

    int rc = conn_flush(task, c, err);
    if (!rc && !has_result) {
        p->output_mark = c->flushed + c->out.len;
        if (description.len) {
            buf_reset(&c->sent_description);
            buf_put(&c->sent_description, description.data, description.len);
        }
    }
    buf_done(&description);
    return rc;
}

void notice_drop_repeated_description(struct pg_conn *c, size_t at)
{
    size_t size = c->out.len - at;
    if (size == c->sent_description.len &&
        memcmp(c->out.data + at, c->sent_description.data, size) == 0)
        c->out.len = at;
}

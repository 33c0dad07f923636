/* host_answer.h: the arguments and the result of one call of a built-in function. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_ANSWER_H
#define CAIRN_SERVER_BUILTIN_HOST_ANSWER_H

#include "server/builtin/host.h"

struct host_answer {
    struct session_host *host;
    const struct catalog_view *view;
    const struct datum *args;
    uint32_t n_args;
    struct arena *arena;
    struct datum *out;
};

void answer_null(struct host_answer *a);
void answer_text(struct host_answer *a, const char *text); /* NULL = null */
void answer_buf(struct host_answer *a, struct buf *take_text);
void answer_bool(struct host_answer *a, bool value);
void answer_int(struct host_answer *a, int64_t value); /* in out's kind */
uint32_t arg_oid(const struct host_answer *a, uint32_t i);
const char *arg_text(const struct host_answer *a, uint32_t i);

/* Answers the functions from HOST_PG_CURRENT_WAL_LSN to HOST_PG_COLUMN_COMPRESSION. */
int host_server_call(struct host_answer *a, enum host_func func, struct err *err) MUST_CHECK;

#endif

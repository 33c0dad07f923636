/* session_admission.c: registers a session's statements with admission control. */
#include "server/sql/session/session_admission.h"

uint64_t session_statement_limit(const struct session *s)
{
    uint64_t own = (uint64_t)s->settings->s.statement_mem_limit * 1024;
    uint64_t all = s->node->memory.limit_bytes;
    return own < all ? own : all;
}

void session_admission_begin(struct task *task, struct session *s)
{
    struct admit_statement statement = {.account = &s->account,
                                        .limit_bytes = session_statement_limit(s),
                                        .in_transaction = txn_in_block(s) && s->txn.kv};
    admit_begin(task, s->node->admit_queue, &s->ticket, &statement);
}

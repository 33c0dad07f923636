/* host_publication.h: the functions that describe publications and write to their stream. */
#ifndef CAIRN_SERVER_BUILTIN_HOST_PUBLICATION_H
#define CAIRN_SERVER_BUILTIN_HOST_PUBLICATION_H

#include "server/builtin/host_answer.h"

/* Answers pg_get_publication_tables. With `takes_array`, it has the form of version 18. */
int host_publication_list_tables(struct host_answer *a, bool takes_array,
                                 struct err *err) MUST_CHECK;
void host_publication_test_relation(struct host_answer *a);
/* Answers pg_logical_emit_message. A transactional message gets its LSN only when it commits, so
 * the answer for it is the current LSN, which is lower. */
int host_publication_emit_message(struct task *task, struct host_answer *a,
                                  struct err *err) MUST_CHECK;

#endif

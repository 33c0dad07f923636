/* apply_binary.h: turns a publisher's binary values into the text that a batch takes. */
#ifndef CAIRN_SERVER_REPLICATION_APPLY_APPLY_BINARY_H
#define CAIRN_SERVER_REPLICATION_APPLY_APPLY_BINARY_H

#include "server/replication/apply/apply_relation.h"

/* Replaces the binary values of a change to the matched relation with texts in `arena`. As in
 * PostgreSQL, they are read as the types of the local columns, which must have that format. */
int apply_binary_convert(struct apply_session *a, const struct apply_relation *r,
                         struct pgoutput *change, struct arena *arena, struct err *err) MUST_CHECK;

#endif

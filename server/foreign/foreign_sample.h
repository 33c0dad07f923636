/* foreign_sample.h: builds the statistics of a foreign table for ANALYZE. */
#ifndef CAIRN_SERVER_FOREIGN_FOREIGN_SAMPLE_H
#define CAIRN_SERVER_FOREIGN_FOREIGN_SAMPLE_H

#include "server/foreign/foreign_wrapper.h"

/* Samples about rows_max rows with the user mapping of the table's owner. The sample ends early if
 * it takes too much memory. The result is in `arena`. */
int foreign_sample(struct task *task, struct session *s, const struct type_env *env,
                   const struct cat_object *table, uint32_t rows_max, struct arena *arena,
                   struct stat_table *out, struct err *err) MUST_CHECK;

#endif

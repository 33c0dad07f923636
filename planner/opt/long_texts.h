/* long_texts.h: orders long texts under a database's locale without building all their sort keys.
 *
 * A sort key costs the whole length of its text, although most comparisons end within the first
 * characters. The rules here apply to columns whose statistics show long values. Short texts are
 * faster with keys, which a dictionary also shares among its rows.
 */
#ifndef CAIRN_PLANNER_OPT_LONG_TEXTS_H
#define CAIRN_PLANNER_OPT_LONG_TEXTS_H

#include "planner/opt/node/opt.h"

/* Returns the aggregate calls over `rows`, in which min and max of long texts are replaced
 * by aggregates that compare the texts directly. Their results stay the same. */
struct expr **long_texts_replace_extremes(struct planner *p, struct expr **calls, uint32_t n_calls,
                                          const struct pnode *rows);

/* Returns the call that long_texts_replace_extremes has replaced by `call`, or else `call`. */
struct expr *long_texts_restore_extreme(struct planner *p, struct expr *call);

#endif

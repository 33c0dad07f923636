/* native.h: runs the functions in language C (planner/catalog/routine_native.h).
 *
 * They run queries through their frame, so they have the snapshot and the privileges that a
 * PL/pgSQL function would have. As in PostgreSQL, they handle all values as text.
 */
#ifndef CAIRN_SERVER_ROUTINE_NATIVE_H
#define CAIRN_SERVER_ROUTINE_NATIVE_H

#include "planner/catalog/routine_native.h"
#include "server/routine/routine_int.h"

struct native_call {
    struct frame *frame;
    const struct shape *result;
    uint32_t n_args;
    struct arena arena; /* It lasts until the call ends. */
};

/* The function of a NATIVE row (extensions/README.md). It calls native_return for each row. */
typedef int native_fn(struct native_call *call, struct err *err);

int native_run(struct frame *f, struct err *err) MUST_CHECK;

const struct datum *native_arg(struct native_call *call, uint32_t index);
const char *native_text_arg(struct native_call *call, uint32_t index);
/* Sets *out to the text of a column in `arena`, or to NULL for a null value. */
int native_read(struct native_call *call, const struct row *row, uint32_t column,
                struct arena *arena, const char **out, struct err *err) MUST_CHECK;
/* Adds a row to the result. `texts` has a text or NULL for each of its columns. */
int native_return(struct native_call *call, const char *const *texts, struct err *err) MUST_CHECK;
/* Sets the result of a function that does not return a set. */
int native_return_value(struct native_call *call, const struct datum *value,
                        struct err *err) MUST_CHECK;
/* Fails with datatype_mismatch (42804) unless result column `index` has the type of `source`. */
int native_check_column(struct native_call *call, const char *function, uint32_t index,
                        const struct routine_column *source, struct err *err) MUST_CHECK;

#endif

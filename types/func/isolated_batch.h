/* isolated_batch.h: computes rows in a helper process (base/os/helper_process.h).
 *
 * Code that is about to call a library that may crash first calls isolated_batch_require. In the
 * node, that ends the row kernel, and kernel_rows sends this row and the rest of its batch to a
 * helper, where the same kernel runs from its start. A batch that needs no library thus stays in
 * the node, and a row that calls one many times still costs less than one round trip.
 *
 * Other kernels choose the rows and the row function themselves, with struct isolated_batch.
 *
 * In a helper, a row function has its arguments and r->call->info, but no session, task or state.
 */
#ifndef CAIRN_TYPES_FUNC_ISOLATED_BATCH_H
#define CAIRN_TYPES_FUNC_ISOLATED_BATCH_H

#include "types/func/kern_row.h"

/* This value of err->code is no error, and never gets beyond kernel_rows. */
enum { ISOLATED_BATCH_REQUIRED = -1 };

typedef int isolated_row_fn(struct kern_row *r, struct err *err);

/* The caller sets the first four fields, and zeroes the others. */
struct isolated_batch {
    const struct func_info *info;
    isolated_row_fn *fn;
    struct vec *out;
    struct arena *arena; /* It receives the results, and its account is charged. */

    struct buf request;
    uint64_t charged_bytes;
    uint32_t pending_count; /* The number of rows in `request`. */
    uint32_t next_position; /* That of the first row without a result, if any is pending. */
    uint32_t last_position; /* That of the last row that was added. */
    uint32_t row_end;       /* The index of every added row is below it. */
    size_t first_row_end;
    struct {
        size_t offset, len;
    } last_args[KERN_ROW_ARGS_MAX];
    bool has_failed;
};

/* Returns 0 in a helper. In a node, it returns ISOLATED_BATCH_REQUIRED and sets only err->code. */
MUST_CHECK int isolated_batch_require(struct err *err);
/* Returns in a helper the number of its node, for messages. */
uint32_t isolated_batch_node_id(void);
/* Computes the rows of a row kernel from position `first` on, and fails like a kernel. */
MUST_CHECK int isolated_batch_run_rest(struct func_call *call, uint32_t first, struct err *err);

/* Copies the arguments of a row, whose result will be put at index `row` of the vector. `position`
 * identifies the row if it fails. It may compute the pending rows, and then fails with their error
 * or as helper_process_call does. */
MUST_CHECK int isolated_batch_add(struct isolated_batch *batch, uint32_t position, uint32_t row,
                                  const struct datum *args, uint32_t arg_count, struct err *err);
/* Computes the pending rows and frees the batch. `rc` is 0, or the error with which the caller has
 * stopped. If an added row has failed, returns its error and sets *failed to its position.
 * Otherwise it returns `rc`. */
MUST_CHECK int isolated_batch_finish(struct isolated_batch *batch, int rc, uint32_t *failed,
                                     struct err *err);

/* The version of a library that helpers load. It must be a static variable. Indexes rely on the
 * version that a node has once reported, so a later helper that finds another one is refused. */
struct isolated_version {
    const char *library_name;
    uint32_t func; /* A function without arguments whose row kernel loads the library. */
    const char *_Atomic text;
    struct isolated_version *next; /* The next version that this process knows. */
};

/* Records in a helper that it has loaded the library. `text` must stay valid. */
void isolated_batch_note_version(struct isolated_version *version, const char *text);
/* Returns the version in a node. The first call waits for a helper, and fails as `func` does. */
MUST_CHECK int isolated_batch_get_version(struct isolated_version *version, const char **out,
                                          struct err *err);

#endif

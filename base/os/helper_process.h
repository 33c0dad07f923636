/* helper_process.h: runs code that may crash, or that cannot yield, in a child process.
 *
 * A helper is the running executable, started again from /proc/self/exe as "cairn-helper". It is
 * therefore the same build even after the file has been replaced, and a request names a function by
 * its offset. A helper has one socket and none of the node's files, and serves one call at a time.
 *
 * Each core keeps a pool of helpers. A fiber sleeps during its call, whether or not it has called
 * compute_open. A simulated core and a plain thread block instead.
 *
 * Invariants:
 * 1. A function has no effect but its response, so a helper can be killed at any time. That is how
 *    a call is canceled, and how it ends when its memory is refused.
 * 2. A call whose helper has crashed is not repeated.
 * 3. The growth of a helper during a call is measured every few milliseconds, and charged to the
 *    caller beyond a fixed allowance. All memory of helpers counts against the node's budget.
 * 4. A helper ends with its node.
 */
#ifndef CAIRN_BASE_OS_HELPER_PROCESS_H
#define CAIRN_BASE_OS_HELPER_PROCESS_H

#include "base/arena.h"
#include "base/buf.h"

/* Runs in the helper, without a task, and appends to `response`. */
typedef void helper_fn(struct buf_reader *request, struct buf *response);

struct helper_request {
    const char *name; /* The SQL function that errors and the log name. */
    helper_fn *fn;
    const void *data;
    size_t len;
};

/* Runs the request, and puts its response into the arena, whose account is charged. Fails with
 * external_routine_invocation_exception (39000) if the helper crashes, with insufficient_resources
 * (53000) if none can be started, with out_of_memory (53200), or with the error of a canceled
 * statement. */
MUST_CHECK int helper_process_call(const struct helper_request *request, struct arena *arena,
                                   struct buf_reader *response, struct err *err);

/* Returns whether this process is a helper. */
bool helper_process_is_self(void);

/* Converts an address in the executable to a number that is also valid in its helpers. */
static inline uint64_t helper_process_offset(const void *address)
{
    return (uintptr_t)address - (uintptr_t)helper_process_is_self;
}
static inline const void *helper_process_address(uint64_t offset)
{
    return (const char *)helper_process_is_self + (int64_t)offset;
}

#endif

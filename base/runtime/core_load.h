/* core_load.h: decides whether a core is busy enough to batch its output.
 *
 * Batching saves system calls only if more input is about to arrive. Asking the kernel would cost a
 * lone client a system call, so the core predicts it. A core is busy while its polls often start
 * several fibers at once. It is never busy while it runs a long statement, because batched output
 * would wait for that statement's slices.
 *
 * The caller supplies all times. A zeroed struct describes an idle core.
 */
#ifndef CAIRN_BASE_RUNTIME_CORE_LOAD_H
#define CAIRN_BASE_RUNTIME_CORE_LOAD_H

#include "base/runtime/task.h"

struct core_load {
    bool is_busy;
    uint32_t credit;         /* It rises with concurrent input, and falls with other input. */
    uint32_t leftover_count; /* The fibers that were still ready after the last iteration. */
    mono_ns long_work_until;
};

/* Records that `ready_count` fibers are ready after a poll. If the core still holds the output of
 * earlier fibers, even one new fiber counts as concurrent input. */
void core_load_note_poll(struct core_load *load, uint32_t ready_count, bool holds_output,
                         mono_ns now);
/* Records that a fiber has run a slice of a long computation. */
void core_load_note_long_work(struct core_load *load, mono_ns now);

#endif

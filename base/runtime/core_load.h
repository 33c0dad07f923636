/* core_load.h: decides whether a core is busy enough to batch its output.
 *
 * Batching saves system calls only if more input is about to arrive. Asking the kernel would cost a
 * lone client a system call, so the core predicts it. A core is busy while it often starts several
 * requests between two flushes. Answers and Raft messages do not count, because even a lone client
 * causes several at once. A core is never busy while it runs a long statement, because batched
 * output would wait for that statement's slices.
 *
 * The caller supplies all times. A zeroed struct describes an idle core.
 */
#ifndef CAIRN_BASE_RUNTIME_CORE_LOAD_H
#define CAIRN_BASE_RUNTIME_CORE_LOAD_H

#include "base/runtime/task.h"

struct core_load {
    bool is_busy;
    uint8_t request_count;  /* Those since the core last flushed all output, up to 2. */
    uint16_t last_node;     /* The sender of the last request. */
    uint32_t credit;        /* It rises with concurrent requests, and falls with other requests. */
    uint64_t spawned_count; /* The value of core_stats.spawned after the last iteration. */
    mono_ns requested_at;
    mono_ns long_work_until;
};

/* Records that a request from `node` has started. A client or another core has the number 0. */
void core_load_note_request(struct core_load *load, uint16_t node, mono_ns now);
/* Counts each fiber that a poll or a message has spawned as a request, and updates `is_busy`. */
void core_load_begin_turn(struct core_load *load, uint64_t spawned_count, mono_ns now);
void core_load_end_turn(struct core_load *load, uint64_t spawned_count, bool holds_output);
/* Records that a fiber has run a slice of a long computation. */
void core_load_note_long_work(struct core_load *load, mono_ns now);

#endif

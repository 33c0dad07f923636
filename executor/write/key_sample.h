/* key_sample.h: computes a sample of the keys that an index would get, without writing them. */
#ifndef CAIRN_EXECUTOR_WRITE_KEY_SAMPLE_H
#define CAIRN_EXECUTOR_WRITE_KEY_SAMPLE_H

#include "executor/exec.h"

struct kv_skew;

/* The executor does not depend on storage/kv_skew.h, so the caller passes its functions. */
struct key_sampler {
    struct kv_skew *skew;
    void (*thin)(struct kv_skew *skew, struct batch *rows);
    void (*add)(struct kv_skew *skew, const struct bytes_view *key);
};

/* Reads all rows from env->source, and adds the sampled keys to `sampler`. `plan` is the backfill
 * plan of one ordered index. Fails if one of the index's expressions does. */
int exec_sample_keys(const struct plan *plan, const struct exec_env *env,
                     const struct key_sampler *sampler, struct err *err) MUST_CHECK;

#endif

/* usage_sampler.h: turns the growth of one core's statistics counters into usage entries. */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_USAGE_SAMPLER_H
#define CAIRN_SERVER_MONITOR_HISTORY_USAGE_SAMPLER_H

#include "server/monitor/history/usage_log.h"
#include "server/session/session.h"

struct usage_sampler {
    struct intmap readings; /* The counters at the previous sample, by the hash of their key. */
    uint64_t round;
};

struct usage_sampling {
    struct usage_sampler *sampler;
    uint64_t from_us, to_us;   /* The times of the previous sample and of this one. */
    uint64_t time_us, step_us; /* The step that this sample belongs to. */
    const struct catalog *catalog;
    struct usage_log *out;
    bool is_baseline; /* It only reads the restored counters, before any client runs. */
};

void usage_sampler_init(struct usage_sampler *sampler);
void usage_sampler_done(struct usage_sampler *sampler);
/* Takes a sample of the running core. `arg` is a struct usage_sampling. */
void usage_sampler_run(struct task *task, void *arg);
/* Returns the index with this OID if its only purpose is to make queries faster, or else NULL. */
const struct cat_index *usage_sampler_find_index(const struct cat_object *table, uint64_t oid);

#endif

/* workload.h: the recent CPU time and sampled transactions of all nodes, as the placement
 * controller has collected them from their reports (storage/kv_workload.h). The module does no I/O.
 *
 * The caller adds each node's report once per round, and then ends the round. CPU times are
 * averaged over about WORKLOAD_SMOOTHING rounds. The samples of the last WORKLOAD_ROUNDS rounds are
 * kept, and their weights fade at the same rate, so that both describe the same time.
 *
 * The *pressure* on a core is the larger of two fractions. One is the CPU time of its thread
 * relative to one CPU. The other is the CPU time of its node relative to what the node can get.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_WORKLOAD_H
#define CAIRN_STORAGE_PLACEMENT_WORKLOAD_H

#include "base/arena.h"
#include "base/buf.h"
#include "base/runtime/env.h"
#include "storage/kv_workload.h"
#include "storage/tablet/node_set.h"

enum { WORKLOAD_ROUNDS = 16, WORKLOAD_SMOOTHING = 8, WORKLOAD_CORES_MAX = 1024 };

struct workload_sample {
    uint16_t node, core;
    uint32_t access_count;
    double weight; /* The number of transactions for which the sample stands. */
    const struct kv_access *accesses;
};

/* CPU times are in CPUs, which are seconds per second. */
struct workload_cpu {
    uint64_t total_ns; /* The last reported counter. */
    double rate;
};

struct workload_node {
    uint64_t reported_at; /* The time of its last report by its own clock, or 0. */
    uint32_t rate_count;  /* The number of measurements in the averages. */
    double capacity;
    struct workload_cpu process;
    uint32_t core_count;
    struct workload_cpu *cores;
    mono_ns busy_since; /* Since when one of its cores has been busy, or 0. */
};

struct workload_round {
    struct arena arena;
    struct buf samples; /* An array of struct workload_sample. */
};

/* A zeroed struct is the initial state. */
struct workload {
    struct workload_node nodes[NODE_SET_MAX + 1];
    struct workload_round current;
    struct workload_round rounds[WORKLOAD_ROUNDS]; /* The newest comes first. */
    mono_ns sampled_since; /* When the first round after the last restart ended, or 0. */
};

/* Frees everything, and returns to the initial state. */
void workload_reset(struct workload *w);
/* Discards the samples and most of the averages, because tables or leaders have moved. */
void workload_restart(struct workload *w);
/* Adds a node's report to the current round. Returns false if it is malformed. */
bool workload_add_report(struct workload *w, uint32_t node, struct buf_reader report);
/* Ends the current round. A core is busy if its pressure reaches `busy_share`, unless that is 0. */
void workload_end_round(struct workload *w, double busy_share, mono_ns now);

/* Returns the samples of a round, and sets *count to their number. */
const struct workload_sample *workload_samples(const struct workload_round *round, size_t *count);
/* Returns the highest pressure on a core of the node, or 0 if it has not been measured. */
double workload_pressure(const struct workload_node *node);
/* Returns whether all requests of the sample have the same first key column. Such a transaction
 * stays in one group if its tables are sharded. */
bool workload_has_one_key(const struct workload_sample *sample);

#endif

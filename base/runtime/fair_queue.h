/* fair_queue.h: chooses among the ready fibers of a core that work for tenants (tenant.h).
 *
 *     root -> database -> role in that database -> band -> fibers in order of arrival
 *
 * Each node of the tree has a virtual time, which grows by the run time of its fibers divided by
 * its weight. The next fiber is found by following the smallest virtual times. A fiber's band
 * depends on how much CPU time its session has used recently. The queue reads no clock.
 *
 * Invariants
 * 1. A node is in its parent's heap exactly if a ready fiber is below it.
 * 2. Every weight is positive, and a node's credit and debt are bounded, so no fiber starves.
 */
#ifndef CAIRN_BASE_RUNTIME_FAIR_QUEUE_H
#define CAIRN_BASE_RUNTIME_FAIR_QUEUE_H

#include "base/hashmap.h"
#include "base/runtime/task.h"

enum fair_band {
    FAIR_BAND_LIGHT,
    FAIR_BAND_SHORT,
    FAIR_BAND_MEDIUM,
    FAIR_BAND_LONG,
    FAIR_BAND_LOCKING, /* Fibers that would be in the medium or long band, but hold locks. */
    FAIR_BAND_COUNT
};

enum { FAIR_SLICE_NS = 500 * 1000, FAIR_SHORT_SLICE_NS = 30 * 1000 };

struct fair_node {
    struct fair_node *parent;
    struct heap_node link;
    uint64_t vtime;
    uint64_t price;       /* The virtual time for 65,536 ns of run time. */
    struct heap children; /* The children that have ready fibers, by virtual time. */
    uint64_t child_vtime; /* The largest virtual time at which a child was chosen. */
    struct list tasks;    /* Only a band has tasks. */
};

/* The part of the tree that belongs to a tenant or a database. */
struct fair_share {
    struct fair_node node, bands[FAIR_BAND_COUNT];
    uint32_t weight;
    double spread; /* The weight is divided by this, because other cores also run the tenant. */
    uint64_t cpu_ns, reported_ns;
    _Atomic uint64_t *node_cpu_ns; /* The sum of reported_ns over all cores. */
    uint64_t seen_node_cpu_ns;
};

struct fair_queue {
    struct fair_node root;
    uint32_t core_count;
    mono_ns short_slices_until;
    mono_ns short_turns_until; /* The core polls more often, because a tenant is below its share. */
    struct intmap tenants;     /* The core's tenants and databases by ID. */
    size_t sweep_index;
};

struct fair_queue *fair_queue_create(uint32_t core_count);
void fair_queue_destroy(struct fair_queue *queue);

void fair_share_init(struct fair_share *share, struct fair_node *parent,
                     _Atomic uint64_t *node_cpu_ns);
void fair_share_done(struct fair_share *share);
void fair_share_set_weight(struct fair_share *share, uint32_t weight);

static inline bool fair_queue_is_empty(const struct fair_queue *queue)
{
    return !queue->root.children.count;
}
/* Adds a ready task that has a tenant to the front or the end of its band. */
void fair_queue_push(struct task *task, bool is_first);
/* Returns the task that should run next, and leaves it in the queue, which must not be empty. */
struct task *fair_queue_choose(struct fair_queue *queue);
void fair_queue_remove(struct task *task);
/* Accounts for a run of a task that has a tenant. The run has ended at `now`. */
void fair_queue_charge(struct fair_queue *queue, struct task *task, uint64_t ran_ns, mono_ns now);
/* Returns the task_tag.recent_ns with which a session's next statement starts. */
uint32_t fair_queue_decay(uint64_t recent_ns);
/* Returns the tag with its CPU time rounded down to the start of its band. */
struct task_tag fair_queue_round(struct task_tag tag);

#endif

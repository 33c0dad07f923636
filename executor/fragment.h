/* fragment.h: one instance of a plan fragment, which is the fragment's work on some of its table's
 * shards (docs/internals/distributed-queries.md).
 *
 * An instance is a separate execution of the statement's plan. It only reads, at the statement's
 * snapshot, so it can run on any node and any number of times.
 */
#ifndef CAIRN_EXECUTOR_FRAGMENT_H
#define CAIRN_EXECUTOR_FRAGMENT_H

#include "executor/exec_int.h"
#include "executor/key_filter.h"
#include "storage/kv_readers.h"

enum { FRAGMENT_NODES_MAX = 64, FRAGMENT_SHARDS_MAX = KV_SHARES_MAX, FRAGMENT_FILTERS_MAX = 4 };

/* The assignment of a table's shards to the instances of a fragment. */
struct fragment_layout {
    uint32_t instance_count;
    uint32_t shard_count;
    node_id nodes[FRAGMENT_NODES_MAX];   /* The node of each instance. */
    uint8_t owners[FRAGMENT_SHARDS_MAX]; /* The instance of each shard. */
    /* If it is not NULL, these ascending key ranges take the place of the table's only shard. */
    const struct kv_span *spans;
};

/* The address of the rows that one instance has produced for a shuffle (shuffle.h). */
struct shuffle_ticket {
    node_id node;
    uint32_t core;
    uint64_t id;
};

/* The rows of a broadcast or a shuffle. Except for a value on demand (fragment_value.h), they are
 * complete before their readers start. */
struct fragment_input {
    struct fragment_input *next;
    uint32_t fragment;        /* The number of the producing fragment. */
    struct batch_store *rows; /* The rows of a broadcast, or NULL for a shuffle. */
    struct err *error;        /* If not NULL, a reader gets this error after the rows. */
    struct shuffle_ticket *tickets;
    uint32_t ticket_count;
    struct fragment_value *value; /* It is set for a value on demand. */
};

/* A runtime join filter on an output column of the fragment. */
struct fragment_filter {
    uint32_t column;
    struct key_filter keys;
};

struct fragment_instance {
    const struct plan_exchange *exchange;
    /* If NULL, this is the only instance. It reads all shards, and its shuffles move nothing. */
    const struct fragment_layout *layout;
    uint32_t index; /* The instance's number in the layout. */
    struct fragment_input *inputs;
    struct fragment_filter *filters;
    uint32_t filter_count;
    key_filter_visit_fn *add_filter; /* Gives a struct key_filter to a scan. */
    /* For the producer of a shuffle, the reading fragment's layout and the number of its schema. */
    const struct fragment_layout *reader;
    uint32_t reader_schema;
    struct exec_remote *remote;
    uint64_t budget_ns; /* See fragment_report.h. It is 0 if the instance sends no reports. */
};

static inline const struct plan_fragment *fragment_of(const struct exec_plan *p,
                                                      const struct plan_exchange *exchange)
{
    return plan_at(&p->plan, plan_list_get(&p->plan, p->head->fragments, exchange->fragment),
                   struct plan_fragment);
}

/* Returns the i-th exchange that the fragment of `exchange` reads. */
static inline const struct plan_exchange *
fragment_input_plan(const struct exec_plan *p, const struct plan_exchange *exchange, uint32_t i)
{
    return plan_at(&p->plan, plan_list_get(&p->plan, exchange->inputs, i), struct plan_exchange);
}

/* Returns among how many instances the work is divided. `instance` may be NULL. */
static inline uint32_t fragment_instance_count(const struct fragment_instance *instance)
{
    return instance && instance->layout ? instance->layout->instance_count : 1;
}

/* Returns the input that `fragment` has produced, or NULL. */
struct fragment_input *fragment_find_input(struct fragment_input *inputs, uint32_t fragment);
/* Frees the rows of a list of inputs. */
void fragment_drop_inputs(struct task *task, struct fragment_input *inputs);
/* Returns whether an error comes from a value or a name, and leaves the transaction usable. */
bool fragment_may_defer_error(int code);

/* Opens an instance, which must outlive the execution. Memory for its shards comes from `arena`. */
MUST_CHECK int fragment_open(struct exec_plan *plan, struct exec_env env,
                             const struct fragment_instance *instance, struct arena *arena,
                             struct exec **out, struct err *err);
/* Cuts the spans of a scan down to the instance's key ranges. Returns false if none is left. */
bool fragment_restrict_spans(const struct fragment_instance *instance, struct kv_scan_spec *spec,
                             struct arena *arena);
/* Returns the number of the layout's key range that has the key. */
uint32_t fragment_find_span(const struct fragment_layout *layout, const uint8_t *key, size_t len);
/* Returns the next batch of an instance, with at most `rows_max` rows, or NULL at its end. */
MUST_CHECK int fragment_next(struct exec *x, uint32_t rows_max, struct batch **out,
                             struct err *err);

#endif

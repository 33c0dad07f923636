/* kv_work_ranges.c: shuffles the tablets of the workload, and counts the moves. */
#include "tests/sim/kv_work_ranges.h"

#include <stdlib.h>

#include "base/mem.h"
#include "storage/placement/range_shuffle.h"
#include "tests/sim/kv_work_int.h"

struct shuffler {
    struct kv_work *w;
    struct kv_work_node node;
    struct store *store;
};

static void run_shuffler(struct task *task, void *arg)
{
    struct shuffler *s = arg;
    struct kv_work *w = s->w;
    struct prng *prng = w->world.prng;
    const struct kv_schema *schemas[] = {
        &w->counters.schema, &w->accounts.schema, &w->skew.table.schema, &w->parents.schema,
        &w->children.schema, &w->journal.schema,  &w->notes.schema};
    struct range_shuffle shuffle = {s->node.kv, s->store, prng, schemas,
                                    sizeof schemas / sizeof(struct kv_schema *)};

    /* Read leases are granted only while a table is left alone, so some runs have long pauses. */
    uint64_t pause_ns = (w->world.seed % 3 ? 100 : 1000) * WORK_MS;
    struct err canceled;
    while (!w->stop && !*s->node.stop && !task_sleep(task, prng_below(prng, pause_ns), &canceled)) {
        enum range_shuffle_step step =
            (enum range_shuffle_step)prng_below(prng, RANGE_SHUFFLE_STEPS);
        if (w->ready && range_shuffle_try(task, &shuffle, step))
            w->world.result->moves += step == RANGE_SHUFFLE_MOVE || step == RANGE_SHUFFLE_SPLIT_OFF;
    }

    --*s->node.running;
    free(s);
}

void kv_work_ranges_start(struct kv_work *w, const struct kv_work_node *node, struct store *store)
{
    struct shuffler *s = mem_alloc(sizeof *s);
    *s = (struct shuffler){w, *node, store};
    ++*node->running;
    task_spawn(node->core, TASK_TXN, "shuffler", run_shuffler, s);
}

/* cluster_lists.c: runs the list-append workload (list_work.h) in the simulated cluster. */
#include "base/hash.h"
#include "base/mem.h"
#include "tests/sim/cluster/cluster_work.h"
#include "tests/sim/cluster/list_work.h"

static void judge_error(void *arg, const struct sql_client *c)
{
    work_judge(arg, c, "lists");
}

void lists_create(struct cluster_work *w, uint64_t seed)
{
    w->lists = mem_alloc(sizeof *w->lists);
    w->lists_share = seed % 2 ? 1 : 0.9;
    list_work_init(w->lists, seed, judge_error, w);
}

void lists_prepare(struct task *task, struct cluster_work *w, struct sql_client *c)
{
    char text[1000];
    for (uint32_t step = 0; list_work_setup(step, w->tablets, text, sizeof text); step++)
        work_insist(task, w, c, text, "");
}

uint64_t lists_check(struct task *task, struct cluster_work *w, struct sql_client *c, uint32_t node)
{
    struct list_work *lists = w->lists;
    if (!work_ask(task, w, c, node, list_work_final_query))
        return 0;
    if (node == 0 && !list_work_check(lists, c))
        cluster_work_fail(w, "%s", lists->history.failure);
    w->result->list_commits = lists->outcomes[LIST_COMMITTED];
    w->result->list_reads = lists->reads;
    w->result->stale_txns = lists->stale_txns;
    return hash_bytes(c->cells.data, c->cells.len, 0);
}

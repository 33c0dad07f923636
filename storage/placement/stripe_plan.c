/* stripe_plan.c: judges the sampled transactions on a table, and places its stripes. */
#include "storage/placement/stripe_plan.h"

#include <assert.h>

#include "base/encoding/key_bucket.h"

enum { SAMPLES_MIN = 100 };
/* The table's share of its group's requests. With less, end_plan.h or a move is the remedy. */
#define GROUP_SHARE_MIN 0.75
/* Commits in several groups, and scans of all stripes, may each add this fraction to the work. */
#define EXTRA_WORK_MAX 0.1
#define STRIPE_SHARE_MAX 0.6
/* The node must have been busy for as long as a copy at this rate takes. A burst of inserts would
 * be over before the copy. */
#define COPY_BYTES_PER_SECOND 4e6

struct traffic {
    uint32_t stripe_count, sample_count;
    double requests, scans, stripe_requests[NODE_SET_MAX];
    double transactions, distributed_transactions;
    double group_requests, own_group_requests; /* These go to the busy group. */
};

static uint32_t count_stripes(const struct move_view *view)
{
    struct node_set nodes = NODE_SET_EMPTY;
    uint32_t group_count = 0;
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group < view->group_end; group++) {
        if (!move_view_is_target(view, group))
            continue;
        nodes = node_set_union(nodes, view->groups[group].holders);
        group_count++;
    }

    uint32_t count = node_set_count(nodes);
    return count < group_count ? count : group_count;
}

static void add_sample(struct traffic *sum, const struct move_table *table,
                       const struct workload_sample *sample)
{
    const struct kv_access *first_write = NULL;
    bool uses_table = false;
    bool is_distributed = false;
    for (uint32_t i = 0; i < sample->access_count; i++) {
        const struct kv_access *access = &sample->accesses[i];
        double requests = sample->weight * access->requests;
        double group_requests = access->group == table->busy_group ? requests : 0;
        sum->group_requests += group_requests;
        if (access->flags & KV_ACCESS_WRITES) {
            first_write = first_write ? first_write : access;
            is_distributed |= access->table != table->id || access->bucket != first_write->bucket;
        }
        if (access->table != table->id)
            continue;

        uses_table = true;
        sum->requests += requests;
        sum->own_group_requests += group_requests;
        if (access->flags & KV_ACCESS_SCATTERS)
            sum->scans += requests;
        else
            sum->stripe_requests[key_bucket_shard(access->bucket, sum->stripe_count)] += requests;
    }

    sum->sample_count += uses_table;
    sum->transactions += uses_table ? sample->weight : 0;
    sum->distributed_transactions += uses_table && is_distributed ? sample->weight : 0;
}

/* A commit in several groups costs about twice as much. */
static double extra_commit_work(const struct traffic *sum)
{
    return sum->distributed_transactions / sum->transactions;
}

static double extra_scan_work(const struct traffic *sum)
{
    return sum->scans * (sum->stripe_count - 1) / sum->requests;
}

/* Returns the obstacle. If there is none, *sum describes the table's transactions. */
static const char *judge(const struct move_view *view, const struct move_table *table,
                         struct traffic *sum)
{
    *sum = (struct traffic){.stripe_count = count_stripes(view)};
    if (table->stripe_refusal)
        return table->stripe_refusal;
    if (sum->stripe_count < 2 * table->tablet_count)
        return "more stripes need more nodes, or the option \"tablets\"";

    for (uint32_t i = 0; i < view->sample_count; i++)
        add_sample(sum, table, &view->samples[i]);
    if (sum->sample_count < SAMPLES_MIN || sum->requests <= 0)
        return "too few of its transactions have been sampled";
    if (extra_commit_work(sum) > EXTRA_WORK_MAX)
        return "its transactions write several keys or tables, and would commit in several groups";
    if (extra_scan_work(sum) > EXTRA_WORK_MAX)
        return "its scans would have to read every stripe";
    if (sum->own_group_requests < GROUP_SHARE_MIN * sum->group_requests)
        return "other tables cause much of its group's load";

    for (uint32_t i = 0; i < sum->stripe_count; i++)
        if (sum->stripe_requests[i] > STRIPE_SHARE_MAX * sum->requests)
            return "most new rows have the same value in the first key column";

    const struct move_node *leader = &view->nodes[view->groups[table->busy_group].leader];
    if (!leader->is_sustained ||
        leader->busy_seconds * COPY_BYTES_PER_SECOND < (double)table->bytes)
        return "its node has not been busy for long enough to justify a copy";
    return NULL;
}

const char *stripe_plan_find_obstacle(const struct move_view *view, uint32_t table)
{
    struct traffic sum;
    return judge(view, &view->tables[table], &sum);
}

/* Gives each stripe the best of the groups that have none yet. */
static void place_stripes(struct load_model *m, struct load_use *const *uses, double factor,
                          const struct shard_plan *plan)
{
    for (uint32_t i = 0; i < plan->tablet_count; i++)
        load_model_charge(m, uses[i], 0, -1);

    for (uint32_t i = 0; i < plan->tablet_count; i++) {
        uint32_t group = load_model_choose_group(m, uses[i], 0, factor, m->view->group_end);
        assert(group); /* count_stripes has counted the targets. */
        load_model_charge(m, uses[i], group, factor);
        m->groups[group].is_target = false;
        plan->groups[i] = group;
    }

    for (uint32_t i = 0; i < plan->tablet_count; i++)
        m->groups[plan->groups[i]].is_target = true;
}

bool stripe_plan_make(struct load_model *m, uint32_t table, double factor, struct shard_plan *out)
{
    struct traffic sum;
    if (judge(m->view, &m->view->tables[table], &sum))
        return false;

    struct load_use *uses[NODE_SET_MAX] = {0};
    for (struct load_use *use = m->uses; use < m->uses + m->use_count; use++) {
        if (use->table != table)
            continue;
        uint32_t stripe = use->flags & KV_ACCESS_SCATTERS
                              ? use->sample % sum.stripe_count
                              : key_bucket_shard(use->bucket, sum.stripe_count);
        use->next = uses[stripe];
        uses[stripe] = use;
    }

    *out = (struct shard_plan){.tables = arena_memdup(m->arena, &table, sizeof table),
                               .table_count = 1,
                               .groups = arena_array(m->arena, uint32_t, sum.stripe_count),
                               .tablet_count = sum.stripe_count};
    place_stripes(m, uses, factor + extra_commit_work(&sum) + extra_scan_work(&sum), out);
    return true;
}

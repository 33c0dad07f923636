/* view_statements.c: pg_stat_statements, its form by node, its plans, errors and examples. */
#include <math.h>

#include "planner/catalog/role_predefined.h"
#include "server/monitor/latency.h"
#include "server/monitor/view_rows.h"
#include "server/session/session_role.h"

enum { BLOCK_BYTES = 8192, MERGE_WORK_UNITS = 50 };

static const struct view_column columns[] = {
    {"plans", VIEW_ZERO},
    {"total_plan_time", VIEW_ZERO},
    {"min_plan_time", VIEW_ZERO},
    {"max_plan_time", VIEW_ZERO},
    {"mean_plan_time", VIEW_ZERO},
    {"stddev_plan_time", VIEW_ZERO},
    {"calls", STATEMENT_CALLS},
    {"total_exec_time", STATEMENT_EXEC_MS},
    {"min_exec_time", STATEMENT_MIN_MS},
    {"max_exec_time", STATEMENT_MAX_MS},
    {"rows", STATEMENT_ROWS},
    {"shared_blks_hit", STATEMENT_BLOCKS_HIT},
    {"shared_blks_read", STATEMENT_BLOCKS_READ},
    {"shared_blks_dirtied", VIEW_ZERO},
    {"shared_blks_written", VIEW_ZERO},
    {"local_blks_hit", VIEW_ZERO},
    {"local_blks_read", VIEW_ZERO},
    {"local_blks_dirtied", VIEW_ZERO},
    {"local_blks_written", VIEW_ZERO},
    {"blk_read_time", VIEW_ZERO},
    {"blk_write_time", VIEW_ZERO},
    {"shared_blk_read_time", VIEW_ZERO},
    {"shared_blk_write_time", VIEW_ZERO},
    {"local_blk_read_time", VIEW_ZERO},
    {"local_blk_write_time", VIEW_ZERO},
    {"temp_blk_read_time", VIEW_ZERO},
    {"temp_blk_write_time", VIEW_ZERO},
    {"wal_fpi", VIEW_ZERO},
    {"jit_functions", VIEW_ZERO},
    {"jit_generation_time", VIEW_ZERO},
    {"jit_inlining_count", VIEW_ZERO},
    {"jit_inlining_time", VIEW_ZERO},
    {"jit_optimization_count", VIEW_ZERO},
    {"jit_optimization_time", VIEW_ZERO},
    {"jit_emission_count", VIEW_ZERO},
    {"jit_emission_time", VIEW_ZERO},
    {"jit_deform_count", VIEW_ZERO},
    {"jit_deform_time", VIEW_ZERO},
    {"rows_read", STATEMENT_ROWS_READ},
    {"errors", STATEMENT_ERRORS},
    {"total_error_time", STATEMENT_ERROR_MS},
    {NULL, 0},
};

static void set_latencies(struct view *v, const struct stat_record *sum)
{
    double calls = sum->values[STATEMENT_CALLS];
    if (calls == 0)
        return;
    double mean = sum->values[STATEMENT_EXEC_MS] / calls;
    view_set_number(v, "mean_exec_time", mean);
    view_set_number(v, "stddev_exec_time",
                    sqrt(fmax(sum->values[STATEMENT_SQUARED_MS] / calls - mean * mean, 0)));
    view_set_number(v, "p50_exec_time", latency_percentile(sum, 0.5));
    view_set_number(v, "p95_exec_time", latency_percentile(sum, 0.95));
    view_set_number(v, "p99_exec_time", latency_percentile(sum, 0.99));
}

/* The numbers come from `sum`, and the text and the plan from `latest`. */
static void add_row(struct view *v, const struct stat_record *sum, const struct stat_record *latest)
{
    const struct record_key *key = &latest->key;
    view_begin_row(v, key->node);
    view_set_int(v, "userid", (int64_t)key->role_oid);
    view_set_int(v, "dbid", key->db_oid);
    view_set_int(v, "toplevel", !key->is_nested);
    view_set_numbers(v, columns, sum->values);
    view_set_number(v, "temp_blks_written", ceil(sum->values[STATEMENT_TEMP_BYTES] / BLOCK_BYTES));
    set_latencies(v, sum);
    view_set_int(v, "plan_count", sum->tag);
    view_set_time(v, "stats_since", sum->values[STATEMENT_FIRST_US]);
    view_set_time(v, "minmax_stats_since",
                  fmax(sum->values[STATEMENT_FIRST_US], sum->values[STATEMENT_MINMAX_RESET_US]));
    view_set_time(v, "first_call", sum->values[STATEMENT_FIRST_US]);
    view_set_time(v, "last_call", sum->values[STATEMENT_LAST_US]);
    if (key->role_oid != v->session->role_oid &&
        !session_acts_as(v->session, ROLE_READ_ALL_STATS)) {
        view_set_text(v, "query", v->flags & VIEW_WITHOUT_TEXT ? NULL : "<insufficient privilege>");
        return;
    }
    view_set_int(v, "queryid", (int64_t)key->id);
    view_set_text(v, "query", v->flags & VIEW_WITHOUT_TEXT ? NULL : latest->text);
    if (key->sub_id)
        view_set_int(v, "planid", (int64_t)key->sub_id);
    view_set_time(v, "sampled_at", latest->values[STATEMENT_SAMPLED_US]);
    view_set_text(v, "plan", latest->plan);
}

static struct record_key without_plan(struct record_key key)
{
    key.sub_id = 0;
    return key;
}

/* Adds a row for each statement that has succeeded or, with VIEW_FAILED, has failed. The tag of a
 * sum is its number of plans. */
static void add_sums(struct view *v, const struct record_set *plans)
{
    struct record_set sums;
    record_set_init(&sums, &v->session->account);
    list_each(struct stat_record, plan, &plans->records, link)
    {
        struct stat_record *sum = record_get(&sums, without_plan(plan->key));
        record_merge_values(sum, plan->values);
        sum->tag += plan->key.sub_id != 0;
        task_tick(v->task, MERGE_WORK_UNITS);
    }
    list_each(struct stat_record, plan, &plans->records, link)
    {
        struct stat_record *sum = record_find(&sums, without_plan(plan->key));
        if (!sum || plan->values[STATEMENT_LAST_US] < sum->values[STATEMENT_LAST_US])
            continue;
        if (sum->values[v->flags & VIEW_FAILED ? STATEMENT_ERRORS : STATEMENT_CALLS] > 0)
            add_row(v, sum, plan);
        record_remove(&sums, sum);
    }
    record_set_done(&sums);
}

int view_statements(struct view *v, struct err *err)
{
    const struct record_set *plans;
    uint32_t parts = GATHER(RECORD_STATEMENT) | (view_wants(v, "plan") ? GATHER_PLANS : 0);
    if (view_wants(v, "query") && !(v->flags & VIEW_WITHOUT_TEXT))
        parts |= GATHER_TEXTS;
    if (view_gather(v, parts, &plans, err))
        return err->code;
    if (!(v->flags & VIEW_BY_PLAN)) {
        add_sums(v, plans);
        return 0;
    }
    list_each(struct stat_record, plan, &plans->records, link)
    {
        if (plan->key.sub_id)
            add_row(v, plan, plan);
    }
    return 0;
}

/* The values can belong to any user of a role, and can be hidden by row security. */
int view_statement_examples(struct view *v, struct err *err)
{
    const struct cat_object *role = catalog_view_object(&v->session->view, v->session->role_oid);
    const struct record_set *examples;
    if (!role || !role->role || !role->role->superuser)
        return 0;
    if (view_gather(v, GATHER(RECORD_EXAMPLE), &examples, err))
        return err->code;
    list_each(struct stat_record, example, &examples->records, link)
    {
        view_begin_row(v, 0);
        view_set_int(v, "userid", (int64_t)example->key.role_oid);
        view_set_int(v, "dbid", example->key.db_oid);
        view_set_int(v, "queryid", (int64_t)example->key.id);
        view_set_int(v, "planid", (int64_t)example->key.sub_id);
        view_set_text(v, "example", example->text);
    }
    return 0;
}

/* job_pace.c: makes a job rest in proportion to the load of the application.
 *
 * The load is the average number of statements that are running in the cluster. A running job
 * derives it from the time that each node's finished statements have taken. The request for that
 * time is empty, and the answer is a little-endian u64 of microseconds since the node's start.
 */
#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/metric.h"
#include "server/job/job_int.h"
#include "storage/tablet/node_fan_out.h"
#include "storage/tablet/store_stall.h"

enum { METHOD_STATEMENT_TIME = 169, ANSWER_MS = 500 };
/* A period of work and rest takes about PERIOD_MS, so that all workers reach the rest. */
enum { PERIOD_MS = 400, WORK_MS_MIN = 20, REST_MS_MAX = 2000 };
/* A job does not rest below the first load, which monitoring may cause. It rests fully from the
 * second one on. */
enum { IDLE_LOAD_PERCENT = 5, BUSY_LOAD_PERCENT = 50 };

static uint64_t sum_statement_us(const struct sql_node *node)
{
    const struct metrics *metrics = node->runtime->metrics;
    uint64_t sum = 0;
    for (uint32_t i = 0; i < metrics->core_count; i++)
        sum += atomic_load(&metrics->cores[i]->histograms[METRIC_sql_statement_us]->sum);
    return sum;
}

static int serve(struct task *task, void *node, const struct rpc_in *in, struct rpc_out *out,
                 struct err *err)
{
    buf_put_le64(&out->msg, sum_statement_us(node));
    return 0;
}

void job_pace_serve(struct sql_node *node)
{
    if (node->rpc)
        rpc_handle(node->rpc, METHOD_STATEMENT_TIME, "statement_time", serve, node);
}

struct sampling {
    struct sql_node *node;
    struct job_pace *pace;
};

/* The time of a node that does not answer counts in a later sample. */
static int sample_node(struct task *task, void *sampling, uint32_t to, struct err *err)
{
    const struct sampling *s = sampling;
    struct sql_node *node = s->node;
    struct rpc_call call = {.to = to,
                            .method = METHOD_STATEMENT_TIME,
                            .cls = RPC_STATEMENT,
                            .timeout_ns = ANSWER_MS * JOB_MS};
    struct rpc_reply reply;
    struct err silence;
    uint64_t before = s->pace->statement_us[to], now = before;
    if (to == kv_self(node->kv)) {
        now = sum_statement_us(node);
    } else if (store_node_alive(node->store, to) &&
               !rpc_call(task, node->rpc, &call, &reply, &silence)) {
        now = reply.msg_len >= sizeof now ? load_le64(reply.msg) : before;
        rpc_reply_done(&reply);
    }
    s->pace->statement_us[to] = now;
    s->pace->added_us += now > before ? now - before : 0;
    return 0;
}

static int sample(struct task *task, struct sql_node *node, struct job_pace *p, mono_ns started_at,
                  struct err *err)
{
    mono_ns before = p->sampled_at, now = env_mono_ns(task->env);
    if (p->is_sampling || (now - (before ? before : started_at)) / JOB_MS <
                              (uint64_t)OPTIMIZATION(job_load_sample_ms))
        return 0;
    p->is_sampling = true;
    p->sampled_at = now;
    p->added_us = 0;
    int rc = node_fan_out(task, "job_pace", store_nodes(node->store), sample_node,
                          &(struct sampling){node, p}, err);
    p->is_sampling = false;
    p->has_load = before != 0;
    p->load_percent = before ? p->added_us * 100 / ((now - before) / 1000 + 1) : 0;
    return rc;
}

static uint64_t choose_work_percent(const struct job_pace *p, uint64_t least)
{
    uint64_t load = p->load_percent;
    if (load < IDLE_LOAD_PERCENT)
        return 100;
    return load < BUSY_LOAD_PERCENT ? 100 - (100 - least) * load / BUSY_LOAD_PERCENT : least;
}

struct job_pace *job_pace_create(void)
{
    return mem_zalloc(1, sizeof(struct job_pace));
}

int job_pace_raise(struct task *task, struct sql_node *node, struct job_pace *pace,
                   uint8_t *percent, struct err *err)
{
    if (sample(task, node, pace, 0, err))
        return err->code;
    if (pace->has_load)
        *percent = (uint8_t)choose_work_percent(pace, *percent);
    return 0;
}

/* Write pressure slows all writers down alike, so the job lets it fall first. The wait is limited,
 * because the application may cause the pressure itself. */
static int await_storage(struct task *task, const struct store *store, struct err *err)
{
    for (uint32_t ms = 0; ms < PERIOD_MS && store_stall_has_pressure(store); ms += WORK_MS_MIN)
        if (task_sleep(task, WORK_MS_MIN * JOB_MS, err))
            return err->code;
    return 0;
}

int job_pace_rest(struct task *task, struct job_runner *r, struct err *err)
{
    struct job_pace *p = &r->pace;
    if (sample(task, r->job.s->node, p, r->started_at, err))
        return err->code;
    mono_ns now = env_mono_ns(task->env);
    uint64_t percent = choose_work_percent(p, (uint64_t)r->job.s->settings->s.job_time_percent);
    uint64_t worked_ms = now > p->rests_until ? (now - p->rests_until) / JOB_MS : 0;
    if (percent == 100) {
        p->rests_until = now;
    } else if (worked_ms >= WORK_MS_MIN && worked_ms >= PERIOD_MS * percent / 100) {
        uint64_t rest_ms = worked_ms * (100 - percent) / percent;
        rest_ms = rest_ms < REST_MS_MAX ? rest_ms : REST_MS_MAX;
        p->rests_until = now + rest_ms * JOB_MS;
        r->job.s->node->jobs->rested_ms += rest_ms;
    }
    if (now < p->rests_until && task_sleep_until(task, p->rests_until, err))
        return err->code;
    return percent < 100 ? await_storage(task, r->job.s->node->store, err) : 0;
}

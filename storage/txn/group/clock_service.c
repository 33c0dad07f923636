/* clock_service.c: serves TXN_OP_CLOCK at the leader of the system group. */
#include "storage/txn/group/clock_service.h"

/* A smaller cluster asks all its nodes instead, which costs its commits nothing. */
enum { SERVICE_NODES_MIN = 4 };

bool clock_service_is_used(const struct kv *kv)
{
    return node_set_count(store_nodes(kv->store)) >= SERVICE_NODES_MIN;
}

/* Returns how long a promise matters. After that, no gateway extrapolates it, and every wall clock
 * has passed the commits that were acknowledged under it. */
static uint64_t promise_us(const struct kv *kv)
{
    return clock_with_drift(CLOCK_GRANT_NS / 1000 + kv->offset_us);
}

void clock_service_maintain(struct txn_group *g)
{
    struct clock_service *service = &g->clock_service;
    if (service->term != g->term)
        *service = (struct clock_service){
            .term = g->term, .lead_us = INT64_MIN, .earlier_lead_us = INT64_MIN};
    if (!clock_service_is_used(g->kv))
        service->ready_ns = 0;
    else if (!service->ready_ns)
        service->ready_ns = env_mono_ns(g->kv->env) + promise_us(g->kv) * 1000;
}

/* Forgets the leads that no promise depends on, so that the clock follows corrected wall clocks. */
static void advance_period(struct clock_service *service, uint64_t now_us, uint64_t period_us)
{
    uint64_t age_us = now_us - service->period_start_us;
    if (age_us < period_us)
        return;
    service->earlier_lead_us = age_us < 2 * period_us ? service->lead_us : INT64_MIN;
    service->lead_us = INT64_MIN;
    service->period_start_us = now_us;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

int txn_eval_clock(struct task *task, struct txn_group *g, const struct txn_call *call,
                   struct txn_result *result, struct err *err)
{
    struct kv *kv = g->kv;
    struct clock_service *service = &g->clock_service;
    bool is_for_commits = call->body_len == 9;
    if ((call->body_len != 8 && !is_for_commits) || call->group != PLACE_SYSTEM_GROUP)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request to the clock service is malformed");
    clock_service_maintain(g);

    /* Only wall clocks determine the lead. The logical clocks include the service's own clock, so
     * any drift would accumulate. The wall clock is read first, so that a pause lowers the lead. */
    uint64_t wall_us = hlc_wall_us(kv->hlc), sender_us = load_le64(call->body);
    int64_t now_us = (int64_t)(env_boot_ns(kv->env) / 1000);
    if (sender_us > wall_us && sender_us - wall_us <= kv->offset_us)
        wall_us = sender_us;
    advance_period(service, (uint64_t)now_us, promise_us(kv));
    service->lead_us = later(service->lead_us, (int64_t)wall_us - now_us);

    int64_t promised_us = now_us + later(service->lead_us, service->earlier_lead_us);
    if (!is_for_commits)
        hlc_merge_trusted(kv->hlc, hlc_make((uint64_t)promised_us, 0));
    result->clock = hlc_now(kv->hlc);
    buf_put_le64(&result->body, (uint64_t)(now_us + service->lead_us));
    buf_put_u8(&result->body, service->ready_ns && env_mono_ns(kv->env) >= service->ready_ns);
    return 0;
}

#include "storage/placement/balancer.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/rpc/rpc.h"
#include "base/runtime/log.h"
#include "storage/placement/node_stats.h"

enum {
    SURVEY_MS = 500,  /* for an answer */
    ADVICE_MS = 2000, /* for one that comes after a lull and a transfer */
    SLOW_SYNC_MS = 20,
    SLOW_PER_MEDIAN = 8,
    SLOW_SURVEYS = 3,
    SLOW_DELAYS = 10,
    MOVED_DELAYS = 20,
    ADVICE_PER_DELAY = 16, /* so often at first */
    DOUBLINGS_MAX = 8,
    TRIES_IN_A_LULL = 2, /* then the lull is long; from a slow disk the lead goes anyway */
    SHORT_LULL_MS = 40,
    LONG_LULL_MS = 250,
    SMOOTHING = 16, /* surveys: compactions come and go */
    PLAN_STEPS_MAX = 200,
};
#define MS UINT64_C(1000000)

struct node_watch {
    uint64_t syncs, sync_ns; /* as told last */
    uint64_t mean_sync_ns;   /* between the last two surveys with any; 0: not known */
    uint64_t free_bytes;
    bool has_synced; /* since the survey before */
    uint32_t slow_surveys;
    mono_ns slow_until;
};

struct group_watch {
    uint32_t leader; /* 0: nobody said so in the last survey */
    uint64_t bytes;
    mono_ns moved_at, advised_at; /* 0: never */
    uint32_t advices;             /* in a row */
};

struct watch {
    node_set nodes;      /* that were to share, at the last look */
    mono_ns nodes_since; /* 0: nothing was seen yet */
    bool is_at_rest;
    struct node_watch of_node[NODE_SET_MAX + 1];
    struct group_watch of_group[2 + PLACE_DATA_GROUPS_MAX]; /* by id */
};

struct balancer {
    struct rpc *rpc;
    const struct store_dir *dir;
    _Atomic int64_t delay_ms, cold_ms;
    _Atomic uint64_t hot_per_second;
    struct watch seen;
    struct heat_map heat;
    struct balance_view view;
};

struct balancer *balancer_create(struct rpc *rpc, const struct store_dir *dir)
{
    struct balancer *b = mem_zalloc(1, sizeof *b);
    b->rpc = rpc;
    b->dir = dir;
    b->delay_ms = b->cold_ms = -1;
    return b;
}

void balancer_destroy(struct balancer *b)
{
    heat_forget(&b->heat);
    free(b);
}

void balancer_set_delay(struct balancer *b, int64_t delay_ms)
{
    atomic_store(&b->delay_ms, delay_ms);
}

void balancer_set_heat(struct balancer *b, uint64_t per_second, int64_t cold_ms)
{
    atomic_store(&b->hot_per_second, per_second);
    atomic_store(&b->cold_ms, cold_ms);
}

enum heat balancer_heat_of(const struct balancer *b, uint64_t table)
{
    return heat_of(&b->heat, table);
}

void balancer_forget(struct balancer *b)
{
    heat_forget(&b->heat);
    if (b->seen.nodes_since)
        memset(&b->seen, 0, sizeof b->seen);
}

static uint64_t delay_ns(const struct balancer *b)
{
    int64_t ms = atomic_load(&b->delay_ms);
    return ms < 0 ? 0 : (uint64_t)ms * MS;
}

/* ---- surveys ---- */

static void note_disk(struct node_watch *w, const struct survey_answer *answer)
{
    w->has_synced = answer->syncs > w->syncs && answer->sync_ns >= w->sync_ns;
    if (w->has_synced)
        w->mean_sync_ns = 1 + (answer->sync_ns - w->sync_ns) / (answer->syncs - w->syncs);
    w->free_bytes = answer->free_bytes;
    w->syncs = answer->syncs;
    w->sync_ns = answer->sync_ns;
}

/* leaders: by group, who says that he leads it; may be NULL. */
static void ask(struct task *task, struct balancer *b, uint32_t node,
                const struct survey_advice *advice, uint8_t *leaders)
{
    struct buf msg = {0};
    struct rpc_reply reply;
    struct survey_answer answer;
    struct err ignored; /* its groups have no known leader then */
    bool counts = leaders && rpc_version_of(b->rpc, node).level >= SURVEY_REQUESTS_LEVEL;
    uint32_t group;
    uint64_t bytes, table, requests;
    survey_question_put(&msg, advice, counts);
    struct rpc_call call = {.to = node,
                            .method = STORE_METHOD_SURVEY,
                            .cls = RPC_STATEMENT,
                            .msg = msg.data,
                            .msg_len = msg.len,
                            .timeout_ns = (advice->group ? ADVICE_MS : SURVEY_MS) * MS};
    int rc = rpc_call(task, b->rpc, &call, &reply, &ignored);
    buf_done(&msg);
    if (rc)
        return;
    if (leaders && !survey_answer_take(reply.msg, reply.msg_len, &answer, &ignored)) {
        note_disk(&b->seen.of_node[node], &answer);
        while (survey_next_group(&answer, &group, &bytes) && group <= 1 + PLACE_DATA_GROUPS_MAX) {
            struct group_watch *w = &b->seen.of_group[group];
            w->bytes = w->bytes ? w->bytes - w->bytes / SMOOTHING + bytes / SMOOTHING : bytes;
            leaders[group] = (uint8_t)node;
        }
        struct buf_reader tables = buf_reader_of(reply.payload, reply.payload_len);
        while (survey_next_table(&tables, &table, &requests))
            heat_count(&b->heat, table, requests);
    }
    rpc_reply_done(&reply);
}

/* Than the median of the others: than half of them at least. */
static bool is_far_slower(const struct watch *seen, node_set nodes, uint32_t node)
{
    uint64_t own_ns = seen->of_node[node].mean_sync_ns;
    uint32_t others = 0, faster = 0;
    for (uint32_t other = 0; (other = node_set_next(nodes & ~node_set_of(node), other));) {
        uint64_t ns = seen->of_node[other].mean_sync_ns;
        others += ns != 0;
        faster += ns && ns * SLOW_PER_MEDIAN < own_ns;
    }
    return own_ns > SLOW_SYNC_MS * MS && 2 * faster > others;
}

static node_set find_slow(const struct watch *seen, node_set nodes, mono_ns now)
{
    node_set slow = 0;
    for (uint32_t node = 0; (node = node_set_next(nodes, node));)
        slow |= now < seen->of_node[node].slow_until ? node_set_of(node) : 0;
    return slow;
}

static void judge_disks(struct task *task, struct balancer *b, node_set nodes)
{
    mono_ns now = env_mono_ns(task->env);
    for (uint32_t node = 0; (node = node_set_next(nodes, node));) {
        struct node_watch *w = &b->seen.of_node[node];
        node_set slow = find_slow(&b->seen, nodes, now) | node_set_of(node);
        if (!w->has_synced)
            continue;
        w->has_synced = false;
        w->slow_surveys = is_far_slower(&b->seen, nodes, node) ? w->slow_surveys + 1 : 0;
        if (w->slow_surveys < SLOW_SURVEYS || !node_set_is_majority(~slow, nodes))
            continue;
        if (now >= w->slow_until)
            log_event(task->env->log, LOG_WARN, "disk_slow", LOG_U64("peer", node),
                      LOG_U64("sync_ms", w->mean_sync_ns / MS));
        w->slow_until = now + SLOW_DELAYS * delay_ns(b) + ADVICE_MS * MS;
    }
}

static uint64_t ns_or_never(int64_t ms)
{
    return ms < 0 ? HEAT_NEVER : (uint64_t)ms * MS;
}

/* Before the upgrade is finalised there may be nodes that do not count. */
static void judge_tables(struct balancer *b, struct store *store)
{
    struct heat_limits limits = {atomic_load(&b->hot_per_second),
                                 ns_or_never(atomic_load(&b->delay_ms)),
                                 ns_or_never(atomic_load(&b->cold_ms))};
    if (store_level(store) < SURVEY_REQUESTS_LEVEL)
        heat_forget(&b->heat);
    else
        heat_end_round(&b->heat, &limits, env_mono_ns(store_env(store)));
}

void balancer_survey(struct task *task, struct balancer *b, struct store *store)
{
    uint8_t leaders[2 + PLACE_DATA_GROUPS_MAX] = {0};
    node_set asked = 0;
    if (store_level(store) < STORE_SPREAD_LEVEL || node_set_count(store_nodes(store)) == 1)
        return;
    for (uint32_t node = 0; (node = node_set_next(store_nodes(store), node));) {
        if (!store_node_alive(store, node))
            continue;
        ask(task, b, node, &(struct survey_advice){0}, leaders);
        asked |= node_set_of(node);
    }
    for (uint32_t group = 1; group <= store_group_count(store); group++)
        b->seen.of_group[group].leader = leaders[group];
    judge_disks(task, b, asked);
    judge_tables(b, store);
}

/* ---- the view ---- */

static void fill_view(struct balancer *b, struct store *store, const struct roster_sight *sight)
{
    struct balance_view *v = &b->view;
    mono_ns now = env_mono_ns(store_env(store));
    v->nodes = sight->alive & store_nodes_serving(store);
    for (uint32_t node = 0; (node = node_set_next(v->nodes, node));)
        v->nodes &= store_node_drains(store, node) ? ~node_set_of(node) : UINT64_MAX;
    v->slow = find_slow(&b->seen, v->nodes, now);
    v->full = sight->full;
    for (uint32_t node = 1; node <= NODE_SET_MAX; node++)
        v->free_bytes[node] = b->seen.of_node[node].free_bytes;
    v->n_groups = store_group_count(store);
    for (uint32_t i = 0; i < v->n_groups; i++) {
        const struct group_watch *w = &b->seen.of_group[i + 1];
        v->groups[i] = (struct balance_group){
            .holders = store_group_holders(store, i + 1),
            .leader = w->leader,
            .bytes = w->bytes,
            .has_moved = w->moved_at && now - w->moved_at < MOVED_DELAYS * delay_ns(b)};
    }
    if (!b->seen.nodes_since || b->seen.nodes != v->nodes)
        b->seen.nodes_since = now;
    b->seen.nodes = v->nodes;
}

/* False, and why: the groups are not as the view has them, or more urgent things are due. */
static bool check_groups(const struct balance_view *v, const struct roster_sight *sight,
                         char why[BALANCE_TEXT_MAX])
{
    for (uint32_t i = 0; i < v->n_groups; i++) {
        const struct balance_group *g = &v->groups[i];
        uint32_t away = node_set_next(g->holders & ~v->nodes, 0);
        uint32_t behind = node_set_next(g->holders & ~sight->in_place, 0);
        if (away)
            snprintf(why, BALANCE_TEXT_MAX, "node %u is %s", away,
                     node_set_has(sight->alive, away) ? "coming or going" : "down");
        else if (behind)
            snprintf(why, BALANCE_TEXT_MAX, "copies of node %u are on their way", behind);
        else if (!node_set_has(g->holders, g->leader))
            snprintf(why, BALANCE_TEXT_MAX, "the leader of group %u is not known yet", i + 1);
        else
            continue;
        return false;
    }
    return true;
}

/* True: there is nothing to wait for either; `step` says why. */
static bool is_off(const struct balancer *b, const struct store *store, struct balance_step *step)
{
    const char *why = NULL;
    if (node_set_count(store_group_holders(store, PLACE_SYSTEM_GROUP)) < PLACE_REPLICAS)
        why = "nothing is evened out among fewer than three nodes";
    else if (store_level(store) < STORE_SPREAD_LEVEL)
        why = "nothing is evened out before the upgrade is finalised";
    else if (atomic_load(&b->delay_ms) < 0)
        why = "nothing is evened out: rebalance_delay is -1";
    *step = (struct balance_step){0};
    if (why)
        snprintf(step->text, sizeof step->text, "%s", why);
    return why != NULL;
}

static void look(struct balancer *b, const struct roster_sight *sight, struct balance_step *step)
{
    char why[BALANCE_TEXT_MAX];
    b->view.is_calm = check_groups(&b->view, sight, why);
    balance_next(&b->view, step);
    if (!step->kind && !b->view.is_calm)
        memcpy(step->text, why, sizeof why);
}

/* How long the step has yet to wait. */
static uint64_t wait_ns(const struct balancer *b, const struct balance_step *step, mono_ns now)
{
    const struct group_watch *w = &b->seen.of_group[step->group];
    mono_ns at = step->kind == BALANCE_RELIEVE ? 0 : b->seen.nodes_since + delay_ns(b);
    if (w->advised_at && (step->kind == BALANCE_LEAD || w->advices > TRIES_IN_A_LULL)) {
        uint32_t doublings = w->advices < DOUBLINGS_MAX ? w->advices : DOUBLINGS_MAX;
        mono_ns again = w->advised_at + (delay_ns(b) << doublings) / ADVICE_PER_DELAY;
        at = again > at ? again : at;
    }
    return at > now ? at - now : 0;
}

/* ---- steps ---- */

static bool moves_lead(const struct balance_step *step)
{
    return step->kind == BALANCE_LEAD || step->kind == BALANCE_RELIEVE;
}

void balancer_choose(struct balancer *b, struct store *store, const struct roster_sight *sight,
                     struct balance_step *step)
{
    mono_ns now = env_mono_ns(store_env(store));
    fill_view(b, store, sight);
    b->seen.is_at_rest = is_off(b, store, step);
    if (b->seen.is_at_rest)
        return;
    look(b, sight, step);
    b->seen.is_at_rest =
        b->view.is_calm && !b->dir->identity.roster.n_closed && (!step->kind || moves_lead(step));
    /* Between two rosters the steward has his turn: who counts comes first. */
    if (step->kind && (wait_ns(b, step, now) || (!moves_lead(step) && !sight->has_spread)))
        step->kind = BALANCE_NONE;
    if (step->kind == BALANCE_COPY)
        b->seen.of_group[step->group].moved_at = b->seen.of_group[step->back].moved_at = now;
    if (!moves_lead(step))
        return;
    struct group_watch *w = &b->seen.of_group[step->group];
    w->advices =
        now - w->advised_at > MOVED_DELAYS * delay_ns(b) + 2 * ADVICE_MS * MS ? 1 : w->advices + 1;
    w->advised_at = now;
}

void balancer_advise(struct task *task, struct balancer *b, const struct balance_step *step)
{
    uint32_t tries = b->seen.of_group[step->group].advices;
    struct survey_advice advice = {.group = step->group, .heir = step->to};
    advice.anyway = step->kind == BALANCE_RELIEVE && tries > TRIES_IN_A_LULL;
    advice.lull_ms =
        step->kind == BALANCE_LEAD && tries <= TRIES_IN_A_LULL ? SHORT_LULL_MS : LONG_LULL_MS;
    log_event(task->env->log, LOG_INFO, "lead_advised", LOG_TEXT("reason", step->text));
    ask(task, b, step->from, &advice, NULL);
}

bool balancer_is_at_rest(const struct balancer *b)
{
    return b->seen.is_at_rest;
}

uint64_t balancer_room(const struct balancer *b)
{
    uint64_t least = UINT64_MAX;
    uint32_t n = 0;
    for (uint32_t node = 0; (node = node_set_next(b->seen.nodes, node)); n++)
        least = b->seen.of_node[node].free_bytes < least ? b->seen.of_node[node].free_bytes : least;
    return n < PLACE_REPLICAS ? 0 : least / PLACE_REPLICAS * n;
}

/* ---- explaining; texts are of fixed words and numbers ---- */

static void put_nodes(const struct balancer *b, node_set known, struct buf *out)
{
    struct balance_share shares[NODE_SET_MAX + 1];
    balance_count(&b->view, shares);
    buf_printf(out, "\"data_groups\":%u,\"nodes\":[", b->view.n_groups - 1);
    for (uint32_t node = 0, n = 0; (node = node_set_next(known, node)); n++)
        buf_printf(out,
                   "%s{\"id\":%u,\"copies\":%u,\"leads\":%u,\"bytes\":%llu,\"sync_us\":%llu,"
                   "\"slow\":%s}",
                   n ? "," : "", node, shares[node].copies, shares[node].leads,
                   (unsigned long long)shares[node].bytes,
                   (unsigned long long)b->seen.of_node[node].mean_sync_ns / 1000,
                   node_set_has(b->view.slow, node) ? "true" : "false");
    buf_put_text(out, "],");
}

/* Uses the view up. */
static void put_steps(struct balance_view *view, struct balance_step step, struct buf *out)
{
    buf_put_text(out, "\"steps\":[");
    for (uint32_t n = 0; step.kind && n < PLAN_STEPS_MAX; n++) {
        buf_printf(out, "%s\"%s\"", n ? "," : "", step.text);
        balance_apply(view, &step);
        balance_next(view, &step);
    }
    buf_put_text(out, "],");
}

void balancer_explain(struct balancer *b, struct store *store, const struct roster_sight *sight,
                      bool plans, struct roster_outcome *out, struct buf *members)
{
    struct balance_step step;
    fill_view(b, store, sight);
    bool off = is_off(b, store, &step);
    if (!off)
        look(b, sight, &step);
    *out = (struct roster_outcome){.done = off || (b->view.is_calm && !step.kind)};
    uint64_t left_ms = step.kind ? wait_ns(b, &step, env_mono_ns(store_env(store))) / MS : 0;
    if (out->done && !off && b->dir->identity.roster.n_closed)
        *out = (struct roster_outcome){.text = "waiting: a new group takes no tablets yet"};
    else if (left_ms)
        snprintf(out->text, sizeof out->text, "in %llu s: %s",
                 (unsigned long long)(left_ms + 999) / 1000, step.text);
    else
        snprintf(out->text, sizeof out->text, "%s%s",
                 out->done   ? ""
                 : step.kind ? "next: "
                             : "waiting: ",
                 step.text);
    put_nodes(b, store_nodes(store), members);
    if (plans)
        put_steps(&b->view, step, members);
}

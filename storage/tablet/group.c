/* group.c: a replica's life, its steps and what follows from them. See group_int.h. */
#include "storage/tablet/group.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mem_budget.h"
#include "raft/raft_spare.h"
#include "storage/tablet/group_flow.h"
#include "storage/tablet/group_int.h"

static void fire_timer(struct core *core, struct core_timer *timer);

/* ---- stepping ---- */

void group_step(struct group *group, struct raft_event *event)
{
    if (group->stopped)
        return;
    event->now_us = store_now_us(group->store);
    event->log_alive_us =
        atomic_load_explicit(&group->store->live.log_alive_us, memory_order_relaxed);
    event->term_min = atomic_load(&group->route->term_min);
    event->patience_us = group->role == RAFT_LEADER
                             ? store_patience_any_us(group->store)
                             : store_patience_us(group->store, group->leader_node);
    if (group->role == RAFT_LEADER) {
        event->read_limit = store_read_limit_now(group->store);
        event->last_read = hlc_last(&group->store->hlc); /* it has taken in every read's time */
    }
    group_flow_prepare(group, event);
    raft_step(group->raft, event, &group->turn.effects);
    group->role = group->turn.effects.role;
    group->term = group->turn.effects.term;
    group->leader_node = group->turn.effects.leader_node;
    if (atomic_load_explicit(&group->shared_lease.term, memory_order_relaxed))
        group_publish_lease(group, group_is_leader(group));
    store_mark(group->sc, group);
}

void group_receive(struct group *group, struct raft_message *message)
{
    struct raft_event event = {.kind = RAFT_EV_MESSAGE, .message = message};
    group_step(group, &event);
    if (message->term == group->term &&
        (message->kind == RAFT_MSG_APPEND || message->kind == RAFT_MSG_APPEND_RESP))
        group->contact_us = event.now_us;
}

void group_wake_up(struct group *group)
{
    struct raft_event event = {.kind = RAFT_EV_WAKE};
    group_step(group, &event);
}

void group_resign(struct group *group)
{
    struct raft_event event = {.kind = RAFT_EV_STEP_DOWN};
    group_step(group, &event);
}

/* ---- acting ---- */

static bool log_stands_still(const struct store *store)
{
    return store_now_us(store) > atomic_load(&store->live.log_alive_us) + GROUP_OUTRUN_MS * 1000u;
}

void group_note_role(struct group *group)
{
    if (group->large.is_running) {
        group->large.is_role_due = true; /* the machine is inside apply */
        return;
    }
    raft_term was = group->started_term;
    if (was && (group->role != RAFT_LEADER || group->term != was)) {
        group->started_term = 0;
        atomic_store(&group->route->leads, false);
        route_summary_invalidate(group->store);
        group->store->config.machine->leader_stopped(group->machine, was);
        /* Nothing is applied here until the disk is back; the next leader knows sooner. */
        if (log_stands_still(group->store))
            group_proposals_fail(group, GROUP_UNKNOWN);
    }
    if (group->leader_node)
        atomic_store_explicit(&group->route->leader_hint, group->leader_node,
                              memory_order_relaxed);
    wait_queue_wake_all(&group->changed);
}

/* A leader that applied an entry of its own term knows everything committed before it. */
static void note_started(struct group *group)
{
    if (group->role != RAFT_LEADER || group->started_term == group->term ||
        group->applied.term != group->term || group->queue.count || group->large.is_running)
        return;
    group->started_term = group->term;
    atomic_store(&group->route->leads, true);
    route_summary_invalidate(group->store);
    group->store->config.machine->leader_started(group->machine, group->term);
    if (group->store->log)
        log_event(group->store->log, LOG_INFO, "group_leads", LOG_U64("group", group->id),
                  LOG_U64("term", group->term), LOG_U64("index", group->applied.index));
    wait_queue_wake_all(&group->changed);
}

static void answer_reads(struct group *group, const struct raft_effects *effects)
{
    for (size_t i = 0; i < effects->reads.count; i++) {
        const struct raft_read_state *read = &effects->reads.items[i];
        for (struct group_waiter *w = group->reads; w; w = w->next) {
            if (w->read_id != read->read_id || w->answered)
                continue;
            w->answered = true;
            w->ok = read->ok;
            w->index = read->index;
            task_wake(w->task);
        }
    }
}

/* Everything in the effects but the applying, which may step again. */
static void act_on_effects(struct group *group)
{
    struct raft_effects *effects = &group->turn.effects;
    for (size_t i = 0; i < effects->messages.count; i++) {
        struct raft_message *message = &effects->messages.items[i];
        if (message->kind == RAFT_MSG_APPEND_RESP)
            group_flow_limit_ack(group, message);
        store_send(group->sc, message, raft_spare_may_delay(group->raft, message));
    }
    if (effects->persist.needed)
        group_persist(group);
    group_queue(group, effects->apply.entries, effects->apply.count);
    answer_reads(group, effects);
    for (size_t i = 0; i < effects->snapshots.count; i++)
        group_snapshot_send(group, &effects->snapshots.items[i]);
    for (size_t i = 0; i < effects->loads.count; i++)
        group_load(group, &effects->loads.items[i]);
    uint64_t early = group->writes.early_seq;
    bool role_changed = effects->role_changed, healed = effects->quarantine_ended;
    raft_effects_reset(effects);
    if (early) {
        struct raft_event event = {.kind = RAFT_EV_PERSISTED, .seq = early};
        group->writes.early_seq = 0;
        group_step(group, &event);
    }
    if (role_changed)
        group_note_role(group);
    if (healed && group->is_emptied)
        group->is_emptied = false;
    else if (healed && group->store->log)
        log_event(group->store->log, LOG_WARN, "group_refilled", LOG_U64("group", group->id));
}

static bool has_effects(const struct raft_effects *e)
{
    return e->messages.count || e->persist.needed || e->apply.count || e->reads.count ||
           e->snapshots.count || e->loads.count || e->role_changed;
}

static void arm_timer(struct group *group)
{
    uint64_t due = raft_deadline_us(group->raft);
    if (due == RAFT_NEVER) {
        core_timer_stop(group->sc->core, &group->turn.timer);
        return;
    }
    /* Followers' deadlines move with every message: a timer that fires early is set anew then. */
    if (core_timer_is_armed(&group->turn.timer) && group->turn.timer_us <= due)
        return;
    uint64_t now = store_now_us(group->store);
    uint64_t delay_us = due > now ? due - now : 0;
    group->turn.timer_us = now + delay_us;
    core_timer_start(group->sc->core, &group->turn.timer,
                     env_mono_ns(group->store->env) + delay_us * 1000);
}

static void fire_timer(struct core *core, struct core_timer *timer)
{
    struct group *group = container_of(timer, struct group, turn.timer);
    if (group->stopped)
        return;
    if (raft_deadline_us(group->raft) > store_now_us(group->store)) {
        arm_timer(group);
        return;
    }
    struct raft_event event = {.kind = RAFT_EV_TICK};
    group_step(group, &event);
}

bool group_act(struct group *group)
{
    if (group->stopped || group->turn.is_acting)
        return false;
    group->turn.is_acting = true;
    bool more;
    do {
        act_on_effects(group);
        raft_index before = group->applied.index;
        more = group_apply_queue(group);
        if (group->applied.index != before) {
            struct raft_event event = {.kind = RAFT_EV_APPLIED, .index = group->applied.index};
            group_step(group, &event);
            wait_queue_wake_all(&group->changed);
        }
        note_started(group);
    } while (has_effects(&group->turn.effects));
    raft_trim_cache(group->raft, GROUP_RAFT_CACHE_BYTES);
    arm_timer(group);
    group_publish_lease(group, group_is_leader(group));
    group->turn.is_acting = false;
    return more;
}

/* ---- life ---- */

void group_conf_make(const struct store *store, struct node_set voters, struct raft_conf *conf)
{
    memset(conf, 0, sizeof *conf);
    for (uint32_t node = 0; (node = node_set_next(voters, node));) {
        struct raft_member member = {.replica_id = store_replica_id(store, node),
                                     .node_id = node,
                                     .generation = 1,
                                     .roles = RAFT_VOTER};
        bool fits = raft_conf_put(conf, member);
        assert(fits);
        (void)fits;
    }
}

struct node_set group_conf_nodes(const struct raft_conf *conf, uint8_t roles)
{
    struct node_set nodes = NODE_SET_EMPTY;
    for (uint32_t i = 0; i < conf->count; i++)
        if (conf->members[i].roles & roles)
            node_set_add(&nodes, conf->members[i].node_id);
    return nodes;
}

void group_conf_set(struct group *group, const struct raft_conf *conf)
{
    bool changing = raft_conf_is_joint(conf) || group_conf_is_outdated(group->store, conf);
    group->conf = *conf;
    /* A change is complete only when both sets are as assigned, so none may seem so in between. */
    node_set_store(&group->route->settled, NODE_SET_EMPTY);
    node_set_store(&group->route->learners, group_conf_nodes(conf, RAFT_LEARNER));
    node_set_store(&group->route->settled,
                   changing ? NODE_SET_EMPTY : group_conf_nodes(conf, RAFT_VOTER));
    route_summary_invalidate(group->store);
}

struct node_set group_others(const struct group *group)
{
    return node_set_without(group_conf_nodes(raft_conf_of(group->raft), RAFT_VOTER),
                            group->store->node);
}

int group_open(struct task *task, struct store_core *sc, struct store_route_entry *route,
               struct group **out, struct err *err)
{
    struct group *group = calloc(1, sizeof *group);
    if (!group)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    group->store = sc->store;
    group->sc = sc;
    group->route = route;
    group->id = route->config.group_id;
    raft_effects_init(&group->turn.effects);
    core_timer_init(&group->turn.timer, fire_timer);
    wait_queue_init(&group->changed);
    wait_queue_init(&group->idle);
    wait_queue_init(&group->settled);
    group->writes.tail = &group->writes.head;
    group->proposals.tail = &group->proposals.head;
    group_chunks_init(&group->applied.chunks);
    state_map_init(&group->state);
    group_tablets_init(group);
    struct raft_conf first;
    group_conf_initial(group, &first);
    group_conf_set(group, &first);
    const struct store_config *config = &group->store->config;
    group->machine = config->machine->create(config->machine_factory, group);
    int rc = group_recover(task, group, err);
    if (rc) {
        group_close(task, group);
        return rc;
    }
    config->machine->state_loaded(group->machine);
    *out = group;
    return 0;
}

void group_start(struct group *group)
{
    store_mark(group->sc, group);
}

struct task *group_spawn(struct group *group, const char *name, task_fn *fn, void *arg)
{
    group->busy++;
    return task_spawn(group->sc->core, TASK_BACKGROUND, name, fn, arg);
}

void group_spawned_end(struct group *group)
{
    if (--group->busy == 0)
        wait_queue_wake_all(&group->idle);
}

void group_pause(struct task *task, struct group *group, uint64_t ms)
{
    mono_ns until = env_mono_ns(group->store->env) + ms * UINT64_C(1000000);
    while (!group->stopped && env_mono_ns(group->store->env) < until)
        if (wait_queue_wait(task, &group->changed, until) == PARK_CANCELED)
            return;
}

static void close_tablets(struct task *task, struct group *group)
{
    for (size_t i = 0; i < group->tablets.count; i++) {
        lsm_close(task, group->tablets.items[i]->lsm);
        mem_budget_free(BUDGET_TABLETS, group->tablets.items[i]);
    }
    free(group->tablets.items);
}

static void end_reads(struct group *group)
{
    for (struct group_waiter *w = group->reads; w; w = w->next) {
        w->answered = true;
        task_wake(w->task);
    }
}

void group_close(struct task *task, struct group *group)
{
    group->stopped = group->closing = true;
    group_withdraw_lease(group);
    core_timer_stop(group->sc->core, &group->turn.timer);
    end_reads(group);
    group_writes_abandon(group);
    if (group->repair.task)
        task_cancel(group->repair.task, ERR_ADMIN_SHUTDOWN, "the store is closing");
    wait_queue_wake_all(&group->changed);
    while (group->busy || group->writes.pending_count)
        wait_queue_wait_always(task, &group->idle);
    group_proposals_fail(group, GROUP_UNKNOWN);
    store_unmark(group->sc, group);
    if (group->machine)
        group->store->config.machine->destroy(group->machine);
    raft_effects_done(&group->turn.effects);
    raft_destroy(group->raft);
    group_queue_clear(group);
    free(group->queue.entries);
    group_chunks_done(&group->applied.chunks);
    state_map_done(&group->state);
    close_tablets(task, group);
    buf_done(&group->applied.answer);
    free(group);
}

/* ---- leading ---- */

uint32_t group_id(const struct group *group)
{
    return group->id;
}

struct store *group_store(const struct group *group)
{
    return group->store;
}

void *group_machine(const struct group *group)
{
    return group->machine;
}

bool group_is_leader(const struct group *group)
{
    return group->started_term && group->role == RAFT_LEADER &&
           group->term == group->started_term && !group->stopped;
}

raft_term group_term(const struct group *group)
{
    return group->term;
}

raft_index group_applied(const struct group *group)
{
    return group->applied.complete;
}

uint32_t group_leader_node(const struct group *group)
{
    return group->leader_node;
}

bool group_lease_ok(struct group *group)
{
    if (!group_is_leader(group) || hlc_is_fenced(&group->store->hlc) ||
        group->term < atomic_load(&group->route->term_min))
        return false;
    bool ok = raft_lease_ok(group->raft, store_now_us(group->store));
    /* A group gone quiet let its lease run out: a round from now it has one again. A group of one
     * keeps its lease, but its read limit stands still until it is woken. */
    if (raft_deadline_us(group->raft) == RAFT_NEVER)
        group_wake_up(group);
    return ok;
}

hlc_time group_read_limit(const struct group *group)
{
    return raft_read_limit(group->raft);
}

hlc_time group_read_floor(const struct group *group)
{
    return raft_read_floor(group->raft);
}

/* Confirms leadership by a round and waits until what was committed then is applied here. */
static int confirm_read(struct task *task, struct group *group, bool *ok, struct err *err)
{
    struct group_waiter waiter = {.task = task, .read_id = ++group->next_read_id};
    waiter.next = group->reads;
    group->reads = &waiter;
    group_wake_up(group);
    struct raft_event event = {.kind = RAFT_EV_READ, .read_id = waiter.read_id};
    group_step(group, &event);
    int rc = 0;
    while (!rc && !waiter.answered && !group->stopped)
        if (task_park(task, TASK_FOREVER) == PARK_CANCELED)
            rc = task_cancel_error(task, err);
    struct group_waiter **at = &group->reads;
    while (*at != &waiter)
        at = &(*at)->next;
    *at = waiter.next;
    while (!rc && waiter.ok && group->applied.index < waiter.index && !group->stopped)
        if (wait_queue_wait(task, &group->changed, TASK_FOREVER) == PARK_CANCELED)
            rc = task_cancel_error(task, err);
    *ok = waiter.ok;
    return rc;
}

int group_read_barrier(struct task *task, struct group *group, bool *ok, struct err *err)
{
    bool confirmed = true;
    int rc = 0;
    group->busy++;
    for (int attempt = 0; attempt < 3 && confirmed && !rc && !group_lease_ok(group); attempt++) {
        if (group->role != RAFT_LEADER) {
            group_wake_up(group); /* its leader may be gone unnoticed while the group was idle */
            break;
        }
        rc = confirm_read(task, group, &confirmed, err);
    }
    if (!rc)
        *ok = group_lease_ok(group);
    group_spawned_end(group);
    return rc;
}

/* Somebody with room shall lead, if there is one: else reads would end too. */
void group_resign_full(struct group *group)
{
    struct store *store = group->store;
    struct node_set others = group->role == RAFT_LEADER ? group_others(group) : NODE_SET_EMPTY;
    for (uint32_t node = 0; (node = node_set_next(others, node));) {
        if (store_node_alive(store, node) && !atomic_load(&store->peers[node].disk_full)) {
            group_resign(group);
            return;
        }
    }
}

int group_transfer(struct task *task, struct group *group, uint32_t to_node, bool *moved,
                   struct err *err)
{
    if (group->role != RAFT_LEADER) {
        *moved = false;
        return 0;
    }
    raft_term term = group->term;
    struct raft_event event = {.kind = RAFT_EV_TRANSFER,
                               .peer = store_replica_id(group->store, to_node)};
    group_step(group, &event);
    mono_ns until = env_mono_ns(group->store->env) + GROUP_TRANSFER_MS * UINT64_C(1000000) +
                    3 * group->flow.round_trip_us * 1000;
    int rc = 0;
    group->busy++;
    while (!rc && !group->stopped && !(group->term > term && group->leader_node)) {
        enum park_result woke = wait_queue_wait(task, &group->changed, until);
        if (woke == PARK_CANCELED)
            rc = task_cancel_error(task, err);
        else if (woke == PARK_TIMEOUT)
            break;
    }
    if (!rc)
        *moved = group->term > term && group->leader_node &&
                 group->leader_node != group->store->node;
    group_spawned_end(group);
    return rc;
}

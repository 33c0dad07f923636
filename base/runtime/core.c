#include "base/runtime/core.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/metric.h"
#include "base/runtime/core_int.h"
#include "base/runtime/log.h"
#include "base/runtime/stall.h"
#include "base/runtime/task_int.h"
#include "base/runtime/tenant.h"

enum {
    TURN_SWITCHES_MAX = 128,
    TURN_NS_MAX = 500 * 1000,
    SHORT_TURN_NS = 100 * 1000,
    CHARGE_BASE = 20, /* units a switch costs whatever the fiber did */
    STALL_LOG_NS = 1000 * 1000 * 1000,
    UNIT_NS = 100,
    TENANT_CLASS = TASK_CLASS_COUNT,
    KIND_TASK = 0,
    KIND_TIMER = 1,
};

#define STALL_NS_DEFAULT UINT64_C(10000000)

/* Cost of one unit in virtual time: the inverse of a class's share. */
static const uint64_t class_price[TENANT_CLASS + 1] = {[TASK_CONSENSUS] = 1,
                                                       [TASK_TXN] = 2,
                                                       [TASK_ANALYTICS] = 10,
                                                       [TASK_BACKGROUND] = 20,
                                                       [TENANT_CLASS] = 2};

struct core *core_create(struct runtime *runtime, uint32_t index)
{
    struct core *core = mem_zalloc_apart(sizeof *core);
    core->runtime = runtime;
    core->env = runtime->env;
    core->index = index;
    for (int c = 0; c < TASK_CLASS_COUNT; c++)
        list_init(&core->run_queue[c]);
    core->fair = fair_queue_create(runtime->core_count);
    list_init(&core->all_tasks);
    list_init(&core->stackless);
    list_init(&core->free_tasks);
    heap_init(&core->timers);
    core->defer_tail = &core->defer_head;
    core->metrics = index < runtime->core_count ? runtime->metrics->cores[index]
                                                : metric_shared(runtime->metrics);
    core->now = env_mono_ns(core->env);
    return core;
}

void core_destroy(struct core *core)
{
    for (struct list_node *n; (n = list_pop_front(&core->free_tasks));)
        free(container_of(n, struct task, run_link));
    tenant_destroy_all(core);
    fair_queue_destroy(core->fair);
    heap_done(&core->timers);
    free(core);
}

/* ---- run queues ---- */

/* Returns the task's class, or TENANT_CLASS if the fair queue decides when it runs. */
static int queue_of(const struct task *task)
{
    bool is_statement = task->cls == TASK_TXN || task->cls == TASK_ANALYTICS;
    return task->tenant && is_statement && !task->is_awaited ? TENANT_CLASS : task->cls;
}

static bool has_ready(const struct core *core, int cls)
{
    return cls == TENANT_CLASS ? !fair_queue_is_empty(core->fair)
                               : !list_is_empty(&core->run_queue[cls]);
}

static void enqueue(struct core *core, struct task *task, bool is_first)
{
    int cls = queue_of(task);
    if (core->class_vtime[cls] < core->vtime && !has_ready(core, cls))
        core->class_vtime[cls] = core->vtime; /* no credit for having slept */
    task->state = TASK_READY;
    task->ready_at_ns = core->ran_ns;
    if (cls == TENANT_CLASS)
        fair_queue_push(task, is_first);
    else if (is_first)
        list_push_front(&core->run_queue[cls], &task->run_link);
    else
        list_push_back(&core->run_queue[cls], &task->run_link);
    core->ready_count++;
}

static void dequeue(struct core *core, struct task *task)
{
    if (queue_of(task) == TENANT_CLASS)
        fair_queue_remove(task);
    else
        list_remove(&task->run_link);
    core->ready_count--;
}

void core_make_ready(struct core *core, struct task *task)
{
    task->turn_ns = 0;
    enqueue(core, task, core->shuffle && (prng_next(core->shuffle) & 3) == 0);
}

void core_mark_awaited(struct task *task)
{
    bool is_moved = task->state == TASK_READY && queue_of(task) == TENANT_CLASS;
    if (is_moved)
        dequeue(task->core, task);
    task->is_awaited = true;
    if (is_moved)
        core_make_ready(task->core, task);
}

/* While light sessions are active, the others get short slices, and the core polls between them. */
static bool has_short_slice(const struct core *core, const struct task *task)
{
    return task->band != FAIR_BAND_LIGHT && core->now < core->fair->short_slices_until;
}

/* Returns the next fiber to run, or NULL if the turn is over. */
static struct task *take_next(struct core *core, bool is_first)
{
    int best = -1;
    for (int c = 0; c <= TENANT_CLASS; c++)
        if (has_ready(core, c) && (best < 0 || core->class_vtime[c] < core->class_vtime[best]))
            best = c;
    if (best < 0)
        return NULL;
    struct task *task = best == TENANT_CLASS ? fair_queue_choose(core->fair)
                                             : container_of(list_first(&core->run_queue[best]),
                                                            struct task, run_link);
    if (!is_first && task->has_yielded && has_short_slice(core, task))
        return NULL;
    /* An analytical fiber uses its whole slice. Replies and messages do not wait for that. */
    if (task->cls == TASK_ANALYTICS && !is_first &&
        (core->defer_head || atomic_load_explicit(&core->inbox, memory_order_relaxed)))
        return NULL;
    core->vtime = core->class_vtime[best];
    dequeue(core, task);
    return task;
}

static void report_stall(struct core *core, struct task *task, uint64_t ns)
{
    core->stats.stalls++;
    if (ns > core->stats.stall_ns_max)
        core->stats.stall_ns_max = ns;
    metric_add(core->metrics, METRIC_core_stalls, 1);
    /* On an overcommitted machine every preemption looks like a stall: one line a second will do.
     */
    if (core->stall_logged && core->now - core->stall_logged < STALL_LOG_NS)
        return;
    core->stall_logged = core->now;
    log_event(core->env->log, LOG_WARN, "core_stall", LOG_TEXT("fiber", task->name),
              LOG_U64("class", task->cls), LOG_U64("held_us", ns / 1000),
              LOG_U64("stalls", core->stats.stalls));
}

/* One for the process. */
struct stall_limits {
    _Atomic uint64_t log_ns, abort_ns;
};

static struct stall_limits *stall_limits(void)
{
    static struct stall_limits limits = {.log_ns = STALL_NS_DEFAULT};
    return &limits;
}

void stall_limits_set(uint64_t log_ns, uint64_t abort_ns)
{
    atomic_store(&stall_limits()->log_ns, log_ns ? log_ns : STALL_NS_DEFAULT);
    atomic_store(&stall_limits()->abort_ns, abort_ns);
}

uint64_t stall_log_ns(void)
{
    return atomic_load_explicit(&stall_limits()->log_ns, memory_order_relaxed);
}

uint64_t stall_abort_ns(void)
{
    return atomic_load_explicit(&stall_limits()->abort_ns, memory_order_relaxed);
}

/* Tells the watchdog that something else runs from now on. */
static void watch(struct core *core, mono_ns since)
{
    atomic_store_explicit(&core->running_since, since, memory_order_relaxed);
}

static void retry_stackless(struct core *core)
{
    struct list_node *node = list_pop_front(&core->stackless);
    if (node)
        core_make_ready(core, container_of(node, struct task, run_link));
}

/* A fiber whose slice was shortened keeps its place for the rest of a full slice, so that fibers do
 * not evict each other from the CPU caches more often. */
static void requeue(struct core *core, struct task *task, uint64_t ran_ns)
{
    ran_ns = ran_ns > FAIR_SHORT_SLICE_NS ? ran_ns : FAIR_SHORT_SLICE_NS;
    if (core->slice_ns < FAIR_SLICE_NS && task->turn_ns + ran_ns < FAIR_SLICE_NS) {
        task->turn_ns += (uint32_t)ran_ns;
        enqueue(core, task, true);
    } else {
        core_make_ready(core, task);
    }
}

/* Work units are estimates, and statements that report far too few would starve the lower classes.
 * Only a part of the measured time counts, because the operating system may have taken the CPU
 * away. At the price of a lower class, even that part would cause a long pause. */
static void charge_class(struct core *core, int cls, uint64_t units, uint64_t held_ns)
{
    enum { HELD_NS_MAX = 40 * 1000 * 1000, HELD_NS_PER_UNIT = 4 * UNIT_NS };
    uint64_t units_min = (held_ns < HELD_NS_MAX ? held_ns : HELD_NS_MAX) / HELD_NS_PER_UNIT;
    bool runs_statements = cls == TASK_TXN || cls == TENANT_CLASS;
    if (runs_statements && units < units_min)
        units = units_min;
    core->class_vtime[cls] += units * class_price[cls];
}

static void run_one(struct core *core, struct task *task)
{
    if (!task->stack && !task_get_stack(task)) {
        list_push_back(&core->stackless, &task->run_link);
        return;
    }
    mono_ns start = core->now;
    int cls = queue_of(task);
    if (task->slice_left <= 0)
        task->slice_left = TASK_SLICE_UNITS;
    core->slice_ns = has_short_slice(core, task) ? FAIR_SHORT_SLICE_NS : FAIR_SLICE_NS;
    if (task->slice_left > (int32_t)(core->slice_ns / UNIT_NS))
        task->slice_left = (int32_t)(core->slice_ns / UNIT_NS);
    int32_t slice = task->slice_left;
    watch(core, start);
    task->resumed = start;
    task_switch_to(core, task);
    core->now = env_mono_ns(core->env);
    uint64_t units = CHARGE_BASE + (uint64_t)(slice - task->slice_left);
    uint64_t held = core->now - start;
    charge_class(core, cls, units, held);
    task->ran_ns += held;
    /* A short fiber can yield once, because it starts with the rest of an earlier slice. */
    if (task->cls == TASK_ANALYTICS || (task->has_yielded && task->state == TASK_READY))
        core_load_note_long_work(&core->load, core->now);
    task->has_yielded = task->state == TASK_READY;
    uint64_t ran_ns = held ? held : units * UNIT_NS; /* A simulated clock stands still. */
    if (task->tenant) {
        task->tenant->cpu_wait_ns += core->ran_ns - task->ready_at_ns;
        fair_queue_charge(core->fair, task, ran_ns, core->now);
    }
    core->ran_ns += ran_ns;
    if (task->has_yielded)
        requeue(core, task, ran_ns);
    uint64_t allowed = core->runtime->config.stall_ns;
    if (__builtin_expect(held > (allowed ? allowed : stall_log_ns()), 0))
        report_stall(core, task, held);
    if (task->state == TASK_ENDED) {
        task_release(task);
        retry_stackless(core);
    }
}

static void run_ready(struct core *core)
{
    bool is_short = core->now < core->fair->short_turns_until;
    mono_ns end = core->now + (is_short ? SHORT_TURN_NS : TURN_NS_MAX);
    if (idle_flush_is_pending(&core->flush))
        end = idle_flush_deadline(&core->flush, end);
    for (int n = 0; n < TURN_SWITCHES_MAX && (n == 0 || core->now < end); n++) {
        struct task *task = take_next(core, n == 0);
        if (!task)
            return;
        bool may_run_long = task->has_yielded || task->cls >= TASK_ANALYTICS;
        if (core->wakes.count && (may_run_long || core->now >= core->wakes.due_at))
            wake_relay_flush(core);
        run_one(core, task);
    }
}

/* ---- messages ---- */

void core_push(struct core *core, struct core_msg *msg, core_msg_fn *fn)
{
    msg->fn = fn;
    struct core_msg *head = atomic_load_explicit(&core->inbox, memory_order_relaxed);
    do {
        msg->next = head;
    } while (!atomic_compare_exchange_weak(&core->inbox, &head, msg));
}

void core_post(struct core *core, struct core_msg *msg, core_msg_fn *fn)
{
    core_push(core, msg, fn);
    /* Sequential consistency pairs this load with core_prepare_sleep. */
    if (atomic_load(&core->sleeping))
        wake_relay_wake(core);
}

static void take_messages(struct core *core)
{
    if (!atomic_load_explicit(&core->inbox, memory_order_relaxed))
        return;
    core_woke(core);
    struct core_msg *msg = atomic_exchange(&core->inbox, NULL);
    struct core_msg *in_order = NULL;
    while (msg) {
        struct core_msg *next = msg->next;
        msg->next = in_order;
        in_order = msg;
        msg = next;
    }
    uint64_t n = 0;
    while (in_order) {
        struct core_msg *next = in_order->next;
        in_order->fn(core, in_order);
        in_order = next;
        n++;
    }
    core->stats.messages += n;
    metric_add(core->metrics, METRIC_core_messages, (int64_t)n);
}

struct call_msg {
    struct core_msg msg;
    task_fn *fn;
    void *arg;
    struct task *caller;
    enum task_class cls;
    bool done;
    uint32_t round_trips;
    struct task_tag tag;
    struct task *callee; /* the target core's; NULL: not begun, or fn returned */
};

static void finish_call(struct core *core, struct core_msg *msg)
{
    (void)core;
    struct call_msg *call = container_of(msg, struct call_msg, msg);
    call->done = true;
    call->caller->round_trips += call->round_trips;
    if (call->tag.recent_ns > call->caller->tag.recent_ns)
        call->caller->tag.recent_ns = call->tag.recent_ns;
    task_wake(call->caller);
}

static void run_call(struct task *task, void *arg)
{
    struct call_msg *call = arg;
    call->fn(task, call->arg);
    call->round_trips = task->round_trips;
    call->tag = task->tag;
    call->callee = NULL;
    core_post(call->caller->core, &call->msg, finish_call);
}

static void start_call(struct core *core, struct core_msg *msg)
{
    struct call_msg *call = container_of(msg, struct call_msg, msg);
    call->callee = task_spawn_tagged(core, call->cls, "core_call", run_call, call, call->tag);
    call->callee->root = call->caller->root;
}

void core_call(struct task *task, struct core *target, enum task_class cls, task_fn *fn, void *arg)
{
    if (task->core == target) {
        fn(task, arg);
        return;
    }
    struct call_msg call = {.fn = fn, .arg = arg, .caller = task, .cls = cls, .tag = task->tag};
    core_post(target, &call.msg, start_call);
    while (!call.done)
        task_park_always(task);
}

/* Goes to the callee's core and back, so that the caller knows when nobody reads `call` any more.
 */
struct call_cancel {
    struct core_msg msg;
    struct call_msg *call;
    enum err_code code;
    const char *message;
    bool back;
};

static void take_cancel_back(struct core *core, struct core_msg *msg)
{
    (void)core;
    struct call_cancel *cancel = container_of(msg, struct call_cancel, msg);
    cancel->back = true;
    task_wake(cancel->call->caller);
}

static void cancel_callee(struct core *core, struct core_msg *msg)
{
    (void)core;
    struct call_cancel *cancel = container_of(msg, struct call_cancel, msg);
    struct call_msg *call = cancel->call;
    if (call->callee)
        task_cancel(call->callee, cancel->code, cancel->message);
    core_post(call->caller->core, &cancel->msg, take_cancel_back);
}

void core_call_cancelable(struct task *task, struct core *target, enum task_class cls, task_fn *fn,
                          void *arg)
{
    if (task->core == target) {
        fn(task, arg);
        return;
    }
    struct call_msg call = {.fn = fn, .arg = arg, .caller = task, .cls = cls, .tag = task->tag};
    core_post(target, &call.msg, start_call);
    while (!call.done && task_park(task, TASK_FOREVER) != PARK_CANCELED)
        ;
    if (call.done)
        return;
    struct err err;
    struct call_cancel cancel = {.call = &call, .code = task_cancel_error(task, &err)};
    cancel.message = task->cancel_code ? task->cancel_message : task->deadline_message;
    core_post(target, &cancel.msg, cancel_callee);
    while (!call.done || !cancel.back)
        task_park_always(task);
}

/* ---- timers and defers ---- */

void core_timer_init(struct core_timer *timer, core_timer_fn *fn)
{
    *timer = (struct core_timer){.node.kind = KIND_TIMER, .fn = fn};
}

void core_timer_start(struct core *core, struct core_timer *timer, mono_ns at)
{
    heap_remove(&core->timers, &timer->node);
    heap_insert(&core->timers, &timer->node, at);
}

void core_timer_stop(struct core *core, struct core_timer *timer)
{
    heap_remove(&core->timers, &timer->node);
}

static void fire_timers(struct core *core)
{
    for (;;) {
        struct heap_node *node = heap_min(&core->timers);
        if (!node || node->key > core->now)
            return;
        heap_remove(&core->timers, node);
        if (node->kind == KIND_TIMER) {
            struct core_timer *timer = container_of(node, struct core_timer, node);
            timer->fn(core, timer);
            continue;
        }
        struct task *task = container_of(node, struct task, timer);
        task->timed_out = true;
        if (task->state == TASK_PARKED)
            core_make_ready(core, task);
    }
}

void core_defer(struct core *core, struct core_defer *defer, core_defer_fn *fn)
{
    if (defer->queued)
        return;
    defer->queued = true;
    defer->fn = fn;
    defer->next = NULL;
    *core->defer_tail = defer;
    core->defer_tail = &defer->next;
}

static void run_defers(struct core *core)
{
    while (core->defer_head) {
        struct core_defer *defer = core->defer_head;
        core->defer_head = NULL;
        core->defer_tail = &core->defer_head;
        while (defer) {
            struct core_defer *next = defer->next;
            defer->queued = false;
            defer->fn(core, defer);
            defer = next;
        }
    }
}

/* ---- turns ---- */

static void flush_held_output(struct core *core, bool has_worked)
{
    bool is_idle = !has_worked && !core->ready_count;
    idle_flush_run(core, is_idle || !idle_flush_is_wanted(core));
    run_defers(core); /* A failed write breaks its connection, which can defer more work. */
}

bool core_turn(struct core *core)
{
    struct stack_thread *t = stack_thread();
    struct core *before = t->core;
    t->core = core;
    core->now = core->turn_start = env_mono_ns(core->env);
    core->stats.turns++;
    uint64_t switches = core->stats.switches, messages = core->stats.messages;
    watch(core, core->now);
    core->wakes.is_collecting = wake_relay_is_wanted(core);
    take_messages(core);
    core_load_begin_turn(&core->load, core->stats.spawned, core->now);
    fire_timers(core);
    run_ready(core);
    watch(core, core->now);
    run_defers(core);
    core->wakes.is_collecting = false;
    if (core->wakes.count)
        wake_relay_flush(core);
    if (idle_flush_is_pending(&core->flush))
        flush_held_output(core,
                          core->stats.switches != switches || core->stats.messages != messages);
    core_load_end_turn(&core->load, core->stats.spawned, idle_flush_is_pending(&core->flush));
    watch(core, 0);
    metric_add(core->metrics, METRIC_core_turns, 1);
    metric_add(core->metrics, METRIC_core_switches, (int64_t)(core->stats.switches - switches));
    metric_set(core->metrics, METRIC_core_tasks, core->stats.tasks_live);
    if (core->stats.switches != switches) {
        core->stats.busy_ns += core->now - core->turn_start;
        metric_observe(core->metrics, METRIC_core_turn_us, (core->now - core->turn_start) / 1000);
    }
    t->core = before;
    return core->ready_count > 0 || idle_flush_is_pending(&core->flush) ||
           atomic_load_explicit(&core->inbox, memory_order_relaxed) != NULL;
}

mono_ns core_next_deadline(const struct core *core)
{
    const struct heap_node *node = heap_min(&core->timers);
    return node ? node->key : TASK_FOREVER;
}

bool core_prepare_sleep(struct core *core)
{
    atomic_store(&core->sleeping, true);
    if (atomic_load(&core->inbox)) {
        atomic_store(&core->sleeping, false);
        return false;
    }
    return true;
}

void core_woke(struct core *core)
{
    if (atomic_load_explicit(&core->sleeping, memory_order_relaxed))
        atomic_store(&core->sleeping, false);
}

/* ---- the end ---- */

static void wake_others(struct core *core)
{
    struct runtime *rt = core->runtime;
    for (uint32_t i = 0; i < rt->core_count; i++)
        if (rt->cores[i] != core)
            core->env->ops->core_wake(core->env, rt->cores[i]);
}

/* One look at all cores: false if one has fibers or messages. Adds up their activity counts. */
static bool look_idle(struct runtime *rt, uint64_t *activity)
{
    *activity = 0;
    for (uint32_t i = 0; i < rt->core_count; i++) {
        struct core *c = rt->cores[i];
        if (atomic_load(&c->inbox) || !atomic_load(&c->idle))
            return false;
        *activity += atomic_load(&c->activity);
    }
    return true;
}

/* Termination detection in two looks: a message in flight between two looks raises the receiver's
 * activity count. */
bool core_should_end(struct core *core)
{
    struct runtime *rt = core->runtime;
    if (!atomic_load_explicit(&rt->stopping, memory_order_acquire))
        return false;
    bool idle = core->stats.tasks_live == 0 && !atomic_load(&core->inbox) &&
                !idle_flush_is_pending(&core->flush);
    if (!idle) {
        if (atomic_load(&core->idle)) {
            atomic_fetch_add(&core->activity, 1);
            atomic_store(&core->idle, false);
        }
        return false;
    }
    if (!atomic_load(&core->idle)) {
        atomic_fetch_add(&core->activity, 1);
        atomic_store(&core->idle, true);
        wake_others(core);
    }
    uint64_t first, second;
    return look_idle(rt, &first) && look_idle(rt, &second) && first == second;
}

/* ---- runtime ---- */

static void free_runtime(struct runtime *rt)
{
    for (uint32_t i = 0; i < rt->core_count; i++)
        if (rt->cores[i])
            core_destroy(rt->cores[i]);
    tenant_registry_destroy(rt->tenants);
    metrics_destroy(rt->metrics);
    free(rt->cores);
    free(rt);
}

void runtime_abandon(struct runtime *rt)
{
    free_runtime(rt);
}

struct main_msg {
    struct core_msg msg;
    task_fn *fn;
    void *arg;
};

static void start_main(struct core *core, struct core_msg *msg)
{
    struct main_msg *m = container_of(msg, struct main_msg, msg);
    task_spawn(core, TASK_TXN, "main", m->fn, m->arg);
    free(m);
}

static void stop_started(struct runtime *rt, uint32_t started)
{
    for (uint32_t i = started; i < rt->core_count; i++)
        core_destroy(rt->cores[i]);
    rt->core_count = started;
    runtime_stop(rt);
    runtime_join(rt);
}

int runtime_start(struct env *env, const struct runtime_config *config, task_fn *main_fn, void *arg,
                  struct runtime **out, struct err *err)
{
    struct runtime *rt = mem_zalloc_apart(sizeof *rt);
    rt->env = env;
    rt->config = *config;
    if (!config->core_count)
        rt->config.core_count = env_cpu_count(env);
    rt->serving_count = rt->config.core_count - (!config->core_count && rt->config.core_count > 1);
    if (!rt->config.stack_depth_max_bytes)
        rt->config.stack_depth_max_bytes = STACK_DEPTH_DEFAULT_BYTES;
    rt->core_count = rt->config.core_count;
    rt->cores = mem_zalloc_apart(rt->core_count * sizeof *rt->cores);
    rt->tenants = tenant_registry_create();
    rt->metrics = metrics_create(rt->core_count);
    for (uint32_t i = 0; i < rt->core_count; i++)
        rt->cores[i] = core_create(rt, i);
    for (uint32_t i = 0; i < rt->core_count; i++) {
        int rc = env->ops->core_start(env, rt->cores[i], err);
        if (rc) {
            /* Those that run have no fibers yet: they end at once. */
            stop_started(rt, i);
            return rc;
        }
    }
    struct main_msg *m = mem_zalloc_apart(sizeof *m);
    m->fn = main_fn;
    m->arg = arg;
    core_post(rt->cores[0], &m->msg, start_main);
    *out = rt;
    return 0;
}

void runtime_stop(struct runtime *rt)
{
    atomic_store(&rt->stopping, true);
    for (uint32_t i = 0; i < rt->core_count; i++)
        rt->env->ops->core_wake(rt->env, rt->cores[i]);
}

void runtime_join(struct runtime *rt)
{
    for (uint32_t i = 0; i < rt->core_count; i++)
        rt->env->ops->core_join(rt->env, rt->cores[i]);
    /* Only now: a core that ends late still wakes the others. */
    for (uint32_t i = 0; i < rt->core_count; i++)
        rt->env->ops->core_free(rt->env, rt->cores[i]);
    free_runtime(rt);
}

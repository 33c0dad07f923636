/* fair_queue.c: hierarchical start-time fair queuing of fibers. */
#include "base/runtime/fair_queue.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/tenant.h"

enum {
    US = 1000,
    MS = 1000 * US,
    /* A fiber leaves each band when its recent CPU time reaches this. */
    LIGHT_NS = 400 * US,
    SHORT_NS = 8 * MS,
    MEDIUM_NS = 100 * MS,
    /* A client is idle between its requests. The credit lets it make up for that time. */
    CREDIT_NS = 2 * MS,
    /* A longer run usually means that the operating system has taken the CPU away. */
    CHARGE_NS_MAX = 10 * MS,
    REPORT_NS = 2 * MS,
    SHORT_SLICES_NS = 2 * MS,
    /* At the highest price, a virtual time overflows after 18 years of run time. */
    PRICE_SHIFT = 16,
    PRICE_OF_WEIGHT_1 = 4 << PRICE_SHIFT,
    SPREAD_MAX = 8,
};

static const uint32_t band_weights[FAIR_BAND_COUNT] = {[FAIR_BAND_LIGHT] = 10,
                                                       [FAIR_BAND_SHORT] = 5,
                                                       [FAIR_BAND_MEDIUM] = 3,
                                                       [FAIR_BAND_LONG] = 2,
                                                       [FAIR_BAND_LOCKING] = 5};

static void init_node(struct fair_node *node, struct fair_node *parent, uint32_t weight)
{
    *node = (struct fair_node){.parent = parent, .price = PRICE_OF_WEIGHT_1 / weight};
    heap_init(&node->children);
    list_init(&node->tasks);
}

struct fair_queue *fair_queue_create(uint32_t core_count)
{
    struct fair_queue *queue = mem_zalloc_apart(sizeof *queue);
    queue->core_count = core_count;
    init_node(&queue->root, NULL, 1);
    intmap_init(&queue->tenants);
    return queue;
}

void fair_queue_destroy(struct fair_queue *queue)
{
    heap_done(&queue->root.children);
    intmap_done(&queue->tenants);
    free(queue);
}

void fair_share_init(struct fair_share *share, struct fair_node *parent,
                     _Atomic uint64_t *node_cpu_ns)
{
    *share = (struct fair_share){.weight = TENANT_WEIGHT_DEFAULT, .spread = 1};
    share->node_cpu_ns = node_cpu_ns;
    share->seen_node_cpu_ns = *node_cpu_ns;
    init_node(&share->node, parent, share->weight);
    for (int band = 0; band < FAIR_BAND_COUNT; band++)
        init_node(&share->bands[band], &share->node, band_weights[band]);
}

void fair_share_done(struct fair_share *share)
{
    heap_done(&share->node.children);
}

void fair_share_set_weight(struct fair_share *share, uint32_t weight)
{
    share->weight = weight;
    share->node.price = (uint64_t)(PRICE_OF_WEIGHT_1 * share->spread / weight);
}

static uint64_t to_vtime(const struct fair_node *node, uint64_t ns)
{
    return ns * node->price >> PRICE_SHIFT;
}

static enum fair_band choose_band(const struct task *task)
{
    uint32_t recent_ns = task->tag.recent_ns;
    if (recent_ns < SHORT_NS)
        return recent_ns < LIGHT_NS && task->cls == TASK_TXN ? FAIR_BAND_LIGHT : FAIR_BAND_SHORT;
    if (task->tag.holds_locks)
        return FAIR_BAND_LOCKING;
    return recent_ns < MEDIUM_NS ? FAIR_BAND_MEDIUM : FAIR_BAND_LONG;
}

void fair_queue_push(struct task *task, bool is_first)
{
    task->band = (uint8_t)choose_band(task);
    struct fair_node *node = &task->tenant->share.bands[task->band];
    if (is_first)
        list_push_front(&node->tasks, &task->run_link);
    else
        list_push_back(&node->tasks, &task->run_link);
    for (; node->parent && !heap_node_is_in(&node->link); node = node->parent) {
        uint64_t credit = to_vtime(node, CREDIT_NS);
        if (node->vtime + credit < node->parent->child_vtime)
            node->vtime = node->parent->child_vtime - credit;
        heap_insert(&node->parent->children, &node->link, node->vtime);
    }
}

struct task *fair_queue_choose(struct fair_queue *queue)
{
    struct fair_node *node = &queue->root;
    while (node->children.count) {
        struct fair_node *child = container_of(heap_min(&node->children), struct fair_node, link);
        if (child->vtime > node->child_vtime)
            node->child_vtime = child->vtime;
        node = child;
    }
    return container_of(list_first(&node->tasks), struct task, run_link);
}

void fair_queue_remove(struct task *task)
{
    struct fair_node *node = &task->tenant->share.bands[task->band];
    list_remove(&task->run_link);
    for (; node->parent && !node->children.count && list_is_empty(&node->tasks);
         node = node->parent)
        heap_remove(&node->parent->children, &node->link);
}

static void advance(struct fair_node *node, uint64_t ns)
{
    struct heap *siblings = &node->parent->children;
    /* Only a fiber that runs outside the tree can find its node ahead of the others. Charging it
     * further would build up a debt, during which the tenant's statements could not run. */
    if (node->vtime > node->parent->child_vtime)
        return;
    node->vtime += to_vtime(node, ns);
    if (!heap_node_is_in(&node->link) || siblings->count == 1) {
        node->link.key = node->vtime;
        return;
    }
    heap_remove(siblings, &node->link);
    heap_insert(siblings, &node->link, node->vtime);
}

/* Divides a weight among the cores in proportion to where it is used, so that using more cores does
 * not multiply a share. A small part is divided evenly, because sessions cannot leave their core.
 */
static void report_usage(const struct fair_queue *queue, struct fair_share *share)
{
    const double even_part = 0.125, smoothing = 0.125;
    uint64_t own_ns = share->cpu_ns - share->reported_ns;
    uint64_t node_ns = atomic_fetch_add(share->node_cpu_ns, own_ns) + own_ns;
    double own_part = (double)own_ns / (double)(node_ns - share->seen_node_cpu_ns);
    double spread = 1 / ((own_part * (1 - even_part)) + (even_part / queue->core_count));
    share->reported_ns = share->cpu_ns;
    share->seen_node_cpu_ns = node_ns;
    share->spread += ((spread < SPREAD_MAX ? spread : SPREAD_MAX) - share->spread) * smoothing;
    fair_share_set_weight(share, share->weight);
}

/* Returns true if the node has run out of work with credit left, while others still have work. */
static bool is_left_behind(const struct fair_node *node)
{
    return node->parent->children.count && !heap_node_is_in(&node->link) &&
           node->vtime + to_vtime(node, CREDIT_NS / 2) < node->parent->child_vtime;
}

void fair_queue_charge(struct fair_queue *queue, struct task *task, uint64_t ran_ns, mono_ns now)
{
    uint32_t charged_ns = ran_ns < CHARGE_NS_MAX ? (uint32_t)ran_ns : CHARGE_NS_MAX;
    advance(&task->tenant->share.bands[task->band], charged_ns);
    for (struct tenant *tenant = task->tenant; tenant; tenant = tenant->database) {
        struct fair_share *share = &tenant->share;
        advance(&share->node, charged_ns);
        if (is_left_behind(&share->node) && OPTIMIZATION(short_slices))
            queue->short_turns_until = now + SHORT_SLICES_NS;
        share->cpu_ns += ran_ns;
        if (share->cpu_ns - share->reported_ns >= REPORT_NS) {
            tenant_refresh(tenant);
            report_usage(queue, share);
        }
    }
    if (task->tag.recent_ns < MEDIUM_NS)
        task->tag.recent_ns += charged_ns;
    if (task->band == FAIR_BAND_LIGHT && !task->has_yielded && OPTIMIZATION(short_slices))
        queue->short_slices_until = now + SHORT_SLICES_NS;
}

uint32_t fair_queue_decay(uint64_t recent_ns)
{
    return recent_ns / 2 < SHORT_NS ? (uint32_t)(recent_ns / 2) : SHORT_NS;
}

struct task_tag fair_queue_round(struct task_tag tag)
{
    if (tag.recent_ns < SHORT_NS)
        tag.recent_ns = tag.recent_ns < LIGHT_NS ? 0 : LIGHT_NS;
    else
        tag.recent_ns = tag.recent_ns < MEDIUM_NS ? SHORT_NS : MEDIUM_NS;
    return tag;
}

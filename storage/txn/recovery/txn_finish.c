/* What happens behind a decided commit: every group is told, the record goes, then the markers.
 *
 * One queue per core and group; a fiber runs while there is something in it and puts all that
 * waits into one entry, so under load resolving costs a small share of an entry a transaction.
 * Dropping markers alone is never urgent and waits for company. An aborted transaction keeps
 * record, markers and forbids: a prepare may still be on its way; they expire by age.
 *
 * A resolve is not urgent either if its leader has been sent a notice. It then only confirms that
 * the notice has taken effect (transactions.md, C9).
 *
 * The same way go locks that were kept in the log (txn_keep.c).
 */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "storage/txn/recovery/commit_notice.h"
#include "storage/txn/recovery/txn_recovery.h"
#include "storage/txn/route/txn_route.h"

enum { FINISH_LAZY_MS = 200 };

struct finish_txn {
    struct txn_decided d;
    uint32_t open; /* items not yet done of the present step */
    uint32_t groups[];
};

struct finish_item {
    struct list_node link;
    struct finish_txn *txn;
    uint8_t what; /* enum txn_finish_what */
    bool is_urgent; /* Others may be waiting for it. */
};

struct finisher {
    struct finisher *next;
    struct kv_core *core;
    uint32_t group;
    uint32_t running;     /* The number of its fibers. */
    bool has_collector;   /* One of them has not taken its items yet. */
    uint32_t n_urgent;    /* resolves waiting */
    struct task *lingers; /* its fiber, while that waits for more to come */
    struct list items;
    uint32_t n_items;
    node_id notified; /* The leader at the time of the oldest notice among the items, or 0. */
};

static void run_finisher(struct task *task, void *arg);

static struct finisher *need_finisher(struct kv_core *core, uint32_t group)
{
    for (struct finisher *f = core->finishers; f; f = f->next)
        if (f->group == group)
            return f;
    struct finisher *f = mem_zalloc(1, sizeof *f);
    f->core = core;
    f->group = group;
    list_init(&f->items);
    f->next = core->finishers;
    core->finishers = f;
    return f;
}

static bool is_due(const struct finisher *f)
{
    return f->n_urgent || f->n_items >= OPTIMIZATION(resolves_per_entry);
}

static node_id find_leader(const struct finisher *f)
{
    struct store_route route;
    return store_route(f->core->kv->store, f->group, &route) ? route.leader_node : 0;
}

/* A leader loses its last notices with the leadership, and its successor finds the rows locked. */
static bool may_linger(const struct finisher *f)
{
    return !is_due(f) && (!f->notified || f->notified == find_leader(f));
}

static struct txn_finish describe(const struct finisher *f, const struct finish_item *item)
{
    const struct txn_decided *d = &item->txn->d;
    return (struct txn_finish){.what = item->what,
                               .outcome = d->outcome,
                               .at_anchor = f->group == d->anchor_group,
                               .txn = d->txn,
                               .session = d->session,
                               .epoch = d->epoch,
                               .anchor_group = d->anchor_group,
                               .ts = d->ts};
}

static bool announce(struct finisher *f, const struct finish_item *item)
{
    struct txn_finish resolve = describe(f, item);
    if (!f->notified)
        f->notified = find_leader(f);
    return item->txn->d.may_announce && commit_notice_send(f->core, f->group, &resolve);
}

static void add_item(struct kv_core *core, uint32_t group, struct finish_txn *txn, uint8_t what)
{
    assert(group && group <= TXN_GROUP_ID_MAX);
    struct finisher *f = need_finisher(core, group);
    struct finish_item *item = mem_zalloc(1, sizeof *item);
    item->txn = txn;
    item->what = what;
    list_push_back(&f->items, &item->link);
    item->is_urgent = what == TXN_DROP_KEPT || (what == TXN_RESOLVE && !announce(f, item));
    f->n_urgent += item->is_urgent;
    f->n_items++;
    if (is_due(f) && f->lingers)
        task_wake(f->lingers);
    if (!f->has_collector &&
        f->running < (is_due(f) ? OPTIMIZATION(concurrent_resolve_entries) : 1)) {
        f->running++;
        f->has_collector = true;
        txn_background(core->kv, core->core, "kv_finish", run_finisher, f);
    }
}

static void add_step(struct kv_core *core, struct finish_txn *txn, uint8_t what)
{
    assert(!txn->open && txn->d.n_groups); /* each step begins when the last is done everywhere */
    txn->open = txn->d.n_groups;
    for (uint32_t i = 0; i < txn->d.n_groups; i++)
        add_item(core, txn->groups[i], txn, what);
}

static bool is_own(const struct kv_core *core, const struct kv_txn_id *id)
{
    return id->gateway == core->kv->self && id->boot_epoch == core->kv->boot_epoch;
}

const struct txn_decided *txn_finish_find(const struct kv_core *core, const struct kv_txn_id *id)
{
    return is_own(core, id) ? intmap_get(&core->resolving, id->number) : NULL;
}

static void end_resolving(struct kv_core *core, const struct finish_txn *txn)
{
    if (txn_finish_find(core, &txn->d.txn) == &txn->d)
        intmap_remove(&core->resolving, txn->d.txn.number);
}

void txn_finish_start(struct kv_core *core, const struct txn_decided *decided,
                      const uint32_t *groups)
{
    struct finish_txn *txn = mem_zalloc(1, sizeof *txn + decided->n_groups * sizeof *groups);
    assert(decided->outcome == TXN_COMMITTED ? decided->ts : decided->outcome == TXN_ABORTED);
    txn->d = *decided;
    memcpy(txn->groups, groups, decided->n_groups * sizeof *groups);
    if (is_own(core, &decided->txn) && !txn_finish_find(core, &decided->txn))
        intmap_put(&core->resolving, decided->txn.number, &txn->d);
    add_step(core, txn, TXN_RESOLVE);
}

void txn_drop_kept(struct kv_core *core, const struct kv_txn_id *id, uint32_t group)
{
    struct finish_txn *txn = mem_zalloc(1, sizeof *txn);
    txn->d.txn = *id;
    txn->open = 1;
    add_item(core, group, txn, TXN_DROP_KEPT);
}

/* The group has it in its log: on to the next step when all have. */
static void finish_item_done(struct kv_core *core, struct finish_item *item)
{
    struct finish_txn *txn = item->txn;
    uint8_t what = item->what;
    free(item);
    assert(txn->open);
    if (--txn->open)
        return;
    if (what == TXN_RESOLVE)
        end_resolving(core, txn);
    bool drops = txn->d.all && txn->d.outcome == TXN_COMMITTED;
    if (drops && what == TXN_RESOLVE) {
        txn->open = 1;
        add_item(core, txn->d.anchor_group, txn, TXN_DROP_RECORD);
    } else if (drops && what == TXN_DROP_RECORD) {
        add_step(core, txn, TXN_DROP_MARKER);
    } else {
        free(txn);
    }
}

static void put_items(struct finisher *f, struct list *taken, struct buf *command)
{
    uint32_t n = 0;
    struct list_node *node;
    txn_command_begin(command, &(struct txn_command){.kind = TXN_FINISH}, NULL);
    while (n < (uint32_t)OPTIMIZATION(resolves_per_entry) && (node = list_pop_front(&f->items))) {
        struct finish_item *item = container_of(node, struct finish_item, link);
        struct txn_finish finish = describe(f, item);
        list_push_back(taken, node);
        assert(f->n_urgent >= item->is_urgent);
        f->n_urgent -= item->is_urgent;
        f->n_items--;
        txn_finish_put_compact(command, &finish);
        n++;
    }
    if (!f->n_items)
        f->notified = 0;
    txn_command_set_items(command, n);
}

static void drop_items(struct finisher *f, struct list *items)
{
    struct list_node *node;
    while ((node = list_pop_front(items))) {
        struct finish_item *item = container_of(node, struct finish_item, link);
        assert(item->txn->open);
        if (!--item->txn->open) {
            end_resolving(f->core, item->txn);
            free(item->txn);
        }
        free(item);
    }
}

static void run_finisher(struct task *task, void *arg)
{
    struct finisher *f = arg;
    struct kv *kv = f->core->kv;
    struct err err;
    f->has_collector = false;
    while (!f->has_collector && !list_is_empty(&f->items) && !atomic_load(&kv->stopping)) {
        struct list taken;
        struct buf command = {0};
        struct txn_answer answer;
        uint8_t status = TXN_BUSY;
        f->has_collector = true;
        f->lingers = task;
        for (uint32_t ms = 0; may_linger(f) && ms < FINISH_LAZY_MS && !atomic_load(&kv->stopping);
             ms += 10)
            task_park(task, env_mono_ns(kv->env) + 10 * TXN_MS);
        f->lingers = NULL;
        f->has_collector = false;
        list_init(&taken);
        put_items(f, &taken, &command);
        while (status != TXN_OK && !atomic_load(&kv->stopping)) {
            if (txn_send_command(task, kv, f->group, &command, 0, &answer, &status, &err)) {
                status = TXN_BUSY;
                (void)!task_sleep(task, 100 * TXN_MS, &err);
            }
        }
        buf_done(&command);
        struct list_node *node;
        while (status == TXN_OK && (node = list_pop_front(&taken)))
            finish_item_done(f->core, container_of(node, struct finish_item, link));
        drop_items(f, &taken);
    }
    f->running--;
    txn_background_done(kv);
}

void txn_finishers_stop(struct kv_core *core)
{
    while (core->finishers) {
        struct finisher *f = core->finishers;
        assert(!f->running);
        core->finishers = f->next;
        drop_items(f, &f->items);
        free(f);
    }
}

/* txn_range_finish.c: completes a group's outgoing move, whoever began it (ranges.md, N6 to N9). */
#include "storage/lsm/lsm_spans.h"
#include "storage/txn/group/serial_move.h"
#include "storage/txn/leader/txn_range_move.h"
#include "storage/txn/recovery/read_report.h"
#include "storage/txn/route/range_request.h"

#define PAUSE_NS_MAX (128 * TXN_MS)
/* After this time, the replicas of the target that lag must fetch the rows from another node. */
#define STRAGGLER_NS (5000 * TXN_MS)

struct mover {
    struct txn_group *g;
    struct txn_move name;   /* The move without its trees. */
    raft_index adopt_index; /* The target's entry, or 0 if this fiber has not seen it. */
    mono_ns adopted_ns;
};

/* Only a snapshot from before a replacement can ask for it (L2, L13). */
static void put_replaced_rows(struct buf *out, struct txn_group *g)
{
    hlc_time oldest_read = read_report_find_oldest(g->kv);
    for (uint32_t t = 0; t < g->ranges.outgoing.files.tree_count; t++) {
        const struct group_range_tree *tree = &g->ranges.outgoing.files.trees[t];
        struct lsm_spans spans = {tree->spans, tree->span_count};
        replaced_log_put(out, &g->replaced, tree->schema->id, &spans, oldest_read);
    }
}

static bool send_adopt(struct task *task, struct mover *m)
{
    struct txn_group *g = m->g;
    struct err ignored;
    raft_term term = g->term;
    if (txn_wait_for_floor(task, g, &ignored) || !txn_group_is_leading(g, term) ||
        g->ranges.outgoing.files.release_index != m->name.files.release_index)
        return false;

    /* The previous leader may still hand over predicate locks on these keys. */
    if (g->grace != GRACE_OVER)
        return false;

    /* The keys are no longer served, so this is above all their reads and closed timestamps. */
    hlc_time ts = txn_group_choose_ts(g);
    struct buf body = {0};
    buf_put_u8(&body, TXN_RANGE_ASK_ADOPT);
    buf_put_varint(&body, ts);
    size_t begun = buf_begin_sized(&body);
    if (g->ranges.has_released) /* After CONFIRM, the request only asks for the index. */
        serial_move_export(&g->serial, &g->ranges.outgoing, &body);
    buf_end_sized(&body, begun);
    txn_move_put(&body, &g->ranges.outgoing);
    put_replaced_rows(&body, g);
    if (range_request_send(task, g->kv, m->name.target, &body, &m->adopt_index, &ignored))
        return false;

    m->adopted_ns = env_mono_ns(g->kv->env);
    return m->adopt_index != 0;
}

static bool may_forget(struct task *task, const struct mover *m)
{
    struct buf body = {0};
    struct err ignored;
    uint64_t spread;
    buf_put_u8(&body, TXN_RANGE_ASK_SPREAD);
    buf_put_varint(&body, m->adopt_index);
    if (range_request_send(task, m->g->kv, m->name.target, &body, &spread, &ignored))
        return false;

    bool has_waited = env_mono_ns(m->g->kv->env) - m->adopted_ns >= STRAGGLER_NS;
    return spread >= (has_waited ? GROUP_RANGE_ON_MAJORITY : GROUP_RANGE_ON_ALL);
}

/* Every step can be repeated. Returns whether this one made progress. */
static bool take_step(struct task *task, struct mover *m)
{
    struct txn_group *g = m->g;
    const struct txn_move *outgoing = &g->ranges.outgoing;
    if (outgoing->files.release_index != m->name.files.release_index) {
        m->name = (struct txn_move){{outgoing->files.source, outgoing->files.release_index},
                                    outgoing->target};
        m->adopt_index = 0;
    }

    if (!m->adopt_index)
        return send_adopt(task, m);
    if (g->ranges.phase == TXN_MOVE_RELEASED)
        return txn_range_propose(task, g, TXN_RANGE_CONFIRM, 0, &m->name);
    return may_forget(task, m) && txn_range_propose(task, g, TXN_RANGE_FORGET, 0, &m->name);
}

static bool has_work(const struct txn_group *g)
{
    return g->ranges.phase != TXN_MOVE_NONE && g->leading && atomic_load(&g->kv->ready) &&
           !atomic_load(&g->kv->stopping);
}

static void run_mover(struct task *task, void *arg)
{
    struct mover m = {.g = arg};
    struct err canceled;
    for (uint64_t pause_ns = TXN_MS; has_work(m.g);) {
        if (take_step(task, &m))
            pause_ns = TXN_MS;
        else if (task_sleep(task, pause_ns, &canceled))
            break;
        else if (pause_ns < PAUSE_NS_MAX)
            pause_ns *= 2;
    }
    m.g->ranges.has_mover = false;
    txn_background_done(m.g->kv);
}

void txn_range_finish_start(struct txn_group *g)
{
    if (!has_work(g) || g->ranges.has_mover)
        return;
    g->ranges.has_mover = true;
    txn_background(g->kv, core_running(), "range_mover", run_mover, g);
}

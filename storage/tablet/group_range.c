/* group_range.c: adopts the trees of a move, from the first replica that can supply each.
 *
 * Each tree is adopted on its own, which raises lsm_flushed to the entry. The trees proceed in
 * parallel, so that their reads and transfers overlap.
 */
#include "storage/tablet/group_range.h"

#include <assert.h>

#include "base/cluster_version.h"
#include "base/runtime/fan_out.h"
#include "storage/lsm/lsm_trim.h"
#include "storage/lsm/transfer/lsm_adopt.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_retired.h"
#include "storage/tablet/range_files.h"
#include "storage/tablet/recovery_record.h"

enum { PAUSE_MS_MIN = 5, PAUSE_MS_MAX = 1000 };
/* An adoption waits this long for a stalled local source before it asks other nodes. */
#define PATIENCE_NS UINT64_C(2000000000)

static struct lsm_spans get_spans(const struct group_range_tree *tree)
{
    return (struct lsm_spans){tree->spans, tree->span_count};
}

static struct lsm *find_lsm(const struct group *group, const struct group_range_tree *tree)
{
    return group_tablet_or_retired(group, tree->schema->id, tree->shard);
}

static bool is_stopping(const struct group *group)
{
    return group->stopped || atomic_load(&group->store->stopping) ||
           atomic_load(&group->store->failed);
}

/* ---- adopting one tree ---- */

struct attempt {
    struct group_apply *apply;
    struct lsm *lsm;
    struct range_files_request source;
    mono_ns patient_until_ns;
    bool is_source_dropped, has_source_forgotten;
    bool lacks_space; /* A full disk, here or at a supplier, has stopped a transfer of files. */
    struct node_set lacking_peers; /* The replicas of the target that have said they are behind. */
};

static int adopt_offer(struct task *task, const struct attempt *attempt,
                       struct lsm_offer *take_offer, struct err *err)
{
    const struct group *group = attempt->apply->group;
    struct tablet_id id = attempt->source.id;
    struct lsm_adoption adoption = {.arriving = attempt->source.spans,
                                    .previous_index = group->applied.complete,
                                    .index = attempt->apply->index};
    struct arena arena;
    arena_init(&arena, NULL);

    /* The group lacks the arriving keys, so "all keys" means that the shard is new to it. */
    bool is_known = group->store->config.machine->kept_spans(
        group, id.storage, id.shard, &arena, &adoption.kept.items, &adoption.kept.count);
    if (!is_known || lsm_spans_cover_all(adoption.kept))
        adoption.kept.count = 0;

    int code = lsm_adopt(task, attempt->lsm, &adoption, take_offer, err);
    lsm_offer_done(take_offer);
    arena_done(&arena);
    return code;
}

static int note_dropped_source(struct attempt *attempt, struct err *err)
{
    attempt->is_source_dropped = true;
    return err_set(err, ERR_UNDEFINED_OBJECT, "the tablet was dropped concurrently");
}

/* Adopts rows that come without files, and so without the log of their dropped tombstones. */
static int adopt_rows(struct task *task, const struct attempt *attempt, const struct buf *rows,
                      struct err *err)
{
    struct store *store = attempt->apply->group->store;
    struct lsm_offer offer;
    lsm_offer_init_received(&offer, store->lsm, NULL, 0, hlc_now(&store->hlc));
    offer.rows = buf_reader_of(rows->data, rows->len);
    return adopt_offer(task, attempt, &offer, err);
}

/* Sets *is_outdated, and does nothing, if a compaction of the source has just replaced a file. */
static int adopt_pinned(struct task *task, struct attempt *attempt,
                        const struct sent_tablet *source, const struct buf *rows, bool *is_outdated,
                        struct err *err)
{
    if (!source->files)
        return note_dropped_source(attempt, err);
    if (attempt->source.supply == RANGE_SUPPLY_ROWS)
        return adopt_rows(task, attempt, rows, err);

    struct lsm_offer offer;
    hlc_time now = hlc_now(&attempt->apply->group->store->hlc);
    *is_outdated = !lsm_offer_init(&offer, source->files, source->id, attempt->source.spans, now);
    offer.rows = buf_reader_of(rows->data, rows->len);
    return *is_outdated ? 0 : adopt_offer(task, attempt, &offer, err);
}

static int adopt_local(struct task *task, struct attempt *attempt, struct err *err)
{
    for (;;) {
        struct sent_tablet source;
        struct buf rows = {0};
        bool is_outdated = false;
        int code = range_files_pin(task, attempt->apply->group->store, &attempt->source,
                                   attempt->patient_until_ns, &source, &rows, err);
        if (!code)
            code = adopt_pinned(task, attempt, &source, &rows, &is_outdated, err);
        tablet_unpin(&source);
        buf_done(&rows);
        if (!is_outdated)
            return code;

        if (task_sleep(task, UINT64_C(1000000), err))
            return err->code;
    }
}

static int adopt_remote_rows(struct task *task, struct attempt *attempt, uint32_t node,
                             struct err *err)
{
    struct buf rows = {0};
    bool has_tree;
    int code = range_files_fetch_rows(task, attempt->apply->group->store, node, &attempt->source,
                                      &rows, &has_tree, err);
    if (!code)
        code = has_tree ? adopt_rows(task, attempt, &rows, err) : note_dropped_source(attempt, err);
    buf_done(&rows);
    return code;
}

static int adopt_remote(struct task *task, struct attempt *attempt, uint32_t node, struct err *err)
{
    struct store *store = attempt->apply->group->store;
    struct tablets_in in;
    tablets_in_init(&in, store);
    int code = range_files_fetch(task, node, &attempt->source, &in, err);
    attempt->has_source_forgotten |= code == ERR_SNAPSHOT_TOO_OLD;
    attempt->lacks_space |= code == ERR_DISK_FULL;
    if (!code && !in.n_tablets)
        code = note_dropped_source(attempt, err);

    bool has_files = !code;
    if (has_files) {
        struct lsm_offer offer;
        lsm_offer_init_received(&offer, store->lsm, in.tablets->files, in.tablets->n_files,
                                hlc_now(&store->hlc));
        code = adopt_offer(task, attempt, &offer, err);
    }
    tablets_in_done(task, &in, has_files);
    return code;
}

static void drop_tree(const struct attempt *attempt)
{
    group_tablet_drop(attempt->apply, attempt->source.id.storage, attempt->source.id.shard);
}

/* The tree is then ahead of the state store, as it can be after a Raft snapshot. */
static int replace_tree(struct task *task, const struct attempt *attempt,
                        const struct received_tablet *tree, struct err *err)
{
    struct store *store = attempt->apply->group->store;
    group_tablet_alter(attempt->apply, tree->schema, tree->id.shard);
    lsm_history_expect_files(attempt->lsm, hlc_now(&store->hlc));
    if (lsm_replace(task, attempt->lsm, tree->files, tree->n_files, tree->flushed, NULL, err)) {
        store_fail(store, err);
        return err->code;
    }
    lsm_trim_request(attempt->lsm, attempt->apply->index);
    return 0;
}

static int copy_from_peer(struct task *task, struct attempt *attempt, uint32_t node,
                          struct err *err)
{
    const struct group *group = attempt->apply->group;
    struct range_files_request request = {group->id, attempt->source.id, attempt->apply->index};
    struct tablets_in in;
    tablets_in_init(&in, group->store);
    int code = range_files_fetch(task, node, &request, &in, err);
    if (code == ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        attempt->lacking_peers = node_set_with(attempt->lacking_peers, node);

    bool has_files = !code && in.n_tablets;
    if (has_files)
        code = replace_tree(task, attempt, in.tablets, err);
    else if (!code)
        drop_tree(attempt);
    tablets_in_done(task, &in, has_files);
    return code;
}

typedef int supplier_fn(struct task *task, struct attempt *attempt, uint32_t node, struct err *err);

/* Tries the other replicas of a group, after a failure that `err` holds. */
static int try_replicas(struct task *task, struct attempt *attempt, uint32_t group_id,
                        supplier_fn *supply, struct err *err)
{
    const struct group *group = attempt->apply->group;
    const struct store *store = group->store;
    const struct store_route_entry *route = store_find(store, group_id);
    if (!route)
        return err->code;

    struct node_set nodes =
        node_set_union(node_set_load(&route->holders), node_set_load(&route->settled));
    for (uint32_t node = 0; (node = node_set_next(nodes, node)) && !is_stopping(group);) {
        if (node == store->node || !store_node_alive(store, node))
            continue;
        err_clear(err);
        if (!supply(task, attempt, node, err))
            return 0;
    }
    return err->code;
}

static bool is_recovered_since(const struct store *store, uint32_t group_id, raft_index index)
{
    const struct store_route_entry *route = store_find(store, group_id);
    return route &&
           atomic_load(&route->term_min) >> RAFT_EPOCH_SHIFT > index >> RECOVERY_INDEX_SHIFT;
}

/* Returns whether the rows were only in replicas or log entries that an operator has given up. */
static bool are_rows_lost(const struct attempt *attempt)
{
    const struct group *group = attempt->apply->group;
    const struct store *store = group->store;
    bool is_loss_accepted = store_is_alone(store) ||
                            is_recovered_since(store, group->id, attempt->apply->index) ||
                            is_recovered_since(store, attempt->source.group, attempt->source.index);
    struct node_set peers = node_set_without(node_set_load(&group->route->holders), store->node);
    return is_loss_accepted && attempt->has_source_forgotten &&
           node_set_is_subset(peers, attempt->lacking_peers);
}

/* Lets the group go on if no replica will ever supply the rows. Otherwise it keeps the error. */
static int give_up_if_gone(struct task *task, const struct attempt *attempt, struct err *err)
{
    /* The source drops released keys only with their table, so a later entry drops this tree. */
    struct group *group = attempt->apply->group;
    if (attempt->is_source_dropped) {
        drop_tree(attempt);
        return 0;
    }

    if (!are_rows_lost(attempt)) {
        /* As a follower, this replica can ask its peers. */
        if (attempt->has_source_forgotten && group_is_leader(group))
            group_resign(group);
        return err->code;
    }

    if (group->store->log)
        log_event(group->store->log, LOG_ERROR, "range_rows_lost", LOG_U64("group", group->id),
                  LOG_U64("source", attempt->source.group),
                  LOG_U64("storage", attempt->source.id.storage));
    err_clear(err);
    return adopt_rows(task, attempt, &(struct buf){0}, err);
}

/* N18. Takes the rows into the memtable, after a full disk has stopped the adoption of files. If
 * that fails too, `err` keeps the first error. */
static int adopt_in_memory(struct task *task, struct attempt *attempt, struct err *err)
{
    const struct store *store = attempt->apply->group->store;
    if (lsm_node_is_throttling(store->lsm))
        return err->code;

    struct err why = {0};
    attempt->source.supply = RANGE_SUPPLY_ROWS;
    int code = adopt_local(task, attempt, &why);
    if (code && code != ERR_DISK_FULL && store_level(store) >= MOVE_RESERVE_LEVEL)
        code = try_replicas(task, attempt, attempt->source.group, adopt_remote_rows, &why);
    if (code)
        return err->code;

    err_clear(err);
    return 0;
}

static int adopt_tree(struct task *task, struct attempt *attempt, struct err *err)
{
    const struct group *group = attempt->apply->group;
    lsm_adopt_begin(attempt->lsm, attempt->apply->index);
    attempt->source.supply = RANGE_SUPPLY_SHARED;
    int code = adopt_local(task, attempt, err);
    if (!code || code == ERR_DISK_FULL)
        return code ? adopt_in_memory(task, attempt, err) : 0;
    attempt->has_source_forgotten = code == ERR_SNAPSHOT_TOO_OLD;

    attempt->source.supply = RANGE_SUPPLY_FILES;
    code = try_replicas(task, attempt, attempt->source.group, adopt_remote, err);
    if (code && (code == ERR_DISK_FULL || attempt->lacks_space))
        code = adopt_in_memory(task, attempt, err);

    /* A leader that serves reads must not get files that are ahead of its state. */
    if (code && !group_is_leader(group))
        code = try_replicas(task, attempt, group->id, copy_from_peer, err);

    bool is_overdue = !is_stopping(group) && env_mono_ns(task->env) >= attempt->patient_until_ns;
    return code && is_overdue ? give_up_if_gone(task, attempt, err) : code;
}

/* ---- adopting all trees ---- */

/* One attempt for each tree that lacks its keys. */
struct round {
    struct group_apply *apply;
    const struct group_range_move *move;
    mono_ns patient_until_ns;
    uint32_t next_tree;
    struct err failure;
};

static uint32_t count_fibers(const struct group_range_move *move)
{
    return move->tree_count < GROUP_FLUSHES_AT_ONCE ? move->tree_count : GROUP_FLUSHES_AT_ONCE;
}

/* It returns no error, which would cancel the other trees. */
static int adopt_next_trees(struct task *task, void *arg, uint32_t fiber, struct err *unused)
{
    struct round *round = arg;
    const struct group_range_move *move = round->move;
    while (round->next_tree < move->tree_count) {
        const struct group_range_tree *tree = &move->trees[round->next_tree++];
        struct lsm *lsm = find_lsm(round->apply->group, tree);
        if (!lsm || !tree->span_count || lsm_flushed(lsm) >= round->apply->index)
            continue;

        struct attempt attempt = {
            .apply = round->apply,
            .lsm = lsm,
            .source = {move->source, lsm_id(lsm), move->release_index, get_spans(tree)},
            .patient_until_ns = round->patient_until_ns};
        struct err err = {0};
        if (adopt_tree(task, &attempt, &err))
            round->failure = err;
    }
    return 0;
}

static void create_trees(struct group_apply *apply, const struct group_range_move *move)
{
    for (uint32_t i = 0; i < move->tree_count; i++) {
        const struct group_range_tree *tree = &move->trees[i];
        const struct lsm *lsm = find_lsm(apply->group, tree);

        /* A tree of the same version may have further columns, which a backup needs. */
        if (!lsm || lsm_schema(lsm)->version < tree->schema->version)
            group_tablet_create(apply, tree->schema, tree->shard);
    }
}

static void wait_for_room(struct group_apply *apply)
{
    /* The majority that has prepared the move needs no space, even if its disks are full too. */
    struct group *group = apply->group;
    if (group_is_leader(group) && node_set_count(node_set_load(&group->route->holders)) > 1)
        group_resign(group);
    group_wait_for_room(apply);
}

bool group_range_adopt(struct group_apply *apply, const struct group_range_move *move)
{
    struct group *group = apply->group;
    struct store *store = group->store;
    assert(apply->task && group->large.is_running && move->source != group->id);
    create_trees(apply, move);
    group->adoption_index = apply->index;

    mono_ns patient_until_ns = env_mono_ns(store->env) + PATIENCE_NS;
    bool is_logged = false;
    for (uint64_t pause_ms = PAUSE_MS_MIN; !is_stopping(group);) {
        struct round round = {apply, move, patient_until_ns};
        struct err err;
        if (fan_out(apply->task, "adopt", count_fibers(move), adopt_next_trees, &round, &err))
            round.failure = err;
        if (!round.failure.code) {
            group->adoption_index = 0;

            /* A shared file may be known to be corrupt, and the source repairs only its tree. */
            group_mend_start(group);
            return true;
        }

        if (!is_logged && store->log && env_mono_ns(store->env) >= patient_until_ns) {
            log_event(store->log, LOG_WARN, "range_adoption_waits", LOG_U64("group", group->id),
                      LOG_U64("source", move->source), LOG_ERR(&round.failure));
            is_logged = true;
        }
        if (round.failure.code == ERR_DISK_FULL)
            wait_for_room(apply);
        else
            group_pause(apply->task, group, pause_ms);
        pause_ms = 2 * pause_ms < PAUSE_MS_MAX ? 2 * pause_ms : PAUSE_MS_MAX;
    }

    group->applied.has_refused = true;
    return false;
}

void group_range_note_change(struct group_apply *apply, uint64_t storage, uint16_t shard)
{
    struct lsm *lsm = group_tablet_or_retired(apply->group, storage, shard);
    if (!lsm)
        return;
    lsm_trim_request(lsm, apply->index);
    lsm_trim_start(lsm);
}

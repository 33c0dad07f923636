/* store_range.c: scenes in which key ranges move between groups (see store_sim.h).
 *
 * Three tables are divided into *slots* of a few keys, which leaders write and move at random. The
 * nth write of a slot has the timestamp n and fixed contents, so the number of writes in the state
 * store says what a tree must hold. Every replica keeps comparing its trees with that. One table
 * keeps all versions, one keeps only the newest, and one is dropped during the run.
 */
#include <assert.h>

#include "base/encoding/row.h"
#include "base/hash.h"
#include "storage/lsm/lsm_int.h"
#include "storage/tablet/group_follower.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_range_prepare.h"
#include "storage/tablet/range_files.h"
#include "storage/tablet/snapshot_inbox.h"
#include "tests/sim/store_sim_int.h"
#include "tests/support/group_propose.h"

enum { VERSIONED, COLLECTED, DROPPED, TABLES };
enum { TABLE_SLOTS = 8, SLOTS = TABLES * TABLE_SLOTS, SLOT_KEYS = 6, KEY_BYTES = 5 };
enum { FIRST_STORAGE = 30000, ROOT_GROUP = 1, BALLAST_BYTES = 3000 };
enum op { OP_CREATE, OP_WRITE, OP_RELEASE, OP_ADOPT, OP_FORGET, OP_DROP };

struct move {
    raft_index release_index;
    uint32_t source, target;
    uint32_t slots; /* A set of bits, which is empty if there is no move. */
    uint32_t write_counts[SLOTS];
};

struct command {
    enum op op;
    struct move move;
    uint8_t ballast[BALLAST_BYTES]; /* It makes the log long enough for Raft snapshots. */
};

struct state {
    bool is_created, is_dropped;
    uint32_t owned;
    uint32_t write_counts[SLOTS];
    struct move outgoing;
    /* The last move from each source. */
    raft_index release_indexes[WORLD_GROUPS_MAX + 1], adopt_indexes[WORLD_GROUPS_MAX + 1];
};

/* What leaders tell each other, by source. Each run has its own process. */
static struct {
    struct move moves[WORLD_GROUPS_MAX + 1];
    raft_index may_forget[WORLD_GROUPS_MAX + 1];
    bool is_dropping, is_calm;
    bool loses_rows; /* Sources forget at once, so the rows are not compared. */
    uint32_t move_count;
} shared;

/* ---- the state machine ---- */

static struct state load_state(const struct group *group)
{
    struct state state = {0};
    const uint8_t *value;
    size_t len;
    if (group_state_get(group, "S", 1, &value, &len))
        memcpy(&state, value, sizeof state);
    return state;
}

static const struct kv_schema *make_schema(uint32_t table, struct kv_schema *schema)
{
    static uint32_t root = ROOT_GROUP;
    machine_schema(FIRST_STORAGE + table, schema);
    schema->groups = &root;
    return schema;
}

static const uint8_t *make_key(uint32_t number, uint8_t *key)
{
    key[0] = 0x02;
    machine_key(number, key + 1);
    return key;
}

static struct lsm_spans make_spans(uint32_t table, uint32_t slots, struct arena *arena)
{
    struct kv_span *spans = arena_array(arena, struct kv_span, TABLE_SLOTS);
    uint32_t count = 0;
    for (uint32_t i = 0, slot = table * TABLE_SLOTS; i < TABLE_SLOTS; i++, slot++) {
        if (!(slots >> slot & 1))
            continue;
        struct kv_span *span = &spans[count++];
        span->start = make_key(slot * SLOT_KEYS, arena_alloc(arena, KEY_BYTES));
        span->start_len = i ? KEY_BYTES : 0;
        if (i + 1 == TABLE_SLOTS)
            continue;
        span->end = make_key((slot + 1) * SLOT_KEYS, arena_alloc(arena, KEY_BYTES));
        span->end_len = KEY_BYTES;
    }
    return (struct lsm_spans){spans, count};
}

enum change { CHANGE_PUT, CHANGE_DELETE, CHANGE_NONE };

static enum change get_change(uint32_t key, hlc_time ts)
{
    uint64_t dice = hash_u64(key, ts) % 6;
    return dice < CHANGE_NONE ? (enum change)dice : CHANGE_NONE;
}

static void write_slot(struct group_apply *apply, uint32_t slot, hlc_time ts)
{
    uint64_t storage = FIRST_STORAGE + slot / TABLE_SLOTS;
    struct datum value = datum_i64((int64_t)ts);
    struct buf row = {0};
    row_begin(&row);
    row_append(&row, 2, &value);
    for (uint32_t number = slot * SLOT_KEYS; number < (slot + 1) * SLOT_KEYS; number++) {
        uint8_t key[KEY_BYTES];
        make_key(number, key);
        if (get_change(number, ts) == CHANGE_PUT)
            group_tablet_put(apply, storage, 0, key, KEY_BYTES, ts, row.data, row.len);
        else if (get_change(number, ts) == CHANGE_DELETE)
            group_tablet_delete(apply, storage, 0, key, KEY_BYTES, ts, NULL, 0);
    }
    buf_done(&row);
}

static struct group_range_move list_trees(const struct state *state, const struct move *move,
                                          struct arena *arena)
{
    struct group_range_tree *trees = arena_array(arena, struct group_range_tree, TABLES);
    for (uint32_t table = 0; table < TABLES; table++) {
        struct lsm_spans spans = make_spans(table, move->slots, arena);
        const struct kv_schema *schema = make_schema(table, arena_new(arena, struct kv_schema));
        trees[table] = (struct group_range_tree){schema, 0, spans.items, spans.count};
    }
    return (struct group_range_move){move->source, move->release_index, trees,
                                     state->is_dropped ? DROPPED : TABLES};
}

static void note_changes(struct group_apply *apply)
{
    for (uint32_t table = 0; table < TABLES; table++)
        group_range_note_change(apply, FIRST_STORAGE + table, 0);
}

static void apply_adopt(struct group_apply *apply, struct state *state, const struct move *move)
{
    if (move->release_index <= state->release_indexes[move->source] ||
        (move->slots & state->outgoing.slots))
        return;

    struct arena arena;
    arena_init(&arena, NULL);
    struct group_range_move files = list_trees(state, move, &arena);
    bool is_adopted = group_range_adopt(apply, &files);
    arena_done(&arena);
    if (!is_adopted)
        return;

    state->owned |= move->slots;
    state->release_indexes[move->source] = move->release_index;
    state->adopt_indexes[move->source] = apply->index;
    for (uint32_t slot = 0; slot < SLOTS; slot++)
        if (move->slots >> slot & 1)
            state->write_counts[slot] = move->write_counts[slot];
    note_changes(apply);
}

static void apply_command(void *machine, struct group_apply *apply,
                          const struct group_command *entry, struct buf *answer)
{
    struct state state = load_state(apply->group);
    struct command command;
    struct kv_schema schema;
    memcpy(&command, entry->bytes, sizeof command);
    uint32_t slots = command.move.slots & state.owned;

    if (command.op == OP_CREATE && !state.is_created) {
        state.is_created = true;
        state.owned = (1U << SLOTS) - 1;
        for (uint32_t table = 0; table < TABLES; table++)
            group_tablet_create(apply, make_schema(table, &schema), 0);
    } else if (command.op == OP_WRITE) {
        for (uint32_t slot = 0; slot < SLOTS; slot++)
            if (slots >> slot & 1)
                write_slot(apply, slot, ++state.write_counts[slot]);
    } else if (command.op == OP_RELEASE && !state.outgoing.slots) {
        state.owned &= ~slots;
        state.outgoing = (struct move){entry->index, apply->group->id, command.move.target, slots};
        memcpy(state.outgoing.write_counts, state.write_counts, sizeof state.write_counts);
    } else if (command.op == OP_ADOPT) {
        apply_adopt(apply, &state, &command.move);
    } else if (command.op == OP_FORGET &&
               state.outgoing.release_index == command.move.release_index) {
        state.outgoing = (struct move){0};
        note_changes(apply);
    } else if (command.op == OP_DROP) {
        state.is_dropped = true;
        group_tablet_drop(apply, FIRST_STORAGE + DROPPED, 0);
    }

    group_state_put(apply, "S", 1, &state, sizeof state);
    group_gc_threshold_set(apply, UINT32_MAX);
}

static bool is_adoption(const uint8_t *bytes, size_t size_bytes)
{
    enum op op;
    memcpy(&op, bytes, sizeof op);
    return op == OP_ADOPT;
}

static bool may_adopt_from(void *machine, uint64_t storage)
{
    return false;
}

static hlc_time get_threshold(const struct group *group, uint64_t storage)
{
    return storage == FIRST_STORAGE + COLLECTED ? group_gc_threshold(group) : 0;
}

static bool find_kept(const struct group *group, uint64_t storage, uint16_t shard,
                      struct arena *arena, const struct kv_span **spans, uint32_t *count)
{
    struct state state = load_state(group);
    struct lsm_spans kept =
        make_spans((uint32_t)(storage - FIRST_STORAGE), state.owned | state.outgoing.slots, arena);
    *spans = kept.items;
    *count = kept.count;
    return true;
}

static bool is_releasing(const struct group *group, raft_index release_index)
{
    return load_state(group).outgoing.release_index == release_index;
}

/* ---- checks ---- */

/* Returns the sum of the hashes of the keys and values that a slot has at `ts`. */
static uint64_t hash_expected(uint32_t slot, hlc_time ts)
{
    uint64_t sum = 0;
    for (uint32_t key = slot * SLOT_KEYS; key < (slot + 1) * SLOT_KEYS; key++) {
        hlc_time written = ts;
        while (written && get_change(key, written) == CHANGE_NONE)
            written--;
        if (written && get_change(key, written) == CHANGE_PUT)
            sum += hash_u64(key, written);
    }
    return sum;
}

static uint64_t hash_batch(struct batch *take_batch)
{
    uint64_t sum = 0;
    for (uint32_t c = 0; c < 2; c++)
        vec_flatten(&take_batch->cols[c], take_batch->sel, take_batch->n_sel, take_batch->arena);
    for (uint32_t i = 0; i < batch_count(take_batch); i++) {
        uint32_t row = batch_row(take_batch, i);
        sum += hash_u64((uint64_t)vec_datum(&take_batch->cols[0], row).u.i32,
                        (uint64_t)vec_datum(&take_batch->cols[1], row).u.i64);
    }
    batch_destroy(take_batch);
    return sum;
}

static bool has_rows(struct task *task, struct lsm_snapshot *take_snapshot, uint32_t slot,
                     hlc_time ts, uint64_t hash)
{
    struct arena arena;
    struct kv_schema schema;
    arena_init(&arena, NULL);
    struct lsm_scan_spec spec = {.schema = make_schema(slot / TABLE_SLOTS, &schema),
                                 .column_ids = (const uint32_t[]){1, 2},
                                 .n_columns = 2,
                                 .spans = make_spans(slot / TABLE_SLOTS, 1U << slot, &arena).items,
                                 .n_spans = 1,
                                 .ts = ts};
    struct lsm_scan *scan = NULL;
    struct err err;
    int code = lsm_scan_open(task, take_snapshot, &spec, &scan, &err);
    while (!code) {
        struct batch *batch;
        code = lsm_scan_next(task, scan, BATCH_ROWS, NULL, &batch, &err);
        if (code || !batch)
            break;
        hash -= hash_batch(batch);
    }

    if (scan)
        lsm_scan_close(scan);
    lsm_snapshot_release(take_snapshot);
    arena_done(&arena);
    return !code && !hash;
}

static void check_slot(struct task *task, struct world *world, struct group *group, uint32_t slot)
{
    uint32_t table = slot / TABLE_SLOTS;
    struct state state = load_state(group);
    struct lsm *lsm = group_tablet(group, FIRST_STORAGE + table, 0);
    bool is_kept = (state.owned | state.outgoing.slots) >> slot & 1;
    hlc_time ts = state.write_counts[slot];
    if (!is_kept || !ts || shared.loses_rows || (table == DROPPED && shared.is_dropping) ||
        !group_has_applied(group, lsm ? lsm_flushed(lsm) : 0))
        return;

    if (table == VERSIONED && world->result->versions_checked % 2)
        ts = 1 + prng_below(sim_prng(world->sim), ts);
    world->result->versions_checked++;
    if (!lsm || !has_rows(task, lsm_snapshot_take(lsm), slot, ts, hash_expected(slot, ts)))
        world_violate(world, "node %u group %u: slot %u has the wrong rows at timestamp %llu",
                      group->store->node, group->id, slot, (unsigned long long)ts);
}

/* A source whose files are ahead of its state must either refuse or have the released rows. */
static void check_supply(struct task *task, struct world *world, struct group *group, uint32_t slot)
{
    struct move move = load_state(group).outgoing;
    struct lsm *lsm = group_tablet(group, FIRST_STORAGE + slot / TABLE_SLOTS, 0);
    hlc_time ts = move.write_counts[slot];
    if (!(move.slots >> slot & 1) || !ts || !lsm || lsm_flushed(lsm) <= group_applied(group))
        return;

    struct kv_span all_keys = {.start = (const uint8_t *)""};
    struct range_files_request request = {
        group->id, lsm_id(lsm), move.release_index, {&all_keys, 1}};
    struct sent_tablet tree;
    struct err refused;
    if (range_files_pin(task, group->store, &request, 0, &tree, NULL, &refused) || !tree.files)
        return;
    if (!has_rows(task, lsm_snapshot_ref(tree.files), slot, ts, hash_expected(slot, ts)))
        world_violate(world, "node %u group %u supplies the wrong rows of slot %u",
                      group->store->node, group->id, slot);
    tablet_unpin(&tree);
}

static void verify_group(struct task *task, struct world *world, struct group *group)
{
    for (uint32_t slot = 0; slot < DROPPED * TABLE_SLOTS; slot++) {
        struct lsm *lsm = group_tablet(group, FIRST_STORAGE + slot / TABLE_SLOTS, 0);
        while (lsm && lsm->trim.is_wanted)
            group_pause(task, group, 50);
        check_slot(task, world, group, slot);

        struct state state = load_state(group);
        bool is_kept = (state.owned | state.outgoing.slots) >> slot & 1;
        bool is_trimmed = lsm && !lsm->trim.is_wanted && !group->large.is_running;
        if (is_trimmed && !is_kept && !has_rows(task, lsm_snapshot_take(lsm), slot, UINT32_MAX, 0))
            world_violate(world, "node %u group %u: slot %u was not trimmed", group->store->node,
                          group->id, slot);
    }
}

/* ---- clients ---- */

/* The outcome does not matter, because a client takes its next step from the state store. */
static void propose(struct task *task, struct group *group, enum op op, struct move move)
{
    struct command command = {op, move};
    enum group_propose_result result;
    enum group_outcome outcome;
    struct buf answer = {0};
    struct err err;
    int code =
        group_propose(task, group, &command, sizeof command, 0, &result, &outcome, &answer, &err);
    assert(!code);
    buf_done(&answer);
    if (op != OP_WRITE && group_is_leader(group))
        group_announce_commit(group);
}

static void act_as_source(struct task *task, struct world *world, struct group *group)
{
    struct prng *prng = sim_prng(world->sim);
    struct state state = load_state(group);
    if (state.outgoing.slots) {
        shared.moves[group->id] = state.outgoing;
        if (shared.may_forget[group->id] == state.outgoing.release_index || shared.loses_rows)
            propose(task, group, OP_FORGET, state.outgoing);
        return;
    }

    struct move move = {.target = 1 + (uint32_t)prng_below(prng, world->n_groups)};
    move.slots = (uint32_t)prng_below(prng, 1U << SLOTS) & state.owned;
    bool is_previous_done = shared.may_forget[group->id] >= shared.moves[group->id].release_index;
    if (move.target == group->id || !move.slots || !is_previous_done)
        return;

    struct arena arena;
    struct err err;
    arena_init(&arena, NULL);
    struct group_range_move files = list_trees(&state, &move, &arena);
    raft_index unused;
    if (prng_chance(prng, 0.7) || !group_range_prepare_source(task, group, &files, &unused, &err))
        propose(task, group, OP_RELEASE, move);
    arena_done(&arena);
}

static void act_as_target(struct task *task, struct group *group, struct move move)
{
    struct state state = load_state(group);
    if (move.target != group->id || shared.may_forget[move.source] >= move.release_index)
        return;
    if (state.release_indexes[move.source] < move.release_index) {
        propose(task, group, OP_ADOPT, move);
        return;
    }

    enum group_range_spread needed = shared.is_calm ? GROUP_RANGE_ON_ALL : GROUP_RANGE_ON_MAJORITY;
    if (group_range_find_spread(task, group, state.adopt_indexes[move.source]) >= needed &&
        shared.may_forget[move.source] < move.release_index) {
        shared.may_forget[move.source] = move.release_index;
        shared.move_count++;
    }
}

/* Errors are expected here, since disks and nodes fail. */
static void disturb_tree(struct task *task, struct world *world, struct group *group)
{
    struct prng *prng = sim_prng(world->sim);
    struct lsm *lsm = group_tablet(group, FIRST_STORAGE + prng_below(prng, TABLES), 0);
    uint32_t node = 1 + (uint32_t)prng_below(prng, world->n_nodes);
    uint64_t dice = prng_below(prng, 100);
    struct err ignored;
    if (lsm && dice < 4)
        (void)!lsm_flush(task, lsm, &ignored);
    else if (lsm && dice < 6)
        (void)!lsm_compact(task, lsm, &ignored);
    else if (lsm && dice < 7 && !shared.is_calm && node != group->store->node)
        (void)!group_tablet_refetch(task, group, lsm_id(lsm), node, &ignored);
}

static void act(struct task *task, struct world *world, struct group *group)
{
    struct prng *prng = sim_prng(world->sim);
    check_slot(task, world, group, (uint32_t)prng_below(prng, SLOTS));
    for (uint32_t slot = 0; slot < DROPPED * TABLE_SLOTS && !shared.loses_rows; slot++)
        check_supply(task, world, group, slot);
    disturb_tree(task, world, group);
    if (!group_is_leader(group))
        return;

    struct state state = load_state(group);
    uint64_t dice = prng_below(prng, 100);
    if (group->id == ROOT_GROUP && !state.is_created)
        propose(task, group, OP_CREATE, (struct move){0});
    else if (shared.is_dropping && !state.is_dropped && dice < 5)
        propose(task, group, OP_DROP, (struct move){0});
    else if (dice < 15)
        act_as_source(task, world, group);
    else if (dice < 50)
        act_as_target(task, group, shared.moves[1 + prng_below(prng, world->n_groups)]);
    else
        propose(task, group, OP_WRITE,
                (struct move){.slots = (uint32_t)prng_below(prng, 1U << SLOTS)});
}

/* ---- scenes ---- */

void range_plan_world(struct world *world)
{
    static const uint8_t node_counts[] = {1, 3, 5, 3};
    static struct group_machine_ops ops;
    ops = store_machine_ops;
    ops.apply = apply_command;
    ops.adopts = is_adoption;
    ops.may_adopt_from = may_adopt_from;
    ops.gc_threshold = get_threshold;
    ops.kept_spans = find_kept;
    ops.is_releasing = is_releasing;

    world->machine = &ops;
    world->act = act;
    world->verify = verify_group;
    world->n_nodes = node_counts[world->seed % sizeof node_counts];
    world->n_groups = 2 + world->seed % 3;
    shared.is_calm = true;
}

/* A node that has given up the others can have ADOPT in its log, and a source without the rows. */
void range_plan_loss(struct world *world)
{
    range_plan_world(world);
    world->n_nodes = 1;
    shared.loses_rows = true;
}

static void expect_moves(struct world *world)
{
    uint32_t before = shared.move_count;
    for (int i = 0; i < 40 && shared.move_count < before + 5 && world->result->ok; i++)
        sim_run_for(world->sim, SIM_SECOND);
    if (shared.move_count < before + 5)
        world_violate(world, "ranges do not move although everything is healthy");
}

void range_move_calmly(struct world *world)
{
    expect_moves(world);

    /* With more nodes, the groups are on different ones. */
    for (uint32_t i = 0; world->n_nodes <= 3 && i < world->n_nodes; i++)
        if (snapshot_counted(world->nodes[i].store, SNAPSHOT_RECEIVED))
            world_violate(world, "node %u fetched files that it had", i + 1);
}

void range_move_with_faults(struct world *world)
{
    enum { FAULTS = 14 };
    shared.is_calm = false;
    for (uint32_t i = 0; i < FAULTS && world->result->ok; i++) {
        shared.is_dropping = i >= FAULTS / 2;
        world_injure(world);
        sim_run_for(world->sim, prng_below(sim_prng(world->sim), 2000) * SIM_MS);
    }
    world_heal(world);
    expect_moves(world);
}

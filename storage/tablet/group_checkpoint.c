/* group_checkpoint.c: making a replica's state durable apart from the log, and starting from it.
 *
 *     u8 version = 2 | u8[3] zero | u32 length of the configuration
 *     u64 index | u64 term | u64 gc threshold | u64 clock | configuration (raft_conf.h)
 *     state store (state_map.h)
 *
 * The bytes are the same in the manifest and at the head of a snapshot; whoever stores them checks
 * their integrity. `clock` is not below any timestamp in the state and its tablets: whoever starts
 * from them has a clock above what was acknowledged, as one that applied the entries has, even
 * if its wall clock was set back. Version 1 had none.
 *
 * The order of a checkpoint at C: take the bytes (no wait, so they are the state at exactly C);
 * flush every tablet that holds something up to C in memory only; wait until drops are durable;
 * commit bytes and new tablets as one manifest edit; then, and only then, shorten the log. A crash
 * in between leaves the older checkpoint and tablets that are ahead of it, which replay leaves
 * alone.
 */
#include <stdlib.h>

#include "base/arena.h"
#include "base/mem.h"
#include "storage/tablet/group_int.h"
#include "storage/tablet/group_retention.h"

enum {
    CHECKPOINT_VERSION = 2,
    RECOVER_READ_BYTES = 4 << 20,
    OPEN_UNITS = 500,
    FILL_ENTRIES = 1000
};

/* Encodes the state at the time of the call. `task` may be NULL; otherwise the call may yield. */
static void encode_checkpoint(struct task *task, const struct group *group, struct buf *out)
{
    uint8_t conf[RAFT_CONF_ENCODED_MAX];
    size_t conf_len = raft_conf_encode(&group->conf, conf);
    buf_put_u8(out, CHECKPOINT_VERSION);
    buf_put(out, "\0\0\0", 3);
    buf_put_le32(out, (uint32_t)conf_len);
    buf_put_le64(out, group->applied.complete);
    buf_put_le64(out, group->applied.complete_term);
    buf_put_le64(out, group->gc_threshold);
    buf_put_le64(out, hlc_last(&group->store->hlc));
    buf_put(out, conf, conf_len);
    state_map_encode_slowly(task, &group->state, out);
}

void group_checkpoint_encode(const struct group *group, struct buf *out)
{
    encode_checkpoint(NULL, group, out);
}

int group_checkpoint_decode(const void *data, size_t len, struct group_checkpoint_head *head,
                            struct state_map *state, struct err *err)
{
    struct buf_reader in = buf_reader_of(data, len);
    uint8_t version = buf_take_u8(&in);
    buf_take(&in, 3);
    uint32_t conf_len = buf_take_le32(&in);
    struct group_checkpoint_head h = {0};
    h.index = buf_take_le64(&in);
    h.term = buf_take_le64(&in);
    h.gc_threshold = buf_take_le64(&in);
    h.clock = version > 1 ? buf_take_le64(&in) : 0;
    const uint8_t *conf = buf_take(&in, conf_len);
    if (in.bad || version < 1 || version > CHECKPOINT_VERSION)
        return err_set(err, ERR_DATA_CORRUPTED, "checkpoint of a group is corrupt");
    size_t used;
    int rc = raft_conf_decode(conf, conf_len, &h.conf, &used, err);
    if (!rc && state)
        rc = state_map_decode(state, &in, err);
    if (!rc)
        *head = h;
    return rc;
}

/* ---- writing one ---- */

/* Tablets on their way into files, several at a time: most of a small one's flush is waiting for
 * the disk, and what is ready together becomes durable together. */
struct flushing {
    struct group *group;
    struct group_tablet **tablets;
    size_t n, next;
    int rc;
    struct err err;
};

static bool has_time(const struct group *group)
{
    mono_ns until = atomic_load(&group->store->save_until);
    return !group->stopped && (!until || env_mono_ns(group->store->env) < until);
}

static void flush_in_turn(struct task *task, void *arg)
{
    struct flushing *f = arg;
    while (f->next < f->n && !f->rc && has_time(f->group)) {
        const struct group_tablet *tablet = f->tablets[f->next++];
        struct err err;
        int rc = tablet->dropped ? 0 : lsm_flush(task, tablet->lsm, &err);
        if (rc && !f->rc) {
            f->rc = rc;
            f->err = err;
        }
    }
}

static void flush_all(struct task *task, struct flushing *f)
{
    struct task_group fibers;
    struct err ignored; /* masked: nothing cancels them */
    task_group_init(&fibers, f->group->sc->core);
    for (size_t i = 0; i < f->n && i < GROUP_FLUSHES_AT_ONCE; i++)
        task_group_spawn(&fibers, TASK_BACKGROUND, "checkpoint_flush", flush_in_turn, f);
    task_mask(task);
    (void)!task_group_wait(task, &fibers, &ignored);
    task_unmask(task);
}

/* Flushes what the tablets hold up to `index` in memory alone. */
static int flush_tablets(struct task *task, struct group *group, raft_index index, struct err *err)
{
    struct flushing f = {.group = group};
    f.tablets = calloc(group->tablets.count + 1, sizeof(struct group_tablet *));
    if (!f.tablets)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    for (size_t i = 0; i < group->tablets.count; i++) {
        uint64_t from = lsm_unflushed_from(group->tablets.items[i]->lsm);
        if (from == 0 || from > index)
            continue;
        f.tablets[f.n++] = group->tablets.items[i];
        group_tablet_use(group->tablets.items[i]);
    }
    flush_all(task, &f);
    for (size_t i = 0; i < f.n; i++)
        group_tablet_unuse(f.tablets[i]);
    free(f.tablets);
    if (f.rc)
        *err = f.err;
    else if (f.next < f.n)
        f.rc = err_set(err, ERR_ADMIN_SHUTDOWN,
                       "the store is closing; the remaining changes stay in the WAL");
    return f.rc;
}

static void add_changed_tablets(struct group *group, struct manifest_edit *edit)
{
    struct buf schema = {0};
    for (size_t i = 0; i < group->tablets.count; i++) {
        struct group_tablet *tablet = group->tablets.items[i];
        const struct kv_schema *now = lsm_schema(tablet->lsm);
        if (now->version == tablet->durable_version)
            continue;
        buf_reset(&schema);
        kv_schema_encode(now, &schema);
        manifest_edit_tablet_put(edit, tablet->id, group->id, schema.data, schema.len);
        tablet->durable_version = now->version; /* a commit that fails ends the store */
    }
    buf_done(&schema);
}

static void shorten_log(struct task *task, struct group *group, raft_index index)
{
    raft_index upto = group_retention_limit(task, group, index);
    raft_term term = upto && !group->stopped ? raft_term_at(group->raft, upto) : 0;
    /* While a snapshot is put in place the log is reset beyond what is known here. */
    if (!term || group->snapshot.is_installing || upto <= group->checkpoint.log_cut)
        return;
    struct raft_event event = {.kind = RAFT_EV_COMPACT, .index = upto};
    group_step(group, &event);
    /* A failed log ends the store; one that is full is shortened next time. */
    if (group_log_truncate(task, group, upto, term) && upto > group->checkpoint.log_cut)
        group->checkpoint.log_cut = upto;
}

static int write_checkpoint(struct task *task, struct group *group, struct buf *state,
                            struct err *err)
{
    raft_index index = group->applied.complete;
    raft_term term = group->applied.complete_term;
    uint64_t bytes = group->applied.bytes;
    encode_checkpoint(task, group, state);
    int rc = 0;
    if (store_has_bug(group->store, STORE_BUG_LOG_CUT_AHEAD))
        shorten_log(task, group, index);
    if (!store_has_bug(group->store, STORE_BUG_CHECKPOINT_UNFLUSHED))
        rc = flush_tablets(task, group, index, err);
    if (rc)
        return rc;
    struct manifest_edit *edit = manifest_edit_create();
    manifest_edit_group_put_slowly(task, edit, group->id, index, state->data, state->len);
    if (group->stopped) {
        manifest_edit_destroy(edit);
        return err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
    }
    while (group_is_dropping(group)) /* replay from here would not repeat them */
        wait_queue_wait_always(task, &group->settled);
    add_changed_tablets(group, edit);
    rc = manifest_commit(task, lsm_node_manifest(group->store->lsm), edit, err);
    if (rc) {
        store_fail(group->store, err);
        return rc;
    }
    group->checkpoint.index = index;
    group->checkpoint.term = term;
    group->checkpoint.applied_bytes = bytes;
    return 0;
}

int group_checkpoint(struct task *task, struct group *group, struct buf *state, struct err *err)
{
    while (!group_is_settled(group))
        wait_queue_wait_always(task, &group->settled);
    if (group->stopped)
        return err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
    group->checkpoint.is_running = true;
    struct buf own = {0};
    int rc = write_checkpoint(task, group, state ? state : &own, err);
    buf_done(&own);
    group->checkpoint.is_running = false;
    wait_queue_wake_all(&group->settled);
    if (!rc)
        shorten_log(task, group, group->checkpoint.index);
    return rc;
}

static void run_checkpoint(struct task *task, void *arg)
{
    struct group *group = arg;
    struct err err;
    int rc = 0;
    bool due = group->checkpoint.is_due;
    group->checkpoint.is_due = false;
    if (group->applied.complete == group->checkpoint.index || !due)
        shorten_log(task, group, group->checkpoint.index); /* a follower may have caught up since */
    else
        rc = group_checkpoint(task, group, NULL, &err);
    if (rc && rc != ERR_ADMIN_SHUTDOWN && group->store->log)
        log_event(group->store->log, LOG_ERROR, "checkpoint_failed", LOG_U64("group", group->id),
                  LOG_ERR(&err));
    group_spawned_end(group);
}

void group_checkpoint_start(struct group *group, raft_index upto)
{
    /* Where only a follower needs the old segment, a checkpoint frees nothing; but recovery reads
     * all that came since the last one. */
    if (group->checkpoint.index < upto || group->applied.bytes - group->checkpoint.applied_bytes >
                                              group->store->config.log_retain_bytes)
        group->checkpoint.is_due = true;
    if (group->stopped || group->checkpoint.is_running || group->snapshot.is_installing ||
        (group->applied.complete == group->checkpoint.index &&
         group->checkpoint.log_cut == group->checkpoint.index))
        return;
    group_spawn(group, "checkpoint", run_checkpoint, group);
}

/* ---- starting from one ---- */

static int open_tablets(struct task *task, struct group *group, struct err *err)
{
    struct manifest *manifest = lsm_node_manifest(group->store->lsm);
    size_t n = manifest_tablets(manifest, NULL, 0);
    struct manifest_tablet_info *infos = calloc(n + 1, sizeof *infos);
    if (!infos)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    manifest_tablets(manifest, infos, n);
    int rc = 0;
    for (size_t i = 0; i < n && !rc; i++) {
        if (infos[i].group != group->id)
            continue;
        struct lsm *lsm;
        task_tick(task, OPEN_UNITS);
        rc = lsm_open(group->store->lsm, group->sc->core, infos[i].id, &lsm, err);
        if (!rc)
            group_tablet_add(group, lsm, infos[i].id, lsm_schema(lsm)->version);
    }
    free(infos);
    group_tablets_request_trims(group);
    return rc;
}

/* Returns whether the replica can start empty. Its Raft term and vote must be known. */
static bool can_be_rebuilt(const struct group *group)
{
    const struct store *store = group->store;
    struct node_set others = node_set_without(node_set_load(&group->route->holders), store->node);
    struct wal_group_info info;
    return !store_is_alone(store) && !node_set_is_empty(others) &&
           wal_group_info(store->wal, group->id, &info);
}

/* Replaces a corrupt checkpoint and its tablets with an empty state. recover_log then replays the
 * log if that is complete, and otherwise quarantines the replica until it gets a snapshot. */
static int discard_checkpoint(struct task *task, struct group *group, struct err *err)
{
    struct manifest *manifest = lsm_node_manifest(group->store->lsm);
    if (group->store->log)
        log_event(group->store->log, LOG_ERROR, "checkpoint_discarded", LOG_U64("group", group->id),
                  LOG_TEXT("reason", err->message));
    err_clear(err);
    size_t count = manifest_tablets(manifest, NULL, 0);
    struct manifest_tablet_info *tablets = mem_zalloc(count + 1, sizeof *tablets);
    struct manifest_edit *edit = manifest_edit_create();
    manifest_tablets(manifest, tablets, count);
    for (size_t i = 0; i < count; i++)
        if (tablets[i].group == group->id)
            manifest_edit_tablet_drop(edit, tablets[i].id);
    free(tablets);
    struct buf empty = {0};
    group_checkpoint_encode(group, &empty);
    manifest_edit_group_put(edit, group->id, 0, empty.data, empty.len);
    buf_done(&empty);
    return manifest_commit(task, manifest, edit, err);
}

static int load_checkpoint(struct task *task, struct group *group, struct err *err)
{
    struct buf state = {0};
    bool found;
    struct group_checkpoint_head head = {0};
    int rc = manifest_group_state(task, lsm_node_manifest(group->store->lsm), group->id, &found,
                                  &state, err);
    /* A missing file is more likely an incomplete copy of the store, which must stay as it is. */
    if (rc == ERR_DATA_CORRUPTED && found && can_be_rebuilt(group)) {
        rc = discard_checkpoint(task, group, err);
        found = false;
    }
    if (!rc && found)
        rc = group_checkpoint_decode(state.data, state.len, &head, &group->state, err);
    if (!rc && found) {
        group_conf_set(group, &head.conf);
        group->gc_threshold = head.gc_threshold;
        hlc_merge_trusted(&group->store->hlc, head.clock);
        group->applied.index = group->applied.complete = group->checkpoint.index = head.index;
        group->applied.term = group->applied.complete_term = group->checkpoint.term = head.term;
    }
    buf_done(&state);
    return rc;
}

struct recovered {
    struct raft_entry **entries;
    size_t count, cap;
    raft_index end_index; /* Where a log that was discarded on purpose ended, or 0. */
    raft_term end_term;
};

static void drop_entries(struct recovered *rec)
{
    for (size_t i = 0; i < rec->count; i++)
        raft_entry_unref(rec->entries[i]);
    rec->count = 0;
}

/* Entries (after, last]. */
static int read_entries(struct task *task, struct group *group, raft_index after, raft_index last,
                        struct recovered *rec, struct err *err)
{
    rec->cap = last > after ? last - after : 0;
    rec->entries = calloc(rec->cap + 1, sizeof(struct raft_entry *));
    if (!rec->entries)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    while (rec->count < rec->cap) {
        size_t n = 0;
        int rc = wal_read(task, group->store->wal, group->id, after + 1 + rec->count, last + 1,
                          RECOVER_READ_BYTES, rec->entries + rec->count, &n, err);
        if (rc)
            return rc;
        if (n == 0)
            return err_set(err, ERR_DATA_CORRUPTED, "the WAL is missing entries of group %u",
                           group->id);
        rec->count += n;
    }
    return 0;
}

/* Does the log go on from the checkpoint? Not after a snapshot was put in place and the crash came
 * before the log was told: then what it holds belongs to another past. */
static int log_fits(struct task *task, struct group *group, const struct wal_group_info *info,
                    bool *fits, struct err *err)
{
    raft_index at = group->checkpoint.index;
    *fits = at == 0 || store_has_bug(group->store, STORE_BUG_OLD_LOG_KEPT) ||
            (at == info->truncated_index &&
             (group->checkpoint.term == info->truncated_term || !info->truncated_term));
    if (*fits || at < info->first || at > info->last)
        return 0;
    struct raft_entry *entry = NULL;
    size_t n = 0;
    int rc = wal_read(task, group->store->wal, group->id, at, at + 1, 1, &entry, &n, err);
    if (!rc && n) {
        *fits = entry->term == group->checkpoint.term;
        raft_entry_unref(entry);
    }
    return rc;
}

/* With the log goes what it was the only witness of: a quarantine found now is written with it, or
 * the next start would know nothing of either. */
int group_reset_log(struct task *task, struct group *group,
                    const struct raft_hard_state *hard_state, struct err *err)
{
    struct wal_write write = {.group = group->id,
                              .op = WAL_RESET,
                              .hard_state = hard_state,
                              .index = group->checkpoint.index,
                              .term = group->checkpoint.term};
    return wal_append_wait(task, group->store->wal, &write, err);
}

static void fill_raft_config(const struct group *group, struct raft_config *config)
{
    const struct store *store = group->store;
    *config = (struct raft_config){.group_id = group->id,
                                   .replica_id = store_replica_id(store, store->node),
                                   .generation = 1,
                                   .node_id = store->node,
                                   .boot_epoch = store_boot_epoch(store),
                                   .quiesce_ms = GROUP_QUIESCE_MS,
                                   .support_ms = STORE_SUPPORT_MS,
                                   .heartbeat_ms = STORE_HEARTBEAT_MS,
                                   .stall_ms = STORE_GRAY_MS,
                                   .outrun_ms = GROUP_OUTRUN_MS,
                                   .inflight_bytes_max = GROUP_INFLIGHT_BYTES,
                                   .cache_bytes_max = GROUP_RAFT_CACHE_BYTES,
                                   .uncommitted_bytes_max = GROUP_COMMAND_BYTES_MAX};
    env_random(store->env, &config->seed, sizeof config->seed);
}

/* What is left of a damaged log, and where it ended (raft_refill.c). */
static void tell_end(const struct group *group, struct raft_start *start)
{
    struct wal_group_info info;
    if (start->hard_state.quarantine != RAFT_LOG_LOST ||
        !wal_group_info(group->store->wal, group->id, &info))
        return;
    start->end_index = info.end_index;
    start->end_term = info.end_term;
}

static int start_raft(struct group *group, const struct raft_hard_state *hard_state,
                      const struct recovered *rec, uint64_t boot_us, struct err *err)
{
    struct store *store = group->store;
    struct raft_config config;
    fill_raft_config(group, &config);
    struct raft_start start = {.now_us = store_now_us(store),
                               .boot_us = boot_us,
                               .hard_state = *hard_state,
                               .entries = rec->entries,
                               .entries_count = rec->count};
    if (boot_us)
        start.read_limit =
            store_read_limit_now(store) + hlc_make(store_max_clock_offset_us(store), 0);
    tell_end(group, &start);
    if (rec->end_index) {
        start.end_index = rec->end_index;
        start.end_term = rec->end_term;
    }
    start.snapshot.index = group->checkpoint.index;
    start.snapshot.term = group->checkpoint.term;
    start.snapshot.conf = group->conf;
    int rc = raft_create(&config, &start, &group->turn.effects, &group->raft, err);
    if (!rc) {
        group->role = group->turn.effects.role;
        group->term = group->turn.effects.term;
        group->leader_node = group->turn.effects.leader_node;
    }
    return rc;
}

int group_restart_raft(struct group *group, const struct raft_hard_state *hard_state,
                       raft_index end_index, raft_term end_term, struct err *err)
{
    struct raft *before = group->raft;
    struct recovered empty = {.end_index = end_index, .end_term = end_term};
    int rc = start_raft(group, hard_state, &empty, store_now_us(group->store), err);
    if (!rc)
        raft_destroy(before);
    return rc;
}

static int recover_log(struct task *task, struct group *group, struct recovered *rec,
                       struct raft_hard_state *hard_state, struct err *err)
{
    struct wal_group_info info = {0};
    bool fits, known = wal_group_info(group->store->wal, group->id, &info);
    if (!known) {
        struct wal_recovery met;
        wal_recovery_get(group->store->wal, &met);
        rec->entries = mem_zalloc(1, sizeof(struct raft_entry *));
        if (!group->checkpoint.index && (!met.lost_unknown || group->route->is_new))
            return 0; /* it never wrote anything */
        hard_state->quarantine = RAFT_HARD_STATE_LOST;
        return group_reset_log(task, group, hard_state, err);
    }
    if (info.has_hard_state)
        *hard_state = info.hard_state;
    if (info.quarantine > hard_state->quarantine)
        hard_state->quarantine = info.quarantine;
    int rc = log_fits(task, group, &info, &fits, err);
    if (rc)
        return rc;
    if (info.truncated_index > group->checkpoint.index && hard_state->quarantine == RAFT_HEALTHY)
        hard_state->quarantine = RAFT_LOG_LOST; /* cut beyond what the state holds */
    if (info.truncated_index > group->checkpoint.index)
        fits = false;
    if (fits)
        return read_entries(task, group, group->checkpoint.index, info.last, rec, err);
    rec->entries = mem_zalloc(1, sizeof(struct raft_entry *));
    return group_reset_log(task, group, hard_state, err);
}

/* ---- a damaged log and nobody who could refill it ---- */

static int refuse_loss(const struct group *group, const struct wal_group_info *info,
                       raft_index first, struct err *err)
{
    char place[600] = "the log";
    struct wal_recovery met;
    wal_recovery_get(group->store->wal, &met);
    wal_pos at = info->damaged_at ? info->damaged_at : met.lost_unknown;
    if (at)
        wal_place(group->store->wal, at, place, sizeof place);
    err_set(err, ERR_DATA_CORRUPTED,
            "%s is corrupt: the entries of group %u (%s) from number %llu on are lost", place,
            group->id, group->id == 1 ? "definitions of tables and roles" : "rows of tables",
            (unsigned long long)first);
    return err_hint(err, "Copy the directory first. Start with --accept-loss to continue without "
                         "the transactions committed in that group from that entry on. Then dump "
                         "the databases (pg_dump) and load them into a new store.");
}

/* Entries that say nothing take the places of those that are lost, and of all whose rows files may
 * hold: no index comes twice. */
static int fill_places(struct task *task, struct group *group, struct recovered *rec,
                       struct raft_hard_state *hard_state, raft_index first, raft_index last,
                       raft_term term, struct err *err)
{
    size_t n = last < first ? 0 : last - first + 1;
    rec->entries = mem_resize(rec->entries, (rec->count + n + 1) * sizeof(struct raft_entry *));
    for (size_t i = 0; i < n; i++) {
        struct raft_entry *entry = raft_entry_create(RAFT_ENTRY_NOOP, NULL, 0);
        entry->index = first + i;
        entry->term = term;
        rec->entries[rec->count++] = entry;
    }
    hard_state->quarantine = RAFT_HEALTHY;
    if (hard_state->term < term)
        hard_state->term = term;
    int rc = 0;
    size_t done = 0;
    do {
        size_t some = n - done < FILL_ENTRIES ? n - done : FILL_ENTRIES;
        struct wal_write write = {.group = group->id,
                                  .entries = rec->entries + rec->count - n + done,
                                  .n_entries = (uint32_t)some,
                                  .hard_state = done + some == n ? hard_state : NULL};
        rc = wal_append_wait(task, group->store->wal, &write, err);
        done += some;
    } while (!rc && done < n);
    return rc;
}

/* A node alone has no copy to be made whole from: it starts when told to go on without. */
static int judge_loss(struct task *task, struct group *group, struct recovered *rec,
                      struct raft_hard_state *hard_state, struct err *err)
{
    struct wal_group_info info = {0};
    if (!store_is_alone(group->store) || hard_state->quarantine == RAFT_HEALTHY)
        return 0;
    wal_group_info(group->store->wal, group->id, &info);
    const struct raft_entry *end = rec->count ? rec->entries[rec->count - 1] : NULL;
    raft_index first = (end ? end->index : group->checkpoint.index) + 1, last = info.end_index;
    raft_term term = end ? end->term : group->checkpoint.term;
    bool whole = last && last < first; /* it was a vote that was lost: nobody else gives any */
    if (!whole && !group->store->config.accept_loss)
        return refuse_loss(group, &info, first, err);
    if (last < hard_state->commit)
        last = hard_state->commit;
    for (size_t i = 0; i < group->tablets.count; i++)
        if (last < lsm_flushed(group->tablets.items[i]->lsm))
            last = lsm_flushed(group->tablets.items[i]->lsm);
    if (!whole && group->store->log)
        log_event(group->store->log, LOG_ERROR, "loss_accepted", LOG_U64("group", group->id),
                  LOG_U64("first", first), LOG_U64("last", last));
    return fill_places(task, group, rec, hard_state, first, last,
                       info.end_term > term ? info.end_term : term, err);
}

/* All others are gone and the group has not heard of it: an operator has given them up
 * (storage/placement/quorum_recovery.h). One more entry makes this replica the only voter. */
static int go_on_alone(struct task *task, struct group *group, struct recovered *rec,
                       struct err *err)
{
    struct raft_conf conf = group->conf;
    struct node_set self = node_set_of(group->store->node);
    size_t len;
    for (size_t i = 0; i < rec->count; i++) {
        const struct raft_entry *e = rec->entries[i];
        if (e->kind == RAFT_ENTRY_CONF &&
            raft_conf_decode(e->bytes, e->size_bytes, &conf, &len, err))
            return err->code;
    }
    if (node_set_equal(group_conf_nodes(&conf, RAFT_VOTER | RAFT_VOTER_OUTGOING), self) &&
        !group_conf_is_outdated(group->store, &conf))
        return 0;
    uint8_t bytes[RAFT_CONF_ENCODED_MAX];
    raft_term term = rec->count ? rec->entries[rec->count - 1]->term : group->checkpoint.term;
    group_conf_make(group->store, self, &conf);
    conf.index = group->checkpoint.index + rec->count + 1;
    len = raft_conf_encode(&conf, bytes);
    struct raft_entry *entry = raft_entry_create(RAFT_ENTRY_CONF, bytes, (uint32_t)len);
    entry->index = conf.index;
    entry->term = term ? term : 1;
    rec->entries = mem_resize(rec->entries, (rec->count + 1) * sizeof(struct raft_entry *));
    rec->entries[rec->count++] = entry;
    struct wal_write write = {.group = group->id, .entries = &entry, .n_entries = 1};
    return wal_append_wait(task, group->store->wal, &write, err);
}

int group_recover(struct task *task, struct group *group, struct err *err)
{
    uint64_t boot_us = group->store->first_boot ? 0 : group->store->boot_us;
    int rc = load_checkpoint(task, group, err);
    if (!rc)
        rc = open_tablets(task, group, err);
    struct recovered rec = {0};
    struct raft_hard_state hard_state = {0};
    if (!rc)
        rc = recover_log(task, group, &rec, &hard_state, err);
    if (!rc)
        rc = judge_loss(task, group, &rec, &hard_state, err);
    if (!rc && store_is_alone(group->store))
        rc = go_on_alone(task, group, &rec, err);
    if (!rc)
        rc = start_raft(group, &hard_state, &rec, boot_us, err);
    if (rc == ERR_DATA_CORRUPTED && rec.entries && !store_is_alone(group->store)) {
        /* What was read is no log: go on without it, as a replica that must be refilled. */
        drop_entries(&rec);
        if (hard_state.quarantine == RAFT_HEALTHY)
            hard_state.quarantine = RAFT_LOG_LOST;
        rc = group_reset_log(task, group, &hard_state, err);
        if (!rc)
            rc = start_raft(group, &hard_state, &rec, boot_us, err);
    }
    if (!rc)
        group_retention_recover(task, group);
    bool is_quarantined = !rc && hard_state.quarantine != RAFT_HEALTHY;
    group->is_emptied =
        is_quarantined && !node_set_has(node_set_load(&group->route->holders), group->store->node);
    if (is_quarantined && !group->is_emptied && group->store->log)
        log_event(group->store->log, LOG_ERROR, "group_quarantined", LOG_U64("group", group->id),
                  LOG_U64("kind", hard_state.quarantine));
    drop_entries(&rec);
    free(rec.entries);
    return rc;
}

#include "storage/lsm/lsm.h"

#include <assert.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/sort.h"
#include "storage/lsm/deleted_ranges.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_pending.h"
#include "storage/lsm/lsm_readers.h"
#include "storage/lsm/lsm_temp.h"

/* ---- schemas ---- */

static struct sst_key_schema *make_keys(const struct kv_schema *s, struct arena *arena)
{
    struct sst_key_schema *keys =
        arena_zalloc(arena, sizeof *keys + s->n_key * sizeof keys->parts[0]);
    keys->n_parts = s->n_key;
    for (uint16_t i = 0; i < s->n_key; i++) {
        const struct kv_column *c = &s->columns[s->key[i].column];
        keys->parts[i].column_id = c->id;
        keys->parts[i].part =
            (struct key_part){c->kind, s->key[i].desc, s->key[i].nulls_first, c->dec_scale};
    }
    return keys;
}

struct lsm_schema *lsm_schema_create(const struct kv_schema *schema)
{
    struct lsm_schema *s = mem_budget_zalloc(BUDGET_TABLETS, 1, sizeof *s);
    atomic_init(&s->refs, 1);
    arena_init(&s->arena, mem_budget_for_arena(BUDGET_TABLETS));
    kv_schema_encode(schema, &s->bytes);
    mem_budget_add(BUDGET_TABLETS, (int64_t)s->bytes.cap);
    struct err err;
    int code = kv_schema_decode(s->bytes.data, s->bytes.len, &s->arena, &s->schema, &err);
    assert(code == 0); /* what was just encoded */
    s->keys = make_keys(s->schema, &s->arena);
    return s;
}

void lsm_schema_unref(struct lsm_schema *s)
{
    if (atomic_fetch_sub(&s->refs, 1) != 1)
        return;
    mem_budget_add(BUDGET_TABLETS, -(int64_t)s->bytes.cap);
    buf_done(&s->bytes);
    arena_done(&s->arena);
    mem_budget_free(BUDGET_TABLETS, s);
}

struct lsm_schema *lsm_schema_ref(struct lsm_schema *s)
{
    atomic_fetch_add(&s->refs, 1);
    return s;
}

/* ---- versions ---- */

static struct lsm_version *alloc_version(struct lsm_node *node, size_t n_runs)
{
    struct lsm_version *v = mem_budget_zalloc(BUDGET_TABLETS, 1, sizeof *v);
    atomic_init(&v->refs, 1);
    v->node = node;
    v->runs = mem_budget_zalloc(BUDGET_TABLETS, n_runs + 1, sizeof *v->runs);
    return v;
}

void lsm_version_unref(struct lsm_version *v)
{
    if (atomic_fetch_sub_explicit(&v->refs, 1, memory_order_acq_rel) != 1)
        return;
    for (size_t r = 0; r < v->n_runs; r++) {
        for (size_t i = 0; i < v->runs[r].n_files; i++)
            lsm_file_unref(v->runs[r].files[i]);
        free(v->runs[r].files);
    }
    if (v->cache_id)
        sst_cache_drop_file(sst_store_cache(v->node->store), v->cache_id);
    deleted_ranges_destroy(v->deleted_ranges);
    lsm_readers_unref(v->readers);
    mem_budget_free(BUDGET_TABLETS, v->runs);
    mem_budget_free(BUDGET_TABLETS, v);
}

static int compare_files(const void *a, const void *b, void *arg)
{
    const struct manifest_file *x = &((const struct lsm_file *)a)->meta;
    const struct manifest_file *y = &((const struct lsm_file *)b)->meta;
    if (x->run != y->run)
        return x->run > y->run ? -1 : 1;
    int cmp = key_compare(x->min_key, x->min_key_len, y->min_key, y->min_key_len);
    return cmp ? cmp : (x->number > y->number) - (x->number < y->number);
}

static bool is_removed(const struct lsm_file *f, const uint64_t *remove, size_t n_remove)
{
    for (size_t i = 0; i < n_remove; i++)
        if (remove[i] == f->meta.number)
            return true;
    return false;
}

/* all: sorted by run, then key; a reference is taken on each. */
static struct lsm_version *build_version(struct lsm_node *node, struct lsm_file **all, size_t n)
{
    struct lsm_version *v = alloc_version(node, n);
    for (size_t i = 0; i < n;) {
        size_t k = i;
        while (k < n && all[k]->meta.run == all[i]->meta.run)
            k++;
        struct lsm_run *run = &v->runs[v->n_runs++];
        run->id = all[i]->meta.run;
        run->n_files = k - i;
        run->files = mem_alloc((k - i) * sizeof *run->files);
        for (size_t first = i; i < k; i++) {
            const struct manifest_file *f = &all[i]->meta;
            /* Points look into one file of a run. */
            assert(i == first || key_compare(all[i - 1]->meta.max_key, all[i - 1]->meta.max_key_len,
                                             f->min_key, f->min_key_len) < 0);
            lsm_file_ref(all[i]);
            run->files[run->n_files - (k - i)] = all[i];
            run->bytes += all[i]->meta.size_bytes;
            v->bytes += f->size_bytes;
            run->rows += f->row_count;
            v->rows += f->row_count;
            v->live_keys += f->key_count > f->delete_count ? f->key_count - f->delete_count : 0;
            v->max_ts = f->max_ts > v->max_ts ? f->max_ts : v->max_ts;
        }
    }
    return v;
}

struct lsm_version *lsm_version_edit(const struct lsm_version *old, struct lsm_file **add,
                                     size_t n_add, const uint64_t *remove, size_t n_remove)
{
    size_t n = n_add;
    for (size_t r = 0; r < old->n_runs; r++)
        n += old->runs[r].n_files;
    struct lsm_file **all = mem_alloc((n + 1) * sizeof *all);
    n = 0;
    for (size_t r = 0; r < old->n_runs; r++)
        for (size_t i = 0; i < old->runs[r].n_files; i++)
            if (!is_removed(old->runs[r].files[i], remove, n_remove))
                all[n++] = old->runs[r].files[i];
    for (size_t i = 0; i < n_add; i++) {
        all[n++] = add[i];
        if (add[i]->meta.number & LSM_TEMP_FILE) /* no manifest names it */
            sst_file_mark_obsolete(add[i]->sst);
    }
    sort_pointers((void **)all, n, compare_files, NULL, NULL);
    struct lsm_version *v = build_version(old->node, all, n);
    free(all);
    return v;
}

void lsm_note_change(struct lsm *lsm)
{
    struct lsm_set *set = lsm->set;
    if (set && !list_node_is_in(&lsm->changed_link)) {
        list_push_back(&set->changed, &lsm->changed_link);
        set->changed_count++;
    }
    if (!set || list_node_is_in(&lsm->active_link))
        return;
    list_push_back(&set->active, &lsm->active_link);
    hlc_time horizon = set->find_horizon(set, lsm->id.storage);
    if (horizon > atomic_load(&lsm->horizon))
        atomic_store(&lsm->horizon, horizon);
}

static struct lsm_snapshot *create_snapshot(const struct lsm *lsm);

static void leave_readers(struct lsm *lsm)
{
    lsm_readers_advance(lsm->readers, NULL, lsm_snapshot_release);
    lsm_readers_unref(lsm->readers);
}

void lsm_restart_readers(struct lsm *lsm)
{
    leave_readers(lsm);
    lsm->readers = lsm_readers_create();
}

void lsm_install(struct lsm *lsm, struct lsm_version *take_version)
{
    struct lsm_version *old = lsm->version;
    lsm_unshare(lsm);
    if (lsm->set)
        lsm->set->file_bytes += take_version->bytes - old->bytes;
    lsm_note_change(lsm);
    lsm->version = take_version;
    take_version->readers = lsm_readers_ref(lsm->readers);
    lsm_readers_advance(lsm->readers, create_snapshot(lsm), lsm_snapshot_release);
    lsm_version_unref(old);
    lsm_publish_backlog(lsm);
}

/* ---- life ---- */

void lsm_ref(struct lsm *lsm)
{
    atomic_fetch_add(&lsm->refs, 1);
}

void lsm_unref(struct lsm *lsm)
{
    if (atomic_fetch_sub(&lsm->refs, 1) != 1)
        return;
    struct lsm_node *node = lsm->node;
    atomic_fetch_sub(&node->mem_bytes, lsm->mem_charged);
    for (size_t i = 0; i < lsm->n_frozen; i++) {
        atomic_fetch_sub(&node->frozen_bytes, memtable_bytes(lsm->frozen[i]));
        memtable_unref(lsm->frozen[i]);
    }
    memtable_unref(lsm->mem);
    leave_readers(lsm);
    lsm_pending_end(lsm, UINT64_MAX);
    lsm_version_unref(lsm->version);
    lsm_schema_unref(lsm->schema);
    mem_budget_free(BUDGET_TABLETS, lsm);
    atomic_fetch_sub(&node->n_alive, 1);
}

static struct lsm *alloc_lsm(struct lsm_node *node, struct core *core, struct tablet_id id,
                             uint32_t group, struct lsm_schema *take_schema)
{
    struct lsm *lsm = mem_budget_zalloc(BUDGET_TABLETS, 1, sizeof *lsm);
    atomic_init(&lsm->refs, 1);
    lsm->node = node;
    lsm->core = core;
    lsm->id = id;
    lsm->group = group;
    lsm->schema = take_schema;
    lsm->mem = memtable_create();
    lsm->version = alloc_version(node, 0);
    lsm->readers = lsm_readers_create();
    lsm->version->readers = lsm_readers_ref(lsm->readers);
    wait_queue_init(&lsm->idle);
    lsm->mem_charged = memtable_bytes(lsm->mem);
    atomic_fetch_add(&node->mem_bytes, lsm->mem_charged);
    atomic_fetch_add(&node->n_alive, 1);
    lock_take(&node->lock);
    list_push_back(&node->tablets, &lsm->link);
    lock_give(&node->lock);
    return lsm;
}

struct lsm *lsm_create(struct lsm_node *node, struct core *core, struct tablet_id id,
                       uint32_t group, const struct kv_schema *schema)
{
    return alloc_lsm(node, core, id, group, lsm_schema_create(schema));
}

int lsm_open(struct lsm_node *node, struct core *core, struct tablet_id id, struct lsm **out,
             struct err *err)
{
    struct buf bytes = {0};
    struct manifest_file *files = NULL;
    struct manifest_tablet_info info;
    if (!manifest_tablet(node->manifest, id, &info, &bytes, &files))
        return err_set(err, ERR_INTERNAL_ERROR, "the manifest has no tablet %llu/%u",
                       (unsigned long long)id.storage, id.shard);
    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_schema *schema = NULL;
    int code = kv_schema_decode(bytes.data, bytes.len, &arena, &schema, err);
    buf_done(&bytes);
    if (code) {
        free(files);
        arena_done(&arena);
        return code;
    }
    struct lsm *lsm = alloc_lsm(node, core, id, info.group, lsm_schema_create(schema));
    lsm->flushed = info.flushed;
    arena_done(&arena);
    struct lsm_file **all = mem_alloc((info.n_files + 1) * sizeof *all);
    for (size_t i = 0; i < info.n_files; i++)
        all[i] = lsm_file_get(node, &files[i]);
    lsm_install(lsm, lsm_version_edit(lsm->version, all, info.n_files, NULL, 0));
    for (size_t i = 0; i < info.n_files; i++)
        lsm_file_unref(all[i]);
    free(all);
    free(files);
    lsm->schema_stored = true;
    *out = lsm;
    return 0;
}

static void leave_node(struct lsm *lsm)
{
    lsm_unshare(lsm);
    lock_take(&lsm->node->lock);
    list_remove(&lsm->link);
    list_remove(&lsm->filled_link);
    lock_give(&lsm->node->lock);
    struct lsm_set *set = lsm->set;
    if (!set)
        return;
    set->file_bytes -= lsm->version->bytes;
    set->changed_count -= list_node_is_in(&lsm->changed_link);
    set->removed_count++;
    list_remove(&lsm->changed_link);
    list_remove(&lsm->active_link);
    lsm->set = NULL;
}

void lsm_close(struct task *task, struct lsm *lsm)
{
    lsm->closing = true;
    leave_node(lsm);
    while (lsm->background)
        wait_queue_wait_always(task, &lsm->idle);
    lsm_unref(lsm);
}

void lsm_drop(struct lsm *lsm)
{
    atomic_store(&lsm->dropped, true);
    /* A flush or compaction may still install files, which the drop may have deleted by then. */
    lsm_restart_readers(lsm);
    leave_node(lsm);
    lsm_unref(lsm);
}

struct tablet_id lsm_id(const struct lsm *lsm)
{
    return lsm->id;
}
const struct kv_schema *lsm_schema(const struct lsm *lsm)
{
    return lsm->schema->schema;
}

void lsm_alter(struct lsm *lsm, const struct kv_schema *schema)
{
    const struct kv_schema *now = lsm->schema->schema;
    /* Columns that were kept for a backup go without a new version. */
    if (schema->version < now->version ||
        (schema->version == now->version && schema->n_columns >= now->n_columns))
        return;
    struct lsm_schema *old = lsm->schema;
    lsm_unshare(lsm);
    lsm->schema = lsm_schema_create(schema);
    lsm->schema_stored = false;
    lsm_schema_unref(old);
    lsm_note_change(lsm);
}

void lsm_horizon_set(struct lsm *lsm, hlc_time horizon)
{
    hlc_time before = atomic_load(&lsm->horizon);
    if (horizon <= before)
        return;
    atomic_store(&lsm->horizon, horizon);
    if (before)
        lsm_purge_on_horizon(lsm);
}

void lsm_find_gaps(const struct lsm *lsm, struct time_ranges *out)
{
    out->count = 0;
    if (lsm->set && lsm->set->find_gaps)
        lsm->set->find_gaps(lsm->set, lsm->id, lsm_flushed(lsm), out);
}

bool lsm_find_kept(const struct lsm *lsm, struct arena *arena, struct lsm_spans *out)
{
    const struct lsm_set *set = lsm->set;
    uint64_t flushed = lsm_flushed(lsm);
    uint64_t index = flushed > lsm->trim.index ? flushed : lsm->trim.index;
    return set && set->find_kept && set->find_kept(set, lsm->id, index, arena, out);
}

void lsm_prepare_gc(struct lsm *lsm, struct lsm_gc *gc)
{
    gc->horizon = atomic_load(&lsm->horizon);
    lsm_find_gaps(lsm, &gc->gaps);
    if (gc->gaps.count)
        lsm_readers_add_gaps(lsm->readers, &gc->gaps);
}

/* ---- writing ---- */

bool lsm_has_entry(const struct lsm *lsm, uint64_t index)
{
    for (size_t i = 0; i < lsm->n_frozen; i++)
        if (index <= lsm->frozen[i]->max_index)
            return true; /* frozen and on its way */
    return index <= lsm->flushed;
}

void lsm_write(struct task *task, struct lsm *lsm, uint64_t index, const struct lsm_write *w)
{
    if (lsm_has_entry(lsm, index))
        return;
    struct memtable *m = lsm->mem;
    memtable_insert(task, m, w->key, w->key_len, w->ts, w->op == LSM_DELETE,
                    w->op == LSM_DELETE && w->row, w->row, w->row ? w->row_len : 0);
    lsm->inheriting_rows += w->op == LSM_PUT && w->row && row_inherits(w->row, w->row_len);
    if (!m->min_index || index < m->min_index)
        m->min_index = index;
    if (index > m->max_index)
        m->max_index = index;
    lsm_note_change(lsm);
    lsm_account_memory(lsm);
}

bool lsm_freeze(struct lsm *lsm)
{
    if (lsm->mem->count == 0 || lsm->n_frozen == LSM_FROZEN_MAX || lsm->held)
        return false;
    struct lsm_node *node = lsm->node;
    lsm_unshare(lsm);
    lsm->frozen[lsm->n_frozen++] = lsm->mem;
    atomic_fetch_add(&node->frozen_bytes, memtable_bytes(lsm->mem));
    atomic_fetch_sub(&node->mem_bytes, lsm->mem_charged);
    lsm->mem = memtable_create();
    lsm->mem_charged = memtable_bytes(lsm->mem);
    atomic_fetch_add(&node->mem_bytes, lsm->mem_charged);
    atomic_store(&lsm->mem_bytes, 0);
    lock_take(&node->lock);
    list_remove(&lsm->filled_link);
    lock_give(&node->lock);
    lsm_note_change(lsm);
    return true;
}

void lsm_hold(struct lsm *lsm, bool held)
{
    lsm->held = held;
    if (held)
        return;
    wait_queue_wake_all(&lsm->idle);
    if (atomic_load(&lsm->freeze_deferred))
        lsm_freeze_soon(lsm);
}

uint64_t lsm_unflushed_from(const struct lsm *lsm)
{
    uint64_t from = lsm->mem->min_index;
    for (size_t i = 0; i < lsm->n_frozen; i++)
        if (!from || lsm->frozen[i]->min_index < from)
            from = lsm->frozen[i]->min_index;
    if (lsm->pending && (!from || lsm->pending->index < from))
        from = lsm->pending->index;
    return from;
}

uint64_t lsm_flushed(const struct lsm *lsm)
{
    return lsm->pending ? lsm_pending_find_last(lsm, UINT64_MAX) : lsm->flushed;
}

void lsm_background_done(struct lsm *lsm)
{
    lsm->background--;
    wait_queue_wake_all(&lsm->idle);
    lsm_unref(lsm);
}

/* ---- snapshots ---- */

struct lsm_snapshot *lsm_snapshot_take(struct lsm *lsm)
{
    lsm_account_skipped_keys(lsm);
    return create_snapshot(lsm);
}

static struct lsm_snapshot *create_snapshot(const struct lsm *lsm)
{
    size_t n = 1 + lsm->n_frozen;
    struct lsm_snapshot *s = mem_alloc(sizeof *s + n * sizeof s->mems[0]);
    *s = (struct lsm_snapshot){.node = lsm->node, .version = lsm->version};
    atomic_init(&s->refs, 1);
    atomic_fetch_add_explicit(&lsm->version->refs, 1, memory_order_relaxed);
    s->schema = lsm_schema_ref(lsm->schema);
    s->horizon = atomic_load(&lsm->horizon);
    s->has_pending = lsm->pending;
    s->mems[s->n_mems++] = lsm->mem;
    for (size_t i = lsm->n_frozen; i-- > 0;)
        s->mems[s->n_mems++] = lsm->frozen[i];
    for (size_t i = 0; i < s->n_mems; i++)
        memtable_ref(s->mems[i]);
    return s;
}

struct lsm_snapshot *lsm_snapshot_ref(struct lsm_snapshot *snapshot)
{
    atomic_fetch_add_explicit(&snapshot->refs, 1, memory_order_relaxed);
    return snapshot;
}

void lsm_snapshot_release(struct lsm_snapshot *s)
{
    if (!s || atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) != 1)
        return;
    for (size_t i = 0; i < s->n_mems; i++)
        memtable_unref(s->mems[i]);
    lsm_version_unref(s->version);
    lsm_schema_unref(s->schema);
    free(s->listed);
    free(s);
}

void lsm_stats_get(const struct lsm *lsm, struct lsm_stats *out)
{
    *out = lsm->stats;
    out->memtable_rows = lsm->mem->count;
    out->memtable_bytes = memtable_bytes(lsm->mem);
    for (size_t i = 0; i < lsm->n_frozen; i++) {
        out->memtable_rows += lsm->frozen[i]->count;
        out->memtable_bytes += memtable_bytes(lsm->frozen[i]);
    }
    struct lsm_count count = lsm_count_estimate(lsm);
    out->rows_est = count.live_rows;
    out->outdated_share = (float)(count.versions - count.live_rows) / (float)(count.versions + 1);
    out->runs = lsm->version->n_runs;
    for (size_t r = 0; r < lsm->version->n_runs; r++)
        out->files += lsm->version->runs[r].n_files;
    out->file_bytes = lsm->version->bytes;
    out->bytes_est = out->memtable_bytes + out->file_bytes;
    out->awaits_horizon = lsm_purge_awaits_horizon(lsm);
}

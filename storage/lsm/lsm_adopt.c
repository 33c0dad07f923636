/* lsm_adopt.c: pins the files of one tree, and places them in the runs of another. */
#include "storage/lsm/lsm_adopt.h"

#include <assert.h>

#include "base/encoding/history.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_span_rows.h"
#include "storage/lsm/lsm_trim.h"
#include "storage/lsm/manifest_pin.h"

/* ---- offers ---- */

static void release_pins(struct lsm_node *node, const struct manifest_file *files, size_t count)
{
    /* After a failed edit, only recovery knows which files the trees have. */
    for (size_t i = 0; i < count && !atomic_load(&node->failed); i++) {
        struct manifest_pin pin = {files[i].number, files[i].uid, files[i].size_bytes};
        manifest_pin_release(node->manifest, &pin);
    }
}

/* The manifest changes before the tree does, so its log covers all that a snapshot lacks. */
static bool copy_tombstones(struct lsm_offer *offer, struct tablet_id id, struct lsm_spans spans)
{
    struct tombstone_log all = {0};
    if (!manifest_copy_tombstones(offer->node->manifest, id, &all))
        return !offer->file_count;

    struct buf_reader in = buf_reader_of(all.versions.data, all.versions.len);
    offer->tombstones.forgotten_ts = all.forgotten_ts;
    for (struct history_version version; history_take(&in, &version);)
        if (lsm_spans_contain(spans, version.key, version.key_len))
            tombstone_log_add(&offer->tombstones, version.key, version.key_len, version.ts);
    buf_done(&all.versions);
    return true;
}

bool lsm_offer_init(struct lsm_offer *offer, struct lsm_snapshot *snapshot, struct tablet_id id,
                    struct lsm_spans spans)
{
    size_t count;
    *offer =
        (struct lsm_offer){.node = snapshot->node, .files = lsm_snapshot_files(snapshot, &count)};
    while (offer->file_count < count &&
           manifest_pin_named(offer->node->manifest, offer->files[offer->file_count].number))
        offer->file_count++;

    if (offer->file_count == count && copy_tombstones(offer, id, spans))
        return true;
    lsm_offer_done(offer);
    return false;
}

void lsm_offer_init_received(struct lsm_offer *offer, struct lsm_node *node,
                             const struct manifest_file *files, size_t file_count, hlc_time now)
{
    *offer = (struct lsm_offer){node, files, file_count, {.forgotten_ts = now}};
    for (size_t i = 0; i < file_count; i++)
        manifest_pin_new(node->manifest, files[i].number);
}

void lsm_offer_done(struct lsm_offer *offer)
{
    release_pins(offer->node, offer->files, offer->file_count);
    buf_done(&offer->tombstones.versions);
}

/* ---- choosing files ---- */

/* The files that the tree will add, in the order of the offer. Each has a pin of its own. */
struct chosen {
    struct arena arena;
    struct buf files; /* An array of struct manifest_file. */
};

static void add_chosen(struct chosen *chosen, struct lsm_node *node, struct manifest_file file)
{
    file.min_key = arena_memdup(&chosen->arena, file.min_key, file.min_key_len);
    file.max_key = arena_memdup(&chosen->arena, file.max_key, file.max_key_len);
    manifest_pin_new(node->manifest, file.number);
    buf_put(&chosen->files, &file, sizeof file);
}

static int choose_file(struct task *task, struct lsm *lsm, const struct lsm_adoption *adoption,
                       struct lsm_file *file, struct chosen *chosen, struct err *err)
{
    bool has_arriving, has_outdated;
    if (lsm_span_rows_find(task, adoption->arriving, file, &has_arriving, err) ||
        lsm_span_rows_find(task, adoption->kept, file, &has_outdated, err))
        return err->code;
    if (!has_arriving)
        return 0;
    if (!has_outdated) {
        add_chosen(chosen, lsm->node, file->meta);
        return 0;
    }

    struct lsm_out out;
    int code = lsm_span_rows_copy(task, adoption->arriving, file, lsm, &out, err);
    for (size_t i = 0; i < out.n_files; i++)
        add_chosen(chosen, lsm->node, out.files[i]);
    lsm_out_done(&out);
    return code;
}

/* ---- installing them ---- */

static bool overlaps_last_run(const struct lsm_version *version, const struct manifest_file *file)
{
    if (!version->n_runs || version->runs[version->n_runs - 1].id)
        return false;

    const struct lsm_run *last = &version->runs[version->n_runs - 1];
    for (size_t i = 0; i < last->n_files; i++) {
        const struct manifest_file *other = &last->files[i]->meta;
        if (key_compare(other->max_key, other->max_key_len, file->min_key, file->min_key_len) >= 0)
            return key_compare(other->min_key, other->min_key_len, file->max_key,
                               file->max_key_len) <= 0;
    }
    return false;
}

/* The tree has no version of the arriving keys, so only the order among the new runs matters. Files
 * of the source's last run join the last run where they fit, and then need no compaction. */
static void assign_runs(const struct lsm *lsm, struct manifest_file *files, size_t count,
                        bool may_join_last)
{
    uint64_t source_run = 0, run = lsm_next_run(lsm);
    for (size_t i = count; i-- > 0;) {
        run += files[i].run != source_run;
        source_run = files[i].run;
        bool is_last = may_join_last && !source_run && !overlaps_last_run(lsm->version, &files[i]);
        files[i].run = is_last ? 0 : run;
    }
}

static int install(struct task *task, struct lsm *lsm, struct manifest_file *files, size_t count,
                   uint64_t index, const struct tombstone_log *tombstones, struct err *err)
{
    while (lsm->flushing)
        wait_queue_wait_always(task, &lsm->idle);
    assert(!lsm_unflushed_from(lsm) && lsm->flushed < index);

    /* The output of a running compaction may span any gap in the last run. Waiting for it would
     * stall the group, so the files then become upper runs. */
    bool owns_last_run = !lsm->compacting;
    lsm->flushing = true;
    lsm->compacting = true;
    assign_runs(lsm, files, count, owns_last_run);

    struct manifest_commit *commit = lsm_commit_flushed(task, lsm, files, count, index, tombstones);
    int code = manifest_commit_wait(task, commit, err);
    if (code) {
        lsm_fail(lsm->node, err);
    } else {
        /* A paused scan may still read keys that have left, of which these files have versions. */
        lsm_restart_readers(lsm);
        lsm_install_received(lsm, files, count, NULL, 0);
        lsm->flushed = index;
        lsm_trim_request(lsm, index);
    }

    lsm->flushing = false;
    if (owns_last_run)
        lsm->compacting = false;
    wait_queue_wake_all(&lsm->idle);
    return code;
}

void lsm_adopt_begin(struct lsm *lsm, uint64_t index)
{
    lsm->adoption_index = index;
    lsm_freeze_soon(lsm);
}

int lsm_adopt(struct task *task, struct lsm *lsm, const struct lsm_adoption *adoption,
              const struct lsm_offer *offer, struct err *err)
{
    assert(lsm->adoption_index == adoption->index);
    assert(lsm_spans_are_disjoint(adoption->arriving, adoption->kept));
    if (lsm_flush(task, lsm, err) || lsm_trim_spans(task, lsm, adoption->arriving, adoption->kept,
                                                    adoption->previous_index, err))
        return err->code;

    struct chosen chosen = {0};
    int code = 0;
    arena_init(&chosen.arena, NULL);
    for (size_t i = 0; i < offer->file_count && !code; i++) {
        struct lsm_file *file = lsm_file_get(lsm->node, &offer->files[i]);
        code = choose_file(task, lsm, adoption, file, &chosen, err);
        lsm_file_unref(file);
    }

    struct manifest_file *files = (struct manifest_file *)chosen.files.data;
    size_t count = chosen.files.len / sizeof *files;
    if (!code)
        code = install(task, lsm, files, count, adoption->index, &offer->tombstones, err);
    if (!code)
        lsm_schedule_compaction(lsm);

    release_pins(lsm->node, files, count);
    buf_done(&chosen.files);
    arena_done(&chosen.arena);
    return code;
}

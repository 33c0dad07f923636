/* lsm_adopt.c: pins the files of one tree, and places them in the runs of another. */
#include "storage/lsm/transfer/lsm_adopt.h"

#include <assert.h>

#include "base/encoding/history.h"
#include "base/encoding/row.h"
#include "base/varint.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_pending.h"
#include "storage/lsm/lsm_span_rows.h"
#include "storage/lsm/lsm_trim.h"
#include "storage/lsm/manifest_pin.h"

/* ---- offers ---- */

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
                    struct lsm_spans spans, hlc_time now)
{
    size_t count;
    *offer =
        (struct lsm_offer){.node = snapshot->node, .files = lsm_snapshot_files(snapshot, &count)};
    while (offer->file_count < count &&
           manifest_pin_named(offer->node->manifest, offer->files[offer->file_count].number))
        offer->file_count++;

    /* The manifest lacks the tombstone log of a pending adoption. */
    offer->tombstones.forgotten_ts = snapshot->has_pending ? now : 0;
    if (offer->file_count == count && (snapshot->has_pending || copy_tombstones(offer, id, spans)))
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
    /* After a failed edit, only recovery knows which files the trees have. */
    for (size_t i = 0; i < offer->file_count && !atomic_load(&offer->node->failed); i++) {
        const struct manifest_file *file = &offer->files[i];
        struct manifest_pin pin = {file->number, file->uid, file->size_bytes};
        manifest_pin_release(offer->node->manifest, &pin);
    }
    buf_done(&offer->tombstones.versions);
}

/* ---- choosing files ---- */

static int choose_file(struct task *task, struct lsm *lsm, const struct lsm_adoption *adoption,
                       struct lsm_file *file, struct lsm_pending *chosen, struct err *err)
{
    bool has_arriving, has_outdated;
    if (lsm_span_rows_find(task, adoption->arriving, file, &has_arriving, err) ||
        lsm_span_rows_find(task, adoption->kept, file, &has_outdated, err))
        return err->code;
    if (!has_arriving)
        return 0;
    if (!has_outdated) {
        lsm_pending_add_file(lsm->node, chosen, file->meta);
        return 0;
    }

    struct lsm_out out;
    int code = lsm_span_rows_copy(task, adoption->arriving, file, lsm, &out, err);
    for (size_t i = 0; i < out.n_files; i++)
        lsm_pending_add_file(lsm->node, chosen, out.files[i]);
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
static void assign_runs(const struct lsm *lsm, struct manifest_file *files, size_t count)
{
    /* A running flush or compaction may write to any gap in the last run, and a flush may have
     * taken the next ID. Waiting for them would stall the group. */
    bool may_join_last = !lsm->flushing && !lsm->compacting;
    uint64_t source_run = 0, run = lsm_next_run(lsm) + lsm->flushing;
    for (size_t i = count; i-- > 0;) {
        run += files[i].run != source_run;
        source_run = files[i].run;
        bool is_last = may_join_last && !source_run && !overlaps_last_run(lsm->version, &files[i]);
        files[i].run = is_last ? 0 : run;
    }
}

static bool is_valid_row(const uint8_t *row, size_t len)
{
    struct row_reader reader;
    if (!row_reader_init(&reader, row, len))
        return false;

    uint32_t column_id;
    struct datum value;
    int found;
    while ((found = row_next(&reader, &column_id, &value)) == 1)
        ;
    return found == 0;
}

bool lsm_offer_take_row(struct buf_reader *in, struct lsm_spans arriving, struct lsm_write *out)
{
    size_t key_len = 0, row_len = 0;
    uint8_t kind = buf_take_u8(in);
    hlc_time ts = buf_take_le64(in);
    const uint8_t *key = varint_take_sized(in, &key_len);
    const uint8_t *row = varint_take_sized(in, &row_len);
    if (in->bad || !lsm_spans_contain(arriving, key, key_len))
        return false;

    *out = (struct lsm_write){.op = kind == HISTORY_PUT ? LSM_PUT : LSM_DELETE,
                              .key = key,
                              .key_len = (uint32_t)key_len,
                              .ts = ts,
                              .row = row_len ? row : NULL,
                              .row_len = (uint32_t)row_len};
    return kind == HISTORY_DELETE || (kind == HISTORY_PUT && is_valid_row(row, row_len));
}

/* Appends a struct lsm_write for each offered version. */
static int decode_rows(struct task *task, struct buf_reader in, struct lsm_spans arriving,
                       struct buf *writes, struct err *err)
{
    enum { ROW_UNITS = 4 };
    while (buf_reader_left(&in)) {
        struct lsm_write write;
        if (!lsm_offer_take_row(&in, arriving, &write))
            return err_set(err, ERR_PROTOCOL_VIOLATION, "the rows of a key range are malformed");
        buf_put(writes, &write, sizeof write);
        task_tick(task, ROW_UNITS);
    }
    return 0;
}

static bool is_replacing_files(const struct lsm *lsm)
{
    return lsm->flushing && !lsm->flushes_memtables;
}

static void install(struct task *task, struct lsm *lsm, struct lsm_pending *take_chosen,
                    const struct buf *writes)
{
    enum { WRITE_UNITS = 12 };
    uint64_t index = take_chosen->index;
    assert(!is_replacing_files(lsm) && lsm_flushed(lsm) < index);

    /* The offer lists the newest version first. No flush may have only a part of the entry. */
    lsm_hold(lsm, true);
    for (size_t i = writes->len / sizeof(struct lsm_write); i-- > 0;) {
        lsm_write(task, lsm, index, (const struct lsm_write *)writes->data + i);
        task_tick(task, WRITE_UNITS);
    }

    /* A paused scan may still read keys that have left, of which these files have versions. */
    lsm_restart_readers(lsm);
    assign_runs(lsm, take_chosen->files, take_chosen->file_count);
    lsm_pending_append(lsm, take_chosen);
    lsm_install_received(lsm, take_chosen->files, take_chosen->file_count, NULL, 0);
    lsm_trim_request(lsm, index);
    lsm_hold(lsm, false);

    lsm_freeze(lsm);
    lsm_schedule_flush(lsm);
}

void lsm_adopt_begin(struct lsm *lsm, uint64_t index)
{
    lsm->adoption_index = index;
}

int lsm_adopt(struct task *task, struct lsm *lsm, const struct lsm_adoption *adoption,
              const struct lsm_offer *offer, struct err *err)
{
    assert(lsm->adoption_index == adoption->index);
    assert(lsm_spans_are_disjoint(adoption->arriving, adoption->kept));

    /* The files of a repair may have outdated versions of the arriving keys, so the trim must see
     * them. No repair can install files later, because the adoption has outdated it. */
    while (is_replacing_files(lsm))
        wait_queue_wait_always(task, &lsm->idle);
    if (lsm_trim_spans(task, lsm, adoption->arriving, adoption->kept, adoption->previous_index,
                       err))
        return err->code;

    struct lsm_pending *chosen = lsm_pending_create(adoption->index, &offer->tombstones);
    struct buf writes = {0};
    int code = decode_rows(task, offer->rows, adoption->arriving, &writes, err);
    for (size_t i = 0; i < offer->file_count && !code; i++) {
        struct lsm_file *file = lsm_file_get(lsm->node, &offer->files[i]);
        code = choose_file(task, lsm, adoption, file, chosen, err);
        lsm_file_unref(file);
    }

    if (code)
        lsm_pending_destroy(lsm->node, chosen);
    else
        install(task, lsm, chosen, &writes);
    buf_done(&writes);
    return code;
}

struct lsm_snapshot *lsm_adopt_take_durable(struct lsm *lsm, uint64_t *flushed)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(lsm);
    *flushed = lsm->flushed;
    if (!lsm->pending)
        return snapshot;

    size_t count;
    const struct manifest_file *files = lsm_snapshot_files(snapshot, &count);
    snapshot->n_listed = 0;
    for (size_t i = 0; i < count; i++)
        if (!lsm_pending_has_file(lsm, files[i].number))
            snapshot->listed[snapshot->n_listed++] = files[i];
    return snapshot;
}

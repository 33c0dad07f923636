/* lsm_scan_pause.c: pauses a scan, and resumes it on the same or a newer snapshot. */
#include "storage/lsm/lsm_scan_pause.h"

#include "storage/lsm/lsm_overlay.h"
#include "storage/lsm/lsm_scan_int.h"
#include "storage/lsm/lsm_share.h"

static struct lsm_snapshot *advance_reader(struct lsm_reader *reader)
{
    struct lsm_snapshot *old = reader->snapshot, *newest = reader->all->newest;
    if (!newest || newest->version == old->version ||
        !lsm_snapshot_serves(newest, old->schema->schema, reader->ts))
        return NULL;
    if (reader->all->gaps && time_ranges_overlap(reader->all->gaps, reader->ts, reader->limit))
        return NULL;

    reader->snapshot = lsm_overlay_move(old, newest);
    reader->generation++;
    return old;
}

static void register_reader(struct lsm_reader *reader, struct lsm_snapshot *snapshot,
                            const struct lsm_scan_spec *spec)
{
    struct lsm_readers *all = snapshot->version->readers;
    *reader = (struct lsm_reader){.all = all,
                                  .ts = spec->ts,
                                  .limit = spec->uncertain_limit > spec->ts ? spec->uncertain_limit
                                                                            : spec->ts,
                                  .advance = advance_reader,
                                  .snapshot = lsm_snapshot_ref(snapshot)};
    lock_take(&all->lock);
    list_push_back(&all->readers, &reader->link);
    struct lsm_snapshot *old = advance_reader(reader);
    lock_give(&all->lock);
    lsm_snapshot_release(old);
}

void scan_unregister(struct lsm_reader *reader)
{
    if (!reader->all)
        return;
    lock_take(&reader->all->lock);
    list_remove(&reader->link);
    lock_give(&reader->all->lock);
    lsm_snapshot_release(reader->snapshot);
    reader->all = NULL;
}

static struct lsm_snapshot *pin_snapshot(const struct lsm_reader *reader, uint64_t *generation)
{
    lock_take(&reader->all->lock);
    struct lsm_snapshot *snapshot = lsm_snapshot_ref(reader->snapshot);
    *generation = reader->generation;
    lock_give(&reader->all->lock);
    return snapshot;
}

/* A version that a later snapshot adds was written after the scan began, so it is not uncertain. */
static void limit_uncertainty(struct lsm_scan *scan)
{
    const struct lsm_snapshot *snapshot = scan->snapshot;
    hlc_time newest = snapshot->version->max_ts;
    for (size_t i = 0; i < snapshot->n_mems; i++) {
        hlc_time ts = atomic_load(&snapshot->mems[i]->max_ts);
        newest = ts > newest ? ts : newest;
    }
    if (newest < scan->spec.uncertain_limit)
        scan->spec.uncertain_limit = newest > scan->spec.ts ? newest : 0;
}

static void save_position(struct lsm_scan *scan)
{
    struct scan_source *second;
    const struct scan_source *first = scan_mark_first(scan, &second);
    buf_reset(&scan->resume_key);
    if (first)
        buf_put(&scan->resume_key, first->key, first->key_len);
    if (first && scan->spec.reverse)
        buf_put_u8(&scan->resume_key, 0);
}

void lsm_scan_pause(struct lsm_scan *scan)
{
    if (!scan || !scan->snapshot || !scan->spec.may_pause)
        return;
    if (scan_has_ended(scan) && !scan->spec.keeps_snapshot) {
        scan_release_snapshot(scan);
        return;
    }
    if (scan->in_span && !scan->must_seek)
        save_position(scan);
    if (!scan->reader.all) {
        limit_uncertainty(scan);
        register_reader(&scan->reader, scan->snapshot, &scan->spec);
    }
    lsm_snapshot_release(scan->snapshot);
    scan->snapshot = NULL;
}

void scan_resume(struct lsm_scan *scan)
{
    uint64_t generation = scan->generation;
    if (scan->snapshot || !scan->reader.all)
        return;
    scan->snapshot = pin_snapshot(&scan->reader, &scan->generation);
    if (scan->generation == generation)
        return;
    scan_set_up_sources(scan);
    scan->last_first = NULL;
    scan->skipped_keys = scan->memtable_work = 0;
    scan->interleaved_rows = scan->deleted.step_key_count = 0;
    scan->deleted.is_open = false;
    scan->must_seek = scan->in_span;
}

int scan_restore_position(struct task *task, struct lsm_scan *scan, struct err *err)
{
    struct kv_span span = scan->span;
    int code = 0;
    scan->must_seek = false;
    scan->has_enough |= !scan->resume_key.len;
    scan->span.start = scan->span.end = scan->resume_key.data;
    scan->span.start_len = scan->span.end_len = (uint32_t)scan->resume_key.len;
    scan_deleted_begin_span(scan);
    for (size_t i = 0; i < scan->n_sources && !code; i++) {
        scan->sources[i].ended = scan->has_enough;
        if (!scan->has_enough)
            code = scan_source_seek(task, scan, &scan->sources[i], err);
    }
    scan->span = span;
    return code;
}

struct lsm_snapshot *lsm_scan_snapshot(const struct lsm_scan *scan)
{
    uint64_t generation;
    return scan->snapshot ? lsm_snapshot_ref(scan->snapshot)
                          : pin_snapshot(&scan->reader, &generation);
}

uint64_t lsm_scan_refused_bytes(const struct lsm_scan *scan)
{
    return scan->refused_bytes;
}

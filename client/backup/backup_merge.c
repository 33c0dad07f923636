/* backup_merge.c: a multiway merge of the runs of one shard. */
#include "client/backup/backup_merge.h"

#include <stdlib.h>

#include "base/encoding/key.h"
#include "base/mem.h"
#include "client/backup/backup_encrypted.h"

struct backup_merge {
    hlc_time moment, floor;
    bool returns_deletions;
    struct backup_cursor cursors[BACKUP_MERGE_WAYS];
    /* The cursors that have not ended, sorted so that the one to read next is last. */
    struct backup_cursor *order[BACKUP_MERGE_WAYS];
    size_t n_order;
    struct buf key; /* The key that was returned last. */
    struct arena arena;
    struct backup_file scratch;
};

/* Advances a cursor that is not in m->order and inserts it there. The cursor of the base run is
 * usually the next to read again, which takes only one comparison. */
static int advance(struct backup_merge *m, struct backup_cursor *c, struct err *err)
{
    int rc = backup_cursor_next(c, err);
    if (rc || !c->version.kind)
        return rc;
    size_t at = m->n_order++;
    for (; at && history_compare(&m->order[at - 1]->version, &c->version) < 0; at--)
        m->order[at] = m->order[at - 1];
    m->order[at] = c;
    return 0;
}

static int start(struct backup_merge *m, const struct backup_run *runs, size_t n, struct err *err)
{
    int rc = 0;
    buf_reset(&m->key);
    for (size_t i = 0; i < n && !rc; i++) {
        backup_cursor_done(&m->cursors[i]);
        m->cursors[i] = (struct backup_cursor){.run = &runs[i]};
        rc = advance(m, &m->cursors[i], err);
    }
    return rc;
}

/* Finds the newest version of the next key at or before m->moment, which may be a tombstone. Sets
 * *out to NULL at the end. */
static int find_next(struct backup_merge *m, const struct history_version **out, struct err *err)
{
    /* The version that was returned last is still the first in the order. */
    int rc = m->key.len && m->n_order ? advance(m, m->order[--m->n_order], err) : 0;
    *out = NULL;
    while (m->n_order && !rc) {
        const struct history_version *v = &m->order[m->n_order - 1]->version;
        if (v->ts <= m->moment && key_compare(v->key, v->key_len, m->key.data, m->key.len) != 0) {
            buf_reset(&m->key);
            buf_put(&m->key, v->key, v->key_len);
            *out = v;
            return 0;
        }
        rc = advance(m, m->order[--m->n_order], err);
    }
    return rc;
}

static int open_scratch(struct backup_merge *m, struct err *err)
{
    if (backup_scratch_open(&m->scratch.store, err))
        return err->code;
    /* Encrypt the scratch file, because it holds table data. */
    m->scratch.store = backup_encrypted_open(m->scratch.store, NULL);
    m->scratch.path = m->scratch.store->place;
    m->scratch.ts = m->moment;
    return 0;
}

static int fold(struct backup_merge *m, const struct backup_run *runs, struct backup_run *out,
                struct err *err)
{
    struct backup_writer w = {.file = &m->scratch};
    const struct history_version *v;
    if (!m->scratch.store && open_scratch(m, err))
        return err->code;
    backup_writer_begin_run(&w, runs->storage, runs->shard);
    int rc = start(m, runs, BACKUP_MERGE_WAYS, err);
    while (!rc && !(rc = find_next(m, &v, err)) && v)
        rc = backup_writer_add(&w, v, err);
    if (!rc)
        rc = backup_writer_end_run(&w, BACKUP_CHANGES, err);
    *out = w.run;
    out->blocks = w.blocks.len ? arena_memdup(&m->arena, w.blocks.data, w.blocks.len) : NULL;
    backup_writer_done(&w);
    return rc;
}

static int fail_missing(struct err *err)
{
    err_set(err, ERR_DATA_CORRUPTED, "the rows of one table are missing from the backup");
    return ERR_DATA_CORRUPTED;
}

/* Skips the parts below `key`. The first segment of a part stands for the rest of a joined run. */
static const struct backup_run *seek_part(const struct backup_run *run, struct buf_reader key)
{
    for (const struct backup_run *segment = run->rest; segment; segment = segment->rest) {
        const struct backup_part *part = &segment->part;
        if (key_compare(part->start, part->start_len, key.at, buf_reader_left(&key)) > 0)
            break;
        if (segment->lower_part)
            run = segment;
    }
    return run;
}

/* Merges the runs of the rounds after range.known, and all rows if that is 0. */
static int open_runs(const struct backup_run *newest, struct backup_merge_range range,
                     struct buf_reader key, struct backup_merge **out, struct err *err)
{
    const struct backup_run *base = newest;
    size_t n = 0, first = 0;
    for (; base && base->kind == BACKUP_CHANGES && base->file->ts > range.known; base = base->older)
        n++;
    bool has_base = base && base->file->ts > range.known;
    if (newest && (!base || (has_base && base->kind != BACKUP_BASE)))
        return fail_missing(err);
    struct backup_merge *m = mem_zalloc(1, sizeof *m);
    m->moment = range.ts;
    m->floor = range.floor;
    arena_init(&m->arena, NULL);
    struct backup_run *queue = arena_array(&m->arena, struct backup_run, 2 * n + 1);
    for (n = 0; newest && newest != base; newest = newest->older)
        queue[n++] = *seek_part(newest, key);
    int rc = 0;
    for (; !rc && n - first >= BACKUP_MERGE_WAYS; first += BACKUP_MERGE_WAYS)
        rc = fold(m, queue + first, &queue[n++], err);
    if (has_base)
        queue[n++] = *seek_part(base, key);
    if (!rc)
        rc = start(m, queue + first, n - first, err);
    if (rc)
        backup_merge_close(m);
    else
        *out = m;
    return rc;
}

int backup_merge_open(const struct backup_run *newest, hlc_time moment, struct backup_merge **out,
                      struct err *err)
{
    return backup_merge_open_from(newest, moment, buf_reader_of(NULL, 0), out, err);
}

int backup_merge_open_from(const struct backup_run *newest, hlc_time moment, struct buf_reader key,
                           struct backup_merge **out, struct err *err)
{
    return newest ? open_runs(newest, (struct backup_merge_range){.ts = moment}, key, out, err)
                  : fail_missing(err);
}

int backup_merge_open_changes(const struct backup_run *newest, struct backup_merge_range range,
                              struct backup_merge **out, struct err *err)
{
    int rc = open_runs(newest, range, buf_reader_of(NULL, 0), out, err);
    if (!rc)
        (*out)->returns_deletions = true;
    return rc;
}

int backup_merge_next(struct backup_merge *m, const struct history_version **row, struct err *err)
{
    int rc;
    do
        rc = find_next(m, row, err);
    while (*row && ((m->floor && (*row)->ts <= m->floor) ||
                    ((*row)->kind != HISTORY_PUT && !m->returns_deletions)));
    return rc;
}

void backup_merge_close(struct backup_merge *m)
{
    if (!m)
        return;
    for (size_t i = 0; i < BACKUP_MERGE_WAYS; i++)
        backup_cursor_done(&m->cursors[i]);
    if (m->scratch.store)
        m->scratch.store->ops->close(m->scratch.store);
    buf_done(&m->key);
    arena_done(&m->arena);
    free(m);
}

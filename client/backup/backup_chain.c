/* backup_chain.c: loads a backup's chain of files and appends to it. */
#include "client/backup/backup_chain.h"

#include <stdlib.h>

#include "base/encoding/key.h"
#include "base/mem.h"

enum { SUMMARY_BYTES_MAX = 64 << 20 };

static uint64_t name_shard(uint64_t storage, uint16_t shard)
{
    return storage << 16 | shard;
}

static void forget_saved(struct backup_chain *c)
{
    intmap_done(&c->saved);
    intmap_init(&c->saved);
}

static int compare_starts(const struct backup_part *a, const struct backup_part *b)
{
    return key_compare(a->start, a->start_len, b->start, b->start_len);
}

static void append_run(struct backup_run *run, struct backup_run *rest)
{
    rest->is_continuation = true;
    run->last_segment->rest = rest;
    run->last_segment = rest->last_segment;
    run->kind = rest->kind;
    run->position = rest->position;
    run->pass = rest->pass;
    run->n_versions += rest->n_versions;
}

/* Returns false if the segment's run has already ended, or has other bounds. */
static bool add_segment(struct backup_chain *c, struct backup_run *segment)
{
    const struct backup_part *part = &segment->part;
    uint64_t name = name_shard(segment->storage, segment->shard);
    struct backup_run *highest = intmap_get(&c->saved, name), **link = &highest;
    while (*link && compare_starts(&(*link)->part, part) > 0)
        link = &(*link)->lower_part;

    struct backup_run *run = *link;
    segment->last_segment = segment;
    if (!run || compare_starts(&run->part, part) != 0) {
        segment->lower_part = run;
        *link = segment;
        intmap_put(&c->saved, name, highest);
        return true;
    }

    if (!backup_run_is_unfinished(run) ||
        key_compare(run->part.end, run->part.end_len, part->end, part->end_len) != 0)
        return false;
    append_run(run, segment);
    return true;
}

/* Returns whether the parts up to `run` begin with the shard, and have no gap or overlap (BP3). */
static bool are_adjacent(const struct backup_run *run)
{
    for (; run->lower_part; run = run->lower_part) {
        const struct backup_part *lower = &run->lower_part->part;
        if (key_compare(lower->end, lower->end_len, run->part.start, run->part.start_len) != 0)
            return false;
    }
    return !run->part.start_len;
}

/* Makes one run of a shard's parts, given the highest. It is cut unless all its keys were read,
 * because a resumed round can omit a dropped table whose history has expired. */
static struct backup_run *join_parts(struct backup_run *run)
{
    bool is_cut = run->part.end_len || backup_run_is_unfinished(run);
    for (struct backup_run *lower; (lower = run->lower_part); run = lower) {
        is_cut |= lower->kind == BACKUP_CUT || backup_run_is_unfinished(lower);
        append_run(lower, run);
    }
    run->kind = is_cut ? BACKUP_CUT : run->kind;
    return run;
}

/* The runs of a round count once its last file is there. Returns false if they do not fit. */
static bool add_runs(struct backup_chain *c, struct backup_file *f)
{
    bool is_full = !c->shards.count;
    c->full_bytes += is_full ? f->size_bytes + f->data_bytes : 0;
    for (struct backup_run *run = f->runs; run; run = run->next) {
        if (!add_segment(c, run))
            return false;
        c->later_run_count += !is_full && !run->is_continuation;
    }
    if (f->is_checkpoint)
        return true;
    for (size_t i = 0; i < c->saved.entry_count; i++)
        if (!are_adjacent(c->saved.entries[i].value))
            return false;

    const struct backup_file *last = backup_chain_last(c);
    c->gap_ts = last && f->from == last->ts ? c->gap_ts : f->ts;
    for (size_t i = 0; i < c->saved.entry_count; i++) {
        struct backup_run *run = join_parts(c->saved.entries[i].value);
        /* Unchanged parts are in the file only to show that none is missing. */
        if (run->part.end_len && run->kind == BACKUP_CHANGES && !run->n_versions)
            continue;
        run->older = intmap_put(&c->shards, name_shard(run->storage, run->shard), run);
    }
    forget_saved(c);
    return true;
}

/* Returns the file that may summarize the next ones, or NULL. */
static struct backup_file *load_ahead(struct backup_chain *c, uint64_t highest)
{
    struct backup_file *f = arena_new(&c->arena, struct backup_file);
    uint64_t number = c->n_files + BACKUP_SUMMARY_FILES;
    struct err ignored; /* It is reported when the chain has reached that file. */
    return number > highest || backup_file_load(c->store, number, &c->arena, f, &ignored) ? NULL
                                                                                          : f;
}

/* `ahead` is the result of load_ahead, whose summary this function consumes. */
static int load_next(struct backup_chain *c, struct backup_file *ahead, struct err *err)
{
    static const struct backup_file none;
    const struct backup_file *before = c->n_files ? c->files[c->n_files - 1] : &none;
    bool is_loaded = ahead && ahead->number == c->n_files + 1;
    struct backup_file *f = is_loaded ? ahead : arena_new(&c->arena, struct backup_file);
    /* The first file is always read, because its checksum tells whether a summary belongs here. */
    if (ahead && !is_loaded)
        is_loaded =
            backup_file_load_summarized(c->store, c->n_files + 1, &ahead->summary, &c->arena, f) &&
            c->n_files && memcmp(f->sum_before, before->sum, BACKUP_SUM_BYTES) == 0;
    if (!is_loaded && backup_file_load(c->store, c->n_files + 1, &c->arena, f, err))
        return err->code;
    if (f->ts != before->ts)
        forget_saved(c);
    if (memcmp(f->sum_before, before->sum, BACKUP_SUM_BYTES) != 0 || f->ts < before->ts ||
        (f->ts == before->ts && !before->is_checkpoint) || !add_runs(c, f))
        return err_set(
            err, ERR_DATA_CORRUPTED,
            "%s does not continue the previous file: it was renamed or belongs to another backup",
            f->path);
    c->files = mem_resize(c->files, (c->n_files + 1) * sizeof(struct backup_file *));
    c->files[c->n_files++] = f;
    return 0;
}

int backup_chain_open(struct backup_chain *c, struct backup_store *take_store, struct err *err)
{
    uint64_t highest;
    *c = (struct backup_chain){.store = take_store};
    arena_init(&c->arena, NULL);
    intmap_init(&c->shards);
    intmap_init(&c->saved);
    if (c->store->ops->list(c->store, &highest, err))
        return err->code;
    for (struct backup_file *ahead = NULL; c->n_files < highest;) {
        if (c->n_files % BACKUP_SUMMARY_FILES == 0)
            ahead = load_ahead(c, highest);
        if (load_next(c, ahead, &c->broken))
            break;
    }
    /* Connection, key and credential errors do not mean that the chain is broken, so they fail the
     * whole operation. */
    if (c->broken.code != ERR_CONNECTION_FAILURE && c->broken.code != ERR_CONFIG_FILE_ERROR &&
        c->broken.code != ERR_INVALID_AUTHORIZATION_SPECIFICATION)
        return 0;
    *err = c->broken;
    return err->code;
}

int backup_chain_extend(struct backup_chain *c, struct err *err)
{
    return load_next(c, NULL, err);
}

int backup_chain_check_files(const struct backup_chain *c, struct err *err)
{
    *err = c->broken;
    if (err->code)
        return err->code;

    for (size_t i = 0; i < c->n_files; i++)
        for (const struct backup_run *run = c->files[i]->runs; run; run = run->next)
            if (run->data_number && backup_run_check_data_file(run, err))
                return err->code;
    return 0;
}

void backup_chain_close(struct backup_chain *c)
{
    c->store->ops->close(c->store);
    free(c->files);
    buf_done(&c->summary);
    intmap_done(&c->shards);
    intmap_done(&c->saved);
    arena_done(&c->arena);
}

const struct backup_file *backup_chain_last(const struct backup_chain *c)
{
    size_t count = c->n_files;
    while (count && c->files[count - 1]->is_checkpoint)
        count--;
    return count ? c->files[count - 1] : NULL;
}

const struct backup_run *backup_chain_saved_run(const struct backup_chain *c, uint64_t storage,
                                                uint16_t shard, const struct backup_part *part)
{
    const struct backup_run *run = intmap_get(&c->saved, name_shard(storage, shard));
    while (run && compare_starts(&run->part, part) != 0)
        run = run->lower_part;
    return run;
}

const struct backup_run *backup_chain_run(const struct backup_chain *c,
                                          const struct backup_file *last, uint64_t storage,
                                          uint16_t shard)
{
    const struct backup_run *run = last ? intmap_get(&c->shards, name_shard(storage, shard)) : NULL;
    while (run && run->file->ts > last->ts)
        run = run->older;
    return run && run->kind != BACKUP_CUT ? run : NULL;
}

/* A restore may need a request for each run, which takes about as long as restoring RUN_COST_BYTES
 * of a full backup. RUNS_MAX bounds the memory for the indexes to a few hundred megabytes. */
bool backup_chain_is_fragmented(const struct backup_chain *c)
{
    enum { FILES_MIN = 20000, RUN_COST_BYTES = 256 * 1024, RUNS_MAX = 2000000 };
    return c->n_files >= FILES_MIN &&
           (c->later_run_count >= RUNS_MAX || c->later_run_count * RUN_COST_BYTES >= c->full_bytes);
}

/* Checks that the writer still holds the lock and that the first and last files are unchanged
 * (invariant 2 in backup_chain.h). A cleanup job removes either the oldest files or all of them, so
 * this is enough to detect one. `backup verify` checks the files in between. */
static int check_in_place(const struct backup_chain *c, struct err *err)
{
    struct backup_store *store = c->store;
    bool is_held, is_whole = true;
    if (store->ops->check_lock(store, &is_held, err))
        return err->code;
    for (size_t i = 0; c->n_files && is_whole && i < 2; i++) {
        const struct backup_file *f = c->files[i ? c->n_files - 1 : 0];
        uint64_t size_bytes;
        if (store->ops->size(store, f->number, true, &size_bytes, err))
            return err->code;
        is_whole = size_bytes == f->size_bytes;
    }
    if (is_held && is_whole)
        return 0;
    err_set(err, ERR_IO_ERROR, "%s of %s %s removed or replaced during the backup",
            is_whole ? "the lock" : "files", store->place, is_whole ? "was" : "were");
    return err_hint(err, is_whole ? "Check whether another cairnctl is writing to this backup. If "
                                    "not, run the command again."
                                  : "Each backup file depends on all earlier files. Restore the "
                                    "missing files, or start a new backup in another directory.");
}

int backup_chain_begin(struct backup_chain *c, struct backup_file *file, struct err *err)
{
    if (check_in_place(c, err))
        return err->code;
    if (c->n_files)
        memcpy(file->sum_before, c->files[c->n_files - 1]->sum, BACKUP_SUM_BYTES);
    file->store = c->store;
    file->number = c->n_files + 1;
    buf_reset(&c->summary);
    size_t count = file->number % BACKUP_SUMMARY_FILES ? 0 : BACKUP_SUMMARY_FILES - 1;
    for (size_t i = c->n_files - count; i < c->n_files && c->summary.len < SUMMARY_BYTES_MAX; i++)
        backup_file_summarize(c->files[i], &c->summary);
    file->summary = buf_reader_of(c->summary.data, c->summary.len);
    return c->store->ops->begin(c->store, file->number, err);
}

int backup_chain_commit(struct backup_chain *c, struct err *err)
{
    if (check_in_place(c, err) || c->store->ops->commit(c->store, err))
        return err->code;
    return backup_chain_extend(c, err);
}

void backup_chain_end(struct backup_chain *c)
{
    c->store->ops->end(c->store);
}

/* backup_feed.c: chooses the chain and the files of a standby's next step. See backup_feed.h. */
#include "client/backup/backup_feed.h"

#include <stdlib.h>

#include "base/mem.h"
#include "client/backup/backup_cache.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_text.h"

#define SECOND_US UINT64_C(1000000)
/* A chain without news is compared with the other chains this often. */
#define SEARCH_US SECOND_US
/* A silent chain is listed after this time, which then doubles. That finds several lost files. */
#define LISTING_US_MIN (15 * SECOND_US)
#define LISTING_US_MAX (240 * SECOND_US)

/* A reader applies a step at once, so a step ends with the file that takes it past these limits. */
enum { STEP_BYTES = 32 << 20, STEP_FILES = 1000 };
enum { CORRUPT_CHAINS_MAX = 8, SEARCH_REST_FACTOR = 3 };

/* What a chain offers to a reader. A later value is better. */
enum fit { FIT_NOTHING, FIT_RELOAD, FIT_FULL_BACKUP, FIT_CHANGES };

struct source {
    char *place;
    struct backup_chain chain;
    hlc_time corrupt_ts; /* The first round with a corrupt block, or HLC_MAX. */
};

struct backup_feed {
    const char *place;
    const struct backup_access *access;
    struct source *source; /* The current chain, or NULL. */
    struct backup_series series;
    bool is_one_chain;
    uint64_t search_due_us, listing_due_us, listing_us;
    struct err failure; /* It is repeated until the next search is due. */
    hlc_time until;
    struct backup_step step;
    struct buf changed;
};

static bool is_corruption(int code)
{
    return code == ERR_DATA_CORRUPTED || code == ERR_IO_ERROR;
}

/* ---- one chain ---- */

static void close_source(struct source *s)
{
    if (!s)
        return;
    backup_chain_close(&s->chain);
    free(s->place);
    free(s);
}

static struct source *open_source(const struct backup_feed *f, const char *place, struct err *err)
{
    struct backup_store *store;
    char *own = memcpy(mem_alloc(strlen(place) + 1), place, strlen(place) + 1);
    if (backup_place_open(own, f->access, &store, err)) {
        free(own);
        return NULL;
    }
    struct source *s = mem_alloc(sizeof *s);
    *s = (struct source){.place = own, .corrupt_ts = HLC_MAX};
    if (!backup_chain_open(&s->chain, backup_cache_open(store, BACKUP_CACHE_MEMORY_BYTES), err))
        return s;
    close_source(s);
    return NULL;
}

/* Loads the next file, which should exist. If it is unusable, the chain becomes broken. */
static int extend(struct backup_chain *c, uint64_t size_bytes, struct err *err)
{
    if (!backup_cache_add(c->store, c->n_files + 1, size_bytes, err) &&
        !backup_chain_extend(c, err))
        return 0;
    if (!is_corruption(err->code) && err->code != ERR_FEATURE_NOT_SUPPORTED)
        return err->code;
    c->broken = *err;
    err_clear(err);
    return 0;
}

/* Loads the files that have been added. */
static int refresh(struct source *s, struct err *err)
{
    struct backup_chain *c = &s->chain;
    while (!c->broken.code) {
        uint64_t bytes;
        if (c->store->ops->size(c->store, c->n_files + 1, true, &bytes, err))
            return err->code;
        if (bytes == BACKUP_MISSING)
            break;
        if (extend(c, bytes, err))
            return err->code;
    }
    return 0;
}

static int find_highest(const struct backup_feed *f, uint64_t *highest, struct err *err)
{
    struct backup_store *store;
    if (backup_place_open(f->source->place, f->access, &store, err))
        return err->code;
    int rc = store->ops->list(store, highest, err);
    store->ops->close(store);
    return rc;
}

/* Finds out whether the next file of the current chain is lost, and not just unwritten. */
static int look_past_end(struct backup_feed *f, struct err *err)
{
    struct backup_chain *c = &f->source->chain;
    uint64_t bytes, highest = 0;
    if (c->broken.code)
        return 0;
    if (c->store->ops->size(c->store, c->n_files + 2, true, &bytes, err))
        return err->code;
    if (backup_clock_us() >= f->listing_due_us) {
        if (find_highest(f, &highest, err))
            return err->code;
        f->listing_us = f->listing_us < LISTING_US_MAX ? 2 * f->listing_us : LISTING_US_MAX;
        f->listing_due_us = backup_clock_us() + f->listing_us;
    }
    return bytes != BACKUP_MISSING || highest > c->n_files ? extend(c, 0, err) : 0;
}

/* Returns the position of the first file whose timestamp is above `ts`. */
static size_t find_after(const struct backup_chain *c, hlc_time ts)
{
    size_t low = 0, high = c->n_files;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (c->files[middle]->ts > ts)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Returns the file that ends the round at `ts`, or NULL. */
static const struct backup_file *find_round(const struct backup_chain *c, hlc_time ts)
{
    size_t at = find_after(c, ts);
    const struct backup_file *file = at ? c->files[at - 1] : NULL;
    return file && file->ts == ts && !file->is_checkpoint ? file : NULL;
}

static bool may_end_step(const struct source *s, const struct backup_file *file)
{
    return file->from && file->has_indexes && file->ts < s->corrupt_ts;
}

/* Returns whether the chain has all changes since `applied`. A file after `applied` must exist. */
static bool has_changes_since(const struct backup_chain *c, hlc_time applied)
{
    size_t at = find_after(c, applied);
    while (c->files[at]->is_checkpoint)
        at++;
    return find_round(c, applied) || (c->files[at]->from && c->files[at]->from <= applied);
}

static enum fit find_fit(const struct backup_feed *f, const struct source *s)
{
    const struct backup_chain *c = &s->chain;
    hlc_time applied = f->step.applied;
    size_t at = find_after(c, applied);
    while (at < c->n_files && !may_end_step(s, c->files[at]))
        at++;
    if (at == c->n_files)
        return FIT_NOTHING;
    if (!has_changes_since(c, applied))
        return c->files[at]->ts <= f->until ? FIT_RELOAD : FIT_NOTHING;
    return c->files[0]->ts > applied ? FIT_FULL_BACKUP : FIT_CHANGES;
}

/* ---- choosing the chain ---- */

struct search {
    struct source *best;
    enum fit fit;
    hlc_time end_ts; /* The latest timestamp in the chains that were examined. */
    bool has_ended;  /* Older chains cannot be better. */
    bool has_unfinished;
    struct err problem; /* Why one of these chains cannot be followed. */
};

static void note_problem(const struct source *s, struct search *search)
{
    const struct backup_chain *c = &s->chain;
    const struct backup_file *last = backup_chain_last(c);
    search->has_unfinished |= !last && !c->broken.code;
    if (last && last->ts > search->end_ts)
        search->end_ts = last->ts;
    if (search->problem.code)
        return;
    search->problem = c->broken;
    if (search->problem.code)
        err_hint(&search->problem, "Replace the file with an intact copy. Otherwise the standby "
                                   "continues after the primary's next full backup.");
    if (search->problem.code || !last || last->has_indexes || search->has_unfinished)
        return;
    err_set(&search->problem, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the backup %s has no index entries, which a standby needs", s->place);
    err_hint(&search->problem, "On the primary, run \"cairnctl backup schedule\" with --continuous "
                               "and --with-indexes.");
}

static int examine(struct backup_feed *f, const char *place, struct search *search, struct err *err)
{
    bool is_current = f->source && strcmp(f->source->place, place) == 0;
    struct source *s = is_current ? f->source : open_source(f, place, err);
    if (!s || (is_current && (refresh(s, err) || look_past_end(f, err))))
        return err->code;
    enum fit fit = find_fit(f, s);
    const struct backup_file *last = backup_chain_last(&s->chain);
    bool is_at_end = last && last->ts == f->step.applied;
    note_problem(s, search);
    /* A chain that ends earlier may be a new one, whose predecessor has gone further. */
    search->has_ended = fit == FIT_CHANGES || is_at_end || (fit && !f->step.applied);
    if (fit > search->fit || (!search->best && is_at_end)) {
        struct source *worse = search->best;
        search->best = s;
        search->fit = fit;
        s = worse;
    }
    if (s != f->source)
        close_source(s);
    return 0;
}

/* Lists the chains, unless the destination is known to be a single chain. */
static int list_chains(struct backup_feed *f, struct err *err)
{
    if (f->is_one_chain)
        return 0;
    backup_series_forget(&f->series);
    if (backup_series_list(&f->series, err))
        return err->code;
    uint64_t bytes = BACKUP_MISSING;
    if (!f->series.count && f->series.root->ops->size(f->series.root, 1, true, &bytes, err))
        return err->code;
    f->is_one_chain = bytes != BACKUP_MISSING;
    if (f->series.count || f->is_one_chain)
        return 0;
    err_set(err, ERR_IO_ERROR, "there is no backup in %s", f->place);
    return err_hint(err, "On the primary, run \"cairnctl backup schedule\" with this destination, "
                         "--continuous and --with-indexes.");
}

/* Makes the best chain the current one. The newest chain is read first, because its predecessor has
 * passed its full backup by the time that backup is complete. */
static int choose_source(struct backup_feed *f, struct err *err)
{
    struct search search = {0};
    int rc = list_chains(f, err);
    if (!rc && f->is_one_chain)
        rc = examine(f, f->place, &search, err);
    for (size_t i = f->series.count; !rc && !search.has_ended && i-- > 0;)
        rc = examine(f, f->series.folders[i].place, &search, err);
    if (search.best != f->source)
        close_source(rc ? search.best : f->source);
    if (rc)
        return rc;
    f->source = search.best;
    f->step.newest_ts = search.end_ts;
    if (search.fit)
        return 0;
    *err = search.problem;
    if (err->code || search.end_ts >= f->step.applied || search.has_unfinished)
        return err->code;
    err_set(err, ERR_IO_ERROR, "the archive %s ends before %s, which the standby has applied",
            f->place, backup_text_timestamp(f->step.applied).s);
    return err_hint(err, "Its newest files are missing. Put them back, or wait for the primary's "
                         "next full backup.");
}

/* ---- a step ---- */

static const struct backup_file *choose_end(const struct backup_feed *f)
{
    const struct backup_chain *c = &f->source->chain;
    const struct backup_file *end = NULL;
    size_t first = find_after(c, f->step.applied);
    uint64_t bytes = 0;
    for (size_t i = first; i < c->n_files && c->files[i]->ts <= f->until; i++) {
        if (end && !f->step.is_reload && (bytes >= STEP_BYTES || i - first >= STEP_FILES))
            break;
        bytes += c->files[i]->size_bytes + c->files[i]->data_bytes;
        end = may_end_step(f->source, c->files[i]) ? c->files[i] : end;
    }
    return end;
}

static int verify_run(const struct backup_run *run, struct err *err)
{
    struct backup_cursor c = {.run = run};
    struct buf_reader block;
    int rc = 0;
    for (uint64_t left = backup_run_count_blocks(run, UINT32_MAX); !rc && left; left--)
        rc = backup_cursor_next_block(&c, &block, err);
    backup_cursor_done(&c);
    return rc;
}

/* Verifies the runs that begin in a file, and adds their shards to f->changed. */
static int take_file(struct backup_feed *f, const struct backup_file *file, struct err *err)
{
    if (backup_cache_add(file->store, file->number, file->size_bytes, err))
        return err->code;
    for (const struct backup_run *run = file->runs; run; run = run->next) {
        struct backup_shard shard = {run->storage, run->shard};
        if (run->is_continuation)
            continue;
        if (verify_run(run, err))
            return err->code;
        buf_put(&f->changed, &shard, sizeof shard);
        /* A table that was copied again says nothing of its deleted rows. */
        f->step.is_reload |= run->kind == BACKUP_BASE && run->older && !run->older->is_staged &&
                             run->older->file->ts <= f->step.applied;
    }
    return 0;
}

static int compare_shards(const void *left, const void *right)
{
    const struct backup_shard *a = left, *b = right;
    if (a->storage != b->storage)
        return a->storage < b->storage ? -1 : 1;
    return a->shard - b->shard;
}

static void sort_changed(struct backup_feed *f)
{
    struct backup_shard *shards = (struct backup_shard *)f->changed.data;
    size_t total = f->changed.len / sizeof *shards, count = 0;
    if (total)
        qsort(shards, total, sizeof *shards, compare_shards);
    for (size_t i = 0; i < total; i++)
        if (!count || compare_shards(&shards[count - 1], &shards[i]))
            shards[count++] = shards[i];
    f->step.changed = shards;
    f->step.changed_count = count;
}

/* Fills the step from the current chain. If a block is corrupt, it ends the chain before that
 * round, and sets *must_repeat. */
static int make_step(struct backup_feed *f, bool *must_repeat, struct err *err)
{
    struct source *s = f->source;
    struct backup_chain *c = &s->chain;
    f->step.is_reload = !has_changes_since(c, f->step.applied);
    const struct backup_file *end = choose_end(f);
    buf_reset(&f->changed);
    for (size_t i = find_after(c, f->step.applied); end && !f->step.is_reload && i < end->number;
         i++) {
        if (!find_round(c, c->files[i]->ts) || !take_file(f, c->files[i], err))
            continue;
        if (!is_corruption(err->code))
            return err->code;
        s->corrupt_ts = c->files[i]->ts;
        c->broken = *err;
        err_clear(err);
        *must_repeat = true;
        return 0;
    }
    sort_changed(f);
    f->step.file = end;
    f->step.newest_ts = backup_chain_last(c)->ts;
    f->listing_us = LISTING_US_MIN;
    f->listing_due_us = backup_clock_us() + f->listing_us;
    return 0;
}

/* A search that has to open long chains is repeated less often. */
static void postpone_search(struct backup_feed *f, uint64_t began_us)
{
    uint64_t now_us = backup_clock_us(), rest_us = SEARCH_REST_FACTOR * (now_us - began_us);
    f->search_due_us = now_us + (rest_us > SEARCH_US ? rest_us : SEARCH_US);
}

static int find_step(struct backup_feed *f, struct err *err)
{
    if (f->source && refresh(f->source, err))
        return err->code;
    for (int repeats = 0;; repeats++) {
        bool must_repeat = false;
        enum fit fit = f->source ? find_fit(f, f->source) : FIT_NOTHING;
        bool is_urgent = fit == FIT_RELOAD || (f->source && f->source->chain.broken.code);
        if (fit < FIT_FULL_BACKUP && (is_urgent || backup_clock_us() >= f->search_due_us)) {
            uint64_t began_us = backup_clock_us();
            int failure = choose_source(f, err);
            postpone_search(f, began_us);
            if (failure)
                return failure;
            fit = f->source ? find_fit(f, f->source) : FIT_NOTHING;
        }
        int rc = fit ? make_step(f, &must_repeat, err) : 0;
        if (rc || !must_repeat)
            return rc;
        if (repeats == CORRUPT_CHAINS_MAX) {
            *err = f->source->chain.broken;
            return err->code;
        }
    }
}

int backup_feed_next(struct backup_feed *feed, hlc_time applied, hlc_time until,
                     const struct backup_step **step, struct err *err)
{
    bool is_same = applied == feed->step.applied;
    if (feed->failure.code && is_same && backup_clock_us() < feed->search_due_us) {
        *err = feed->failure;
        return err->code;
    }
    if (feed->source)
        backup_cache_clear(feed->source->chain.store);
    /* After a step, the next call must not report "nothing yet" while another chain has more. */
    feed->search_due_us = is_same ? feed->search_due_us : 0;
    feed->until = until;
    feed->step = (struct backup_step){.applied = applied, .newest_ts = feed->step.newest_ts};
    err_clear(&feed->failure);
    int rc = find_step(feed, err);
    if (!rc) {
        if (feed->step.file)
            backup_cache_fill_on_demand(feed->source->chain.store, backup_scratch_find_room());
        *step = feed->step.file ? &feed->step : NULL;
        return 0;
    }
    feed->failure = *err;
    if (feed->search_due_us < backup_clock_us())
        postpone_search(feed, backup_clock_us());
    if (rc != ERR_CONNECTION_FAILURE) { /* The file may be replaced, so nothing of it is kept. */
        close_source(feed->source);
        feed->source = NULL;
    }
    return rc;
}

void backup_feed_look_again(struct backup_feed *feed)
{
    feed->search_due_us = feed->listing_due_us = 0;
}

hlc_time backup_feed_get_newest_ts(const struct backup_feed *feed)
{
    return feed->step.newest_ts;
}

/* ---- reading a step ---- */

static bool is_staged(const struct backup_file *file, uint64_t storage)
{
    struct backup_staged table;
    for (struct buf_reader in = file->origin.staged; backup_staged_take(&in, &table);)
        if (table.storage == storage)
            return true;
    return false;
}

bool backup_feed_continues(const struct backup_feed *feed, uint64_t storage, uint16_t shard_count,
                           enum backup_holding holding)
{
    const struct backup_chain *c = &feed->source->chain;
    if (holding != BACKUP_HOLDS_STAGED || feed->step.is_reload)
        return holding == BACKUP_HOLDS_NOTHING || !feed->step.is_reload;
    /* Each chain copies staged tables at its own pace. */
    const struct backup_file *start = find_round(c, feed->step.applied);
    for (uint16_t shard = 0; start && shard < shard_count; shard++) {
        const struct backup_run *had = backup_chain_run(c, start, storage, shard);
        const struct backup_run *run = backup_chain_run(c, feed->step.file, storage, shard);
        while (run && run != had && run->kind == BACKUP_CHANGES)
            run = run->older;
        if (had && run != had)
            return false;
    }
    return start;
}

int backup_feed_read(struct backup_feed *feed, struct backup_shard shard,
                     enum backup_holding holding, struct backup_merge **out, struct err *err)
{
    const struct backup_step *step = &feed->step;
    const struct backup_run *run =
        backup_chain_run(&feed->source->chain, step->file, shard.storage, shard.shard);
    if ((!run || run->is_staged) && !is_staged(step->file, shard.storage))
        return err_set(err, ERR_DATA_CORRUPTED, "%s lacks shard %u of physical table %llu",
                       step->file->path, shard.shard, (unsigned long long)shard.storage);
    if (run && holding == BACKUP_HOLDS_NOTHING)
        return backup_merge_open(run, step->file->ts, out, err);
    struct backup_merge_range range = {.known = step->applied,
                                       .floor = holding == BACKUP_HOLDS_ROWS ? step->applied : 0,
                                       .ts = step->file->ts};
    return backup_merge_open_changes(run, range, out, err);
}

int backup_feed_open(const char *place, const struct backup_access *access,
                     struct backup_feed **out, struct err *err)
{
    struct backup_feed *feed = mem_alloc(sizeof *feed);
    *feed = (struct backup_feed){.place = place, .access = access, .listing_us = LISTING_US_MIN};
    if (backup_series_open(&feed->series, place, access, err)) {
        backup_feed_close(feed);
        return err->code;
    }
    *out = feed;
    return 0;
}

void backup_feed_close(struct backup_feed *feed)
{
    if (!feed)
        return;
    close_source(feed->source);
    backup_series_close(&feed->series);
    buf_done(&feed->changed);
    free(feed);
}

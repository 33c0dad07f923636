/* backup_copy.c: reads the shards of a round, several at a time.
 *
 * A backup divides a shard into parts at the bounds of its tablets (recovery.md, BP1 to BP3).
 *
 * A shard that is already in the backup is updated in one of two ways, which may change from page
 * to page:
 * - By changes. The leader knows all changes and deletions since the last file, and sends those.
 * - By comparison. The leader has forgotten deletions or may have lost writes, so it sends the
 *   newer rows and the keys of all other rows. A key that exists only in the backup has been
 *   deleted.
 *
 * After the tables, a round spends a limited time on staged tables (base/encoding/backup_origin.h).
 * tests/model/feed_explorer.c checks these rules:
 *
 * 1. A pass over a staged shard copies the changes up to one stable timestamp, and can take many
 *    rounds. It leaves out newer versions, which a later pass reads in any case.
 * 2. Once the table is in the catalog, a round reads its changes since the last complete pass.
 * 3. A gap in the chain voids the passes, because the job may have lost writes too.
 */
#include <stdio.h>

#include "base/encoding/key.h"
#include "client/backup/backup_env.h"
#include "client/backup/backup_merge.h"
#include "client/backup/backup_partial.h"
#include "client/backup/backup_round_int.h"

enum { SEGMENT_BYTES = 4 << 20, REST_US_MAX = 500000 };
/* Staged tables get this part of the interval, so that a standby can load them without lagging. */
enum { STAGED_TIME_DIVISOR = 3 };
/* The interval of rounds during a bulk load (standby.md, SB15). */
enum { LOAD_INTERVAL_US = 1000000 };

/* A shard, or a part of one, that is being read. */
struct lane {
    bool is_active;
    struct backup_table table;
    uint16_t shard;
    /* The shard's newest run in the backup, or NULL if the shard is new. */
    const struct backup_run *had;
    struct history_range range;
    struct buf after;
    hlc_time stable_ts; /* The end of a staged shard's pass, or 0 for any other shard. */
    /* A held round collects each segment in `spool`. Other rounds write straight to the file. */
    struct backup_writer spool, *writer;
    /* Reads the backup's existing rows for the comparison. It is opened on first use. */
    struct backup_merge *merge;
    const struct history_version *old;
    uint64_t rows_read, rows_estimate, work;
    struct backup_part part;
};

struct copying {
    struct backup_round *r;
    struct lane lanes[BACKUP_LANES_MAX];
    struct backup_table table; /* The table of the next shard. */
    uint16_t shard;
    uint64_t shard_rows, shard_work;
    bool is_staged; /* The round has come to the staged tables. */
    /* The staged shards that are furthest behind come first, so that no shard is starved. */
    hlc_time laggard_ts;
    bool has_passed_laggards;
    struct buf_reader staged;
    hlc_time stable_ts;
    uint64_t work_done; /* The work of the finished shards. */
    struct buf splits;  /* The response to SPLITS, or empty. */
    /* The keys of the next shard that no lane has taken yet, and their estimates. */
    struct backup_part rest;
    uint64_t rest_rows, rest_work;
    uint64_t delegated_bytes_min;
    struct buf delegated; /* An array of struct backup_delegated_part. */
};

static const char *name_of(const struct lane *l)
{
    if (l->stable_ts)
        return "a staged table";
    return *l->table.name ? l->table.name : "the catalog";
}

/* ---- one page ---- */

static int compare_keys(const struct history_version *a, const uint8_t *key, size_t key_len)
{
    return key_compare(a->key, a->key_len, key, key_len);
}

/* Compares the backup's next row with `v`, or with the end of the part if `v` is NULL. */
static int compare_old(const struct lane *l, const struct history_version *v)
{
    if (v)
        return compare_keys(l->old, v->key, v->key_len);
    return l->part.end_len && compare_keys(l->old, l->part.end, l->part.end_len) >= 0 ? 1 : -1;
}

/* Advances through the backup's rows up to the key of `v`, or to the end if `v` is NULL. The
 * cluster no longer has the rows between the previous key and that one, so they are written as
 * deletions. Fails if `v` refers to a row that the backup should have but lacks. */
static int compare_up_to(struct lane *l, const struct history_version *v, struct err *err)
{
    bool is_known = false;
    int cmp;
    struct buf_reader after = buf_reader_of(l->range.after, l->range.after_len);
    if (!l->merge && (backup_merge_open_from(l->had, l->range.floor, after, &l->merge, err) ||
                      backup_merge_next(l->merge, &l->old, err)))
        return err->code;
    /* A version above the floor does not show that its key existed at the floor. */
    int cmp_max = v && v->ts > l->range.floor ? -1 : 0;
    int after_min = l->range.after_ts > l->range.floor ? 0 : 1;
    while (l->old && (cmp = compare_old(l, v)) <= cmp_max) {
        struct history_version gone = {.kind = HISTORY_DELETE,
                                       .ts = l->stable_ts ? l->stable_ts : l->range.floor,
                                       .key = l->old->key,
                                       .key_len = l->old->key_len};
        bool is_gone =
            cmp < 0 && compare_keys(l->old, l->range.after, l->range.after_len) >= after_min;
        is_known = v && cmp == 0 && l->old->ts == v->ts;
        if ((is_gone && backup_writer_add(l->writer, &gone, err)) ||
            backup_merge_next(l->merge, &l->old, err))
            return err->code;
    }
    if (!v || v->kind != HISTORY_KNOWN || is_known)
        return 0;
    err_set(err, ERR_DATA_CORRUPTED, "%s has an old row that is missing from the backup",
            name_of(l));
    return err_hint(err, "The cluster may have lost writes. Keep this backup, and start a new one "
                         "in another directory.");
}

static void continue_after(struct lane *l, const struct history_version *v)
{
    buf_reset(&l->after);
    buf_put(&l->after, v->key, v->key_len);
    l->range.after = l->after.data;
    l->range.after_len = l->after.len;
    l->range.after_ts = v->ts;
}

static int take_versions(struct lane *l, uint8_t flags, struct buf_reader *in, struct err *err)
{
    bool compares =
        l->range.known && l->range.floor != l->range.known && !(flags & HISTORY_CHANGES_ONLY);
    struct history_version v = {0};
    for (; history_take(in, &v); l->rows_read++)
        if ((compares && compare_up_to(l, &v, err)) ||
            (v.kind != HISTORY_KNOWN && (!l->stable_ts || v.ts <= l->stable_ts) &&
             backup_writer_add(l->writer, &v, err)))
            return err->code;
    if (in->bad)
        return backup_link_fail_answer(err);
    if (flags & HISTORY_LAST)
        return compares && !(flags & HISTORY_DROPPED) ? compare_up_to(l, NULL, err) : 0;
    continue_after(l, &v);
    return 0;
}

/* Ends the lane's segment after a page with these flags. */
static int end_segment(struct backup_round *r, struct lane *l, uint8_t flags, struct err *err)
{
    enum backup_run_kind kind = flags & HISTORY_DROPPED ? BACKUP_CUT
                                : l->had                ? BACKUP_CHANGES
                                                        : BACKUP_BASE;
    if (!r->is_held)
        return backup_writer_end_run(l->writer, kind, err);
    bool is_whole_shard = !l->after.len && !l->part.end_len;
    if (kind == BACKUP_CHANGES && !l->spool.run.n_versions && is_whole_shard && !l->had->is_staged)
        return 0;
    l->spool.run.part = l->part;
    l->spool.run.is_staged = l->stable_ts;
    l->spool.run.pass.known = l->range.known;
    l->spool.run.pass.stable_ts = l->stable_ts;
    if (!(flags & HISTORY_LAST))
        l->spool.run.position = (struct history_version){
            .ts = l->range.after_ts, .key = l->after.data, .key_len = l->after.len};
    if (backup_round_begin_file(r, err))
        return err->code;
    return backup_writer_add_segment(&r->writer, &l->spool, kind, err);
}

static void close_lane(struct lane *l)
{
    backup_merge_close(l->merge);
    backup_writer_done(&l->spool);
    buf_done(&l->after);
    *l = (struct lane){0};
}

static int take_page(struct copying *c, struct lane *l, struct buf_reader in, struct err *err)
{
    struct backup_round *r = c->r;
    uint8_t flags = buf_take_u8(&in);
    /* A chain that does not supersede others leaves time for its successor's full backup. */
    bool may_hurry = r->job->copies_staged && r->job->supersedes;
    if (flags & HISTORY_LOADING && may_hurry && r->job->suggested_every_us > LOAD_INTERVAL_US)
        r->job->suggested_every_us = LOAD_INTERVAL_US;
    if (flags & HISTORY_COLLECTED)
        l->range.floor = r->file.from = r->file.ts;
    l->writer->run.is_in_doubt |= (flags & HISTORY_IN_DOUBT) != 0;
    /* A job can discard its staged tables at any time. They are then copied again, if at all. */
    if (l->stable_ts && flags & (HISTORY_NARROWED | HISTORY_DROPPED)) {
        flags = HISTORY_DROPPED | HISTORY_LAST;
        in = buf_reader_of(NULL, 0);
    } else if (flags & (HISTORY_NARROWED | HISTORY_DROPPED))
        snprintf(r->lost, sizeof r->lost, "%s", name_of(l));
    if (take_versions(l, flags, &in, err))
        return err->code;
    if (!(flags & HISTORY_LAST))
        return l->spool.spooled.len >= SEGMENT_BYTES ? end_segment(r, l, flags, err) : 0;
    int rc = end_segment(r, l, flags, err);
    c->work_done += l->work;
    close_lane(l);
    return rc;
}

/* ---- parts ---- */

static struct buf_reader list_splits(const struct copying *c)
{
    struct buf_reader in = buf_reader_of(c->splits.data, c->splits.len);
    return backup_list_take(&in);
}

static int fetch_splits(struct copying *c, struct err *err)
{
    struct backup_round *r = c->r;
    struct backup_link *link = &r->job->link;
    const struct backup_chain *chain = &r->job->chain;
    r->file.has_parts = r->is_resumed && chain->files[chain->n_files - 1]->has_parts;

    /* The frequent rounds of an archive must write nothing for a table that has not changed. */
    bool is_full = !backup_chain_last(chain);
    bool wants_parts = is_full || (!r->is_archive && !r->file.has_indexes);
    if (r->lane_count == 1 || !wants_parts)
        return 0;

    backup_link_request(link, BACKUP_ASK_SPLITS);
    if (backup_round_ask(r, err))
        return err->code;
    buf_put(&c->splits, link->answer.data, link->answer.len);
    struct buf_reader in = buf_reader_of(c->splits.data, c->splits.len);
    struct buf_reader splits = backup_list_take(&in);
    if (is_full && r->job->may_delegate)
        c->delegated_bytes_min = buf_take_le64(&in);
    r->file.has_parts |= buf_reader_left(&splits) || r->bar.total >= c->delegated_bytes_min;
    return in.bad ? backup_link_fail_answer(err) : 0;
}

/* Returns the keys between the tablets of the next shard. */
static struct buf_reader find_splits(const struct copying *c)
{
    for (struct buf_reader in = list_splits(c); buf_reader_left(&in) && !in.bad;) {
        uint64_t storage = buf_take_le64(&in);
        uint16_t shard = buf_take_le16(&in);
        struct buf_reader keys = backup_list_take(&in);
        if (storage == c->table.storage && shard == c->shard)
            return keys;
    }
    return buf_reader_of(NULL, 0);
}

/* An incremental backup has one part for each lane, because the comparison of each part may have to
 * merge all earlier changes. */
static uint64_t choose_part_tablets(const struct backup_round *r, struct buf_reader splits)
{
    if (!backup_chain_last(&r->job->chain))
        return 1;

    uint64_t split_count = 0;
    for (; buf_reader_left(&splits) && !splits.bad; split_count++)
        backup_list_take(&splits);
    return (split_count / BACKUP_LANES_MAX) + 1;
}

/* Ends the part at the next split that follows a multiple of `tablet_count` tablets. Returns the
 * number of parts from its start to the end of the shard. */
static uint64_t cut_part(struct backup_part *part, struct buf_reader splits, uint64_t tablet_count)
{
    uint64_t count = 1;
    for (uint64_t passed = 1; buf_reader_left(&splits) && !splits.bad; passed++) {
        size_t len = 0;
        const uint8_t *key = buf_take_sized(&splits, &len);
        if (!key || passed % tablet_count ||
            key_compare(key, len, part->start, part->start_len) <= 0)
            continue;
        if (count++ == 1) {
            part->end = key;
            part->end_len = len;
        }
    }
    return count;
}

/* Gives the next part to the lane. A saved part keeps its end, whatever the tablets are (BP1). */
static void take_part(struct copying *c, struct lane *l, const struct backup_run *saved)
{
    l->part = c->rest;
    struct buf_reader splits = find_splits(c);
    uint64_t count = cut_part(&l->part, splits, choose_part_tablets(c->r, splits));
    if (saved)
        l->part = saved->part;

    if (!l->part.start_len) {
        c->rest_rows = c->shard_rows;
        c->rest_work = c->shard_work;
    }
    l->rows_estimate = c->rest_rows / count;
    l->work = c->rest_work / count;
    c->rest_rows -= l->rows_estimate;
    c->rest_work -= l->work;

    c->rest = (struct backup_part){.start = l->part.end, .start_len = l->part.end_len};
    if (!l->part.end_len)
        c->shard++;
}

/* Leaves the lane's part to the workers. An empty segment fixes the bounds of a new part (BP2). */
static int delegate_part(struct copying *c, struct lane *l, const struct backup_run *saved,
                         struct err *err)
{
    struct backup_delegated_part part = {.assignment = {.has_indexes = c->r->file.has_indexes,
                                                        .storage = l->table.storage,
                                                        .shard = l->shard,
                                                        .range = l->range,
                                                        .part = l->part,
                                                        .place = c->r->job->chain.store->place},
                                         .rows_left = l->rows_estimate,
                                         .work_left = l->work};
    part.assignment.range.after = saved ? saved->position.key : l->part.start;
    buf_put(&c->delegated, &part, sizeof part);

    l->range.after_ts = HLC_MAX;
    int rc = saved ? 0 : end_segment(c->r, l, 0, err);
    close_lane(l);
    return rc;
}

/* ---- all shards ---- */

/* Returns the shard's newest run if the next one may build on it, and otherwise NULL. */
static const struct backup_run *find_base(const struct backup_chain *chain, uint64_t storage,
                                          uint16_t shard)
{
    const struct backup_run *run =
        backup_chain_run(chain, backup_chain_last(chain), storage, shard);
    bool is_void = run && (run->is_in_doubt || (run->is_staged && run->file->ts <= chain->gap_ts));
    return is_void ? NULL : run;
}

/* Returns the stable timestamp of the last complete pass, or 0. Accepts NULL. */
static hlc_time get_copied_ts(const struct backup_run *run)
{
    if (!run)
        return 0;
    return run->pass.after_len ? run->pass.known : run->pass.stable_ts;
}

/* Returns the timestamp up to which the chain has all shards of a staged table. */
static hlc_time find_copied_ts(const struct backup_chain *chain, const struct backup_staged *table)
{
    hlc_time lowest = table->stable_ts;
    for (uint16_t shard = 0; shard < table->shard_count; shard++) {
        hlc_time ts = get_copied_ts(find_base(chain, table->storage, shard));
        lowest = ts < lowest ? ts : lowest;
    }
    return lowest;
}

static hlc_time find_laggard_ts(const struct backup_round *r)
{
    struct backup_staged table;
    hlc_time lowest = HLC_MAX;
    for (struct buf_reader in = r->file.origin.staged; backup_staged_take(&in, &table);) {
        hlc_time ts = find_copied_ts(&r->job->chain, &table);
        lowest = ts < table.stable_ts && ts < lowest ? ts : lowest;
    }
    return lowest;
}

void backup_copy_list_staged(const struct backup_round *r, struct buf *out)
{
    struct backup_staged table;
    for (struct buf_reader in = r->file.origin.staged; backup_staged_take(&in, &table);) {
        table.stable_ts = find_copied_ts(&r->job->chain, &table);
        table.schema = buf_reader_of(NULL, 0);
        backup_staged_put(out, &table);
    }
}

static bool find_staged_shard(struct copying *c)
{
    struct backup_staged table;
    if (c->shard < c->table.n_shards)
        return true;
    if (!buf_reader_left(&c->staged) && !c->has_passed_laggards) {
        c->has_passed_laggards = true;
        c->staged = c->r->file.origin.staged;
    }
    if (!backup_staged_take(&c->staged, &table))
        return false;
    c->table = (struct backup_table){.storage = table.storage, .n_shards = table.shard_count};
    c->stable_ts = table.stable_ts;
    c->shard = 0;
    return true;
}

/* Continues the shard's pass, or begins the next one if the job has advanced. */
static void open_staged_lane(struct copying *c, struct lane *l)
{
    struct backup_round *r = c->r;
    const struct backup_run *had = find_base(&r->job->chain, c->table.storage, c->shard);
    bool continues = had && had->pass.after_len;
    hlc_time known = get_copied_ts(had);
    if ((!continues && known >= c->stable_ts) || (had && !had->is_staged) ||
        (known == c->laggard_ts) == c->has_passed_laggards) {
        c->shard++;
        return;
    }
    *l = (struct lane){.is_active = true,
                       .table = c->table,
                       .shard = c->shard++,
                       .had = had,
                       .range = {known, r->file.ts, r->file.ts},
                       .stable_ts = continues ? had->pass.stable_ts : c->stable_ts,
                       .spool = {.file = &r->file, .is_spool = true},
                       .writer = &l->spool};
    backup_writer_begin_run(l->writer, l->table.storage, l->shard);
    if (continues)
        continue_after(
            l, &(struct history_version){.key = had->pass.after, .key_len = had->pass.after_len});
}

/* Returns false if no shard is left. Without estimates, each shard is one unit of work. */
static bool find_shard(struct copying *c)
{
    if (c->is_staged)
        return find_staged_shard(c);
    while (c->shard == c->table.n_shards) {
        if (!backup_table_take(&c->r->tables, &c->table))
            return false;
        uint16_t count = c->table.n_shards ? c->table.n_shards : 1;
        c->shard = 0;
        c->shard_rows = buf_take_le64(&c->r->estimates) / count + 1;
        c->shard_work = buf_take_le64(&c->r->estimates) / count + 1;
    }
    return true;
}

/* Gives the next part to the lane. The lane stays inactive if the part need not be read. */
static int open_lane(struct copying *c, struct lane *l, struct err *err)
{
    struct backup_round *r = c->r;
    const struct backup_chain *chain = &r->job->chain;
    const struct backup_file *last = backup_chain_last(chain);
    *l = (struct lane){.table = c->table,
                       .shard = c->shard,
                       .range = {0, r->floor, r->file.ts},
                       .spool = {.file = &r->file, .is_spool = true},
                       .writer = r->is_held ? &l->spool : &r->writer};
    const struct backup_run *saved =
        r->is_resumed ? backup_chain_saved_run(chain, l->table.storage, l->shard, &c->rest) : NULL;
    take_part(c, l, saved);

    bool is_missing = backup_lacks_table(&r->file, l->table.storage);
    backup_writer_begin_run(l->writer, l->table.storage, l->shard);
    l->is_active = !is_missing && (!saved || backup_run_is_unfinished(saved));
    if (!l->is_active) {
        c->work_done += l->work;
        /* A cut run makes the next file copy all rows again. */
        return is_missing ? backup_writer_end_run(l->writer, BACKUP_CUT, err) : 0;
    }
    const struct backup_run *had = find_base(chain, l->table.storage, l->shard);
    l->range.known = had && !had->is_staged ? last->ts : get_copied_ts(had);
    l->had = l->range.known ? had : NULL;
    l->rows_read = saved ? saved->n_versions : 0;
    if (saved)
        continue_after(l, &saved->position);
    else if (l->part.start_len)
        continue_after(l, &(struct history_version){
                              .ts = HLC_MAX, .key = l->part.start, .key_len = l->part.start_len});

    bool is_delegated = *l->table.name && l->work >= c->delegated_bytes_min;
    return is_delegated ? delegate_part(c, l, saved, err) : 0;
}

static bool allows_deferral(const struct backup_round *r)
{
    return r->lane_count > 1;
}

static struct buf *begin_request(struct backup_round *r)
{
    const struct backup_file *last = backup_chain_last(&r->job->chain);
    uint8_t type = r->is_held ? BACKUP_ASK_READ_HELD : BACKUP_ASK_READ;
    if (r->file.has_parts)
        type = BACKUP_ASK_READ_PARTS;
    else if (r->file.has_indexes && last)
        type = BACKUP_ASK_READ_MARKED;

    struct buf *request =
        backup_link_request(&r->job->link, allows_deferral(r) ? BACKUP_ASK_READ_SOME : type);
    if (allows_deferral(r))
        buf_put_u8(request, type);
    if (type == BACKUP_ASK_READ_MARKED)
        buf_put_le64(request, last->ts);
    return request;
}

/* Asks for one page of each lane, and takes those that come. Adds their number to *done_count. */
static int read_some_pages(struct copying *c, struct lane **lanes, size_t count, size_t *done_count,
                           struct err *err)
{
    struct backup_round *r = c->r;
    struct backup_link *link = &r->job->link;
    struct buf *request = begin_request(r);
    for (size_t i = 0; i < count; i++) {
        buf_put_le64(request, lanes[i]->table.storage);
        buf_put_le16(request, lanes[i]->shard);
        history_range_put(request, &lanes[i]->range);
        if (r->file.has_parts)
            buf_put_sized(request, lanes[i]->part.end, lanes[i]->part.end_len);
    }
    if (backup_round_ask(r, err))
        return err->code;

    struct buf_reader in = buf_reader_of(link->answer.data, link->answer.len);
    for (size_t i = 0; i < count; i++, ++*done_count) {
        size_t len = buf_reader_left(&in);
        if (i && !len && allows_deferral(r))
            break;
        const uint8_t *page = r->is_held ? buf_take_sized(&in, &len) : in.at;
        if (in.bad)
            return backup_link_fail_answer(err);
        if (take_page(c, lanes[i], buf_reader_of(page, len), err))
            return err->code;
    }
    return 0;
}

/* Reads one page in each lane. Sets *has_ended if there was none to read. */
static int read_pages(struct copying *c, bool *has_ended, struct err *err)
{
    struct lane *active[BACKUP_LANES_MAX];
    size_t count = 0;
    for (struct lane *l = c->lanes; l < c->lanes + c->r->lane_count; l++) {
        while (!l->is_active && find_shard(c))
            if (c->is_staged)
                open_staged_lane(c, l);
            else if (open_lane(c, l, err))
                return err->code;
        if (l->is_active)
            active[count++] = l;
    }
    *has_ended = !count;

    for (size_t done_count = 0; done_count < count;)
        if (read_some_pages(c, active + done_count, count - done_count, &done_count, err))
            return err->code;
    return 0;
}

/* Sleeps in proportion to the work, so a slow cluster gets longer pauses. */
static int keep_pace(struct copying *c, uint64_t worked_us, struct err *err)
{
    if (backup_round_adapt_pace(c->r, err))
        return err->code;
    uint64_t us = worked_us * (100 - c->r->pace_percent) / c->r->pace_percent;
    backup_sleep_us(us < REST_US_MAX ? us : REST_US_MAX);
    return 0;
}

/* Reading history is not paced, because it must keep up with writers. */
static int show_and_rest(struct copying *c, uint64_t worked_us, struct err *err)
{
    struct backup_round *r = c->r;
    const char *name = c->table.name;
    bool is_paced = false;
    r->bar.done = c->work_done;
    for (const struct lane *l = c->lanes; l < c->lanes + r->lane_count; l++) {
        if (!l->is_active)
            continue;
        double share = (double)l->rows_read / (double)(l->rows_estimate + 1);
        r->bar.done += share < 1 || !l->work ? (uint64_t)(share * (double)l->work) : l->work - 1;
        is_paced |= l->range.floor != l->range.known;
        name = l->table.name;
    }
    backup_progress_bar(&r->bar, "%llu rows, %s written; reading %s",
                        (unsigned long long)r->saved_rows + r->file.n_versions,
                        backup_text_size(r->saved_bytes + r->file.size_bytes).s, name);
    return is_paced ? keep_pace(c, worked_us, err) : 0;
}

static int save_checkpoint(struct copying *c, struct err *err)
{
    for (struct lane *l = c->lanes; l < c->lanes + c->r->lane_count; l++)
        if (l->is_active && end_segment(c->r, l, 0, err))
            return err->code;
    return c->r->has_begun_file ? backup_round_commit(c->r, true, err) : 0;
}

static int yield(struct copying *c, struct err *err)
{
    struct backup_round *r = c->r;
    if (backup_round_watch(r, err))
        return err->code;
    bool is_due = r->is_paused || backup_clock_us() - r->saved_us >= r->checkpoint_us;
    if (r->is_held && is_due && save_checkpoint(c, err))
        return err->code;
    r->must_restart = r->is_paused;
    return r->is_paused ? err_set(err, ERR_QUERY_CANCELED, "the backup is paused") : 0;
}

static int copy_staged(struct copying *c, struct err *err)
{
    struct backup_round *r = c->r;
    uint64_t until_us = backup_clock_us() + (r->job->suggested_every_us / STAGED_TIME_DIVISOR);
    bool has_ended = false;
    c->is_staged = true;
    c->laggard_ts = find_laggard_ts(r);
    c->staged = r->file.origin.staged;
    do {
        if (read_pages(c, &has_ended, err))
            return err->code;
    } while (!has_ended && backup_clock_us() < until_us);
    for (struct lane *l = c->lanes; l < c->lanes + r->lane_count; l++) {
        if (!l->is_active)
            continue;
        l->spool.run.pass = (struct backup_pass){.after = l->after.data, .after_len = l->after.len};
        if (end_segment(r, l, HISTORY_LAST, err))
            return err->code;
    }
    return 0;
}

int backup_copy_assigned(struct backup_round *r, struct err *err)
{
    const struct backup_assignment *a = r->assignment;
    struct copying c = {.r = r};
    struct lane *l = c.lanes;
    *l = (struct lane){.is_active = true,
                       .table = {.storage = a->storage},
                       .shard = a->shard,
                       .range = a->range,
                       .spool = {.file = &r->file, .is_spool = true},
                       .writer = &l->spool,
                       .part = a->part};
    backup_writer_begin_run(l->writer, a->storage, a->shard);
    r->tables = buf_reader_of(NULL, 0); /* No lane takes another part. */

    uint64_t until_us = backup_clock_us() + r->checkpoint_us;
    int rc;
    do {
        uint64_t began_us = backup_clock_us();
        bool has_ended;
        rc = read_pages(&c, &has_ended, err);
        if (!rc)
            rc = keep_pace(&c, backup_clock_us() - began_us, err);
    } while (!rc && l->is_active && backup_clock_us() < until_us);

    if (!rc && l->is_active)
        rc = end_segment(r, l, 0, err);
    close_lane(l);
    return rc;
}

int backup_copy_tables(struct backup_round *r, struct err *err)
{
    struct copying c = {.r = r, .delegated_bytes_min = UINT64_MAX};
    int rc = fetch_splits(&c, err);
    backup_progress_bar(&r->bar, "reading the tables");
    for (bool has_ended = false; !rc;) {
        uint64_t began_us = backup_clock_us();
        rc = read_pages(&c, &has_ended, err);
        if (rc || has_ended)
            break;
        rc = show_and_rest(&c, backup_clock_us() - began_us, err);
        if (!rc)
            rc = yield(&c, err);
    }

    if (!rc && c.delegated.len) {
        r->bar.done = c.work_done;
        rc = backup_delegate_parts(r, (struct backup_delegated_part *)c.delegated.data,
                                   c.delegated.len / sizeof(struct backup_delegated_part), err);
    }

    /* The offers of a resumed round are much newer than its timestamp. */
    if (!rc && r->job->copies_staged && !r->is_resumed)
        rc = copy_staged(&c, err);
    for (size_t i = 0; i < BACKUP_LANES_MAX; i++)
        close_lane(&c.lanes[i]);
    buf_done(&c.splits);
    buf_done(&c.delegated);
    return rc;
}

/* restore_send.c: reads the shards of a backup, and distributes them among the connections. */
#include "client/backup/restore_send.h"

#include "client/backup/backup_env.h"
#include "client/backup/backup_partial.h"

enum {
    REQUEST_BYTES = 1024 * 1024,
    REQUEST_BLOCKS = REQUEST_BYTES / HISTORY_PAGE_BYTES,
    SKIPPED_ROWS_MAX = 4096, /* Other connections get their turn after this many saved rows. */
    SMALL_VERSIONS = 20000,  /* A smaller restore opens no additional connection by default. */
    DEFAULT_STREAMS_MAX = 8,
    REPORT_US = 1000000,
    POLL_MS = 200,
};

/* ---- reading shards ---- */

static const struct backup_run *find_run(const struct restoring *r, uint64_t storage,
                                         uint16_t shard)
{
    return backup_chain_run(&r->job->chain, r->file, storage, shard);
}

/* Returns the number of a shard's row versions, which is an upper bound for its rows. */
static uint64_t count_versions(const struct restoring *r, uint64_t storage, uint16_t shard)
{
    uint64_t count = 0;
    for (const struct backup_run *run = find_run(r, storage, shard); run;
         run = run->kind == BACKUP_CHANGES ? run->older : NULL)
        count += run->n_versions;
    return count;
}

static int open_shard(struct restoring *r, struct restore_stream *s, struct err *err)
{
    s->row = NULL;
    s->row_count = 0;
    if (backup_lacks_table(r->file, s->table.storage))
        return 0;
    int rc = backup_merge_open(find_run(r, s->table.storage, s->shard), r->moment, &s->merge, err);
    return rc ? rc : backup_merge_next(s->merge, &s->row, err);
}

static void close_shard(struct restore_stream *s)
{
    backup_merge_close(s->merge);
    backup_cursor_done(&s->blocks);
    s->merge = NULL;
    s->blocks = (struct backup_cursor){0};
}

static int put_rows(struct restoring *r, struct restore_stream *s, struct buf *request,
                    struct err *err)
{
    uint64_t before = s->row_count;
    int rc = 0;
    for (; !rc && s->row && request->len < REQUEST_BYTES; s->row_count++) {
        history_put(request, s->row);
        rc = backup_merge_next(s->merge, &s->row, err);
    }
    if (*s->table.name) {
        r->row_count += s->row_count - before;
        r->bar.done +=
            (s->row ? s->row_count : count_versions(r, s->table.storage, s->shard)) - before;
    }
    backup_progress_bar(&r->bar, "%llu rows; restoring %s", r->row_count,
                        *s->table.name ? s->table.name : "the catalog");
    return rc;
}

/* Sends a shard with the requests of backup_wire.h. */
static int send_whole_shard(struct restoring *r, struct restore_stream s, struct err *err)
{
    bool is_objects = s.table.storage == BACKUP_OBJECTS;
    int rc = open_shard(r, &s, err);
    while (!rc && s.row) {
        struct buf *request =
            backup_link_request(s.link, is_objects ? BACKUP_ASK_OBJECTS : BACKUP_ASK_ROWS);
        if (!is_objects)
            buf_put_le64(request, s.table.storage);
        rc = put_rows(r, &s, request, err);
        if (!rc && (is_objects || !r->job->dry_run))
            rc = backup_link_send(s.link, err);
    }
    close_shard(&s);
    return rc;
}

/* ---- planning ---- */

/* The node needs these rows to say which prepared transactions a copy of tables loses. */
static int send_prepared(struct restoring *r, struct backup_link *link, struct err *err)
{
    if (r->job->scope == RESTORE_CLUSTER || r->file->level < BACKUP_PREPARED_LEVEL)
        return 0;

    struct restore_stream s = {link, .table.storage = BACKUP_ORIGINS};
    int rc = open_shard(r, &s, err);
    while (!rc && s.row)
        if (!(rc = put_rows(r, &s, backup_link_request(link, RESTORE_ASK_PREPARED), err)))
            rc = backup_link_send(link, err);
    close_shard(&s);
    return rc;
}

static int ask_plan(struct restoring *r, struct backup_link *link, struct err *err)
{
    const struct backup_job *job = r->job;
    const char *names[] = {job->table.schema, job->table.table, job->as.schema, job->as.table};
    if (send_whole_shard(r, (struct restore_stream){link, .table.storage = BACKUP_OBJECTS}, err) ||
        send_prepared(r, link, err))
        return err->code;
    struct buf *request = backup_link_request(link, RESTORE_ASK_PLAN);
    buf_put_u8(request, job->scope);
    buf_put_u8(request, strcmp(r->file->cluster, link->cluster) == 0);
    bool has_origins =
        r->file->level >= BACKUP_FIRST_WITH_ORIGINS && find_run(r, BACKUP_ORIGINS, 0);
    buf_put_u8(request, (job->omits_settings ? 0 : RESTORE_WITH_SETTINGS) |
                            (job->accepts_loss ? 0 : RESTORE_REFUSES_LOSS) |
                            (has_origins ? RESTORE_WITH_ORIGINS : 0) |
                            (job->omits_tablespaces ? RESTORE_WITHOUT_TABLESPACES : 0));
    buf_put_le64(request, r->moment);
    for (int i = 0; i < 4; i++)
        buf_put_sized(request, names[i], strlen(names[i]));
    buf_put(request, job->further_tables.data, job->further_tables.len);
    return backup_link_ask(link, err);
}

int restore_send_plan(struct restoring *r, struct err *err)
{
    struct backup_link *link = &r->job->link;
    struct backup_table table;
    size_t len = 0;
    if (ask_plan(r, link, err))
        return err->code;
    struct buf_reader in = buf_reader_of(link->answer.data, link->answer.len);
    const uint8_t *notes = buf_take_sized(&in, &len);
    buf_reset(&r->notes);
    buf_put(&r->notes, notes, notes ? len : 0);
    buf_reset(&r->tables);
    buf_put(&r->tables, in.at, buf_reader_left(&in));
    r->bar.done = r->bar.total = r->row_count = r->table_count = 0;
    while (backup_table_take(&in, &table)) {
        r->table_count += *table.name && !backup_lacks_table(r->file, table.storage);
        for (uint16_t shard = 0; *table.name && shard < table.n_shards; shard++)
            r->bar.total += count_versions(r, table.storage, shard);
    }
    return in.bad ? backup_link_fail_answer(err) : 0;
}

/* ---- the streams of a job ---- */

/* Iterates over the shards of the named tables, with their checkpoints. */
struct shard_queue {
    struct buf_reader tables, positions;
    struct backup_table table;
    uint16_t shard;
    uint64_t saved_count;
    bool is_finished, accepts_blocks;
    uint64_t checkpoint_us;
};

static bool advance_queue(struct shard_queue *q)
{
    if (q->shard + 1 < q->table.n_shards) {
        q->shard++;
    } else {
        do {
            if (!backup_table_take(&q->tables, &q->table))
                return false;
        } while (!*q->table.name);
        q->shard = 0;
    }
    q->saved_count = buf_take_le64(&q->positions);
    q->is_finished = buf_take_u8(&q->positions);
    return true;
}

static size_t choose_stream_count(const struct restoring *r)
{
    size_t node_count = r->job->link.n_nodes;
    if (r->job->stream_count || r->bar.total < SMALL_VERSIONS)
        return r->job->stream_count;
    if (node_count < 2)
        return 2;
    return node_count < DEFAULT_STREAMS_MAX ? node_count : DEFAULT_STREAMS_MAX;
}

/* Returns whether all streams load the shard, because a single one would finish last. */
static bool is_shared(const struct restoring *r, const struct shard_queue *q)
{
    size_t stream_count = choose_stream_count(r);
    if (q->is_finished || q->table.n_shards >= stream_count)
        return false;
    uint64_t count = count_versions(r, q->table.storage, q->shard);
    return count >= SMALL_VERSIONS && count * stream_count > r->bar.total;
}

static int open_streams(struct restoring *r, size_t shard_count, struct err *err)
{
    struct backup_link *first = &r->job->link;
    size_t count = choose_stream_count(r);
    if (count <= 1) {
        r->streams[r->stream_count++] = (struct restore_stream){first};
        return 0;
    }
    do {
        struct restore_stream *s = &r->streams[r->stream_count];
        *s = (struct restore_stream){&s->own_link};
        s->own_link = (struct backup_link){.cluster = first->cluster,
                                           .connect = first->connect,
                                           .ctx = first->ctx,
                                           .n_nodes = first->n_nodes,
                                           .turn = first->turn - 1 + r->stream_count++,
                                           .probes = true,
                                           .is_interrupted = first->is_interrupted};
        if (backup_link_connect(s->link, err) || ask_plan(r, s->link, err))
            return err->code;
        struct buf *request = backup_link_request(s->link, RESTORE_ASK_JOIN);
        buf_put_le64(request, r->job_id);
        buf_put_le64(request, r->epoch);
        if (backup_link_send(s->link, err))
            return err->code;
    } while (r->stream_count < count && r->stream_count < shard_count);
    return 0;
}

void restore_send_close(struct restoring *r, bool is_orderly)
{
    for (; r->stream_count; r->stream_count--) {
        struct restore_stream *s = &r->streams[r->stream_count - 1];
        struct err ignored; /* All rows of the stream are saved. */
        close_shard(s);
        if (s->link != &s->own_link)
            continue;
        backup_link_request(s->link, RESTORE_ASK_LEAVE);
        if (is_orderly && !backup_link_ask(s->link, &ignored))
            (void)!backup_link_finish(s->link, &ignored);
        backup_link_done(s->link);
    }
}

static int report(struct restoring *r, struct backup_link *link, bool is_ending, bool *is_paused,
                  struct err *err)
{
    struct buf *request = backup_link_request(link, RESTORE_ASK_REPORT);
    buf_put_le64(request, r->bar.done);
    buf_put_le64(request, r->bar.total);
    buf_put_u8(request, is_ending);
    if (backup_link_ask(link, err))
        return err->code;
    r->reported_us = backup_clock_us();
    r->reported_done = r->bar.done;
    *is_paused = link->answer.len && link->answer.data[0];
    r->was_paused |= *is_paused;
    return 0;
}

static bool is_report_due(const struct restoring *r)
{
    return backup_clock_us() - r->reported_us >= REPORT_US ||
           r->bar.done - r->reported_done > r->bar.total / 10;
}

static void rest_paused(struct restoring *r)
{
    backup_progress_bar(&r->bar, "job %llu is paused", (unsigned long long)r->job_id);
    backup_sleep_us(REPORT_US / 2);
}

/* Returns true if the shard needs no merge. A round without history has one version of each row. */
static bool open_blocks(const struct restoring *r, struct restore_stream *s)
{
    const struct backup_run *run = find_run(r, s->table.storage, s->shard);
    if (s->saved_count || !run || run->kind != BACKUP_BASE || run->file->floor != run->file->ts ||
        r->moment < run->file->ts)
        return false;
    s->row_count = 0;
    s->unsent_block_count = backup_run_count_blocks(run, RESTORE_BLOCK_BYTES_MAX);
    s->blocks.run = s->unsent_block_count ? run : NULL;
    return s->blocks.run;
}

static int put_blocks(struct restoring *r, struct restore_stream *s, struct buf *request,
                      struct err *err)
{
    uint64_t before = s->row_count, total = s->blocks.run->n_versions;
    for (int n = 0; n < REQUEST_BLOCKS && s->unsent_block_count; n++) {
        struct buf_reader stored;
        if (backup_cursor_next_block(&s->blocks, &stored, err))
            return err->code;
        buf_put_sized(request, stored.at, buf_reader_left(&stored));
        s->row_count += (total - s->row_count) / s->unsent_block_count--;
    }
    r->row_count += s->row_count - before;
    r->bar.done += s->row_count - before;
    backup_progress_bar(&r->bar, "%llu rows; restoring %s", r->row_count, s->table.name);
    return 0;
}

static int send_blocks(struct restoring *r, struct restore_stream *s, struct err *err)
{
    struct buf *request = backup_link_request(s->link, RESTORE_ASK_BLOCKS);
    buf_put_le64(request, s->table.storage);
    buf_put_le16(request, s->shard);
    buf_put_le64(request, s->blocks.run->n_versions);
    buf_put_u8(request, !s->blocks.segment);
    buf_put_u8(request, s->unsent_block_count <= REQUEST_BLOCKS);
    if (put_blocks(r, s, request, err))
        return err->code;
    if (!s->unsent_block_count)
        close_shard(s);
    s->has_unsaved = true;
    return backup_link_send(s->link, err);
}

static int open_queued(struct restoring *r, struct restore_stream *s, const struct shard_queue *q,
                       struct err *err)
{
    s->table = q->table;
    s->shard = q->shard;
    s->saved_count = q->saved_count;
    return q->accepts_blocks && open_blocks(r, s) ? 0 : open_shard(r, s, err);
}

/* Sends the next request of a stream, if it has one. */
static int feed_stream(struct restoring *r, struct restore_stream *s, struct shard_queue *q,
                       bool is_paused, struct err *err)
{
    bool has_shard = (s->merge || s->blocks.run) && !is_paused;
    while (!has_shard && !is_paused && advance_queue(q)) {
        has_shard = !q->is_finished && !is_shared(r, q);
        if (has_shard && open_queued(r, s, q, err))
            return err->code;
    }
    if (!has_shard) {
        bool must_save = s->has_unsaved;
        s->has_unsaved = false;
        backup_link_request(s->link, RESTORE_ASK_SAVE);
        return must_save ? backup_link_send(s->link, err) : 0;
    }
    if (s->blocks.run)
        return send_blocks(r, s, err);
    for (int n = 0; s->row && s->row_count < s->saved_count; s->row_count++) {
        if (n++ == SKIPPED_ROWS_MAX)
            return 0;
        if (backup_merge_next(s->merge, &s->row, err))
            return err->code;
    }
    struct buf *request = backup_link_request(s->link, RESTORE_ASK_ROWS);
    buf_put_le64(request, s->table.storage);
    buf_put_le16(request, s->shard);
    buf_put_le64(request, s->row_count);
    if (put_rows(r, s, request, err))
        return err->code;
    buf_put_u8(request, !s->row);
    if (!s->row)
        close_shard(s);
    s->has_unsaved = true;
    return backup_link_send(s->link, err);
}

/* Serves the streams whose responses have arrived, and then waits for the next response. */
static int feed_streams(struct restoring *r, struct shard_queue *q, bool is_paused, bool *is_idle,
                        struct err *err)
{
    struct backup_link *busy[BACKUP_STREAMS_MAX];
    size_t busy_count = 0;
    bool is_skipping = false;
    for (struct restore_stream *s = r->streams; s < r->streams + r->stream_count; s++) {
        if (s->link->awaits && backup_env_await_any(&s->link, 1, 0) &&
            backup_link_receive(s->link, err))
            return err->code;
        if (!s->link->awaits && feed_stream(r, s, q, is_paused, err))
            return err->code;
        if (s->link->awaits)
            busy[busy_count++] = s->link;
        is_skipping |= !s->link->awaits && s->merge && !is_paused;
    }
    *is_idle = !busy_count && !is_skipping;
    if (busy_count && !is_skipping)
        (void)backup_env_await_any(busy, busy_count, POLL_MS);
    return 0;
}

/* ---- shards that all streams load together (recovery/restore.md, RS6) ---- */

struct sharing {
    struct restoring *r;
    struct restore_stream source; /* It reads the shard, and has no link. */
    bool is_paused, has_sent_all;
};

static int report_if_due(struct sharing *s, struct err *err)
{
    return is_report_due(s->r) ? report(s->r, &s->r->job->link, false, &s->is_paused, err) : 0;
}

/* Receives the link's outstanding response, if it has one. */
static int await_response(struct sharing *s, struct backup_link *link, struct err *err)
{
    while (link->awaits && !backup_env_await_any(&link, 1, POLL_MS))
        if (report_if_due(s, err))
            return err->code;
    return link->awaits ? backup_link_receive(link, err) : 0;
}

static int send_share(struct sharing *s, struct backup_link *link, struct err *err)
{
    struct restore_stream *source = &s->source;
    bool has_frames = source->blocks.run != NULL;
    struct buf *request = backup_link_request(link, RESTORE_ASK_SHARE);
    buf_put_le64(request, source->table.storage);
    buf_put_le16(request, source->shard);
    buf_put_u8(request, has_frames);
    if (has_frames ? put_blocks(s->r, source, request, err) : put_rows(s->r, source, request, err))
        return err->code;

    s->has_sent_all = has_frames ? !source->unsent_block_count : !source->row;
    return await_response(s, link, err) ? err->code : backup_link_send(link, err);
}

/* Makes all streams save their rows, and adds these to the saved rows of the source. */
static int save_streams(struct sharing *s, struct err *err)
{
    for (size_t i = 0; i < s->r->stream_count; i++) {
        struct backup_link *link = s->r->streams[i].link;
        backup_link_request(link, RESTORE_ASK_SAVE);
        if (await_response(s, link, err) || backup_link_send(link, err))
            return err->code;
    }

    for (size_t i = 0; i < s->r->stream_count; i++) {
        struct backup_link *link = s->r->streams[i].link;
        if (await_response(s, link, err))
            return err->code;
        if (link->answer.len != sizeof(uint64_t))
            return err_set(err, ERR_CONNECTION_FAILURE, "a node has not confirmed its rows");
        s->source.saved_count += load_le64(link->answer.data);
    }
    return 0;
}

static int save_checkpoint(struct sharing *s, struct err *err)
{
    const struct restore_stream *source = &s->source;
    if (save_streams(s, err))
        return err->code;
    if (s->has_sent_all && source->saved_count != source->row_count)
        return err_set(err, ERR_DATA_CORRUPTED,
                       "the rows of %s in the backup differ in number from its index",
                       source->table.name);

    struct backup_link *link = s->r->streams[0].link;
    struct buf *request = backup_link_request(link, RESTORE_ASK_ROWS);
    buf_put_le64(request, source->table.storage);
    buf_put_le16(request, source->shard);
    buf_put_le64(request, source->saved_count);
    buf_put_u8(request, s->has_sent_all);
    return backup_link_send(link, err) ? err->code : save_streams(s, err);
}

static int share_shard(struct sharing *s, uint64_t checkpoint_us, struct err *err)
{
    struct restore_stream *source = &s->source;
    for (; source->row && source->row_count < source->saved_count; source->row_count++)
        if (backup_merge_next(source->merge, &source->row, err) || report_if_due(s, err))
            return err->code;

    for (size_t turn = 0; !s->has_sent_all;) {
        while (s->is_paused) {
            rest_paused(s->r);
            if (report_if_due(s, err))
                return err->code;
        }

        uint64_t due_us = backup_clock_us() + checkpoint_us;
        do {
            struct backup_link *link = s->r->streams[turn++ % s->r->stream_count].link;
            if (send_share(s, link, err) || report_if_due(s, err))
                return err->code;
        } while (!s->has_sent_all && !s->is_paused && backup_clock_us() < due_us);
        if (save_checkpoint(s, err))
            return err->code;
    }
    return 0;
}

static int send_shared(struct restoring *r, struct shard_queue queue, bool *is_paused,
                       struct err *err)
{
    int rc = 0;
    while (!rc && advance_queue(&queue)) {
        if (!is_shared(r, &queue))
            continue;
        struct sharing s = {.r = r, .is_paused = *is_paused};
        rc = open_queued(r, &s.source, &queue, err);
        if (!rc)
            rc = share_shard(&s, queue.checkpoint_us, err);
        close_shard(&s.source);
        *is_paused = s.is_paused;
    }
    return rc;
}

/* ---- all shards of a job ---- */

int restore_send_staged(struct restoring *r, struct err *err)
{
    struct shard_queue queue = {buf_reader_of(r->tables.data, r->tables.len),
                                buf_reader_of(r->positions.data, r->positions.len)};
    struct shard_queue all = queue;
    size_t shard_count = 0;
    bool is_paused = false, is_idle = false;
    while (advance_queue(&all)) {
        shard_count += is_shared(r, &all) ? BACKUP_STREAMS_MAX : !all.is_finished;
        r->row_count += all.saved_count;
        r->bar.done +=
            all.is_finished ? count_versions(r, all.table.storage, all.shard) : all.saved_count;
    }
    queue.accepts_blocks = buf_take_u8(&all.positions);
    queue.checkpoint_us = buf_take_le32(&all.positions) * UINT64_C(1000);
    if (all.positions.bad)
        return backup_link_fail_answer(err);
    if (report(r, &r->job->link, false, &is_paused, err) || open_streams(r, shard_count, err) ||
        send_shared(r, queue, &is_paused, err))
        return err->code;
    for (bool is_done = false; !is_done || is_paused;) {
        if (feed_streams(r, &queue, is_paused, &is_idle, err))
            return err->code;
        is_done = is_idle && !is_paused;
        if (is_idle && is_paused)
            rest_paused(r);
        bool is_due = is_idle || is_report_due(r);
        if (is_due && report(r, &r->job->link, is_done, &is_paused, err))
            return err->code;
    }
    return 0;
}

/* ---- the final transaction ---- */

/* Sends a request that may take long. Another connection keeps the job's reports coming. */
static int ask_patiently(struct restoring *r, struct err *err)
{
    struct backup_link *link = &r->job->link;
    bool is_paused;
    if (r->job->dry_run)
        return 0;
    if (backup_link_send(link, err))
        return err->code;
    while (r->stream_count && r->streams[0].link != link &&
           !backup_env_await_any(&link, 1, REPORT_US / 1000))
        if (report(r, r->streams[0].link, true, &is_paused, err))
            return err->code;
    return backup_link_receive(link, err);
}

int restore_send_final(struct restoring *r, struct err *err)
{
    struct buf_reader in = buf_reader_of(r->tables.data, r->tables.len);
    struct restore_stream s = {&r->job->link};
    backup_link_request(s.link, BACKUP_ASK_BEGIN);
    int rc = ask_patiently(r, err);
    while (!rc && backup_table_take(&in, &s.table)) {
        for (s.shard = 0; !rc && s.shard < s.table.n_shards && !(r->job_id && *s.table.name);
             s.shard++)
            rc = send_whole_shard(r, s, err);
        buf_put_le64(backup_link_request(s.link, BACKUP_ASK_INDEX), s.table.storage);
        rc = rc ? rc : ask_patiently(r, err);
    }
    return rc;
}

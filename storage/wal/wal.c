#include "storage/wal/wal.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "storage/wal/wal_int.h"

enum { PATH_BYTES = 512, CHUNK_KEEP_MAX = 1 << 20, PIECE_BYTES = 4 << 20, CUT_BYTES = 1024 };
enum { DENIED_NS = 250000000 }; /* whoever waits for room asks again within that */
enum { PAGE_BYTES = 4096, FILL_PAGES_MAX = 64, FILL_SHARE = 256, FILL_AFTER_CHUNKS = 16 };

void wal_path(const struct wal *wal, const char *name, char *out, size_t size)
{
    int n = snprintf(out, size, "%s/%s", wal->dir, name);
    assert(n > 0 && (size_t)n < size);
}

void wal_segment_path(const struct wal *wal, uint64_t id, char *out, size_t size)
{
    char name[32];
    snprintf(name, sizeof name, "%016llx.log", (unsigned long long)id);
    wal_path(wal, name, out, size);
}

void wal_place(const struct wal *wal, wal_pos pos, char *out, size_t size)
{
    wal_segment_path(wal, wal_pos_segment(pos), out, size);
    size_t len = strlen(out);
    snprintf(out + len, size - len, " at offset %llu", (unsigned long long)wal_pos_offset(pos));
}

void wal_spare_path(const struct wal *wal, uint64_t n, char *out, size_t size)
{
    char name[40];
    snprintf(name, sizeof name, "spare-%016llx", (unsigned long long)n);
    wal_path(wal, name, out, size);
}

int wal_disk_error(struct err *err)
{
    err_set(err, ERR_DISK_FULL, "the disk that holds the WAL is full");
    return err_hint(
        err,
        "Free some space on the volume that holds the store. Writes then resume automatically.");
}

/* ---- appending (under the lock) ---- */

static struct wal_chunk *add_chunk(struct wal *wal)
{
    struct wal_chunk *chunk = wal->free_chunk;
    wal->free_chunk = NULL;
    if (!chunk)
        chunk = mem_zalloc(1, sizeof *chunk);
    chunk->segment = wal->tail_segment;
    chunk->offset = wal->tail_offset;
    list_push_back(&wal->chunks, &chunk->link);
    return chunk;
}

/* Where `size` more bytes go. Long records meet a buffer that has room for them and is not grown:
 * that would copy what is there, again and again. */
static struct wal_chunk *tail_chunk(struct wal *wal, uint64_t size)
{
    struct list_node *last = list_last(&wal->chunks);
    struct wal_chunk *chunk = last ? container_of(last, struct wal_chunk, link) : NULL;
    if (!chunk || chunk->segment != wal->tail_segment ||
        (chunk->data.len && chunk->data.len + size > PIECE_BYTES))
        chunk = add_chunk(wal);
    if (size > PIECE_BYTES / 8 && chunk->data.cap < PIECE_BYTES)
        buf_reserve(&chunk->data, PIECE_BYTES - chunk->data.len);
    return chunk;
}

static wal_pos encode_here(struct wal *wal, struct wal_rec *rec, struct wal_group *g)
{
    uint64_t size = wal_rec_size(rec->body_bytes);
    struct wal_chunk *chunk = tail_chunk(wal, size);
    wal_pos pos = wal_pos_of(wal->tail_segment, wal->tail_offset);
    rec->durable = wal->durable;
    rec->previous = g ? g->last_pos : 0;
    wal_rec_write(rec, pos, &chunk->data);
    mem_tag_buf(BUDGET_WAL, &chunk->data);
    wal->tail_offset += size;
    wal->pending_bytes += size;
    wal->stats.appended_bytes += size;
    wal->stats.appended_records++;
    if (g)
        g->last_pos = pos;
    return pos;
}

/* Seals the tail segment and goes on in the next, whose file the lane will make of a spare. */
static void move_on(struct wal *wal, uint64_t size, uint64_t need)
{
    struct wal_rec seal = {.type = WAL_REC_SEAL};
    encode_here(wal, &seal, NULL);
    struct wal_segment *old = wal_segment_find(wal, wal->tail_segment);
    old->sealed = true;
    old->end_offset = wal->tail_offset;
    wal->tail_segment++;
    wal->tail_offset = WAL_HEADER_BYTES;
    if (size < WAL_HEADER_BYTES + need + WAL_REC_BYTES)
        size = WAL_HEADER_BYTES + need + WAL_REC_BYTES;
    wal->tail_limit = size;
    wal_segment_add(wal, wal->tail_segment, size);
    wal->spares_taken++;
    /* The header is part of the segment's first chunk. */
    struct wal_chunk *chunk = add_chunk(wal);
    struct wal_seg_header header = {.id = wal->tail_segment};
    chunk->offset = 0;
    wal_seg_header_write(&header, buf_extend(&chunk->data, WAL_HEADER_BYTES));
}

wal_pos wal_encode(struct wal *wal, struct wal_rec *rec, struct wal_group *g)
{
    uint64_t size = wal_rec_size(rec->body_bytes);
    if (wal->tail_offset + size + WAL_REC_BYTES > wal->tail_limit)
        move_on(wal, wal->config.segment_bytes, size);
    return encode_here(wal, rec, g);
}

/* The last of a full log is left for what lets its old segments go. */
static uint64_t write_bytes(const struct wal *wal, const struct wal_write *w)
{
    uint64_t bytes = 2 * wal_rec_size(WAL_STATE_BYTES) + (w->op == WAL_TRUNCATE ? 0 : CUT_BYTES);
    for (uint32_t i = 0; i < w->n_entries; i++)
        bytes += wal_entry_size(wal, w->entries[i]);
    return bytes;
}

/* Segments the write may still have to begin. */
static uint64_t count_segments(const struct wal *wal, uint64_t bytes)
{
    uint64_t left = wal->tail_limit - wal->tail_offset;
    if (bytes + WAL_REC_BYTES <= left)
        return 0;
    uint64_t usable = wal->config.segment_bytes - WAL_HEADER_BYTES - WAL_REC_BYTES;
    return 1 + (bytes - (left < bytes ? left : 0)) / usable;
}

/* Each of them needs a spare that is there already. */
static bool has_room(struct wal *wal, uint64_t bytes)
{
    uint64_t need = count_segments(wal, bytes);
    if (!need)
        return true;
    if (wal->spares_ready >= wal->spares_taken + need)
        return true;
    wal->spares_wanted = need > wal->spares_wanted ? (uint32_t)need : wal->spares_wanted;
    wal->small_segment = 0;
    return false;
}

static enum wal_append_result explain_no_room(const struct wal *wal, uint64_t bytes)
{
    bool denied = wal->spares_denied && count_segments(wal, bytes) >= wal->spares_denied &&
                  env_mono_ns(wal->env) < wal->denied_until;
    return wal->disk_full || denied ? WAL_DISK_FULL : WAL_BUSY;
}

bool wal_begin_segment(struct wal *wal, uint64_t size_bytes)
{
    if (wal->stopped || !has_room(wal, wal->tail_limit - wal->tail_offset))
        return false;
    move_on(wal, size_bytes, 0);
    return true;
}

static bool is_spare_due(const struct wal *wal)
{
    return wal->disk_full || wal->tail_offset > wal->tail_limit / 4;
}

bool wal_is_shrinking(const struct wal *wal)
{
    return wal->small_segment == wal->tail_segment && !is_spare_due(wal);
}

bool wal_shrink(struct wal *wal)
{
    lock_take(&wal->lock);
    bool begun = !wal->disk_full && !wal->renew_below &&
                 wal_begin_segment(wal, wal->config.segment_bytes / WAL_SMALL_SHARE);
    if (begun)
        wal->small_segment = wal->tail_segment;
    wal_start_lane_job(wal);
    lock_give(&wal->lock);
    return begun;
}

bool wal_is_short_now(const struct wal *wal)
{
    return wal->disk_full && wal->spares_ready <= wal->spares_taken &&
           wal->tail_limit - wal->tail_offset < wal->config.segment_bytes / 2;
}

bool wal_is_short(struct wal *wal)
{
    lock_take(&wal->lock);
    bool is_short = wal_is_short_now(wal);
    lock_give(&wal->lock);
    return is_short;
}

enum wal_append_result wal_expect(struct wal *wal, uint64_t bytes)
{
    enum wal_append_result result = WAL_ACCEPTED;
    bytes += wal->config.segment_bytes / 16;
    lock_take(&wal->lock);
    if (has_room(wal, bytes)) {
        wal->long_promises += count_segments(wal, bytes) > 1;
    } else {
        result = explain_no_room(wal, bytes);
        wal_start_lane_job(wal); /* makes spares */
    }
    lock_give(&wal->lock);
    return result;
}

static void encode_entries(struct wal *wal, struct wal_group *g, const struct wal_write *w)
{
    for (uint32_t i = 0; i < w->n_entries; i++) {
        struct raft_entry *e = w->entries[i];
        assert(e->index > g->state.truncated_index && e->index <= wal_group_last(g) + 1);
        struct wal_rec rec = wal_entry_record(wal, WAL_REC_ENTRY, g->id, e);
        wal_pos pos = wal_encode(wal, &rec, g);
        wal_group_put(wal, g, e->index, e->term, pos, rec.body_bytes, false);
        wal_cache_put(wal, g, wal_group_slot(g, e->index), e, pos);
    }
}

static void encode_forget(struct wal *wal, struct wal_group *g)
{
    struct wal_rec rec = {.type = WAL_REC_FORGET, .group = g->id};
    wal_encode(wal, &rec, g);
    wal_group_remove(wal, g);
}

static void encode_write(struct wal *wal, const struct wal_write *w)
{
    struct wal_group *g = wal_group_find(wal, w->group);
    if (w->op == WAL_FORGET) {
        if (g)
            encode_forget(wal, g);
        return;
    }
    g = wal_group_need(wal, w->group);
    if (w->op != WAL_APPEND) {
        /* Back goes only a log that was cut beyond what the state holds: nothing of it stays. */
        assert(w->op == WAL_RESET || w->index >= g->state.truncated_index);
        g->state.truncated_index = w->index;
        g->state.truncated_term = w->term;
        const struct raft_hard_state *now = w->hard_state ? w->hard_state : &g->state.hard_state;
        if (w->op == WAL_RESET && now->quarantine == RAFT_HEALTHY)
            g->end_term = g->end_index = 0; /* what goes was of no worth */
        else if (w->op == WAL_RESET && !g->last_pos)
            g->end_lost = true; /* a group of which nothing was left */
        wal_group_note_end(g, w->term, w->index);
        if (w->op == WAL_RESET)
            wal_group_drop_suffix(wal, g, 0);
        else
            wal_group_drop_prefix(wal, g, w->index);
    }
    if (w->hard_state) {
        g->state.has_hard_state = true;
        g->state.hard_state = *w->hard_state;
    }
    if (w->op == WAL_RESET)
        wal_group_write_state(wal, g, WAL_REC_RESET);
    else if (w->op == WAL_TRUNCATE || w->hard_state)
        wal_group_write_state(wal, g, WAL_REC_STATE);
    encode_entries(wal, g, w);
}

static void drain(struct task *task, void *arg);

/* True: the caller is to post the lane's job. */
static bool take_lane(struct wal *wal)
{
    if (wal->lane_busy || wal->stopped)
        return false;
    wal->lane_busy = true;
    return true;
}

void wal_start_lane_job(struct wal *wal)
{
    if (take_lane(wal))
        lane_post(wal->lane, drain, wal);
}

static void start_held(struct core *core, struct core_defer *defer)
{
    struct wal *wal = container_of(defer, struct wal, held_start);
    lock_take(&wal->lock);
    bool posts = wal->writes_head && take_lane(wal);
    lock_give(&wal->lock);

    if (posts)
        lane_post(wal->lane, drain, wal);
    atomic_store(&wal->holding_core, NULL); /* From here on, wal_close may free the log. */
}

/* Returns true if the calling core will start the lane later. A write never waits for another core,
 * which may be stalled. The caller holds the lock. */
static bool hold_start(struct wal *wal, const struct wal_write *write)
{
    struct core *core = core_running();
    bool is_awaited_here = core && write->core == core && write->done;
    if (wal->lane_busy || !is_awaited_here || !idle_flush_is_wanted(core))
        return false;

    struct core *holder = atomic_load(&wal->holding_core);
    if (holder)
        return holder == core;
    atomic_store(&wal->holding_core, core);
    idle_flush_hold(core, IDLE_FLUSH_SYNC, &wal->held_start, start_held);
    return true;
}

enum wal_append_result wal_append(struct wal *wal, struct wal_write *write)
{
    enum wal_append_result result = WAL_ACCEPTED;
    uint64_t bytes = write_bytes(wal, write);
    bool posts = false;
    lock_take(&wal->lock);
    if (wal->stopped) {
        result = WAL_STOPPED;
    } else if (wal->pending_bytes && wal->pending_bytes + bytes > wal->config.pending_bytes_max) {
        result = WAL_BUSY;
        wal->stats.refused_busy++;
    } else if (!has_room(wal, bytes)) {
        result = explain_no_room(wal, bytes);
        wal_start_lane_job(wal); /* makes spares */
    } else {
        encode_write(wal, write);
        write->code = 0;
        write->next = NULL;
        if (write->done) {
            *wal->writes_tail = write;
            wal->writes_tail = &write->next;
        }
        posts = !hold_start(wal, write) && take_lane(wal);
    }
    lock_give(&wal->lock);
    if (posts) /* not under the lock: the first thing the lane does is to take it */
        lane_post(wal->lane, drain, wal);
    return result;
}

/* ---- the lane ---- */

static void post_done(struct core *core, struct core_msg *msg)
{
    struct wal_write *w = container_of(msg, struct wal_write, msg);
    w->done(w);
}

static void answer(struct wal_write *w, int code)
{
    while (w) {
        struct wal_write *next = w->next;
        w->code = code;
        if (w->core)
            core_post(w->core, &w->msg, post_done);
        else
            w->done(w);
        w = next;
    }
}

/* Fails with disk_full (53100) if a spare does not fit beside the reserved space. */
static int check_reserved_space(struct task *task, const struct wal *wal, struct err *err)
{
    uint64_t reserved_bytes = wal->config.reserved_bytes ? *wal->config.reserved_bytes : 0;
    if (!reserved_bytes)
        return 0;

    uint64_t free_bytes, total_bytes;
    struct err unknown; /* It must not stop the WAL, so the allocation decides. */
    if (fs_free_space(task, wal->dir, &free_bytes, &total_bytes, &unknown))
        return 0;
    return free_bytes < reserved_bytes + wal->config.segment_bytes ? wal_disk_error(err) : 0;
}

int wal_make_spares(struct task *task, struct wal *wal, uint32_t want, struct err *err)
{
    for (;;) {
        lock_take(&wal->lock);
        uint64_t n = wal->spare_first + wal->spares_ready;
        bool enough = wal->spares_ready && wal->spares_ready >= wal->spares_taken + want;
        bool is_retry = want && wal->disk_full;
        lock_give(&wal->lock);
        if (enough)
            return 0;

        /* Retries are frequent, and even one that fails takes all free space for a moment. */
        if (is_retry && check_reserved_space(task, wal, err))
            return err->code;

        char path[PATH_BYTES];
        wal_spare_path(wal, n, path, sizeof path);
        struct file *file = NULL;
        enum fs_result result;
        int code = file_open(task, path, FILE_READ | FILE_WRITE | FILE_CREATE, &result, &file, err);
        if (code)
            return code;
        code = file_allocate(task, file, wal->config.segment_bytes, err);
        if (code == 0)
            code = file_sync(task, file, err);
        file_close(task, file);
        if (code == 0)
            code = fs_sync_dir(task, wal->dir, err);
        if (code) {
            enum fs_result ignored;
            struct err second; /* what matters is why it could not be made */
            (void)!fs_unlink(task, path, &ignored, &second);
            return code;
        }
        lock_take(&wal->lock);
        wal->spares_ready++;
        wal->disk_full = false;
        lock_give(&wal->lock);
    }
}

/* Gives the segment of a chunk its file: the oldest spare under its new name. */
static int make_segment_file(struct task *task, struct wal *wal, struct wal_segment *seg,
                             struct err *err)
{
    char from[PATH_BYTES], to[PATH_BYTES];
    lock_take(&wal->lock);
    uint64_t n = wal->spare_first;
    bool have = wal->spares_ready > 0;
    lock_give(&wal->lock);
    if (!have) {
        int code = wal_make_spares(task, wal, 0, err);
        if (code)
            return code;
        n = wal->spare_first;
    }
    wal_spare_path(wal, n, from, sizeof from);
    wal_segment_path(wal, seg->id, to, sizeof to);
    int code = fs_rename(task, from, to, err);
    if (code)
        return code;
    enum fs_result result;
    struct file *file = NULL;
    code = file_open(task, to, FILE_READ | FILE_WRITE, &result, &file, err);
    if (code)
        return code;
    if (result != FS_OK)
        return err_set(err, ERR_IO_ERROR, "WAL segment \"%s\" disappeared", to);
    if (seg->size_bytes > wal->config.segment_bytes)
        code = file_allocate(task, file, seg->size_bytes, err);
    else if (seg->size_bytes < wal->config.segment_bytes)
        code = file_truncate(task, file, seg->size_bytes, err);
    if (code == 0)
        code = fs_sync_dir(task, wal->dir, err);
    if (code) {
        file_close(task, file);
        return code;
    }
    lock_take(&wal->lock);
    seg->file = file;
    wal->spare_first++;
    wal->spares_ready--;
    if (wal->spares_taken)
        wal->spares_taken--;
    lock_give(&wal->lock);
    return 0;
}

static void note_sync(struct wal *wal, uint64_t began_ns)
{
    uint64_t now = env_mono_ns(wal->env);
    lock_take(&wal->lock);
    wal->stats.syncs++;
    wal->stats.sync_ns_sum += now - began_ns;
    if (now - began_ns > wal->stats.sync_ns_max)
        wal->stats.sync_ns_max = now - began_ns;
    lock_give(&wal->lock);
}

/* A block that is only allocated costs its first sync a change of the file's extents, and one that
 * is not cached costs its first write a read. A stream of short commits would pay that at every
 * page: zeros are written a stretch ahead of it, and synced with this chunk. A load has no use for
 * them. */
static int fill_ahead(struct task *task, struct wal *wal, struct wal_segment *seg,
                      const struct wal_chunk *chunk, struct err *err)
{
    static const uint8_t zeros[PAGE_BYTES];
    struct file_iov pages[FILL_PAGES_MAX];
    uint64_t most = wal->config.segment_bytes / FILL_SHARE, end = chunk->offset + chunk->data.len;
    wal->short_chunks = chunk->data.len <= most / 4 ? wal->short_chunks + 1 : 0;
    if (wal->short_chunks < FILL_AFTER_CHUNKS || end <= seg->filled_to)
        return 0;
    uint64_t from = (end + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES, to = from;
    int n = 0;
    for (; n < FILL_PAGES_MAX && to - from < most && to + PAGE_BYTES <= seg->size_bytes; n++) {
        pages[n] = (struct file_iov){zeros, PAGE_BYTES};
        to += PAGE_BYTES;
    }
    seg->filled_to = to;
    return n ? file_pwritev(task, seg->file, pages, n, from, err) : 0;
}

/* A large chunk is synced piece by piece: whoever watches the log must see it get on. */
static int write_chunk(struct task *task, struct wal *wal, struct wal_chunk *chunk, struct err *err)
{
    lock_take(&wal->lock);
    struct wal_segment *seg = wal_segment_find(wal, chunk->segment);
    lock_give(&wal->lock);
    int code = seg->file ? 0 : make_segment_file(task, wal, seg, err);
    size_t len = chunk->data.len, piece;
    assert(code || seg->file);
    if (!code)
        code = fill_ahead(task, wal, seg, chunk, err);
    for (size_t at = 0; at < len && !code; at += piece) {
        piece = len - at < PIECE_BYTES ? len - at : PIECE_BYTES;
        code = file_pwrite(task, seg->file, chunk->data.data + at, piece, chunk->offset + at, err);
        uint64_t began = env_mono_ns(wal->env);
        if (!code)
            code = file_sync(task, seg->file, err);
        if (!code)
            note_sync(wal, began);
    }
    return code;
}

static void free_chunks(struct list *chunks)
{
    struct list_node *node;
    while ((node = list_pop_front(chunks))) {
        struct wal_chunk *chunk = container_of(node, struct wal_chunk, link);
        buf_done(&chunk->data);
        free(chunk);
    }
}

/* Keeps the memory of one chunk for the next: growing a buffer anew for each batch costs more
 * than filling it. */
static void keep_chunk(struct wal *wal, struct list *chunks)
{
    struct list_node *node = list_first(chunks);
    struct wal_chunk *chunk = node ? container_of(node, struct wal_chunk, link) : NULL;
    if (!chunk || chunk->data.cap > CHUNK_KEEP_MAX)
        return;
    lock_take(&wal->lock);
    if (!wal->free_chunk) {
        list_remove(&chunk->link);
        buf_reset(&chunk->data);
        wal->free_chunk = chunk;
    }
    lock_give(&wal->lock);
}

static void fail_for_good(struct wal *wal, struct wal_write *writes, int code, struct err *err)
{
    lock_take(&wal->lock);
    wal->stopped = true;
    struct wal_write *later = wal->writes_head;
    wal->writes_head = NULL;
    wal->writes_tail = &wal->writes_head;
    bool report = !wal->fatal_reported;
    wal->fatal_reported = true;
    wal->lane_busy = false;
    lock_give(&wal->lock);
    answer(writes, code);
    answer(later, code);
    if (report && wal->config.on_fatal)
        wal->config.on_fatal(wal->config.fatal_arg, err);
}

/* The oldest segment without anything alive; taken out of the list. The index follows wal_append at
 * once: while what made the segment superfluous is in memory only, a crash would find neither. */
static struct wal_segment *take_dead_segment(struct wal *wal)
{
    lock_take(&wal->lock);
    struct list_node *node = list_first(&wal->segments);
    struct wal_segment *seg = node ? container_of(node, struct wal_segment, link) : NULL;
    if (seg && (seg->live || seg->freed_in > wal->batch_durable || seg->readers || !seg->file ||
                seg->id == wal->tail_segment || wal_pos_of(seg->id + 1, 0) > wal->durable))
        seg = NULL;
    if (seg)
        list_remove(&seg->link);
    lock_give(&wal->lock);
    return seg;
}

/* Old segments become spares, or go. */
static int recycle_segments(struct task *task, struct wal *wal, struct err *err)
{
    struct wal_segment *seg;
    while ((seg = take_dead_segment(wal))) {
        char from[PATH_BYTES], to[PATH_BYTES];
        wal_segment_path(wal, seg->id, from, sizeof from);
        file_close(task, seg->file);
        lock_take(&wal->lock);
        bool keep = wal->spares_ready < wal->spares_taken + wal->config.spare_segments_max &&
                    seg->size_bytes == wal->config.segment_bytes && seg->id >= wal->renew_below;
        bool renews = seg->id + 1 == wal->renew_below;
        uint64_t number = wal->spare_first + wal->spares_ready;
        lock_give(&wal->lock);
        free(seg);
        int code;
        if (keep) {
            wal_spare_path(wal, number, to, sizeof to);
            code = fs_rename(task, from, to, err);
        } else {
            enum fs_result result;
            code = fs_unlink(task, from, &result, err);
        }
        if (code)
            return code;
        lock_take(&wal->lock);
        wal->spares_ready += keep;
        if (renews && wal->renew_below != UINT64_MAX)
            wal->renew_below = 0;
        lock_give(&wal->lock);
    }
    return 0;
}

/* What the lane had when it set out to make several spares, and found no room for them all. */
struct before_spares {
    uint32_t ready;
    uint64_t long_promises;
};

/* One is always kept ahead; more may have been promised to a shorter command meanwhile. */
static bool has_surplus(const struct wal *wal, const struct before_spares *before)
{
    if (!before)
        return wal_is_shrinking(wal) && wal->spares_ready > wal->spares_taken;
    return wal->spares_ready > before->ready && wal->spares_ready > wal->spares_taken + 1 &&
           wal->long_promises == before->long_promises;
}

/* Those made in vain since `before`, or (NULL) all of a log that shrinks. The last one first: their
 * numbers stay without a gap. */
static int drop_spares(struct task *task, struct wal *wal, const struct before_spares *before,
                       struct err *err)
{
    for (;;) {
        char path[PATH_BYTES];
        enum fs_result result;
        lock_take(&wal->lock);
        bool drops = has_surplus(wal, before);
        wal->spares_ready -= drops;
        uint64_t number = wal->spare_first + wal->spares_ready;
        lock_give(&wal->lock);
        if (!drops)
            return 0;
        wal_spare_path(wal, number, path, sizeof path);
        if (fs_unlink(task, path, &result, err))
            return err->code;
    }
}

/* Housekeeping between batches: spares ahead of need, old segments recycled. A full disk is no
 * failure yet. */
static int keep_house(struct task *task, struct wal *wal, struct err *err)
{
    int code = recycle_segments(task, wal, err);
    if (!code)
        code = drop_spares(task, wal, NULL, err);
    if (!code)
        code = wal_wipe_spares(task, wal, err);
    if (code)
        return code;
    lock_take(&wal->lock);
    uint32_t want = is_spare_due(wal);
    want = wal->spares_wanted > want ? wal->spares_wanted : want;
    wal->spares_wanted = 0;
    struct before_spares before = {wal->spares_ready, wal->long_promises};
    lock_give(&wal->lock);
    if (!want)
        return 0;
    code = wal_make_spares(task, wal, want, err);
    if (code == ERR_DISK_FULL) {
        lock_take(&wal->lock);
        wal->disk_full = wal->spares_ready <= wal->spares_taken;
        wal->spares_denied = wal->disk_full ? 0 : wal->spares_ready - wal->spares_taken + 1;
        wal->denied_until = env_mono_ns(wal->env) + DENIED_NS;
        lock_give(&wal->lock);
        return drop_spares(task, wal, &before, err);
    }
    if (!code) { /* what is wanted is there, made now or before */
        lock_take(&wal->lock);
        wal->disk_full = false;
        lock_give(&wal->lock);
    }
    return code;
}

/* Takes everything pending, writes it, syncs, answers. False: nothing was pending. */
static bool write_batch(struct task *task, struct wal *wal, int *code, struct err *err)
{
    struct list chunks;
    list_init(&chunks);
    lock_take(&wal->lock);
    list_splice_back(&chunks, &wal->chunks);
    struct wal_write *writes = wal->writes_head;
    wal->writes_head = NULL;
    wal->writes_tail = &wal->writes_head;
    wal_pos end = wal_pos_of(wal->tail_segment, wal->tail_offset);
    uint64_t bytes = wal->pending_bytes, batch = wal->batch++;
    bool any = !list_is_empty(&chunks);
    lock_give(&wal->lock);
    *code = 0;
    list_each(struct wal_chunk, chunk, &chunks, link)
    {
        *code = write_chunk(task, wal, chunk, err);
        if (*code)
            break;
    }
    keep_chunk(wal, &chunks);
    free_chunks(&chunks);
    if (*code) {
        fail_for_good(wal, writes, *code, err);
        return false;
    }
    lock_take(&wal->lock);
    wal->durable = end;
    wal->batch_durable = batch;
    wal->pending_bytes -= any ? bytes : 0;
    wal->stats.batches += any;
    wal_cache_trim(wal, wal->config.cache_bytes_max);
    lock_give(&wal->lock);
    answer(writes, 0);
    return any || writes;
}

static void drain(struct task *task, void *arg)
{
    struct wal *wal = arg;
    struct err err;
    for (;;) {
        int code = 0;
        bool wrote = write_batch(task, wal, &code, &err);
        if (code)
            return;
        code = keep_house(task, wal, &err);
        if (code) {
            fail_for_good(wal, NULL, code, &err);
            return;
        }
        lock_take(&wal->lock);
        bool more = wrote || !list_is_empty(&wal->chunks) || wal->writes_head;
        if (!more)
            wal->lane_busy = false;
        lock_give(&wal->lock);
        if (!more)
            return;
    }
}

/* ---- waiting form, idle marker ---- */

struct waiting {
    struct wal_write *write;
    struct task *task;
    bool ended;
};

static void wake_waiting(struct wal_write *w)
{
    struct waiting *wait = w->arg;
    wait->ended = true;
    task_wake(wait->task);
}

int wal_append_wait(struct task *task, struct wal *wal, struct wal_write *write, struct err *err)
{
    struct waiting wait = {.write = write, .task = task};
    write->done = wake_waiting;
    write->core = task_core(task);
    write->arg = &wait;
    for (;;) {
        switch (wal_append(wal, write)) {
        case WAL_ACCEPTED:
            while (!wait.ended)
                task_park_always(task);
            if (write->code)
                return err_set(err, (enum err_code)write->code, "could not write to the WAL");
            return 0;
        case WAL_DISK_FULL:
            return wal_disk_error(err);
        case WAL_STOPPED:
            return err_set(err, ERR_IO_ERROR, "the WAL has stopped after a failed write");
        case WAL_BUSY:
            break;
        }
        int code = task_sleep(task, 1000000, err);
        if (code)
            return code;
    }
}

/* Under the lock. */
static void append_marker(struct wal *wal)
{
    struct wal_rec rec = {.type = WAL_REC_CLOSE};
    wal_encode(wal, &rec, NULL);
    wal->marked = wal_pos_of(wal->tail_segment, wal->tail_offset);
    wal_start_lane_job(wal);
}

void wal_idle_tick(struct wal *wal)
{
    lock_take(&wal->lock);
    wal_pos end = wal_pos_of(wal->tail_segment, wal->tail_offset);
    bool is_synced = !wal->lane_busy && !wal->writes_head;
    if (!wal->stopped && is_synced && end != wal->marked && end == wal->idle_seen &&
        has_room(wal, wal_rec_size(0)))
        append_marker(wal);
    else if (wal->disk_full)
        wal_start_lane_job(wal); /* is there room again? */
    wal->idle_seen = wal_pos_of(wal->tail_segment, wal->tail_offset);
    lock_give(&wal->lock);
}

/* ---- open and close ---- */

static void set_defaults(struct wal_config *c)
{
    c->segment_bytes = c->segment_bytes ? c->segment_bytes : optimization_scale(64 << 20, 1 << 20);
    c->cache_bytes_max = c->cache_bytes_max ? c->cache_bytes_max : 8ull << 20;
    c->log_bytes_max = c->log_bytes_max ? c->log_bytes_max : 256ull << 20;
    c->pending_bytes_max = c->pending_bytes_max ? c->pending_bytes_max : 64ull << 20;
    uint64_t share = mem_budget_share(BUDGET_WAL);
    c->pending_bytes_max = c->pending_bytes_max < share / 3 ? c->pending_bytes_max : share / 3;
    c->cache_bytes_max = c->cache_bytes_max < share / 8 ? c->cache_bytes_max : share / 8;
    c->ballast_bytes = c->ballast_bytes ? c->ballast_bytes : 16ull << 20;
    c->spare_segments_max = c->spare_segments_max ? c->spare_segments_max : 2;
}

static void free_wal(struct task *task, struct wal *wal)
{
    for (size_t i = 0; i < wal->groups.entry_count; i++)
        if (wal->groups.entries[i].value)
            wal_group_free(wal->groups.entries[i].value);
    intmap_done(&wal->groups);
    if (wal->free_chunk)
        list_push_back(&wal->chunks, &wal->free_chunk->link);
    free_chunks(&wal->chunks);
    struct list_node *node;
    while ((node = list_pop_front(&wal->segments))) {
        struct wal_segment *seg = container_of(node, struct wal_segment, link);
        if (seg->file)
            file_close(task, seg->file);
        free(seg);
    }
    for (uint32_t s = wal->cache_head; s != wal->cache_tail; s++)
        raft_entry_unref(wal->cache[s & (wal->cache_cap - 1)].entry);
    free(wal->cache);
    record_run_done(&wal->run);
    buf_done(&wal->sealed);
    lock_done(&wal->lock);
    free(wal->dir);
    free(wal);
}

int wal_open(struct task *task, const char *dir, const struct wal_config *config, struct wal **out,
             struct err *err)
{
    struct wal *wal = mem_zalloc(1, sizeof *wal);
    wal->env = task->env;
    wal->keys = keyring_of(task->env);
    wal->dir = mem_strdup(dir);
    wal->config = *config;
    set_defaults(&wal->config);
    lock_init(&wal->lock);
    intmap_init(&wal->groups);
    list_init(&wal->segments);
    list_init(&wal->chunks);
    wal->writes_tail = &wal->writes_head;
    int code = wal_recover(task, wal, err);
    if (code == 0)
        code = lane_open(task->env, "wal", &wal->lane, err);
    if (code) {
        free_wal(task, wal);
        return code;
    }
    lock_take(&wal->lock);
    wal_start_lane_job(wal); /* recycles what recovery made dead */
    lock_give(&wal->lock);
    *out = wal;
    return 0;
}

static void flush_holder(struct task *task, void *arg)
{
    idle_flush_run(task_core(task), true);
}

void wal_close(struct task *task, struct wal *wal)
{
    struct core *holder = atomic_load(&wal->holding_core);
    if (holder)
        core_call(task, holder, TASK_CONSENSUS, flush_holder, NULL);

    lock_take(&wal->lock);
    if (!wal->stopped && has_room(wal, wal_rec_size(0)) &&
        wal_pos_of(wal->tail_segment, wal->tail_offset) != wal->marked) {
        if (!list_is_empty(&wal->chunks)) {
            /* A marker proves only what was synced before it: let the rest go first. */
            wal_start_lane_job(wal);
        }
        lock_give(&wal->lock);
        lane_close(task, wal->lane);
        struct err err;
        wal->lane = NULL;
        if (lane_open(wal->env, "wal", &wal->lane, &err) == 0) {
            lock_take(&wal->lock);
            if (!wal->stopped)
                append_marker(wal);
            lock_give(&wal->lock);
            lane_close(task, wal->lane);
        }
    } else {
        lock_give(&wal->lock);
        lane_close(task, wal->lane);
    }
    free_wal(task, wal);
}

void wal_stats_get(struct wal *wal, struct wal_stats *out)
{
    lock_take(&wal->lock);
    *out = wal->stats;
    list_each(struct wal_segment, seg, &wal->segments, link)
    {
        out->segments++;
        out->log_bytes += seg->size_bytes;
    }
    out->cached_bytes = wal->cached_bytes;
    out->index_bytes = wal->slot_bytes + wal->cache_cap * sizeof *wal->cache;
    out->has_pending = !list_is_empty(&wal->chunks) || wal->lane_busy;
    out->durable = wal->durable;
    lock_give(&wal->lock);
}

void wal_recovery_get(struct wal *wal, struct wal_recovery *out)
{
    *out = wal->recovery;
}

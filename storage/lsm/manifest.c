#include "storage/lsm/manifest.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/crc32c.h"
#include "base/crypto/encrypted_file.h"
#include "base/mem.h"
#include "base/runtime/core.h"
#include "storage/lsm/lsm_kept.h"
#include "storage/lsm/lsm_temp.h"
#include "storage/lsm/manifest_int.h"

enum {
    PATH_BYTES = 512,
    VERSION = 1,
    REWRITE_BYTES_MIN = 1 << 20,
    REWRITE_BYTES_MAX = 32 << 20,
    GROW_BYTES = 64 << 10,     /* the log's files grow by this, ahead of the writes */
    BALLAST_BYTES = 256 << 10, /* for edits on a full disk: most of them give room back */
    RETRY_NS = 500000000,      /* how often a full disk is tried again */
};
static const uint8_t magic[] = "CAIRNMAN";

struct manifest_commit {
    struct manifest *manifest;
    struct manifest_commit *next;
    struct manifest_edit *edit;
    struct task *task;
    bool ended;
    int code;
    struct err err;
    struct core_msg msg;
};

/* ---- paths ---- */

void manifest_file_path(const struct manifest *m, uint64_t number, char *out, size_t size)
{
    /* A start empties temp/ of what has digits for a name; those of statements begin with no 0. */
    int n = number & LSM_TEMP_FILE
                ? snprintf(out, size, "%s/temp/0%llu", m->dir,
                           (unsigned long long)(number & ~LSM_TEMP_FILE))
                : snprintf(out, size, "%s/sst/%016llx.sst", m->dir, (unsigned long long)number);
    assert(n > 0 && (size_t)n < size);
}

const char *manifest_dir(const struct manifest *m)
{
    return m->dir;
}

void manifest_state_path(const struct manifest *m, uint64_t number, char *out, size_t size)
{
    int n = snprintf(out, size, "%s/state/%016llx.ckp", m->dir, (unsigned long long)number);
    assert(n > 0 && (size_t)n < size);
}

static void log_path(const struct manifest *m, uint64_t generation, int copy, char *out,
                     size_t size)
{
    int n = snprintf(out, size, "%s/manifest/%016llx.%c", m->dir, (unsigned long long)generation,
                     'a' + copy);
    assert(n > 0 && (size_t)n < size);
}

static void sub_dir(const struct manifest *m, const char *name, char *out, size_t size)
{
    int n = snprintf(out, size, "%s/%s", m->dir, name);
    assert(n > 0 && (size_t)n < size);
}

/* ---- records ---- */

static uint32_t checksum(const uint8_t *rec, size_t body_len, uint64_t generation, uint64_t offset)
{
    uint8_t place[16];
    store_le64(place, generation);
    store_le64(place + 8, offset);
    return crc32c(crc32c(0, place, sizeof place), rec + 4, MANIFEST_REC_BYTES - 4 + body_len);
}

static void put_context(const struct manifest *m, uint8_t context[16])
{
    store_le64(context, m->log.generation);
    store_le64(context + 8, m->log.next_record);
}

static void encode_record(struct manifest *m, const struct buf *body, struct buf *out)
{
    struct keyring *keys = keyring_of(m->env);
    struct buf sealed = {0};
    if (keys) {
        uint8_t context[16];
        put_context(m, context);
        buf_put_u8(&sealed, MF_SEALED);
        keyring_encrypt(keys, &m->run, context, sizeof context, body->data, body->len, &sealed);
        body = &sealed;
    }
    uint64_t offset = m->log.end;
    size_t at = out->len, size = (MANIFEST_REC_BYTES + body->len + 7) & ~(size_t)7;
    uint8_t *rec = buf_extend(out, size);
    memset(rec, 0, size);
    store_le32(rec + 4, (uint32_t)body->len);
    store_le64(rec + 8, m->log.next_record++);
    store_le64(rec + 16, m->log.durable);
    if (body->len)
        memcpy(rec + MANIFEST_REC_BYTES, body->data, body->len);
    store_le32(out->data + at, checksum(out->data + at, body->len, m->log.generation, offset));
    m->log.end += size;
    buf_done(&sealed);
}

struct record {
    uint64_t number, durable;
    const uint8_t *body;
    size_t body_len, size;
};

static bool decode_record(const uint8_t *data, uint64_t len, uint64_t offset, uint64_t generation,
                          struct record *r)
{
    if (offset > len || len - offset < MANIFEST_REC_BYTES)
        return false;
    const uint8_t *at = data + offset;
    uint64_t body = load_le32(at + 4), size = (MANIFEST_REC_BYTES + body + 7) & ~(uint64_t)7;
    if (size > len - offset || load_le32(at) != checksum(at, body, generation, offset))
        return false;
    *r =
        (struct record){load_le64(at + 8), load_le64(at + 16), at + MANIFEST_REC_BYTES, body, size};
    return true;
}

/* ---- writing ---- */

static int write_both(struct task *task, struct manifest *m, const struct buf *out, uint64_t at,
                      struct err *err)
{
    /* One copy after the other: a write that damages its neighbourhood damages one. */
    for (int i = 0; i < 2; i++) {
        int code = file_pwrite(task, m->log.copies[i], out->data, out->len, at, err);
        if (code == 0)
            code = file_sync(task, m->log.copies[i], err);
        if (code)
            return code;
    }
    m->log.durable = m->log.end;
    return 0;
}

static void close_copies(struct task *task, struct manifest_log *log)
{
    for (int i = 0; i < 2; i++) {
        if (log->copies[i])
            file_close(task, log->copies[i]);
        log->copies[i] = NULL;
    }
}

static int remove_generation(struct task *task, struct manifest *m, uint64_t generation,
                             struct err *err)
{
    for (int i = 0; i < 2; i++) {
        char path[PATH_BYTES];
        enum fs_result result;
        log_path(m, generation, i, path, sizeof path);
        int code = fs_unlink(task, path, &result, err);
        if (code)
            return code;
    }
    return 0;
}

static int make_ballast(struct task *task, struct manifest *m, struct err *err)
{
    char path[PATH_BYTES];
    enum fs_result result;
    struct file *file = NULL;
    sub_dir(m, "manifest/ballast", path, sizeof path);
    int code = file_open(task, path, FILE_WRITE | FILE_CREATE, &result, &file, err);
    if (code)
        return code;
    code = file_allocate(task, file, BALLAST_BYTES, err);
    file_close(task, file);
    m->has_ballast = code == 0;
    return code == ERR_DISK_FULL ? fs_unlink(task, path, &result, err) : code; /* next time */
}

static int allocate_both(struct task *task, struct manifest *m, struct err *err)
{
    uint64_t want = (m->log.end + GROW_BYTES + GROW_BYTES - 1) / GROW_BYTES * GROW_BYTES;
    int code = file_allocate(task, m->log.copies[0], want, err);
    if (code == 0)
        code = file_allocate(task, m->log.copies[1], want, err);
    if (code == 0)
        m->log.allocated = want;
    return code;
}

static int give_ballast(struct task *task, struct manifest *m, struct err *err)
{
    char path[PATH_BYTES];
    enum fs_result result;
    sub_dir(m, "manifest/ballast", path, sizeof path);
    m->has_ballast = false;
    return fs_unlink(task, path, &result, err);
}

/* Room for the log up to its end, before anything is written: a full disk then costs nothing. */
static int reserve(struct task *task, struct manifest *m, struct err *err)
{
    if (m->log.end <= m->log.allocated)
        return 0;
    int code = allocate_both(task, m, err);
    if (code == ERR_DISK_FULL && m->has_ballast) {
        code = give_ballast(task, m, err);
        if (code == 0)
            code = allocate_both(task, m, err);
    }
    return code;
}

static void encode_header(uint64_t generation, struct buf *out)
{
    uint8_t *head = buf_extend(out, MANIFEST_HEADER_BYTES);
    memset(head, 0, MANIFEST_HEADER_BYTES);
    memcpy(head, magic, 8);
    store_le32(head + 8, VERSION);
    store_le64(head + 16, generation);
    store_le32(head + 28, crc32c(0, head, 28));
}

static int open_copies(struct task *task, struct manifest *m, unsigned flags, struct err *err)
{
    int code = 0;
    for (int i = 0; i < 2 && code == 0; i++) {
        char path[PATH_BYTES];
        enum fs_result result;
        log_path(m, m->log.generation, i, path, sizeof path);
        code = file_open(task, path, FILE_READ | FILE_WRITE | FILE_CREATE | flags, &result,
                         &m->log.copies[i], err);
    }
    return code;
}

static int sync_names(struct task *task, struct manifest *m, struct err *err)
{
    char dir[PATH_BYTES];
    sub_dir(m, "manifest", dir, sizeof dir);
    return fs_sync_dir(task, dir, err);
}

/* A generation that begins with the whole state becomes the log. */
static int begin_generation(struct task *task, struct manifest *m, uint64_t generation,
                            struct err *err)
{
    struct buf body = {0}, out = {0};
    lock_take(&m->lock);
    manifest_state_dump(&m->state, &body);
    lock_give(&m->lock);
    m->log = (struct manifest_log){
        .generation = generation, .next_record = 1, .end = MANIFEST_HEADER_BYTES};
    encode_header(generation, &out);
    encode_record(m, &body, &out);
    m->log.full_bytes = out.len;
    int code = open_copies(task, m, FILE_TRUNCATE, err);
    if (code == 0)
        code = allocate_both(task, m, err);
    if (code == 0)
        code = write_both(task, m, &out, 0, err);
    if (code == 0)
        code = sync_names(task, m, err);
    buf_done(&body);
    buf_done(&out);
    return code;
}

/* Writes the whole state as a new generation beside the old one, then removes that. ERR_DISK_FULL:
 * there was no room, and the log is what it was. */
static int rewrite(struct task *task, struct manifest *m, struct err *err)
{
    struct manifest_log old = m->log;
    int code = begin_generation(task, m, old.generation + 1, err);
    struct manifest_log gone = code == ERR_DISK_FULL ? m->log : old;
    if (code == ERR_DISK_FULL)
        m->log = old;
    close_copies(task, &gone);
    if (code && code != ERR_DISK_FULL)
        return code;
    struct err second;
    int failed = gone.generation ? remove_generation(task, m, gone.generation, &second) : 0;
    /* A start takes the newest generation: what was given up must not come back. */
    if (failed == 0 && code)
        failed = sync_names(task, m, &second);
    if (failed)
        *err = second;
    lock_take(&m->lock);
    m->stats.rewrites += !code && !failed;
    lock_give(&m->lock);
    return failed ? failed : code;
}

/* ---- the lane ---- */

static int write_blob(struct task *task, struct manifest *m, struct manifest_blob *blob,
                      struct err *err)
{
    uint64_t number = manifest_file_number(m);
    char path[PATH_BYTES], dir[PATH_BYTES];
    struct file *file = NULL;
    enum fs_result result;
    manifest_state_path(m, number, path, sizeof path);
    sub_dir(m, "state", dir, sizeof dir);
    int code = file_open(task, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &result, &file, err);
    if (code)
        return code;
    code = file_pwrite(task, file, blob->state.data, blob->state.len, 0, err);
    if (code == 0)
        code = file_sync(task, file, err);
    file_close(task, file);
    if (code == 0)
        code = fs_sync_dir(task, dir, err);
    if (code) {
        struct err second; /* what stays is an orphan, removed at the next start */
        (void)!fs_unlink(task, path, &result, &second);
        return code;
    }
    blob->number = number;
    return 0;
}

static void encode_blob(const struct manifest_blob *blob, struct buf *body)
{
    buf_put_u8(body, MF_GROUP_FILE);
    buf_put_varint(body, blob->group);
    buf_put_varint(body, blob->index);
    buf_put_varint(body, blob->number);
    buf_put_varint(body, blob->state.len);
    buf_put_varint(body, crc32c(0, blob->state.data, blob->state.len));
}

/* One edit as a record: its operations, and those that name the files its big states went to. */
static int encode_edit(struct task *task, struct manifest *m, struct manifest_edit *edit,
                       struct buf *out, struct err *err)
{
    buf_reset(&edit->full);
    buf_put(&edit->full, edit->body.data, edit->body.len);
    for (struct manifest_blob *b = edit->blobs; b; b = b->next) {
        /* An edit that waited for room has written some before. */
        int code = b->number ? 0 : write_blob(task, m, b, err);
        /* Others wait behind it, and among them what makes room. */
        if (code == ERR_DISK_FULL && m->has_ballast) {
            code = give_ballast(task, m, err);
            if (code == 0)
                code = write_blob(task, m, b, err);
        }
        if (code)
            return code;
        encode_blob(b, &edit->full);
    }
    encode_record(m, &edit->full, out);
    return 0;
}

/* *untouched: the log's files are as they were, and the same edits may be tried again. */
static int write_edits(struct task *task, struct manifest *m, struct manifest_commit *list,
                       bool *untouched, struct err *err)
{
    struct buf out = {0};
    uint64_t at = m->log.end, number = m->log.next_record;
    int code = 0;
    for (struct manifest_commit *c = list; c && code == 0; c = c->next)
        code = encode_edit(task, m, c->edit, &out, err);
    if (code == 0)
        code = reserve(task, m, err);
    *untouched = code != 0;
    if (code) {
        m->log.end = at;
        m->log.next_record = number;
    } else {
        code = write_both(task, m, &out, at, err);
    }
    buf_done(&out);
    return code;
}

/* Takes effect in memory; collects what is no longer named. */
static void apply_edits(struct manifest *m, struct manifest_commit *list, struct buf *dropped,
                        struct buf *dropped_ckp)
{
    lock_take(&m->lock);
    for (struct manifest_commit *c = list; c; c = c->next) {
        bool ok = manifest_state_apply(&m->state, c->edit->full.data, c->edit->full.len);
        assert(ok);
        m->stats.edits++;
    }
    *dropped = m->state.dropped;
    *dropped_ckp = m->state.dropped_ckp;
    m->state.dropped = m->state.dropped_ckp = (struct buf){0};
    m->stats.bytes = m->log.end;
    m->stats.generation = m->log.generation;
    lock_give(&m->lock);
}

/* A number may have been dropped and named again by later edits of the same batch (never is;
 * numbers are not reused). */
static void remove_dropped(struct task *task, struct manifest *m, struct buf *dropped,
                           struct buf *dropped_ckp)
{
    for (size_t i = 0; i + 16 <= dropped->len; i += 16)
        if (m->on_dropped)
            m->on_dropped(m->dropped_arg, load_le64(dropped->data + i),
                          load_le64(dropped->data + i + 8));
    for (size_t i = 0; i + 8 <= dropped_ckp->len; i += 8) {
        char path[PATH_BYTES];
        enum fs_result result;
        struct err err; /* what stays is an orphan, removed at the next start */
        manifest_state_path(m, load_le64(dropped_ckp->data + i), path, sizeof path);
        (void)!fs_unlink(task, path, &result, &err);
    }
    buf_done(dropped);
    buf_done(dropped_ckp);
}

static void finish_commit(struct core *core, struct core_msg *msg)
{
    struct manifest_commit *c = container_of(msg, struct manifest_commit, msg);
    c->ended = true;
    task_wake(c->task);
}

static void answer(struct manifest_commit *list, int code, const struct err *err)
{
    while (list) {
        struct manifest_commit *next = list->next;
        if (code) {
            list->code = code;
            list->err = *err;
        }
        core_post(list->task->core, &list->msg, finish_commit);
        list = next;
    }
}

/* The disk is full: the edits wait at the head of the queue, in their order, until somebody who
 * waits for one starts the lane again. */
static void put_back(struct manifest *m, struct manifest_commit *list)
{
    struct manifest_commit *last = list;
    while (last->next)
        last = last->next;
    lock_take(&m->lock);
    last->next = m->head;
    if (!m->head)
        m->tail = &last->next;
    m->head = list;
    m->lane_busy = false;
    lock_give(&m->lock);
}

static struct manifest_commit *take_queue(struct manifest *m)
{
    lock_take(&m->lock);
    struct manifest_commit *list = m->head;
    m->head = NULL;
    m->tail = &m->head;
    if (!list)
        m->lane_busy = false;
    lock_give(&m->lock);
    return list;
}

/* Four times what it says, but no more than a start reads in a moment. */
static void rewrite_when_long(struct task *task, struct manifest *m)
{
    uint64_t spare = 3 * m->log.full_bytes;
    spare = spare < REWRITE_BYTES_MAX ? spare : REWRITE_BYTES_MAX;
    if (m->log.end <= REWRITE_BYTES_MIN || m->log.end <= m->log.full_bytes + spare ||
        m->log.end < m->retry_bytes)
        return;
    int code = rewrite(task, m, &m->failure);
    m->retry_bytes = code == ERR_DISK_FULL ? m->log.end + REWRITE_BYTES_MIN / 4 : 0;
    if (code == 0 && !m->has_ballast)
        code = make_ballast(task, m, &m->failure);
    /* A failure is reported by the next commit; those before are durable. */
    m->failed = code && code != ERR_DISK_FULL;
}

/* On the lane, where no checkpoint is dropped meanwhile. */
static int renew(struct task *task, struct manifest *m, uint32_t key_number, struct err *err)
{
    int code = rewrite(task, m, err);
    if (code && code != ERR_DISK_FULL) {
        m->failed = true;
        m->failure = *err;
    }
    for (size_t i = 0; i < m->state.groups.entry_count && !code; i++) {
        const struct mf_group *g = m->state.groups.entries[i].value;
        char path[PATH_BYTES];
        if (!g || !g->number)
            continue;
        manifest_state_path(m, g->number, path, sizeof path);
        code = encrypted_file_reencrypt(task, path, key_number, err);
    }
    return code;
}

static void drain(struct task *task, void *arg)
{
    struct manifest *m = arg;
    struct manifest_commit *list;
    while ((list = take_queue(m))) {
        struct err err;
        bool untouched = false;
        int code = m->failed ? m->failure.code : write_edits(task, m, list, &untouched, &err);
        if (code == ERR_DISK_FULL && untouched && !m->closing) {
            put_back(m, list);
            return;
        }
        if (code && !m->failed) {
            m->failed = true; /* what reached the disk is unknown: nothing more is promised */
            m->failure = err;
            /* Nobody shall wait for room: it would not help any more. */
            if (code == ERR_DISK_FULL && !untouched)
                code = m->failure.code = ERR_IO_ERROR;
        }
        if (code == 0) {
            struct buf dropped, dropped_ckp;
            apply_edits(m, list, &dropped, &dropped_ckp);
            remove_dropped(task, m, &dropped, &dropped_ckp);
            rewrite_when_long(task, m);
        }
        for (struct manifest_commit *c = list; c && !code; c = c->next)
            if (c->edit->renews)
                c->code = m->failed ? (c->err = m->failure).code
                                    : renew(task, m, c->edit->renews, &c->err);
        answer(list, code, &m->failure);
    }
}

static void start_lane(struct manifest *m)
{
    lock_take(&m->lock);
    bool start = !m->lane_busy && m->head;
    m->lane_busy |= start;
    lock_give(&m->lock);
    if (start)
        lane_post(m->lane, drain, m);
}

/* A flush or a compaction speaks of one tablet, and its first operation names it. */
static bool is_of_temp_tablet(const struct manifest_edit *edit)
{
    struct buf_reader in = buf_reader_of(edit->body.data, edit->body.len);
    return edit->body.len && buf_take_u8(&in) <= MF_FLUSHED && kv_is_temp(buf_take_varint(&in));
}

struct manifest_commit *manifest_commit_start(struct task *task, struct manifest *m,
                                              struct manifest_edit *take_edit)
{
    struct manifest_commit *c = mem_zalloc(1, sizeof *c);
    c->edit = take_edit;
    c->task = task;
    if (is_of_temp_tablet(take_edit)) { /* lsm_temp.h: nothing of it is kept */
        c->ended = true;
        return c;
    }
    lock_take(&m->lock);
    c->manifest = m;
    *m->tail = c;
    m->tail = &c->next;
    lock_give(&m->lock);
    start_lane(m);
    return c;
}

int manifest_commit_wait(struct task *task, struct manifest_commit *take_commit, struct err *err)
{
    task_mask(task); /* the edit is queued: its outcome is waited for whatever happens */
    while (!take_commit->ended) {
        if (task_park(task, env_mono_ns(task->env) + RETRY_NS) == PARK_TIMEOUT)
            start_lane(take_commit->manifest);
    }
    task_unmask(task);
    int code = take_commit->code;
    if (code)
        *err = take_commit->err;
    manifest_edit_destroy(take_commit->edit);
    free(take_commit);
    return code;
}

int manifest_commit(struct task *task, struct manifest *manifest, struct manifest_edit *take_edit,
                    struct err *err)
{
    return manifest_commit_wait(task, manifest_commit_start(task, manifest, take_edit), err);
}

int manifest_renew(struct task *task, struct manifest *m, uint32_t key_number, struct err *err)
{
    struct manifest_edit *edit = manifest_edit_create();
    edit->renews = key_number;
    return manifest_commit(task, m, edit, err);
}

void manifest_on_dropped(struct manifest *m, manifest_dropped_fn *fn, void *arg)
{
    m->on_dropped = fn;
    m->dropped_arg = arg;
}

/* ---- recovery ---- */

struct log_copy {
    struct buf data;
    bool header_ok;
};

static int read_copy(struct task *task, struct manifest *m, uint64_t generation, int which,
                     struct log_copy *copy, struct err *err)
{
    char path[PATH_BYTES];
    enum fs_result result;
    log_path(m, generation, which, path, sizeof path);
    buf_reset(&copy->data);
    copy->header_ok = false;
    int code = file_read_all(task, path, &copy->data, &result, err);
    if (code || result != FS_OK)
        return code;
    const uint8_t *h = copy->data.data;
    copy->header_ok = copy->data.len >= MANIFEST_HEADER_BYTES && memcmp(h, magic, 8) == 0 &&
                      load_le32(h + 8) == VERSION && load_le64(h + 16) == generation &&
                      load_le32(h + 28) == crc32c(0, h, 28);
    return 0;
}

static bool next_record(struct manifest *m, const struct log_copy copies[2], uint64_t offset,
                        uint64_t generation, struct record *r)
{
    if (decode_record(copies[0].data.data, copies[0].data.len, offset, generation, r))
        return true;
    if (!decode_record(copies[1].data.data, copies[1].data.len, offset, generation, r))
        return false;
    return true;
}

/* Largest `durable` of any record behind `offset`: proof that what stands there once was
 * durable. */
static uint64_t proven_behind(const struct log_copy copies[2], uint64_t offset, uint64_t generation)
{
    uint64_t proven = 0;
    struct record r;
    for (int i = 0; i < 2; i++)
        for (uint64_t at = offset; at + MANIFEST_REC_BYTES <= copies[i].data.len; at += 8)
            if (decode_record(copies[i].data.data, copies[i].data.len, at, generation, &r) &&
                r.durable > proven)
                proven = r.durable;
    return proven;
}

/* Its checksum is right: what does not open is no torn tail. */
static int apply_record(struct manifest *m, const struct record *r, struct err *err)
{
    struct buf text = {0};
    uint8_t context[16];
    bool is_sealed = r->body_len && r->body[0] == MF_SEALED;
    put_context(m, context);
    int code = !is_sealed
                   ? 0
                   : keyring_decrypt(keyring_of(m->env), context, sizeof context, r->body + 1,
                                     r->body_len - 1, "the manifest", &text, err);
    if (!code && !manifest_state_apply(&m->state, is_sealed ? text.data : r->body,
                                       is_sealed ? text.len : r->body_len))
        code = err_set(err, ERR_DATA_CORRUPTED, "manifest record %llu is malformed",
                       (unsigned long long)r->number);
    buf_done(&text);
    return code;
}

enum load_result { LOAD_OK, LOAD_UNUSABLE };

/* Leaves the good records, of whichever copy, in `whole`, and m->log at their end. */
static int load_generation(struct task *task, struct manifest *m, uint64_t generation,
                           struct buf *whole, enum load_result *result, struct err *err)
{
    struct log_copy copies[2] = {0};
    int code = 0, unread = 0;
    for (int i = 0; i < 2 && code == 0; i++) {
        code = read_copy(task, m, generation, i, &copies[i], err);
        if (code == ERR_IO_ERROR && !unread) { /* the other has it all */
            unread = code;
            code = 0;
        }
    }
    m->log = (struct manifest_log){.generation = generation, .next_record = 1};
    buf_reset(whole);
    encode_header(generation, whole);
    struct record r;
    *result = LOAD_UNUSABLE;
    while (code == 0 && next_record(m, copies, whole->len, generation, &r) &&
           r.number == m->log.next_record) {
        code = apply_record(m, &r, err);
        *result = LOAD_OK;
        buf_put(whole, r.body - MANIFEST_REC_BYTES, r.size);
        if (m->log.next_record++ == 1)
            m->log.full_bytes = whole->len;
    }
    if (code == 0 && *result == LOAD_UNUSABLE)
        code = unread;
    m->log.end = whole->len;
    uint64_t proven = code == 0 ? proven_behind(copies, whole->len, generation) : 0;
    if (code == 0 && proven > whole->len) {
        code = err_set(err, ERR_DATA_CORRUPTED,
                       "manifest generation %llu is corrupt at offset %llu in both copies",
                       (unsigned long long)generation, (unsigned long long)whole->len);
        err_hint(err, "Start this node with an empty directory and with --join set to another "
                      "node. Its replicas are then rebuilt.");
    }
    buf_done(&copies[0].data);
    buf_done(&copies[1].data);
    return code;
}

/* Without room for a new generation the one that was read goes on: its good records in both copies,
 * and zeros behind them, where half an edit may stand. Takes no room. */
static int go_on_with(struct task *task, struct manifest *m, struct buf *whole, struct err *err)
{
    uint64_t sizes[2] = {0};
    int code = open_copies(task, m, 0, err);
    for (int i = 0; i < 2 && code == 0; i++)
        code = file_size(task, m->log.copies[i], &sizes[i], err);
    /* One may have got room that the other did not get. */
    uint64_t size = sizes[0] < sizes[1] ? sizes[0] : sizes[1];
    if (size > whole->len)
        memset(buf_extend(whole, size - m->log.end), 0, size - m->log.end);
    for (int i = 0; i < 2 && code == 0; i++)
        if (sizes[i] > whole->len)
            code = file_truncate(task, m->log.copies[i], whole->len, err);
    if (code == 0)
        code = write_both(task, m, whole, 0, err);
    m->log.allocated = whole->len;
    return code;
}

static bool parse_name(const char *name, const char *suffix, uint64_t *out)
{
    char *end = NULL;
    if (strlen(name) != 16 + strlen(suffix) || strcmp(name + 16, suffix) != 0)
        return false;
    *out = strtoull(name, &end, 16);
    return end == name + 16;
}

/* Generations on disk, ascending (the names sort so), each once. */
static int list_generations(struct task *task, struct manifest *m, uint64_t **out, size_t *n,
                            struct err *err)
{
    char dir[PATH_BYTES];
    struct fs_entry *entries = NULL;
    size_t count = 0;
    enum fs_result result;
    sub_dir(m, "manifest", dir, sizeof dir);
    int code = fs_list(task, dir, &result, &entries, &count, err);
    if (code)
        return code;
    uint64_t *list = mem_alloc((count + 1) * sizeof *list);
    *n = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t g = 0;
        if ((parse_name(entries[i].name, ".a", &g) || parse_name(entries[i].name, ".b", &g)) &&
            (*n == 0 || list[*n - 1] != g))
            list[(*n)++] = g;
    }
    free(entries);
    *out = list;
    return 0;
}

static int load_log(struct task *task, struct manifest *m, struct err *err)
{
    uint64_t *list = NULL;
    size_t n = 0;
    int code = list_generations(task, m, &list, &n, err);
    if (code)
        return code;
    struct buf whole = {0};
    bool loaded = n == 0;
    for (size_t i = n; i-- > 0 && code == 0 && !loaded;) {
        /* The newest may be half written: a rewrite that did not finish leaves the one before. */
        manifest_state_done(&m->state);
        manifest_state_init(&m->state);
        enum load_result result;
        code = load_generation(task, m, list[i], &whole, &result, err);
        loaded = code == 0 && result == LOAD_OK;
    }
    /* Generation 1 begins with the empty state: a crash while it was first written loses
     * nothing. */
    if (code == 0 && !loaded && !(n == 1 && list[0] == 1))
        code = err_set(err, ERR_DATA_CORRUPTED, "no generation of the manifest can be read");
    for (size_t i = 0; i < n && code == 0; i++)
        if (list[i] != m->log.generation)
            code = remove_generation(task, m, list[i], err);
    if (code == 0 && n > 1)
        code = sync_names(task, m, err);
    if (code == 0)
        code = rewrite(task, m, err);
    if (code == ERR_DISK_FULL && n)
        code = go_on_with(task, m, &whole, err);
    if (code == 0)
        code = make_ballast(task, m, err);
    buf_done(&whole);
    free(list);
    return code;
}

static bool is_named(const struct manifest *m, uint64_t number, bool sst)
{
    if (sst)
        return intmap_get(&m->state.refs, number) != NULL;
    for (size_t i = 0; i < m->state.groups.entry_count; i++) {
        const struct mf_group *g = m->state.groups.entries[i].value;
        if (g && g->number == number)
            return true;
    }
    return false;
}

static int remove_orphans(struct task *task, struct manifest *m, bool sst, struct err *err)
{
    char dir[PATH_BYTES], path[PATH_BYTES + 300];
    struct fs_entry *entries = NULL;
    size_t count = 0;
    enum fs_result result;
    sub_dir(m, sst ? "sst" : "state", dir, sizeof dir);
    int code = fs_list(task, dir, &result, &entries, &count, err);
    for (size_t i = 0; i < count && code == 0; i++) {
        uint64_t number = 0;
        bool known = parse_name(entries[i].name, sst ? ".sst" : ".ckp", &number);
        if (known && number >= m->state.next_number)
            m->state.next_number = number + 1;
        if (known ? is_named(m, number, sst) : sst && strstr(entries[i].name, LSM_KEPT_SUFFIX))
            continue;
        snprintf(path, sizeof path, "%s/%s", dir, entries[i].name);
        code = fs_unlink(task, path, &result, err);
    }
    free(entries);
    return code;
}

static int make_dirs(struct task *task, struct manifest *m, struct err *err)
{
    static const char *const names[] = {"manifest", "sst", "state"};
    bool made = false;
    for (int i = 0; i < 3; i++) {
        char dir[PATH_BYTES];
        enum fs_result result;
        sub_dir(m, names[i], dir, sizeof dir);
        int code = fs_mkdir(task, dir, &result, err);
        if (code)
            return code;
        made |= result == FS_OK;
    }
    return made ? fs_sync_dir(task, m->dir, err) : 0;
}

int manifest_open(struct task *task, const char *dir, struct manifest **out, struct err *err)
{
    struct manifest *m = mem_zalloc(1, sizeof *m);
    m->env = task->env;
    m->dir = mem_strdup(dir);
    lock_init(&m->lock);
    manifest_state_init(&m->state);
    m->tail = &m->head;
    int code = make_dirs(task, m, err);
    if (code == 0)
        code = load_log(task, m, err);
    if (code == 0)
        code = remove_orphans(task, m, true, err);
    if (code == 0)
        code = remove_orphans(task, m, false, err);
    if (code == 0)
        code = lane_open(task->env, "manifest", &m->lane, err);
    buf_reset(&m->state.dropped);
    buf_reset(&m->state.dropped_ckp);
    if (code) {
        manifest_close(task, m);
        return code;
    }
    *out = m;
    return 0;
}

void manifest_close(struct task *task, struct manifest *m)
{
    m->closing = true; /* nobody waits any more */
    if (m->lane)
        lane_close(task, m->lane);
    close_copies(task, &m->log);
    manifest_state_done(&m->state);
    record_run_done(&m->run);
    lock_done(&m->lock);
    free(m->dir);
    free(m);
}

/* encrypted_file.c: the file operations that encrypt on write and decrypt on read. */
#include "base/crypto/encrypted_file.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"

enum { PIECE_BYTES = 1 << 20, PATH_BYTES = 640 };

struct writing {
    struct aead_writer writer;
    uint8_t head[AEAD_HEAD_BYTES];
    bool has_head; /* The header has been written to the underlying file. */
    bool has_tail;
    struct err failure;
};

struct encrypted_file {
    struct file base;
    /* A stub I/O environment whose only purpose is to direct the file operations on `base` to this
     * module. */
    struct env env;
    struct file *below;
    char *path;
    struct aead_key key;
    uint32_t key_number;
    struct writing *writing; /* The write state, or NULL if the file was opened for reading. */
};

static struct encrypted_file *encrypted_of(struct file *file)
{
    return (struct encrypted_file *)file;
}

static size_t least(uint64_t a, uint64_t b)
{
    return (size_t)(a < b ? a : b);
}

static int fail_damaged(const char *path, uint64_t offset, struct err *err)
{
    return err_set(err, ERR_IO_ERROR, "encrypted file \"%s\" is corrupt at offset %llu", path,
                   (unsigned long long)offset);
}

int encrypted_fail_key(const char *what, struct err *err)
{
    err_set(err, ERR_CONFIG_FILE_ERROR,
            "%s is encrypted with a key that is missing from this store's KEYS file", what);
    return err_hint(err,
                    "The files KEYS and KEYS.copy were lost, or were replaced by older ones or by "
                    "those of another store. Restore them, and start the node with --store-key.");
}

/* ---- reading ---- */

static int read_frames(struct task *task, struct encrypted_file *f, uint8_t *out, size_t len,
                       uint64_t at, size_t *got, struct err *err)
{
    size_t span_len = aead_span_bytes(at, len);
    uint8_t *span = mem_alloc(span_len);
    int rc = file_pread(task, f->below, span, span_len, aead_frame_offset(at), &span_len, err);
    if (!rc && !aead_span_open(&f->key, span, span_len, at, out, len, got))
        rc = fail_damaged(f->path, aead_frame_offset(at + *got), err);
    free(span);
    return rc;
}

static int read_text(struct task *task, struct file *file, void *out, size_t len, uint64_t at,
                     size_t *got, struct err *err)
{
    struct encrypted_file *f = encrypted_of(file);
    if (!out && len) /* See read_ahead.h. */
        return file_pread(task, f->below, NULL, aead_span_bytes(at, len), aead_frame_offset(at),
                          got, err);
    const struct aead_writer *w = f->writing ? &f->writing->writer : NULL;
    uint64_t framed = w ? w->size_bytes - w->size_bytes % AEAD_FRAME_BYTES : UINT64_MAX;
    size_t done = 0;
    while (done < len && at + done < framed) {
        size_t want = least(least(len - done, PIECE_BYTES), framed - at - done), some = 0;
        int rc = read_frames(task, f, (uint8_t *)out + done, want, at + done, &some, err);
        if (rc)
            return rc;
        done += some;
        if (some < want)
            break;
    }
    if (w && at + done >= framed && at + done < w->size_bytes) {
        size_t some = least(len - done, w->size_bytes - at - done);
        memcpy((uint8_t *)out + done, w->tail + (at + done - framed), some);
        done += some;
    }
    *got = done;
    return 0;
}

static int measure(struct task *task, struct file *file, uint64_t *out, struct err *err)
{
    struct encrypted_file *f = encrypted_of(file);
    uint64_t bytes = 0;
    if (!f->writing && file_size(task, f->below, &bytes, err))
        return err->code;
    *out = f->writing ? f->writing->writer.size_bytes : aead_text_bytes(bytes);
    return 0;
}

/* ---- writing ---- */

/* Encrypts `text` and writes the frames that it completes. If `len` is 0, writes the incomplete
 * last frame instead. */
static void write_frames(struct task *task, struct encrypted_file *f, const void *text, size_t len)
{
    struct writing *w = f->writing;
    struct buf frames = {0};
    uint64_t offset = w->has_head ? aead_frame_offset(w->writer.size_bytes) : 0;
    buf_reserve(&frames, AEAD_HEAD_BYTES + aead_span_bytes(w->writer.size_bytes, len + 1));
    if (!w->has_head)
        buf_put(&frames, w->head, sizeof w->head);
    if (len)
        aead_writer_put(&w->writer, text, len, &frames);
    else
        aead_writer_flush(&w->writer, &frames);
    w->has_head = true;
    w->has_tail = !len;
    if (frames.len) /* A write error is kept in w->failure and reported by the caller. */
        (void)!file_pwrite(task, f->below, frames.data, frames.len, offset, &w->failure);
    buf_done(&frames);
}

static int report_failure(const struct writing *w, struct err *err)
{
    if (w->failure.code)
        *err = w->failure;
    return w->failure.code;
}

static int write_text(struct task *task, struct file *file, const struct file_iov *iov,
                      int iov_count, uint64_t at, struct err *err)
{
    struct encrypted_file *f = encrypted_of(file);
    struct writing *w = f->writing;
    /* Writing anywhere but at the end would reuse a nonce. */
    assert(w && (w->failure.code || at == w->writer.size_bytes));
    for (int i = 0; i < iov_count; i++)
        for (size_t done = 0; done < iov[i].len && !w->failure.code; done += PIECE_BYTES)
            write_frames(task, f, (const uint8_t *)iov[i].data + done,
                         least(iov[i].len - done, PIECE_BYTES));
    return report_failure(w, err);
}

static void write_tail(struct task *task, struct encrypted_file *f)
{
    if (f->writing && !f->writing->failure.code && !f->writing->has_tail)
        write_frames(task, f, NULL, 0);
}

static int finish_text(struct task *task, struct encrypted_file *f, struct err *err)
{
    write_tail(task, f);
    return f->writing ? report_failure(f->writing, err) : 0;
}

static int sync_text(struct task *task, struct file *file, struct err *err)
{
    struct encrypted_file *f = encrypted_of(file);
    int rc = finish_text(task, f, err);
    return rc ? rc : file_sync(task, f->below, err);
}

static int refuse_size(struct task *task, struct file *file, uint64_t size, struct err *err)
{
    return err_set(err, ERR_INTERNAL_ERROR,
                   "encrypted file \"%s\" can only be extended by writing to it",
                   encrypted_of(file)->path);
}

/* ---- opening ---- */

static void close_file(struct task *task, struct file *file)
{
    struct encrypted_file *f = encrypted_of(file);
    write_tail(task, f);
    file_close(task, f->below);
    if (f->writing)
        aead_destroy(f->writing->writer.aead);
    aead_wipe(&f->key, sizeof f->key);
    free(f->writing);
    free(f->path);
    free(f);
}

static const struct env_ops encrypted_ops = {.file_close = close_file,
                                             .file_pread = read_text,
                                             .file_pwritev = write_text,
                                             .file_sync = sync_text,
                                             .file_truncate = refuse_size,
                                             .file_allocate = refuse_size,
                                             .file_size = measure};

int encrypted_file_finish(struct task *task, struct file *file, struct err *err)
{
    return file->env->ops == &encrypted_ops ? finish_text(task, encrypted_of(file), err) : 0;
}

static struct encrypted_file *wrap(struct file *take_file, const char *path, uint32_t key_number)
{
    struct encrypted_file *f = mem_zalloc(1, sizeof *f);
    f->env.ops = &encrypted_ops;
    f->base.env = &f->env;
    f->below = take_file;
    f->path = mem_strdup(path);
    f->key_number = key_number;
    return f;
}

struct file *encrypted_file_create(struct file *take_file, const char *path,
                                   const struct aead_key *key, uint32_t key_number)
{
    struct encrypted_file *f = wrap(take_file, path, key_number);
    uint8_t salt[AEAD_SALT_BYTES];
    env_random(take_file->env, salt, sizeof salt);
    f->writing = mem_zalloc(1, sizeof *f->writing);
    f->key = aead_head_write(key, key_number, salt, f->writing->head);
    f->writing->writer.aead = aead_create(&f->key);
    return &f->base;
}

int encrypted_file_open(struct task *task, struct file *take_file, const char *path,
                        const struct aead_key *keys, uint32_t n_keys, struct file **out,
                        struct err *err)
{
    uint8_t head[AEAD_HEAD_BYTES];
    uint32_t number = 0;
    size_t got = 0;
    int rc = file_pread(task, take_file, head, sizeof head, 0, &got, err);
    enum aead_head found = rc ? AEAD_HEAD_DAMAGED : aead_head_read(head, got, &number);
    if (found == AEAD_HEAD_NONE) {
        *out = take_file;
        return 0;
    }
    struct encrypted_file *f = wrap(take_file, path, number);
    if (found == AEAD_HEAD_DAMAGED)
        rc = rc ? rc : fail_damaged(path, 0, err);
    else if (number >= n_keys || !aead_head_open(head, &keys[number], &f->key))
        rc = encrypted_fail_key(path, err);
    if (rc)
        close_file(task, &f->base);
    else
        *out = &f->base;
    return rc;
}

/* ---- re-encrypting with the current key ---- */

static uint32_t key_of(struct file *file)
{
    return file->env->ops == &encrypted_ops ? encrypted_of(file)->key_number : 0;
}

int encrypted_file_key(struct task *task, const char *path, enum fs_result *result,
                       uint32_t *key_number, struct err *err)
{
    struct file *file = NULL;
    if (file_open(task, path, FILE_READ, result, &file, err))
        return err->code;
    *key_number = *result == FS_OK ? key_of(file) : 0;
    if (*result == FS_OK)
        file_close(task, file);
    return 0;
}

static int copy_text(struct task *task, struct file *from, const char *path, struct err *err)
{
    struct file *to = NULL;
    enum fs_result result;
    int rc = file_open(task, path, FILE_WRITE | FILE_CREATE | FILE_TRUNCATE, &result, &to, err);
    if (rc || result != FS_OK)
        return rc ? rc : err_set(err, ERR_IO_ERROR, "could not create \"%s\"", path);
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    size_t got = PIECE_BYTES;
    for (uint64_t at = 0; !rc && got == PIECE_BYTES; at += got) {
        rc = task_check(task, err);
        if (!rc)
            rc = file_pread(task, from, piece, PIECE_BYTES, at, &got, err);
        if (!rc)
            rc = file_pwrite(task, to, piece, got, at, err);
    }
    free(piece);
    if (!rc)
        rc = file_sync(task, to, err);
    file_close(task, to);
    return rc;
}

int encrypted_file_reencrypt(struct task *task, const char *path, uint32_t current, struct err *err)
{
    char beside[PATH_BYTES];
    struct file *file = NULL;
    enum fs_result result;
    int rc = file_open(task, path, FILE_READ, &result, &file, err);
    if (rc || result != FS_OK)
        return rc;
    bool is_older = key_of(file) < current;
    snprintf(beside, sizeof beside, "%s.new", path);
    rc = is_older ? copy_text(task, file, beside, err) : 0;
    file_close(task, file);
    if (is_older && !rc)
        rc = fs_rename(task, beside, path, err);
    if (rc) {
        /* Ignore this error. A leftover file is removed as an orphan at the next start. */
        struct err second;
        (void)!fs_unlink(task, beside, &result, &second);
    }
    return rc;
}

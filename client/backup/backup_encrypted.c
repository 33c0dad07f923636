/* backup_encrypted.c: encrypts and decrypts the files of a backup store. */
#include "client/backup/backup_encrypted.h"

#include <openssl/rand.h>
#include <stdlib.h>

#include "base/hashmap.h"
#include "base/mem.h"

struct encrypted_store {
    struct backup_store base;
    struct backup_store *below;
    struct operator_keys keys;
    /* Maps a file's number to its struct aead_key, once its header has been read. */
    struct intmap file_keys;
    bool is_scratch;
    struct aead_key written_key; /* The key of the file that is being written. */
    struct aead_writer writer;
    struct buf bytes;
};

static struct encrypted_store *encrypted_of(struct backup_store *store)
{
    return (struct encrypted_store *)store;
}

static void fill_random(void *out, int len)
{
    if (RAND_bytes(out, len) != 1)
        abort(); /* The system cannot provide random bytes. */
}

/* ---- reading ---- */

static int fail_damaged(const struct encrypted_store *s, uint64_t number, uint64_t at,
                        struct err *err)
{
    err_set(err, ERR_DATA_CORRUPTED, "%s/%s is corrupt: the data at byte %llu failed verification",
            s->base.place, backup_store_name_of(number).s, (unsigned long long)at);
    return err_hint(err, "You can restore to a point in time before this file with --as-of. "
                         "Replace the file with an intact copy, or back up into a new directory.");
}

static int fail_key(const struct encrypted_store *s, uint64_t number, bool is_plain,
                    struct err *err)
{
    err_set(err, ERR_CONFIG_FILE_ERROR, "%s/%s is %s", s->base.place,
            backup_store_name_of(number).s,
            is_plain ? "not encrypted" : "encrypted with another key");
    return err_hint(err, is_plain
                             ? "Omit --key, or start a new backup in another directory."
                             : "Supply every key that was used for this backup, one on each line.");
}

static int read_key(struct encrypted_store *s, uint64_t number, struct aead_key *key,
                    struct err *err)
{
    uint32_t unused;
    buf_reset(&s->bytes);
    if (s->below->ops->read(s->below, number, 0, AEAD_HEAD_BYTES, &s->bytes, err))
        return err->code;
    if (s->bytes.len >= 8 && memcmp(s->bytes.data, "CAIRNBAK", 8) == 0)
        return fail_key(s, number, true, err);
    if (aead_head_read(s->bytes.data, s->bytes.len, &unused) != AEAD_HEAD_GOOD)
        return fail_damaged(s, number, 0, err);
    for (uint32_t i = 0; i < s->keys.n; i++)
        if (aead_head_open(s->bytes.data, &s->keys.keys[i], key))
            return 0;
    return fail_key(s, number, false, err);
}

static const struct aead_key *find_key(struct encrypted_store *s, uint64_t number, struct err *err)
{
    struct aead_key *key = s->is_scratch ? &s->written_key : intmap_get(&s->file_keys, number);
    if (key)
        return key;
    key = mem_alloc(sizeof *key);
    if (read_key(s, number, key, err)) {
        free(key);
        return NULL;
    }
    intmap_put(&s->file_keys, number, key);
    return key;
}

static int read_text(struct backup_store *store, uint64_t number, uint64_t at, size_t len,
                     struct buf *out, struct err *err)
{
    struct encrypted_store *s = encrypted_of(store);
    const struct aead_key *key = find_key(s, number, err);
    size_t span_len = aead_span_bytes(at, len), got = 0;
    buf_reset(&s->bytes);
    if (!key ||
        s->below->ops->read(s->below, number, aead_frame_offset(at), span_len, &s->bytes, err))
        return err->code;
    /* The last, incomplete frame of a scratch file is still in memory. */
    if (s->is_scratch && s->bytes.len < span_len)
        aead_writer_flush(&s->writer, &s->bytes);
    bool good =
        aead_span_open(key, s->bytes.data, s->bytes.len, at, buf_extend(out, len), len, &got);
    out->len -= len - got;
    return good ? 0 : fail_damaged(s, number, aead_frame_offset(at + got), err);
}

static int measure(struct backup_store *store, uint64_t number, bool fresh, uint64_t *bytes,
                   struct err *err)
{
    struct encrypted_store *s = encrypted_of(store);
    if (s->below->ops->size(s->below, number, fresh, bytes, err))
        return err->code;
    if (*bytes == BACKUP_MISSING)
        return 0;
    *bytes = aead_text_bytes(*bytes);
    /* A wrong key must not pass for a wrong size. One file is enough to tell. */
    return s->file_keys.count || find_key(s, number, err) ? 0 : err->code;
}

/* ---- writing ---- */

static int append_bytes(struct encrypted_store *s, struct err *err)
{
    return s->bytes.len ? s->below->ops->append(s->below, s->bytes.data, s->bytes.len, err) : 0;
}

static int append_text(struct backup_store *store, const void *data, size_t len, struct err *err)
{
    struct encrypted_store *s = encrypted_of(store);
    buf_reset(&s->bytes);
    if (!s->writer.aead) {
        uint8_t salt[AEAD_SALT_BYTES];
        fill_random(salt, sizeof salt);
        s->written_key =
            aead_head_write(s->keys.keys, 0, salt, buf_extend(&s->bytes, AEAD_HEAD_BYTES));
        s->writer.aead = aead_create(&s->written_key);
    }
    aead_writer_put(&s->writer, data, len, &s->bytes);
    return append_bytes(s, err);
}

static void end_writer(struct encrypted_store *s)
{
    aead_destroy(s->writer.aead);
    s->writer = (struct aead_writer){0};
}

static int begin_file(struct backup_store *store, uint64_t number, struct err *err)
{
    struct encrypted_store *s = encrypted_of(store);
    end_writer(s);
    free(intmap_remove(&s->file_keys, number));
    return s->below->ops->begin(s->below, number, err);
}

static int commit_file(struct backup_store *store, struct err *err)
{
    struct encrypted_store *s = encrypted_of(store);
    buf_reset(&s->bytes);
    aead_writer_flush(&s->writer, &s->bytes);
    return append_bytes(s, err) ? err->code : s->below->ops->commit(s->below, err);
}

/* ---- operations forwarded to the underlying store ---- */

static int list_files(struct backup_store *store, uint64_t *highest, struct err *err)
{
    struct backup_store *below = encrypted_of(store)->below;
    return below->ops->list(below, highest, err);
}

static int lock_store(struct backup_store *store, struct err *err)
{
    struct backup_store *below = encrypted_of(store)->below;
    return below->ops->lock(below, err);
}

static int check_lock(struct backup_store *store, bool *is_held, struct err *err)
{
    struct backup_store *below = encrypted_of(store)->below;
    return below->ops->check_lock(below, is_held, err);
}

static void end_file(struct backup_store *store)
{
    struct backup_store *below = encrypted_of(store)->below;
    below->ops->end(below);
}

static void persist(struct backup_store *store, const volatile sig_atomic_t *stop)
{
    struct backup_store *below = encrypted_of(store)->below;
    if (below->ops->persist)
        below->ops->persist(below, stop);
}

static void close_store(struct backup_store *store)
{
    struct encrypted_store *s = encrypted_of(store);
    s->below->ops->close(s->below);
    end_writer(s);
    for (size_t i = 0; i < s->file_keys.entry_count; i++)
        free(s->file_keys.entries[i].value);
    intmap_done(&s->file_keys);
    buf_done(&s->bytes);
    aead_wipe(s, sizeof *s);
    free(s);
}

static const struct backup_store_ops encrypted_ops = {.list = list_files,
                                                      .size = measure,
                                                      .read = read_text,
                                                      .lock = lock_store,
                                                      .check_lock = check_lock,
                                                      .begin = begin_file,
                                                      .append = append_text,
                                                      .commit = commit_file,
                                                      .end = end_file,
                                                      .persist = persist,
                                                      .close = close_store};

struct backup_store *backup_encrypted_open(struct backup_store *take_store,
                                           const struct operator_keys *keys)
{
    struct encrypted_store *s = mem_zalloc(1, sizeof *s);
    s->base = *take_store;
    s->base.ops = &encrypted_ops;
    s->below = take_store;
    s->is_scratch = !keys;
    intmap_init(&s->file_keys);
    if (keys)
        s->keys = *keys;
    else
        fill_random(s->keys.keys, AEAD_KEY_BYTES);
    return &s->base;
}

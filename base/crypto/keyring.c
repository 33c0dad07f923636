/* keyring.c: maintains the KEYS file, and encrypts a store's files and records. */
#include "base/crypto/keyring.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/crc32c.h"
#include "base/crypto/encrypted_file.h"
#include "base/list.h"
#include "base/mem.h"

enum { PATH_BYTES = 512, COPIES = 2, AT_NONCE = 4 + AEAD_SALT_BYTES, AT_TEXT = AT_NONCE + 8 };
/* The maximum number of records per derived key, which stays far below the usage limits of GCM. */
#define RUN_RECORDS_MAX (UINT64_C(1) << 24)

struct keyring {
    /* A copy of the I/O environment's operations in which file_open is replaced by one that
     * encrypts and decrypts. */
    struct env_ops ops;
    const struct env_ops *below;
    struct env *env;
    char store[PATH_BYTES];
    struct aead_key operator_key;
    /* The number of the newest key, or 0 until the keyring is opened. Keys up to this number never
     * change. */
    _Atomic uint32_t current;
    _Atomic uint32_t renewed;
    /* The store keys by number. Key 0 encrypts temporary files and is never stored. */
    struct aead_key keys[1 + KEYRING_KEYS_MAX];
};

/* ---- intercepting the env's file_open ---- */

static bool is_in_folder(const struct keyring *ring, const char *path, const char *folder)
{
    size_t n = strlen(ring->store);
    return strncmp(path, ring->store, n) == 0 && strncmp(path + n, folder, strlen(folder)) == 0;
}

static int open_file(struct task *task, struct env *env, const char *path, unsigned flags,
                     enum fs_result *result, struct file **out, struct err *err)
{
    const struct keyring *ring = keyring_of(env);
    assert(ring);
    uint32_t current = atomic_load(&ring->current);
    bool is_temp = current && is_in_folder(ring, path, "/temp/");
    bool is_kept =
        current && (is_in_folder(ring, path, "/sst/") || is_in_folder(ring, path, "/state/"));
    struct file *file = NULL;
    int rc = ring->below->file_open(task, env, path, flags, result, &file, err);
    if (rc || *result != FS_OK)
        return rc;
    if (!is_temp && !is_kept) {
        *out = file;
        return 0;
    }
    if (!(flags & FILE_WRITE))
        return encrypted_file_open(task, file, path, ring->keys, current + 1, out, err);
    /* An encrypted file can only be written once, from its start. */
    assert(flags & (FILE_TRUNCATE | FILE_EXCLUSIVE));
    uint32_t number = is_temp ? 0 : current;
    *out = encrypted_file_create(file, path, &ring->keys[number], number);
    return 0;
}

void keyring_install(struct env *env)
{
    struct keyring *ring = mem_zalloc(1, sizeof *ring);
    ring->env = env;
    ring->below = env->ops;
    ring->ops = *env->ops;
    ring->ops.file_open = open_file;
    env->ops = &ring->ops;
}

void keyring_remove(struct env *env)
{
    struct keyring *ring = keyring_of(env);
    if (!ring)
        return;
    env->ops = ring->below;
    aead_wipe(ring, sizeof *ring);
    free(ring);
}

struct keyring *keyring_of(const struct env *env)
{
    return env->ops->file_open == open_file ? (struct keyring *)env->ops : NULL;
}

/* ---- KEYS ---- */

static void name_copy(const char *store, int copy, char *path)
{
    snprintf(path, PATH_BYTES + 16, "%s/KEYS%s", store, copy ? ".copy" : "");
}

int keyring_exists(struct task *task, const char *store, bool *exists, struct err *err)
{
    *exists = false;
    for (int copy = 0; copy < COPIES; copy++) {
        char path[PATH_BYTES + 16];
        struct file_stat stat;
        enum fs_result result;
        name_copy(store, copy, path);
        if (fs_stat(task, path, &result, &stat, err))
            return err->code;
        *exists |= result == FS_OK;
    }
    return 0;
}

static int write_keys(struct task *task, const struct keyring *ring, const struct aead_key *under,
                      uint32_t n, uint32_t renewed, struct err *err)
{
    struct buf bytes = {0};
    uint8_t salt[AEAD_SALT_BYTES], number[4];
    env_random(ring->env, salt, sizeof salt);
    struct aead_key key = aead_head_write(under, 0, salt, buf_extend(&bytes, AEAD_HEAD_BYTES));
    struct aead_writer writer = {.aead = aead_create(&key)};
    store_le32(number, renewed);
    aead_writer_put(&writer, number, sizeof number, &bytes);
    aead_writer_put(&writer, ring->keys + 1, n * sizeof *ring->keys, &bytes);
    aead_writer_flush(&writer, &bytes);
    aead_destroy(writer.aead);
    aead_wipe(&writer, sizeof writer);
    aead_wipe(&key, sizeof key);
    buf_put_le32(&bytes, crc32c(0, bytes.data, bytes.len));
    int rc = 0;
    for (int copy = 0; copy < COPIES && !rc; copy++) {
        char path[PATH_BYTES + 16];
        name_copy(ring->store, copy, path);
        rc = file_replace(task, path, bytes.data, bytes.len, err);
    }
    buf_done(&bytes);
    return rc;
}

struct copy {
    enum { COPY_MISSING, COPY_DAMAGED, COPY_LOCKED, COPY_OPEN } state;
    bool is_under_first;
    uint32_t n, renewed;
    /* The checksum of the first store key, which identifies the store because rotation never
     * changes it. */
    uint32_t store_crc;
};

static void take_text(struct keyring *ring, const struct aead_key *key, struct buf *bytes,
                      struct copy *copy)
{
    size_t len = aead_text_bytes(bytes->len), got = 0;
    uint8_t *text = mem_alloc(len + 1);
    if (len % AEAD_KEY_BYTES == 4 && len > 4 && len / AEAD_KEY_BYTES <= KEYRING_KEYS_MAX &&
        aead_span_open(key, bytes->data + AEAD_HEAD_BYTES, bytes->len - AEAD_HEAD_BYTES, 0, text,
                       len, &got)) {
        copy->state = COPY_OPEN;
        copy->renewed = load_le32(text);
        copy->n = (uint32_t)(len / AEAD_KEY_BYTES);
        copy->store_crc = crc32c(0, text + 4, AEAD_KEY_BYTES);
        memcpy(ring->keys + 1, text + 4, len - 4);
    }
    aead_wipe(text, len);
    free(text);
}

/* Reads one copy of the KEYS file and returns its state. If it can be decrypted, its keys are
 * loaded into the keyring. */
static struct copy read_copy(struct task *task, struct keyring *ring, int which,
                             const struct operator_keys *keys)
{
    char path[PATH_BYTES + 16];
    struct copy copy = {.state = COPY_DAMAGED};
    struct buf bytes = {0};
    struct err unread; /* A read error is not reported, because the other copy may be usable. */
    enum fs_result result;
    uint32_t number;
    name_copy(ring->store, which, path);
    int rc = file_read_all(task, path, &bytes, &result, &unread);
    if (!rc && result != FS_OK)
        copy.state = COPY_MISSING;
    if (!rc && bytes.len > AEAD_HEAD_BYTES + 4 &&
        load_le32(bytes.data + bytes.len - 4) == crc32c(0, bytes.data, bytes.len - 4) &&
        aead_head_read(bytes.data, bytes.len, &number) == AEAD_HEAD_GOOD) {
        copy.state = COPY_LOCKED;
        bytes.len -= 4;
    }
    for (uint32_t i = 0; i < keys->n && copy.state == COPY_LOCKED; i++) {
        struct aead_key key;
        copy.is_under_first = i == 0;
        if (aead_head_open(bytes.data, &keys->keys[i], &key))
            take_text(ring, &key, &bytes, &copy);
        aead_wipe(&key, sizeof key);
    }
    buf_done(&bytes);
    return copy;
}

static int fail_unopened(const char *store, bool is_locked, struct err *err)
{
    if (is_locked) {
        err_set(err, ERR_CONFIG_FILE_ERROR, "the key does not match store \"%s\"", store);
        return err_hint(err, "Nothing was changed. After a key rotation, supply both keys: the new "
                             "one on the first line and the old one on the second.");
    }
    err_set(err, ERR_DATA_CORRUPTED, "files KEYS and KEYS.copy of store \"%s\" are corrupt", store);
    return err_hint(err, "Start this node with an empty directory and with --join set to another "
                         "node. Its replicas are then rebuilt.");
}

/* Reports that KEYS and KEYS.copy hold unrelated keys. A node that starts without both files
 * creates new ones, and one old file may have been restored later. The node cannot tell which. */
static int fail_mismatched_copies(const char *store, struct err *err)
{
    err_set(err, ERR_CONFIG_FILE_ERROR,
            "files KEYS and KEYS.copy of store \"%s\" contain different keys", store);
    return err_hint(err,
                    "Nothing was changed. If you restored one of the two files, remove the other.");
}

int keyring_open(struct task *task, struct keyring *ring, const char *store,
                 const struct operator_keys *keys, bool is_new, struct err *err)
{
    assert(!atomic_load(&ring->current) && strlen(store) < sizeof ring->store);
    snprintf(ring->store, sizeof ring->store, "%s", store);
    ring->operator_key = keys->keys[0];
    env_random(ring->env, ring->keys, 2 * sizeof *ring->keys);
    /* Read KEYS last so that its keys take precedence. KEYS is always written first, so a key that
     * appears only in KEYS.copy was never used. */
    struct copy second = read_copy(task, ring, 1, keys), first = read_copy(task, ring, 0, keys);
    struct copy best = first.state >= second.state ? first : second;
    if (best.state == COPY_MISSING)
        best = (struct copy){.n = 1, .renewed = is_new};
    else if (best.state != COPY_OPEN)
        return fail_unopened(store, best.state == COPY_LOCKED, err);
    if (first.state == COPY_OPEN && second.state == COPY_OPEN &&
        first.store_crc != second.store_crc)
        return fail_mismatched_copies(store, err);
    if (second.n > best.n)
        best = second;
    bool is_whole = first.state == COPY_OPEN && second.state == COPY_OPEN && first.n == second.n &&
                    first.is_under_first && second.is_under_first;
    if (!is_whole && write_keys(task, ring, &ring->operator_key, best.n, best.renewed, err))
        return err->code;
    atomic_store(&ring->renewed, best.renewed);
    atomic_store(&ring->current, best.n);
    return 0;
}

int keyring_rotate(struct task *task, struct keyring *ring, const struct operator_keys *keys,
                   struct err *err)
{
    uint32_t next = keyring_current(ring) + 1;
    if (next > KEYRING_KEYS_MAX) {
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "a store can have at most %d keys",
                KEYRING_KEYS_MAX);
        return err_hint(err, "Replace the node with a new node that has an empty directory.");
    }
    env_random(ring->env, &ring->keys[next], sizeof *ring->keys);
    if (write_keys(task, ring, keys->keys, next, keyring_renewed(ring), err))
        return err->code;
    ring->operator_key = keys->keys[0];
    atomic_store(&ring->current, next);
    return 0;
}

uint32_t keyring_current(const struct keyring *ring)
{
    return atomic_load(&ring->current);
}

uint32_t keyring_renewed(const struct keyring *ring)
{
    return atomic_load(&ring->renewed);
}

int keyring_note_renewed(struct task *task, struct keyring *ring, uint32_t key_number,
                         struct err *err)
{
    if (write_keys(task, ring, &ring->operator_key, keyring_current(ring), key_number, err))
        return err->code;
    atomic_store(&ring->renewed, key_number);
    return 0;
}

/* ---- records ---- */

static struct aead *create_aead(const struct keyring *ring, uint32_t key_number,
                                const uint8_t *salt)
{
    struct aead_key key = aead_key_derive(&ring->keys[key_number], salt);
    struct aead *aead = aead_create(&key);
    aead_wipe(&key, sizeof key);
    return aead;
}

void record_run_done(struct record_run *run)
{
    aead_destroy(run->aead);
    *run = (struct record_run){0};
}

void keyring_encrypt(struct keyring *ring, struct record_run *run, const void *context,
                     size_t context_len, const void *text, size_t len, struct buf *out)
{
    uint32_t current = keyring_current(ring);
    assert(current);
    if (run->key_number != current || run->nonce == RUN_RECORDS_MAX) {
        record_run_done(run);
        run->key_number = current;
        env_random(ring->env, run->salt, sizeof run->salt);
        run->aead = create_aead(ring, current, run->salt);
    }
    uint8_t *record = buf_extend(out, KEYRING_RECORD_BYTES + len);
    store_le32(record, current);
    memcpy(record + 4, run->salt, sizeof run->salt);
    store_le64(record + AT_NONCE, run->nonce);
    aead_encrypt(run->aead, (struct aead_label){run->nonce++, context, context_len}, text, len,
                 record + AT_TEXT);
}

int keyring_decrypt(const struct keyring *ring, const void *context, size_t context_len,
                    const uint8_t *record, size_t len, const char *what, struct buf *out,
                    struct err *err)
{
    uint32_t number = len >= KEYRING_RECORD_BYTES ? load_le32(record) : 0;
    bool opens = ring && number && number <= keyring_current(ring);
    if (opens) {
        struct aead *aead = create_aead(ring, number, record + 4);
        struct aead_label label = {load_le64(record + AT_NONCE), context, context_len};
        len -= KEYRING_RECORD_BYTES;
        opens = aead_decrypt(aead, label, record + AT_TEXT, len, buf_extend(out, len));
        out->len -= opens ? 0 : len;
        aead_destroy(aead);
    }
    return opens ? 0 : encrypted_fail_key(what, err);
}

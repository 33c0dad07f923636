/* backup_bucket.c: a backup store in an S3-compatible bucket. Each file is an object, and the lock
 * is a lease.
 *
 * An archive has many small files, and each request is slow. While the chain is being opened, the
 * start and the end of many files are therefore fetched in parallel. They contain the header and
 * the index, and all of a small file. Small files stay cached as far as there is room, because a
 * restore reads each of them once for every table.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/hashmap.h"
#include "base/mem.h"
#include "client/backup/backup_store.h"
#include "client/s3/s3_lease.h"
#include "client/s3/s3_text.h"
#include "client/s3/s3_upload.h"
#include "client/s3/s3_xml.h"

enum {
    FRONT_BYTES = 64,
    BACK_BYTES = 64 << 10,
    BATCH_FILES = 4 * S3_PARALLEL_MAX,
    KEPT_BYTES_MAX = 256 << 20,
    READ_AHEAD_BYTES = 4 << 20,
    MARK_BYTES = 32, /* The size of the checksum at the end of a file, which identifies the file. */
    PREFIX_BYTES_MAX = 900,
};

/* A backup file that was found in the bucket listing. */
struct object {
    uint64_t size_bytes;
    /* The cached first and last bytes of the file. Empty if they are not cached. */
    struct buf front, back;
};

struct bucket {
    struct backup_store store;
    struct arena arena;
    struct s3_config config;
    struct s3 *s3;
    const char *prefix; /* The key prefix, which is empty or ends with a slash. */
    struct intmap objects;
    struct buf folders;              /* The result of list_folders in the last listing. */
    uint64_t highest;                /* The highest file number in that listing. */
    uint64_t batch_first, batch_end; /* The range of file numbers that was prefetched last. */
    size_t kept_bytes;

    struct s3_lease *lease;
    struct s3_upload upload;
    char key[PREFIX_BYTES_MAX + 64]; /* The object key of the file that is being written. */
    uint64_t number, written_bytes;
    struct buf mark; /* The last bytes written, used to recognize the file after its upload. */
};

struct key {
    char s[PREFIX_BYTES_MAX + 64];
};

static struct bucket *bucket_of(struct backup_store *s)
{
    return (struct bucket *)s;
}

static struct key key_of(const struct bucket *b, uint64_t number)
{
    struct key key;
    snprintf(key.s, sizeof key.s, "%s%s", b->prefix, backup_store_name_of(number).s);
    return key;
}

/* ---- listing ---- */

static void take_page(struct bucket *b, const xmlNode *page, uint64_t *highest)
{
    size_t skip = strlen(b->prefix);
    bool is_encoded = s3_xml_is_encoded(page);
    for (const xmlNode *entry = NULL; (entry = s3_xml_find(page, entry, "Contents"));) {
        struct key key;
        char size[24];
        if (!s3_xml_key(entry, "Key", is_encoded, key.s, sizeof key.s) ||
            !s3_xml_text(entry, "Size", size, sizeof size) || strncmp(key.s, b->prefix, skip) != 0)
            continue;
        uint64_t data_number = backup_store_data_number_of(key.s + skip);
        if (data_number)
            buf_put(&b->folders, key.s + skip, strlen(key.s + skip) + 1);
        uint64_t number = backup_store_number_of(key.s + skip);
        if (!number && !data_number)
            continue;

        /* A watcher repeats its listing without end, so an entry is used again. */
        struct object *o = intmap_get(&b->objects, number ? number : data_number);
        o = o ? o : arena_new(&b->arena, struct object);
        buf_done(&o->front);
        buf_done(&o->back);
        *o = (struct object){.size_bytes = strtoull(size, NULL, 10)};
        intmap_put(&b->objects, number ? number : data_number, o);
        *highest = number > *highest ? number : *highest;
    }
}

static void take_folders(struct bucket *b, const xmlNode *page)
{
    size_t skip = strlen(b->prefix);
    bool is_encoded = s3_xml_is_encoded(page);
    for (const xmlNode *entry = NULL; (entry = s3_xml_find(page, entry, "CommonPrefixes"));) {
        struct key key;
        if (!s3_xml_key(entry, "Prefix", is_encoded, key.s, sizeof key.s) ||
            strncmp(key.s, b->prefix, skip) != 0)
            continue;
        buf_put(&b->folders, key.s + skip, strcspn(key.s + skip, "/"));
        buf_put_u8(&b->folders, 0);
    }
}

/* Lists one page of objects. `token` is the continuation token, which is "" for the first page and
 * is set to "" after the last page. */
static int list_page(struct bucket *b, char *token, size_t size, uint64_t *highest, struct err *err)
{
    struct buf query = {0};
    char more[8];
    buf_put_text(&query, *token ? "continuation-token=" : "");
    s3_put_escaped(&query, token, false);
    buf_printf(&query, "%sdelimiter=%%2F&encoding-type=url&list-type=2&prefix=", *token ? "&" : "");
    s3_put_escaped(&query, b->prefix, false);
    buf_put_u8(&query, 0);
    struct s3_request r = {.method = "GET", .key = "", .query = (const char *)query.data};
    int rc = s3_ask(b->s3, &r, err);
    xmlNode *page = s3_xml_parse(buf_reader_of(r.answer.data, r.answer.len));
    token[0] = 0;
    if (!rc && (!s3_xml_text(page, "IsTruncated", more, sizeof more) ||
                (strcmp(more, "true") == 0 &&
                 !(s3_xml_text(page, "NextContinuationToken", token, size) && *token)))) {
        rc = err_set(err, ERR_IO_ERROR, "the response for %s is not a list of objects",
                     b->store.place);
        err_hint(err, "Check that the endpoint is an S3-compatible object store.");
    }
    if (!rc) {
        take_page(b, page, highest);
        take_folders(b, page);
    }
    s3_xml_free(page);
    buf_done(&r.answer);
    buf_done(&query);
    return rc;
}

static int list_files(struct backup_store *s, uint64_t *highest, struct err *err)
{
    char token[4096] = "";
    int rc;
    *highest = 0;
    buf_reset(&bucket_of(s)->folders);
    do
        rc = list_page(bucket_of(s), token, sizeof token, highest, err);
    while (!rc && *token);
    bucket_of(s)->highest = *highest;
    return rc;
}

static int list_folders(struct backup_store *s, struct buf *names, struct err *err)
{
    uint64_t highest;
    int rc = list_files(s, &highest, err);
    buf_put(names, bucket_of(s)->folders.data, bucket_of(s)->folders.len);
    return rc;
}

static int find_size(struct backup_store *s, uint64_t number, bool fresh, uint64_t *bytes,
                     struct err *err)
{
    struct bucket *b = bucket_of(s);
    const struct object *o = fresh ? NULL : intmap_get(&b->objects, number);
    struct key key = key_of(b, number);
    struct s3_request r = {.method = "HEAD", .key = key.s, .may_be_missing = true};
    int rc = o ? 0 : s3_ask(b->s3, &r, err);
    *bytes = o ? o->size_bytes : r.status == S3_OK ? r.size_bytes : BACKUP_MISSING;
    buf_done(&r.answer);
    return rc;
}

/* ---- reading ---- */

static void forget_batch(struct bucket *b)
{
    for (uint64_t number = b->batch_first; number < b->batch_end; number++) {
        struct object *o = intmap_get(&b->objects, number);
        if (o && o->back.len == o->size_bytes && b->kept_bytes + o->back.len <= KEPT_BYTES_MAX) {
            b->kept_bytes += o->back.len;
        } else if (o) {
            buf_done(&o->front);
            buf_done(&o->back);
        }
    }
}

/* Prefetches the start and the end of BATCH_FILES files, beginning with file `first`. Failed
 * requests are ignored, because a later read requests the data again with retries. */
static void fetch_batch(struct bucket *b, uint64_t first)
{
    struct s3_request *requests = mem_zalloc(2 * (size_t)BATCH_FILES, sizeof *requests);
    struct key *keys = mem_zalloc(BATCH_FILES, sizeof *keys);
    struct buf *homes[2 * BATCH_FILES];
    size_t n = 0;
    forget_batch(b);
    b->batch_first = first;
    b->batch_end = first + BATCH_FILES;
    for (size_t i = 0; i < BATCH_FILES; i++) {
        struct object *o = intmap_get(&b->objects, first + i);
        if (!o || !o->size_bytes)
            continue;
        uint64_t len = o->size_bytes < BACK_BYTES ? o->size_bytes : BACK_BYTES;
        keys[i] = key_of(b, first + i);
        homes[n] = &o->back;
        requests[n++] =
            (struct s3_request){"GET", keys[i].s, .at = o->size_bytes - len, .len = len};
        if (len == o->size_bytes)
            continue;
        homes[n] = &o->front;
        requests[n++] = (struct s3_request){"GET", keys[i].s, .len = FRONT_BYTES};
    }
    s3_try_all(b->s3, requests, n);
    for (size_t i = 0; i < n; i++) {
        if (requests[i].status == S3_OK && requests[i].answer.len == requests[i].len)
            buf_put(homes[i], requests[i].answer.data, requests[i].answer.len);
        buf_done(&requests[i].answer);
    }
    free(keys);
    free(requests);
}

static bool copy_from(const struct buf *kept, uint64_t kept_at, uint64_t at, size_t len,
                      struct buf *out)
{
    bool has = kept->len && at >= kept_at && at + len <= kept_at + kept->len;
    if (has)
        buf_put(out, kept->data + (at - kept_at), len);
    return has;
}

static int read_file(struct backup_store *s, uint64_t number, uint64_t at, size_t len,
                     struct buf *out, struct err *err)
{
    struct bucket *b = bucket_of(s);
    const struct object *o = intmap_get(&b->objects, number);
    if (o && number >= b->batch_end && number < BACKUP_DATA_NUMBER_MIN)
        fetch_batch(b, number);
    if (o && (copy_from(&o->front, 0, at, len, out) ||
              copy_from(&o->back, o->size_bytes - o->back.len, at, len, out)))
        return 0;
    struct key key = key_of(b, number);
    struct s3_request r = {.method = "GET", .key = key.s, .at = at, .len = len};
    int rc = s3_ask(b->s3, &r, err);
    if (!rc && r.answer.len > len)
        rc = err_set(err, ERR_IO_ERROR, "the object store of %s does not support range requests",
                     s->place);
    if (!rc)
        buf_put(out, r.answer.data, r.answer.len);
    buf_done(&r.answer);
    return rc;
}

/* Only the response to a GET has a body, which tells a missing object from a missing route. */
static int fetch_file(struct backup_store *s, uint64_t number, size_t len, struct buf *out,
                      bool *is_found, struct err *err)
{
    struct bucket *b = bucket_of(s);
    struct key key = key_of(b, number);
    struct s3_request r = {.method = "GET", .key = key.s, .may_be_missing = true};
    int rc = s3_ask(b->s3, &r, err);

    char code[80];
    s3_xml_answer_text(buf_reader_of(r.answer.data, r.answer.len), "Code", code, sizeof code);
    *is_found = r.status == S3_OK;
    if (!rc && *is_found) {
        buf_put(out, r.answer.data, r.answer.len < len ? r.answer.len : len);
    } else if (!rc && strcmp(code, "NoSuchKey") != 0) {
        rc = err_set(err, ERR_IO_ERROR,
                     "%s answered a request for %s with status 404, but not with NoSuchKey",
                     s->endpoint, s->place);
        err_hint(err, "Check the endpoint, and the routes of a gateway in front of the store.");
    }
    buf_done(&r.answer);
    return rc;
}

/* ---- writing ---- */

static int lock_bucket(struct backup_store *s, struct err *err)
{
    struct bucket *b = bucket_of(s);
    char holder[S3_HOLDER_MAX];
    const char *key = arena_printf(&b->arena, "%slock", b->prefix);
    if (s3_lease_take(b->s3, &b->config, key, &b->lease, holder, err))
        return err->code;
    if (b->lease)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "another cairnctl is writing to %s: %s", s->place, holder);
    return err_hint(
        err, "Wait for it with --wait, or stop it. If it was killed, its lock expires after %d s.",
        S3_LEASE_S);
}

static int check_lock(struct backup_store *s, bool *is_held, struct err *err)
{
    return s3_lease_check(bucket_of(s)->lease, is_held, err);
}

static void abort_uploads(struct bucket *b, const char *key)
{
    struct err why;
    if (s3_upload_tidy(b->s3, key, &why))
        fprintf(stderr, "cairnctl: could not remove the parts of interrupted uploads: %s\n",
                why.message);
}

static int begin_file(struct backup_store *s, uint64_t number, struct err *err)
{
    struct bucket *b = bucket_of(s);
    memcpy(b->key, key_of(b, number).s, sizeof b->key);
    /* Abort any upload that a killed writer left behind, which can only be for this file. */
    if (!b->number && number < BACKUP_DATA_NUMBER_MIN)
        abort_uploads(b, b->key);
    b->upload.key = b->key;
    b->number = number;
    b->written_bytes = 0;
    buf_reset(&b->mark);
    return 0;
}

static int append_bytes(struct backup_store *s, const void *data, size_t len, struct err *err)
{
    struct bucket *b = bucket_of(s);
    size_t last = len < MARK_BYTES ? len : MARK_BYTES;
    buf_reset(&b->mark);
    buf_put(&b->mark, (const uint8_t *)data + len - last, last);
    b->written_bytes += len;
    return s3_upload_add(&b->upload, data, len, err);
}

static int fail_overtaken(const struct bucket *b, struct err *err)
{
    err_set(err, ERR_OBJECT_IN_USE, "another cairnctl has concurrently written %s of %s",
            backup_store_name_of(b->number).s, b->store.place);
    return err_hint(err, "The backup is intact. Run only one cairnctl at a time for each backup.");
}

/* Completes the upload of the new file. Some stores ignore the condition against overwriting, so
 * this checks that the object is absent before the upload, and that it is this file afterward. */
static int commit_file(struct backup_store *s, struct err *err)
{
    struct bucket *b = bucket_of(s);
    struct buf found = {0};
    uint64_t size;
    if (find_size(s, b->number, true, &size, err))
        return err->code;
    if (size != BACKUP_MISSING)
        return fail_overtaken(b, err);
    if (s3_upload_finish(&b->upload, err) || find_size(s, b->number, true, &size, err))
        return err->code;
    if (size == BACKUP_MISSING)
        return err_set(err, ERR_IO_ERROR, "the object store of %s has lost the upload of %s",
                       s->place, backup_store_name_of(b->number).s);
    if (size != b->written_bytes)
        return fail_overtaken(b, err);
    int rc = read_file(s, b->number, size - b->mark.len, b->mark.len, &found, err);
    if (!rc && (found.len != b->mark.len || memcmp(found.data, b->mark.data, found.len) != 0))
        rc = fail_overtaken(b, err);
    buf_done(&found);
    return rc;
}

static void end_file(struct backup_store *s)
{
    s3_upload_done(&bucket_of(s)->upload);
}

static int remove_file(struct backup_store *s, uint64_t number, struct err *err)
{
    struct bucket *b = bucket_of(s);
    struct key key = key_of(b, number);
    struct s3_request r = {.method = "DELETE", .key = key.s, .may_be_missing = true};
    int rc = intmap_get(&b->objects, number) ? s3_ask(b->s3, &r, err) : 0;
    buf_done(&r.answer);
    return rc;
}

/* The folder itself disappears with its last object, which is the lock. */
static void remove_folder(struct backup_store *s)
{
    struct bucket *b = bucket_of(s);
    abort_uploads(b, key_of(b, b->highest + 1).s);
    abort_uploads(b, arena_printf(&b->arena, "%s" BACKUP_DATA_PREFIX, b->prefix));
}

/* ---- opening and closing ---- */

static void persist(struct backup_store *s, const volatile sig_atomic_t *stop)
{
    s3_persist(bucket_of(s)->s3, stop);
}

static void close_bucket(struct backup_store *s)
{
    struct bucket *b = bucket_of(s);
    for (size_t i = 0; i < b->objects.entry_count; i++) {
        struct object *o = b->objects.entries[i].value;
        buf_done(&o->front);
        buf_done(&o->back);
    }
    s3_lease_release(b->lease);
    s3_close(b->s3);
    buf_done(&b->mark);
    buf_done(&b->folders);
    intmap_done(&b->objects);
    arena_done(&b->arena);
    free(b);
}

int backup_bucket_open(const char *place, const struct s3_config *config, struct backup_store **out,
                       struct err *err)
{
    static const struct backup_store_ops ops = {.list = list_files,
                                                .size = find_size,
                                                .read = read_file,
                                                .lock = lock_bucket,
                                                .check_lock = check_lock,
                                                .begin = begin_file,
                                                .append = append_bytes,
                                                .commit = commit_file,
                                                .end = end_file,
                                                .list_folders = list_folders,
                                                .fetch = fetch_file,
                                                .remove = remove_file,
                                                .remove_folder = remove_folder,
                                                .persist = persist,
                                                .close = close_bucket};
    const char *name = place + strlen("s3://");
    int name_len = (int)strcspn(name, "/");
    const char *prefix = name + name_len + strspn(name + name_len, "/");
    size_t len = strlen(prefix);
    while (len && prefix[len - 1] == '/')
        len--;
    if (!name_len || len >= PREFIX_BYTES_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "%.200s is not of the form s3://BUCKET[/PREFIX]", place);
    struct bucket *b = mem_zalloc(1, sizeof *b);
    b->store = (struct backup_store){&ops, place, READ_AHEAD_BYTES};
    arena_init(&b->arena, NULL);
    intmap_init(&b->objects);
    b->prefix = arena_printf(&b->arena, "%.*s%s", (int)len, prefix, len ? "/" : "");
    b->config = *config;
    b->config.bucket = arena_printf(&b->arena, "%.*s", name_len, name);
    if (s3_open(&b->config, &b->s3, err)) {
        close_bucket(&b->store);
        return err->code;
    }
    b->upload.s3 = b->s3;
    b->store.endpoint = s3_get_endpoint(b->s3);
    *out = &b->store;
    return 0;
}

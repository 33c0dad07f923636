#include "server/catalog/catalog_store.h"

#include <stdlib.h>
#include <string.h>

#include "base/cluster_version.h"
#include "base/encoding/key.h"
#include "base/hashmap.h"
#include "base/mem.h"
#include "base/runtime/task.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/database.h"
#include "planner/catalog/relation_part.h"
#include "storage/kv_table_lock.h"

/* ---- one row --------------------------------------------------------------------------------- */

static struct bytes_view make_key(const struct datum *parts, uint32_t n, struct buf *out)
{
    buf_reset(out);
    for (uint32_t i = 0; i < n; i++)
        key_append(out, &(struct key_part){.kind = parts[i].kind, .dec_scale = -1}, &parts[i]);
    return view_of(out->data, (uint32_t)out->len);
}

static int write_row(struct task *task, struct kv_txn *txn, storage_id storage, enum kv_write_op op,
                     const struct datum *parts, uint32_t n_parts, const struct datum *value,
                     uint8_t *result, struct err *err)
{
    struct buf key = {0};
    struct bytes_view view = make_key(parts, n_parts, &key);
    struct arena arena;
    arena_init(&arena, NULL);
    struct vec column;
    if (value)
        vec_const(&column, value, 1, &arena);
    struct kv_write write = {.schema = catalog_storage_schema(storage),
                             .op = (uint8_t)op,
                             .n_rows = 1,
                             .keys = &view,
                             .columns = value ? &column : NULL,
                             .read_ts = HLC_MAX}; /* the object's row lock covers them all */
    int rc = op == KV_INSERT ? kv_write(task, txn, &write, result, err)
                             : kv_write_covered(task, txn, &write, err);
    arena_done(&arena);
    buf_done(&key);
    return rc;
}

/* The value of column 3 in the one row there; *found false: none. */
static int read_object(struct task *task, struct kv *kv, struct kv_txn *txn,
                       const struct kv_read *read, const struct bytes_view *key,
                       struct cat_object **out, struct err *err)
{
    static const uint32_t body_column[] = {3};
    struct kv_span span = {.start = view_data(key), .start_len = key->len, .point = true};
    struct kv_scan_spec spec = {.schema = catalog_storage_schema(CATALOG_OBJECT),
                                .column_ids = body_column,
                                .n_columns = 1,
                                .spans = &span,
                                .n_spans = 1};
    struct kv_scan *scan;
    struct batch *batch;
    int rc = kv_scan_open(task, kv, txn, read, &spec, &scan, err);
    if (rc)
        return rc;
    rc = kv_scan_next(task, scan, 1, &batch, err);
    if (!rc && batch) {
        vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
        struct datum d = vec_datum(&batch->cols[0], batch_row(batch, 0));
        rc = cat_object_decode(view_data(&d.u.bytes), d.u.bytes.len, read->read_ts, out, err);
        batch_destroy(batch);
    }
    kv_scan_close(task, scan);
    return rc;
}

/* One try: *again when the row had changed since the reading. It is locked by then, so that the
 * next reading has it. */
static int try_lock(struct task *task, struct kv_txn *txn, const struct kv_schema *schema,
                    const struct bytes_view *key, struct kv_read *read, bool *again,
                    uint8_t *result, struct err *err)
{
    int rc = kv_read_latest(task, txn, &schema, 1, read, err);
    if (rc)
        return rc;
    struct kv_lock_request request = {
        .schema = schema, .read = read, .mode = KV_LOCK_UPDATE, .n_rows = 1, .keys = key};
    struct batch *changed;
    rc = kv_lock(task, txn, &request, result, &changed, err);
    *again = rc ? rc == ERR_SERIALIZATION_FAILURE && read->isolation != KV_READ_COMMITTED
                : *result == KV_ROW_CHANGED;
    if (!rc)
        batch_destroy(changed);
    return rc;
}

int catalog_store_lock_row(struct task *task, struct kv_txn *txn, storage_id storage,
                           const struct bytes_view *key, struct kv_read *read, bool *found,
                           struct err *err)
{
    uint8_t result = KV_ROW_GONE;
    bool again = true;
    int rc = 0;
    for (int attempt = 0; again && attempt < 3; attempt++)
        rc = try_lock(task, txn, catalog_storage_schema(storage), key, read, &again, &result, err);
    *found = !rc && result == KV_ROW_OK;
    if (*found)
        *read = kv_read_now(txn, read);
    return rc;
}

int catalog_store_lock(struct task *task, struct kv *kv, struct kv_txn *txn, uint32_t db_oid,
                       uint32_t oid, struct cat_object **out, struct err *err)
{
    struct datum parts[2] = {datum_i64(db_oid), datum_i64(oid)};
    struct buf bytes = {0};
    struct bytes_view key = make_key(parts, 2, &bytes);
    struct kv_read read;
    bool found;
    *out = NULL;
    int rc = catalog_store_lock_row(task, txn, CATALOG_OBJECT, &key, &read, &found, err);
    if (found)
        rc = read_object(task, kv, txn, &read, &key, out, err);
    buf_done(&bytes);
    return rc;
}

int catalog_store_claim(struct task *task, struct kv_txn *txn, uint32_t oid, bool *is_free,
                        struct err *err)
{
    struct datum parts[2] = {datum_i64(0), datum_i64(oid)};
    struct datum body = datum_bytes("", 0);
    uint8_t result = KV_ROW_EXISTS;
    int rc = write_row(task, txn, CATALOG_OBJECT, KV_INSERT, parts, 2, &body, &result, err);
    *is_free = !rc && result == KV_ROW_OK;
    return rc;
}

int catalog_store_refuse_name(const struct cat_object *obj, const char *name, struct err *err)
{
    switch (obj->class_oid) {
    case CLASS_RELATION:
        return err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", name);
    case CLASS_NAMESPACE:
        return err_set(err, ERR_DUPLICATE_SCHEMA, "schema \"%s\" already exists", name);
    case CLASS_DATABASE:
        return err_set(err, ERR_DUPLICATE_DATABASE, "database \"%s\" already exists", name);
    case CLASS_ROLE:
        return err_set(err, ERR_DUPLICATE_OBJECT, "role \"%s\" already exists", name);
    case CLASS_TABLESPACE:
        return err_set(err, ERR_DUPLICATE_OBJECT, "tablespace \"%s\" already exists", name);
    case CLASS_TYPE:
        return err_set(err, ERR_DUPLICATE_OBJECT, "type \"%s\" already exists", name);
    case CLASS_PROC:
        return err_set(err, ERR_DUPLICATE_FUNCTION,
                       "function \"%s\" already exists with same argument types", name);
    default:
        return err_set(err, ERR_DUPLICATE_OBJECT, "object \"%s\" already exists", name);
    }
}

static int write_name(struct task *task, struct kv_txn *txn, const struct cat_object *obj,
                      const char *name, bool add, struct err *err)
{
    struct buf full = {0};
    buf_printf(&full, "%s%s", name, obj->signature ? obj->signature : "");
    struct datum parts[4] = {datum_i64(obj->db_oid), datum_i64(obj->class_oid),
                             datum_i64(obj->namespace_oid),
                             datum_bytes(full.data, (uint32_t)full.len)};
    struct datum oid = datum_i64(obj->oid);
    uint8_t result = KV_ROW_OK;
    int rc = write_row(task, txn, CATALOG_NAME, add ? KV_INSERT : KV_DELETE, parts, 4,
                       add ? &oid : NULL, &result, err);
    buf_done(&full);
    if (rc)
        return rc;
    return add && result == KV_ROW_EXISTS ? catalog_store_refuse_name(obj, name, err) : 0;
}

static bool has_name(const struct cat_object *obj, uint32_t namespace_oid, const char *name)
{
    if (!obj || obj->namespace_oid != namespace_oid)
        return false;
    if (strcmp(obj->name, name) == 0)
        return true;
    return cat_index_named(obj, name) != NULL;
}

/* Names of `of` that `other` has not: added or removed. */
static int write_names(struct task *task, struct kv_txn *txn, const struct cat_object *of,
                       const struct cat_object *other, bool add, struct err *err)
{
    if (!of)
        return 0;
    if (!has_name(other, of->namespace_oid, of->name) ||
        (of->signature && other->signature && strcmp(of->signature, other->signature) != 0)) {
        int rc = write_name(task, txn, of, of->name, add, err);
        if (rc)
            return rc;
    }
    for (uint32_t i = 0; of->relation && i < of->relation->n_indexes; i++) {
        const char *name = of->relation->indexes[i].name;
        if (has_name(other, of->namespace_oid, name))
            continue;
        int rc = write_name(task, txn, of, name, add, err);
        if (rc)
            return rc;
    }
    return 0;
}

int catalog_store_write(struct task *task, struct kv_txn *txn, const struct cat_object *old,
                        const struct cat_object *new, struct err *err)
{
    const struct cat_object *any = new ? new : old;
    int rc = write_names(task, txn, old, new, false, err);
    if (!rc)
        rc = write_names(task, txn, new, old, true, err);
    if (rc)
        return rc;
    struct datum parts[2] = {datum_i64(any->db_oid), datum_i64(any->oid)};
    struct buf body = {0};
    struct datum value;
    if (new) {
        cat_object_encode(new, &body);
        value = datum_bytes(body.data, (uint32_t)body.len);
    }
    uint8_t result;
    rc = write_row(task, txn, CATALOG_OBJECT, new ? KV_PUT : KV_DELETE, parts, 2,
                   new ? &value : NULL, &result, err);
    buf_done(&body);
    return rc;
}

/* ---- a batch of rows ---- */

static struct bytes_view *make_keys(const struct cat_object *const *objects, uint32_t count,
                                    struct arena *arena)
{
    struct buf bytes = {0};
    struct bytes_view *keys = arena_array(arena, struct bytes_view, count);
    for (uint32_t i = 0; i < count; i++) {
        struct datum parts[2] = {datum_i64(objects[i]->db_oid), datum_i64(objects[i]->oid)};
        uint32_t len = make_key(parts, 2, &bytes).len;
        keys[i] = view_of(arena_memdup(arena, bytes.data, len), len);
    }
    buf_done(&bytes);
    return keys;
}

/* Counts the rows of the batch from which one of the objects was decoded. */
static uint32_t count_current(struct batch *batch, const struct cat_object *const *objects,
                              uint32_t count)
{
    uint32_t current_count = 0;
    vec_flatten(&batch->cols[0], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t row = 0; row < batch_count(batch); row++) {
        struct bytes_view body = vec_datum(&batch->cols[0], batch_row(batch, row)).u.bytes;
        uint64_t sum = cat_object_sum(view_data(&body), body.len);
        for (uint32_t i = 0; i < count; i++)
            current_count += objects[i]->stored == sum;
    }
    return current_count;
}

int catalog_store_lock_batch(struct task *task, struct kv *kv, struct kv_txn *txn,
                             const struct cat_object *const *objects, uint32_t count,
                             struct arena *arena, bool *are_current, struct err *err)
{
    const struct kv_schema *schema = catalog_storage_schema(CATALOG_OBJECT);
    struct kv_span *spans = arena_array(arena, struct kv_span, count);
    uint8_t *results = arena_array(arena, uint8_t, count);
    struct bytes_view *keys = make_keys(objects, count, arena);
    struct kv_read read;
    struct kv_scan *scan;
    struct batch *batch;
    struct kv_lock_request request = {
        .schema = schema, .read = &read, .mode = KV_LOCK_UPDATE, .n_rows = count, .keys = keys};
    *are_current = false;
    if (kv_read_latest(task, txn, &schema, 1, &read, err))
        return err->code;
    int rc = kv_lock(task, txn, &request, results, &batch, err);
    if (rc) /* Above READ COMMITTED, this error reports a changed row. */
        return rc == ERR_SERIALIZATION_FAILURE && read.isolation != KV_READ_COMMITTED ? 0 : rc;
    batch_destroy(batch);
    for (uint32_t i = 0; i < count; i++) {
        if (results[i] != KV_ROW_OK)
            return 0;
        spans[i] =
            (struct kv_span){.start = view_data(&keys[i]), .start_len = keys[i].len, .point = true};
    }
    struct kv_scan_spec spec = {.schema = schema,
                                .column_ids = &(uint32_t){3},
                                .n_columns = 1,
                                .spans = spans,
                                .n_spans = count};
    uint32_t current_count = 0;
    read = kv_read_now(txn, &read);
    if (kv_scan_open(task, kv, txn, &read, &spec, &scan, err))
        return err->code;
    while (!(rc = kv_scan_next(task, scan, BATCH_ROWS, &batch, err)) && batch) {
        current_count += count_current(batch, objects, count);
        batch_destroy(batch);
    }
    kv_scan_close(task, scan);
    *are_current = !rc && current_count == count;
    return rc;
}

/* ---- reading them all ---- */

/* Units of task_tick. */
enum { TICK_ROW = 5, TICK_DECODE = 100, TICK_APPLY = 100, APPLY_AT_ONCE = 16 };

struct reading {
    struct task *task;
    const struct catalog *known;
    struct catalog_news *news;
    uint32_t capacity;
    struct intmap seen; /* OIDs that are stored and known */
};

static void add_news(struct reading *r, uint32_t oid, const struct cat_object *obj)
{
    struct catalog_news *news = r->news;
    if (news->n == r->capacity) {
        r->capacity = r->capacity ? r->capacity * 2 : 64;
        news->changes = mem_resize(news->changes, r->capacity * sizeof *news->changes);
    }
    news->changes[news->n++] = (struct catalog_change){oid, obj};
}

static int take_row(struct reading *r, uint32_t oid, const struct bytes_view *body, struct err *err)
{
    const uint8_t *data = view_data(body);
    const struct cat_object *had = catalog_find(r->known, oid);
    task_tick(r->task, TICK_ROW);
    if (had)
        intmap_put(&r->seen, oid, r);
    if (had && had->stored == cat_object_sum(data, body->len))
        return 0;
    struct cat_object *obj;
    task_tick(r->task, TICK_DECODE);
    int rc = cat_object_decode(data, body->len, r->news->version, &obj, err);
    if (!rc)
        add_news(r, oid, obj);
    return rc;
}

static int take_batch(struct reading *r, struct batch *batch, struct err *err)
{
    int rc = 0;
    for (int c = 0; c < 2; c++)
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < batch_count(batch) && !rc; i++) {
        uint32_t row = batch_row(batch, i);
        struct datum oid = vec_datum(&batch->cols[0], row), body = vec_datum(&batch->cols[1], row);
        rc = take_row(r, (uint32_t)oid.u.i64, &body.u.bytes, err);
    }
    return rc;
}

struct object_scan {
    struct kv_read read;
    struct kv_scan_spec spec;
    struct kv_scan *scan;
};

/* OIDs and bodies. */
static int open_scan(struct task *task, struct kv *kv, struct kv_txn *txn, struct object_scan *s,
                     struct err *err)
{
    static const uint32_t columns[] = {2, 3};
    const struct kv_schema *schema = catalog_storage_schema(CATALOG_OBJECT);
    s->spec = (struct kv_scan_spec){.schema = schema, .column_ids = columns, .n_columns = 2};
    int rc = kv_stmt_begin(task, txn, &schema, 1, NULL, &s->read, err);
    return rc ? rc : kv_scan_open(task, kv, txn, &s->read, &s->spec, &s->scan, err);
}

static void note_dropped(struct reading *r)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_next(r->known, &at)); task_tick(r->task, TICK_ROW))
        if (!intmap_get(&r->seen, obj->oid))
            add_news(r, obj->oid, NULL);
}

int catalog_store_read(struct task *task, struct kv *kv, struct kv_txn *txn,
                       const struct catalog *known, struct catalog_news *out, struct err *err)
{
    struct object_scan s;
    int rc = open_scan(task, kv, txn, &s, err);
    if (rc)
        return rc;
    *out = (struct catalog_news){.version = s.read.read_ts};
    struct reading r = {.task = task, .known = known, .news = out};
    struct batch *batch;
    intmap_init(&r.seen);
    while (!(rc = kv_scan_next(task, s.scan, BATCH_ROWS, &batch, err)) && batch) {
        rc = take_batch(&r, batch, err);
        batch_destroy(batch);
        if (rc)
            break;
    }
    kv_scan_close(task, s.scan);
    if (rc)
        catalog_news_done(out);
    else
        note_dropped(&r);
    intmap_done(&r.seen);
    return rc;
}

struct catalog *catalog_news_apply(struct task *task, const struct catalog *known,
                                   const struct catalog_news *news)
{
    struct catalog *c = catalog_apply(known, NULL, 0, news->version);
    for (uint32_t i = 0; i < news->n; i += APPLY_AT_ONCE) {
        uint32_t n = news->n - i < APPLY_AT_ONCE ? news->n - i : APPLY_AT_ONCE;
        struct catalog *next = catalog_apply(c, news->changes + i, n, news->version);
        catalog_unref(c);
        c = next;
        task_tick(task, n * TICK_APPLY);
    }
    return c;
}

void catalog_news_done(struct catalog_news *news)
{
    for (uint32_t i = 0; i < news->n; i++)
        cat_object_unref(news->changes[i].object);
    free(news->changes);
    *news = (struct catalog_news){0};
}

/* ---- the first start ---- */

enum {
    OID_DB_TEMPLATE1 = 1,
    OID_DB_POSTGRES = 5,
    OID_DB_CAIRN = 16384,
    OID_PUBLIC_POSTGRES = 16385,
    OID_PUBLIC_TEMPLATE1 = 16386
};

static int create_object(struct task *task, struct kv_txn *txn, uint32_t level, uint32_t class_oid,
                         uint32_t oid, uint32_t db_oid, const char *name, const char *comment,
                         struct err *err)
{
    struct cat_object *obj = cat_object_create(class_oid, oid, db_oid, name);
    obj->owner = OID_ROLE_CAIRN;
    if (comment)
        obj->comment = arena_strdup(obj->arena, comment);
    if (class_oid == CLASS_DATABASE && level >= LIBC_COLLATION_LEVEL)
        database_locale_set(obj, &(struct database_locale){.libc = DATABASE_LIBC});
    if (class_oid == CLASS_ROLE) {
        obj->role = arena_new(obj->arena, struct cat_role);
        *obj->role = (struct cat_role){
            .superuser = true, .login = true, .create_db = true, .create_role = true};
    }
    int rc = catalog_store_write(task, txn, NULL, obj, err);
    cat_object_unref(obj);
    return rc;
}

static int create_first_objects(struct task *task, struct kv_txn *txn, uint32_t level,
                                struct err *err)
{
    static const struct {
        uint32_t class_oid, oid, db;
        const char *name, *comment;
    } first[] = {
        {CLASS_ROLE, OID_ROLE_CAIRN, 0, "cairn", NULL},
        {CLASS_DATABASE, OID_DB_TEMPLATE1, 0, "template1", "default template for new databases"},
        {CLASS_DATABASE, OID_DB_POSTGRES, 0, "postgres",
         "default administrative connection database"},
        {CLASS_DATABASE, OID_DB_CAIRN, 0, "cairn", NULL},
        {CLASS_NAMESPACE, OID_PUBLIC, OID_DB_CAIRN, "public", "standard public schema"},
        {CLASS_NAMESPACE, OID_PUBLIC_POSTGRES, OID_DB_POSTGRES, "public", "standard public schema"},
        {CLASS_NAMESPACE, OID_PUBLIC_TEMPLATE1, OID_DB_TEMPLATE1, "public",
         "standard public schema"},
    };
    for (size_t i = 0; i < sizeof first / sizeof *first; i++) {
        int rc = create_object(task, txn, level, first[i].class_oid, first[i].oid, first[i].db,
                               first[i].name, first[i].comment, err);
        if (rc)
            return rc;
    }
    return 0;
}

/* Writes the row of the counter of transaction IDs. NULL deletes it. */
static int write_txid_counter(struct task *task, struct kv_txn *txn, const struct datum *first,
                              struct err *err)
{
    const struct datum parts[] = {datum_i64(0), datum_i64(CATALOG_SEQUENCE_TXID)};
    const struct datum is_called = {.kind = PHYS_BOOL, .dec_scale = -1};
    struct buf key = {0};
    struct bytes_view view = make_key(parts, 2, &key);
    struct arena arena;
    struct vec columns[2];
    arena_init(&arena, NULL);
    if (first) {
        vec_const(&columns[0], first, 1, &arena);
        vec_const(&columns[1], &is_called, 1, &arena);
    }

    struct kv_write write = {.schema = catalog_storage_schema(CATALOG_SEQUENCE),
                             .op = first ? KV_PUT : KV_DELETE,
                             .n_rows = 1,
                             .keys = &view,
                             .columns = first ? columns : NULL,
                             .read_ts = HLC_MAX};
    uint8_t result = KV_ROW_OK;
    int rc = kv_write(task, txn, &write, &result, err);
    arena_done(&arena);
    buf_done(&key);
    return rc;
}

int catalog_store_remove_txid_counter(struct task *task, struct kv_txn *txn, struct err *err)
{
    return write_txid_counter(task, txn, NULL, err);
}

static int create_all(struct task *task, struct kv_txn *txn, uint32_t level, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    int rc = 0;
    for (storage_id id = CATALOG_OBJECT; id <= CATALOG_SEQUENCE && !rc; id++) {
        struct kv_schema schema = *catalog_storage_schema(id);
        rc = kv_storage_create(task, txn, &schema, false, &arena, err);
    }
    arena_done(&arena);
    struct kv_read read;
    if (!rc) {
        const struct kv_schema *schemas[] = {catalog_storage_schema(CATALOG_OBJECT),
                                             catalog_storage_schema(CATALOG_NAME)};
        rc = kv_stmt_begin(task, txn, schemas, 2, NULL, &read, err);
    }
    if (!rc)
        rc = create_first_objects(task, txn, level, err);
    struct datum counter = datum_i64(CATALOG_COUNTER_OID), next = datum_i64(CATALOG_OID_FIRST_FREE);
    uint8_t result;
    if (!rc)
        rc = write_row(task, txn, CATALOG_COUNTER, KV_PUT, &counter, 1, &next, &result, err);
    struct datum first_txid = datum_i64(CATALOG_TXID_FIRST);
    if (!rc && level >= ROW_STAMP_LEVEL)
        rc = write_txid_counter(task, txn, &first_txid, err);
    return rc;
}

/* *present: the catalog is there. Reading a storage that does not exist is refused with
 * KV_RETRY_SCHEMA. */
static int look_whether_present(struct task *task, struct kv *kv, bool *present, bool *absent,
                                struct err *err)
{
    struct kv_txn_options options = {
        .isolation = KV_READ_COMMITTED, .read_only = true, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(kv, &options);
    struct object_scan s;
    struct batch *batch = NULL;
    int rc = open_scan(task, kv, txn, &s, err);
    if (!rc) {
        rc = kv_scan_next(task, s.scan, 1, &batch, err);
        kv_scan_close(task, s.scan);
    }
    *absent = rc && kv_txn_retry(txn) == KV_RETRY_SCHEMA;
    bool again = rc && kv_txn_retry(txn) != KV_RETRY_NONE;
    *present = false;
    if (!rc) {
        *present = batch != NULL;
        *absent = !*present;
        batch_destroy(batch);
    }
    kv_abort(task, txn);
    return again || *absent ? 0 : rc;
}

int catalog_store_bootstrap(struct task *task, struct kv *kv, uint32_t level, struct err *err)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    for (;;) {
        bool present, absent;
        int rc = look_whether_present(task, kv, &present, &absent, err);
        if (rc || present)
            return rc;
        if (absent) {
            struct kv_txn *txn = kv_txn_begin(kv, &options);
            rc = create_all(task, txn, level, err);
            if (!rc)
                rc = kv_commit(task, txn, NULL, err);
            else
                kv_abort(task, txn);
        }
        /* Whatever happened, the next look tells: another node may have been first. */
        struct err stopped;
        if (task_sleep(task, UINT64_C(20000000), &stopped)) {
            *err = stopped;
            return err->code;
        }
    }
}

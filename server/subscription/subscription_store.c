/* subscription_store.c: encodes the rows of subscriptions.
 *
 * A row's key has the subscription's OID, and then an enum subscription_row or a table's OID. Its
 * value is the version (byte 0) and the fields in the order of the lists below. A number is a
 * varint, and a text has its length as a varint before it. Version 1 lacks the fields that are
 * marked as added, which then read as zeros.
 */
#include "server/subscription/subscription_store.h"

#include "base/cluster_version.h"
#include "storage/tablet/store.h"

enum { FORMAT_VERSION = 2, FIRST_TABLE = 16 };

/* A list ends with a size of 0. */
struct field {
    size_t offset, size;
    bool is_text;  /* Otherwise the field consists of 64-bit numbers. */
    bool is_added; /* It exists from version 2 on. */
};

#define FIELD(type, name)                                                                          \
    offsetof(struct subscription_##type, name), sizeof(((struct subscription_##type *)0)->name)

static const struct field row_fields[][10] = {
    [SUBSCRIPTION_CONTROL] = {{FIELD(control, epoch)},
                              {FIELD(control, revision)},
                              {FIELD(control, is_enabled)},
                              {FIELD(control, slot), true}},
    [SUBSCRIPTION_PROGRESS] = {{FIELD(progress, lsn)}, {FIELD(progress, skip_lsn)}},
    [SUBSCRIPTION_STATUS] = {{FIELD(status, activity)},
                             {FIELD(status, counts)},
                             {FIELD(status, reset_us)},
                             {FIELD(status, error.time_us)},
                             {FIELD(status, error.sqlstate), true},
                             {FIELD(status, error.message), true},
                             {FIELD(status, error.detail), true},
                             {FIELD(status, error.context), true},
                             {FIELD(status, health), .is_added = true}},
};
static const struct field table_fields[] = {{FIELD(table, state)},
                                            {FIELD(table, lsn)},
                                            {FIELD(table, remote_oid), .is_added = true},
                                            {FIELD(table, name_hash), .is_added = true},
                                            {FIELD(table, replay_end_lsn), .is_added = true},
                                            {0}};

static struct job_key make_key(uint32_t oid, uint64_t slot)
{
    return (struct job_key){JOB_SECTION_SUBSCRIPTION, oid, slot};
}

static int decode(struct buf_reader in, const struct field *f, char *out, struct err *err)
{
    bool is_absent = !buf_reader_left(&in);
    uint8_t version = buf_take_u8(&in);
    bool is_valid = version >= 1 && version <= FORMAT_VERSION;
    for (; f->size; f++) {
        memset(out + f->offset, 0, f->size);
        if (f->is_added && version == 1)
            continue;
        size_t len = 0;
        const uint8_t *text = f->is_text ? buf_take_sized(&in, &len) : NULL;
        is_valid &= len < f->size;
        if (text && is_valid)
            memcpy(out + f->offset, text, len);
        for (size_t at = 0; !f->is_text && at < f->size; at += sizeof(uint64_t))
            memcpy(out + f->offset + at, &(uint64_t){buf_take_varint(&in)}, sizeof(uint64_t));
    }
    return is_absent || (is_valid && !in.bad)
               ? 0
               : err_set(err, ERR_DATA_CORRUPTED, "the state of a subscription is corrupt");
}

static int put_row(struct job_txn *t, struct job_key key, const struct field *f, const char *value,
                   struct err *err)
{
    struct buf out = {0};
    for (buf_put_u8(&out, FORMAT_VERSION); f->size; f++) {
        uint64_t number;
        if (f->is_text)
            buf_put_sized(&out, value + f->offset, strlen(value + f->offset));
        for (size_t at = 0; !f->is_text && at < f->size; at += sizeof number) {
            memcpy(&number, value + f->offset + at, sizeof number);
            buf_put_varint(&out, number);
        }
    }
    int rc = job_store_put(t, key, &out, err);
    buf_done(&out);
    return rc;
}

int subscription_store_get(struct job_txn *t, uint32_t oid, enum subscription_row row,
                           enum kv_lock_mode lock, void *out, struct err *err)
{
    struct buf value = {0};
    int rc = job_store_fetch(t, make_key(oid, row), lock, &value, err);
    rc = rc ? rc : decode(buf_reader_of(buf_text(&value), value.len), row_fields[row], out, err);
    buf_done(&value);
    return rc;
}

int subscription_store_put(struct job_txn *t, uint32_t oid, enum subscription_row row,
                           const void *value, struct err *err)
{
    return put_row(t, make_key(oid, row), row_fields[row], value, err);
}

struct listing {
    struct arena *arena;
    struct intmap *tables;
};

static int add_table(void *arg, struct job_key key, struct buf_reader value, struct err *err)
{
    struct listing *l = arg;
    struct subscription_table *table = arena_new(l->arena, struct subscription_table);
    table->oid = (uint32_t)key.slot;
    intmap_put(l->tables, table->oid, table);
    return decode(value, table_fields, (char *)table, err);
}

int subscription_store_get_tables(struct job_txn *t, uint32_t oid, struct arena *arena,
                                  struct intmap *tables, struct err *err)
{
    intmap_clear(tables);
    return job_store_scan(t, make_key(oid, FIRST_TABLE), make_key(oid, UINT64_MAX), add_table,
                          &(struct listing){arena, tables}, err);
}

int subscription_store_put_table(struct job_txn *t, uint32_t oid,
                                 const struct subscription_table *table, struct err *err)
{
    struct job_key key = make_key(oid, table->oid);
    return table->state ? put_row(t, key, table_fields, (const char *)table, err)
                        : job_store_put(t, key, NULL, err);
}

static int delete_row(void *t, struct job_key key, struct buf_reader value, struct err *err)
{
    return job_store_put(t, key, NULL, err);
}

int subscription_store_remove(struct job_txn *t, uint32_t oid, struct err *err)
{
    return job_store_scan(t, make_key(oid, 0), make_key(oid, UINT64_MAX), delete_row, t, err);
}

int subscription_store_fence(struct job_txn *t, uint32_t oid, uint64_t epoch, struct err *err)
{
    struct subscription_control control = {0};
    if (subscription_store_get(t, oid, SUBSCRIPTION_CONTROL, KV_LOCK_SHARE, &control, err))
        return err->code;
    return control.epoch == epoch
               ? 0
               : err_set(err, ERR_QUERY_CANCELED,
                         "the subscription has been altered or has another worker");
}

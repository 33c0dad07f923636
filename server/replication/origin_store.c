/* origin_store.c: reads and writes the rows of origins. The key is
 * (JOB_SECTION_REPLICATION, enum origin_row, number), and the value is:
 *
 *     0 u8 version 1   1 le32 number   5 le64 ID   13 le64 LSN   21 le64 owner's process ID
 *     29 le64 owner's start   37 name
 *
 * The definition with the number 0 only serves as a lock.
 */
#include "server/replication/origin_store.h"

enum { FORMAT_VERSION = 1 };

static struct job_key key_of(enum origin_row row, uint32_t number)
{
    return (struct job_key){JOB_SECTION_REPLICATION, row, number};
}

int origin_store_decode(struct buf_reader in, struct origin *out, struct err *err)
{
    uint8_t version = buf_take_u8(&in);
    *out = (struct origin){.number = buf_take_le32(&in)};
    out->id = buf_take_le64(&in);
    out->lsn = buf_take_le64(&in);
    out->owner_pid = buf_take_le64(&in);
    out->owner_us = buf_take_le64(&in);
    if (in.bad || version != FORMAT_VERSION || buf_reader_left(&in) > ORIGIN_NAME_BYTES_MAX)
        return err_set(err, ERR_DATA_CORRUPTED, "record of a replication origin is malformed");
    memcpy(out->name, in.at, buf_reader_left(&in));
    return 0;
}

int origin_store_get_state(struct job_txn *t, uint32_t number, enum kv_lock_mode lock,
                           struct origin *out, struct err *err)
{
    struct buf value = {0};
    *out = (struct origin){0};
    int rc = job_store_fetch(t, key_of(ORIGIN_STATE, number), lock, &value, err);
    if (!rc && value.len)
        rc = origin_store_decode(buf_reader_of(value.data, value.len), out, err);
    buf_done(&value);
    return rc;
}

int origin_store_put(struct job_txn *t, enum origin_row row, const struct origin *origin,
                     struct err *err)
{
    struct buf value = {0};
    buf_put_u8(&value, FORMAT_VERSION);
    buf_put_le32(&value, origin->number);
    buf_put_le64(&value, origin->id);
    buf_put_le64(&value, origin->lsn);
    buf_put_le64(&value, origin->owner_pid);
    buf_put_le64(&value, origin->owner_us);
    buf_put_text(&value, origin->name);
    int rc = job_store_put(t, key_of(row, origin->number), origin->id ? &value : NULL, err);
    buf_done(&value);
    return rc;
}

int origin_store_lock(struct job_txn *t, struct err *err)
{
    return origin_store_put(t, ORIGIN_DEFINITION, &(struct origin){.id = 1}, err);
}

static int add_to_list(void *list, struct job_key key, struct buf_reader value, struct err *err)
{
    struct origin origin;
    int rc = origin_store_decode(value, &origin, err);
    buf_put(list, &origin, sizeof origin);
    return rc;
}

int origin_store_list(struct job_txn *t, struct buf *out, struct err *err)
{
    return job_store_scan(t, key_of(ORIGIN_DEFINITION, 1), key_of(ORIGIN_STATE, 0), add_to_list,
                          out, err);
}

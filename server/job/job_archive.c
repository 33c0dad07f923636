/* job_archive.c: stores the offers of jobs, and the archive's report. See job_archive.h.
 *
 * An offer is a checkpoint of its job. The report is the only row of JOB_SECTION_ARCHIVE, and has
 * the time in microseconds (u64) before its list.
 */
#include "server/job/job_archive.h"

#include "base/encoding/backup_origin.h"
#include "server/job/job_store.h"

#define OFFER_SLOT UINT64_MAX

enum { OFFER_BYTES_MAX = 512 << 10 };

static const struct job_key report_key = {JOB_SECTION_ARCHIVE, 0, 0};

int job_archive_offer(struct task *task, struct job *job, struct kv_tables tables,
                      hlc_time stable_ts, struct err *err)
{
    struct buf offer = {0}, schema = {0};
    for (uint32_t i = 0; i < tables.count && offer.len < OFFER_BYTES_MAX; i++) {
        buf_reset(&schema);
        kv_schema_encode(tables.schemas[i], &schema);
        struct backup_staged table = {tables.schemas[i]->id, tables.schemas[i]->n_shards, stable_ts,
                                      buf_reader_of(schema.data, schema.len)};
        if (schema.len < OFFER_BYTES_MAX / 2)
            backup_staged_put(&offer, &table);
    }
    int rc = job_save_now(task, job, OFFER_SLOT, &offer, 0, err);
    buf_done(&schema);
    buf_done(&offer);
    return rc;
}

static int note_job(void *ids, struct job_key key, struct buf_reader value, struct err *err)
{
    buf_put_le64(ids, key.id);
    return 0;
}

static int list_offers(struct job_txn *t, void *out, struct err *err)
{
    struct buf ids = {0}, value = {0};
    buf_reset(out);
    int rc = job_store_scan(t, (struct job_key){JOB_SECTION_UNFINISHED},
                            (struct job_key){JOB_SECTION_FINISHED}, note_job, &ids, err);
    for (size_t at = 0; !rc && at < ids.len; at += sizeof(uint64_t)) {
        struct job_key key = {JOB_SECTION_CHECKPOINT, load_le64(ids.data + at), OFFER_SLOT};
        rc = job_store_get(t, key, &value, err);
        if (rc || !value.len)
            continue;
        struct buf_reader in = buf_reader_of(value.data, value.len);
        struct backup_staged table;
        (void)buf_take_varint(&in); /* A checkpoint begins with its work. */
        while (backup_staged_take(&in, &table))
            backup_staged_put(out, &table);
    }
    buf_done(&value);
    buf_done(&ids);
    return rc;
}

int job_archive_list(struct task *task, struct sql_node *node, struct buf *out, struct err *err)
{
    buf_reset(out);
    return job_store_run(task, node, list_offers, out, err);
}

static int put_report(struct job_txn *t, void *value, struct err *err)
{
    return job_store_put(t, report_key, value, err);
}

int job_archive_report(struct task *task, struct sql_node *node, struct buf_reader copied,
                       struct err *err)
{
    struct buf value = {0};
    buf_put_le64(&value, env_wall_us(node->env));
    buf_put(&value, copied.at, buf_reader_left(&copied));
    int rc = job_store_run(task, node, put_report, &value, err);
    buf_done(&value);
    return rc;
}

int job_archive_read(struct task *task, struct sql_node *node, struct kv_tables tables,
                     struct job_archive_state *out, struct err *err)
{
    struct buf value = {0};
    struct backup_staged table;
    int rc = job_store_read(task, node, report_key, &value, err);
    struct buf_reader in = buf_reader_of(value.data, value.len);
    uint64_t time_us = buf_take_le64(&in);
    *out = (struct job_archive_state){0};
    for (; !rc && backup_staged_take(&in, &table); task_tick(task, tables.count))
        for (uint32_t i = 0; i < tables.count; i++) {
            if (tables.schemas[i]->id != table.storage)
                continue;
            if (!out->reported_us || table.stable_ts < out->copied_ts)
                out->copied_ts = table.stable_ts;
            out->reported_us = time_us;
        }
    buf_done(&value);
    return rc;
}

/* ---- the LSN for standbys ---- */

enum { LSN_FORMAT_VERSION = 1, LSN_VALUE_BYTES = 1 + sizeof(uint64_t) };

int job_archive_get_lsn(struct job_txn *t, enum kv_lock_mode lock, uint64_t *lsn, struct err *err)
{
    struct buf value = {0};
    int rc = job_store_fetch(t, JOB_ARCHIVE_LSN_KEY, lock, &value, err);
    bool is_valid = value.len == LSN_VALUE_BYTES && value.data[0] == LSN_FORMAT_VERSION;
    if (!rc && value.len && !is_valid)
        rc = err_set(err, ERR_DATA_CORRUPTED, "the archived LSN is malformed");

    if (!rc)
        *lsn = is_valid ? load_le64(value.data + 1) : 0;
    buf_done(&value);
    return rc;
}

int job_archive_put_lsn(struct job_txn *t, uint64_t lsn, struct err *err)
{
    uint8_t bytes[LSN_VALUE_BYTES] = {LSN_FORMAT_VERSION};
    store_le64(bytes + 1, lsn);
    return job_store_put(t, JOB_ARCHIVE_LSN_KEY, &(struct buf){bytes, sizeof bytes}, err);
}

/* job_record.c: encodes and decodes the record and the progress of a job.
 *
 *     record     0 u8 version 1, 1 u8 kind, 2 u8 state, 3 varints RECORD_NUMBERS,
 *                then sized texts RECORD_TEXTS, then the sized SQLSTATE
 *     progress   0 u8 version 1, 1 varints PROGRESS_NUMBERS, then the sized phase
 *
 * The record of a transactional job has version 2 and the same layout.
 */
#include "server/job/job_record.h"

#include "base/sqlstate.h"

enum { VERSION = 1, VERSION_TRANSACTIONAL = 2 };

#define RECORD_NUMBERS(X)                                                                          \
    X(id)                                                                                          \
    X(db_oid)                                                                                      \
    X(role_oid)                                                                                    \
    X(object_oid)                                                                                  \
    X(is_internal) X(epoch) X(node) X(boot_us) X(token) X(resumptions) X(started_us) X(finished_us)
#define RECORD_TEXTS(X)                                                                            \
    X(description)                                                                                 \
    X(error.message)                                                                               \
    X(error.detail)                                                                                \
    X(error.hint)                                                                                  \
    X(error.where)                                                                                 \
    X(error.schema_name)                                                                           \
    X(error.table_name) X(error.column_name) X(error.type_name) X(error.constraint_name)
#define PROGRESS_NUMBERS(X)                                                                        \
    X(done) X(total) X(repeated) X(updated_us) X(base_us) X(base_done) X(node) X(pid)

#define PUT_NUMBER(field) buf_put_varint(out, from->field);
#define PUT_TEXT(field) buf_put_sized(out, from->field, strlen(from->field));
#define TAKE_NUMBER(field) out->field = (typeof(out->field))buf_take_varint(&in);
#define TAKE_TEXT(field) take_text(&in, out->field, sizeof out->field);

const char *job_kind_name(enum job_kind kind)
{
    static const char *const names[JOB_KIND_COUNT] = {"index",  "rewrite", "reshard", "check",
                                                      "backup", "restore", "move"};
    return names[kind];
}

const char *job_state_name(const struct job_record *record)
{
    static const char *const unfinished[] = {"running", "paused", "finishing", "failing",
                                             "canceling"};
    static const char *const finished[] = {"running", "paused", "succeeded", "failed", "canceled"};
    if (record->state == JOB_PAUSED && record->node)
        return "pausing";
    return record->finished_us ? finished[record->state] : unfinished[record->state];
}

static void take_text(struct buf_reader *in, char *zeroed, size_t size)
{
    size_t len = 0;
    const uint8_t *text = buf_take_sized(in, &len);
    if (len >= size)
        in->bad = true;
    else if (text)
        memcpy(zeroed, text, len);
}

void job_record_encode(const struct job_record *record, struct buf *out)
{
    const struct job_record *from = record;
    const char *sqlstate = record->error.code ? err_sqlstate(record->error.code) : "";
    buf_put_u8(out, record->is_transactional ? VERSION_TRANSACTIONAL : VERSION);
    buf_put_u8(out, record->kind);
    buf_put_u8(out, record->state);
    RECORD_NUMBERS(PUT_NUMBER)
    RECORD_TEXTS(PUT_TEXT)
    buf_put_sized(out, sqlstate, strlen(sqlstate));
}

int job_record_decode(struct buf_reader in, struct job_record *out, struct err *err)
{
    char sqlstate[6] = "";
    uint8_t version = buf_take_u8(&in), kind = buf_take_u8(&in), state = buf_take_u8(&in);
    memset(out, 0, sizeof *out);
    RECORD_NUMBERS(TAKE_NUMBER)
    RECORD_TEXTS(TAKE_TEXT)
    take_text(&in, sqlstate, sizeof sqlstate);
    out->is_transactional = version == VERSION_TRANSACTIONAL;
    if (in.bad || (version != VERSION && !out->is_transactional) || kind >= JOB_KIND_COUNT ||
        state > JOB_CANCELED)
        return err_set(err, ERR_DATA_CORRUPTED, "the record of a job is malformed");
    out->kind = kind;
    out->state = state;
    bool is_valid = strspn(sqlstate, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 5;
    out->error.code = is_valid ? sqlstate_code(sqlstate) : *sqlstate ? ERR_INTERNAL_ERROR : 0;
    return 0;
}

void job_progress_encode(const struct job_progress *progress, struct buf *out)
{
    const struct job_progress *from = progress;
    buf_put_u8(out, VERSION);
    PROGRESS_NUMBERS(PUT_NUMBER)
    PUT_TEXT(phase)
}

int job_progress_decode(struct buf_reader in, struct job_progress *out, struct err *err)
{
    uint8_t version = buf_take_u8(&in);
    memset(out, 0, sizeof *out);
    PROGRESS_NUMBERS(TAKE_NUMBER)
    TAKE_TEXT(phase)
    if (in.bad || version != VERSION)
        return err_set(err, ERR_DATA_CORRUPTED, "the progress of a job is malformed");
    return 0;
}

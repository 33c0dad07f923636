/* pgoutput.c: decodes logical replication messages. */
#include "base/logical/pgoutput.h"

static void require(struct buf_reader *in, bool is_valid)
{
    if (!is_valid)
        in->bad = true;
}

static const char *take_string(struct buf_reader *in)
{
    return (const char *)buf_take(in, strnlen((const char *)in->at, buf_reader_left(in)) + 1);
}

static uint32_t take_row(struct buf_reader *in, struct pgoutput_value *row, bool may_omit,
                         bool allows_binary)
{
    uint32_t count = buf_take_be16(in);
    require(in, count <= PGOUTPUT_COLUMNS_MAX);
    for (uint32_t i = 0; i < count && !in->bad; i++) {
        uint8_t form = buf_take_u8(in);
        row[i] = (struct pgoutput_value){.is_unchanged = form == 'u', .is_binary = form == 'b'};
        if (form == 't' || (form == 'b' && allows_binary)) {
            row[i].len = buf_take_be32(in);
            row[i].text = (const char *)buf_take(in, row[i].len);
            require(in, row[i].text && (form == 'b' || !memchr(row[i].text, 0, row[i].len)));
        } else {
            require(in, form == 'n' || (form == 'u' && may_omit));
        }
    }
    return count;
}

static void take_change(struct buf_reader *in, struct pgoutput *out)
{
    out->relation = buf_take_be32(in);
    uint8_t tag = buf_take_u8(in);
    out->has_old_row = out->kind != PGOUTPUT_INSERT && (tag == 'K' || tag == 'O');
    if (out->has_old_row)
        out->column_count = take_row(in, out->old_row, false, out->allows_binary);
    if (out->kind == PGOUTPUT_DELETE) {
        require(in, out->has_old_row);
        return;
    }
    require(in, (out->has_old_row ? buf_take_u8(in) : tag) == 'N');
    uint32_t count = take_row(in, out->new_row, true, out->allows_binary);
    /* A row filter can turn an UPDATE into an INSERT, which then lacks the unchanged TOAST values.
     * PostgreSQL's subscribers read them as NULL. */
    for (uint32_t i = 0; out->kind == PGOUTPUT_INSERT && !in->bad && i < count; i++)
        out->new_row[i].is_unchanged = false;
    require(in, !out->has_old_row || count == out->column_count);
    out->column_count = count;
}

static void take_relation(struct buf_reader *in, struct pgoutput *out)
{
    out->relation = buf_take_be32(in);
    out->schema = take_string(in);
    out->name = take_string(in);
    out->has_full_identity = buf_take_u8(in) == 'f';
    out->column_count = buf_take_be16(in);
    require(in, out->column_count <= PGOUTPUT_COLUMNS_MAX);
    for (uint32_t i = 0; i < out->column_count && !in->bad; i++) {
        out->columns[i].is_identity = buf_take_u8(in) & 1;
        out->columns[i].name = take_string(in);
        out->columns[i].type = buf_take_be32(in);
        out->columns[i].modifier = buf_take_be32(in);
    }
}

static void take_message(struct buf_reader *in, struct pgoutput *out)
{
    out->kind = buf_take_u8(in);
    switch (out->kind) {
    case PGOUTPUT_BEGIN:
        out->lsn = buf_take_be64(in);
        out->commit_time_us = buf_take_be64(in);
        buf_take_be32(in); /* The transaction ID. */
        break;
    case PGOUTPUT_COMMIT:
        buf_take(in, 1 + 8); /* Flags, and the start of the commit record. */
        out->lsn = buf_take_be64(in);
        out->commit_time_us = buf_take_be64(in);
        break;
    case PGOUTPUT_RELATION:
        take_relation(in, out);
        break;
    case PGOUTPUT_INSERT:
    case PGOUTPUT_UPDATE:
    case PGOUTPUT_DELETE:
        take_change(in, out);
        break;
    case PGOUTPUT_TRUNCATE:
        out->truncated_count = buf_take_be32(in);
        out->has_restart_identity = buf_take_u8(in) & 2;
        out->truncated = buf_take(in, (size_t)out->truncated_count * 4);
        break;
    case PGOUTPUT_TYPE:
    case PGOUTPUT_ORIGIN:
    case PGOUTPUT_MESSAGE:
        buf_take(in, buf_reader_left(in));
        break;
    default:
        in->bad = true;
    }
}

int pgoutput_decode(const void *data, size_t len, struct pgoutput *out, struct err *err)
{
    struct buf_reader in = buf_reader_of(data, len);
    uint8_t envelope = buf_take_u8(&in);
    out->column_count = out->truncated_count = 0;
    out->has_old_row = false;
    out->lsn = buf_take_be64(&in);
    if (envelope == PGOUTPUT_KEEPALIVE) {
        out->kind = PGOUTPUT_KEEPALIVE;
        out->send_time_us = buf_take_be64(&in);
        out->is_reply_requested = buf_take_u8(&in);
    } else {
        require(&in, envelope == 'w');
        buf_take(&in, 8); /* The end of the log. */
        out->send_time_us = buf_take_be64(&in);
        take_message(&in, out);
    }
    if (in.bad || buf_reader_left(&in))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "the source sent a malformed change");
    return 0;
}

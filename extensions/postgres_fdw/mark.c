/* mark.c: writes and finds the marks around the uses of columns. */
#include "extensions/postgres_fdw/mark.h"

#include <assert.h>
#include <stdlib.h>

void fdw_mark_begin(struct buf *sql, enum fdw_use use, uint32_t table_oid, int32_t attnum)
{
    buf_printf(sql, "{%c %u %d ", (char)use, table_oid, attnum);
}

void fdw_mark_end(struct buf *sql)
{
    buf_put_u8(sql, '}');
}

const char *fdw_mark_find_brace(const char *sql)
{
    for (char quote = 0; *sql; sql++) {
        if (quote)
            quote = *sql == quote ? 0 : quote;
        else if (*sql == '\'' || *sql == '"')
            quote = *sql;
        else if (*sql == '{' || *sql == '}')
            break;
    }
    return sql;
}

const char *fdw_mark_read(const char *brace, struct fdw_mark *out)
{
    char *rest;
    out->use = (enum fdw_use)brace[1];
    out->table_oid = (uint32_t)strtoul(brace + 2, &rest, 10);
    out->attnum = (int32_t)strtol(rest, &rest, 10);
    assert(*rest == ' ');
    return rest + 1;
}

void fdw_mark_strip(const char *sql, struct buf *out)
{
    for (const char *brace; *(brace = fdw_mark_find_brace(sql));) {
        buf_put(out, sql, (size_t)(brace - sql));
        sql = *brace == '{' ? fdw_mark_read(brace, &(struct fdw_mark){}) : brace + 1;
    }
    buf_put_text(out, sql);
}

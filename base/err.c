#include "base/err.h"

#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "base/err_text.h"
#include "base/sqlstate.h"

static const char sqlstates[ERR_COUNT][6] = {
    [ERR_OK] = "00000",
#define ERR(name, sqlstate) [ERR_##name] = sqlstate,
#include "base/err.def"
#undef ERR
};

/* A count for the metrics page only: nothing reads it to decide anything. */
static _Atomic uint64_t bugs;

/* The last byte of a field says whether it refers to a long text (err_text.h). */
#define CLEAR_TEXT(field) ((field)[0] = (field)[sizeof(field) - 1] = 0)

/* Successful statements call this too, so it does not write all 2 kB. */
void err_clear(struct err *err)
{
    if (!err)
        return;

    err->code = err->position = err->line = 0;
    CLEAR_TEXT(err->message);
    CLEAR_TEXT(err->detail);
    CLEAR_TEXT(err->hint);
    CLEAR_TEXT(err->where);
    CLEAR_TEXT(err->schema_name);
    CLEAR_TEXT(err->table_name);
    CLEAR_TEXT(err->column_name);
    CLEAR_TEXT(err->type_name);
    CLEAR_TEXT(err->constraint_name);
    CLEAR_TEXT(err->file);
}

int err_vset_at(struct err *err, const char *file, int line, enum err_code code, const char *fmt,
                va_list args)
{
    if (!err)
        return (int)code;
    memset(err, 0, sizeof *err);
    err->code = (int)code;
    err->line = line;
    const char *slash = strrchr(file, '/');
    snprintf(err->file, sizeof err->file, "%s", slash ? slash + 1 : file);
    err_text_vformat(err, ERR_FIELD_MESSAGE, fmt, args);
    return (int)code;
}

int err_set_at(struct err *err, const char *file, int line, enum err_code code, const char *fmt,
               ...)
{
    va_list args;
    va_start(args, fmt);
    err_vset_at(err, file, line, code, fmt, args);
    va_end(args);
    return (int)code;
}

int err_detail(struct err *err, const char *fmt, ...)
{
    if (!err)
        return ERR_INTERNAL_ERROR;
    va_list args;
    va_start(args, fmt);
    err_text_vformat(err, ERR_FIELD_DETAIL, fmt, args);
    va_end(args);
    return err->code;
}

int err_hint(struct err *err, const char *fmt, ...)
{
    if (!err)
        return ERR_INTERNAL_ERROR;
    va_list args;
    va_start(args, fmt);
    err_text_vformat(err, ERR_FIELD_HINT, fmt, args);
    va_end(args);
    return err->code;
}

int err_position(struct err *err, int32_t position)
{
    if (!err)
        return ERR_INTERNAL_ERROR;
    if (err->position == 0)
        err->position = position;
    return err->code;
}

enum { SPELLED = 1 << 30 }; /* sqlstate.h */

int sqlstate_code(const char *sqlstate)
{
    int code = err_code_of_sqlstate(sqlstate);
    if (strcmp(sqlstates[code], sqlstate) == 0)
        return code;
    code = SPELLED;
    for (int i = 0; i < 5; i++)
        code |= ((sqlstate[i] - '0') & 63) << 6 * i;
    return code;
}

const char *err_sqlstate(int code)
{
    static _Thread_local char spelled[6];
    for (int i = 0; code >= SPELLED && i < 5; i++)
        spelled[i] = (char)('0' + (code >> 6 * i & 63));
    if (code >= SPELLED)
        return spelled;
    if (code < 0 || code >= ERR_COUNT)
        return "XX000";
    return sqlstates[code];
}

int err_code_of_sqlstate(const char *sqlstate)
{
    for (int code = 0; code < ERR_COUNT; code++)
        if (strcmp(sqlstates[code], sqlstate) == 0)
            return code;
    return ERR_INTERNAL_ERROR;
}

bool bug_report(struct err *err, const char *file, int line, const char *what)
{
    atomic_fetch_add_explicit(&bugs, 1, memory_order_relaxed);
    err_set_at(err, file, line, ERR_INTERNAL_ERROR, "internal error: %s (%s:%d)", what, file, line);
    err_hint(err, "This is a bug in Cairn: please report the statement and this message.");
    return true;
}

uint64_t bug_count(void)
{
    return atomic_load_explicit(&bugs, memory_order_relaxed);
}

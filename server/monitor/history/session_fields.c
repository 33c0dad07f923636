#include "server/monitor/history/session_fields.h"

#include <stdlib.h>

#include "parser/normalize.h"

const char *session_fields_redact(struct arena *arena, const char *text, size_t len)
{
    /* Whether \' ends a string depends on a setting that is not known here, so the text ends. */
    size_t end = 0;
    while (end < len && (text[end] != '\\' || end + 1 == len || text[end + 1] != '\''))
        end++;
    struct buf shown = {0};
    normalize_statement(text, end, NORMALIZE_COMPACT, JOURNAL_TEXT_BYTES_MAX, &shown);
    const char *copy = arena_printf(arena, "%s%s", buf_text(&shown), end < len ? "..." : "");
    buf_done(&shown);
    return copy;
}

const char *session_fields_query(struct arena *arena, const struct session_info *info)
{
    /* After a misplaced quote, the contents of a string look like names. */
    return info->is_well_formed ? session_fields_redact(arena, info->query, strlen(info->query))
                                : "";
}

void session_fields_put(struct buf *fields, enum journal_field first, struct arena *arena,
                        const struct session_info *info)
{
    journal_put_number(fields, first + FIELD_pid, info->pid);
    journal_put_text(fields, first + FIELD_usename, info->role);
    journal_put_text(fields, first + FIELD_application_name, info->application_name);
    journal_put_text(fields, first + FIELD_query, session_fields_query(arena, info));
    if (first == FIELD_pid)
        return;
    journal_put_text(fields, first + FIELD_state, info->state);
    if (info->transaction_us)
        journal_put_number(fields, first + FIELD_xact_start, info->transaction_us - SQL_EPOCH_US);
}

static int compare_pid(const void *pid, const void *info)
{
    uint32_t a = *(const uint32_t *)pid, b = ((const struct session_info *)info)->pid;
    return (a > b) - (a < b);
}

const struct session_info *session_fields_find(struct arena *arena,
                                               const struct session_info *infos, uint32_t count,
                                               uint32_t pid)
{
    const struct session_info *found =
        count ? bsearch(&pid, infos, count, sizeof *infos, compare_pid) : NULL;
    return found ? found : arena_memdup(arena, &(struct session_info){.pid = pid}, sizeof *found);
}

/* backup_text.h: moments, sizes and progress, as people type and read them. */
#ifndef CAIRN_CLIENT_BACKUP_TEXT_H
#define CAIRN_CLIENT_BACKUP_TEXT_H

#include "base/err.h"
#include "base/runtime/hlc.h"

/* Returned by value: good until the end of the expression. */
struct backup_text {
    char s[48];
};

struct backup_text backup_text_moment(hlc_time ts); /* 2026-12-19 19:30:04.000000+00 */
struct backup_text backup_text_size(uint64_t bytes);
/* The last timestamp of the microsecond named, as PostgreSQL or RFC 3339 write it, with its zone.
 * 0: it is none. */
hlc_time backup_text_parse_moment(const char *text);
/* A JSON string to the standard output. */
void backup_text_print_json(const char *text);

/* To the standard error: one line again and again at a terminal, else a line every ten seconds.
 * *shown_us is the caller's, 0 at first. */
void backup_progress(uint64_t *shown_us, const char *fmt, ...) PRINTF_LIKE(2, 3);
void backup_progress_clear(void);

#endif

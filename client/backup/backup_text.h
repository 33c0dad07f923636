/* backup_text.h: formats and parses timestamps, sizes and progress messages for users. */
#ifndef CAIRN_CLIENT_BACKUP_TEXT_H
#define CAIRN_CLIENT_BACKUP_TEXT_H

#include "base/err.h"
#include "base/runtime/hlc.h"

/* A string that is returned by value. A temporary result is valid until the end of the expression.
 */
struct backup_text {
    char s[48];
};

/* Formats a timestamp like "2026-12-19 19:30:04.000000+00". */
struct backup_text backup_text_timestamp(hlc_time ts);
struct backup_text backup_text_size(uint64_t bytes);
/* Parses a time with a time zone in PostgreSQL's or RFC 3339 format. Returns the last HLC timestamp
 * within that microsecond, or 0 if the text is invalid. */
hlc_time backup_text_parse_timestamp(const char *text);
/* Prints to the standard output what json_printf would append. */
void print_json(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Prints a progress message to standard error. On a terminal it overwrites a single line, and
 * otherwise it prints a line every ten seconds. The caller keeps *shown_us between calls and
 * initializes it to 0. */
void backup_progress(uint64_t *shown_us, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* How much of a job is done, in any unit. A total of 0 means that it is unknown. */
struct backup_bar {
    uint64_t done, total;
    uint64_t shown_us;
};
/* Works like backup_progress, but on a terminal a bar precedes the message. */
void backup_progress_bar(struct backup_bar *bar, const char *fmt, ...) PRINTF_LIKE(2, 3);
void backup_progress_clear(void);

#endif

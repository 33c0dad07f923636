/* journal_log.h: a list of things that happened, in bounded space.
 *
 * An entry has a span of time and some fields of text. A field is named after the column that shows
 * it. The encoded form is the same on disk and between nodes:
 *
 *     entry   first_us, last_us - first_us, sampled_us (varints), fields (sized)
 *     field   enum journal_field (u8), text, 0 (u8)
 *
 * A reader skips the fields that it does not know.
 */
#ifndef CAIRN_SERVER_MONITOR_HISTORY_JOURNAL_LOG_H
#define CAIRN_SERVER_MONITOR_HISTORY_JOURNAL_LOG_H

#include "base/buf.h"
#include "base/hashmap.h"

enum journal_field {
#define JOURNAL_FIELD(column) FIELD_##column,
#include "server/monitor/history/journal_field.def"
#undef JOURNAL_FIELD
    JOURNAL_FIELD_COUNT
};

enum { JOURNAL_TEXT_BYTES_MAX = 1000 };

struct journal_entry {
    uint64_t first_us, last_us; /* On the wall clock. */
    uint64_t sampled_us;        /* The time that its samples stand for, or 0 for an event. */
    const uint8_t *fields;
    size_t len;
};

/* These two append a field, unless the value is NULL, empty or 0. A long text is cut. */
void journal_put_text(struct buf *fields, enum journal_field field, const char *text);
void journal_put_number(struct buf *fields, enum journal_field field, uint64_t number);
/* Sets the text of each field, or NULL if the entry lacks it. */
void journal_entry_read(const struct journal_entry *entry, const char *texts[JOURNAL_FIELD_COUNT]);
void journal_entry_put(struct buf *out, const struct journal_entry *entry);
/* Returns false at the end, and also sets in->bad if the bytes are invalid. */
bool journal_entry_take(struct buf_reader *in, struct journal_entry *out);

/* The owner sets the first three fields, and zeroes the rest. */
struct journal_log {
    size_t bytes_max;
    /* Entries with equal fields are merged if they are in one step, or are at most a gap apart.
     * Both are 0 for events. */
    uint64_t step_us, gap_us;
    size_t size_bytes;
    struct buf entries;    /* Pointers to the entries, in the order of their arrival. */
    struct hashmap latest; /* The newest entry for each value of the fields. */
};

static inline size_t journal_log_count(const struct journal_log *log)
{
    return log->entries.len / sizeof(struct journal_entry *);
}

static inline struct journal_entry *journal_log_at(const struct journal_log *log, size_t index)
{
    return ((struct journal_entry **)log->entries.data)[index];
}

/* Adds a copy of the entry. A log that is full first lengthens the steps of older entries, and then
 * drops the entries with the least sampled time for their age. For events, those are the oldest. */
void journal_log_add(struct journal_log *log, const struct journal_entry *entry);
void journal_log_done(struct journal_log *log);

#endif

#include "server/monitor/history/journal_log.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/utf8.h"

/* A lengthened step is at most this fraction of its age. */
enum { STEPS_PER_AGE = 16 };

void journal_put_text(struct buf *fields, enum journal_field field, const char *text)
{
    if (!text || !*text)
        return;
    size_t len = utf8_cut(text, strlen(text), JOURNAL_TEXT_BYTES_MAX);
    buf_put_u8(fields, (uint8_t)field);
    buf_put(fields, text, len);
    buf_put_text(fields, text[len] ? "..." : "");
    buf_put_u8(fields, 0);
}

void journal_put_number(struct buf *fields, enum journal_field field, uint64_t number)
{
    if (!number)
        return;
    buf_put_u8(fields, (uint8_t)field);
    buf_printf(fields, "%" PRId64, (int64_t)number);
    buf_put_u8(fields, 0);
}

void journal_entry_read(const struct journal_entry *entry, const char *texts[JOURNAL_FIELD_COUNT])
{
    for (int field = 0; field < JOURNAL_FIELD_COUNT; field++)
        texts[field] = NULL;
    for (size_t at = 0; at + 1 < entry->len;) {
        const char *text = (const char *)entry->fields + at + 1;
        if (entry->fields[at] < JOURNAL_FIELD_COUNT)
            texts[entry->fields[at]] = text;
        at += strlen(text) + 2;
    }
}

void journal_entry_put(struct buf *out, const struct journal_entry *entry)
{
    buf_put_varint(out, entry->first_us);
    buf_put_varint(out, entry->last_us - entry->first_us);
    buf_put_varint(out, entry->sampled_us);
    buf_put_sized(out, entry->fields, entry->len);
}

bool journal_entry_take(struct buf_reader *in, struct journal_entry *out)
{
    if (!buf_reader_left(in))
        return false;
    out->first_us = buf_take_varint(in);
    out->last_us = out->first_us + buf_take_varint(in);
    out->sampled_us = buf_take_varint(in);
    out->fields = buf_take_sized(in, &out->len);
    in->bad = in->bad || !out->len || out->fields[out->len - 1];
    return !in->bad;
}

/* ---- the log ---- */

static size_t size_of(const struct journal_entry *entry)
{
    return sizeof *entry + entry->len;
}

static void insert(struct journal_log *log, const struct journal_entry *entry, uint64_t step_us)
{
    struct journal_entry *old = hashmap_get(&log->latest, entry->fields, entry->len);
    if (old && entry->first_us >= old->last_us &&
        (step_us ? old->first_us / step_us == entry->last_us / step_us
                 : entry->first_us - old->last_us <= log->gap_us)) {
        old->last_us = entry->last_us;
        old->sampled_us += entry->sampled_us;
        return;
    }
    struct journal_entry *copy = mem_budget_alloc(BUDGET_HISTORY, size_of(entry));
    *copy = *entry;
    copy->fields = memcpy(copy + 1, entry->fields, entry->len);
    buf_put(&log->entries, (const void *)&copy, sizeof(struct journal_entry *));
    log->size_bytes += size_of(entry);
    if (entry->sampled_us)
        hashmap_put(&log->latest, copy->fields, copy->len, copy);
}

static double age_of(const struct journal_entry *entry, uint64_t now_us)
{
    return fabs((double)now_us - (double)entry->last_us);
}

/* Inserts the entries again, except for those whose length has been set to 0. */
static void rebuild(struct journal_log *log, uint64_t now_us)
{
    struct journal_log next = {
        .bytes_max = log->bytes_max, .step_us = log->step_us, .gap_us = log->gap_us};
    for (size_t i = 0; i < journal_log_count(log); i++) {
        const struct journal_entry *entry = journal_log_at(log, i);
        uint64_t step_us = log->step_us;
        while (step_us && 2 * STEPS_PER_AGE * (double)step_us <= age_of(entry, now_us))
            step_us *= 2;
        if (entry->len)
            insert(&next, entry, step_us);
    }
    journal_log_done(log);
    *log = next;
}

struct ranked {
    double worth;
    size_t index;
};

static int compare_ranks(const void *left, const void *right)
{
    const struct ranked *a = left, *b = right;
    if (a->worth != b->worth)
        return a->worth < b->worth ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

/* An hour is added to each age, so that a flood of brief waits does not displace a long one. */
static void drop_entries(struct journal_log *log, uint64_t now_us, size_t bytes_max)
{
    size_t count = journal_log_count(log);
    struct ranked *ranks = mem_zalloc(count, sizeof *ranks);
    for (size_t i = 0; i < count; i++) {
        const struct journal_entry *entry = journal_log_at(log, i);
        ranks[i] = (struct ranked){(double)entry->sampled_us / (age_of(entry, now_us) + 3600e6), i};
    }
    qsort(ranks, count, sizeof *ranks, compare_ranks);
    for (size_t i = 0; i < count && log->size_bytes > bytes_max; i++) {
        struct journal_entry *entry = journal_log_at(log, ranks[i].index);
        log->size_bytes -= size_of(entry);
        entry->len = 0;
    }
    free(ranks);
    rebuild(log, now_us);
}

void journal_log_add(struct journal_log *log, const struct journal_entry *entry)
{
    size_t goal_bytes = log->bytes_max - log->bytes_max / 8;
    insert(log, entry, log->step_us);
    if (log->size_bytes <= log->bytes_max)
        return;
    if (log->step_us)
        rebuild(log, entry->last_us);
    if (log->size_bytes > goal_bytes)
        drop_entries(log, entry->last_us, goal_bytes);
}

void journal_log_done(struct journal_log *log)
{
    for (size_t i = 0; i < journal_log_count(log); i++)
        mem_budget_free(BUDGET_HISTORY, journal_log_at(log, i));
    buf_done(&log->entries);
    hashmap_done(&log->latest);
}

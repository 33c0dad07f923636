/* entry_sorter.h: an external sort for the entries of one new index, or the rows of one new table.
 *
 * Entries are encoded once. They are sorted in runs of index_build_run_bytes, which go to one
 * temporary file and are merged on the way out. The output takes the tablets in sets of
 * ENTRY_LANES, and is in key order within a set. Each tablet therefore receives ascending keys,
 * which need no compaction, and a few tablets can be written in parallel with large memtables.
 */
#ifndef CAIRN_SERVER_SCHEMA_ROWS_ENTRY_SORTER_H
#define CAIRN_SERVER_SCHEMA_ROWS_ENTRY_SORTER_H

#include "server/session/session.h"
#include "storage/kv_entries.h"

enum { ENTRY_LANES = 4 };

/* The next sorted entries of one tablet. */
struct entry_lane {
    struct kv_entries entries;
    struct buf tags;    /* The tag of each entry (sized), if the entries have tags. */
    struct buf results; /* A byte for each entry, for the use of the caller. */
};

struct entry_batch {
    struct entry_lane lanes[ENTRY_LANES]; /* Some may be empty. */
    uint32_t count;                       /* The number of entries, which is 0 at the end. */
    struct buf position;                  /* Where the next batch begins. It may be stored. */
};

/* `share` is the number of sorters that the session fills at the same time. `schema` must outlive
 * the sorter. */
struct entry_sorter *entry_sorter_create(struct session *s, const struct kv_schema *schema,
                                         uint32_t share);
/* Frees the sorter, which may be NULL, and removes its file. */
void entry_sorter_destroy(struct task *task, struct entry_sorter *sorter);
/* Makes entry_sorter_add ignore the entries that precede the `position` of an entry_batch. */
void entry_sorter_skip(struct entry_sorter *sorter, const struct buf *position);
/* Adds the rows of `write` whose keys are not empty. `tags` has a byte string for each row, or is
 * NULL in all calls. */
int entry_sorter_add(struct task *task, struct entry_sorter *sorter, const struct kv_write *write,
                     const struct bytes_view *tags, struct err *err) MUST_CHECK;
/* Returns the number of entries that have been added and not yet read. */
uint64_t entry_sorter_count(const struct entry_sorter *sorter);
/* Ends the input and sets *out to the next entry, which is valid until the next call. At the end,
 * out->key is NULL, and the sorter can be filled again. */
int entry_sorter_next(struct task *task, struct entry_sorter *sorter, struct kv_entry *out,
                      struct err *err) MUST_CHECK;
/* Acts as entry_sorter_next for as many entries as fill one lane to `lane_bytes`. The batch belongs
 * to the sorter. */
int entry_sorter_read(struct task *task, struct entry_sorter *sorter, size_t lane_bytes,
                      struct entry_batch **out, struct err *err) MUST_CHECK;

#endif

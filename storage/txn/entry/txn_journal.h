/* txn_journal.h: the formats of the change journal, and its part of applying entries (journal.md).
 *
 *     change set := scope (u32), length of all records (u64), chunks (sized), tail
 *     chunks     := nothing, or the writer's 'W' key followed by chunk x n
 *     chunk      := segment, number, length in use (u32 each)
 *
 * The two highest bits of the length are an enum txn_audience.
 * The records are the used parts of the chunks followed by the tail. Each has a length (u32).
 * A COMMIT or PREPARE with the flag TXN_CHANGE_SET has the change set as its last item.
 *
 * TXN_CHUNK stores the bytes after the header as chunk number `epoch`, and answers with the segment
 * in `first`. TXN_TRIM has the floor in `ts`, and the pins to remove as the keys of its items.
 * TXN_ENLIST adds the group `epoch` to the system group's list (J13). The first such entry also
 * fixes the base, which it has in `session`. Until then, there is no list, and all groups count.
 * Without a group, the entry is about a ledger (txn_ledger.h).
 *
 *     list := base, up to which all groups are enlisted, and then further group x n (u32 each)
 *
 * State store:
 *
 *     'Z'                          struct txn_journal (u64 each), without its last two members
 *                                  while own_count is 0
 *     'ZG'                         the list
 *     'ZL', 'ZO'                   ledgers (txn_ledger.h)
 *     'X' + segment                struct txn_segment without its number (u64 each)
 *     'W' + transaction + segment  a pin, without a value
 *
 * A segment is a tablet. Its rows are named 'S' + the key of a position for a change set, and the
 * writer's 'W' key + the number for a chunk.
 */
#ifndef CAIRN_STORAGE_TXN_TXN_JOURNAL_H
#define CAIRN_STORAGE_TXN_TXN_JOURNAL_H

#include "storage/kv_journal.h"
#include "storage/tablet/group.h"
#include "storage/txn/entry/txn_command.h"

enum { TXN_CHUNK_REF_BYTES = 12, TXN_CHANGE_SET_HEAD_BYTES = 12 };
/* The column IDs of a segment. The ordinal is the group's count of change sets with this one. */
enum { SEGMENT_NAME = 1, SEGMENT_ORDINAL, SEGMENT_SIZE, SEGMENT_DATA };

/* The first byte of a TXN_OP_JOURNAL request. Its response has this head, and then the rest:
 *
 *     head := closed timestamp, newest commit (u64 each), number of groups (u32)
 *
 * Except for JOURNAL_READ, the newest commit is that of a shared change set. If the system group
 * lists ledgers that concern the request, the number of groups has the flag JOURNAL_HAS_LEDGERS,
 * and they precede the rest (sized). These are the ledgers of scope 0 and of the request's scope,
 * or all for JOURNAL_LAST_COMMIT.
 */
enum txn_journal_request {
    /* key, scope, byte limit (u32 each). Response: whether the page is cut short (u8), then key and
     * change set (sized) x n. A change set of another scope has no chunks and no tail. */
    JOURNAL_READ = 1,
    JOURNAL_CHUNK, /* segment (u32), the row's name. Response: the bytes. */
    /* timestamp (u64), scope (u32, or nothing for 0). Response: the size and count up to there (u64
     * each), if it is closed. */
    JOURNAL_TOTAL,
    JOURNAL_TRIM, /* floor (u64). Response: the bytes in all segments (u64). */
    /* A physical table, or 0 (u64). Response: a timestamp at or above all commits (u64), whether a
     * change set is being committed (u8) and the table's last write (u64). The group's own ledgers
     * follow. */
    JOURNAL_LAST_COMMIT,

    /* group (u64). Response: a timestamp above all that were closed without that group (u64). */
    JOURNAL_ENLIST,
    /* timestamp (u64). Response: the same, if all commits that begin later will be above it. */
    JOURNAL_PASS,

    /* These need JOURNAL_DATABASE_LEVEL. Each has a ledger (txn_ledger.h). */

    /* To the system group. Response: the open version that is listed, and a timestamp above all
     * that were closed without it (u64 each). */
    JOURNAL_OPEN,
    /* To the ledger's group. Response: the ledger, if it is closed and has its final totals. */
    JOURNAL_CLOSE,
    JOURNAL_RETIRE, /* To the system group, with that response. */

    /* With this flag on a request, the list follows the head (sized; empty if there is none). */
    JOURNAL_WITH_LIST = 0x80,
};

enum { JOURNAL_HEAD_BYTES = 20 };
#define JOURNAL_HAS_LEDGERS (UINT32_C(1) << 31)

/* The scopes for which a change set occupies LSNs (J6). All but the first need
 * JOURNAL_DATABASE_LEVEL, and the last two have no records. */
enum txn_audience { AUDIENCE_ALL, AUDIENCE_OWN, AUDIENCE_OTHERS, AUDIENCE_OWN_GAP };
enum { TXN_AUDIENCE_SHIFT = 62 };

struct txn_journal {
    uint64_t size, count; /* Of the shared change sets, which are those that count for scope 0. */
    hlc_time newest_ts, floor;
    uint64_t last_segment;
    uint64_t own_count; /* The number of all other change sets. */
    hlc_time shared_ts; /* The commit of the newest shared one. */
};

struct txn_segment {
    uint32_t number;
    hlc_time start_ts;  /* It has the change sets from here to the start of the next segment. */
    hlc_time needed_ts; /* The last commit with a change set or a chunk in it. */
    uint64_t bytes;
};

struct txn_change_set {
    uint32_t scope;
    enum txn_audience audience;
    uint64_t size; /* The number of LSNs that it occupies. */
    const uint8_t *writer;
    struct buf_reader chunks, tail;
};

bool txn_change_set_decode(const uint8_t *bytes, size_t len, struct txn_change_set *out);
bool txn_change_set_counts_for(const struct txn_change_set *set, uint32_t scope);
bool txn_change_set_has_records_for(const struct txn_change_set *set, uint32_t scope);
/* Returns the scope of the ledger that must be open when its commit begins (J14). */
uint32_t txn_change_set_ledger(const struct txn_change_set *set);
/* Makes the key of the position after all commits at `ts`. */
void txn_journal_key_after(uint8_t *key, hlc_time ts);

struct txn_journal txn_journal_get(const struct group *group);
/* Returns the system group's list, which is empty if there is none. */
struct buf_reader txn_journal_get_list(const struct group *group);
/* Returns whether there is a list, and it covers the group. */
bool txn_journal_is_enlisted(struct buf_reader list, uint32_t id);
/* Finds the segment with the lowest number above segment->number. */
bool txn_segment_next(const struct group *group, struct txn_segment *segment);
/* Finds the segment for change sets at `ts`. Its number is 0 if all segments start later. */
struct txn_segment txn_segment_at(const struct group *group, hlc_time ts);
bool txn_segment_is_needed(const struct group *group, const struct txn_segment *segment,
                           hlc_time floor);
storage_id txn_segment_storage(const struct group *group, uint32_t number);
/* Appends the tablet key for the name of a row. */
void txn_segment_key(struct buf *out, const void *name, size_t len);

/* Files a change set. item->storage is the size at which a segment is full. For a TXN_CHUNK, that
 * size is command->session. */
void txn_journal_file(struct group_apply *apply, const struct kv_txn_id *txn,
                      const struct txn_item *item, hlc_time ts);
/* Applies TXN_CHUNK, TXN_TRIM or TXN_ENLIST. */
void txn_journal_apply(struct group_apply *apply, const struct txn_command *command,
                       struct txn_answer *answer);

#endif

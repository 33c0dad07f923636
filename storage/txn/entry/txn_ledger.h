/* txn_ledger.h: the ledgers of the change journal (journal.md, J14 and J15).
 *
 * A ledger accounts for the change sets of one group that count for one scope only. The ledger of
 * scope 0 stands for the shared ones, which count for all scopes. A group stores its own ledgers,
 * and the system group lists those of all groups. Both need JOURNAL_DATABASE_LEVEL.
 *
 *     ledger := 0 u32 scope, 4 u32 group, 8 u64 version, 16 u64 size, 24 u64 count,
 *               32 u64 newest commit
 *
 * A TXN_ENLIST entry with the `epoch` 0 has an enum txn_ledger_place in `session`, and a ledger
 * after its header. It has no effect unless it raises the version.
 *
 * State store:
 *
 *     'ZO' + scope + group    an own ledger, whose group is 0
 *     'ZL' + scope + group    a listed ledger, whose totals are valid while it is closed
 */
#ifndef CAIRN_STORAGE_TXN_ENTRY_TXN_LEDGER_H
#define CAIRN_STORAGE_TXN_ENTRY_TXN_LEDGER_H

#include "storage/tablet/group.h"
#include "storage/txn/entry/txn_command.h"

enum txn_ledger_place { LEDGER_OWN = 'O', LEDGER_LISTED = 'L' };

struct txn_ledger {
    uint32_t scope, group;
    uint64_t version;     /* It only rises, and is odd while the ledger is open. */
    uint64_t size, count; /* What the scope adds to the group's shared totals, modulo 2^64. */
    hlc_time newest_ts;
};

static inline bool txn_ledger_is_open(const struct txn_ledger *ledger)
{
    return ledger->version % 2;
}

/* Returns the state of a ledger that was never stored. Only that of scope 0 is open. */
static inline struct txn_ledger txn_ledger_initial(uint32_t scope, uint32_t group)
{
    return (struct txn_ledger){.scope = scope, .group = group, .version = scope == 0};
}

void txn_ledger_encode(const struct txn_ledger *ledger, struct buf *out);
/* Decodes the next ledger. Returns false if it is missing or malformed. */
bool txn_ledger_take(struct buf_reader *in, struct txn_ledger *out);

struct txn_ledger txn_ledger_get_own(const struct group *group, uint32_t scope);
struct txn_ledger txn_ledger_get_listed(const struct group *system, uint32_t scope, uint32_t group);
bool txn_ledger_has_own(const struct group *group);
/* Appends the stored ledgers of a scope, or all if `scope` is NULL, in the order of scopes. */
void txn_ledger_collect(const struct group *group, enum txn_ledger_place place,
                        const uint32_t *scope, struct buf *out);

void txn_ledger_put_own(struct group_apply *apply, const struct txn_ledger *ledger);
/* Makes the entry that raises the version of an own ledger, or replaces a listed one. */
void txn_ledger_make_command(enum txn_ledger_place place, const struct txn_ledger *ledger,
                             struct buf *out);
void txn_ledger_apply(struct group_apply *apply, const struct txn_command *command);

#endif

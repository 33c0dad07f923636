/* read_strategy.c: the rules that choose a statement's snapshot. The first that applies decides. */
#include "storage/txn/gateway/read_strategy.h"

/* Returns whether the statement can leave the request for its snapshot to its first scan. */
static bool first_scan_suffices(const struct kv_statement *statement,
                                const struct read_facts *facts)
{
    /* A snapshot can be made final only before the first row is read. */
    if (statement->needs_final)
        return false;

    /* Large tables have too many groups to ask, and a short statement rarely finds a row that was
     * committed while it ran. One that avoids lock waits expects such rows. */
    if (facts->has_moved)
        return statement->use != KV_SNAPSHOT_AT_START && statement->use != KV_SNAPSHOT_UNUSED &&
               !statement->avoids_lock_waits;

    /* A later scan in a group that was not asked would restart for every recent commit (R4). */
    return statement->use == KV_SNAPSHOT_FOR_ONE_SCAN ||
           (statement->use == KV_SNAPSHOT_FOR_SCANS && facts->group_count == 1);
}

/* Chooses among sources that all give a current snapshot, in the order of their cost. */
static enum read_strategy choose_cheapest(const struct kv_statement *statement,
                                          const struct read_facts *facts)
{
    if (!facts->is_remote)
        return facts->group_count ? READ_LEADERS : READ_NO_TABLES;

    if (facts->has_reference_leases && kv_statement_scans(statement))
        return READ_REFERENCE_LEASES;

    bool suits_follower =
        statement->allows_follower && facts->group_count == 1 && !facts->has_moved;
    if (suits_follower && facts->lease_ts)
        return READ_LEASE;
    if (suits_follower && facts->read_index_pays)
        return READ_INDEX;

    /* Without a request at its start, the statement meets a table lock only while it runs. */
    bool may_defer = facts->can_defer && statement->can_retry;
    if (may_defer && statement->use == KV_SNAPSHOT_UNUSED)
        return READ_WRITE_ONLY;
    if (may_defer && first_scan_suffices(statement, facts))
        return READ_FIRST_SCAN;

    return READ_LEADERS;
}

enum read_strategy read_strategy_choose(const struct kv_statement *statement,
                                        const struct read_facts *facts)
{
    /* Scans check the table locks too, so a query can save the round trip for that. */
    if (statement->shared) {
        bool saves_request = statement->is_read_only && facts->can_defer;
        return saves_request || statement->stale.is_found ? READ_SHARED : READ_SHARED_CHECKED;
    }

    if (statement->stale.is_found)
        return READ_STALE;
    if (facts->keeps_snapshot)
        return statement->reads_latest ? READ_LATEST : READ_TRANSACTION;
    if (statement->reads_other_tables)
        return READ_ALL_GROUPS;

    return choose_cheapest(statement, facts);
}

bool read_strategy_considers_follower(const struct kv_statement *statement,
                                      const struct read_facts *facts)
{
    struct read_facts with_lease = *facts;
    with_lease.lease_ts = HLC_MAX;
    return read_strategy_choose(statement, &with_lease) == READ_LEASE;
}

const char *read_strategy_name(enum read_strategy strategy)
{
    static const char *const names[] = {
        [READ_SHARED] = "shared",
        [READ_SHARED_CHECKED] = "shared",
        [READ_STALE] = "stale",
        [READ_TRANSACTION] = "transaction",
        [READ_LATEST] = "latest",
        [READ_ALL_GROUPS] = "all groups",
        [READ_NO_TABLES] = "no tables",
        [READ_LEADERS] = "leaders",
        [READ_REFERENCE_LEASES] = "reference leases",
        [READ_LEASE] = "read lease",
        [READ_INDEX] = "read index",
        [READ_FIRST_SCAN] = "first scan",
        [READ_WRITE_ONLY] = "write only",
    };
    return names[strategy];
}

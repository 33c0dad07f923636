/* kv_journal_groups.h: the groups of the change journal, and requests to them (journal.md, J13).
 *
 * A node remembers each group that the system group has listed, and those in which it may file
 * change sets. Both sets only grow. It does not remember ledgers (J14), which come with each of
 * the system group's responses.
 */
#ifndef CAIRN_STORAGE_TXN_GATEWAY_KV_JOURNAL_GROUPS_H
#define CAIRN_STORAGE_TXN_GATEWAY_KV_JOURNAL_GROUPS_H

#include "storage/txn/route/txn_route.h"

/* The caller zeroes it before its first request, and frees result.body after its last one. */
struct kv_journal_response {
    struct txn_result result;
    hlc_time closed_ts, newest_ts;
    uint32_t group_count;
    struct buf_reader ledgers; /* Those that the system group lists (txn_ledger.h). */
    struct buf_reader rest;
};

struct journal_group_set {
    uint8_t bits[(TXN_GROUP_ID_MAX / 8) + 1];
};

static inline bool journal_group_set_has(const struct journal_group_set *set, uint32_t group)
{
    return set->bits[group / 8] & (1U << (group % 8));
}

static inline void journal_group_set_put(struct journal_group_set *set, uint32_t group, bool is_in)
{
    if (is_in != journal_group_set_has(set, group))
        set->bits[group / 8] ^= (uint8_t)(1U << (group % 8));
}

/* Sends a request of txn_journal.h, and frees it. After a response of the system group, every group
 * with a change set up to its closed timestamp is listed, and is at most its group_count. */
int kv_journal_ask(struct task *task, struct kv *kv, uint32_t group, struct buf *take_request,
                   uint64_t deadline_ns, struct kv_journal_response *out,
                   struct err *err) MUST_CHECK;
/* Takes the next chunk off set->chunks, and fetches it. *piece points into the response. */
struct txn_change_set;
int kv_journal_ask_chunk(struct task *task, struct kv *kv, uint32_t group,
                         struct txn_change_set *set, struct kv_journal_response *out,
                         struct buf_reader *piece, struct err *err) MUST_CHECK;
/* Repeats a request with one argument and a scope until the response has more than its head. */
int kv_journal_await(struct task *task, struct kv *kv, uint32_t group, uint8_t request,
                     uint64_t argument, uint32_t scope, struct kv_journal_response *out,
                     struct err *err) MUST_CHECK;
/* Sets and returns data_corrupted (XX001). */
int kv_journal_fail_malformed(struct err *err);

bool kv_journal_is_listed(const struct kv *kv, uint32_t group);
/* Returns whether the group is outside the default tablespace. */
bool kv_journal_is_in_tablespace(const struct kv *kv, uint32_t group);
/* Finds the groups that can have change sets which count for `scope`, between the position `key`
 * and the closed timestamp of the system group's response. Returns the highest of them. */
uint32_t kv_journal_find_needed(const struct kv *kv, const struct kv_journal_response *system,
                                uint32_t scope, const uint8_t *key, struct journal_group_set *out);
/* Must succeed before this node files a shared change set in the group. Only the first call for a
 * group sends requests. It does nothing if `group` is 0. */
int kv_journal_enlist(struct task *task, struct kv *kv, uint32_t group, struct err *err) MUST_CHECK;

#endif

/* node_stats.h: what the steward asks the nodes about their groups and disks, and his advice to a
 * leader (STORE_METHOD_SURVEY).
 *
 *     question   u8 version | u32 group, 0: no advice | u32 heir | u16 lull ms | u8 anyway
 *     answer     u64 syncs of its log | u64 their nanoseconds, both since its start | u64 free
 *                for each group that it leads: u32 group | u64 bytes in files
 *     payload    to version 2: u64 table | u64 requests from other nodes since the last such
 *                question, for each tablet led there that had any
 *
 * Advice changes nothing that is stored, and may be lost, late or given twice.
 *
 * Fails: PROTOCOL_VIOLATION for anything else.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_NODE_STATS_H
#define CAIRN_STORAGE_PLACEMENT_NODE_STATS_H

#include "base/buf.h"
#include "storage/tablet/store.h"

enum { SURVEY_REQUESTS_LEVEL = 8 }; /* programs from this level on know version 2 */

struct rpc_out;

struct survey_advice {
    uint32_t group, heir;
    uint16_t lull_ms; /* new transactions may be kept waiting so long */
    bool anyway;      /* also if transactions lose their locks */
};

struct survey_answer {
    uint64_t syncs, sync_ns;
    uint64_t free_bytes;      /* of its disk; 0 where that is not known */
    struct buf_reader groups; /* for survey_next_group; borrowed from the message */
};

void survey_question_put(struct buf *out, const struct survey_advice *advice, bool with_requests);
/* Follows the advice, then answers. path: the store's. Any core. */
int survey_serve(struct task *task, struct store *store, const char *path, const void *msg,
                 size_t len, struct rpc_out *answer, struct err *err) MUST_CHECK;
int survey_answer_take(const void *msg, size_t len, struct survey_answer *answer,
                       struct err *err) MUST_CHECK;
bool survey_next_group(struct survey_answer *answer, uint32_t *group, uint64_t *bytes);
bool survey_next_table(struct buf_reader *payload, uint64_t *table, uint64_t *requests);

#endif

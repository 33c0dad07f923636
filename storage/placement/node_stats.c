/* node_stats.c: encodes, serves and decodes node statistics requests. */
#include "storage/placement/node_stats.h"

#include "base/rpc/rpc.h"
#include "base/runtime/env.h"
#include "storage/kv_workload.h"
#include "storage/lsm/lsm.h"
#include "storage/tablet/store_requests.h"
#include "storage/wal/wal.h"

enum { GROUP_BYTES = 12 };

void node_stats_request_put(struct buf *out, const struct leadership_transfer *advice,
                            enum node_stats_version version, bool with_sent)
{
    buf_put_u8(out, (uint8_t)version);
    buf_put_le32(out, advice->group);
    buf_put_le32(out, advice->target);
    buf_put_le16(out, advice->lull_ms);
    buf_put_u8(out, advice->anyway);
    if (with_sent)
        buf_put_u8(out, 1);
}

static void put_sent_requests(struct store *store, struct buf *out)
{
    for (uint32_t group = 0; group <= store_group_count(store); group++) {
        uint64_t requests = store_take_request_count(store, group);
        if (group && !requests)
            continue;
        buf_put_le32(out, NODE_STATS_SENT + group);
        buf_put_le64(out, requests);
    }
}

int node_stats_serve(struct task *task, struct store *store, struct kv *kv, const char *path,
                     const void *msg, size_t len, struct rpc_out *answer, struct err *err)
{
    struct buf *out = &answer->msg;
    struct buf_reader in = buf_reader_of(msg, len);
    uint8_t version = buf_take_u8(&in);
    uint32_t advised = buf_take_le32(&in), target = buf_take_le32(&in);
    uint16_t lull_ms = buf_take_le16(&in);
    bool anyway = buf_take_u8(&in);
    bool with_sent = buf_reader_left(&in) && buf_take_u8(&in) == 1;
    struct wal_stats log;
    struct lsm_node_stats tablets;
    struct buf *requests = version >= NODE_STATS_REQUESTS ? &answer->payload : NULL;
    if (in.bad || version < NODE_STATS_BASIC || version > NODE_STATS_WORKLOAD)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed node statistics request");
    if (advised)
        store_give_lead(task, store, advised, target, lull_ms, anyway);
    if (version == NODE_STATS_WORKLOAD) {
        size_t begun = buf_begin_sized(requests);
        kv_workload_report(task, kv, requests);
        buf_end_sized(requests, begun);
    }
    uint64_t free_bytes, total_bytes;
    struct err ignored;
    if (fs_free_space(task, path, &free_bytes, &total_bytes, &ignored))
        free_bytes = 0;
    store_stats_get(store, &log, &tablets);
    buf_put_le64(out, log.syncs);
    buf_put_le64(out, log.sync_ns_sum);
    buf_put_le64(out, free_bytes);
    store_weigh_led(task, store, out, requests);
    if (with_sent)
        put_sent_requests(store, out);
    return 0;
}

int node_stats_answer_take(const void *msg, size_t len, struct node_stats_answer *answer,
                           struct err *err)
{
    answer->groups = buf_reader_of(msg, len);
    answer->syncs = buf_take_le64(&answer->groups);
    answer->sync_ns = buf_take_le64(&answer->groups);
    answer->free_bytes = buf_take_le64(&answer->groups);
    if (answer->groups.bad || buf_reader_left(&answer->groups) % GROUP_BYTES)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "malformed node statistics response");
    return 0;
}

bool node_stats_next_group(struct node_stats_answer *answer, uint32_t *group, uint64_t *bytes)
{
    *group = buf_take_le32(&answer->groups);
    *bytes = buf_take_le64(&answer->groups);
    return !answer->groups.bad;
}

bool node_stats_next_table(struct buf_reader *payload, uint64_t *table, uint64_t *requests)
{
    *table = buf_take_le64(payload);
    *requests = buf_take_le64(payload);
    return !payload->bad;
}

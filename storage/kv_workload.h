/* kv_workload.h: reports how much CPU time a node uses, and a sample of its transactions.
 *
 * A transaction is sampled on the node that runs it, so the sample does not depend on where its
 * data is led. The sample says which tables and keys the transaction has used. A node samples
 * about KV_SAMPLES_PER_REPORT transactions between two reports, and none unless reports are
 * requested.
 *
 *     report := u64 monotonic ns | u64 CPU ns | u32 capacity in millicores | u16 n | core x n
 *     core   := u64 CPU ns | u32 transactions | u32 sampled transactions | u32 size | sample ...
 *     sample := u8 n | access x n
 *     access := u64 table | u16 group | u16 bucket | u16 requests | u8 flags
 *
 * The format is little-endian. The CPU times count from the start of
 * the node, and exclude idle polling. The rest covers the time since the previous report. Only the
 * cores that run sessions and groups are listed.
 */
#ifndef CAIRN_STORAGE_KV_WORKLOAD_H
#define CAIRN_STORAGE_KV_WORKLOAD_H

#include <stdint.h>

struct buf;
struct kv;
struct task;

enum { KV_SAMPLES_PER_REPORT = 64, KV_ACCESSES_MAX = 32 };

enum kv_access_flags {
    KV_ACCESS_WRITES = 1,
    KV_ACCESS_INDEX = 2,    /* The bucket is that of the first column of a secondary index. */
    KV_ACCESS_SCATTERS = 4, /* The scan does not fix the first key column, so it has no bucket. */
};

/* The requests of one transaction for the rows of one table that begin with the same key. */
struct kv_access {
    uint64_t table; /* The ID of the physical table. */
    uint16_t group;
    uint16_t bucket; /* See base/encoding/key_bucket.h. */
    uint16_t requests;
    uint8_t flags;
};

/* Appends a report, and starts the sample for the next one. It may be called on any core. */
void kv_workload_report(struct task *task, struct kv *kv, struct buf *out);

#endif

/* kv_sampler.c: samples transactions and writes the report of kv_workload.h. */
#include "storage/txn/gateway/kv_sampler.h"

#include "base/os/cpu_clock.h"
#include "base/os/process_clock.h"
#include "storage/kv_temp.h"
#include "storage/kv_workload.h"

enum {
    SAMPLES_PER_CORE_MIN = 4,
    KEYS_PER_CALL_MAX = 8, /* The further keys of a batch cost little, and are not counted. */
    ACCESSES_PER_TABLE_MAX = 4,
};

struct kv_txn_sample {
    uint32_t count;
    struct kv_access accesses[KV_ACCESSES_MAX];
};

void kv_sampler_begin(struct kv_txn *txn)
{
    struct kv_sampler *sampler = &txn->core->sampler;
    if (sampler->begun_count >= sampler->begun_max ||
        hash_u64(txn->id.number, 0) % sampler->interval)
        return;
    sampler->begun_count++;
    txn->sample = arena_new(&txn->arena, struct kv_txn_sample);
}

/* The requests for further keys of a table are added to the last key that has found room. */
static void add_access(struct kv_txn_sample *sample, const struct kv_access *access)
{
    struct kv_access *last = NULL;
    uint32_t count = 0;
    bool is_same = false;
    for (uint32_t i = 0; i < sample->count && !is_same; i++) {
        struct kv_access *other = &sample->accesses[i];
        if (other->table != access->table || other->flags != access->flags)
            continue;
        last = other;
        count++;
        is_same = other->bucket == access->bucket;
    }
    if (!is_same && count < ACCESSES_PER_TABLE_MAX && sample->count < KV_ACCESSES_MAX)
        sample->accesses[sample->count++] = *access;
    else if (last && last->requests < UINT16_MAX)
        last->requests++;
}

static void note_span(struct kv_txn *txn, const struct kv_schema *schema,
                      const struct kv_span *span, uint8_t flags)
{
    /* With one shard for each bucket, the shard of a span is its bucket. */
    struct kv_schema by_bucket = *schema;
    by_bucket.n_shards = KEY_BUCKETS;
    by_bucket.n_hash_parts = 1;
    by_bucket.hash_method = KEY_HASH_VALUE;
    span = span && span->start_len ? span : NULL;
    int bucket = span ? kv_schema_shard_of_span(&by_bucket, span) : -1;
    int shard = span ? kv_schema_shard_of_span(schema, span) : -1;
    if (shard < 0)
        shard = (int)(hash_u64(txn->id.number, 1) % schema->n_shards);
    flags |= schema->id != schema->home ? KV_ACCESS_INDEX : 0;
    flags |= bucket < 0 ? KV_ACCESS_SCATTERS : 0;
    uint32_t group = kv_range_group_of(txn->kv, schema, (uint16_t)shard, span ? span->start : NULL,
                                       span ? span->start_len : 0);
    add_access(txn->sample, &(struct kv_access){.table = schema->home,
                                                .group = (uint16_t)group,
                                                .bucket = bucket < 0 ? 0 : (uint16_t)bucket,
                                                .requests = 1,
                                                .flags = flags});
}

static bool is_user_data(const struct kv_schema *schema)
{
    return schema->home >= PLACE_SYSTEM_STORAGES && !kv_is_temp(schema->id);
}

void kv_sampler_note_scan(struct kv_txn *txn, const struct kv_scan_spec *spec)
{
    if (!is_user_data(spec->schema))
        return;
    if (!spec->n_spans)
        note_span(txn, spec->schema, NULL, 0);
    for (uint32_t i = 0; i < spec->n_spans && i < KEYS_PER_CALL_MAX; i++)
        note_span(txn, spec->schema, &spec->spans[i], 0);
}

/* Index entries travel with their rows, so they are not counted. The exception is a new entry of a
 * unique index, which may belong to another shard (resharding.md, H2). */
void kv_sampler_note_write(struct kv_txn *txn, const struct kv_write *write)
{
    if (!is_user_data(write->schema) ||
        (write->schema->id != write->schema->home && write->op != KV_INSERT))
        return;
    for (uint32_t i = 0; i < write->n_rows && i < KEYS_PER_CALL_MAX; i++) {
        struct kv_span key = {.start = view_data(&write->keys[i]),
                              .start_len = (uint32_t)write->keys[i].len,
                              .point = true};
        note_span(txn, write->schema, &key, KV_ACCESS_WRITES);
    }
}

void kv_sampler_end(struct kv_txn *txn)
{
    const struct kv_txn_sample *sample = txn->sample;
    struct buf *out = &txn->core->sampler.ended;
    if (!sample->count)
        return;
    buf_put_u8(out, (uint8_t)sample->count);
    for (const struct kv_access *a = sample->accesses; a < sample->accesses + sample->count; a++) {
        buf_put_le64(out, a->table);
        buf_put_le16(out, a->group);
        buf_put_le16(out, a->bucket);
        buf_put_le16(out, a->requests);
        buf_put_u8(out, a->flags);
    }
}

/* ---- the report ---- */

struct report {
    struct kv *kv;
    struct buf cores;
    uint64_t polled_ns;
};

static void report_core(struct task *task, void *arg)
{
    struct report *report = arg;
    struct kv_core *core = kv_core_of(report->kv, task);
    struct kv_sampler *sampler = &core->sampler;
    uint64_t count = core->txn_next - sampler->counted_until;
    uint64_t cpu_ns = env_thread_cpu_ns(task->env);
    uint64_t polled_ns = core->core->stats.polled_ns;
    report->polled_ns += polled_ns;
    buf_put_le64(&report->cores, cpu_ns > polled_ns ? cpu_ns - polled_ns : 0);
    buf_put_le32(&report->cores, (uint32_t)count);
    buf_put_le32(&report->cores, sampler->begun_count);
    buf_put_le32(&report->cores, (uint32_t)sampler->ended.len);
    buf_put(&report->cores, sampler->ended.data, sampler->ended.len);
    buf_done(&sampler->ended);

    uint32_t wanted = KV_SAMPLES_PER_REPORT / report->kv->runtime->serving_count;
    wanted = wanted > SAMPLES_PER_CORE_MIN ? wanted : SAMPLES_PER_CORE_MIN;
    *sampler = (struct kv_sampler){
        .counted_until = core->txn_next, .interval = 1 + count / wanted, .begun_max = 2 * wanted};
}

void kv_workload_report(struct task *task, struct kv *kv, struct buf *out)
{
    struct report report = {.kv = kv};
    uint32_t core_count = kv->runtime->serving_count;
    for (uint32_t i = 0; i < core_count; i++)
        core_call(task, kv->runtime->cores[i], TASK_TXN, report_core, &report);
    uint64_t cpu_ns = env_process_cpu_ns(kv->env);
    buf_put_le64(out, env_mono_ns(kv->env));
    buf_put_le64(out, cpu_ns > report.polled_ns ? cpu_ns - report.polled_ns : 0);
    buf_put_le32(out, env_process_millicores(kv->env));
    buf_put_le16(out, (uint16_t)core_count);
    buf_put(out, report.cores.data, report.cores.len);
    buf_done(&report.cores);
}

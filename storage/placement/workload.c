/* workload.c: decodes the nodes' reports, and keeps their averages and samples. */
#include "storage/placement/workload.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/encoding/key_bucket.h"
#include "base/mem.h"
#include "storage/tablet/place.h"

enum {
    SAMPLES_MAX = 16384, /* Beyond this many samples, the oldest rounds are dropped. */
};
/* A busy node stays busy until its pressure falls below this fraction of the limit. */
#define STILL_BUSY 0.9

static void discard_round(struct workload_round *round)
{
    arena_done(&round->arena);
    buf_done(&round->samples);
    *round = (struct workload_round){0};
}

void workload_restart(struct workload *w)
{
    for (uint32_t i = 0; i < WORKLOAD_ROUNDS; i++)
        discard_round(&w->rounds[i]);
    for (struct workload_node *n = w->nodes; n <= w->nodes + NODE_SET_MAX; n++)
        n->rate_count = n->rate_count ? 1 : 0;
    w->sampled_since = 0;
}

void workload_reset(struct workload *w)
{
    workload_restart(w);
    discard_round(&w->current);
    for (uint32_t node = 0; node <= NODE_SET_MAX; node++)
        free(w->nodes[node].cores);
    memset(w, 0, sizeof *w);
}

static bool take_sample(struct workload_round *round, struct workload_sample sample,
                        struct buf_reader *in)
{
    sample.access_count = buf_take_u8(in);
    if (!sample.access_count || sample.access_count > KV_ACCESSES_MAX)
        return false;
    if (!round->samples.len && !round->arena.chunks)
        arena_init(&round->arena, NULL);
    struct kv_access *accesses = arena_array(&round->arena, struct kv_access, sample.access_count);
    for (struct kv_access *a = accesses; a < accesses + sample.access_count; a++) {
        a->table = buf_take_le64(in);
        a->group = buf_take_le16(in);
        a->bucket = buf_take_le16(in);
        a->requests = buf_take_le16(in);
        a->flags = buf_take_u8(in);
        if (in->bad || a->bucket >= KEY_BUCKETS || !a->requests || !a->group ||
            a->group > 1 + PLACE_DATA_GROUPS_MAX)
            return false;
    }
    sample.accesses = accesses;
    buf_put(&round->samples, &sample, sizeof sample);
    return true;
}

static void note_cpu(struct workload_cpu *cpu, uint64_t total_ns, uint64_t elapsed_ns,
                     uint32_t rate_count)
{
    uint64_t used_ns = total_ns > cpu->total_ns ? total_ns - cpu->total_ns : 0;
    if (rate_count)
        cpu->rate += ((double)used_ns / (double)elapsed_ns - cpu->rate) / rate_count;
    cpu->total_ns = total_ns;
}

/* The first report of a node covers an unknown time, so it only sets the counters. */
static bool take_core(struct workload *w, uint32_t node, uint32_t core, uint64_t elapsed_ns,
                      struct buf_reader *in)
{
    struct workload_node *n = &w->nodes[node];
    uint64_t cpu_ns = buf_take_le64(in);
    uint32_t count = buf_take_le32(in);
    uint32_t sampled_count = buf_take_le32(in);
    uint32_t size = buf_take_le32(in);
    const uint8_t *bytes = buf_take(in, size);
    if (in->bad)
        return false;
    note_cpu(&n->cores[core], cpu_ns, elapsed_ns, n->rate_count);
    struct workload_sample sample = {.node = (uint16_t)node,
                                     .core = (uint16_t)core,
                                     .weight = sampled_count ? (double)count / sampled_count : 1};
    struct buf_reader samples = buf_reader_of(bytes, size);
    while (n->rate_count && buf_reader_left(&samples))
        if (!take_sample(&w->current, sample, &samples))
            return false;
    return true;
}

bool workload_add_report(struct workload *w, uint32_t node, struct buf_reader report)
{
    struct workload_node *n = &w->nodes[node];
    uint64_t now = buf_take_le64(&report);
    uint64_t cpu_ns = buf_take_le64(&report);
    uint32_t millicores = buf_take_le32(&report);
    uint32_t core_count = buf_take_le16(&report);
    if (report.bad || !millicores || !core_count || core_count > WORKLOAD_CORES_MAX)
        return false;
    if (core_count == n->core_count && now > n->reported_at) {
        n->rate_count += n->rate_count < WORKLOAD_SMOOTHING;
    } else {
        free(n->cores);
        *n = (struct workload_node){.core_count = core_count,
                                    .cores = mem_zalloc(core_count, sizeof *n->cores)};
    }
    uint64_t elapsed_ns = now - n->reported_at;
    n->reported_at = now;
    n->capacity = millicores / 1000.0;
    note_cpu(&n->process, cpu_ns, elapsed_ns, n->rate_count);
    for (uint32_t core = 0; core < core_count; core++)
        if (!take_core(w, node, core, elapsed_ns, &report))
            return false;
    return true;
}

const struct workload_sample *workload_samples(const struct workload_round *round, size_t *count)
{
    *count = round->samples.len / sizeof(struct workload_sample);
    return (const struct workload_sample *)round->samples.data;
}

double workload_pressure(const struct workload_node *node)
{
    double pressure = node->rate_count ? node->process.rate / node->capacity : 0;
    for (uint32_t core = 0; core < node->core_count; core++)
        pressure = fmax(pressure, node->cores[core].rate);
    return pressure;
}

void workload_end_round(struct workload *w, double busy_share, mono_ns now)
{
    discard_round(&w->rounds[WORKLOAD_ROUNDS - 1]);
    for (struct workload_round *round = w->rounds; round < w->rounds + WORKLOAD_ROUNDS; round++) {
        struct workload_sample *samples = (struct workload_sample *)round->samples.data;
        for (size_t i = 0; i < round->samples.len / sizeof *samples; i++)
            samples[i].weight -= samples[i].weight / WORKLOAD_SMOOTHING;
    }
    memmove(w->rounds + 1, w->rounds, (WORKLOAD_ROUNDS - 1) * sizeof *w->rounds);
    w->rounds[0] = w->current;
    w->current = (struct workload_round){0};
    w->sampled_since = w->sampled_since ? w->sampled_since : now;
    size_t kept = 0;
    for (uint32_t i = 0; i < WORKLOAD_ROUNDS; i++) {
        if (kept >= SAMPLES_MAX)
            discard_round(&w->rounds[i]);
        kept += w->rounds[i].samples.len / sizeof(struct workload_sample);
    }
    for (struct workload_node *n = w->nodes; n <= w->nodes + NODE_SET_MAX; n++) {
        if (busy_share <= 0 || workload_pressure(n) < busy_share * (n->busy_since ? STILL_BUSY : 1))
            n->busy_since = 0;
        else if (!n->busy_since)
            n->busy_since = now;
    }
}

bool workload_has_one_key(const struct workload_sample *sample)
{
    for (uint32_t i = 0; i < sample->access_count; i++)
        if (sample->accesses[i].flags & KV_ACCESS_SCATTERS ||
            sample->accesses[i].bucket != sample->accesses[0].bucket)
            return false;
    return true;
}

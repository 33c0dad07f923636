#include "base/runtime/hlc.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/env.h"

enum { SAMPLE_LIFE_US = 10 * 1000 * 1000 };

static int64_t skew_of(const struct hlc *hlc, uint64_t wall_us)
{
    return (int64_t)(wall_us - env_boot_ns(hlc->env) / 1000);
}

static bool is_step(const struct hlc *hlc, int64_t skew_us)
{
    return skew_us >
           atomic_load_explicit(&hlc->skew_us, memory_order_relaxed) + (int64_t)hlc->offset_max_us;
}

void hlc_init(struct hlc *hlc, struct env *env, uint64_t offset_max_us)
{
    memset(hlc, 0, sizeof *hlc);
    hlc->env = env;
    hlc->offset_max_us = offset_max_us;
    hlc->skew_us = skew_of(hlc, env_wall_us(env));
    hlc->peers = mem_zalloc(HLC_PEER_MAX, sizeof *hlc->peers);
}

void hlc_done(struct hlc *hlc)
{
    free(hlc->peers);
    hlc->peers = NULL;
}

uint64_t hlc_wall_us(const struct hlc *hlc)
{
    uint64_t wall = env_wall_us(hlc->env);
    int64_t skew = skew_of(hlc, wall);
    if (!is_step(hlc, skew))
        return wall;
    return wall - (uint64_t)(skew - atomic_load_explicit(&hlc->skew_us, memory_order_relaxed));
}

hlc_time hlc_now(struct hlc *hlc)
{
    hlc_time wall = hlc_make(hlc_wall_us(hlc), 0);
    uint64_t last = atomic_load_explicit(&hlc->last, memory_order_relaxed);
    hlc_time next;
    do {
        next = wall > last ? wall : last + 1;
    } while (!atomic_compare_exchange_weak_explicit(&hlc->last, &last, next, memory_order_acq_rel,
                                                    memory_order_relaxed));
    return next;
}

hlc_time hlc_last(const struct hlc *hlc)
{
    return atomic_load_explicit(&hlc->last, memory_order_acquire);
}

void hlc_merge_trusted(struct hlc *hlc, hlc_time seen)
{
    uint64_t last = hlc_last(hlc);
    while (last < seen && !atomic_compare_exchange_weak_explicit(
                              &hlc->last, &last, seen, memory_order_acq_rel, memory_order_acquire))
        ;
}

enum hlc_result hlc_merge(struct hlc *hlc, hlc_time seen)
{
    hlc_time last = hlc_last(hlc);
    if (seen <= last)
        return HLC_OK;
    uint64_t wall = hlc_wall_us(hlc);
    uint64_t ours = hlc_micros(last) > wall ? hlc_micros(last) : wall;
    if (hlc_micros(seen) > ours + hlc->offset_max_us)
        return HLC_TOO_FAR_AHEAD;
    hlc_merge_trusted(hlc, seen);
    return HLC_OK;
}

enum hlc_result hlc_merge_heartbeat(struct hlc *hlc, hlc_time seen, uint64_t peer_wall_us)
{
    uint64_t wall = hlc_wall_us(hlc);
    uint64_t off = peer_wall_us > wall ? peer_wall_us - wall : wall - peer_wall_us;
    if (off > hlc->offset_max_us)
        return hlc_merge(hlc, seen);
    hlc_merge_trusted(hlc, seen);
    return HLC_OK;
}

/* ---- offsets ---- */

static struct hlc_peer *find_peer(const struct hlc *hlc, uint32_t node_id)
{
    for (uint32_t i = 0; i < hlc->peer_count; i++)
        if (hlc->peers[i].node_id == node_id)
            return &hlc->peers[i];
    return NULL;
}

/* The sample with the smallest error bound says most. */
static const struct hlc_sample *best_sample(const struct hlc_peer *peer)
{
    const struct hlc_sample *best = NULL;
    for (int i = 0; i < peer->sample_count; i++)
        if (!best || peer->samples[i].error_us < best->error_us)
            best = &peer->samples[i];
    return best;
}

/* Surely beyond the bound: even the most favourable reading of the sample is. */
static bool is_surely_off(const struct hlc_sample *s, uint64_t bound_us)
{
    uint64_t off = (uint64_t)(s->offset_us < 0 ? -s->offset_us : s->offset_us);
    return off > s->error_us && off - s->error_us > bound_us;
}

static bool is_surely_near(const struct hlc_sample *s, uint64_t bound_us)
{
    uint64_t off = (uint64_t)(s->offset_us < 0 ? -s->offset_us : s->offset_us);
    return off + s->error_us <= bound_us;
}

static void judge(struct hlc *hlc, uint64_t now_us)
{
    uint64_t bound = hlc->offset_max_us * 8 / 10;
    uint32_t fresh = 0, off = 0, near = 0;
    for (uint32_t i = 0; i < hlc->peer_count; i++) {
        const struct hlc_peer *peer = &hlc->peers[i];
        uint64_t age = now_us > peer->sampled_at_us ? now_us - peer->sampled_at_us : 0;
        if (!peer->sample_count || age > SAMPLE_LIFE_US)
            continue;
        fresh++;
        off += is_surely_off(best_sample(peer), bound);
        near += is_surely_near(best_sample(peer), hlc->offset_max_us);
    }
    bool fenced = fresh > 0 && off * 2 > fresh;
    atomic_store_explicit(&hlc->fenced, fenced, memory_order_release);
    if (hlc->stepped && near * 2 > fresh) {
        atomic_store_explicit(&hlc->skew_us, skew_of(hlc, now_us), memory_order_relaxed);
        hlc->stepped = false;
    }
}

/* Samples say how far the wall clock is off: after a step, and after it was taken back, those of
 * before say nothing, nor does a round trip it fell into. */
static void note_step(struct hlc *hlc, uint64_t now_us)
{
    int64_t skew = skew_of(hlc, now_us);
    bool stepped = is_step(hlc, skew);
    bool back = skew + (int64_t)hlc->offset_max_us <
                atomic_load_explicit(&hlc->skew_us, memory_order_relaxed);
    if (!stepped)
        atomic_store_explicit(&hlc->skew_us, skew, memory_order_relaxed);
    if (stepped == hlc->stepped && !back)
        return;
    for (uint32_t i = 0; i < hlc->peer_count; i++)
        hlc->peers[i].sample_count = hlc->peers[i].sample_next = 0;
    hlc->stepped = stepped;
    hlc->stepped_at_us = now_us;
}

void hlc_sample(struct hlc *hlc, uint32_t node_id, uint64_t sent_us, uint64_t peer_us,
                uint64_t got_us)
{
    note_step(hlc, got_us);
    if (got_us < sent_us || (sent_us < hlc->stepped_at_us && got_us >= hlc->stepped_at_us))
        return; /* our wall clock was set in between */
    struct hlc_peer *peer = find_peer(hlc, node_id);
    if (!peer) {
        if (hlc->peer_count == HLC_PEER_MAX)
            return;
        peer = &hlc->peers[hlc->peer_count++];
        *peer = (struct hlc_peer){.node_id = node_id};
    }
    uint64_t half = (got_us - sent_us + 1) / 2;
    peer->samples[peer->sample_next] =
        (struct hlc_sample){.offset_us = (int64_t)(peer_us - (sent_us + half)), .error_us = half};
    peer->sample_next = (uint8_t)((peer->sample_next + 1) % HLC_SAMPLE_COUNT);
    if (peer->sample_count < HLC_SAMPLE_COUNT)
        peer->sample_count++;
    peer->sampled_at_us = got_us;
    judge(hlc, got_us);
}

void hlc_forget_peer(struct hlc *hlc, uint32_t node_id)
{
    struct hlc_peer *peer = find_peer(hlc, node_id);
    if (!peer)
        return;
    *peer = hlc->peers[--hlc->peer_count];
    judge(hlc, env_wall_us(hlc->env));
}

bool hlc_offset(const struct hlc *hlc, uint32_t node_id, struct hlc_sample *out)
{
    const struct hlc_peer *peer = find_peer(hlc, node_id);
    if (!peer || !peer->sample_count)
        return false;
    *out = *best_sample(peer);
    return true;
}

bool hlc_is_fenced(const struct hlc *hlc)
{
    return atomic_load_explicit(&hlc->fenced, memory_order_acquire);
}

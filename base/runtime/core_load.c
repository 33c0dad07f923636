/* core_load.c: the policy for batching the output of a core. */
#include "base/runtime/core_load.h"

enum {
    CREDIT_GAIN = 4, /* The credit grows if over a quarter of the flushes have several requests. */
    CREDIT_NEEDED = 32,
    CREDIT_MAX = 64,
    QUIET_NS = 100 * 1000 * 1000,   /* After this time without a request, the credit expires. */
    LONG_WORK_NS = 2 * 1000 * 1000, /* A long statement gets its next slice within this time. */
};

void core_load_note_request(struct core_load *load, uint16_t node, mono_ns now)
{
    /* One statement can send a request to each of many groups. The requests of one node therefore
     * count as one, and a burst earns its credit only once. */
    if (node && node == load->last_node && load->request_count)
        return;

    if (load->request_count == 0 && load->credit)
        load->credit--;
    else if (load->request_count == 1 && load->credit < CREDIT_MAX)
        load->credit += CREDIT_GAIN;

    load->request_count += load->request_count < 2;
    load->last_node = node;
    load->requested_at = now;
}

void core_load_begin_turn(struct core_load *load, uint64_t spawned_count, mono_ns now)
{
    if (now > load->requested_at + QUIET_NS)
        load->credit = 0;
    for (uint64_t i = load->spawned_count; i < spawned_count; i++)
        core_load_note_request(load, 0, now);

    load->is_busy = load->credit >= CREDIT_NEEDED && now >= load->long_work_until;
}

void core_load_end_turn(struct core_load *load, uint64_t spawned_count, bool holds_output)
{
    load->spawned_count = spawned_count;
    if (!holds_output)
        load->request_count = 0;
}

void core_load_note_long_work(struct core_load *load, mono_ns now)
{
    load->long_work_until = now + LONG_WORK_NS;
    load->is_busy = false;
}

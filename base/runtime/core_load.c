/* core_load.c: the policy for batching the output of a core. */
#include "base/runtime/core_load.h"

enum {
    CREDIT_GAIN = 2,
    CREDIT_NEEDED = 32,
    CREDIT_MAX = 64,
    LONG_WORK_NS = 2 * 1000 * 1000, /* A long statement gets its next slice within this time. */
};

void core_load_note_poll(struct core_load *load, uint32_t ready_count, bool holds_output,
                         mono_ns now)
{
    if (ready_count <= load->leftover_count)
        return;

    bool is_concurrent = ready_count - load->leftover_count > 1 || holds_output;
    if (is_concurrent && load->credit < CREDIT_MAX)
        load->credit += CREDIT_GAIN;
    else if (!is_concurrent && load->credit)
        load->credit--;
    load->is_busy = load->credit >= CREDIT_NEEDED && now >= load->long_work_until;
}

void core_load_note_long_work(struct core_load *load, mono_ns now)
{
    load->long_work_until = now + LONG_WORK_NS;
    load->is_busy = false;
}

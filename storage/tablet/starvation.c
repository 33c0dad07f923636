/* starvation.c: detection of CPU starvation. */
#include "storage/tablet/starvation.h"

#include "base/config/optimization.h"

enum { WINDOW_US = 500000, PATIENCE_PER_WAIT = 8 };

/* Returns whether a measurement window has just ended in which the core spent most of its time
 * waiting for a CPU. Starts the next window if the current one is over. */
static bool ends_starved_window(struct starvation *s, uint64_t now_us, uint64_t waited_us)
{
    uint64_t length_us = now_us - s->window_start_us;
    if (length_us < WINDOW_US)
        return false;
    uint64_t percent = (waited_us - s->window_waited_us) * 100 / length_us;
    s->window_start_us = now_us;
    s->window_waited_us = waited_us;
    return percent >= (uint64_t)OPTIMIZATION(starved_cpu_wait_percent);
}

uint32_t starvation_sample(struct starvation *s, uint64_t now_us, uint64_t waited_us)
{
    if (!s->window_start_us || waited_us < s->waited_us) {
        *s = (struct starvation){
            .waited_us = waited_us, .window_start_us = now_us, .window_waited_us = waited_us};
    }
    uint64_t wait_ms = (waited_us - s->waited_us) / 1000;
    s->waited_us = waited_us;
    if (ends_starved_window(s, now_us, waited_us) ||
        wait_ms >= (uint64_t)OPTIMIZATION(starved_cpu_wait_ms)) {
        uint64_t wanted_ms = STARVATION_PATIENCE_MS_MIN + PATIENCE_PER_WAIT * wait_ms;
        if (wanted_ms > STARVATION_PATIENCE_MS_MAX)
            wanted_ms = STARVATION_PATIENCE_MS_MAX;
        s->starved_until_us = now_us + STARVATION_MEMORY_MS * UINT64_C(1000);
        if (wanted_ms >= s->patience_ms || now_us >= s->peak_until_us) {
            s->patience_ms = (uint32_t)wanted_ms;
            s->peak_until_us = s->starved_until_us;
        }
    }
    return now_us < s->starved_until_us ? s->patience_ms : 0;
}

/* idle_poll.c: the policy for polling on an idle core. */
#include "base/runtime/idle_poll.h"

enum {
    CREDIT_NEEDED = 4,
    CREDIT_MAX = 8,
    /* The longest time that a yield takes if no other thread runs, which is one system call. */
    UNTAKEN_NS_MAX = 5 * 1000,
    SHORT_NS_MAX = 1000 * 1000 * 1000,
};

void idle_poll_note_work(struct idle_poll *idle, mono_ns began, mono_ns ended)
{
    if (began - idle->idle_since < IDLE_POLL_NS)
        idle->credit += idle->credit < CREDIT_MAX;
    else
        idle->credit = idle->credit > 2 ? idle->credit - 2 : 0;
    idle->idle_since = ended;
}

void idle_poll_note_offer(struct idle_poll *idle, mono_ns offered, mono_ns back)
{
    uint64_t short_ns = (back - offered) * IDLE_POLL_SHORT_TIMES;
    if (back - offered > UNTAKEN_NS_MAX)
        idle->not_before = back + (short_ns < SHORT_NS_MAX ? short_ns : SHORT_NS_MAX);
}

bool idle_poll_is_worthwhile(const struct idle_poll *idle, mono_ns now)
{
    return idle->credit >= CREDIT_NEEDED && now >= idle->not_before &&
           now - idle->idle_since < IDLE_POLL_NS;
}

/* wait_event.h: names what a fiber waits for, as pg_stat_activity shows it.
 *
 * Code that may wait stands between wait_event_begin and wait_event_end. Of nested events, the
 * outermost one is shown. Lock waits and admission queues are reported by their own modules. */
#ifndef CAIRN_BASE_RUNTIME_WAIT_EVENT_H
#define CAIRN_BASE_RUNTIME_WAIT_EVENT_H

#include "base/runtime/task.h"

enum wait_event {
    WAIT_EVENT_NONE,
    WAIT_EVENT_CLIENT_READ,
    WAIT_EVENT_CLIENT_WRITE,
    WAIT_EVENT_COMMIT,
    WAIT_EVENT_DATA_FILE_READ,
    WAIT_EVENT_REMOTE_NODE,
    WAIT_EVENT_SLEEP,
    WAIT_EVENT_WRITE_STALL,
    WAIT_EVENT_JOB_DELAY,
    WAIT_EVENT_JOB_FINISH,
    WAIT_EVENT_FOREIGN_SERVER,
    WAIT_EVENT_NEXT_REQUEST, /* A statement that serves requests has none, so it counts as idle. */
    WAIT_EVENT_SENDER,       /* The session is a replication stream. */
};

/* Returns the value to pass to wait_event_end. */
static inline uint8_t wait_event_begin(struct task *task, enum wait_event event)
{
    uint8_t outer = task->wait_event;
    if (!outer)
        task->wait_event = (uint8_t)event;
    return outer;
}

static inline void wait_event_end(struct task *task, uint8_t outer)
{
    task->wait_event = outer;
}

#endif

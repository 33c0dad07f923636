#!/bin/sh
# when_idle.sh COMMAND... runs a command in the processor time that other processes leave. Under
# SCHED_IDLE, any other process that wakes up preempts it. Some sandboxes refuse that policy.
if chrt --idle 0 true 2>/dev/null; then
    exec chrt --idle 0 "$@"
fi
exec nice -n 19 "$@"

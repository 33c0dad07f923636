#include "server/monitor/history/deadlock_report.h"

#include <stdlib.h>

#include "base/hash.h"
#include "base/metric.h"
#include "base/runtime/log_session.h"
#include "server/monitor/history/session_fields.h"

struct member {
    uint32_t pid, blocking_pid;
    const char *lock;
};

/* Reads a line "Process 1 waits for LOCK; blocked by process 2." and moves *at behind it. */
static bool take_member(struct arena *arena, const char **at, struct member *out)
{
    static const char process[] = "Process ", waits[] = " waits for ",
                      blocked[] = "; blocked by process ";
    const char *start = strstr(*at, process);
    const char *lock = start ? strstr(start, waits) : NULL;
    const char *end = lock ? strstr(lock, blocked) : NULL;
    if (!end)
        return false;
    lock += strlen(waits);
    *at = end + strlen(blocked);
    *out = (struct member){(uint32_t)strtoul(start + strlen(process), NULL, 10),
                           (uint32_t)strtoul(*at, NULL, 10),
                           arena_printf(arena, "%.*s", (int)(end - lock), lock)};
    return true;
}

static void record_members(struct task *task, const struct session *s, const char *report,
                           struct arena *arena)
{
    uint64_t time_us = env_wall_us(task->env);
    struct session_info *infos;
    uint32_t count;
    struct err ignored; /* A session that is not listed is recorded by its process ID. */
    struct buf statements = {0};
    struct member member;
    (void)!activity_list(task, s->node, true, arena, &infos, &count, &ignored);
    for (const char *at = report; take_member(arena, &at, &member);) {
        const struct session_info *info = session_fields_find(arena, infos, count, member.pid);
        struct buf fields = {0};
        session_fields_put(&fields, FIELD_pid, arena, info);
        journal_put_text(&fields, FIELD_datname, info->database);
        journal_put_number(&fields, FIELD_victim_pid, s->pid);
        journal_put_number(&fields, FIELD_blocking_pid, member.blocking_pid);
        journal_put_text(&fields, FIELD_awaited_lock, member.lock);
        journal_add(s->node, JOURNAL_DEADLOCKS, time_us, 0, &fields);
        buf_printf(&statements, "%sProcess %u: %s", statements.len ? "\n" : "", member.pid,
                   session_fields_query(arena, info));
    }
    log_long_event(s->node->log, LOG_INFO, "deadlock", LOG_U64("pid", s->pid),
                   LOG_TEXT("role", s->role), LOG_TEXT("database", s->database),
                   LOG_TEXT("waits", report), LOG_TEXT("statements", buf_text(&statements)));
    buf_done(&statements);
}

void deadlock_report(struct kv_client *victim, const char *report)
{
    struct session *s = container_of(victim, struct session, kv_client);
    struct task *task = task_running();
    /* One deadlock fails all requests that the statement has sent in parallel. */
    uint64_t identity = hash_bytes(report, strlen(report), s->statement_count);
    if (identity == s->monitor.last_deadlock)
        return;
    s->monitor.last_deadlock = identity;
    metric_add(task->core->metrics, METRIC_txn_deadlocks, 1);
    struct arena arena;
    arena_init(&arena, NULL);
    task_mask(task);
    record_members(task, s, report, &arena);
    task_unmask(task);
    arena_done(&arena);
}

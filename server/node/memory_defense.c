/* memory_defense.c: chooses the sessions that must give up their memory. */
#include "server/node/memory_defense.h"

#include <stdlib.h>

#include "base/metric.h"
#include "base/os/mem_trim.h"
#include "base/runtime/wait_event.h"
#include "server/pgwire/pgwire.h"
#include "server/session/session_admission.h"

#define TERMINATE_MESSAGE "terminating connection because the node is out of memory"

enum {
    SMALL_BYTES = 256 * 1024,
    LONG_STATEMENT_US = 100000,
    BRINK_PATIENCE_NS = 200000000,
    GUESSES_MAX = 64,
};

/* The ranks of small sessions. That of a large session is its size. */
enum { RANK_SPARED, RANK_IDLE, RANK_IN_TRANSACTION, RANK_RUNNING };

struct victim {
    uint64_t rank, active_us;
    uint32_t pid, core;
};

struct round {
    bool ends_small;
    struct buf victims; /* An array of struct victim. */
    size_t chosen_count;
};

static bool is_running(const struct session *s)
{
    return s->task && s->activity == SESSION_ACTIVE;
}

static bool is_spared(const struct session *s)
{
    uint64_t limit = mem_budget_limit(), margin = limit - mem_budget_threshold(MEM_PRESSURE_BRINK);
    /* An administrator needs the time to send a first statement. */
    bool is_new = !s->statement_count && s->who.is_superuser && s->account.used_bytes < SMALL_BYTES;
    return (is_running(s) ? s->share->is_spared : is_new) &&
           mem_budget_resident() < limit - margin / 4;
}

bool memory_defense_spares(struct task *task)
{
    list_each(struct session, s, &sql_core_of(task->core)->sessions, link)
    {
        if (&s->ticket == task->ticket)
            return s->started && is_spared(s);
    }
    return false;
}

static uint64_t measure_session(const struct session *s)
{
    return s->account.used_bytes + pgwire_buffered_bytes(s) +
           custom_settings_bytes(s->settings->custom);
}

/* Returns true if the end of the session's statement would not free most of its memory. */
static bool must_end(const struct session *s, uint64_t bytes)
{
    if (s->is_background)
        return false;
    return !is_running(s) || s->task->wait_event == WAIT_EVENT_CLIENT_WRITE ||
           (bytes >= SMALL_BYTES && s->account.used_bytes < s->ticket.base_bytes + bytes / 2);
}

static void evict(struct session *s, bool may_end)
{
    uint64_t bytes = measure_session(s);
    bool ends = may_end && must_end(s, bytes);
    if (s->terminate || (!ends && (!is_running(s) || s->task->cancel_code)))
        return;
    log_event(s->node->log, LOG_WARN, "memory_reclaimed", LOG_U64("pid", s->pid),
              LOG_TEXT("user", s->session_role), LOG_U64("bytes", bytes),
              LOG_TEXT("action", ends ? "terminate" : "cancel"));
    metric_add(s->core->metrics, METRIC_memory_cancellations, 1);
    if (ends) {
        s->terminate = true;
        s->client->ops->terminate(s->client);
        pgwire_end_for_memory(s, TERMINATE_MESSAGE);
    }
    if (is_running(s))
        task_cancel(s->task, ERR_OUT_OF_MEMORY, ends ? TERMINATE_MESSAGE : MEM_CANCEL_MESSAGE);
}

/* Below the brink, a large session that is already giving up its memory keeps its rank, so that the
 * defense waits for it instead of choosing the next one. */
static uint64_t rank_session(const struct round *round, const struct session *s, uint64_t now_us)
{
    uint64_t bytes = measure_session(s);
    bool is_leaving = s->terminate || (is_running(s) && s->task->cancel_code);
    if (s->is_background && !is_running(s))
        return RANK_SPARED;
    if (bytes >= SMALL_BYTES && !(is_leaving && round->ends_small))
        return bytes;
    if (is_leaving || s->is_background)
        return RANK_SPARED;
    if (is_running(s))
        return s->activity_us + LONG_STATEMENT_US < now_us ? RANK_RUNNING : RANK_SPARED;
    if (!round->ends_small)
        return RANK_SPARED;
    return txn_in_block(s) ? RANK_IN_TRANSACTION : RANK_IDLE;
}

static void list_victims(struct task *task, void *arg)
{
    struct round *round = arg;
    uint64_t now_us = env_wall_us(task->env);
    list_each(struct session, s, &sql_core_of(task->core)->sessions, link)
    {
        if (!s->started || is_spared(s))
            continue;
        if (is_running(s) && mem_budget_pressure() == MEM_PRESSURE_BRINK)
            evict(s, true);
        struct victim victim = {rank_session(round, s, now_us), s->activity_us, s->pid,
                                task->core->index};
        if (victim.rank != RANK_SPARED)
            buf_put(&round->victims, &victim, sizeof victim);
    }
}

static int compare_victims(const void *left, const void *right)
{
    const struct victim *a = left, *b = right;
    if (a->rank != b->rank)
        return a->rank > b->rank ? -1 : 1;
    return (a->active_us < b->active_us) - (a->active_us > b->active_us);
}

static void evict_chosen(struct task *task, void *arg)
{
    const struct round *round = arg;
    const struct victim *victims = (const void *)round->victims.data;
    for (size_t i = 0; i < round->chosen_count; i++) {
        struct session *s = intmap_get(&sql_core_of(task->core)->by_pid, victims[i].pid);
        /* The session may have finished its statement since it was chosen. */
        if (s && victims[i].core == task->core->index && !is_spared(s))
            evict(s, round->ends_small || is_running(s) || measure_session(s) >= SMALL_BYTES);
    }
}

static void visit_cores(struct task *task, task_fn *visit, struct round *round)
{
    struct runtime *runtime = task->core->runtime;
    for (uint32_t i = 0; i < runtime->core_count; i++)
        core_call(task, runtime->cores[i], TASK_CONSENSUS, visit, round);
}

/* Returns how many of the sorted victims must go to bring the node below the threshold. */
static size_t choose(struct memory_defense *defense, const struct victim *victims, size_t count)
{
    size_t chosen = 0;
    uint64_t covered = mem_budget_threshold(MEM_PRESSURE_CANCEL), resident = mem_budget_resident();
    while (chosen < count && covered <= resident && victims[chosen].rank >= SMALL_BYTES)
        covered += victims[chosen++].rank;
    if (covered > resident || chosen == count)
        return chosen;
    if (defense->guess_count < GUESSES_MAX)
        defense->guess_count = defense->guess_count ? 2 * defense->guess_count : 1;
    return count - chosen < defense->guess_count ? count : chosen + defense->guess_count;
}

void memory_defense_run(struct task *task, struct memory_defense *defense)
{
    if (mem_budget_stays_below(MEM_PRESSURE_CANCEL, 0)) {
        *defense = (struct memory_defense){0};
        return;
    }
    mono_ns now = env_mono_ns(task->env);
    bool is_at_brink = mem_budget_pressure() == MEM_PRESSURE_BRINK;
    if (!is_at_brink || !defense->brink_since)
        defense->brink_since = is_at_brink ? now : 0;
    struct round round = {is_at_brink && now - defense->brink_since >= BRINK_PATIENCE_NS};
    visit_cores(task, list_victims, &round);
    struct victim *victims = (void *)round.victims.data;
    if (!victims)
        return;
    size_t count = round.victims.len / sizeof *victims;
    qsort(victims, count, sizeof *victims, compare_victims);
    round.chosen_count = choose(defense, victims, count);
    visit_cores(task, evict_chosen, &round);
    buf_done(&round.victims);
}

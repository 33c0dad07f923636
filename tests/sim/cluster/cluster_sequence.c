/* cluster_sequence.c: clients that call nextval through all nodes (transactions.md, S24 to S27).
 *
 * No value may be returned twice, and each must exceed all values that had been returned or set
 * when its statement began. One client also runs setval and ALTER SEQUENCE. If nothing fails, no
 * value may be skipped either.
 */
#include "base/hashmap.h"
#include "base/runtime/core.h"
#include "tests/sim/cluster/cluster_work.h"
#include "tests/sim/env_sim.h"

enum { CALLERS = 4, LOOP_CALLS = 300 };
/* setval jumps to the next multiple of this number, which no run reaches by counting. */
#define JUMP (INT64_C(1) << 32)

struct sequence_work {
    struct cluster_work *w;
    struct intmap returned;
    int64_t highest; /* The highest value that has been returned or set. */
    bool has_failed; /* Whether any statement has failed, which may leave a gap. */
    /* A setval without an answer may still take effect, and could then undo a later one. */
    bool is_setval_open;
};

struct caller {
    struct sequence_work *sequence;
    struct client client;
    bool is_administrator;
};

static bool run(struct caller *caller, const char *text)
{
    struct client *cl = &caller->client;
    bool is_done = client_did(cl, sql_run(cl->task, &cl->c, "%s", text), text);
    caller->sequence->has_failed |= !is_done;
    return is_done;
}

static void take_values(struct caller *caller, const char *text)
{
    struct sequence_work *s = caller->sequence;
    const struct sql_client *c = &caller->client.c;
    int64_t floor = s->highest;
    if (!run(caller, text))
        return;
    for (uint32_t i = 0; i < c->n_rows; i++) {
        int64_t value = sql_number(c, i);
        if (intmap_put(&s->returned, (uint64_t)value, s))
            cluster_work_fail(s->w, "nextval returned %lld twice", (long long)value);
        if (value <= floor)
            cluster_work_fail(s->w, "nextval returned %lld after %lld", (long long)value,
                              (long long)floor);
        floor = value;
    }
    s->highest = floor > s->highest ? floor : s->highest;
}

static void read_last_value(struct caller *caller)
{
    struct sequence_work *s = caller->sequence;
    const struct sql_client *c = &caller->client.c;
    int64_t floor = s->highest;
    if (run(caller, "SELECT last_value FROM numbers") && sql_number(c, 0) < floor)
        cluster_work_fail(s->w, "last_value is %s after %lld", sql_cell(c, 0), (long long)floor);
}

static void jump_ahead(struct caller *caller)
{
    struct sequence_work *s = caller->sequence;
    int64_t target = (s->highest / JUMP + 1) * JUMP;
    char text[64];
    if (s->is_setval_open)
        return;
    (void)snprintf(text, sizeof text, "SELECT setval('numbers', %lld)", (long long)target);
    s->is_setval_open = !run(caller, text);
    if (!s->is_setval_open && target > s->highest)
        s->highest = target;
}

static void work_once(struct caller *caller)
{
    struct client *cl = &caller->client;
    uint64_t what = client_draw(cl, 400);
    if (what < 8 && caller->is_administrator)
        jump_ahead(caller);
    else if (what < 12 && caller->is_administrator)
        run(caller, client_chance(cl, 0.5) ? "ALTER SEQUENCE numbers CYCLE"
                                           : "ALTER SEQUENCE numbers NO CYCLE");
    else if (what == 12)
        take_values(caller, "SELECT * FROM many_numbers()");
    else if (what < 30)
        read_last_value(caller);
    else if (what < 60)
        take_values(caller, "SELECT nextval('numbers') FROM generate_series(1, 20)");
    else
        take_values(caller, "SELECT nextval('numbers')");
}

static void run_caller(struct task *task, void *arg)
{
    struct caller *caller = arg;
    struct client *cl = &caller->client;
    cl->task = task;
    while (!cl->w->stop && !cl->w->result->failed) {
        if ((cl->c.sock && !client_chance(cl, 0.02)) || client_change_node(cl))
            work_once(caller);
        client_pause(cl, cl->c.sock ? 10 : 100);
    }
    sql_done(&cl->c);
}

/* As in PostgreSQL, a statement can collide with its earlier attempt, whose outcome is unknown. The
 * last one must succeed, so that all nodes know the objects afterward. */
static void create_objects(struct task *task, struct cluster_work *w)
{
    struct sql_client c = {.answer_ns = 15 * SIM_SECOND};
    char text[200];
    work_insist(task, w, &c, "CREATE SEQUENCE IF NOT EXISTS numbers", "42P07");
    (void)snprintf(text, sizeof text,
                   "CREATE OR REPLACE FUNCTION many_numbers() RETURNS SETOF bigint "
                   "LANGUAGE plpgsql AS $$ BEGIN FOR i IN 1..%d LOOP "
                   "RETURN NEXT nextval('numbers'); END LOOP; END $$",
                   LOOP_CALLS);
    work_insist(task, w, &c, text, "42723");
    if (strcmp(c.sqlstate, "42723") == 0)
        work_insist(task, w, &c, text, "");
    sql_done(&c);
}

static void check_no_gaps(const struct sequence_work *s)
{
    for (size_t i = 0; i < s->returned.entry_count; i++) {
        uint64_t before = s->returned.entries[i].key - 1;
        if (before % JUMP && !intmap_get(&s->returned, before))
            cluster_work_fail(s->w, "nextval skipped %llu although nothing has failed",
                              (unsigned long long)before);
    }
}

void sequence_operate(struct task *task, void *arg)
{
    struct cluster_work *w = arg;
    struct sequence_work s = {.w = w};
    struct caller callers[CALLERS];
    struct task *fibers[CALLERS];
    intmap_init(&s.returned);
    create_objects(task, w);
    for (uint32_t i = 0; i < CALLERS; i++) {
        callers[i] = (struct caller){.sequence = &s,
                                     .client = {.w = w,
                                                .changing = true,
                                                .c = {.answer_ns = 20 * SIM_SECOND,
                                                      .log = w->verbose ? stderr : NULL,
                                                      .number = 100 + i}},
                                     .is_administrator = i == 0};
        fibers[i] =
            task_spawn_joinable(task_core(task), TASK_TXN, "nextval", run_caller, &callers[i]);
    }
    for (uint32_t i = 0; i < CALLERS; i++)
        task_join(task, fibers[i]);
    if (w->calm && !s.has_failed)
        check_no_gaps(&s);
    intmap_done(&s.returned);
    w->running--;
}

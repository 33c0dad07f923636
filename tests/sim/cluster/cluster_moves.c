/* cluster_moves.c: fills the disks during moves, and counts the work of moves. */
#include "tests/sim/cluster/cluster_moves.h"

#include <stdlib.h>
#include <string.h>

#include "base/runtime/sync.h"
#include "server/catalog/node_catalog.h"
#include "server/node/node.h"
#include "storage/kv_range.h"
#include "storage/tablet/store.h"
#include "tests/sim/cluster/txn_probe.h"

uint64_t moves_allocation_count;

/* The most that one move of a series has needed while it blocked its keys. */
struct work {
    uint64_t move_count, tree_count, event_count, allocation_count;
};

struct scene {
    struct world *w;
    struct task *task;
    struct sql_client client;
    void (*action)(struct scene *s); /* What the driver must do before the clients continue. */
    uint32_t source, target;
    bool is_moving, is_done;

    enum txn_probe_step step; /* The disks fill in it, or shortly after it. */
    bool is_writing;
    int64_t acknowledged_count, unknown_count;

    struct core_msg move;
    struct work work;
};

/* ---- the clients and the driver ---- */

static void expect(struct scene *s, const char *text, const char *expected)
{
    if (s->w->result->failed)
        return;
    struct sql_client *c = &s->client;
    enum sql_result result = sql_run(s->task, c, "%s", text);
    if (result != SQL_DONE || (expected && strcmp(sql_cell(c, 0), expected) != 0))
        cluster_work_fail(s->w->work, "step %d: %.100s gave \"%s\" %s %s", s->step, text,
                          sql_cell(c, 0), result == SQL_LOST ? "no answer" : c->sqlstate,
                          c->message);
}

static void connect_to(struct task *task, struct scene *s, struct sql_client *c, uint32_t machine)
{
    sql_close(c);
    c->answer_ns = 20 * SIM_SECOND;
    c->log = s->w->config->verbose ? stderr : NULL;
    work_ask(task, s->w->work, c, machine, "SELECT 1");
}

static void act(struct scene *s, void (*action)(struct scene *s))
{
    for (s->action = action; s->action;)
        (void)!task_sleep(s->task, SIM_MS, NULL);
}

static bool needs_driver(struct sim *sim, void *arg)
{
    const struct scene *s = arg;
    return s->action || s->is_done;
}

static void run_scene(struct scene *s, task_fn *run_clients)
{
    struct world *w = s->w;
    sim_node_start(w->sim, w->n, run_clients, s);
    while (sim_run_until(w->sim, needs_driver, s, 300 * SIM_SECOND) && s->action &&
           !w->result->failed) {
        s->action(s);
        s->action = NULL;
    }
    if (!s->is_done)
        cluster_work_fail(w->work, "the clients did not end");
}

static bool is_in_step(const struct scene *s, uint32_t group, enum txn_probe_step step)
{
    const struct machine *leader = leaders_find(s->w, group);
    return leader && txn_probe_find_step(leader->node->sql.kv, group, NULL) == step;
}

/* ---- full disks ---- */

static void set_capacity(struct scene *s, uint64_t bytes)
{
    struct sim_disk_faults faults = s->w->disk;
    faults.capacity_bytes = bytes;
    for (uint32_t i = 0; i < s->w->n; i++)
        sim_disk_set(s->w->sim, i, &faults);
}

static bool has_reached_step(struct sim *sim, void *arg)
{
    const struct scene *s = arg;
    return is_in_step(s, s->step == TXN_PROBE_ADOPTING ? s->target : s->source, s->step);
}

/* No file can grow afterwards, whatever the nodes delete. */
static void fill_disks(struct scene *s)
{
    enum { EVENTS_MAX = 40, PREPARING_EVENTS_MAX = 400 };
    struct sim *sim = s->w->sim;
    if (!sim_run_until(sim, has_reached_step, s, 10 * SIM_SECOND))
        cluster_work_fail(s->w->work, "no move has reached step %d", s->step);

    uint64_t count_max = s->step == TXN_PROBE_IDLE ? PREPARING_EVENTS_MAX : EVENTS_MAX;
    for (uint64_t left = prng_below(sim_prng(sim), count_max); left; left--)
        sim_step(sim);
    world_say(s->w, "the disks fill after step %d", s->step);
    set_capacity(s, 1);
    sim_run_for(sim, 2 * SIM_SECOND);
}

static void free_disks(struct scene *s)
{
    set_capacity(s, 0);
}

/* An adoption that is only in memory must be replayed. */
static void free_disks_and_crash(struct scene *s)
{
    set_capacity(s, 0);
    for (uint32_t i = 0; i < s->w->n; i++)
        world_crash(s->w, i, 100 * SIM_MS);
}

/* It writes to both tablets, so that both trees have rows in memory when the move adopts. */
static void write_rows(struct task *task, void *arg)
{
    struct scene *s = arg;
    struct sql_client c = {.number = 1};
    connect_to(task, s, &c, 1);
    for (int id = 1000; s->is_writing && c.sock; id++) {
        enum sql_result result = sql_run(task, &c, "INSERT INTO t VALUES (%d)", id % 3 ? id : -id);
        bool is_refused = result == SQL_REFUSED && !strcmp(c.sqlstate, "53100");
        s->acknowledged_count += result == SQL_DONE;
        s->unknown_count += result != SQL_DONE && !is_refused;
        (void)!task_sleep(task, s->is_moving ? SIM_MS : 50 * SIM_MS, NULL);
    }
    sql_done(&c);
}

/* A move that the full disks keep from beginning may fail. */
static void move_back(struct task *task, void *arg)
{
    struct scene *s = arg;
    struct sql_client c = {.number = 2};
    connect_to(task, s, &c, 2);
    (void)sql_run(task, &c, "SELECT cairn_tablet_move('t', '{50}', %u)", s->target);
    s->is_moving = false;
    sql_done(&c);
}

static void check_rows(struct scene *s)
{
    expect(s, "SELECT count(*) FROM t WHERE id BETWEEN 1 AND 100", "90");
    expect(s, "SELECT count(*) - 90 FROM t", NULL);
    int64_t extra_count = sql_number(&s->client, 0) - s->acknowledged_count;
    if (extra_count < 0 || extra_count > s->unknown_count)
        cluster_work_fail(s->w->work, "step %d: the table is off by %lld rows", s->step,
                          (long long)extra_count);
}

static bool is_source_idle(struct sim *sim, void *arg)
{
    const struct scene *s = arg;
    return is_in_step(s, s->source, TXN_PROBE_IDLE) && is_in_step(s, s->target, TXN_PROBE_IDLE);
}

static void await_end_of_move(struct scene *s)
{
    if (!sim_run_until(s->w->sim, is_source_idle, s, 60 * SIM_SECOND))
        cluster_work_fail(s->w->work, "step %d: the move did not end with free space", s->step);
}

/* The keys return to a tree that has had them, and `old` has a tablet in each group. */
static void make_tables(struct scene *s)
{
    expect(s, "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE old (id int PRIMARY KEY)", NULL);
    expect(s,
           "INSERT INTO t SELECT generate_series(1, 100);"
           "INSERT INTO old SELECT generate_series(1, 100)",
           NULL);
    expect(s,
           "SELECT cairn_tablet_move('old', '{}', 3), cairn_tablet_move('old', '{50}', 4),"
           " cairn_tablet_move('t', '{}', 3), cairn_tablet_move('t', '{50}', 4)",
           NULL);
    expect(s, "DELETE FROM t WHERE id % 10 = 0", NULL);
}

enum ending { DROPS_BOTH, FREES_SPACE, CRASHES, ENDING_COUNT };

static void run_round(struct scene *s, enum ending ending)
{
    make_tables(s);
    act(s, await_end_of_move);
    s->acknowledged_count = s->unknown_count = 0;
    s->is_writing = s->is_moving = true;
    struct task_group writer, mover;
    task_group_init(&writer, task_core(s->task));
    task_group_init(&mover, task_core(s->task));
    task_group_spawn(&writer, TASK_TXN, "writer", write_rows, s);
    task_group_spawn(&mover, TASK_TXN, "mover", move_back, s);
    act(s, fill_disks);
    s->is_writing = false;
    (void)!task_group_wait(s->task, &writer, NULL);

    check_rows(s);
    expect(s, "SELECT count(*) FROM old", "100");
    expect(s, "DROP TABLE old", NULL);
    if (ending == DROPS_BOTH)
        expect(s, "DROP TABLE t", NULL);

    act(s, ending == CRASHES ? free_disks_and_crash : free_disks);
    (void)!task_group_wait(s->task, &mover, NULL);
    (void)!task_sleep(s->task, 3 * SIM_SECOND, NULL);
    act(s, await_end_of_move);
    connect_to(s->task, s, &s->client, 0);
    if (ending != DROPS_BOTH) {
        check_rows(s);
        expect(s, "DROP TABLE t", NULL);
    }
}

static void run_rounds(struct task *task, void *arg)
{
    struct scene *s = arg;
    s->task = task;
    connect_to(task, s, &s->client, 0);
    const struct store *store = s->w->machines[0].node->store;
    bool has_same_nodes = node_set_equal(store_group_holders(store, s->source),
                                         store_group_holders(store, s->target));
    if (has_same_nodes != (s->w->n == CLUSTER_NODES))
        cluster_work_fail(s->w->work, "five nodes must have the groups on different ones");

    for (s->step = TXN_PROBE_IDLE; s->step <= TXN_PROBE_CONFIRMED; s->step++)
        for (enum ending ending = 0; ending < ENDING_COUNT && !s->w->result->failed; ending++)
            run_round(s, ending);
    sql_done(&s->client);
    s->is_done = true;
}

void moves_fill_disks(struct world *w)
{
    run_scene(&(struct scene){.w = w, .source = 4, .target = 3}, run_rounds);
}

/* ---- counted work ---- */

/* Moves all tables from the source to the target in one call, as the split of a group does. */
static void move_tables(struct task *task, void *arg)
{
    struct scene *s = arg;
    struct sql_node *node = &s->w->machines[0].node->sql;
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    struct buf list = {0};
    const struct cat_object *table;
    for (uint64_t at = 0; (table = catalog_next_of(catalog, CLASS_RELATION, &at));) {
        if (strncmp(table->name, "small", strlen("small")) != 0)
            continue;
        const struct kv_schema *schema = table->relation->schema;
        s->source = s->source ? s->source : schema->groups[0];
        struct kv_range all = {schema->id, 0, s->source, {.start = (const uint8_t *)""}};
        buf_put(&list, &all, sizeof all);
    }

    struct kv_ranges ranges = {(struct kv_range *)list.data, list.len / sizeof *ranges.items};
    uint32_t count = 0;
    struct err err = {0};
    s->target = s->target ? s->target : s->source == 3 ? 4 : 3;
    if (kv_range_move(task, node->kv, ranges, s->target, &count, &err) || count != ranges.count)
        cluster_work_fail(s->w->work, "%u of %u tables moved %s", count, ranges.count, err.message);
    buf_done(&list);
    catalog_unref(catalog);
    s->is_moving = false;
}

static void start_moves(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "move", move_tables, container_of(msg, struct scene, move));
}

static bool is_blocked(struct sim *sim, void *arg)
{
    const struct scene *s = arg;
    return s->source && (is_in_step(s, s->source, TXN_PROBE_FENCED) ||
                         is_in_step(s, s->source, TXN_PROBE_RELEASED));
}

static bool is_open(struct sim *sim, void *arg)
{
    return !is_blocked(sim, arg);
}

static bool is_blocked_or_done(struct sim *sim, void *arg)
{
    return is_blocked(sim, arg) || !((const struct scene *)arg)->is_moving;
}

static void raise_to(uint64_t *most, uint64_t count)
{
    *most = count > *most ? count : *most;
}

static void measure_moves(struct scene *s)
{
    struct sim *sim = s->w->sim;
    sim_run_for(sim, 5 * SIM_SECOND); /* The work that earlier steps have left must not count. */
    leaders_gather(s->w);
    s->work = (struct work){0};
    s->is_moving = true;
    core_post(s->w->machines[0].node->runtime->cores[0], &s->move, start_moves);

    while (sim_run_until(sim, is_blocked_or_done, s, 60 * SIM_SECOND) && s->is_moving) {
        uint64_t event_count = sim_event_count(sim), allocation_count = moves_allocation_count;
        uint32_t tree_count = 0;
        if (!sim_run_until(sim, is_open, s, 60 * SIM_SECOND))
            break;

        (void)txn_probe_find_step(s->w->machines[0].node->sql.kv, s->source, &tree_count);
        s->work.move_count++;
        raise_to(&s->work.tree_count, tree_count);
        raise_to(&s->work.event_count, sim_event_count(sim) - event_count);
        raise_to(&s->work.allocation_count, moves_allocation_count - allocation_count);
    }
    if (s->is_moving)
        cluster_work_fail(s->w->work, "the moves did not end");

    uint32_t source = s->source;
    s->source = s->target;
    s->target = source;
}

static struct work split_group(struct scene *s, int first_table, int table_count)
{
    enum { BATCH = 100 };
    for (int first = first_table; first < table_count; first += BATCH) {
        char text[300];
        (void)snprintf(text, sizeof text,
                       "DO $$BEGIN FOR i IN %d..%d LOOP EXECUTE format("
                       "'CREATE TABLE small%%s (id int); INSERT INTO small%%1$s VALUES (1)', i);"
                       " END LOOP; END$$",
                       first, first + BATCH - 1);
        expect(s, text, NULL);
    }

    act(s, measure_moves);
    struct work work = s->work;
    (void)printf(
        "%4d tables: %llu moves, each of at most %llu trees, %llu events and %llu allocations\n",
        table_count, (unsigned long long)work.move_count, (unsigned long long)work.tree_count,
        (unsigned long long)work.event_count, (unsigned long long)work.allocation_count);
    (void)fflush(stdout);
    expect(s, "SELECT count(*) FROM small0, small199", "1");
    return work;
}

/* The flushes and trims of earlier moves run meanwhile, so the counts vary a little. */
static bool is_about_equal(uint64_t few, uint64_t many)
{
    return few && many <= few + few / 2;
}

static void run_splits(struct task *task, void *arg)
{
    struct scene *s = arg;
    s->task = task;
    connect_to(task, s, &s->client, 0);
    struct work few = split_group(s, 0, 200);
    act(s, measure_moves); /* They return to their root group. */
    struct work many = split_group(s, 200, 2000);

    if (many.tree_count != few.tree_count || !is_about_equal(few.event_count, many.event_count) ||
        !is_about_equal(few.allocation_count, many.allocation_count))
        cluster_work_fail(s->w->work, "the work of a move grows with the number of tables");
    sql_done(&s->client);
    s->is_done = true;
}

void moves_count_work(struct world *w)
{
    run_scene(&(struct scene){.w = w}, run_splits);
}

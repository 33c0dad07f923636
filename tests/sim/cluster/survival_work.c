/* survival_work.c: draws a cluster and a failure, and holds the status to its promises. */
#include "tests/sim/cluster/survival_work.h"

#include <stdarg.h>
#include <unistd.h>

#include "base/runtime/core.h"

#define MS UINT64_C(1000000)

enum { PATIENCE_MS = 90000, ANSWER_MS = 30000, POLL_MS = 100, WATCH_MS = 6000, TEXT_BYTES = 700 };
enum { CAIRN_TABLES = SURVIVAL_TABLES - 1 }; /* The last table is in another database. */

const char *const survival_region_names[SURVIVAL_REGIONS] = {"fra", "ams", "iad"};
static const char *const space_names[SURVIVAL_SPACES] = {"pg_default", "s1", "s2"};
static const char *const loss_names[] = {"nothing", "node", "zone", "region"};

static void print_draw(const struct survival_work *w)
{
    printf("seed %llu, moment %u, lost %s", (unsigned long long)w->seed, w->moment_count,
           loss_names[w->loss]);
    for (uint32_t i = 0; i < w->node_count; i++)
        if (w->nodes[i].is_lost)
            printf(" %u", i + 1);
    printf(": ");
}

void survival_work_report(const struct survival_work *w, uint32_t table_count)
{
    print_draw(w);
    printf("kept the logins, %u tables%s%s\n", table_count,
           w->backups >= w->loss ? ", backups" : "",
           w->has_slot && w->slots >= w->loss ? ", the slot" : "");
    fflush(stdout);
}

void survival_work_fail(const struct survival_work *w, const char *fmt, ...)
{
    print_draw(w);
    va_list args;
    va_start(args, fmt);
    vprintf(fmt, args);
    va_end(args);
    printf("\n");
    fflush(stdout);
    _exit(1);
}

static uint32_t draw(struct survival_work *w, uint32_t bound)
{
    return (uint32_t)prng_below(&w->prng, bound);
}

/* ---- clients ---- */

struct visitor {
    struct task *task;
    struct survival_work *w;
    uint32_t node;
    struct sql_client c;
};

static struct visitor visit(struct task *task, struct survival_work *w, uint32_t node,
                            const char *database)
{
    return (struct visitor){
        task, w, node, {.answer_ns = ANSWER_MS * MS, .log = w->log, .database = database}};
}

static void pause_for(struct task *task, uint64_t ms)
{
    struct err err;
    (void)!task_sleep(task, ms * MS, &err);
}

static mono_ns time_after(const struct task *task, uint64_t ms)
{
    return env_mono_ns(task->env) + ms * MS;
}

static bool attempt(struct visitor *v, const char *text)
{
    const struct survival_node *node = &v->w->nodes[v->node];
    bool is_connected = v->c.sock || sql_connect(v->task, &v->c, node->host, node->port);
    if (is_connected && sql_run(v->task, &v->c, "%s", text) == SQL_DONE)
        return true;

    /* 55000 and 55006 refuse a policy before all regions are known, and a second move. */
    if (!strstr("40001 40003 40P01 55000 55006 57P01 57P03 58000", v->c.sqlstate))
        survival_work_fail(v->w, "unexpected error %s %s: %s", v->c.sqlstate, v->c.message, text);
    return false;
}

static void pause_or_give_up(struct visitor *v, mono_ns deadline, const char *text)
{
    if (env_mono_ns(v->task->env) > deadline)
        survival_work_fail(v->w, "node %u: %s %s: %s", v->node + 1, v->c.sqlstate, v->c.message,
                           text);
    pause_for(v->task, POLL_MS);
}

/* Repeats a statement until it succeeds. */
__attribute__((format(printf, 2, 3))) static void insist(struct visitor *v, const char *fmt, ...)
{
    char text[TEXT_BYTES];
    va_list args;
    va_start(args, fmt);
    vsnprintf(text, sizeof text, fmt, args);
    va_end(args);

    for (mono_ns deadline = time_after(v->task, PATIENCE_MS); !attempt(v, text);)
        pause_or_give_up(v, deadline, text);
}

/* ---- the layout and the schema ---- */

void survival_work_init(struct survival_work *w, uint64_t seed)
{
    static const uint32_t layouts[][SURVIVAL_REGIONS] = {{3, 1, 1}, {3, 1, 1}, {3, 2, 1}, {4, 1, 1},
                                                         {3, 3, 1}, {3, 2, 2}, {2, 2, 1}, {2, 1, 1},
                                                         {1, 1, 1}, {3, 2, 0}};
    *w = (struct survival_work){.seed = seed};
    prng_init(&w->prng, seed);
    const uint32_t *sizes = layouts[draw(w, sizeof layouts / sizeof *layouts)];

    /* The first replicas are placed by node number, so the nodes are shuffled. */
    for (uint32_t region = 0; region < SURVIVAL_REGIONS; region++) {
        w->region_sizes[region] = sizes[region];
        for (uint32_t i = 0; i < sizes[region]; i++) {
            uint32_t at = draw(w, w->node_count + 1);
            w->nodes[w->node_count++] = w->nodes[at];
            w->nodes[at] = (struct survival_node){.region = region, .zone = i % 3};
        }
    }
    w->demanded[0] = sizes[2] ? LOSS_REGION : LOSS_ZONE;
}

static void draw_policy(struct survival_work *w, uint32_t space, char out[TEXT_BYTES])
{
    const char *const *names = survival_region_names;
    bool prefers_zone = w->demanded[space] ? w->demanded[space] == LOSS_REGION : draw(w, 3) > 0;
    bool is_zonal = !w->region_sizes[2] || (w->region_sizes[0] >= 3 && prefers_zone);
    w->demanded[space] = is_zonal ? LOSS_ZONE : LOSS_REGION;

    if (is_zonal) {
        uint32_t home = w->region_sizes[1] >= 3 ? draw(w, 2) : 0;
        snprintf(out, TEXT_BYTES, "regions = '%s', survive = 'zone', read_regions = '%s'",
                 names[home], names[draw(w, 2)]);
    } else {
        uint32_t first = draw(w, SURVIVAL_REGIONS);
        snprintf(out, TEXT_BYTES, "regions = '%s,%s,%s', survive = 'region'", names[first],
                 names[(first + 1) % SURVIVAL_REGIONS], names[(first + 2) % SURVIVAL_REGIONS]);
    }
}

static const char *database_of(const struct survival_table *table)
{
    return table->number < CAIRN_TABLES ? "cairn" : "shop";
}

/* Draws the next tablespace of a table. The slot captures only the database "cairn". */
static const char *draw_space(const struct survival_table *table)
{
    struct survival_work *w = table->w;
    uint32_t space = draw(w, SURVIVAL_SPACES);
    w->was_used[space] = true;
    w->was_captured[space] |= table->number < CAIRN_TABLES;
    return space_names[space];
}

static void create_partitions(struct visitor *v)
{
    insist(v, "CREATE TABLE IF NOT EXISTS parts (space int, id int, PRIMARY KEY (space, id)) "
              "PARTITION BY LIST (space)");
    for (uint32_t i = 0; i < SURVIVAL_SPACES; i++) {
        insist(
            v,
            "CREATE TABLE IF NOT EXISTS part%u PARTITION OF parts FOR VALUES IN (%u) TABLESPACE %s",
            i, i, space_names[i]);
        v->w->was_used[i] = v->w->was_captured[i] = true;
    }
}

static void create_table(struct task *task, struct survival_table *table)
{
    static const char *const shapes[] = {")", ") WITH (tablets = 3)", ") WITH (reference = true)",
                                         ", n serial UNIQUE)"};
    struct survival_work *w = table->w;
    struct visitor v = visit(task, w, 0, database_of(table));
    const char *shape = shapes[draw(w, sizeof shapes / sizeof *shapes)];
    insist(&v, "CREATE TABLE IF NOT EXISTS t%u (id int PRIMARY KEY%s TABLESPACE %s", table->number,
           shape, draw_space(table));
    sql_done(&v.c);
}

static void compose_write(const struct survival_table *table, uint32_t id, char out[TEXT_BYTES])
{
    enum { GUEST_IDS = 1000000 };
    int len = snprintf(out, TEXT_BYTES, "INSERT INTO t%u VALUES (%u)", table->number, id);
    uint32_t other = table->number + 1;
    if (!table->w->spans_tables || other >= CAIRN_TABLES)
        return;

    if (id % 2)
        snprintf(out + len, TEXT_BYTES - len, "; INSERT INTO t%u VALUES (%u)", other,
                 GUEST_IDS + id);
    else
        snprintf(out + len, TEXT_BYTES - len, "; SELECT FROM t%u WHERE id = 1 FOR KEY SHARE",
                 other);
}

static void run_writer(struct task *task, void *arg)
{
    struct survival_table *table = arg;
    struct survival_work *w = table->w;
    struct visitor v =
        visit(task, w, (uint32_t)((w->seed + table->number) % w->node_count), database_of(table));
    for (;; pause_for(task, 2 * POLL_MS)) {
        char text[TEXT_BYTES];
        uint32_t id = ++table->last_id;
        compose_write(table, id, text);
        if (attempt(&v, text))
            buf_put_le32(&table->acknowledged, id);
        else if (!v.c.sock)
            v.node = (v.node + 1) % w->node_count;
    }
}

void survival_work_start(struct task *task, struct survival_work *w)
{
    struct visitor v = visit(task, w, 0, NULL);
    insist(&v, "ALTER SYSTEM SET rebalance_delay = %u", draw(w, 2) ? 2000 : 30000);
    for (uint32_t space = 1; space < SURVIVAL_SPACES; space++) {
        char policy[TEXT_BYTES];
        draw_policy(w, space, policy);
        insist(&v, "CREATE TABLESPACE %s LOCATION '' WITH (%s)", space_names[space], policy);
    }
    insist(&v, "CREATE DATABASE shop TABLESPACE %s", space_names[draw(w, SURVIVAL_SPACES)]);

    for (uint32_t i = 0; i < SURVIVAL_TABLES; i++) {
        w->tables[i] = (struct survival_table){.w = w, .number = i};
        create_table(task, &w->tables[i]);
    }
    w->spans_tables = draw(w, 2);
    w->has_partitions = draw(w, 3) == 0;
    if (w->has_partitions)
        create_partitions(&v);

    w->has_slot = draw(w, 2);
    if (w->has_slot)
        insist(&v, "SELECT pg_create_logical_replication_slot('feed', 'test_decoding')");
    sql_done(&v.c);

    if (draw(w, 4))
        survival_work_settle(task, w);
    for (uint32_t i = 0; i < SURVIVAL_TABLES; i++)
        task_spawn(task_core(task), TASK_TXN, "writer", run_writer, &w->tables[i]);
}

/* ---- the moment ---- */

static enum loss_kind parse_loss(const char *name)
{
    enum loss_kind kind = LOSS_REGION;
    while (kind > LOSS_NONE && strcmp(name, loss_names[kind]) != 0)
        kind--;
    return kind;
}

/* Returns whether the sentence promises that a stream survives the loss of a region. */
static bool promises_stream(const struct survival_work *w, const char *sentence,
                            const bool needs[SURVIVAL_SPACES])
{
    if (!strstr(sentence, "if it stops a tablespace in use"))
        return strstr(sentence, "outlast") != NULL;

    for (uint32_t i = 0; i < SURVIVAL_SPACES; i++)
        if (needs[i] && w->spaces[i] < LOSS_REGION)
            return false;
    return true;
}

/* Returns whether some tablespace is promised more than at the last reading. */
static bool read_promises(struct visitor *v)
{
    enum { LEVEL, SENTENCE, STREAMS, COLUMNS };
    struct survival_work *w = v->w;
    insist(v, "SELECT t ->> 'survives_now', s ->> 'region_loss', s ->> 'region_loss_streams' "
              "FROM cairn_status() s, "
              "json_array_elements(s::json -> 'tablespaces') t ORDER BY t ->> 'name'");
    const char *sentence = sql_cell(&v->c, SENTENCE);
    bool stops_cluster = strstr(sentence, "whole cluster") != NULL;

    bool has_risen = false;
    enum loss_kind lowest = LOSS_ZONE;
    w->logins = stops_cluster ? LOSS_NONE : LOSS_REGION;
    for (uint32_t i = 0; i < SURVIVAL_SPACES; i++) {
        enum loss_kind level = parse_loss(sql_cell(&v->c, i * COLUMNS + LEVEL));
        if ((level < LOSS_REGION) != (stops_cluster || strstr(sentence, space_names[i])))
            survival_work_fail(w, "%s survives %s, but %s", space_names[i], loss_names[level],
                               sentence);
        has_risen |= level > w->spaces[i];
        w->spaces[i] = level;
        w->logins = level > w->logins ? level : w->logins;
        lowest = level < lowest ? level : lowest;
    }

    const char *streams = sql_cell(&v->c, STREAMS);
    w->backups = promises_stream(w, streams, w->was_used) ? LOSS_REGION : lowest;
    w->slots = promises_stream(w, streams, w->was_captured) ? LOSS_REGION : lowest;
    return has_risen;
}

static bool is_all_promised(const struct survival_work *w)
{
    for (uint32_t i = 0; i < SURVIVAL_SPACES; i++)
        if (w->spaces[i] < w->demanded[i])
            return false;
    return true;
}

void survival_work_settle(struct task *task, struct survival_work *w)
{
    struct visitor v = visit(task, w, 0, NULL);
    mono_ns deadline = time_after(task, PATIENCE_MS);
    for (read_promises(&v); !is_all_promised(w); read_promises(&v)) {
        pause_or_give_up(&v, deadline, "the status never promises what the policies demand");
        pause_for(task, 4 * POLL_MS);
    }
    sql_done(&v.c);
}

static void run_table_move(struct task *task, void *arg)
{
    struct survival_table *table = arg;
    struct survival_work *w = table->w;
    struct visitor v = visit(task, w, draw(w, w->node_count), database_of(table));
    char text[TEXT_BYTES];
    snprintf(text, sizeof text, "ALTER TABLE t%u SET TABLESPACE %s", table->number,
             draw_space(table));
    attempt(&v, text);
    sql_done(&v.c);
    w->is_moving_table = false;
}

static void start_change(struct visitor *v)
{
    struct survival_work *w = v->w;
    uint32_t kind = draw(w, 6);
    if (kind < 3) {
        char policy[TEXT_BYTES];
        uint32_t space = 1 + draw(w, SURVIVAL_SPACES - 1);
        draw_policy(w, space, policy);
        insist(v, "ALTER TABLESPACE %s SET (%s)", space_names[space], policy);
    } else if (kind == 3) {
        insist(v, "ALTER SYSTEM SET preferred_leader_region = '%s'",
               survival_region_names[draw(w, 2)]);
    } else if (kind == 4 && !w->is_moving_table) {
        w->is_moving_table = true;
        task_spawn(task_core(v->task), TASK_TXN, "mover", run_table_move,
                   &w->tables[draw(w, SURVIVAL_TABLES)]);
    }
}

void survival_work_advance(struct task *task, struct survival_work *w)
{
    struct visitor v = visit(task, w, draw(w, w->node_count), NULL);
    w->moment_count++;
    start_change(&v);
    pause_for(task, draw(w, 1500));
    read_promises(&v);

    /* A promise is most likely to be wrong when it is new. */
    mono_ns deadline = time_after(task, draw(w, 3) ? WATCH_MS : 0);
    for (bool has_risen = false;
         !has_risen && !is_all_promised(w) && env_mono_ns(task->env) < deadline;) {
        pause_for(task, POLL_MS);
        has_risen = read_promises(&v);
    }
    sql_done(&v.c);
}

void survival_work_choose(struct survival_work *w)
{
    const struct survival_node *victim = &w->nodes[draw(w, w->node_count)];
    enum loss_kind wanted = draw(w, 4) ? LOSS_REGION : LOSS_NODE + draw(w, 2);
    w->loss = wanted < w->logins ? wanted : w->logins;

    for (struct survival_node *node = w->nodes; node < w->nodes + w->node_count; node++) {
        enum loss_kind shared = node == victim               ? LOSS_NODE
                                : node->zone == victim->zone ? LOSS_ZONE
                                                             : LOSS_REGION;
        node->is_lost = node->region == victim->region && shared <= w->loss;
    }
}

/* ---- the checks ---- */

static bool is_promised(struct visitor *v, const struct survival_table *table)
{
    insist(v, "SELECT tablespace FROM cairn_table_placement WHERE relation = 't%u'::regclass",
           table->number);
    for (uint32_t i = 0; i < SURVIVAL_SPACES; i++)
        if (strcmp(sql_cell(&v->c, 0), space_names[i]) == 0)
            return v->w->spaces[i] >= v->w->loss;
    survival_work_fail(v->w, "t%u has no tablespace", table->number);
}

/* Writes and reads the table if it is promised, and returns whether it is. */
static bool check_table(struct visitor *v, struct survival_table *table)
{
    char text[TEXT_BYTES];
    size_t acknowledged_bytes = table->acknowledged.len;
    snprintf(text, sizeof text,
             "INSERT INTO t%u VALUES (-%u) ON CONFLICT DO NOTHING; SELECT id FROM t%u ORDER BY id",
             table->number, v->node + 1, table->number);

    /* A move that was committing at the failure can still change the tablespace. */
    for (mono_ns deadline = time_after(v->task, PATIENCE_MS);;
         pause_or_give_up(v, deadline, text)) {
        if (!is_promised(v, table))
            return false;
        if (attempt(v, text))
            break;
    }

    uint32_t row = 0;
    for (size_t at = 0; at < acknowledged_bytes; at += sizeof(uint32_t)) {
        uint32_t id = load_le32(table->acknowledged.data + at);
        while (row < v->c.n_rows && sql_number(&v->c, row) != id)
            row++;
        if (row == v->c.n_rows)
            survival_work_fail(v->w, "t%u has lost row %u", table->number, id);
    }
    return true;
}

/* The slot must deliver a row that check_table has written through this node. */
static void check_slot(struct visitor *v)
{
    for (mono_ns deadline = time_after(v->task, PATIENCE_MS);;) {
        insist(v,
               "SELECT 1 FROM pg_logical_slot_peek_changes('feed', NULL, NULL) WHERE data LIKE "
               "'%%INSERT: id[integer]:-%u%%'",
               v->node + 1);
        if (v->c.n_rows)
            return;
        pause_or_give_up(v, deadline, "the slot delivers no new row");
    }
}

/* The planner can prune the partitions of neither statement. */
static void check_partitions(struct visitor *v)
{
    for (uint32_t i = 0; i < SURVIVAL_SPACES; i++) {
        if (v->w->spaces[i] < v->w->loss)
            continue;

        insist(v, "INSERT INTO parts SELECT generate_series(%u, %u), %u ON CONFLICT DO NOTHING", i,
               i, v->node);
        insist(v,
               "SELECT id FROM parts WHERE space = (SELECT max(g) FROM generate_series(0, %u) g) "
               "AND id = %u",
               i, v->node);
        if (v->c.n_rows != 1)
            survival_work_fail(v->w, "part%u has lost row %u", i, v->node);
    }
}

struct node_check {
    struct survival_work *w;
    uint32_t node, table_count;
    bool reads_slot;
    struct task *fiber;
};

static void check_node(struct task *task, void *arg)
{
    struct node_check *check = arg;
    struct survival_work *w = check->w;
    for (struct survival_table *table = w->tables; table < w->tables + SURVIVAL_TABLES; table++) {
        struct visitor v = visit(task, w, check->node, database_of(table));
        check->table_count += check_table(&v, table);
        sql_done(&v.c);
    }

    struct visitor v = visit(task, w, check->node, NULL);
    if (w->has_partitions)
        check_partitions(&v);
    if (check->reads_slot)
        check_slot(&v);
    sql_done(&v.c);
}

uint32_t survival_work_check(struct task *task, struct survival_work *w)
{
    struct node_check checks[SURVIVAL_NODES_MAX] = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < w->node_count; i++)
        if (!w->nodes[i].is_lost)
            checks[count++] = (struct node_check){.w = w, .node = i};
    checks[0].reads_slot = w->has_slot && w->slots >= w->loss;

    for (uint32_t i = 0; i < count; i++)
        checks[i].fiber =
            task_spawn_joinable(task_core(task), TASK_TXN, "check", check_node, &checks[i]);
    for (uint32_t i = 0; i < count; i++)
        task_join(task, checks[i].fiber);
    return checks[0].table_count;
}

/* cluster_reshard.c: reads a table with a snapshot from before it was resharded.
 *
 * Every write changes the tables `moved` and `fixed` alike, in one transaction. A reader takes its
 * snapshot from `fixed`, and must later find the same rows in `moved` and in its index, however
 * often that table was resharded meanwhile.
 */
#include <stdio.h>
#include <string.h>

#include "tests/sim/cluster/cluster_change.h"

enum { TWIN_ROWS = 24, TEXT_BYTES = 400 };

static bool step(struct client *cl, const char *text)
{
    return client_did(cl, sql_run(cl->task, &cl->c, "%s", text), text);
}

static void write_twins(struct client *cl)
{
    uint32_t id = (uint32_t)client_draw(cl, TWIN_ROWS);
    uint32_t n = (uint32_t)client_draw(cl, 1000);
    bool deletes = client_chance(cl, 0.3);
    char text[TEXT_BYTES];
    /* The lock on a row of `twin_keys` keeps other writers of this key out of both tables. */
    snprintf(text, sizeof text, "SELECT FROM twin_keys WHERE id = %u FOR UPDATE", id);
    if (!step(cl, "BEGIN") || !step(cl, text))
        return;
    for (int i = 0; i < 2; i++) {
        const char *table = i ? "moved" : "fixed";
        if (deletes)
            snprintf(text, sizeof text, "DELETE FROM %s WHERE id = %u", table, id);
        else
            snprintf(text, sizeof text,
                     "INSERT INTO %s VALUES (%u, %u) ON CONFLICT (id) DO UPDATE SET n = excluded.n",
                     table, id, n);
        if (!step(cl, text))
            return;
    }
    (void)client_fate(cl, sql_run(cl->task, &cl->c, "COMMIT"), "commit of both twins");
}

static bool read_twin(struct client *cl, const char *table, char *out)
{
    enum sql_result result = sql_run(
        cl->task, &cl->c, "SELECT string_agg(id || '=' || n, ' ' ORDER BY id) FROM %s", table);
    if (result == SQL_REFUSED && !cl->w->upgrades && strstr(cl->c.message, "change of the table"))
        cluster_work_fail(cl->w, "resharding failed a read-only transaction: %s", cl->c.message);
    if (!client_did(cl, result, "read of a twin"))
        return false;
    snprintf(out, TEXT_BYTES, "%s", sql_cell(&cl->c, 0));
    return true;
}

/* The reader itself provides the changes between its two reads, through a second connection. */
static void change_meanwhile(const struct client *reader)
{
    struct client cl = {.w = reader->w, .task = reader->task, .changing = true};
    char text[TEXT_BYTES];
    cl.c.answer_ns = reader->c.answer_ns;
    for (int i = 0; i < 3 && (cl.c.sock || client_change_node(&cl)); i++) {
        snprintf(text, sizeof text, "ALTER TABLE moved SET (tablets = %u)",
                 1 + (uint32_t)client_draw(&cl, 6));
        if (i == 1 || client_chance(&cl, 0.2))
            (void)client_fate(&cl, sql_run(cl.task, &cl.c, "%s", text), text);
        else
            write_twins(&cl);
        client_end_block(&cl);
    }
    sql_done(&cl.c);
}

static void read_twins(struct client *cl)
{
    char wanted[TEXT_BYTES], got[TEXT_BYTES];
    bool is_serializable = !cl->w->upgrades && client_chance(cl, 0.3);
    if (!step(cl, is_serializable ? "BEGIN ISOLATION LEVEL SERIALIZABLE READ ONLY"
                                  : "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY") ||
        !read_twin(cl, "fixed", wanted))
        return;
    change_meanwhile(cl);
    for (int i = 0; i < 2; i++) {
        /* The order and the limit, which exceeds TWIN_ROWS, make the index the cheaper way. */
        if (!read_twin(cl, i ? "(TABLE moved ORDER BY n LIMIT 25) sorted" : "moved", got))
            return;
        if (strcmp(wanted, got) != 0)
            cluster_work_fail(cl->w, "a resharded table reads \"%s\" instead of \"%s\"", got,
                              wanted);
    }
    cl->w->result->reads++;
    (void)step(cl, "COMMIT");
}

void reshard_work(struct client *cl)
{
    cl->c.extended = false;
    if (client_chance(cl, 0.7))
        write_twins(cl);
    else
        read_twins(cl);
}

void reshard_prepare(struct task *task, struct cluster_work *w, struct sql_client *c)
{
    char text[TEXT_BYTES];
    work_insist(task, w, c, "CREATE TABLE fixed (id int PRIMARY KEY, n int) WITH (tablets = 1)",
                "42P07");
    work_insist(task, w, c, "CREATE TABLE moved (id int PRIMARY KEY, n int)", "42P07");
    work_insist(task, w, c, "CREATE INDEX moved_n ON moved (n)", "42P07");
    work_insist(task, w, c, "CREATE TABLE twin_keys (id int PRIMARY KEY)", "42P07");
    snprintf(text, sizeof text, "INSERT INTO twin_keys SELECT generate_series(0, %d)", TWIN_ROWS);
    work_insist(task, w, c, text, "23505");
}

/* cluster_distant_behavior.c: what is forwarded to a distant leader costs one round trip, and has
 * the same answer as on the leader's own node. */
#include <stdio.h>
#include <string.h>

#include "base/metric.h"
#include "server/node/node.h"
#include "tests/sim/cluster/cluster_forward.h"

static const char setup[] =
    "CREATE TABLE tally (id int PRIMARY KEY, n int CHECK (n >= 0));"
    "INSERT INTO tally VALUES (1, 0), (2, 0);"
    "CREATE TABLE child (id serial, t int REFERENCES tally DEFERRABLE INITIALLY DEFERRED,"
    "  u uuid DEFAULT uuidv7());"
    "CREATE PROCEDURE put(x int) LANGUAGE plpgsql AS $$ BEGIN"
    "  UPDATE tally SET n = 1; RAISE NOTICE 'put'; INSERT INTO child (t) VALUES (x);"
    "  IF x = 2 THEN SET app.kept = 'yes'; END IF; END $$";

/* Each text runs with 1 in place of the question mark, and then with 9, which makes most fail. */
static const struct request {
    bool is_forwarded;
    const char *text;
} requests[] = {
    {true, "INSERT INTO child (t) VALUES (?) RETURNING id = lastval()"},
    {true, "CALL put(?)"},
    {true, "DO $$ BEGIN CALL put(?); END $$"},
    {true, "UPDATE tally SET n = 3; SELECT n FROM tally; CALL put(?)"},
    {true, "CALL put(1); UPDATE tally SET n = 5 - ?; SELECT n FROM tally"},
    {false, "BEGIN; CALL put(?); COMMIT"},
    {false, "CALL put(?); SET app.other = 1"},
    {false, "DO $$ BEGIN CALL put(?); COMMIT; END $$"},
};

static void expect(struct forward_scene *f, bool holds, const char *what, const char *text)
{
    if (!holds)
        cluster_work_fail(f->w->work, "%s: %s (%s)", what, text, f->far.message);
}

static int64_t count_round_trips(const struct forward_scene *f)
{
    return metric_total(f->origin->node->runtime->metrics, METRIC_sql_round_trips);
}

static void check_request(struct forward_scene *f, const struct request *r)
{
    char text[200];
    (void)snprintf(text, sizeof text, "%s", r->text);
    char *value = strchr(text, '?');

    *value = '1';
    expect(f, !forward_scene_compare(f, text), "its first run was forwarded", text);
    expect(f, forward_scene_compare(f, text) == r->is_forwarded, "it ran on the wrong node", text);

    int64_t before = count_round_trips(f);
    forward_scene_must(f, &f->far, text);
    expect(f, (count_round_trips(f) == before + 1) == r->is_forwarded, "wrong round trips", text);

    *value = '9';
    expect(f, forward_scene_compare(f, text) == r->is_forwarded, "it ran on the wrong node", text);
}

/* A statement that returns after nextval takes effect once, and is not forwarded again. */
static void check_return(struct forward_scene *f)
{
    expect(f, !forward_scene_compare(f, "CALL put(2)"), "it was forwarded", "SET");
    expect(f, !forward_scene_compare(f, "CALL put(1)"), "it was forwarded again", "SET");
    forward_scene_must(f, &f->far, "SHOW app.kept");
    forward_scene_must(f, &f->far, "SELECT count(*) FROM child WHERE t = 2");
    expect(f, sql_number(&f->far, 0) == 2, "it did not take effect once", "SET");
}

/* NOTIFY stays at the origin, because the loss of its sender disconnects the listeners. */
static void check_notification(struct forward_scene *f, int id)
{
    struct buf messages = {0};
    int64_t before = forward_scene_count(f);
    f->far.transcript = &messages;
    (void)sql_run(f->task, &f->far, "UPDATE tally SET n = 0 WHERE id >= %d; NOTIFY news", id);
    f->far.transcript = NULL;

    uint32_t count = 0;
    for (size_t at = 0; at < messages.len; at += 1 + load_be32(messages.data + at + 1))
        count += messages.data[at] == 'A';
    expect(f, count == 1 && strcmp(f->far.tag, "NOTIFY") == 0, "it did not notify once", "NOTIFY");
    expect(f, forward_scene_count(f) == before, "it was forwarded", "NOTIFY");
    buf_done(&messages);
}

/* Each statement of a string has the whole statement_timeout. */
static void check_timeout(struct forward_scene *f)
{
    static const char text[] =
        "UPDATE tally SET n = 0; UPDATE tally SET n = 1; UPDATE tally SET n = 2";
    forward_scene_must(f, &f->far, text);
    expect(f, forward_scene_compare(f, text), "it was not forwarded", text);
    forward_scene_must(f, &f->far, "SET statement_timeout = 1000");
    expect(f, !forward_scene_compare(f, text), "it was forwarded with a timeout", text);
}

/* A leader that stops returns a waiting statement, which must not see that as a cancel. */
static void check_stop(struct forward_scene *f)
{
    static const char text[] = "DO $$ BEGIN UPDATE tally SET n = 4; UPDATE tally SET n = 5;"
                               "EXCEPTION WHEN query_canceled THEN NULL; END $$";
    forward_scene_take_places(f);
    forward_scene_must(f, &f->far, text);
    expect(f, forward_scene_compare(f, text), "it was not forwarded", text);

    forward_scene_must(f, &f->near, "UPDATE tally SET n = 0");
    forward_scene_must(f, &f->near, "BEGIN; UPDATE tally SET n = 1");
    forward_scene_send(f, &f->far, text);
    forward_scene_pause(f, 100 * SIM_MS);
    world_stop(f->w, f->leader->i, 3 * SIM_SECOND);
    expect(f, sql_await(f->task, &f->far, 'Z', NULL) == SQL_DONE, "it failed", text);

    forward_scene_must(f, &f->far, "SELECT min(n) FROM tally");
    expect(f, sql_number(&f->far, 0) == 5, "it had no effect", text);
}

void distant_check_behavior(struct forward_scene *f)
{
    forward_scene_must(f, &f->near, setup);
    forward_scene_gather(f); /* The system group has the sequence. */
    for (size_t i = 0; i < sizeof requests / sizeof *requests; i++)
        check_request(f, &requests[i]);
    check_return(f);

    forward_scene_must(f, &f->far, "LISTEN news");
    check_notification(f, 1);
    check_notification(f, 1);
    check_notification(f, 9);

    check_timeout(f);
    check_stop(f);
}

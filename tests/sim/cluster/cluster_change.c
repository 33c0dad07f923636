/* cluster_change.c: the simulated clients that use and alter tables concurrently. */
#include "tests/sim/cluster/cluster_change.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/runtime/core.h"
#include "tests/sim/env_sim.h"

bool change_parse(const char *text, uint32_t *kinds)
{
    static const char *const names[] = {
#define CHANGE(symbol, name, weight) name,
#include "tests/sim/cluster/cluster_changes.def"
#undef CHANGE
    };
    *kinds = strcmp(text, "all") == 0 ? (1u << CHANGE_KINDS) - 1 : 0;
    if (*kinds || strcmp(text, "none") == 0)
        return true;
    for (size_t len; *text; text += len + (text[len] == ',')) {
        len = strcspn(text, ",");
        int i = 0;
        while (i < CHANGE_KINDS && (strlen(names[i]) != len || strncmp(names[i], text, len) != 0))
            i++;
        if (i == CHANGE_KINDS)
            return false;
        *kinds |= 1u << i;
    }
    return true;
}

/* ---- statement outcomes ---- */

/* Returns true if the statement failed with one of the SQLSTATEs in `also`, which are expected in
 * addition to those that faults cause. */
static bool is_expected(const struct client *cl, enum sql_result result, const char *also)
{
    return result == SQL_REFUSED && also && strstr(also, cl->c.sqlstate);
}

static uint8_t fate(struct client *cl, enum sql_result result, const char *also, const char *text)
{
    if (!is_expected(cl, result, also))
        return client_fate(cl, result, text);
    cl->w->result->refused++;
    return FATE_NOT;
}

static bool did(struct client *cl, enum sql_result result, const char *also, const char *text)
{
    return !is_expected(cl, result, also) && client_did(cl, result, text);
}

static bool step(struct client *cl, const char *also, const char *text)
{
    return did(cl, sql_run(cl->task, &cl->c, "%s", text), also, text);
}

/* Runs a schema change and returns its outcome (enum fate). The change either autocommits or runs
 * in a transaction block that stays open for a while and may be rolled back. */
static uint8_t run_change(struct client *cl, const char *also, const char *text)
{
    struct sql_client *c = &cl->c;
    cl->w->result->changes++;
    c->extended = client_chance(cl, 0.3);
    if (client_chance(cl, 0.6))
        return fate(cl, sql_run(cl->task, c, "%s", text), also, text);
    if (!step(cl, NULL, client_begin(cl)) || !step(cl, also, text))
        return FATE_NOT;
    client_pause(cl, 300);
    if (client_chance(cl, 0.1))
        return FATE_NOT; /* client_end_block() rolls the transaction back. */
    return fate(cl, sql_run(cl->task, c, "COMMIT"), also, text);
}

/* Runs n statements in one transaction and returns its outcome (enum fate). */
static uint8_t run_block(struct client *cl, const char *also, uint32_t n, char text[][160])
{
    cl->w->result->changes++;
    cl->c.extended = false;
    if (!step(cl, NULL, client_begin(cl)))
        return FATE_NOT;
    for (uint32_t i = 0; i < n; i++)
        if (!step(cl, also, text[i]))
            return FATE_NOT;
    client_pause(cl, 100);
    return fate(cl, sql_run(cl->task, &cl->c, "COMMIT"), also, text[0]);
}

/* ---- reads and writes ---- */

static void insert_row(struct client *cl, uint32_t t)
{
    struct changes *ch = cl->w->changed;
    if (ch->n_rows[t] == CHANGE_ROWS)
        return;
    uint32_t id = ch->n_rows[t]++;
    ch->rows[t][id].made = FATE_UNKNOWN;
    /* A foreign key violation (23503) is expected, because the referenced row of the table
     * `keepers` may be temporarily deleted. */
    ch->rows[t][id].made =
        fate(cl,
             sql_run(cl->task, &cl->c, "INSERT INTO c%u (id, v, k, n) VALUES (%u, %u, %u, 0)", t,
                     id, id % CHANGE_VALUES, id % CHANGE_KEEPERS),
             "23503", "insert into a changed table");
}

/* Inserts a row that violates a CHECK, foreign key or NOT NULL constraint, if that constraint
 * currently exists. */
static void insert_bad_row(struct client *cl, uint32_t t)
{
    static const char *const values[] = {"-1, 0", "1, 99", "1, NULL"};
    uint32_t id = CHANGE_BAD + cl->w->changed->n_bad++;
    fate(cl,
         sql_run(cl->task, &cl->c, "INSERT INTO c%u (id, v, k, n) VALUES (%u, %s, 0)", t, id,
                 values[client_draw(cl, 3)]),
         "23514 23503 23502", "insert of a row that may be forbidden");
}

/* Picks a random row id. Returns true if the row's insert was acknowledged and no client is
 * deleting it. */
static bool choose_row(struct client *cl, uint32_t t, uint32_t *id)
{
    struct changes *ch = cl->w->changed;
    if (!ch->n_rows[t])
        return false;
    *id = (uint32_t)client_draw(cl, ch->n_rows[t]);
    return ch->rows[t][*id].made == FATE_DONE && ch->rows[t][*id].gone == FATE_OPEN;
}

static void update_row(struct client *cl, uint32_t t)
{
    uint32_t id;
    if (!choose_row(cl, t, &id))
        return;
    struct change_row *row = &cl->w->changed->rows[t][id];
    const char *also = client_chance(cl, 0.5) ? ", v = (v + 1) % 7" : "";
    uint8_t what = client_fate(
        cl, sql_run(cl->task, &cl->c, "UPDATE c%u SET n = n + 1%s WHERE id = %u", t, also, id),
        "update of a changed table");
    row->done += what == FATE_DONE;
    row->unknown += what == FATE_UNKNOWN;
    if (what == FATE_DONE && row->gone == FATE_OPEN && strcmp(cl->c.tag, "UPDATE 1"))
        cluster_work_fail(cl->w, "row %u of c%u was acknowledged, an update meets \"%s\"", id, t,
                          cl->c.tag);
}

static void delete_row(struct client *cl, uint32_t t)
{
    uint32_t id;
    if (!choose_row(cl, t, &id))
        return;
    struct change_row *row = &cl->w->changed->rows[t][id];
    row->gone = FATE_UNKNOWN;
    uint8_t what =
        client_fate(cl, sql_run(cl->task, &cl->c, "DELETE FROM c%u WHERE id = %u", t, id),
                    "delete from a changed table");
    row->gone = what == FATE_NOT ? FATE_OPEN : what;
}

/* Updates one row in each of the two tables, in random order, within one transaction. */
static void write_many(struct client *cl)
{
    uint32_t t = (uint32_t)client_draw(cl, CHANGE_TABLES), id[2];
    struct sql_client *c = &cl->c;
    bool first = choose_row(cl, t, &id[t]), second = choose_row(cl, !t, &id[!t]);
    if (!first || !second || !step(cl, NULL, client_begin(cl)))
        return;
    for (uint32_t i = 0; i < 2; i++, t = !t)
        if (!client_did(cl,
                        sql_run(cl->task, c, "UPDATE c%u SET n = n + 1 WHERE id = %u", t, id[t]),
                        "update of a changed table"))
            return;
    client_pause(cl, 30);
    uint8_t what = client_fate(cl, sql_run(cl->task, c, "COMMIT"), "commit of two changed tables");
    for (uint32_t i = 0; i < 2; i++) {
        cl->w->changed->rows[i][id[i]].done += what == FATE_DONE;
        cl->w->changed->rows[i][id[i]].unknown += what == FATE_UNKNOWN;
    }
}

static void read_row(struct client *cl, uint32_t t)
{
    uint32_t id;
    if (!choose_row(cl, t, &id))
        return;
    struct change_row *row = &cl->w->changed->rows[t][id];
    uint32_t done = row->done;
    if (!client_did(cl, sql_run(cl->task, &cl->c, "SELECT n, v FROM c%u WHERE id = %u", t, id),
                    "read of a changed table"))
        return;
    cl->w->result->reads++;
    if (row->gone == FATE_OPEN && (cl->c.n_rows != 1 || sql_number(&cl->c, 0) < done))
        cluster_work_fail(cl->w, "row %u of c%u was changed %u times, and reads \"%s\"", id, t,
                          done, sql_cell(&cl->c, 0));
}

static void move_keeper(struct client *cl)
{
    uint32_t k = (uint32_t)client_draw(cl, CHANGE_KEEPERS);
    uint8_t what = fate(cl, sql_run(cl->task, &cl->c, "DELETE FROM keepers WHERE id = %u", k),
                        "23503", "delete of a keeper");
    struct err err;
    /* Reinsert the row, because other clients reference it. */
    while (what != FATE_NOT && !cl->w->stop && !cl->w->result->failed) {
        if (cl->c.sock || client_change_node(cl))
            what = fate(cl, sql_run(cl->task, &cl->c, "INSERT INTO keepers VALUES (%u)", k),
                        "23505", "insert of a keeper");
        if (what == FATE_DONE || (!strcmp(cl->c.sqlstate, "23505")))
            return;
        what = FATE_UNKNOWN;
        (void)!task_sleep(cl->task, 20 * SIM_MS, &err);
    }
}

static void fill_spool(struct client *cl)
{
    struct changes *ch = cl->w->changed;
    if (ch->n_ticks == CHANGE_TICKS)
        return;
    uint32_t i = ch->n_ticks++;
    struct change_tick *tick = &ch->ticks[i];
    *tick = (struct change_tick){.from = ch->now++, .to = UINT32_MAX, .fate = FATE_UNKNOWN};
    tick->truncate = cl->w->changes & 1u << CHANGE_TRUNCATE && client_chance(cl, 0.15);
    if (tick->truncate)
        tick->fate = run_change(cl, NULL, "TRUNCATE spool");
    else
        tick->fate = client_fate(cl, sql_run(cl->task, &cl->c, "INSERT INTO spool VALUES (%u)", i),
                                 "insert into a truncated table");
    if (tick->fate != FATE_UNKNOWN)
        tick->to = ch->now++;
}

static void use_tables(struct client *cl)
{
    uint32_t t = (uint32_t)client_draw(cl, CHANGE_TABLES);
    uint64_t what = client_draw(cl, 100);
    cl->c.extended = client_chance(cl, 0.4);
    if (what < 30)
        insert_row(cl, t);
    else if (what < 33)
        insert_bad_row(cl, t);
    else if (what < 55)
        update_row(cl, t);
    else if (what < 60)
        delete_row(cl, t);
    else if (what < 68)
        write_many(cl);
    else if (what < 88)
        read_row(cl, t);
    else if (what < 90)
        move_keeper(cl);
    else
        fill_spool(cl);
}

/* ---- creating and dropping indexes, columns and constraints ---- */

static const char *const prefixes[CHANGE_KINDS] = {[CHANGE_COLUMN] = "x",
                                                   [CHANGE_INDEX] = "i",
                                                   [CHANGE_CONCURRENT] = "i",
                                                   [CHANGE_CHECK] = "h",
                                                   [CHANGE_FOREIGN] = "f"};

void change_thing_name(const struct changes *ch, uint32_t i, char *out, size_t size)
{
    snprintf(out, size, "%s%u", prefixes[ch->things[i].kind], i);
}

/* Deletes the rows that would make adding a constraint fail. */
static void clear_bad(struct client *cl, uint32_t t, const char *where)
{
    char text[120];
    snprintf(text, sizeof text, "DELETE FROM c%u WHERE %s", t, where);
    cl->c.extended = false;
    step(cl, NULL, text);
}

static void write_index(struct client *cl, uint32_t t, const char *name, bool concurrent,
                        char *text, size_t size)
{
    static const char *const columns[] = {"v", "n", "v, n", "k, id", "v DESC, id"};
    bool unique = client_chance(cl, 0.3);
    snprintf(text, size, "CREATE %sINDEX %s%s ON c%u (%s)", unique ? "UNIQUE " : "",
             concurrent ? "CONCURRENTLY " : "", name, t,
             unique ? "id, v" : columns[client_draw(cl, 5)]);
}

/* Checks the default value of a newly added column. The caller has switched to another node. */
static void read_new_column(struct client *cl, uint32_t i)
{
    const struct change_thing *thing = &cl->w->changed->things[i];
    enum sql_result r =
        sql_run(cl->task, &cl->c, "SELECT x%u FROM c%u WHERE id = 0", i, thing->table);
    bool dropped = thing->gone != FATE_OPEN;
    if (did(cl, r, dropped ? "42703" : NULL, "read of a new column") && cl->c.n_rows == 1 &&
        sql_number(&cl->c, 0) != i)
        cluster_work_fail(cl->w, "new column x%u reads \"%s\"", i, sql_cell(&cl->c, 0));
}

static void make_thing(struct client *cl, enum change_kind kind)
{
    struct changes *ch = cl->w->changed;
    if (ch->n_things == CHANGE_THINGS)
        return;
    uint32_t i = ch->n_things++, t = (uint32_t)client_draw(cl, CHANGE_TABLES);
    struct change_thing *thing = &ch->things[i];
    const char *also = NULL;
    char name[16], text[200];
    *thing =
        (struct change_thing){.kind = (uint8_t)kind, .table = (uint8_t)t, .made = FATE_UNKNOWN};
    change_thing_name(ch, i, name, sizeof name);
    switch (kind) {
    case CHANGE_COLUMN:
        snprintf(text, sizeof text, "ALTER TABLE c%u ADD COLUMN %s int DEFAULT %u", t, name, i);
        break;
    case CHANGE_CHECK:
        clear_bad(cl, t, "v < 0");
        also = "23514";
        snprintf(text, sizeof text, "ALTER TABLE c%u ADD CONSTRAINT %s CHECK (v >= 0)", t, name);
        break;
    case CHANGE_FOREIGN:
        clear_bad(cl, t, "k = 99");
        also = "23503";
        snprintf(text, sizeof text,
                 "ALTER TABLE c%u ADD CONSTRAINT %s FOREIGN KEY (k) REFERENCES keepers", t, name);
        break;
    default:
        write_index(cl, t, name, kind == CHANGE_CONCURRENT, text, sizeof text);
    }
    /* A concurrent index build cannot run in a transaction block, and may leave an invalid index if
     * it fails. */
    if (kind == CHANGE_CONCURRENT) {
        cl->w->result->changes++;
        thing->made = client_fate(cl, sql_run(cl->task, &cl->c, "%s", text), text);
        if (thing->made == FATE_NOT)
            thing->made = FATE_UNKNOWN;
        if (thing->made == FATE_DONE && i % 2) { /* No other client drops it meanwhile. */
            thing->made = FATE_UNKNOWN;
            snprintf(text, sizeof text, "REINDEX INDEX CONCURRENTLY %s", name);
            (void)client_fate(cl, sql_run(cl->task, &cl->c, "%s", text), text);
            thing->made = FATE_DONE;
        }
    } else {
        thing->made = run_change(cl, also, text);
    }
    if (thing->made == FATE_DONE && kind == CHANGE_COLUMN && client_change_node(cl))
        read_new_column(cl, i);
}

static void drop_thing(struct client *cl, enum change_kind kind)
{
    struct changes *ch = cl->w->changed;
    char name[16], text[120];
    uint32_t i = ch->n_things;
    while (i > 0 && (ch->things[i - 1].kind != kind || ch->things[i - 1].made != FATE_DONE ||
                     ch->things[i - 1].gone != FATE_OPEN))
        i--;
    if (i-- == 0)
        return;
    struct change_thing *thing = &ch->things[i];
    change_thing_name(ch, i, name, sizeof name);
    if (kind == CHANGE_INDEX || kind == CHANGE_CONCURRENT)
        snprintf(text, sizeof text, "DROP INDEX %s", name);
    else
        snprintf(text, sizeof text, "ALTER TABLE c%u DROP %s %s", thing->table,
                 kind == CHANGE_COLUMN ? "COLUMN" : "CONSTRAINT", name);
    thing->gone = FATE_UNKNOWN;
    uint8_t what = run_change(cl, NULL, text);
    thing->gone = what == FATE_NOT ? FATE_OPEN : what;
}

/* ---- changes of the whole table ---- */

static void set_not_null(struct client *cl, uint32_t t)
{
    char text[120];
    bool set = client_chance(cl, 0.6);
    if (set)
        clear_bad(cl, t, "k IS NULL");
    snprintf(text, sizeof text, "ALTER TABLE c%u ALTER k %s NOT NULL", t, set ? "SET" : "DROP");
    run_change(cl, "23502", text);
}

static void retype(struct client *cl, uint32_t t)
{
    static const char *const types[] = {"int", "bigint", "numeric", "smallint"};
    char text[120];
    snprintf(text, sizeof text, "ALTER TABLE c%u ALTER COLUMN v TYPE %s", t,
             types[client_draw(cl, 4)]);
    run_change(cl, "55000", text); /* A resumed job fails if the column has another type. */
}

static void reshard(struct client *cl, uint32_t t)
{
    char text[120];
    uint32_t n = (uint32_t)client_draw(cl, 8);
    if (n)
        snprintf(text, sizeof text, "ALTER TABLE c%u SET (tablets = %u)", t, n);
    else
        snprintf(text, sizeof text, "ALTER TABLE c%u RESET (tablets)", t);
    /* Only the root of a family can have a number of tablets. */
    run_change(cl, cl->w->changes & 1u << CHANGE_COLOCATE ? "22023" : NULL, text);
}

/* 55000 is expected before an upgrade is finalized, and while c0 has no distribution column. */
static void colocate(struct client *cl, uint32_t t)
{
    char text[120];
    if (client_chance(cl, 0.25)) {
        reshard(cl, t);
        return;
    }
    if (client_chance(cl, 0.2))
        snprintf(text, sizeof text, "ALTER TABLE c%u RESET (distribute_by)", t);
    else
        snprintf(text, sizeof text, "ALTER TABLE c%u SET (distribute_by = id%s)", t,
                 t && client_chance(cl, 0.7) ? ", colocate_with = c0" : "");
    run_change(cl, "55000", text);
}

static void change_key(struct client *cl, uint32_t t)
{
    char text[2][160];
    snprintf(text[0], sizeof text[0], "ALTER TABLE c%u DROP CONSTRAINT c%u_pkey", t, t);
    snprintf(text[1], sizeof text[1], "ALTER TABLE c%u ADD CONSTRAINT c%u_pkey PRIMARY KEY (%s)", t,
             t, client_chance(cl, 0.5) ? "id" : "id, n");
    run_block(cl, NULL, 2, text);
}

/* Renames a table or column and renames it back in one transaction. Other sessions must never see
 * the temporary name. */
static void rename_back(struct client *cl, uint32_t t)
{
    char text[2][160];
    if (client_chance(cl, 0.5)) {
        snprintf(text[0], sizeof text[0], "ALTER TABLE c%u RENAME TO other%u", t, t);
        snprintf(text[1], sizeof text[1], "ALTER TABLE other%u RENAME TO c%u", t, t);
    } else {
        snprintf(text[0], sizeof text[0], "ALTER TABLE c%u RENAME COLUMN n TO other", t);
        snprintf(text[1], sizeof text[1], "ALTER TABLE c%u RENAME COLUMN other TO n", t);
    }
    run_block(cl, NULL, 2, text);
}

/* Locks a table in a mode that blocks writers, and checks that two reads return the same result. */
static void lock_table(struct client *cl, uint32_t t)
{
    static const char *const modes[] = {"SHARE", "SHARE ROW EXCLUSIVE", "EXCLUSIVE",
                                        "ACCESS EXCLUSIVE"};
    const char *mode = modes[client_draw(cl, 4)];
    char text[120], first[60];
    cl->w->result->changes++;
    snprintf(text, sizeof text, "LOCK TABLE c%u IN %s MODE", t, mode);
    if (!step(cl, NULL, client_begin(cl)) || !step(cl, NULL, text))
        return;
    for (int i = 0; i < 2; i++) {
        snprintf(text, sizeof text, "SELECT count(*) || '/' || coalesce(sum(n), 0) FROM c%u", t);
        if (!step(cl, NULL, text))
            return;
        if (i == 0)
            snprintf(first, sizeof first, "%s", sql_cell(&cl->c, 0));
        else if (strcmp(first, sql_cell(&cl->c, 0)))
            cluster_work_fail(cl->w, "c%u, locked in %s mode, goes from %s to %s rows/updates", t,
                              mode, first, sql_cell(&cl->c, 0));
        client_pause(cl, 200);
    }
    client_did(cl, sql_run(cl->task, &cl->c, "COMMIT"), "end of a lock");
}

/* Inserts into `tickets` or restarts its identity. The restart must take effect on all nodes
 * together with the TRUNCATE. */
static void restart_identity(struct client *cl)
{
    if (client_chance(cl, 0.6)) {
        step(cl, NULL, "INSERT INTO tickets SELECT FROM generate_series(1, 3)");
        return;
    }
    char text[2][160] = {"TRUNCATE tickets RESTART IDENTITY",
                         "INSERT INTO tickets SELECT FROM generate_series(1, 2)"};
    run_block(cl, NULL, 2, text);
}

/* Checks that the view `mark` reflects every redefinition that was acknowledged before the read
 * began, on any node. */
static void read_mark(struct client *cl)
{
    struct changes *ch = cl->w->changed;
    uint32_t from = ch->now++;
    if (!step(cl, NULL, "SELECT i FROM mark"))
        return;
    uint32_t i = (uint32_t)sql_number(&cl->c, 0);
    if (i >= ch->n_marks || ch->marks[i].fate == FATE_NOT) {
        cluster_work_fail(cl->w, "view mark says %u, which was refused", i);
        return;
    }
    for (uint32_t k = 0; k < ch->n_marks; k++)
        if (ch->marks[k].fate == FATE_DONE && ch->marks[k].from > ch->marks[i].to &&
            ch->marks[k].to < from)
            cluster_work_fail(cl->w, "view mark says %u after it became %u", i, k);
}

static void replace_view(struct client *cl)
{
    struct changes *ch = cl->w->changed;
    char text[120];
    if (client_chance(cl, 0.6) || ch->n_marks == CHANGE_TICKS) {
        read_mark(cl);
        return;
    }
    uint32_t i = ch->n_marks++;
    struct change_tick *mark = &ch->marks[i];
    *mark = (struct change_tick){.from = ch->now++, .to = UINT32_MAX, .fate = FATE_UNKNOWN};
    snprintf(text, sizeof text, "CREATE OR REPLACE VIEW mark AS SELECT %u AS i", i);
    mark->fate = run_change(cl, NULL, text);
    if (mark->fate != FATE_UNKNOWN)
        mark->to = ch->now++;
}

/* Creates, uses, alters or drops the table `pa`, its children and its view, racing with other
 * clients. */
static void change_family(struct client *cl)
{
    static const char *const texts[] = {
        "CREATE TABLE pa (id int PRIMARY KEY)",
        "CREATE TABLE pa (id int PRIMARY KEY)",
        "CREATE TABLE ch%u (id int PRIMARY KEY, p int REFERENCES pa)",
        "CREATE TABLE ch%u (id int PRIMARY KEY, p int REFERENCES pa)",
        "CREATE TABLE ch%u (id int PRIMARY KEY, p int REFERENCES pa)",
        "CREATE VIEW pv AS SELECT id FROM pa",
        "INSERT INTO pa SELECT coalesce(max(id), 0) + 1 FROM pa",
        "INSERT INTO ch%u SELECT max(id), max(id) FROM pa",
        "ALTER TABLE pa ADD COLUMN IF NOT EXISTS y%u int DEFAULT 5",
        "ALTER TABLE ch%u ADD COLUMN IF NOT EXISTS z int",
        "SELECT * FROM pv",
        "SELECT * FROM ch%u JOIN pa ON pa.id = p",
        "DROP VIEW pv",
        "DROP TABLE ch%u",
        "DROP TABLE pa",
        "DROP TABLE pa CASCADE",
    };
    /* These errors are expected from races: an object exists or is missing, a row violates a
     * constraint, or dependent objects remain. */
    const char *also = "42P07 42710 42P01 42701 42703 23505 23503 23502 2BP01";
    char text[160];
    snprintf(text, sizeof text, texts[client_draw(cl, sizeof texts / sizeof *texts)],
             (uint32_t)client_draw(cl, 3));
    run_change(cl, also, text);
}

/* ---- choosing the next operation ---- */

static enum change_kind choose_kind(struct client *cl)
{
    static const uint8_t weights[] = {
#define CHANGE(symbol, name, weight) weight,
#include "tests/sim/cluster/cluster_changes.def"
#undef CHANGE
    };
    uint32_t all = 0, at = 0;
    for (int i = 0; i < CHANGE_KINDS; i++)
        all += cl->w->changes >> i & 1 ? weights[i] : 0;
    uint64_t drawn = client_draw(cl, all);
    for (int i = 0;; i++) {
        at += cl->w->changes >> i & 1 ? weights[i] : 0;
        if (drawn < at)
            return (enum change_kind)i;
    }
}

void change_work(struct client *cl)
{
    if (cl->w->changes == 1u << CHANGE_TABLETS && client_chance(cl, 0.3)) {
        reshard_work(cl);
        return;
    }
    if (client_chance(cl, 0.85)) {
        use_tables(cl);
        return;
    }
    uint32_t t = (uint32_t)client_draw(cl, CHANGE_TABLES);
    enum change_kind kind = choose_kind(cl);
    switch (kind) {
    case CHANGE_NOT_NULL:
        set_not_null(cl, t);
        break;
    case CHANGE_RETYPE:
        retype(cl, t);
        break;
    case CHANGE_PRIMARY:
        change_key(cl, t);
        break;
    case CHANGE_TABLETS:
        reshard(cl, t);
        break;
    case CHANGE_COLOCATE:
        colocate(cl, t);
        break;
    case CHANGE_RENAME:
        rename_back(cl, t);
        break;
    case CHANGE_LOCK:
        lock_table(cl, t);
        break;
    case CHANGE_TRUNCATE:
        fill_spool(cl);
        break;
    case CHANGE_IDENTITY:
        restart_identity(cl);
        break;
    case CHANGE_VIEW:
        replace_view(cl);
        break;
    case CHANGE_CASCADE:
        change_family(cl);
        break;
    default:
        if (client_chance(cl, 0.6))
            make_thing(cl, kind);
        else
            drop_thing(cl, kind);
    }
}

void change_prepare(struct task *task, struct cluster_work *w, struct sql_client *c)
{
    char text[200];
    w->changed = calloc(1, sizeof *w->changed);
    if (!w->changed)
        abort();
    work_insist(task, w, c, "CREATE TABLE keepers (id int PRIMARY KEY)", "42P07");
    work_insist(task, w, c, "CREATE TABLE spool (i int PRIMARY KEY)", "42P07");
    work_insist(task, w, c, "CREATE TABLE tickets (i serial PRIMARY KEY)", "42P07");
    work_insist(task, w, c, "CREATE OR REPLACE VIEW mark AS SELECT 0 AS i", "42P07");
    w->changed->marks[0] = (struct change_tick){.fate = FATE_DONE};
    w->changed->n_marks = 1;
    if (w->changes == 1u << CHANGE_TABLETS)
        reshard_prepare(task, w, c);
    snprintf(text, sizeof text, "INSERT INTO keepers SELECT generate_series(0, %d)",
             CHANGE_KEEPERS - 1);
    work_insist(task, w, c, text, "23505");
    for (uint32_t t = 0; t < CHANGE_TABLES; t++) {
        snprintf(
            text, sizeof text,
            "CREATE TABLE c%u (id int PRIMARY KEY, v int, k int, n bigint) WITH (tablets = %u)", t,
            prng_chance(&w->prng, 0.5) ? 3 : 1);
        work_insist(task, w, c, text, "42P07");
    }
}

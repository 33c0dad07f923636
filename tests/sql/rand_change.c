/* rand_change.c: tables that are filled, altered, indexed, emptied, dropped and made again in any
 * order, in transactions with savepoints.
 *
 * The generator keeps the shape of every table (struct rand_shapes) as the statements that
 * succeeded left it, so that most of the next ones do too; a rollback brings an older one back.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/sql/rand.h"

static const char column_types[] = "iiilntvdpb";

static const char *name_of(const struct rand_shape *t)
{
    return t->name;
}

static struct rand_change_column *pick_column(struct rand_gen *g, struct rand_shape *t)
{
    return &t->columns[rand_draw(g, (unsigned)t->n)];
}

static struct rand_change_column *add_column(struct rand_gen *g, struct rand_shape *t)
{
    char letter = (char)('a' + rand_draw(g, 8));
    for (int i = 0; i < t->n; i++)
        if (t->columns[i].letter == letter) { /* most often one that is free */
            letter = (char)('a' + rand_draw(g, 8));
            i = rand_chance(g, 90) ? -1 : t->n;
        }
    struct rand_change_column *c = &t->columns[t->n < RAND_CHANGE_COLUMNS ? t->n++ : t->n - 1];
    *c = (struct rand_change_column){.letter = letter,
                                     .type = column_types[rand_draw(g, sizeof column_types - 1)]};
    return c;
}

/* A value of row `n` (an SQL expression) of a type; `unique`: another one for each row. */
static void put_row_value(struct rand_gen *g, char type, const char *n, bool unique)
{
    unsigned every = unique ? 1000000 : 2 + rand_draw(g, 40);
    if (!unique && rand_chance(g, 15))
        fprintf(g->out, "CASE WHEN %s %% 3 > 0 THEN ", n);
    else
        every = unique ? every : every + 1;
    bool holes = !unique && every % 2 == 0;
    if (holes)
        fprintf(g->out, "nullif(");
    if (type == 't' || type == 'v')
        fprintf(g->out, "'r' || %s %% %u", n, every);
    else if (type == 'n')
        fprintf(g->out, "%s %% %u + 0.50", n, every);
    else if (type == 'd' || type == 'p')
        fprintf(g->out, "date '2024-01-01' + %s %% %u", n, every);
    else if (type == 'b')
        fprintf(g->out, "%s %% %u > 3", n, every);
    else
        fprintf(g->out, "%s %% %u", n, every);
    if (holes)
        fprintf(g->out, ", NULL)");
}

static void create_table(struct rand_gen *g, struct rand_shape *t)
{
    int columns = 1 + (int)rand_draw(g, 4);
    t->n = t->n_indexes = 0;
    t->key = 0;
    t->exists = true;
    fprintf(g->out, "CREATE TABLE %s (", name_of(t));
    for (int i = 0; i < columns; i++) {
        const struct rand_change_column *c = add_column(g, t);
        fprintf(g->out, "%s%c %s", i ? ", " : "", c->letter, rand_type_name(c->type));
        if (!t->key && rand_chance(g, 30) && strchr("ilt", c->type)) {
            fputs(" PRIMARY KEY", g->out);
            t->key = c->letter;
        } else if (rand_chance(g, 10)) {
            fputs(" UNIQUE", g->out);
        } else if (rand_chance(g, 20)) {
            fputs(" DEFAULT ", g->out);
            rand_value(g, c->type);
        }
    }
    fprintf(g->out, ") WITH (tablets = %u)", 1 + rand_draw(g, 3));
}

static void put_names(struct rand_gen *g, const struct rand_shape *t)
{
    for (int i = 0; i < t->n; i++)
        fprintf(g->out, "%s%c", i ? ", " : " (", t->columns[i].letter);
    fputs(")", g->out);
}

static void fill(struct rand_gen *g, const struct rand_shape *t)
{
    unsigned from = rand_draw(g, 4) * 1000, rows = rand_chance(g, 10) ? 900 : 1 + rand_draw(g, 40);
    fprintf(g->out, "INSERT INTO %s", name_of(t));
    put_names(g, t);
    fputs(" SELECT ", g->out);
    for (int i = 0; i < t->n; i++) {
        fputs(i ? ", " : "", g->out);
        put_row_value(g, t->columns[i].type, "g",
                      t->columns[i].letter == t->key || rand_chance(g, 30));
    }
    fprintf(g->out, " FROM generate_series(%u, %u) g", from, from + rows);
}

/* The rows follow the statement's first line, as rand.c sends them. */
static void copy(struct rand_gen *g, const struct rand_shape *t)
{
    unsigned from = 1 + rand_draw(g, 4) * 1000 + 500, rows = 1 + rand_draw(g, 10);
    fprintf(g->out, "COPY %s", name_of(t));
    put_names(g, t);
    fputs(" FROM STDIN\n", g->out);
    for (unsigned row = from; row < from + rows; row++)
        for (int i = 0; i < t->n; i++) {
            char type = t->columns[i].type;
            const char *end = i + 1 < t->n ? "\t" : "\n";
            if (t->columns[i].letter != t->key && rand_chance(g, 10))
                fprintf(g->out, "\\N%s", end);
            else if (type == 'd' || type == 'p')
                fprintf(g->out, "2025-01-%02u%s", 1 + row % 28, end);
            else if (type == 'b')
                fprintf(g->out, "%s%s", row % 2 ? "t" : "f", end);
            else
                fprintf(g->out, "%u%s", row, end);
        }
}

static void insert(struct rand_gen *g, const struct rand_shape *t)
{
    fprintf(g->out, "INSERT INTO %s", name_of(t));
    put_names(g, t);
    for (unsigned row = 0, n = 1 + rand_draw(g, 3); row < n; row++)
        for (int i = 0; i < t->n; i++) {
            char number[16];
            snprintf(number, sizeof number, "%u", 5000 + rand_draw(g, 3000));
            fputs(i ? ", " : row ? "), (" : " VALUES (", g->out);
            if (t->columns[i].letter == t->key)
                put_row_value(g, t->columns[i].type, number, true);
            else if (rand_chance(g, 15))
                fputs("DEFAULT", g->out);
            else
                rand_value(g, t->columns[i].type);
        }
    fputs(")", g->out);
}

static void put_where(struct rand_gen *g, struct rand_shape *t)
{
    const struct rand_change_column *c = pick_column(g, t);
    static const char *const tests[] = {" = ", " > ", " <= ", " IS DISTINCT FROM "};
    fprintf(g->out, " WHERE %c%s", c->letter, tests[rand_draw(g, 4)]);
    rand_value(g, c->type);
}

static void update(struct rand_gen *g, struct rand_shape *t)
{
    const struct rand_change_column *c = pick_column(g, t);
    fprintf(g->out, "UPDATE %s SET %c = ", name_of(t), c->letter);
    if (strchr("iln", c->type) && rand_chance(g, 60))
        fprintf(g->out, "%c + 10000", c->letter);
    else
        rand_value(g, c->type);
    if (rand_chance(g, 80))
        put_where(g, t);
}

/* ---- ALTER TABLE ---- */

static void remove_column(struct rand_shape *t, const struct rand_change_column *c)
{
    int at = (int)(c - t->columns);
    if (t->key == c->letter)
        t->key = 0;
    memmove(&t->columns[at], &t->columns[at + 1], sizeof *c * (size_t)(t->n - at - 1));
    t->n--;
}

static void retype(struct rand_gen *g, struct rand_change_column *c)
{
    char to = column_types[rand_draw(g, sizeof column_types - 1)];
    bool number = strchr("iln", c->type) && strchr("iln", to);
    if (!number && c->type != to)
        to = 't';
    fprintf(g->out, "ALTER %c TYPE %s", c->letter, rand_type_name(to));
    if (rand_chance(g, 40))
        fprintf(g->out, " USING %c::%s", c->letter, rand_type_name(to));
    c->type = to;
}

static void add_constraint(struct rand_gen *g, struct rand_shapes *all, struct rand_shape *t)
{
    const struct rand_change_column *c = pick_column(g, t);
    const struct rand_shape *other = &all->tables[rand_draw(g, RAND_CHANGE_TABLES)];
    switch (rand_draw(g, 4)) {
    case 0:
        fprintf(g->out, "ADD CONSTRAINT k%u CHECK (%c IS DISTINCT FROM ", rand_draw(g, 4),
                c->letter);
        rand_value(g, c->type);
        fputs(")", g->out);
        return;
    case 1:
        fprintf(g->out, "ADD UNIQUE (%c)", c->letter);
        return;
    case 2:
        if (other->exists && other->key) {
            fprintf(g->out, "ADD CONSTRAINT f%u FOREIGN KEY (%c) REFERENCES %s%s", rand_draw(g, 4),
                    c->letter, name_of(other), rand_chance(g, 50) ? " ON DELETE CASCADE" : "");
            return;
        }
        /* fall through */
    default:
        fprintf(g->out, "ADD PRIMARY KEY (%c)", c->letter);
        if (!t->key)
            t->key = c->letter;
    }
}

static void put_action(struct rand_gen *g, struct rand_shapes *all, struct rand_shape *t)
{
    unsigned dice = rand_draw(g, 100);
    struct rand_change_column *c = pick_column(g, t);
    if (dice < 28 || t->n < 2) {
        c = add_column(g, t);
        fprintf(g->out, "ADD %c %s", c->letter, rand_type_name(c->type));
        if (rand_chance(g, 60)) {
            fputs(" DEFAULT ", g->out);
            rand_value(g, c->type);
        }
        fputs(rand_chance(g, 15) ? " NOT NULL" : "", g->out);
    } else if (dice < 42) {
        fprintf(g->out, "DROP %c%s", c->letter, rand_chance(g, 30) ? " CASCADE" : "");
        remove_column(t, c);
    } else if (dice < 60) {
        retype(g, c);
    } else if (dice < 68) {
        fprintf(g->out, "ALTER %c SET DEFAULT ", c->letter);
        rand_value(g, c->type);
    } else if (dice < 72) {
        fprintf(g->out, "ALTER %c DROP DEFAULT", c->letter);
    } else if (dice < 82) {
        fprintf(g->out, "ALTER %c %s NOT NULL", c->letter, rand_chance(g, 40) ? "SET" : "DROP");
    } else if (dice < 95) {
        add_constraint(g, all, t);
    } else {
        bool key = t->key && rand_chance(g, 60);
        fprintf(g->out, "DROP CONSTRAINT %s%s", key ? name_of(t) : "k0", key ? "_pkey" : "");
        t->key = key ? 0 : t->key;
    }
}

static void alter(struct rand_gen *g, struct rand_shapes *all, struct rand_shape *t)
{
    fprintf(g->out, "ALTER TABLE %s ", name_of(t));
    for (unsigned i = 0, n = rand_chance(g, 35) ? 2 + rand_draw(g, 2) : 1; i < n; i++) {
        fputs(i ? ", " : "", g->out);
        put_action(g, all, t);
    }
}

static void rename_one(struct rand_gen *g, struct rand_shape *t)
{
    struct rand_change_column *c = pick_column(g, t);
    if (rand_chance(g, 30)) {
        char to = t->name[0] == 't' ? 'u' : 't';
        fprintf(g->out, "ALTER TABLE %s RENAME TO %c%s", name_of(t), to, t->name + 1);
        t->name[0] = to;
        return;
    }
    char letter = (char)('a' + rand_draw(g, 8));
    fprintf(g->out, "ALTER TABLE %s RENAME %c TO %c", name_of(t), c->letter, letter);
    t->key = t->key == c->letter ? letter : t->key;
    c->letter = letter;
}

/* Expressions are of any type's values, so that they outlast a change of it. */
static void put_key(struct rand_gen *g, const struct rand_change_column *c)
{
    unsigned dice = rand_draw(g, 100);
    if (dice < 15)
        fprintf(g->out, "coalesce(%c, %c)", c->letter, c->letter);
    else if (dice < 25)
        fprintf(g->out, "(%c IS NULL)", c->letter);
    else if (dice < 35 && strchr("iln", c->type))
        fprintf(g->out, "(%c * 2)", c->letter);
    else if (dice < 35 && strchr("tv", c->type))
        fprintf(g->out, "upper(%c)", c->letter);
    else
        fputc(c->letter, g->out);
    fputs(rand_chance(g, 30) ? " DESC" : "", g->out);
}

static void make_index(struct rand_gen *g, struct rand_shape *t)
{
    const struct rand_change_column *a = pick_column(g, t), *b = pick_column(g, t);
    bool unique = rand_chance(g, 15);
    fprintf(g->out, "CREATE %sINDEX %s_x%d ON %s ", unique ? "UNIQUE " : "", name_of(t),
            t->n_indexes++, name_of(t));
    if (!unique && rand_chance(g, 20)) {
        fprintf(g->out, "USING gin ((ARRAY[%c, %c]))", a->letter, a->letter);
    } else {
        fputs("(", g->out);
        put_key(g, a);
        if (rand_chance(g, 40))
            fprintf(g->out, ", %c", b->letter);
        fputs(")", g->out);
        if (rand_chance(g, 20))
            fprintf(g->out, " INCLUDE (%c)", pick_column(g, t)->letter);
    }
    if (rand_chance(g, 15))
        fprintf(g->out, " WHERE %c IS %sNULL", b->letter, rand_chance(g, 70) ? "NOT " : "");
    else if (rand_chance(g, 15) && strchr("iln", b->type))
        fprintf(g->out, " WHERE %c > 5", b->letter);
}

/* ---- the next one ---- */

static void change(struct rand_gen *g, struct rand_shapes *all)
{
    struct rand_shape *t = &all->tables[rand_draw(g, RAND_CHANGE_TABLES)];
    unsigned dice = rand_draw(g, 100);
    if (!t->exists) {
        create_table(g, t);
    } else if (dice < 20) {
        fill(g, t);
    } else if (dice < 25) {
        copy(g, t);
    } else if (dice < 35) {
        insert(g, t);
    } else if (dice < 43) {
        update(g, t);
    } else if (dice < 47) {
        fprintf(g->out, "DELETE FROM %s", name_of(t));
        put_where(g, t);
    } else if (dice < 78) {
        alter(g, all, t);
    } else if (dice < 87) {
        make_index(g, t);
    } else if (dice < 90) {
        fprintf(g->out, "DROP INDEX %s_x%u", name_of(t), rand_draw(g, 3));
    } else if (dice < 93) {
        fprintf(g->out, "TRUNCATE %s%s", name_of(t), rand_chance(g, 50) ? " CASCADE" : "");
    } else if (dice < 96) {
        fprintf(g->out, "DROP TABLE %s CASCADE", name_of(t));
        t->exists = false;
    } else {
        rename_one(g, t);
    }
}

/* BEGIN, COMMIT and the like; false: none this time. */
static bool control(struct rand_gen *g, struct rand_changes *c, bool failed)
{
    unsigned dice = rand_draw(g, 100);
    if (!g->block) {
        c->n_saved = 0;
        c->saved[0] = c->now;
        fputs(dice < 45 ? "BEGIN" : "", g->out);
        return dice < 45;
    }
    if (c->n_saved && (failed ? dice < 70 : dice < 5)) {
        int to = (int)rand_draw(g, (unsigned)c->n_saved);
        fprintf(g->out, "ROLLBACK TO s%d", to);
        c->next = c->saved[to + 1];
        c->n_saved = to + 1;
        return true;
    }
    if (failed || dice < 8) {
        fputs("ROLLBACK", g->out);
        c->next = c->saved[0];
        return true;
    }
    if (dice < 18 && c->n_saved < RAND_CHANGE_SAVED) {
        fprintf(g->out, "SAVEPOINT s%d", c->n_saved);
        c->saved[++c->n_saved] = c->now;
        return true;
    }
    fputs(dice < 27 ? "COMMIT" : "", g->out);
    return dice < 27;
}

char *rand_change(struct rand_gen *g, struct rand_changes *c, bool failed)
{
    char *text = NULL;
    size_t size;
    g->out = open_memstream(&text, &size);
    g->scope = NULL;
    c->next = c->now;
    if (!c->begun) {
        c->begun = true;
        fputs("DROP TABLE IF EXISTS t1, t2, t3, u1, u2, u3 CASCADE", g->out);
        for (int i = 0; i < RAND_CHANGE_TABLES; i++)
            snprintf(c->next.tables[i].name, sizeof c->next.tables[i].name, "t%d", i + 1);
    } else if (!control(g, c, failed)) {
        change(g, &c->next);
    }
    fclose(g->out);
    return text;
}

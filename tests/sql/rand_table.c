/* rand_table.c: random tables, their rows, and statements that change them.
 *
 * Who writes a key, a unique column or a reference writes constants, to rows named one by one or in
 * a written order: else the row that fails or wins first would depend on the plan.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/sql/rand.h"

enum { ROWS = 25, COLUMNS = 7 };

static char letter_of(int column)
{
    return column ? (char)('a' + column - 1) : 'k';
}

/* The key of row 1, 2, ... ROWS of a table. */
static void put_key(struct rand_gen *g, char type, unsigned row)
{
    fprintf(g->out, "%c%c", VALUE, type);
    if (type == 'u')
        fprintf(g->out, "00000000-0000-0000-0000-%012x", row);
    else if (type == 't' || type == 'v')
        fprintf(g->out, "k%u", row);
    else if (type == 'd' || type == 'p' || type == 'z')
        fprintf(g->out, "2024-01-%02u%s", row % 31 + 1, type == 'd' ? "" : " 10:00:00");
    else
        fprintf(g->out, "%u%s", row, type == 'n' ? ".50" : "");
    fputc(END_VALUE, g->out);
}

static void create_table(struct rand_gen *g, int number)
{
    struct rand_table *t = &g->tables[number];
    int columns = 2 + (int)rand_draw(g, COLUMNS - 1);
    *t = (struct rand_table){.types = {"iiiltnduvpz"[rand_draw(g, 11)]}};
    snprintf(t->name, sizeof t->name, "t%d", number + 1);
    fprintf(g->out, "CREATE TABLE %s (k %s PRIMARY KEY", t->name, rand_type_name(t->types[0]));
    for (int i = 1; i < columns; i++) {
        const struct rand_table *parent = NULL;
        if (number > 0 && !t->parent && rand_chance(g, 25)) {
            parent = &g->tables[rand_draw(g, (unsigned)number)];
            t->parent = letter_of(i);
        }
        bool unique = !parent && !t->unique && rand_chance(g, 15);
        t->types[i] = parent ? parent->types[0] : unique ? 'i' : rand_type(g);
        fprintf(g->out, ", %c %s", letter_of(i), rand_type_name(t->types[i]));
        if (unique) {
            t->unique = letter_of(i);
            fputs(" UNIQUE", g->out);
        }
        if (!parent && !unique && rand_chance(g, 20)) {
            fputs(" DEFAULT ", g->out);
            rand_value(g, t->types[i]);
        }
        if (parent)
            fprintf(
                g->out, " REFERENCES %s%s", parent->name,
                (const char *[]){"", " ON DELETE CASCADE", " ON DELETE SET NULL"}[rand_draw(g, 3)]);
    }
    t->generated = rand_chance(g, 40);
    if (t->generated && strchr("si", t->types[1]))
        fputs(", z int GENERATED ALWAYS AS (coalesce(a, 0) + 1) STORED", g->out);
    else if (t->generated)
        fputs(", z int GENERATED ALWAYS AS ((a IS NULL)::int) STORED", g->out);
    fprintf(g->out, ") WITH (tablets = %u)", 1 + rand_draw(g, 6));
}

static void put_columns(struct rand_gen *g, const struct rand_table *t)
{
    for (int i = 0; t->types[i]; i++)
        fprintf(g->out, "%s%c", i ? ", " : "(", letter_of(i));
    fputs(")", g->out);
}

static void put_row(struct rand_gen *g, const struct rand_table *t, unsigned row)
{
    fputs("(", g->out);
    put_key(g, t->types[0], row);
    for (int i = 1; t->types[i]; i++) {
        fputs(", ", g->out);
        if (letter_of(i) == t->parent || letter_of(i) == t->unique) {
            if (rand_chance(g, 20))
                fputs("NULL", g->out);
            else
                put_key(g, t->types[i], letter_of(i) == t->unique ? row : 1 + rand_draw(g, 10));
        } else if (rand_chance(g, 8)) {
            fputs("DEFAULT", g->out);
        } else {
            rand_value(g, t->types[i]);
        }
    }
    fputs(")", g->out);
}

static void fill_table(struct rand_gen *g, const struct rand_table *t)
{
    unsigned rows = 8 + rand_draw(g, ROWS - 8);
    fprintf(g->out, "INSERT INTO %s VALUES ", t->name);
    for (unsigned i = 1; i <= rows; i++) {
        fprintf(g->out, "%c-%s", CHOICE, i > 1 ? ", " : "");
        put_row(g, t, i);
        fprintf(g->out, "%c%c", OR, END);
    }
}

/* Now and then a table is larger than a batch; where keys cannot be counted on, it stays small. */
static void grow_table(struct rand_gen *g, const struct rand_table *t)
{
    unsigned times = strchr("il", t->types[0]) && rand_chance(g, 15) ? 20 + rand_draw(g, 90) : 0;
    fprintf(g->out, "INSERT INTO %s SELECT k + 100 * n", t->name);
    for (int i = 1; t->types[i]; i++)
        fprintf(g->out, letter_of(i) == t->unique ? ", NULL" : ", %c", letter_of(i));
    fprintf(g->out, " FROM %s, generate_series(1, %u) n", t->name, times);
}

/* Columns of the target as "rN.a"; the name is returned. */
static int add_target(struct rand_gen *g, const struct rand_table *t, struct rand_scope *s)
{
    int name = ++g->n_names;
    for (int i = 0; t->types[i]; i++) {
        struct rand_column *c = &s->columns[s->n++];
        *c = (struct rand_column){.type = t->types[i], .key = i == 0};
        snprintf(c->name, sizeof c->name, "r%d.%c", name, letter_of(i));
    }
    return name;
}

static void put_where(struct rand_gen *g, const char *word)
{
    fprintf(g->out, "%c-%s", CHOICE, word);
    rand_expr(g, 'b', 2);
    fprintf(g->out, "%c%c", OR, END);
}

static void put_returning(struct rand_gen *g)
{
    if (rand_chance(g, 50))
        return;
    fprintf(g->out, "%c- RETURNING ", CHOICE);
    rand_expr(g, rand_type(g), 2);
    fputs(", ", g->out);
    rand_expr(g, rand_type(g), 1);
    fprintf(g->out, "%c%c", OR, END);
}

/* " SET a = ..." for some columns that nothing depends on; false: there are none. */
static bool put_set(struct rand_gen *g, const struct rand_table *t, int depth)
{
    const char *word = " SET ";
    for (int i = 1; t->types[i]; i++) {
        if (letter_of(i) == t->parent || letter_of(i) == t->unique ||
            (t->types[i + 1] && rand_chance(g, 50)))
            continue;
        fprintf(g->out, "%s%c = ", word, letter_of(i));
        rand_expr(g, t->types[i], depth);
        word = ", ";
    }
    if (*word == ' ')
        fputs(" SET k = k", g->out);
    return true;
}

static void put_insert(struct rand_gen *g, const struct rand_table *t)
{
    struct rand_scope s = {0};
    fprintf(g->out, "INSERT INTO %s AS r%d ", t->name, add_target(g, t, &s));
    put_columns(g, t);
    unsigned rows = 1 + rand_draw(g, 3), first = 1 + rand_draw(g, ROWS + 15);
    for (unsigned i = 0; i < rows; i++) {
        fputs(i ? ", " : " VALUES ", g->out);
        put_row(g, t, first + i);
    }
    unsigned conflict = rand_draw(g, 4);
    g->scope = &s;
    if (conflict == 1)
        fputs(" ON CONFLICT DO NOTHING", g->out);
    if (conflict > 1) {
        fputs(" ON CONFLICT (k) DO UPDATE", g->out);
        int own = s.n;
        for (int i = 0; i < own; i++) {
            s.columns[s.n] = s.columns[i];
            snprintf(s.columns[s.n++].name, 16, "excluded.%c", letter_of(i));
        }
        put_set(g, t, 1);
        if (rand_chance(g, 30))
            put_where(g, " WHERE ");
        s.n = own;
    }
    put_returning(g);
}

/* Rows in a written order: of two with the same key the first one stays. */
static void put_insert_select(struct rand_gen *g, const struct rand_table *t)
{
    char types[12];
    int n = 0;
    fprintf(g->out, "INSERT INTO %s (", t->name);
    for (int i = 0; t->types[i]; i++) {
        if (letter_of(i) == t->parent || letter_of(i) == t->unique)
            continue;
        fprintf(g->out, "%s%c", n ? ", " : "", letter_of(i));
        types[n++] = t->types[i];
    }
    types[n] = 0;
    fputs(") SELECT * FROM (", g->out);
    rand_query(g, types, 1, false);
    fputs(") AS q WHERE a IS NOT NULL ORDER BY 1", g->out);
    for (int i = 1; i < n; i++)
        fprintf(g->out, ", %d", i + 1);
    fputs(" ON CONFLICT DO NOTHING", g->out);
}

/* A second table whose key a column of the first equals: one row of it at most for each. */
static bool put_partner(struct rand_gen *g, struct rand_scope *s, const char *word)
{
    const struct rand_table *other = &g->tables[rand_draw(g, (unsigned)g->n_tables)];
    for (int i = 0, n = s->n; i < n; i++)
        if (s->columns[i].type == other->types[0]) {
            int name = add_target(g, other, s);
            fprintf(g->out, "%s%s AS r%d WHERE %s = r%d.k", word, other->name, name,
                    s->columns[i].name, name);
            return true;
        }
    return false;
}

static void put_update(struct rand_gen *g, const struct rand_table *t)
{
    struct rand_scope s = {0};
    fprintf(g->out, "UPDATE %s AS r%d", t->name, add_target(g, t, &s));
    g->scope = &s;
    if (rand_chance(g, 15)) {
        fputs(" SET k = ", g->out);
        put_key(g, t->types[0], 1 + rand_draw(g, ROWS + 15));
        fputs(" WHERE k = ", g->out);
        put_key(g, t->types[0], 1 + rand_draw(g, ROWS));
        put_returning(g);
        return;
    }
    /* FROM is drawn first: SET may use it. */
    char *from = NULL;
    size_t size;
    FILE *out = g->out;
    bool joined = false;
    g->out = open_memstream(&from, &size);
    if (rand_chance(g, 30))
        joined = put_partner(g, &s, " FROM ");
    fclose(g->out);
    g->out = out;
    put_set(g, t, 2);
    fputs(from, g->out);
    free(from);
    put_where(g, joined ? " AND " : " WHERE ");
    put_returning(g);
}

static void put_delete(struct rand_gen *g, const struct rand_table *t)
{
    struct rand_scope s = {0};
    fprintf(g->out, "DELETE FROM %s AS r%d", t->name, add_target(g, t, &s));
    g->scope = &s;
    bool joined = rand_chance(g, 30) && put_partner(g, &s, " USING ");
    fputs(joined ? " AND " : " WHERE ", g->out);
    rand_expr(g, 'b', 2);
    if (rand_chance(g, 70)) {
        fputs(" AND ", g->out); /* not all of them */
        rand_expr(g, 'b', 1);
    }
    put_returning(g);
}

/* ---- statements ---- */

static FILE *start(struct rand_gen *g, char **text)
{
    static size_t size;
    g->scope = NULL;
    g->n_names = g->n_ctes = 0;
    g->budget = 4;
    return g->out = open_memstream(text, &size);
}

static void change(struct rand_gen *g, const struct rand_table *t)
{
    unsigned dice = rand_draw(g, 100);
    if (dice < 30)
        put_insert(g, t);
    else if (dice < 40)
        put_insert_select(g, t);
    else if (dice < 80)
        put_update(g, t);
    else
        put_delete(g, t);
}

char *rand_schema(struct rand_gen *g, int i)
{
    char *text = NULL;
    if (i == 1 || i == 2)
        return strdup(i == 1 ? "DROP SEQUENCE IF EXISTS rand_seq" : "CREATE SEQUENCE rand_seq");
    i -= i ? 2 : 0;
    if (i == 0)
        g->n_tables = 2 + (int)rand_draw(g, RAND_TABLES_MAX - 1);
    int n = g->n_tables, step = i ? (i - 1) / n : 0;
    if (step == 6)
        return NULL;
    FILE *out = start(g, &text);
    struct rand_table *t = &g->tables[i ? (i - 1) % n : 0];
    if (i == 0)
        fputs("DROP TABLE IF EXISTS t4, t3, t2, t1", out);
    else if (step == 0)
        create_table(g, (i - 1) % n);
    else if (step == 1)
        fill_table(g, t);
    else if (step == 2)
        fprintf(out, "CREATE INDEX ON %s (%c%s)", t->name, letter_of(1),
                t->types[2] && rand_chance(g, 50) ? ", b DESC" : "");
    else if (step == 3 && strchr("il", t->types[0]))
        grow_table(g, t);
    else if (step == 5) /* Rows all over the table get a second version. */
        fprintf(out, "UPDATE %s SET a = a WHERE md5(k::text) < '5'", t->name);
    else
        put_update(g, t);
    fclose(out);
    return text;
}

static void control(struct rand_gen *g)
{
    static const char *const inside[] = {"COMMIT", "COMMIT", "ROLLBACK", "SAVEPOINT s"};
    const char *word = g->block ? inside[rand_draw(g, 4)] : "BEGIN";
    g->block = *word == 'B' || *word == 'S';
    fputs(word, g->out);
}

char *rand_statement(struct rand_gen *g)
{
    char *text = NULL, types[8];
    FILE *out = start(g, &text);
    unsigned dice = rand_draw(g, 100);
    if (dice < (g->block ? 20u : 3u)) {
        control(g);
    } else if (dice < 35) {
        change(g, &g->tables[rand_draw(g, (unsigned)g->n_tables)]);
    } else if (g->n_calls && rand_chance(g, 60)) {
        rand_call(g);
    } else {
        unsigned n = 1 + rand_draw(g, 4);
        for (unsigned i = 0; i < n; i++)
            types[i] = rand_type(g);
        types[n] = 0;
        rand_query(g, types, RAND_DEPTH, false);
    }
    fclose(out);
    return text;
}

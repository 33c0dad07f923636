/* rand_query.c: random queries: WITH, set operations, joins, grouping, DISTINCT, ORDER BY, LIMIT.
 *
 * LIMIT and DISTINCT ON come with an order by every column of the result, so that PostgreSQL has
 * one answer only.
 */
#include <stdlib.h>
#include <string.h>

#include "tests/sql/rand.h"

/* What is written until `end_capture` goes into a text of its own. */
struct capture {
    FILE *before;
    char *text;
    size_t size;
};

static void start_capture(struct rand_gen *g, struct capture *c)
{
    c->before = g->out;
    g->out = open_memstream(&c->text, &c->size);
}

static char *end_capture(struct rand_gen *g, struct capture *c)
{
    fclose(g->out);
    g->out = c->before;
    return c->text;
}

static void add_column(struct rand_scope *s, int relation, char name, char type, bool key)
{
    if (s->n == RAND_COLUMNS_MAX)
        return;
    struct rand_column *c = &s->columns[s->n++];
    *c = (struct rand_column){.type = type, .key = key};
    snprintf(c->name, sizeof c->name, "r%d.%c", relation, name);
}

static void put_names(struct rand_gen *g, size_t n)
{
    for (size_t i = 0; i < n; i++)
        fprintf(g->out, "%s%c", i ? ", " : "(", 'a' + (int)i);
    fputs(")", g->out);
}

/* Between one and `max` types. */
static const char *draw_types(struct rand_gen *g, unsigned max, char *types)
{
    unsigned n = 1 + rand_draw(g, max);
    for (unsigned i = 0; i < n; i++)
        types[i] = rand_type(g);
    types[n] = 0;
    return types;
}

static void put_values(struct rand_gen *g, const char *types)
{
    unsigned rows = 1 + rand_draw(g, 4);
    for (unsigned r = 0; r < rows; r++) {
        fputs(r ? ", (" : "(VALUES (", g->out);
        for (size_t i = 0; types[i]; i++) {
            fputs(i ? ", " : "", g->out);
            rand_value(g, types[i]);
        }
        fputs(")", g->out);
    }
    fputs(")", g->out);
}

static void put_joins(struct rand_gen *g, struct rand_scope *s, int depth);

static void take_columns(struct rand_scope *s, const struct rand_scope *from)
{
    for (int i = 0; i < from->n && s->n < RAND_COLUMNS_MAX; i++)
        s->columns[s->n++] = from->columns[i];
    s->alike |= from->alike;
}

/* Writes a relation; its columns go to `s`. What it may refer to is g->scope. */
static void put_relation(struct rand_gen *g, struct rand_scope *s, int depth, bool lateral)
{
    char drawn[8];
    const char *types = draw_types(g, 3, drawn);
    int name = ++g->n_names;
    unsigned dice = rand_draw(g, 100);
    g->budget--;
    if (!lateral && depth > 0 && g->budget > 1 && rand_chance(g, 8)) {
        struct rand_scope inner = {.outer = s->outer}; /* a join of joins: ON sees it alone */
        fputs("(", g->out);
        put_relation(g, &inner, depth - 1, false);
        fputs(" JOIN ", g->out);
        put_relation(g, &inner, 0, false);
        fputs(" ON true", g->out);
        put_joins(g, &inner, depth - 1);
        fputs(")", g->out);
        take_columns(s, &inner);
        return;
    }
    if (lateral || (dice < 20 && depth > 0 && g->budget > 0)) {
        fputs("(", g->out);
        rand_query(g, types, depth - 1, false);
        fputs(")", g->out);
    } else if (dice < 30) {
        put_values(g, types);
    } else if (dice < 36) {
        types = "i";
        fprintf(g->out, "generate_series(1, %u)", 1 + rand_draw(g, 6));
    } else if (dice < 50 && g->n_ctes) {
        const struct rand_table *c = &g->ctes[rand_draw(g, (unsigned)g->n_ctes)];
        types = c->types;
        fputs(c->name, g->out);
    } else {
        const struct rand_table *t = &g->tables[rand_draw(g, (unsigned)g->n_tables)];
        fprintf(g->out, "%s AS r%d", t->name, name);
        for (int i = 0; t->types[i]; i++)
            add_column(s, name, i ? (char)('a' + i - 1) : 'k', t->types[i], i == 0);
        if (t->generated)
            add_column(s, name, 'z', 'i', false);
        return;
    }
    s->alike = true;
    fprintf(g->out, " AS r%d", name);
    put_names(g, strlen(types));
    for (int i = 0; types[i]; i++)
        add_column(s, name, (char)('a' + i), types[i], true);
}

/* Equality of a column from before `first` and one from after; false: no types agree. */
static bool put_equality(struct rand_gen *g, const struct rand_scope *s, int first)
{
    unsigned from = rand_draw(g, (unsigned)first), to = (unsigned)(s->n - first);
    for (unsigned i = 0; i < (unsigned)first * to; i++) {
        const struct rand_column *a = &s->columns[(from + i) % (unsigned)first];
        const struct rand_column *b = &s->columns[(unsigned)first + i / (unsigned)first];
        if (a->type == b->type) {
            fprintf(g->out, "%s = %s", a->name, b->name);
            return true;
        }
    }
    return false;
}

static void put_join(struct rand_gen *g, struct rand_scope *s, int depth)
{
    static const char *const kinds[] = {" JOIN ",      " JOIN ",       " LEFT JOIN ",
                                        " LEFT JOIN ", " RIGHT JOIN ", " FULL JOIN "};
    unsigned kind = rand_draw(g, 6);
    bool lateral = depth > 0 && g->budget > 0 && rand_chance(g, 12);
    int first = s->n;
    if (lateral) {
        fputs(rand_chance(g, 50) ? " LEFT JOIN LATERAL " : " JOIN LATERAL ", g->out);
        g->scope = s;
        put_relation(g, s, depth, true);
        fputs(" ON true", g->out);
        return;
    }
    if (rand_chance(g, 8)) {
        fputs(" CROSS JOIN ", g->out);
        put_relation(g, s, depth, false);
        return;
    }
    /* PostgreSQL has FULL JOIN by equality only: which one is known when both sides are. */
    struct capture relation, condition;
    start_capture(g, &relation);
    put_relation(g, s, depth, false);
    end_capture(g, &relation);
    start_capture(g, &condition);
    bool equal = first > 0 && put_equality(g, s, first);
    end_capture(g, &condition);
    if (!equal && kind == 5 && rand_chance(g, 60)) {
        fprintf(g->out, " FULL JOIN %s ON %s", relation.text,
                rand_chance(g, 50) ? "true" : "1 = 2");
        free(relation.text);
        free(condition.text);
        return;
    }
    fprintf(g->out, "%s%s ON %s", !equal && kind == 5 ? " LEFT JOIN " : kinds[kind], relation.text,
            condition.text);
    g->scope = s;
    if (!equal || (kind < 5 && rand_chance(g, 25))) {
        fprintf(g->out, "%s", equal ? " AND " : "");
        rand_expr(g, 'b', 2);
    }
    free(relation.text);
    free(condition.text);
}

static void put_joins(struct rand_gen *g, struct rand_scope *s, int depth)
{
    unsigned joins = rand_draw(g, 10);
    struct rand_scope *before = g->scope;
    for (joins = joins < 4 ? 0 : joins < 8 ? 1 : 2; joins > 0 && g->budget > 0; joins--) {
        g->scope = before;
        fprintf(g->out, "%c-", CHOICE);
        put_join(g, s, depth);
        fprintf(g->out, "%c%c", OR, END);
    }
    g->scope = before;
}

/* One more item of FROM with joins of its own, whose conditions see nothing before the comma. */
static void put_item(struct rand_gen *g, struct rand_scope *s, int depth)
{
    struct rand_scope item = {.outer = s->outer}, *before = g->scope;
    bool lateral = depth > 0 && rand_chance(g, 70);
    fprintf(g->out, "%c-, %s", CHOICE, lateral ? "LATERAL " : "");
    if (lateral)
        g->scope = s;
    put_relation(g, &item, depth, lateral);
    g->scope = before;
    put_joins(g, &item, depth);
    fprintf(g->out, "%c%c", OR, END);
    take_columns(s, &item);
}

static void put_from(struct rand_gen *g, struct rand_scope *s, int depth)
{
    put_relation(g, s, depth, false);
    put_joins(g, s, depth);
    if (g->budget > 0 && rand_chance(g, 12))
        put_item(g, s, depth);
}

/* Writes GROUP BY; what may be selected then is `groups`. */
static void put_groups(struct rand_gen *g, struct rand_scope *s, struct rand_scope *groups)
{
    static const char *const forms[] = {
        "", "", "", "", "ROLLUP ", "CUBE ", "GROUPING SETS ", "DISTINCT ROLLUP "};
    unsigned n = rand_draw(g, 4), form = rand_draw(g, 8);
    groups->windows = form < 4; /* rows of several sets may look the same */
    for (unsigned i = 0; i < n && s->n; i++) {
        struct rand_column c = s->columns[rand_draw(g, (unsigned)s->n)];
        bool known = false;
        for (int k = 0; k < groups->n; k++)
            known |= strcmp(groups->columns[k].name, c.name) == 0;
        c.key = true;
        if (!known)
            groups->columns[groups->n++] = c;
    }
    if (!groups->n)
        return;
    fprintf(g->out, " GROUP BY %s%s", forms[form], form < 4 ? "" : "(");
    for (int i = 0; i < groups->n; i++)
        fprintf(g->out, "%s%s", i ? ", " : "", groups->columns[i].name);
    fputs(form < 4 ? "" : form == 6 ? ", ())" : ")", g->out);
    if (form == 7)
        fprintf(g->out, ", CUBE (%s)", groups->columns[0].name);
}

static void put_condition(struct rand_gen *g, const char *word, int depth)
{
    fprintf(g->out, "%c-%s", CHOICE, word);
    rand_expr(g, 'b', depth + 1);
    fprintf(g->out, "%c%c", OR, END);
}

static void put_targets(struct rand_gen *g, const char *types, int depth)
{
    for (int i = 0; types[i]; i++) {
        fputs(i ? ", " : "", g->out);
        rand_expr(g, types[i], depth);
        fprintf(g->out, " AS %c", 'a' + i);
    }
}

static bool has_grouping_sets(const char *sql)
{
    return strstr(sql, "ROLLUP") || strstr(sql, "CUBE") || strstr(sql, "GROUPING SETS");
}

/* SELECT without ORDER BY. */
static void put_select(struct rand_gen *g, const char *types, int depth, const char *distinct)
{
    struct rand_scope rows = {.outer = g->scope}, groups = {.outer = g->scope, .inside = &rows};
    struct capture from;
    bool grouped = rand_chance(g, 30);
    start_capture(g, &from);
    put_from(g, &rows, depth);
    g->scope = &rows;
    if (rand_chance(g, 60))
        put_condition(g, " WHERE ", depth);
    rows.windows = !grouped;
    if (grouped) {
        put_groups(g, &rows, &groups);
        g->scope = &groups;
        bool windows = groups.windows && rand_chance(g, 20);
        groups.windows = false;
        if (rand_chance(g, 30))
            put_condition(g, " HAVING ", depth);
        groups.windows = windows;
    }
    end_capture(g, &from);
    /* PostgreSQL 15 does not sort by a column that a condition equates with a constant, even if
     * grouping sets make it null. A subquery hides the condition from the ORDER BY. */
    bool hides = strstr(from.text, " = ") && has_grouping_sets(from.text);
    fprintf(g->out, "SELECT %s", distinct);
    for (int i = 0; hides && types[i]; i++)
        fprintf(g->out, "sets.%c%s", 'a' + i, types[i + 1] ? ", " : " FROM (SELECT ");
    put_targets(g, types, depth > 1 ? depth : 1);
    fprintf(g->out, " FROM %s%s", from.text, hides ? " OFFSET 0) AS sets" : "");
    free(from.text);
    g->scope = rows.outer;
}

static void put_order_by_all(struct rand_gen *g, size_t n)
{
    static const char *const ways[] = {"", "", " DESC", " NULLS FIRST", " DESC NULLS LAST"};
    for (size_t i = 1; i <= n; i++)
        fprintf(g->out, "%s%zu%s", i > 1 ? ", " : " ORDER BY ", i, ways[rand_draw(g, 5)]);
}

/* A query that begins with a SELECT, or with a set operation. */
static bool put_body(struct rand_gen *g, const char *types, int depth)
{
    static const char *const operations[] = {" UNION ALL ", " UNION ",         " INTERSECT ",
                                             " EXCEPT ",    " INTERSECT ALL ", " EXCEPT ALL "};
    if (depth > 0 && g->budget > 1 && rand_chance(g, 15)) {
        fputs("(", g->out);
        rand_query(g, types, depth - 1, false);
        fprintf(g->out, ")%s(", operations[rand_draw(g, 6)]);
        rand_query(g, types, depth - 1, false);
        fputs(")", g->out);
        return false;
    }
    bool on = rand_chance(g, 5);
    put_select(g, types, depth, on ? "DISTINCT ON (1) " : rand_chance(g, 10) ? "DISTINCT " : "");
    return on;
}

static void put_recursive(struct rand_gen *g, const char *types, int depth)
{
    struct rand_scope rows = {.outer = g->scope};
    int name = ++g->n_names;
    const char *all = rand_chance(g, 70) ? "ALL " : "";
    g->scope = NULL;
    for (unsigned starts = rand_chance(g, 25) ? 2 : 1; starts; starts--) {
        fprintf(g->out, "SELECT %u, ", starts);
        rand_expr(g, types[1], 1);
        fprintf(g->out, " UNION %s", all);
    }
    fprintf(g->out, "SELECT r%d.a + 1, ", name);
    add_column(&rows, name, 'a', 'i', true);
    add_column(&rows, name, 'b', types[1], true);
    g->scope = &rows;
    int budget = g->budget;
    g->budget = 0;
    rand_expr(g, types[1], depth);
    fprintf(g->out, " FROM c%d AS r%d WHERE r%d.a < %u AND ", g->n_ctes, name, name,
            2 + rand_draw(g, 5));
    rand_expr(g, 'b', 1);
    g->budget = budget;
    g->scope = rows.outer;
}

static void put_with(struct rand_gen *g, int depth)
{
    static const char *const forms[] = {"", "", "MATERIALIZED ", "NOT MATERIALIZED "};
    char types[8];
    bool recursive = rand_chance(g, 25);
    if (recursive)
        snprintf(types, sizeof types, "i%c", rand_type(g));
    else
        draw_types(g, 3, types);
    struct rand_table *c = &g->ctes[g->n_ctes];
    int number = g->n_ctes;
    fprintf(g->out, "%c-WITH %sc%d", CHOICE, recursive ? "RECURSIVE " : "", number);
    put_names(g, strlen(types));
    fprintf(g->out, " AS %s(", forms[rand_draw(g, 4)]);
    if (recursive)
        put_recursive(g, types, depth);
    else
        rand_query(g, types, depth - 1, false);
    fprintf(g->out, ") %c%c", OR, END);
    snprintf(c->name, sizeof c->name, "c%d", number);
    snprintf(c->types, sizeof c->types, "%s", types);
    g->n_ctes = number + 1;
}

void rand_query(struct rand_gen *g, const char *types, int depth, bool one)
{
    int ctes = g->n_ctes;
    fprintf(g->out, "%cQ", CHOICE);
    if (depth > 0 && g->budget > 1 && g->n_ctes < RAND_CTES_MAX && rand_chance(g, 12))
        put_with(g, depth);
    bool on = put_body(g, types, depth);
    bool top = depth == RAND_DEPTH && !g->scope; /* nobody asks for the order further in */
    if (on) {
        put_order_by_all(g, strlen(types));
        fputs(one ? " LIMIT 1" : "", g->out);
    } else if (one || rand_chance(g, 20)) {
        if (!one)
            fprintf(g->out, "%c-", CHOICE);
        if (top)
            fputc(ORDERED, g->out);
        put_order_by_all(g, strlen(types));
        if (one)
            fputs(" LIMIT 1", g->out);
        else if (rand_chance(g, 70))
            fprintf(g->out, "%c- LIMIT %u OFFSET %u%c%c", CHOICE, rand_draw(g, 12), rand_draw(g, 3),
                    OR, END);
        if (!one)
            fprintf(g->out, "%c%c", OR, END);
    }
    fprintf(g->out, "%cSELECT NULL%c", OR, END);
    g->n_ctes = ctes;
}

/* rand.h: random SQL from a seed, as text that can be made smaller: what the rand_*.c share.
 *
 * The generator writes statements with marks (the bytes below) between the words of SQL:
 *
 *   CHOICE type  all of it  OR  something simpler  END      choices nest in the left part
 *   VALUE type  a constant  END_VALUE                       a literal, or a parameter's value
 *
 * Sent is the left part of every choice. When two servers differ, the reducer takes the right part,
 * or a choice of the same type from within, as long as they still differ.
 *
 * A type is one letter: b bool, s int2, i int4, l int8, n numeric, g float4, f float8, t text,
 * v varchar, c char, d date, m time, p timestamp, z timestamptz, r interval, u uuid, y bytea,
 * I int4[], T text[]; Q is a query, - a clause.
 */
#ifndef CAIRN_TESTS_SQL_RAND_H
#define CAIRN_TESTS_SQL_RAND_H

#include <stdbool.h>
#include <stdio.h>

enum { CHOICE = 1, OR, END, VALUE, END_VALUE, ORDERED };
enum { RAND_COLUMNS_MAX = 60, RAND_TABLES_MAX = 4, RAND_CTES_MAX = 8, RAND_PARAMS_MAX = 200 };
enum { RAND_CHOICES_MAX = 8 };
enum { RAND_DEPTH = 3 }; /* of a statement's outermost query */

struct rand_column {
    char name[16]; /* "r3.a" */
    char type;
    bool key; /* the keys of a scope together tell its rows apart */
};

/* What expressions may name at some place of a query. */
struct rand_scope {
    struct rand_column columns[RAND_COLUMNS_MAX];
    int n;
    struct rand_scope *outer;  /* of the query around this one */
    struct rand_scope *inside; /* rows before GROUP BY: what aggregates are over; else NULL */
    bool windows;              /* window functions may stand here */
    bool alike;                /* rows may look the same: no order is total */
};

/* A table or a CTE. */
struct rand_table {
    char name[16];
    char types[12]; /* of its columns k, a, b ... (a CTE's: a, b ...); a table's key is the first */
    char parent;    /* column that refers to the key of another table, 0: none */
    char unique;    /* column with a unique index, 0: none */
    bool generated; /* has a generated column, z int */
};

struct rand_function {
    char name[40], types[8], kind; /* 'f', or 'o': an operator */
};

struct rand_gen {
    unsigned long long state;
    FILE *out;
    struct rand_scope *scope;
    struct rand_table tables[RAND_TABLES_MAX], ctes[RAND_CTES_MAX];
    int n_tables, n_ctes, n_names;
    const struct rand_function *calls;
    int n_calls;
    int budget; /* relations the statement may still name */
    bool block; /* BEGIN was sent */
    unsigned choices[RAND_CHOICES_MAX]; /* See rand_grammar.h. */
};

unsigned rand_draw(struct rand_gen *g, unsigned below);
bool rand_chance(struct rand_gen *g, unsigned percent);
char rand_type(struct rand_gen *g);
const char *rand_type_name(char type);

/* Writes to g->out. */
void rand_value(struct rand_gen *g, char type);
void rand_odd_value(struct rand_gen *g, char type); /* also the largest, endless, strange ones */
void rand_expr(struct rand_gen *g, char type, int depth);
void rand_order(struct rand_gen *g, const struct rand_scope *s);
/* A query with columns a, b ... of these types; `one`: it has one row at most. */
void rand_query(struct rand_gen *g, const char *types, int depth, bool one);

/* Statement `i` of a new schema, to be freed, or NULL: that was all. */
char *rand_schema(struct rand_gen *g, int i);
/* Any next statement, to be freed. */
char *rand_statement(struct rand_gen *g);

/* rand_call.c: one call of any built-in; what PostgreSQL is asked for g->calls. */
void rand_call(struct rand_gen *g);
void rand_calls_query(FILE *out);

/* rand_change.c: tables altered in any order. */
enum { RAND_CHANGE_TABLES = 3, RAND_CHANGE_COLUMNS = 10, RAND_CHANGE_SAVED = 4 };
struct rand_change_column {
    char letter, type;
};
struct rand_shape {
    char name[8];
    bool exists;
    char key; /* letter of the primary key's column; 0: none */
    int n, n_indexes;
    struct rand_change_column columns[RAND_CHANGE_COLUMNS];
};
struct rand_shapes {
    struct rand_shape tables[RAND_CHANGE_TABLES];
};
struct rand_changes {
    bool begun;
    int n_saved;                  /* savepoints */
    struct rand_shapes now, next; /* next: once the last statement has succeeded */
    struct rand_shapes saved[RAND_CHANGE_SAVED + 1]; /* 0: at the transaction's begin */
};
/* The next statement, to be freed. `failed`: the transaction is. Who sent it sets now = next when
 * it succeeded. */
char *rand_change(struct rand_gen *g, struct rand_changes *c, bool failed);

/* The statement that is sent: parameters are taken out of it when `params` is given. */
struct rand_sql {
    char *text;
    char *params[RAND_PARAMS_MAX]; /* NULL: null */
    int n_params;
    bool ordered;
};
void rand_render(const char *marked, bool params, struct rand_sql *sql);
void rand_sql_done(struct rand_sql *sql);

/* Makes the marked statement smaller, one choice at a time, while `differs` says so; takes it. */
char *rand_reduce(char *marked, bool (*differs)(void *arg, const char *marked), void *arg);

#endif

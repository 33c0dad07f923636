/* pl.h: the body of a routine as a tree of statements.
 *
 * PL/pgSQL is read by a descent over the scanner's tokens (pl.c), not by the grammar: where a piece
 * of SQL ends, and whether a word is a variable, depends on what was declared. The SQL in it stays
 * text (struct pl_sql), checked by the grammar, with the names that are in scope there; who runs it
 * plans it. The body of a function in SQL becomes the same tree (pl_parse_sql).
 *
 * Variables are numbered: the parameters in their order, FOUND, the result, those of a trigger,
 * then what the body declares. Their types are names here, for the parser knows no catalog.
 *
 * Invariants
 * 1. A tree is immutable and lives as long as its arena; it keeps nothing of the source text.
 * 2. Statements nest at most PL_DEPTH_MAX deep: deeper is 54001.
 *
 * Errors have PostgreSQL's SQLSTATE and wording, and their position in the body.
 */
#ifndef CAIRN_PARSER_PL_H
#define CAIRN_PARSER_PL_H

#include "parser/parser.h"

enum { PL_DEPTH_MAX = 200 };

/* A name in scope; the chain leads outwards. A label stands before what its block declares. */
struct pl_name {
    const struct pl_name *outer;
    const char *name; /* NULL: a block without a label */
    bool is_label;
    uint32_t var;
    const struct pl_stmt *labelled; /* NULL: the routine's own name */
};

/* An expression, kept as the SELECT that computes it, or a statement. */
struct pl_sql {
    const char *text;
    uint32_t len;
    uint32_t number; /* below pl_routine.n_sql */
    bool is_expression;
    const struct pl_name *scope;
};

enum { PL_SELECT_BYTES = sizeof "SELECT " - 1 }; /* before an expression's own text */

enum pl_type_kind {
    PL_TYPE_GIVEN,  /* by who calls: parameters, the result, NEW and OLD */
    PL_TYPE_NAMED,  /* name */
    PL_TYPE_OF_VAR, /* var%TYPE, or var.field%TYPE with the field in names */
    PL_TYPE_COLUMN, /* names%TYPE */
    PL_TYPE_ROW,    /* names%ROWTYPE */
    PL_TYPE_ANY,    /* that of what it is given: the value of a CASE */
};

struct pl_var {
    const char *name; /* NULL: a parameter without one */
    uint32_t line;
    uint8_t type; /* enum pl_type_kind */
    const struct ast_type_name *type_name;
    const struct ast_list *names;
    uint32_t of_var;
    bool constant, not_null;
    bool mentioned; /* the body has a word that may mean it */
    const struct pl_sql *initial;
    /* A bound cursor: its query, whose arguments are the variables from first_arg on. */
    const struct pl_sql *cursor;
    uint32_t first_arg, n_args;
    bool scroll;
};

/* A step into a variable: a field, or a subscript. */
struct pl_step {
    struct pl_step *next;
    const char *field;
    const struct pl_sql *subscript;
};

struct pl_target {
    struct pl_target *next;
    uint32_t var;
    struct pl_step *steps;
};

/* What RAISE ... USING sets and GET DIAGNOSTICS asks for. */
enum pl_fact {
    PL_FACT_NONE,
    PL_FACT_SQLSTATE,
    PL_FACT_MESSAGE,
    PL_FACT_DETAIL,
    PL_FACT_HINT,
    PL_FACT_COLUMN,
    PL_FACT_CONSTRAINT,
    PL_FACT_DATATYPE,
    PL_FACT_TABLE,
    PL_FACT_SCHEMA,
    PL_FACT_ERROR_CONTEXT,
    PL_FACT_ROW_COUNT,
    PL_FACT_CONTEXT,
};

struct pl_item {
    struct pl_item *next;
    uint8_t fact;     /* enum pl_fact */
    const char *word; /* an option's name; a handler's SQLSTATE, NULL for OTHERS */
    const struct pl_sql *value;
    struct pl_target *target;
};

/* Of IF and CASE (test NULL: ELSE), or a handler of EXCEPTION. */
struct pl_arm {
    struct pl_arm *next;
    const struct pl_sql *test;
    struct pl_item *conditions;
    struct pl_stmt *body;
};

struct pl_query {
    const struct pl_sql *sql; /* dynamic: the expression that gives its text */
    bool dynamic;
    struct pl_item *params; /* USING */
};

enum pl_kind {
    PL_BLOCK,        /* var, n_vars, body; arms: its handlers, with SQLSTATE and SQLERRM at var2 */
    PL_ASSIGN,       /* into, value */
    PL_IF,           /* arms */
    PL_CASE,         /* arms; value, kept in var */
    PL_LOOP,         /* body; value: WHILE's condition */
    PL_FOR_NUMBERS,  /* var, value .. upper BY step, reverse, body */
    PL_FOR_ROWS,     /* into, query, body */
    PL_FOR_CURSOR,   /* into, var with its arguments in items, body */
    PL_FOREACH,      /* into, value, slice, body */
    PL_EXIT,         /* leaves; value: WHEN */
    PL_CONTINUE,     /* likewise */
    PL_RETURN,       /* value; var, unless 0: it is just NEW or OLD */
    PL_RETURN_NEXT,  /* value */
    PL_RETURN_QUERY, /* query */
    PL_RAISE,        /* level, condition, format with items, options */
    PL_ASSERT,       /* value; upper: the message */
    PL_SQL,          /* query, into, strict */
    PL_PERFORM,      /* query, whose rows nobody wants */
    PL_CALL,         /* query */
    PL_DIAGNOSTICS,  /* items, stacked */
    PL_OPEN,         /* var; query, or the arguments in items; scroll */
    PL_FETCH,        /* var, direction, count or value; into NULL: MOVE */
    PL_CLOSE,        /* var */
    PL_COMMIT,       /* chain */
    PL_ROLLBACK,     /* chain */
    PL_RESULT,       /* query: the last statement of a function in SQL */
};

struct pl_stmt {
    struct pl_stmt *next;
    uint8_t kind;      /* enum pl_kind */
    uint8_t direction; /* enum ast_fetch_dir */
    bool strict, reverse, stacked, scroll, chain;
    uint32_t line;    /* in a function in SQL: its number */
    const char *what; /* for CONTEXT: "RAISE" */
    const struct pl_sql *value, *upper, *step;
    struct pl_query query;
    struct pl_target *into;
    struct pl_stmt *body;
    struct pl_arm *arms;
    struct pl_item *items, *options;
    uint32_t var, n_vars, var2, slice;
    int64_t count;
    const struct pl_stmt *leaves;
    const char *level, *condition, *sqlstate, *format;
};

/* The variables of a trigger, from pl_routine.first_trigger_var on. */
enum pl_trigger_var {
    PL_TG_NEW,
    PL_TG_OLD,
    PL_TG_NAME,
    PL_TG_WHEN,
    PL_TG_LEVEL,
    PL_TG_OP,
    PL_TG_RELID,
    PL_TG_RELNAME,
    PL_TG_TABLE_NAME,
    PL_TG_TABLE_SCHEMA,
    PL_TG_NARGS,
    PL_TG_ARGV,
    PL_TG_COUNT
};

/* What a name means that is both a column and a variable. */
enum pl_conflict {
    PL_CONFLICT_UNSAID,
    PL_CONFLICT_ERROR,
    PL_CONFLICT_VARIABLE,
    PL_CONFLICT_COLUMN
};

/* What the body's routine is like. */
struct pl_head {
    const char *name;
    uint32_t n_params;
    const char *const *param_names; /* NULL where one has none */
    bool returns_set, returns_void, has_outputs, is_procedure, is_trigger;
};

struct pl_routine {
    struct pl_stmt *body;
    uint32_t n_vars;
    struct pl_var *vars;
    uint32_t n_params, found_var, result_var, first_trigger_var;
    uint32_t n_sql;
    uint8_t conflict; /* enum pl_conflict */
    bool says_strict_params, print_strict_params;
    struct ast_list *shadowing; /* names that are declared where they mean a variable already */
    bool may_commit;            /* it has COMMIT or ROLLBACK, or calls what may */
    /* What it may touch beside its variables: tables, and the functions of these names. */
    bool has_queries;
    struct ast_list *called;
    bool fetches_back; /* some FETCH or MOVE needs a cursor that scrolls */
};

int pl_parse(const char *text, size_t len, const struct pl_head *head, struct arena *arena,
             struct pl_routine *out, struct err *err) MUST_CHECK;
/* The statements of a function in SQL; the last one gives its result unless it returns void. */
int pl_parse_sql(const char *text, size_t len, const struct pl_head *head, struct arena *arena,
                 struct pl_routine *out, struct err *err) MUST_CHECK;

/* The variable that the first one or two of n dotted names mean; returns how many of them that
 * took, 0: none. */
uint32_t pl_find_var(const struct pl_name *scope, const char *const *names, uint32_t n,
                     uint32_t *var);
/* The SQLSTATE of a condition's name ("unique_violation") or the five characters themselves, if
 * they are one; NULL: neither. */
const char *pl_sqlstate(const char *condition);

#endif

/* pl.h: parses the body of a routine into a tree of statements.
 *
 * PL/pgSQL is parsed by recursive descent over the scanner's tokens (pl.c) and not by the SQL
 * grammar, because declarations determine where a piece of SQL ends and whether a word is a
 * variable. Embedded SQL is checked by the grammar but kept as text (struct pl_sql), together with
 * the names that are in scope at that point. The interpreter plans it when it runs. The body of an
 * SQL function is parsed into the same kind of tree (pl_parse_sql).
 *
 * Variables are numbered in this order: the parameters, the result, the trigger variables, FOUND,
 * and the variables that the body declares. Types are kept as names, because the parser has no
 * access to the catalog.
 *
 * Invariants:
 * 1. A tree is immutable, is valid as long as its arena, and does not point into the source text.
 * 2. Statements nest at most PL_DEPTH_MAX deep. Deeper nesting fails with statement_too_complex
 *    (54001).
 *
 * Errors have PostgreSQL's SQLSTATE and wording, and a position within the body.
 */
#ifndef CAIRN_PARSER_PL_H
#define CAIRN_PARSER_PL_H

#include "parser/parser.h"

enum { PL_DEPTH_MAX = 200 };

/* A variable name or label in scope. `outer` links to the previously declared name. A block's label
 * is added before the names that the block declares. */
struct pl_name {
    const struct pl_name *outer;
    const char *name; /* NULL for a block without a label. */
    bool is_label;
    uint32_t var;
    /* The block or loop that the label belongs to. NULL for the name of the routine or of a cursor.
     */
    struct pl_stmt *labelled;
};

/* An embedded SQL statement, or an expression stored as the SELECT that computes it. */
struct pl_sql {
    const char *text;
    uint32_t len;
    uint32_t number; /* A unique index below pl_routine.n_sql. */
    bool is_expression;
    const struct pl_name *scope;
};

/* The length of the prefix that precedes an expression in pl_sql.text. */
enum { PL_SELECT_BYTES = sizeof "SELECT " - 1 };

enum pl_type_kind : uint8_t {
    PL_TYPE_GIVEN,  /* Supplied by the caller: for parameters, the result, NEW and OLD. */
    PL_TYPE_NAMED,  /* Given by pl_var.type_name. */
    PL_TYPE_OF_VAR, /* var%TYPE, or var.field%TYPE with the field in pl_var.names. */
    PL_TYPE_COLUMN, /* table.column%TYPE, with the path in pl_var.names. */
    PL_TYPE_ROW,    /* table%ROWTYPE, with the path in pl_var.names. */
    PL_TYPE_ANY,    /* The type of the assigned value. Used for the operand of a CASE. */
};

struct pl_var {
    const char *name; /* NULL for an unnamed parameter. */
    uint32_t line;
    enum pl_type_kind type;
    const struct ast_type_name *type_name;
    const struct ast_list *names;
    const char *collation_schema, *collation; /* The name in COLLATE. Either part may be NULL. */
    uint32_t of_var;
    bool is_array; /* %TYPE or %ROWTYPE is followed by [] or ARRAY. */
    bool constant, not_null;
    bool mentioned; /* True if the body contains a word that may refer to the variable. */
    const struct pl_sql *initial;
    /* The query of a bound cursor, or NULL. Its arguments are the n_args variables starting at
     * first_arg. */
    const struct pl_sql *cursor;
    uint32_t first_arg, n_args;
    bool scroll;
};

/* One step from a variable to the part that is assigned: a field, a subscript or a slice. */
struct pl_step {
    struct pl_step *next;
    const char *field;
    const struct pl_sql *subscript;
    bool is_slice;
    const struct pl_sql *lower, *upper; /* A bound of a slice is NULL if it is omitted. */
};

struct pl_target {
    struct pl_target *next;
    uint32_t var;
    struct pl_step *steps;
};

/* The items that RAISE ... USING can set and GET DIAGNOSTICS can read. */
enum pl_fact : uint8_t {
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
    PL_FACT_ROUTINE_OID,
};

struct pl_item {
    struct pl_item *next;
    enum pl_fact fact;
    /* The name of an option, or the SQLSTATE of a handler's condition (NULL for OTHERS). */
    const char *word;
    const struct pl_sql *value;
    struct pl_target *target;
};

/* A branch of IF or CASE, or a handler of an EXCEPTION clause. `test` is NULL for ELSE. */
struct pl_arm {
    struct pl_arm *next;
    const struct pl_sql *test;
    struct pl_item *conditions;
    struct pl_stmt *body;
};

struct pl_query {
    /* The query, or if `dynamic` is set, the expression that yields its text. */
    const struct pl_sql *sql;
    bool dynamic;
    struct pl_item *params; /* The USING parameters of a dynamic query. */
};

enum pl_kind : uint8_t {
    /* Declares n_vars variables starting at `var`, and runs `body`. `arms` are its exception
     * handlers, and `var2` is the SQLSTATE variable, followed by SQLERRM. */
    PL_BLOCK,
    PL_ASSIGN,      /* Assigns `value` to `into`. */
    PL_IF,          /* The branches are in `arms`. */
    PL_CASE,        /* The branches are in `arms`. The operand `value` is saved in `var`. */
    PL_LOOP,        /* Repeats `body`. For WHILE, `value` is the condition. */
    PL_FOR_NUMBERS, /* FOR var IN [reverse] value .. upper BY step LOOP body. */
    PL_FOR_ROWS,    /* FOR into IN query LOOP body. */
    /* Runs `body` for each row of the cursor `var`, with arguments `items`. The row goes to `into`.
     */
    PL_FOR_CURSOR,
    PL_FOREACH,  /* FOREACH into SLICE slice IN ARRAY value LOOP body. */
    PL_EXIT,     /* Exits the statement `leaves`. `value` is the WHEN condition. */
    PL_CONTINUE, /* Continues the loop `leaves`. `value` is the WHEN condition. */
    /* Returns `value`. If that is just NEW or OLD, `var` is its number, and otherwise 0. */
    PL_RETURN,
    PL_RETURN_NEXT,  /* Adds `value` to the result set. */
    PL_RETURN_QUERY, /* Adds the rows of `query` to the result set. */
    /* Uses `level`, `condition`, `format` with its arguments in `items`, and `options`. */
    PL_RAISE,
    PL_ASSERT,      /* `value` is the condition and `upper` the message. */
    PL_SQL,         /* Runs `query`, with optional `into` and `strict`. */
    PL_PERFORM,     /* Runs `query` and discards its rows. */
    PL_CALL,        /* Runs the CALL or DO statement in `query`. */
    PL_DIAGNOSTICS, /* GET DIAGNOSTICS. Uses `items` and `stacked`. */
    /* Opens the cursor `var` for `query`, or with the arguments in `items`. Also uses `scroll`. */
    PL_OPEN,
    /* Fetches from the cursor `var` by `direction` and `count` or `value`. `into` is NULL for MOVE.
     */
    PL_FETCH,
    PL_CLOSE,    /* Closes the cursor `var`. */
    PL_COMMIT,   /* `chain` is set for AND CHAIN. */
    PL_ROLLBACK, /* `chain` is set for AND CHAIN. */
    PL_RESULT,   /* Returns the result of `query`, the last statement of an SQL function. */
};

struct pl_stmt {
    struct pl_stmt *next;
    enum pl_kind kind;
    uint8_t direction; /* An enum ast_fetch_dir. */
    bool strict, reverse, stacked, scroll, chain;
    bool may_end_early; /* An EXIT, CONTINUE or RETURN in its body leaves this loop or block. */
    uint32_t line; /* The line in the body. In an SQL function, the statement's number instead. */
    const char *what; /* The statement's name in an error's CONTEXT, such as "RAISE". */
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

/* The special variables of a trigger function, numbered from pl_routine.first_trigger_var. */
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

/* How to resolve a name that is both a column and a variable (#variable_conflict). */
enum pl_conflict : uint8_t {
    PL_CONFLICT_UNSPECIFIED,
    PL_CONFLICT_ERROR,
    PL_CONFLICT_VARIABLE,
    PL_CONFLICT_COLUMN
};

/* The properties of a routine that the parser needs to parse its body. */
struct pl_head {
    const char *name;
    uint32_t n_params;
    const char *const *param_names; /* The entry of an unnamed parameter is NULL. */
    bool returns_set, returns_void, has_outputs, is_procedure, is_trigger;
    bool is_event_trigger; /* TG_EVENT and TG_TAG are the variables from first_trigger_var on. */
};

struct pl_routine {
    struct pl_stmt *body;
    uint32_t n_vars;
    struct pl_var *vars;
    uint32_t n_params, found_var, result_var, first_trigger_var;
    uint32_t n_sql;
    enum pl_conflict conflict;
    bool says_strict_params, print_strict_params;
    struct ast_list *shadowing; /* The declared names that shadow a variable of an outer scope. */
    /* True if the body contains COMMIT or ROLLBACK, or a CALL or DO that could commit. */
    bool may_commit;
    /* These describe what the body may access besides its variables. has_queries is true if it may
     * access tables. `called` and `operators` list the names of the functions and operators that it
     * uses. Expressions are examined for these only in trigger functions. */
    bool has_queries;
    struct ast_list *called, *operators;
    bool has_handlers; /* True if a block has an EXCEPTION clause. */
    bool fetches_back; /* True if a FETCH or MOVE needs a scrollable cursor. */
    bool names_xmin;   /* True if a trigger function has a qualified name that ends in xmin. */
};

/* Parses the body of a PL/pgSQL routine into *out, allocating the tree in `arena`. */
int pl_parse(const char *text, size_t len, const struct pl_head *head, struct arena *arena,
             struct pl_routine *out, struct err *err) MUST_CHECK;
/* Parses the body of an SQL function. The last statement provides the result, unless the function
 * returns void. */
int pl_parse_sql(const char *text, size_t len, const struct pl_head *head, struct arena *arena,
                 struct pl_routine *out, struct err *err) MUST_CHECK;

/* Resolves the first one or two of `n` dotted names to a variable and stores its number in *var.
 * Returns the number of names used, or 0 if they name no variable. */
uint32_t pl_find_var(const struct pl_name *scope, const char *const *names, uint32_t n,
                     uint32_t *var);
/* Returns the SQLSTATE for a condition name such as "unique_violation", or `condition` itself if it
 * is already a five-character SQLSTATE. Returns NULL if it is neither. */
const char *pl_sqlstate(const char *condition);

#endif

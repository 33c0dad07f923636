/* routine.h: the catalog representation of user-defined functions, procedures and triggers.
 *
 * A routine is an object of CLASS_PROC whose signature is the list of its input types. Its body is
 * parsed when it runs (server/routine). A RETURN or BEGIN ATOMIC body is stored text
 * (planner/bind/stored/bound_body.h), and any other is kept as written. A trigger is an object of
 * CLASS_TRIGGER that has its table as both parent and namespace. Aggregates and operators are
 * routines without a body. An aggregate is executed as an array_agg of its argument rows, followed
 * by a call that folds the array with the transition function.
 *
 * A plan calls a routine through one of the compiled-in caller functions. The choice of caller
 * tells the planner and the interpreter the routine's volatility and whether it is strict, which is
 * all they need. The caller's first argument is a constant that encodes a struct routine_call:
 *
 *     oid | result | returns_set | name | n_params x type | n_columns x (type, typmod, name)
 *     | collation, unless it is 0
 *
 * Numbers and counts are varints. Names are length-prefixed and NUL-terminated. This encoding
 * exists only in plans and is never stored. A set-returning routine returns its set as one array,
 * which unnest expands. The first rows of a large set precede it as pages (struct host_pages).
 * A call whose first argument is empty delivers the pages of a large transition table.
 */
#ifndef CAIRN_PLANNER_CATALOG_ROUTINE_H
#define CAIRN_PLANNER_CATALOG_ROUTINE_H

#include "base/buf.h"
#include "planner/catalog/catalog.h"
#include "types/func/func.h"

enum { LANGUAGE_SQL = 14, LANGUAGE_PLPGSQL = 15 };
enum { ROUTINE_COST = 100, ROUTINE_ROWS = 1000 }; /* The defaults of COST and ROWS. */

struct cat_param {
    const char *name; /* NULL if the parameter is unnamed. */
    /* As in pg_proc.proargmodes: 'i' (IN), 'o' (OUT), 'b' (INOUT), 'v' (VARIADIC), 't' (TABLE). */
    char mode;
    uint32_t type;            /* The declared type, which may be a domain. */
    const char *default_expr; /* The default as a stored expression, or NULL if there is none. */
};

struct cat_function {
    /* pg_proc.prokind ('f', 'p' or 'a'), or 'o' for an operator, which pg_proc does not show. */
    char kind;
    char volatility; /* 'i' (immutable), 's' (stable) or 'v' (volatile). */
    /* pg_proc.proparallel ('s', 'r' or 'u'). It is only displayed, because every routine runs on
     * the node of the client's session. */
    char parallel;
    bool strict, returns_set, security_definer, leakproof;
    /* True if the body was written as RETURN or BEGIN ATOMIC instead of as a string. */
    bool sql_body;
    uint32_t language;
    uint32_t result;
    float cost, rows;
    uint32_t n_params;
    struct cat_param *params;
    const char *source;
    uint32_t n_settings;
    const char **settings; /* The routine's SET clauses, each as "name=value". */
    /* The OID of an operator's function, or of an aggregate's transition function. */
    uint32_t calls;
    /* An aggregate's final function and state type. If `final` is 0, the state is the result. */
    uint32_t final, state_type;
    const char *initial; /* An aggregate's initial state as text, or NULL for SQL null. */
};

/* Returns "function", "procedure", "aggregate" or "operator" for a cat_function.kind. */
const char *routine_kind_name(char kind);

/* The bits of pg_trigger.tgtype. */
enum cat_trigger_type {
    TRIGGER_ROW = 1,
    TRIGGER_BEFORE = 2,
    TRIGGER_INSERT = 4,
    TRIGGER_DELETE = 8,
    TRIGGER_UPDATE = 16,
    TRIGGER_TRUNCATE = 32,
    TRIGGER_INSTEAD = 64,
    TRIGGER_EVENTS = TRIGGER_INSERT | TRIGGER_DELETE | TRIGGER_UPDATE | TRIGGER_TRUNCATE,
};

/* The OIDs of the built-in trigger functions, which have no catalog objects. */
enum { TRIGGER_SUPPRESS_REDUNDANT = 1291, TRIGGER_TSVECTOR = 3752, TRIGGER_TSVECTOR_COLUMN = 3753 };
/* Returns the name of a built-in trigger function, or NULL if `function` is not one. */
const char *trigger_builtin_name(uint32_t function);
/* Returns the OID of the built-in trigger function `name`, or 0 if there is none. */
uint32_t trigger_builtin_named(const char *name);

struct cat_trigger {
    uint32_t function;
    uint32_t type; /* A mask of enum cat_trigger_type. */
    /* pg_trigger.tgenabled: fires on the origin ('O'), on a replica ('R'), always ('A') or never
     * ('D'). */
    char enabled;
    bool is_constraint, deferrable, initially_deferred;
    uint32_t n_columns;
    int32_t *columns; /* The attribute numbers listed in UPDATE OF. */
    uint32_t n_args;
    const char **args;
    /* The WHEN condition as a stored expression, or NULL. */
    const char *when;
    /* The transition table names from REFERENCING, or NULL if not given. */
    const char *old_table, *new_table;
};

/* Returns whether the table has a trigger, even a disabled one, whose type has all bits of `wanted`
 * and none of `unwanted`. */
bool trigger_exists(const struct catalog_view *view, uint32_t table_oid, uint32_t wanted,
                    uint32_t unwanted);

static inline bool cat_param_is_input(const struct cat_param *p)
{
    return p->mode != 'o' && p->mode != 't';
}

static inline bool cat_param_is_output(const struct cat_param *p)
{
    return p->mode != 'i' && p->mode != 'v';
}

/* Returns true if a call passes an argument for parameter `p`. A procedure call also passes
 * arguments for output parameters. */
static inline bool cat_param_is_passed(const struct cat_function *f, const struct cat_param *p)
{
    return f->kind == PROKIND_PROCEDURE || cat_param_is_input(p);
}

/* Returns the type of the individual arguments of a VARIADIC parameter of type `array`, or 0 if
 * that is not an array type. */
uint32_t routine_variadic_element(uint32_t array);

/* Returns the cat_object.signature of a routine with these input types, for example "(23,25)". */
const char *routine_signature(const uint32_t *types, uint32_t n, struct arena *arena);
/* Counts the routines called `name` in `schema`, or on the search path if `schema` is 0. On the
 * path, a routine hides routines with the same signature in later schemas. A NULL `signature`
 * matches any signature. Returns the count and sets *first to the first match. */
uint32_t routine_find(const struct catalog_view *view, uint32_t schema, const char *name,
                      const char *signature, const struct cat_object **first);
/* Returns true if the routine is found on the search path by its unqualified name and argument
 * types. */
bool routine_is_visible(const struct catalog_view *view, const struct cat_object *routine);

/* ---- calls ---- */

struct routine_column {
    const char *name;
    uint32_t type; /* The type of the column's values, which is never a domain. */
    int32_t typmod;
    /* The column's domain and collation, or 0. They are not part of an encoded call. */
    uint32_t domain, collation;
};

struct routine_call {
    uint32_t oid;
    const char *name;
    /* The type of one result value. All types in this struct are as declared, with polymorphic
     * types resolved. */
    uint32_t result;
    bool returns_set;
    bool is_inlinable; /* PostgreSQL would replace this call in FROM with the function's query. */
    uint32_t n_params;
    uint32_t *types; /* The types of all parameters, including output parameters. */
    /* The number of columns if the result is a record whose columns are known, or else 0. */
    uint32_t n_columns;
    struct routine_column *columns;
    uint32_t collation; /* The common collation of the arguments, or 0 for the default. */
};

struct datum routine_call_encode(const struct routine_call *call, struct arena *arena);
/* Decodes the output of routine_call_encode. Returns false if the bytes are malformed. */
bool routine_call_decode(const struct bytes_view *bytes, struct arena *arena,
                         struct routine_call *out);

/* Returns the OID of the built-in function through which plans call this user-defined routine.
 * There is one such function for each combination of volatility and strictness. */
uint32_t routine_caller(const struct cat_function *function);
bool routine_is_caller(uint32_t func);

struct expr;
/* Returns true if `e` is a call of a user-defined routine, possibly a set-returning one, and
 * decodes the call into *out. */
bool routine_call_of(const struct expr *e, struct arena *arena, struct routine_call *out);

#endif

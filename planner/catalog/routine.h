/* routine.h: functions, procedures and triggers that users define, as the catalog holds them.
 *
 * A routine is an object of CLASS_PROC whose signature is the types of its inputs. Its body is kept
 * as it was written and read when it runs (server/sql/routine). A trigger is an object of
 * CLASS_TRIGGER whose parent and namespace are its table. Aggregates and operators are routines
 * without a body. An aggregate runs as array_agg of its arguments' rows and a call that folds them.
 *
 * A plan calls a routine through one of the compiled-in callers, which tell the planner and the
 * interpreter all they need to know: its volatility, and whether it is strict. The first argument
 * is a constant, the struct routine_call, which says the rest:
 *
 *     oid | result | returns_set | name | n_params x type | n_columns x (type, typmod, name)
 *
 * numbers and counts as varints, names with their length before and a NUL behind. It lives in plans
 * alone and is never stored. A set is handed over as one array, which unnest takes apart.
 */
#ifndef CAIRN_PLANNER_CATALOG_ROUTINE_H
#define CAIRN_PLANNER_CATALOG_ROUTINE_H

#include "base/buf.h"
#include "planner/catalog/catalog.h"

enum { CLASS_TRIGGER = 2620 };
enum { LANGUAGE_SQL = 14, LANGUAGE_PLPGSQL = 15 };
enum { ROUTINE_COST = 100, ROUTINE_ROWS = 1000 }; /* unless it says otherwise */

struct cat_param {
    const char *name;         /* NULL: it has none */
    char mode;                /* proargmodes: 'i' 'o' 'b' 'v' 't' */
    uint32_t type;            /* as declared */
    const char *default_expr; /* bound text; NULL = none */
};

struct cat_function {
    char kind;       /* prokind: 'f' 'p' 'a'; 'o': an operator, which pg_proc does not show */
    char volatility; /* 'i' 's' 'v' */
    char parallel;   /* 's' 'r' 'u': shown only, for every routine runs at the gateway */
    bool strict, returns_set, security_definer, leakproof;
    bool sql_body; /* written as RETURN or BEGIN ATOMIC, not as a string */
    uint32_t language;
    uint32_t result;
    float cost, rows;
    uint32_t n_params;
    struct cat_param *params;
    const char *source;
    uint32_t n_settings;
    const char **settings; /* "name=value" */
    uint32_t calls; /* the function of an operator; the transition function of an aggregate */
    uint32_t final, state_type; /* of an aggregate; final 0: the state is its result */
    const char *initial;        /* its first state; NULL = null */
};

/* "function", "procedure", "aggregate" or "operator". */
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

/* The trigger functions that are there from the start; no object stands for them. */
enum { TRIGGER_SUPPRESS_REDUNDANT = 1291, TRIGGER_TSVECTOR = 3752, TRIGGER_TSVECTOR_COLUMN = 3753 };
const char *trigger_builtin_name(uint32_t function); /* NULL: it is none */
uint32_t trigger_builtin_named(const char *name);    /* 0: there is none */

struct cat_trigger {
    uint32_t function;
    uint32_t type; /* enum cat_trigger_type */
    char enabled;  /* tgenabled: 'O' on the origin, 'R' on a replica, 'A' always, 'D' never */
    bool is_constraint, deferrable, initially_deferred;
    uint32_t n_columns;
    int32_t *columns; /* UPDATE OF */
    uint32_t n_args;
    const char **args;
    const char *when;                  /* bound text, columns as old."\x01c<attnum>"; may be NULL */
    const char *old_table, *new_table; /* REFERENCING; NULL = none */
};

static inline bool cat_param_is_input(const struct cat_param *p)
{
    return p->mode != 'o' && p->mode != 't';
}

static inline bool cat_param_is_output(const struct cat_param *p)
{
    return p->mode != 'i' && p->mode != 'v';
}

/* Does a call have an argument for it? That of a procedure has one for its outputs too. */
static inline bool cat_param_is_passed(const struct cat_function *f, const struct cat_param *p)
{
    return f->kind == 'p' || cat_param_is_input(p);
}

/* What the loose arguments for a VARIADIC parameter of this type are; 0: it is no array. */
uint32_t routine_variadic_element(uint32_t array);

/* cat_object.signature for inputs of these types. */
const char *routine_signature(const uint32_t *types, uint32_t n, struct arena *arena);
/* The routines of a name in a schema, or (0) along the search path, where one hides those of its
 * signature behind it. signature NULL: any. Returns how many; *first is one of them. */
uint32_t routine_find(const struct catalog_view *view, uint32_t schema, const char *name,
                      const char *signature, const struct cat_object **first);
/* Do its name and types alone find it? */
bool routine_is_visible(const struct catalog_view *view, const struct cat_object *routine);

/* The triggers of a table in the order of their names, which is the one they fire in. */
uint32_t cat_triggers_of(const struct catalog_view *view, uint32_t table_oid, struct arena *arena,
                         const struct cat_object ***out);

/* ---- calls ---- */

struct routine_column {
    const char *name;
    uint32_t type; /* of its values: never a domain */
    int32_t typmod;
};

struct routine_call {
    uint32_t oid;
    const char *name;
    uint32_t result; /* of one value; as declared, but no type is polymorphic, here and below */
    bool returns_set;
    uint32_t n_params;
    uint32_t *types;    /* of all parameters, outputs too */
    uint32_t n_columns; /* of a result that is a record, where they are known */
    struct routine_column *columns;
};

struct datum routine_call_encode(const struct routine_call *call, struct arena *arena);
/* False: these bytes are none. */
bool routine_call_decode(const struct bytes_view *bytes, struct arena *arena,
                         struct routine_call *out);

/* The OID of the caller for a routine. */
uint32_t routine_caller(const struct cat_function *function);
bool routine_is_caller(uint32_t func);

struct expr;
/* Is it the call of a routine, of one that returns a set too? */
bool routine_call_of(const struct expr *e, struct arena *arena, struct routine_call *out);

#endif

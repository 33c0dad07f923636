/* routine_int.h: what the files that run routines share.
 *
 * A struct routine is a body as it was read, for one set of argument types. A struct frame is one
 * run of it at a time, and stays for the next: its slots hold the variables, its sites the plans
 * and programs of its SQL. Recursion takes a frame for each level, so nothing is entered twice.
 *
 * A value that is handed around is borrowed: from a slot, or from frame.scratch, which the next
 * statement of the frame resets.
 */
#ifndef CAIRN_SERVER_SQL_ROUTINE_INT_H
#define CAIRN_SERVER_SQL_ROUTINE_INT_H

#include "parser/pl.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_type.h"
#include "server/sql/routine/routine.h"
#include "server/sql/session/plpgsql_setting.h"
#include "types/expr/scalar.h"
#include "types/expr/word.h"

struct value {
    struct datum datum;
    uint32_t type;
    int32_t typmod;
};

/* Some values with their names: of a query, or a record taken apart. */
struct row {
    uint32_t n;
    const struct routine_column *columns;
    const struct datum *values; /* NULL: all are null */
    const struct shape *shape;  /* that of the columns, as a record; NULL: not looked up */
};

/* The fields of a record variable. A frame has one for equal ones, so pointers compare. */
struct shape {
    struct shape *next;
    uint32_t type; /* a row type, or record */
    uint32_t n;
    struct routine_column *columns;
    uint32_t *domains; /* of each column; NULL: none has one */
};

struct slot {
    struct value value; /* of a row: its type, and whether it is null */
    uint32_t domain;    /* whose checks it must pass; 0: none */
    bool is_row;
    bool keeps_shape; /* it was declared with one; else it takes that of what it is given */
    uint8_t *bytes;   /* its own copy of a long value */
    size_t capacity;
    /* Of a variable that is an array; NULL: none. Its value is whole only after slot_settle. */
    struct array_table *table;
    const struct shape *shape; /* NULL: a record that is not assigned yet */
    struct slot *fields;
    uint32_t n_fields; /* that there is room for */
};

struct routine {
    struct arena arena;
    struct bytes_view key;           /* the encoded call */
    const struct cat_object *object; /* counted; NULL: DO */
    struct routine_call call;
    struct pl_routine pl;
    const char *label; /* for CONTEXT: "f(integer)" */
    bool in_sql, read_only, is_trigger;
    uint32_t n_outputs; /* parameters that are variables and make the result */
    uint32_t *outputs;
    uint32_t refs;
    uint64_t checked; /* session.view_stamp at which `object` was the newest */
    struct frame *idle;
    uint32_t n_idle;
    struct session_settings *settings_outside, *settings_inside; /* SET, as last applied */
};

struct routine_session {
    struct mem_account account;
    struct hashmap by_call; /* struct routine */
    struct frame *innermost;
    uint64_t portal_count; /* cursors that were given a name */
};

/* How statements are left. */
enum flow { FLOW_NEXT, FLOW_EXIT, FLOW_CONTINUE, FLOW_RETURN };

/* The error that a handler has caught. */
struct caught {
    struct err err;
    const struct caught *outer;
};

/* The rows that the statement of a trigger has changed. */
struct transition_table {
    const char *name; /* NULL: the trigger has none */
    uint32_t type;    /* the array of the table's rows */
    struct datum rows;
};

struct frame {
    struct routine *routine;
    struct session *s;
    struct task *task;
    struct frame *caller; /* of an idle one: the next */
    struct arena arena, scratch;
    const void *scratch_start; /* and its size, when it was last emptied */
    size_t scratch_bytes;
    struct slot *slots;
    struct site *sites; /* by pl_sql.number */
    struct cast *casts;
    struct shape *shapes;
    struct session_host host;
    struct plpgsql_settings extra;
    uint64_t stamp, key; /* session.view_stamp and session_view_key it was last brought up to */
    uint64_t typed_key;  /* the key that the slots' types are of; 0: it has changed since */
    uint64_t epoch;      /* goes up when the key changes, or a variable's type */
    /* Of the run. */
    uint32_t read_seq; /* kv_read.read_seq that its statements share; 0: each has its own */
    bool may_commit;
    struct session_settings *settings_outside; /* counted; NULL: it has set none */
    bool acts_as_owner;                        /* SECURITY DEFINER */
    uint32_t acting_outside;
    const struct pl_stmt *stmt; /* NULL: at its beginning or end, as `phase` says */
    const char *phase;
    const char *running; /* the text of the statement that it waits for */
    bool context_told;   /* the error has this frame's line already */
    uint8_t flow;        /* enum flow */
    const struct pl_stmt *flow_to;
    const struct caught *caught;
    struct transition_table tables[2];
    struct slot row_tableoids[2]; /* NEW.tableoid and OLD.tableoid of a trigger */
    const struct slot *returned;  /* RETURN NEW: holds the result in place of its own slot */
    uint64_t row_count;
    uint32_t steps;
    struct buf record; /* where rows are put together */
    struct array_builder set;
    size_t set_charged;
};

/* ---- routine.c: routines and their frames ---- */

static inline void frame_clear_scratch(struct frame *f)
{
    if (f->scratch.at == f->scratch_start && f->scratch.total_bytes == f->scratch_bytes)
        return;
    arena_reset(&f->scratch);
    f->scratch_start = f->scratch.at;
    f->scratch_bytes = f->scratch.total_bytes;
}

/* The routine of an encoded struct routine_call, as the view has it. One reference. */
int routine_get(struct task *task, struct session *s, const struct bytes_view *call,
                struct routine **out, struct err *err) MUST_CHECK;
/* A function's body, or DO's, outside the session's cache. One reference. */
int routine_read(struct session *s, const struct cat_object *function,
                 const struct bytes_view *call, const char *source, struct routine **out,
                 struct err *err) MUST_CHECK;
void routine_unref(struct routine *r);
/* A frame whose variables have their types and are null. Until it is closed it is the session's
 * innermost, and its routine's settings and role are in force. */
int frame_open(struct task *task, struct session *s, struct routine *r, struct frame **out,
               struct err *err) MUST_CHECK;
/* An error gets the frame's line of context. */
int frame_run(struct frame *f, struct err *err) MUST_CHECK;
void frame_close(struct frame *f);

/* ---- slot.c: variables ---- */

/* Whatever it was, it is a null of this type now. */
int slot_declare(struct frame *f, struct slot *slot, uint32_t declared, int32_t typmod,
                 struct err *err) MUST_CHECK;
void slot_declare_row(struct frame *f, struct slot *slot, const struct shape *shape);
/* Gives all variables of the frame their types. */
int slots_declare(struct frame *f, struct err *err) MUST_CHECK;
void slot_clear(struct frame *f, struct slot *slot);
/* Gives back long values; all: the slot's own memory too. */
void slot_release(struct frame *f, struct slot *slot, bool all);
/* A value of the slot's very type, which is no row. */
int slot_put_any(struct frame *f, struct slot *slot, const struct datum *value,
                 struct err *err) MUST_CHECK;
static inline int slot_put(struct frame *f, struct slot *slot, const struct datum *value,
                           struct err *err)
{
    if (value->null || value->kind == PHYS_BYTES)
        return slot_put_any(f, slot, value, err);
    slot->value.datum = *value;
    return 0;
}
/* More behind the long or short value that it has, which these bytes may be a part of. */
int slot_append(struct frame *f, struct slot *slot, const void *head, uint32_t head_len,
                const void *bytes, uint32_t len, struct err *err) MUST_CHECK;
int slot_get(struct frame *f, struct slot *slot, struct value *out, struct err *err) MUST_CHECK;
const struct shape *shape_of(struct frame *f, uint32_t type, const struct routine_column *columns,
                             uint32_t n);
const struct shape *shape_of_table(struct frame *f, const struct cat_object *table);
/* NULL: the type has no fields of its own. */
const struct shape *shape_of_type(struct frame *f, uint32_t type);
/* -1: it has none of that name. */
int32_t shape_field(const struct shape *shape, const char *name);
struct datum null_of(uint32_t type);
/* 55000 or 42703: why a record variable has no such field (NULL: any). */
int refuse_field(const struct frame *f, uint32_t var, const char *field, struct err *err);
int record_to_row(struct frame *f, const struct datum *record, struct row *out,
                  struct err *err) MUST_CHECK;
int row_to_record(struct frame *f, const struct row *row, struct datum *out,
                  struct err *err) MUST_CHECK;

/* ---- elements.c: arrays in variables, changed where they lie ---- */

/* Makes the slot's value what its table has. */
int slot_settle(struct frame *f, struct slot *slot, struct err *err) MUST_CHECK;
/* The subscripts from *step on, which is moved behind them. */
int read_subscripts(struct frame *f, const struct pl_step **step, int32_t at[ARRAY_DIMS_MAX],
                    uint32_t *n, struct err *err) MUST_CHECK;
/* Is it an array that no domain watches? The rest is for those. */
bool slot_has_elements(const struct slot *slot);
/* *out stays as it is if there is none. */
void slot_get_element(struct frame *f, struct slot *slot, const int32_t *at, uint32_t n,
                      struct datum *out);
/* The value is of the elements' very type. */
int slot_put_element(struct frame *f, struct slot *slot, const int32_t *at, uint32_t n,
                     const struct datum *value, struct err *err) MUST_CHECK;
/* It has one dimension, and room for an element behind the last. */
bool slot_is_list(const struct slot *slot);
int slot_add_element(struct frame *f, struct slot *slot, const struct datum *value,
                     struct err *err) MUST_CHECK;

/* ---- stale_row_type.c: needed only while frame.typed_key is 0 ---- */

/* 0A000 if a variable's value is, or holds, a row with other fields than its type has now. */
int outdated_refuse(struct frame *f, uint32_t type, const struct datum *value,
                    struct err *err) MUST_CHECK;
/* A variable of a row type that has other fields by now becomes a null with those. */
void outdated_follow(struct frame *f, struct slot *slot);

/* ---- assign.c: values of other types into variables ---- */

int slot_assign(struct frame *f, struct slot *slot, const struct value *value,
                struct err *err) MUST_CHECK;
int slot_assign_row(struct frame *f, struct slot *slot, const struct row *row,
                    struct err *err) MUST_CHECK;
int target_assign(struct frame *f, const struct pl_target *target, const struct value *value,
                  struct err *err) MUST_CHECK;
/* To one record, or column by column to a list of scalars. */
int targets_assign(struct frame *f, const struct pl_target *targets, const struct row *row,
                   struct err *err) MUST_CHECK;
/* After that: the slots that take such a row's columns as they are, by slot_put alone, while
 * frame.epoch stays. NULL: there is more to it. */
struct slot **targets_in_place(struct frame *f, const struct pl_target *targets,
                               const struct row *row, struct arena *arena);
/* The value of an expression as one of a built-in type. */
int evaluate_as(struct frame *f, const struct pl_sql *sql, uint32_t type, struct datum *out,
                struct err *err) MUST_CHECK;
/* As text in frame.scratch; NULL for a null. */
int evaluate_text(struct frame *f, const struct pl_sql *sql, const char **out,
                  struct err *err) MUST_CHECK;
static inline void frame_set_found(struct frame *f, bool found)
{
    f->slots[f->routine->pl.found_var].value.datum =
        (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .u.b = found};
}

/* ---- simple_expr.c: expressions without a plan ---- */

struct formula {
    struct expr_scalar *scalar;
    const struct word_code *word; /* the same again, to be tried first; NULL: it cannot be */
    const struct datum *result;   /* where formula_run leaves it */
    uint8_t kind;                 /* enum phys_kind of a word */
    uint32_t type;
    int32_t typmod;
};

/* It lives in the arena, and reads by the frame's host. */
int formula_create(struct frame *f, struct expr *e, struct expr_input *inputs, struct arena *arena,
                   struct formula **out, struct err *err) MUST_CHECK;
void formula_destroy(struct formula *formula); /* NULL is fine */
int formula_run(struct frame *f, const struct formula *formula, struct err *err) MUST_CHECK;
int formula_value(struct frame *f, const struct formula *formula, struct value *out,
                  struct err *err) MUST_CHECK;
/* As an assignment does it; `to` may be a domain. */
int cast_scalar(struct frame *f, struct value *value, uint32_t to, int32_t typmod,
                struct err *err) MUST_CHECK;
void casts_drop(struct frame *f);
/* Brings the session's view and the frame's host up to what has happened. */
int frame_refresh(struct frame *f, struct err *err) MUST_CHECK;
void frame_planner_options(struct frame *f, struct planner_options *out);

static inline bool frame_is_in_sync(const struct frame *f)
{
    const struct session *s = f->s;
    return f->stamp == s->view_stamp && s->settings == s->view_settings &&
           s->role_oid == s->view_role;
}

static inline int frame_sync(struct frame *f, struct err *err)
{
    return frame_is_in_sync(f) ? 0 : frame_refresh(f, err);
}

/* ---- run_query.c: running SQL ---- */

/* What becomes of a statement's rows. */
struct sink {
    /* Each of them; NULL: the first is kept. Setting `stop` ends the statement. With a `stmt`, a
     * loop, the row may be NULL: it is in the loop's variables already. */
    int (*row)(struct frame *f, struct sink *sink, const struct row *row, struct err *err);
    const struct pl_stmt *stmt;
    uint64_t rows_max; /* of a SELECT; 0: all */
    bool at_once;      /* the statement ends before its first row is handed on */
    bool stop, prints_parameters;
    /* What it came to. */
    uint64_t rows, row_count;
    bool has_rows, writes, is_command;
    const char *parameters; /* of EXECUTE ... STRICT, where they are to be printed */
    struct row first;       /* in frame.scratch; without values if there was none */
};

int run_query(struct frame *f, const struct pl_query *query, struct sink *sink,
              struct err *err) MUST_CHECK;
int evaluate(struct frame *f, const struct pl_sql *sql, struct value *out,
             struct err *err) MUST_CHECK;
/* Makes the portal that of a query, with its parameters, and opens it. */
int open_query(struct frame *f, const struct pl_query *query, struct portal *p,
               struct err *err) MUST_CHECK;
/* FETCH and MOVE. */
int fetch_rows(struct frame *f, struct portal *p, uint8_t direction, int64_t count,
               struct sink *sink, struct err *err) MUST_CHECK;

/* ---- raise.c: errors and messages ---- */

/* Adds a line to an error's context. */
void context_add(struct err *err, const char *fmt, ...) PRINTF_LIKE(2, 3);
void context_add_frame(const struct frame *f, struct err *err);
/* *err is what an extra check has found: it is returned, or sent as a warning. */
int raise_finding(struct frame *f, enum plpgsql_check check, struct err *err) MUST_CHECK;
int run_raise(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_assert(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_diagnostics(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
/* NULL: none of the block's handlers is for this error. */
const struct pl_arm *find_handler(const struct pl_stmt *block, const struct err *err);

/* ---- refcursor.c ---- */

int open_cursor(struct frame *f, const struct pl_stmt *stmt, struct portal **out,
                struct err *err) MUST_CHECK;
int run_fetch(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_close(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;

/* ---- result.c: what a routine gives back ---- */

int run_return(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_return_query(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_result(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
/* 42P13 unless rows of these columns can be the result of the function in SQL. */
int result_check_columns(struct frame *f, const struct row *row, struct err *err) MUST_CHECK;
/* After the run: its value, or the array of its set. */
int frame_result(struct frame *f, struct arena *arena, struct datum *out,
                 struct err *err) MUST_CHECK;

/* ---- interpret.c: statements ---- */

int run_body(struct frame *f, struct err *err) MUST_CHECK;

/* ---- call.c ---- */

/* CALL and DO within a routine. */
int run_call(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;

/* builtin.c: the function, with a reference, of a trigger that calls one of PostgreSQL's own. */
struct cat_object *builtin_trigger_function(const struct cat_object *trigger);
/* Likewise a function in SQL, of kind 'a', that takes an aggregate from one state to the next. */
struct cat_object *builtin_aggregate_step(const struct catalog_view *view,
                                          const struct cat_object *aggregate);

#endif

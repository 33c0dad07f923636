/* routine_int.h: the functions that the files of this folder share. */
#ifndef CAIRN_SERVER_ROUTINE_ROUTINE_INT_H
#define CAIRN_SERVER_ROUTINE_ROUTINE_INT_H

#include "server/routine/frame_int.h"
#include "types/expr/scalar.h"
#include "types/expr/word.h"

/* ---- routine.c: routines and their frames ---- */

static inline void frame_clear_scratch(struct frame *f)
{
    if (f->scratch.at == f->scratch_start && f->scratch.total_bytes == f->scratch_bytes)
        return;
    arena_reset(&f->scratch);
    f->scratch_start = f->scratch.at;
    f->scratch_bytes = f->scratch.total_bytes;
}

/* Returns a new reference to the routine for an encoded struct routine_call. The routine is parsed
 * unless the session has cached the version in its current catalog view. */
int routine_get(struct task *task, struct session *s, const struct bytes_view *call,
                struct routine **out, struct err *err) MUST_CHECK;
/* Parses the body of a function, or of a DO block if `function` is NULL, without using the
 * session's cache. The caller receives one reference. */
int routine_read(struct session *s, const struct cat_object *function,
                 const struct bytes_view *call, const char *source, struct routine **out,
                 struct err *err) MUST_CHECK;
void routine_unref(struct routine *r);
/* Begins a call of the routine by opening a frame (its execution state), in which all variables
 * have their declared types and are null. Until the frame is closed, it is the session's innermost
 * frame, and the routine's settings and role are in effect. */
int frame_open(struct task *task, struct session *s, struct routine *r, struct frame **out,
               struct err *err) MUST_CHECK;
/* Runs the routine's body. On failure, the frame's CONTEXT line is added to the error. */
int frame_run(struct frame *f, struct err *err) MUST_CHECK;
void frame_close(struct frame *f);

/* ---- slot.c: variables ---- */

/* Gives the variable in `slot` the type `declared` and sets it to null, regardless of its previous
 * type. */
int slot_declare(struct frame *f, struct slot *slot, uint32_t declared, int32_t typmod,
                 struct err *err) MUST_CHECK;
void slot_declare_row(struct frame *f, struct slot *slot, const struct shape *shape);
/* Resolves the declared types of all variables of the frame. */
int slots_declare(struct frame *f, struct err *err) MUST_CHECK;
void slot_clear(struct frame *f, struct slot *slot);
/* Sets the variable in `slot` to null and frees its large buffers. If `all` is true, it also frees
 * the small buffers that are otherwise kept for reuse. */
void slot_release(struct frame *f, struct slot *slot, bool all);
/* Copies a value into a variable that is not a row. The value must have exactly the variable's
 * type. */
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
/* Appends `head` and then `bytes` to the variable-length value of the variable in `slot`. `bytes`
 * may point into that value. */
int slot_append(struct frame *f, struct slot *slot, const void *head, uint32_t head_len,
                const void *bytes, uint32_t len, struct err *err) MUST_CHECK;
int slot_get(struct frame *f, struct slot *slot, struct value *out, struct err *err) MUST_CHECK;
const struct shape *shape_of(struct frame *f, uint32_t type, const struct routine_column *columns,
                             uint32_t n);
const struct shape *shape_of_table(struct frame *f, const struct cat_object *table);
/* Returns the field names and types of a named row type, or NULL for any other type. */
const struct shape *shape_of_type(struct frame *f, uint32_t type);
/* Returns the index of the named field, or -1 if the shape has no such field. */
int32_t shape_field(const struct shape *shape, const char *name);
struct datum null_of(uint32_t type);
/* Sets the error for a missing field of a record variable. The code is
 * object_not_in_prerequisite_state (55000) if the record is unassigned, and undefined_column
 * (42703) otherwise. `field` is NULL if no particular field was named. */
int refuse_field(const struct frame *f, uint32_t var, const char *field, struct err *err);
int record_to_row(struct frame *f, const struct datum *record, struct row *out,
                  struct err *err) MUST_CHECK;
int row_to_record(struct frame *f, const struct row *row, struct datum *out,
                  struct err *err) MUST_CHECK;

/* ---- elements.c: in-place changes to array variables ---- */

/* Rebuilds an array variable's value from the unpacked copy of its elements (slot->table), if that
 * copy has newer changes. */
int slot_flatten_array(struct frame *f, struct slot *slot, struct err *err) MUST_CHECK;
/* Evaluates the consecutive subscripts that start at *step, and advances *step past them. */
int read_subscripts(struct frame *f, const struct pl_step **step, int32_t at[ARRAY_DIMS_MAX],
                    uint32_t *n, struct err *err) MUST_CHECK;
/* Returns true if the slot is an array variable whose type is not a domain. The element functions
 * below require this. */
bool slot_has_elements(const struct slot *slot);
/* Reads one array element into *out. Leaves *out unchanged if there is no such element. */
void slot_get_element(struct frame *f, struct slot *slot, const int32_t *at, uint32_t n,
                      struct datum *out);
/* Assigns one array element. The value must have exactly the array's element type. */
int slot_put_element(struct frame *f, struct slot *slot, const int32_t *at, uint32_t n,
                     const struct datum *value, struct err *err) MUST_CHECK;
/* Returns true if the slot holds a one-dimensional array to which slot_add_element can append. */
bool slot_is_list(const struct slot *slot);
int slot_add_element(struct frame *f, struct slot *slot, const struct datum *value,
                     struct err *err) MUST_CHECK;

/* ---- stale_row_type.c: needed only while frame.typed_key is 0 ---- */

/* Fails with feature_not_supported (0A000) if the value is or contains a row whose fields no longer
 * match its type. */
int stale_row_type_check(struct frame *f, uint32_t type, const struct datum *value,
                         struct err *err) MUST_CHECK;
/* If the variable's row type has been altered, gives the variable the new fields and sets it to
 * null. */
void stale_row_type_refresh(struct frame *f, struct slot *slot);

/* ---- assign.c: assignment with type conversion ---- */

int slot_assign(struct frame *f, struct slot *slot, const struct value *value,
                struct err *err) MUST_CHECK;
int slot_assign_row(struct frame *f, struct slot *slot, const struct row *row,
                    struct err *err) MUST_CHECK;
int target_assign(struct frame *f, const struct pl_target *target, const struct value *value,
                  struct err *err) MUST_CHECK;
/* Assigns a row to an INTO list, which is either one record variable or a list of scalar targets.
 */
int targets_assign(struct frame *f, const struct pl_target *targets, const struct row *row,
                   struct err *err) MUST_CHECK;
/* After targets_assign has stored one row in an INTO list, returns the variables into which further
 * rows of the same columns can be copied with slot_put alone. The result is valid while frame.epoch
 * is unchanged. Returns NULL if a conversion or a check is needed. */
struct slot **targets_in_place(struct frame *f, const struct pl_target *targets,
                               const struct row *row, struct arena *arena);
/* Evaluates an expression and casts the result to the built-in type `type`. */
int evaluate_as(struct frame *f, const struct pl_sql *sql, uint32_t type, struct datum *out,
                struct err *err) MUST_CHECK;
/* Evaluates an expression and returns its text form in frame.scratch. Sets *out to NULL for a null
 * value. */
int evaluate_text(struct frame *f, const struct pl_sql *sql, const char **out,
                  struct err *err) MUST_CHECK;
static inline void frame_set_found(struct frame *f, bool found)
{
    f->slots[f->routine->pl.found_var].value.datum =
        (struct datum){.kind = PHYS_BOOL, .dec_scale = -1, .u.b = found};
}

/* A compiled simple expression, which is evaluated without a plan (simple_expr.c). */
struct formula {
    struct expr_scalar *scalar;
    /* A faster machine-word version of the expression, which is tried first. NULL if there is none.
     */
    const struct word_code *word;
    const struct datum *result; /* Where formula_run stores the result. */
    uint8_t kind;               /* The enum phys_kind of the result of `word`. */
    uint32_t type;
    int32_t typmod;
};

/* Compiles an expression in `arena` so that it can be evaluated without a plan. The expression
 * calls back into the session through f->host. */
int formula_create(struct frame *f, struct expr *e, struct expr_input *inputs, struct arena *arena,
                   struct formula **out, struct err *err) MUST_CHECK;
void formula_destroy(struct formula *formula); /* Frees a compiled expression, which may be NULL. */
int formula_run(struct frame *f, const struct formula *formula, struct err *err) MUST_CHECK;
int formula_value(struct frame *f, const struct formula *formula, struct value *out,
                  struct err *err) MUST_CHECK;
/* Converts a value in place with an assignment cast. `to` may be a domain. */
int cast_scalar(struct frame *f, struct value *value, uint32_t to, int32_t typmod,
                struct err *err) MUST_CHECK;
void casts_drop(struct frame *f);
/* Refreshes the session's catalog view, and updates the frame's evaluation context (f->host) and
 * settings to match. Cached types and casts are invalidated if the meaning of names has changed. */
int frame_refresh(struct frame *f, struct err *err) MUST_CHECK;
void frame_planner_options(struct frame *f, struct planner_options *out);

static inline bool frame_is_in_sync(const struct frame *f)
{
    const struct session *s = f->s;
    return f->stamp == s->view_state.stamp && s->settings == s->view_state.settings &&
           s->role_oid == s->view_state.role_oid;
}

static inline int frame_sync(struct frame *f, struct err *err)
{
    return frame_is_in_sync(f) ? 0 : frame_refresh(f, err);
}

/* ---- run_query.c: running SQL ---- */

/* The destination of a statement's result rows. */
struct sink {
    /* Called for each row, and may set `stop` to end the statement. If this is NULL, only the first
     * row is kept, in `first`. When `stmt` is set to a loop, `row` may be NULL, which means that
     * the values are already in the loop's variables. */
    int (*row)(struct frame *f, struct sink *sink, const struct row *row, struct err *err);
    const struct pl_stmt *stmt;
    uint64_t rows_max; /* The most rows to fetch from a SELECT, or 0 for all. */
    bool is_loop;      /* True for a FOR loop, which may stop before the last row. */
    bool may_commit;   /* True if `row` may end the transaction. */
    bool stop, prints_parameters;
    /* The remaining fields are results. */
    uint64_t rows, row_count;
    bool has_rows, writes, is_command;
    /* The formatted parameters of EXECUTE ... STRICT, if `prints_parameters` is set. */
    const char *parameters;
    /* The first row, in frame.scratch. Its `values` is NULL if there was no row. */
    struct row first;
};

int run_query(struct frame *f, const struct pl_query *query, struct sink *sink,
              struct err *err) MUST_CHECK;
/* Runs SQL text as EXECUTE does. */
int run_text(struct frame *f, const char *text, struct sink *sink, struct err *err) MUST_CHECK;
int evaluate(struct frame *f, const struct pl_sql *sql, struct value *out,
             struct err *err) MUST_CHECK;
/* Returns an unused name for a portal, in frame.scratch. */
const char *make_cursor_name(struct frame *f);
/* Binds a query and its parameters to the portal, and opens the portal. */
int open_query(struct frame *f, const struct pl_query *query, struct portal *p,
               struct err *err) MUST_CHECK;
/* Runs FETCH or MOVE on a portal and delivers the rows to `sink`. */
int fetch_rows(struct frame *f, struct portal *p, uint8_t direction, int64_t count,
               struct sink *sink, struct err *err) MUST_CHECK;

/* ---- raise.c: errors and messages ---- */

/* Appends a formatted line to the error's CONTEXT. */
void context_add(struct err *err, const char *fmt, ...) PRINTF_LIKE(2, 3);
void context_add_frame(const struct frame *f, struct err *err);
/* Reports the problem in *err that the optional PL/pgSQL check `check` has found. It is returned as
 * an error if plpgsql.extra_errors includes the check, and sent as a warning otherwise. */
int raise_finding(struct frame *f, enum plpgsql_check check, struct err *err) MUST_CHECK;
int run_raise(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_assert(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_diagnostics(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
/* Returns the block's first exception handler that matches the error, or NULL if none matches. */
const struct pl_arm *find_handler(const struct pl_stmt *block, const struct err *err);

/* ---- refcursor.c ---- */

int open_cursor(struct frame *f, const struct pl_stmt *stmt, struct portal **out,
                struct err *err) MUST_CHECK;
int run_fetch(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_close(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;

/* ---- result.c: the result of a routine ---- */

int run_return(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_return_query(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
int run_result(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;
/* Adds a row to the result of a routine that returns a set of rows. */
int result_add_row(struct frame *f, const struct row *row, struct err *err) MUST_CHECK;
/* Fails with invalid_function_definition (42P13) unless rows with these columns can be the result
 * of the SQL function. `row` is NULL if the final statement returns no rows. */
int result_check_columns(struct frame *f, const struct row *row, struct err *err) MUST_CHECK;
/* Copies the result of a finished routine into `arena`. A set is returned as an array. */
int frame_result(struct frame *f, struct arena *arena, struct datum *out,
                 struct err *err) MUST_CHECK;

/* ---- interpret.c: statements ---- */

int run_body(struct frame *f, struct err *err) MUST_CHECK;

/* ---- call.c ---- */

/* Runs a CALL or DO statement inside a routine. */
int run_call(struct frame *f, const struct pl_stmt *stmt, struct err *err) MUST_CHECK;

/* Generates the PL/pgSQL function for a trigger that calls one of PostgreSQL's built-in trigger
 * functions (builtin.c). The caller receives a reference. */
struct cat_object *builtin_trigger_function(const struct cat_object *trigger);
/* Generates an internal SQL function (of kind 'a') that computes a user-defined aggregate's next
 * state. The caller receives a reference. Returns NULL if the transition function no longer exists.
 */
struct cat_object *builtin_aggregate_step(const struct catalog_view *view,
                                          const struct cat_object *aggregate);

#endif

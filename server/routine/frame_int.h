/* frame_int.h: the state of a running routine.
 *
 * A struct routine is a parsed routine body for one set of argument types. A struct frame holds the
 * state of one execution and is reused for the next. Its slots hold the variables, and its sites
 * hold the plans and compiled expressions of the embedded SQL. Each level of recursion takes its
 * own frame, so a frame is never entered twice.
 *
 * A struct value that is passed around does not own its data. It points into a slot, or into
 * frame.scratch, which the frame's next statement resets.
 */
#ifndef CAIRN_SERVER_ROUTINE_FRAME_INT_H
#define CAIRN_SERVER_ROUTINE_FRAME_INT_H

#include "parser/pl.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_type.h"
#include "server/routine/routine.h"
#include "server/session/plpgsql_setting.h"
#include "types/type/array.h"

struct value {
    struct datum datum;
    uint32_t type;
    int32_t typmod;
};

/* A row of named values, from a query or from an unpacked record. */
struct row {
    uint32_t n;
    const struct routine_column *columns;
    const struct datum *values; /* NULL means that all values are null. */
    /* The interned description of the columns' names and types, or NULL if it has not been looked
     * up. */
    const struct shape *shape;
};

/* The field names and types of a record variable. A frame keeps one instance of each distinct
 * shape, so shapes can be compared by pointer. */
struct shape {
    struct shape *next;
    uint32_t type; /* A named row type, or the generic type record. */
    uint32_t n;
    struct routine_column *columns;
};

struct slot {
    /* The current value. For a row variable, only its type and null flag are used. */
    struct value value;
    uint32_t domain; /* The domain whose constraints a value must satisfy, or 0. */
    uint32_t
        collation; /* The variable's collation, or 0. Those of fields are in their row's shape. */
    bool is_row;
    /* True if the variable was declared with a row type. Otherwise it takes the shape of each value
     * assigned to it. */
    bool keeps_shape;
    uint8_t *bytes; /* The variable's own copy of a value that is too long to be stored inline. */
    size_t capacity;
    /* An unpacked copy of an array variable's elements, in which single elements are cheap to
     * change, or NULL. If there is one, `value` is up to date only after slot_flatten_array. */
    struct array_table *table;
    /* The field names and types of a row variable, or NULL for a record that has not been assigned
     * yet. */
    const struct shape *shape;
    struct slot *fields;
    uint32_t n_fields; /* The allocated length of `fields`. */
};

struct routine {
    struct arena arena;
    struct bytes_view key; /* The encoded struct routine_call, which is the cache key. */
    /* A counted reference to the function, or NULL for a DO block. */
    const struct cat_object *object;
    struct routine_call call;
    struct pl_routine pl;
    const char *label; /* The name shown in CONTEXT lines, such as "f(integer)". */
    bool in_sql, is_native, read_only, is_trigger;
    /* The number of output parameters, which are variables that form the result. */
    uint32_t n_outputs;
    uint32_t *outputs;
    uint32_t refs;
    /* The version of the session's catalog view (session.view_state.stamp) at which `object` was
     * last found to be the function's current definition. */
    uint64_t checked;
    struct frame *idle;
    uint32_t n_idle;
    uint32_t sealed_extension; /* See extension_seal.h. */
    /* The settings before and after the routine's SET clauses were last applied. */
    struct session_settings *settings_outside, *settings_inside;
};

struct routine_session {
    struct mem_account account;
    struct hashmap by_call; /* Maps an encoded call to its struct routine. */
    struct frame *innermost;
    uint64_t portal_count; /* The counter for generated cursor names. */
    int64_t table_count;   /* The counter for transition_table.number. */
    /* The rows of the transaction's deferred triggers, or NULL. */
    struct trigger_rows *trigger_rows;
};

/* Returns the session's state, which the first call creates. */
struct routine_session *routines_of(struct session *s);

/* How control continues after a statement. */
enum flow : uint8_t { FLOW_NEXT, FLOW_EXIT, FLOW_CONTINUE, FLOW_RETURN };

/* The error that an exception handler has caught, linked to that of the enclosing handler. */
struct caught {
    struct err err;
    const struct caught *outer;
};

/* A trigger's transition table, which holds the rows that the triggering statement has changed. */
struct transition_table {
    const char *name; /* NULL if the trigger does not declare this transition table. */
    uint32_t type;    /* The array type of the table's row type. */
    struct datum rows;
    const struct record_log *rest; /* The pages that follow `rows`, or NULL. */
    int64_t number;                /* Identifies `rest` in the session. */
};

struct frame {
    struct routine *routine;
    struct session *s;
    struct task *task;
    struct frame *caller; /* The calling frame. For an idle frame, the next idle frame. */
    struct arena arena, scratch;
    /* The position and size of `scratch` after its last reset, used to skip needless resets. */
    const void *scratch_start;
    size_t scratch_bytes;
    struct slot *slots;
    struct site *sites; /* Indexed by pl_sql.number. */
    struct cast *casts;
    struct shape *shapes;
    struct session_host host;
    struct plpgsql_settings extra;
    /* The change counter (session.view_state.stamp) and the cache key (session_view_key) of the
     * session's catalog view at the last frame_refresh. */
    uint64_t stamp, key;
    /* The catalog view key (`key`) for which the variables' types were resolved, or 0 if the key
     * has changed since. */
    uint64_t typed_key;
    /* Incremented whenever the catalog view key (`key`) or the type of a variable changes. */
    uint64_t epoch;
    /* The remaining fields describe the current execution. */
    /* The sequence number (like a command ID) at which all statements of the routine read, or 0 if
     * each statement takes its own. */
    uint32_t read_seq;
    /* The snapshot of the STABLE routines that this execution consists of, or that its current
     * formula calls, if no statement provides one. Its read_ts is 0 until one of them reads. */
    struct kv_read snapshot;
    bool is_in_formula;
    bool may_commit;
    /* A counted reference to the caller's settings, or NULL if the routine has no SET clause. */
    /* They are the session's `settings` and `settings_session` before the SET clauses. */
    struct session_settings *settings_outside, *session_outside;
    bool acts_as_owner; /* True while a SECURITY DEFINER routine runs as its owner. */
    uint32_t acting_outside;
    uint32_t seal_outside; /* The caller's value of session.sealed_extension. */
    /* The current statement, or NULL during entry and exit, which `phase` then describes. */
    const struct pl_stmt *stmt;
    const char *phase;
    const char *running; /* The text of the SQL statement that the routine is currently running. */
    bool has_context_line; /* True if the current error already has this frame's CONTEXT line. */
    enum flow flow;
    const struct pl_stmt *flow_to;
    const struct caught *caught;
    struct transition_table tables[2];
    struct slot row_tableoids[2]; /* The values of NEW.tableoid and OLD.tableoid in a trigger. */
    struct slot row_xmins[2];     /* The values of NEW.xmin and OLD.xmin, if the body names xmin. */
    /* If set, this variable holds the result instead of the result slot, as after RETURN NEW. */
    const struct slot *returned;
    uint64_t row_count;
    uint32_t steps;
    struct buf record; /* A buffer in which records are assembled. */
    struct array_builder set;
    size_t set_charged;
    struct host_pages *pages; /* Takes the rows of `set` whenever it is full, unless NULL. */
};

#endif

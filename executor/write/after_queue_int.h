/* after_queue_int.h: the structures that after_queue.c and after_fire.c share.
 *
 * An event is one record of the queue's log:
 *
 *     source (varint)  type (1)  group (varint)  state of each step (1)  old values  new values
 *
 * The type is TRIGGER_INSERT, TRIGGER_UPDATE or TRIGGER_DELETE, with TRIGGER_ROW for a row. The
 * group is 0 or the number of an after_group. Records never outlive their statement.
 */
#ifndef CAIRN_EXECUTOR_WRITE_AFTER_QUEUE_INT_H
#define CAIRN_EXECUTOR_WRITE_AFTER_QUEUE_INT_H

#include "base/hashmap.h"
#include "executor/record_log.h"
#include "executor/write/after_queue.h"
#include "executor/write/foreign.h"
#include "executor/write/key_moves.h"
#include "planner/catalog/routine.h"

enum after_step_state {
    AFTER_STEP_DONE,
    AFTER_STEP_PENDING,
    AFTER_STEP_ACTED, /* The referential action has run, and only its check remains. */
};

/* One trigger or one foreign key of a written table. */
struct after_step {
    const struct plan_trigger *trigger; /* NULL for a foreign key. */
    uint32_t trigger_index;             /* The trigger's position in plan_target.triggers. */
    struct foreign_key key;
    /* The value of after_queue.epoch when the snapshot key.read was taken. If the epoch has
     * changed, rows may have been written since, and a new snapshot is needed. */
    uint64_t read_epoch;
    /* For ON UPDATE CASCADE, the changed keys whose cascades must be ordered. They are owned by
     * after_queue.moves_by_key. */
    struct key_moves *moves;
};

/* A written table from which queued events come, as described by one plan. All executions of that
 * plan within the statement share this struct. */
struct after_source {
    uint32_t number;
    /* The plan that writes the table. This struct holds a reference to it. */
    struct exec_plan *plan;
    const struct plan_target *plan_target;
    /* The open table that was written. If a referential action wrote it, the action's execution has
     * ended by the time its events fire, so this is NULL until the table is opened again in
     * `context`. */
    struct target *target;
    struct exec *context;
    /* True if the execution that queued the events failed and was replaced by one with a new plan
     * (exec_env.before). */
    bool is_orphan;
    uint32_t step_count;
    struct after_step *steps; /* The table's AFTER triggers and foreign keys, in firing order. */
    uint32_t width;           /* The number of columns in a row, without the hidden row ID. */
    uint32_t column_count;
    /* The positions of the table columns whose values are stored in the queued events. */
    uint32_t *columns;
    /* The table's counter in trigger_host.writes when its first event was queued. A later change
     * means that its rows may have been modified again. */
    uint32_t writes_seen;
    /* The value of after_queue.window when this table's foreign keys were last processed in a
     * batch. It prevents processing the same events twice. */
    uint64_t window;
    struct datum *old, *new_row; /* The rows of the event that was decoded last. */
};

/* The statement trigger state and transition tables that all writers of one table and operation
 * share, like PostgreSQL's AfterTriggersTableData. */
struct after_group {
    uint32_t number;
    /* The key of this struct in after_queue.open_groups, made from the table and the operation. */
    uint64_t key;
    /* The number of the statement that fired the BEFORE STATEMENT triggers, or 0 if they have not
     * fired. */
    uint64_t before_statement;
    /* The log offset of the latest event for the AFTER STATEMENT triggers. Earlier such events are
     * ignored. */
    uint64_t statement_event;
    /* The range of offsets in the queue's log that holds the rows for the transition tables. */
    uint64_t rows_from, rows_to;
    /* True once a trigger has seen the transition tables, so that no more rows may be added to
     * them. */
    bool is_closed;
    struct datum old_table, new_table;
    struct record_log old_rest, new_rest; /* See struct trigger_call. */
};

/* Rows that have left their partition and have not been inserted into the new one yet. */
struct after_move {
    struct target *target;
    struct batch *old, *new_rows;
};

struct after_queue {
    struct exec *owner;
    struct arena arena;
    struct record_log log;
    uint64_t fired_to; /* The events before this offset have fired. */
    uint32_t source_count, source_capacity, group_count, group_capacity;
    struct after_source **sources;
    struct after_group **groups;
    struct buf moves; /* An array of struct after_move, which owns its batches. */
    struct intmap source_by_target, open_groups;
    /* Maps a foreign key's constraint OID to the struct key_moves that orders its ON UPDATE CASCADE
     * actions. All partitions of a table share an entry. */
    struct intmap moves_by_key;
    /* The number of statements that have used the queue. The statement that owns it is number 1,
     * and its referential actions follow. */
    uint64_t statement_count;
    /* Counts the fired triggers and referential actions, each of which may have written rows. */
    uint64_t epoch;
    uint64_t window;
    bool has_new_rows; /* True if some queued event is for an inserted or updated row. */
};

#endif

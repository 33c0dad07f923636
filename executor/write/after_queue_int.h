/* after_queue_int.h: the structures that after_queue.c and after_fire.c share.
 *
 * An event is one record of the queue's log:
 *
 *     source (varint)  type (1)  group (varint)  state of each step (1)  old values  new values
 *     value := kind, VALUE_NULL and VALUE_SCALED (1)  [scale (varint)]  [raw bytes | sized bytes]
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

enum { VALUE_KIND = 0x0f, VALUE_SCALED = 0x40, VALUE_NULL = 0x80 };

enum after_step_state {
    AFTER_STEP_DONE,
    AFTER_STEP_PENDING,
    AFTER_STEP_ACTED, /* The referential action has run, and only its check remains. */
};

/* One trigger or one foreign key of a written table. */
struct after_step {
    const struct plan_trigger *trigger; /* NULL for a foreign key. */
    uint32_t trigger_index;             /* The position in plan_target.triggers. */
    struct foreign_key key;
    uint64_t read_epoch;     /* after_queue.epoch when key.read was taken. */
    struct key_moves *moves; /* For ON UPDATE CASCADE: an entry of after_queue.moves_by_key. */
};

/* One target of one plan. All executions of that plan within the statement share it. */
struct after_source {
    uint32_t number;
    struct exec_plan *plan; /* A counted reference. */
    const struct plan_target *plan_target;
    /* The writer's target if the queue's owner is the writer. A referential action has ended when
     * its events fire, so its target is opened again in `context`. NULL until then. */
    struct target *target;
    struct exec *context;
    bool is_orphan; /* Its execution was replaced by another one (exec_env.before). */
    uint32_t step_count;
    struct after_step *steps; /* In firing order. */
    uint32_t width;           /* Of a row without its hidden row id. */
    uint32_t column_count;
    uint32_t *columns;           /* The positions of the columns that events hold. */
    uint32_t writes_seen;        /* trigger_host.writes of the table at the first event. */
    uint64_t window;             /* The last window of events in which it was batched. */
    struct datum *old, *new_row; /* The rows of the event that was decoded last. */
};

/* What the writers of one table and operation share: PostgreSQL's AfterTriggersTableData. */
struct after_group {
    uint32_t number;
    uint64_t key;                /* In after_queue.open_groups. */
    uint64_t before_statement;   /* The statement that fired the BEFORE triggers, or 0. */
    uint64_t statement_event;    /* The offset of the only statement event that is not canceled. */
    uint64_t rows_from, rows_to; /* The part of the log that holds its transition rows. */
    bool is_closed;              /* A trigger has seen the transition tables. */
    struct datum old_table, new_table;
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
    struct intmap moves_by_key; /* By constraint OID. All partitions of a table share an entry. */
    uint64_t statement_count;   /* The owner is statement 1, and its referential actions follow. */
    uint64_t epoch;             /* Counts the triggers and actions that may have written rows. */
    uint64_t window;
    bool has_new_rows; /* Some event is an INSERT or an UPDATE of a row. */
};

#endif

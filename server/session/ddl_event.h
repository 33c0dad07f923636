/* ddl_event.h: what a DDL statement has done, kept for its event triggers.
 *
 * A statement has a record only if its database has event triggers. The records form a stack,
 * because triggers and extension scripts run DDL of their own. The address of a statement's
 * command_result identifies its record, which can outlive several transactions. */
#ifndef CAIRN_SERVER_SESSION_DDL_EVENT_H
#define CAIRN_SERVER_SESSION_DDL_EVENT_H

#include "planner/catalog/system/object_identity.h"
#include "server/session/session.h"

struct command_result;

/* A row of pg_event_trigger_ddl_commands. A change of privileges has a type and no address. */
struct ddl_event_command {
    struct object_address address;
    const char *tag, *type;
    bool is_in_extension;
};

/* A row of pg_event_trigger_dropped_objects. */
struct ddl_event_drop {
    struct object_address address;
    struct object_names names;
    bool is_original, is_normal;
};

struct ddl_event {
    struct ddl_event *outer;
    const struct command_result *statement;
    struct arena arena;
    /* A struct catalog_change for each changed object, with a reference to its earlier version. */
    struct buf undo;
    struct intmap changed, named; /* Sets of OIDs. `named` has those that a DROP asked for. */
    bool has_named;
    uint32_t element_start; /* The index in `undo` where the element of a CREATE SCHEMA began. */
    struct buf commands, drops;       /* Arrays of the rows above. */
    bool wants_commands, wants_drops; /* A trigger on ddl_command_end or sql_drop matches. */
    bool is_in_sql_drop;
    bool has_fired; /* Those triggers have run in the current transaction. */
    bool is_over;   /* They have run in a transaction that committed. */
};

struct ddl_event *ddl_event_push(struct session *s, const struct command_result *statement);
/* Frees the statement's record, if it has one. */
void ddl_event_pop(struct session *s, const struct command_result *statement);

/* Returns the statement's record, or NULL. */
static inline struct ddl_event *ddl_event_of(const struct session *s,
                                             const struct command_result *statement)
{
    return s->ddl_event && s->ddl_event->statement == statement ? s->ddl_event : NULL;
}

/* Returns whether a trigger waits for the end of the running statement. The statement then cannot
 * leave its transaction, because the trigger must be able to roll it back. */
static inline bool ddl_event_is_awaited(const struct session *s)
{
    return s->ddl_event && (s->ddl_event->wants_commands || s->ddl_event->wants_drops);
}

/* Returns the same for a statement that would otherwise be a job, and tells the client if so. */
bool ddl_event_prevents_job(struct session *s);
/* For a statement that is alone in its transaction, returns whether a trigger on ddl_command_start
 * has done something that a failure of the statement's job would have to undo. */
bool ddl_event_has_effects(const struct session *s);

/* These do nothing if `event` is NULL. `old` is NULL for a new object. Only the first list of named
 * objects counts, because later ones come from cascades. */
void ddl_event_note_change(struct ddl_event *event, uint32_t oid, const struct cat_object *old);
void ddl_event_note_named(struct ddl_event *event, const uint32_t *oids, uint32_t count);

/* Returns the earlier versions of the changed objects, in the order of their first change. */
const struct catalog_change *ddl_event_list_undo(const struct ddl_event *event, uint32_t *count);
/* Returns `view` without the statement's changes. The caller releases the result's catalog. */
struct catalog_view ddl_event_view_before(const struct ddl_event *event,
                                          const struct catalog_view *view, struct arena *arena);

#endif

/* migrate_int.h: the state of an import, and the steps that work on it. */
#ifndef CAIRN_CLIENT_MIGRATE_MIGRATE_INT_H
#define CAIRN_CLIENT_MIGRATE_MIGRATE_INT_H

#include <inttypes.h>
#include <pthread.h>

#include "base/hashmap.h"
#include "base/logical/apply_batch.h"
#include "client/migrate/migrate.h"
#include "client/migrate/migrate_sql.h"

/* Selects, as c, the source's relations that belong neither to the system nor to an extension. */
#define MIGRATE_USER_RELATIONS                                                                     \
    " FROM pg_class c WHERE c.oid >= 16384 AND relpersistence <> 't'"                              \
    " AND relnamespace NOT IN (SELECT oid FROM pg_namespace WHERE nspname IN ('pg_catalog',"       \
    " 'information_schema', 'cairn_import', 'cairn_late')) AND NOT EXISTS (SELECT FROM"            \
    " pg_depend WHERE classid = c.tableoid AND objid = c.oid AND deptype = 'e') "

/* Defines `used` as the roles that the database d mentions, the logins that may connect to it, the
 * roles in d.recorded, and their groups. pg_shdepend omits the first superuser, whose OID is 10. */
#define MIGRATE_USED_ROLES                                                                         \
    " used (oid) AS (SELECT a.oid FROM pg_roles a, d WHERE rolname = ANY (recorded) OR has_owners" \
    " AND (a.oid = 10 OR rolcanlogin AND NOT rolsuper"                                             \
    " AND has_database_privilege(a.oid, d.oid, 'CONNECT')) UNION SELECT refobjid"                  \
    " FROM pg_shdepend, d WHERE (dbid = d.oid OR dbid = 0 AND objid = d.oid)"                      \
    " AND (has_owners OR deptype = 'r')"                                                           \
    " UNION SELECT roleid FROM pg_auth_members JOIN used ON member = used.oid) "

/* The key of the advisory lock that a run holds on both servers. */
#define MIGRATE_LOCK "hashtextextended('cairnctl import', 0)"

/* The name of the triggers that close the source's tables, and of their function's schema. */
#define MIGRATE_FENCE "cairn_cutover"

/* Selects, as k, PostgreSQL's CHECK constraints that may depend on other rows or on the time. */
#define MIGRATE_UNSTABLE_CHECKS                                                                    \
    " FROM pg_constraint k WHERE contype = 'c' AND (conbin::text ~ 'SQLVALUEFUNCTION' OR EXISTS (" \
    "SELECT FROM regexp_matches(conbin::text, 'funcid (\\d+)', 'g') f, pg_proc p"                  \
    " WHERE p.oid = f[1]::oid AND provolatile <> 'i')) "

/* When an object is created. A new partition is attached after it has its rows and indexes. */
enum migrate_stage { MIGRATE_BEFORE_COPY, MIGRATE_INDEXES, MIGRATE_ATTACH, MIGRATE_LAST };

/* An entry of pg_dump's table of contents. */
struct migrate_object {
    uint32_t id, relation; /* `relation` is the source's OID if the object is in pg_class. */
    const char *kind, *name, *sql;
    const char *dependencies; /* IDs, separated by spaces. */
    const char *tables;       /* The OIDs of the tables that it is part of, each after a space. */
    const char *undo;         /* Removes privileges, a policy or row security, or is NULL. */
    const char *access_sql;   /* The part of `sql` that sets the owner and forces row security. */
    uint64_t definition_hash; /* It covers the rest of `sql`, and is 0 if that is empty. */
    const char *grantor_sql;  /* The last SET SESSION AUTHORIZATION in `sql`. */
    enum migrate_stage stage;
    bool is_known;                /* An earlier dump had it. */
    const char *failure;          /* Why Cairn refused it, or NULL. */
    struct migrate_object *cause; /* The refused object that it needs, itself, or NULL. */
    int dependent_count;
};

struct migrate_table {
    uint32_t oid;
    const char *name;                             /* Qualified and quoted. */
    struct apply_table apply;                     /* It lacks the generated columns. */
    const char *sent_columns, *generated_columns; /* Select lists, which may be empty. */
    const char *identity_advice; /* The REPLICA IDENTITY that it needs, or NULL if it has one. */
    uint64_t truncated_lsn;      /* The last TRUNCATE that this run applied. */
    int64_t pages, size_bytes;
    uint64_t copied_lsn; /* The copy has the commits before this position. 0 means no copy. */
};

struct migrate_stream {
    struct migrate_sql sender;
    struct pgoutput message;
    bool is_in_transaction;
    bool has_origin; /* The source received the transaction through replication. */
    uint64_t transaction_lsn, received_lsn;
    int64_t clock_offset_ms; /* Converts the source's time to that of migrate_clock_ms. */
    int64_t commit_ms;       /* When the current source transaction committed. */
    int64_t batch_started_ms, batch_commit_ms; /* The former is 0 if the batch is empty. */
    int64_t lag_ms, reported_ms;               /* The highest lag since the last report. */
    uint64_t change_count;
    int64_t sequences_cost_ms; /* How long it last took to raise the sequences. */
    int64_t checked_ms;        /* When the source's synchronous_standby_names was last read. */
    uint64_t advanced_lsn;     /* Where SQL has moved the slot, because of `hides_flush`. */
    int64_t advance_due_ms;    /* When that may happen again. */

    pthread_mutex_t mutex; /* Protects `sender` and the next two fields while the heartbeat runs. */
    uint64_t confirmed_lsn;
    bool hides_flush; /* The stream reports no flushed position. */
    bool has_heartbeat;
    pthread_t heartbeat;
    int stop_fd, session_fd;
};

enum migrate_source_state { MIGRATE_OPEN, MIGRATE_PAUSED, MIGRATE_SWITCHED };

struct migrate {
    const struct migrate_options *options;
    struct arena arena;
    struct migrate_sql source, target;
    const char *source_conninfo, *target_conninfo;
    const char *first_conninfo; /* Another database of Cairn if the target's is missing, or NULL. */
    bool is_reverse;            /* Cairn is the source, and PostgreSQL is the target. */
    bool has_way_back;          /* The source has the state of the reverse import. */
    const char *source_name;    /* For the start of a sentence. */
    const char *source_noun;    /* For the middle of a sentence. */
    int postgresql_version;     /* As in server_version_num. */
    /* Gives a transaction the source's default search path, which functions in indexes and
     * constraints may need. Queries on the source must then qualify their functions. */
    const char *search_path_sql;
    const char *own_verifier; /* Of the source's login, once it has been computed. */
    char **environment;       /* The environment with which the program started. */

    const char *slot;     /* The name of both the replication slot and the publication. */
    const char *database; /* The source's quoted name. */
    /* The publication's comment stores the next four fields. */
    const char *source_id; /* NULL if there is no publication. */
    enum migrate_source_state source_state;
    int connection_limit; /* The setting before the pause. */
    bool was_read_only;

    /* The target's table cairn_import.state stores the next five fields. */
    const char *id; /* NULL before the schema is created. */
    int64_t schema_hash;
    uint64_t applied_lsn;
    bool omits_owners, is_finished;

    struct intmap objects, tables; /* By ID in the dump's order, and by OID. */
    struct intmap skipped;         /* The OIDs of the relations that are left out or dropped. */
    struct arena dump_arena;       /* Holds the objects until the next dump. */
    int64_t relations_hash;        /* The result of migrate_dump_probe before that dump. */
    int64_t access_hash;           /* That of migrate_access_probe. */
    struct buf lost_settings;      /* Zero-terminated phrases, from the last copy of the roles. */
    struct apply_batch batch;
    bool is_batch_open; /* The target has an open transaction. */
    struct migrate_stream stream;
};

/* migrate_state.c */

struct migrate *migrate_create(const struct migrate_options *options);
/* Returns an unconnected import in the opposite direction, which must not outlive `m`. */
struct migrate *migrate_create_reverse(const struct migrate *m);
void migrate_destroy(struct migrate *m);

/* migrate_database.c */

/* These close the target's connection. */
int migrate_database_create(struct migrate *m, struct err *err) MUST_CHECK;
int migrate_database_drop(struct migrate *m, struct err *err) MUST_CHECK;
/* Prints the report's findings about locales, and adds to the count. */
int migrate_database_check(struct migrate *m, int *unsupported_count, struct err *err) MUST_CHECK;

/* migrate_roles.c */

/* Only the report and the cutover print notes. They and the pause also copy the settings. */
enum migrate_roles_step {
    MIGRATE_ROLES_SCHEMA,
    MIGRATE_ROLES_REPORT,
    MIGRATE_ROLES_CUTOVER,
    MIGRATE_ROLES_PAUSE,
};
/* Applies what has changed on the source since the last copy, in the target's open transaction. */
int migrate_roles_copy(struct migrate *m, enum migrate_roles_step step, struct err *err) MUST_CHECK;
/* Acts as migrate_roles_copy, in a transaction of its own. */
int migrate_roles_commit(struct migrate *m, enum migrate_roles_step step,
                         struct err *err) MUST_CHECK;

/* migrate_access.c */

/* Computes a number that changes with the owners, privileges, policies, views, routines, triggers
 * and constraints of the source's database. */
int migrate_access_probe(struct migrate *m, int64_t *hash, struct err *err) MUST_CHECK;
/* Passes the gate (loss_gate.h) with the access that the target would give beyond the source's,
 * and the settings that it does not support. */
int migrate_access_check(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_additions.c */

/* Stores the dump's objects as known. */
int migrate_additions_record(struct migrate *m, struct err *err) MUST_CHECK;
/* Fails with 55000, because the source has changed the named object. */
int migrate_additions_refuse(const struct migrate *m, const char *name, struct err *err) MUST_CHECK;
/* Reads the schema and the tables, and creates or defers the new objects. Fails with 55000 if a
 * known object has changed, unless it is an index, an enum type with more labels, or its table was
 * dropped. Owners, privileges and policies may change too. */
int migrate_additions_create(struct migrate *m, struct err *err) MUST_CHECK;
/* Creates, publishes, copies and indexes what is new while the import is following. */
int migrate_additions_take(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_enum.c */

/* Commits the labels that the target's enum types lack. Fails with 55000 if the source has renamed
 * a label. */
int migrate_enum_extend(struct migrate *m, bool *has_added, struct err *err) MUST_CHECK;

/* migrate_reverse.c */

/* Sets m->has_way_back. */
int migrate_reverse_find(struct migrate *m, struct err *err) MUST_CHECK;
/* Fails unless the source's user may apply Cairn's changes. */
int migrate_reverse_check(struct migrate *m, struct err *err) MUST_CHECK;
/* Creates the state, the publication and the slot of the way back, if the user asked for it. */
int migrate_reverse_prepare(struct migrate *m, struct err *err) MUST_CHECK;
/* Makes the way back start at Cairn's current position. Both servers must be closed. */
int migrate_reverse_mark(struct migrate *m, struct err *err) MUST_CHECK;
/* Removes a way back whose cutover has not switched. It cleans Cairn only if m->id is set. */
int migrate_reverse_remove(struct migrate *m, struct err *err) MUST_CHECK;
/* Gives PostgreSQL's database the settings that it had before the cutover. */
int migrate_reverse_reopen(struct migrate *back, struct err *err) MUST_CHECK;
/* Moves PostgreSQL's sequences beyond Cairn's, if `m` is a way back that has not switched. */
int migrate_reverse_raise_sequences(struct migrate *m, struct err *err) MUST_CHECK;
/* Ends the way back and reopens PostgreSQL without Cairn. */
int migrate_reverse_force(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_process.c */

int64_t migrate_clock_ms(void);
/* Prints a line of progress at once. */
void migrate_print(const char *step, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Runs a program with the given standard input, output and error. Fails unless it exits with 0. */
int migrate_spawn(const char *const *argv, char **environment, const int fds[3],
                  struct err *err) MUST_CHECK;

/* migrate_dump.c */

/* Computes a number that changes when the source gains or loses a relation or a valid index, or
 * gains a label of an enum type. */
int migrate_dump_probe(struct migrate *m, int64_t *hash, struct err *err) MUST_CHECK;
/* Reads the source's schema into m->objects. */
int migrate_dump_read(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_statement.c */

/* Appends a statement with its semicolon to the object, and updates the fields derived from `sql`.
 */
void migrate_statement_add(struct migrate_object *o, const char *sql, struct arena *arena);

/* migrate_tables.c */

/* Adds the source's tables to m->tables, except those that are skipped or newer than the dump. */
int migrate_tables_read(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_report.c */

/* Prints the compatibility report, and fails if the import cannot start. Reads m->tables. */
int migrate_report(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_schema.c */

/* Tries all objects in a transaction that is rolled back, and notes the failures in them. */
int migrate_schema_try(struct migrate *m, struct err *err) MUST_CHECK;
/* Begins a transaction and creates the import's state. The target's result has the new ID. */
int migrate_schema_begin(struct migrate *m, struct err *err) MUST_CHECK;
/* Creates or defers the objects that are not known, in the target's open transaction. */
int migrate_schema_add(struct migrate *m, struct err *err) MUST_CHECK;
/* Creates the import's state and the objects that are not deferred, in one transaction. */
int migrate_schema_create(struct migrate *m, struct err *err) MUST_CHECK;
/* Creates the remaining deferred objects. */
int migrate_schema_complete(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_source.c */

/* Connects, excludes other runs if asked to, and reads the publication's comment. */
int migrate_source_open(struct migrate *m, bool is_exclusive, struct err *err) MUST_CHECK;
/* Creates the publication and the slot, or adds new tables if the target has a position. */
int migrate_source_publish(struct migrate *m, struct err *err) MUST_CHECK;
/* Stores the state, and atomically opens the database to new writers or closes it. */
int migrate_source_set_state(struct migrate *m, enum migrate_source_state state,
                             struct err *err) MUST_CHECK;
/* Returns the statements that restore the settings of the connected database. */
const char *migrate_source_reopening(const struct migrate_sql *s, int connection_limit,
                                     bool was_read_only, struct arena *arena);
/* Drops the slot and the publication if they exist. */
int migrate_source_clean(struct migrate *m, struct err *err) MUST_CHECK;
/* Closes the stream, and waits until its sender has released the slot. */
int migrate_source_close_stream(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_copy.c and migrate_verify.c */

/* Copies the tables that have no complete copy. */
int migrate_copy(struct migrate *m, bool is_resumed, struct err *err) MUST_CHECK;
/* Compares all tables at one position while it applies changes. Fails with XX001 if they differ. */
int migrate_verify(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_batch.c */

extern const struct apply_batch_ops migrate_batch_ops;
/* Sends the batch's changes in a transaction that stays open. */
int migrate_batch_send(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_follow.c */

/* Applies changes for a moment. */
int migrate_follow(struct migrate *m, struct err *err) MUST_CHECK;
/* Applies exactly the commits before `lsn`, or all commits so far if it is 0. Fails with 57014 at
 * the deadline, which may be INT64_MAX. */
int migrate_follow_until(struct migrate *m, uint64_t lsn, int64_t deadline_ms,
                         struct err *err) MUST_CHECK;
/* Applies changes until the lag is small or stops shrinking. */
int migrate_follow_catch_up(struct migrate *m, struct err *err) MUST_CHECK;
/* Prints the highest lag since the last report, if there were changes. */
void migrate_follow_report(struct migrate_stream *s);

/* migrate_heartbeat.c */

/* Starts the thread that answers the source. It must be stopped before the sender is closed. */
int migrate_heartbeat_start(struct migrate *m, struct err *err) MUST_CHECK;
/* Lets the source discard its log up to received_lsn. The batch must be empty. */
int migrate_heartbeat_confirm(struct migrate_stream *s, struct err *err) MUST_CHECK;
void migrate_heartbeat_stop(struct migrate_stream *s);

/* migrate_fence.c */

/* Adds the trigger to the tables that lack it. Fails with 55P03 if a session keeps a table locked,
 * and with 57014 at the deadline. The tables that were finished keep their triggers. */
int migrate_fence_create(struct migrate *m, int64_t deadline_ms, struct err *err) MUST_CHECK;
/* Finds out whether every table of the source refuses writes. */
int migrate_fence_check(struct migrate *m, bool *is_intact, struct err *err) MUST_CHECK;
/* Removes the triggers. If that would block the application, it prints a note instead. */
int migrate_fence_drop(struct migrate_sql *s, struct err *err) MUST_CHECK;
/* Closes the target's tables to its clients, unless the run ends after the comparison. */
int migrate_fence_close_target(struct migrate *m, struct err *err) MUST_CHECK;
/* Lets the target's clients write. In Cairn, it ends their sessions if tables stay locked. */
int migrate_fence_open_target(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_late.c */

/* Handles a message about tables that arrives after the switch. */
int migrate_late_save(struct migrate *m, const struct pgoutput *message,
                      struct err *err) MUST_CHECK;
/* Fails with XX001 until the user has removed all saved writes. */
int migrate_late_check(struct migrate *m, struct err *err) MUST_CHECK;

/* migrate_cutover.c */

/* Ends the sessions that began before the database's settings changed. If the deadline is 0, it
 * ends only those that it may end, and does not wait for their exit. */
int migrate_cutover_end_sessions(struct migrate_sql *s, int64_t deadline_ms,
                                 struct err *err) MUST_CHECK;
/* Closes the source and makes the target complete. Reopens the source if that fails. */
int migrate_cutover(struct migrate *m, struct err *err) MUST_CHECK;
/* Reopens the source if a cutover has closed it. */
int migrate_cutover_undo(struct migrate *m, struct err *err) MUST_CHECK;
/* Runs the user's command, and removes the import's objects from both servers. */
int migrate_cutover_finish(struct migrate *m, struct err *err) MUST_CHECK;

#endif

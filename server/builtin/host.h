/* host.h: what expressions and system tables ask of the session: struct expr_host and struct
 * system_source.
 *
 * A session_host is made for each statement or portal and lives as long as that: it names the
 * session, the catalog view the statement was planned with, and the statement's clock. type_env in
 * it has names filled in: literals, parameters and results are read and printed by it.
 */
#ifndef CAIRN_SERVER_BUILTIN_HOST_H
#define CAIRN_SERVER_BUILTIN_HOST_H

#include "planner/catalog/system_table.h"
#include "server/session/session.h"

struct session_host {
    struct expr_host host; /* first: what expressions get */
    struct session *session;
    const struct catalog_view *view;
    const struct kv_read *read;  /* NULL while planning */
    struct system_source system; /* what CATALOG_SCAN gets */
    /* The table that CREATE TABLE is defining, or NULL. Its expressions may name it. */
    const struct cat_object *new_table;
};

/* Cheap: it runs for every statement. view and read outlive the host. */
void session_host_init(struct session_host *h, struct session *s, const struct catalog_view *view,
                       int64_t statement_us);
/* Returns where the session keeps the time of its last uuidv7(). */
int64_t *host_uuid_ticks(struct session *s);
/* Adopts the session's current time zone and output formats. */
void session_host_refresh(struct session_host *h);
/* Makes `view` print definitions for the session's client, in PostgreSQL's canonical form. */
void session_host_show(const struct session_host *h, const struct session *s,
                       struct catalog_view *view);
/* Splits "10.0.0.1:5000". Returns false if the text is not a TCP address. */
bool host_split_address(const char *text, char *host, size_t size, int *port);
/* Frees session.sequences and session.builtins. */
void host_session_done(struct session *s);
/* What other nodes' fragments know of this one's names: its time zones. */
void host_fragment_types(struct sql_node *node, struct type_env *out);
/* Names of reg* types and zones: type_env.names; names_ctx is the session_host. */
extern const struct type_names session_type_names;

/* ---- qualified names ---- */

/* host_names.c: splits a qualified name that is given as a string. */

struct host_name {
    uint32_t n;           /* 1.. */
    const char *parts[5]; /* the last one is the object's name */
};
/* Splits what SQL reads as a.b."C"; 42602 when malformed. text ends with a NUL. */
int host_name_split(const char *text, struct arena *arena, struct host_name *name,
                    struct err *err) MUST_CHECK;

/* ---- snapshots ---- */

/* host_snapshot.c: pg_current_snapshot(), which describes a statement's snapshot by transaction IDs
 * (transactions.md, R19 to R21).
 *
 * If the result counts an ID as finished, the statement sees everything that this transaction will
 * ever commit. Transactions without an ID (session_txid.h) take no part.
 */

/* Registers the RPC handler. Call it before rpc_listen. */
void host_snapshot_open(struct sql_node *node);
/* Sets *out to the pg_snapshot value of the host's statement. If a node cannot account for the time
 * of the snapshot, it fails with serialization_failure (40001) and requests a read restart. */
int host_snapshot_current(struct task *task, const struct session_host *host, struct arena *arena,
                          struct datum *out, struct err *err) MUST_CHECK;
/* Precedes the commit of a transaction that has an ID. That commit then fails if a snapshot may
 * have counted the ID as finished, because this node was cut off. */
void host_snapshot_guard_commit(struct session *s);

/* ---- links between nodes ---- */

/* link_view.c: the view cairn_stat_links, which has a row for each node and each of its peers. */

struct view;

/* placement_view.c: adds the rows of cairn_table_placement, one for each table of the database. */
int placement_view_add_rows(struct view *v, struct err *err) MUST_CHECK;
/* tablet_view.c: adds the rows of cairn_tablets, one for each tablet of the database. */
int tablet_view_add_rows(struct view *v, struct err *err) MUST_CHECK;

/* Registers the RPC method by which other nodes ask for this node's links. */
void link_view_serve(struct sql_node *node);
/* Adds the rows of all nodes that answer, and warns of the others. */
int link_view_add_rows(struct view *v, struct err *err) MUST_CHECK;

/* ---- settings ---- */

/* resolved_setting.c: SET and set_config, which resolve a value that names a catalog object. */

/* Sets a setting as setting_set does. The value of default_text_search_config is kept with its
 * schema, so that a later search path does not change its meaning. If there is no such
 * configuration, version 18 fails with invalid_parameter_value (22023). Version 15 keeps the name
 * as it was given, as released versions do. */
int resolved_setting_set(struct session *s, const char *name, const char *text, bool local,
                         struct err *err) MUST_CHECK;

#endif

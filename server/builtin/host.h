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
/* Adopts the session's current time zone and output formats. */
void session_host_refresh(struct session_host *h);
/* Makes `view` print definitions for the session's client, in PostgreSQL's canonical form. */
void session_host_show(const struct session_host *h, const struct session *s,
                       struct catalog_view *view);
/* Splits "10.0.0.1:5000". Returns false if the text is not a TCP address. */
bool host_split_address(const char *text, char *host, size_t size, int *port);
/* Frees what session->sequences holds. */
void host_session_done(struct session *s);
/* What other nodes' fragments know of this one's names: its time zones. */
void host_fragment_types(struct sql_node *node, struct type_env *out);
/* Names of reg* types and zones: type_env.names; names_ctx is the session_host. */
extern const struct type_names session_type_names;

#endif

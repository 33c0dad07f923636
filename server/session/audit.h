/* audit.h: the audit log, which records logins, statements and denied access as one JSON line per
 * event in the server log.
 *
 * The cluster setting `audit` lists the classes of events to record. The node that the client is
 * connected to writes the line before it answers the client. A line contains names and SQLSTATEs,
 * but never data values. Constants are removed from the statement text (parser/redact.h), and an
 * error's message is included only if it reports denied access.
 */
#ifndef CAIRN_SERVER_SESSION_AUDIT_H
#define CAIRN_SERVER_SESSION_AUDIT_H

#include "server/session/session.h"

enum audit_class {
    AUDIT_LOGIN = 1,
    AUDIT_REFUSAL = 2, /* An insufficient_privilege error (42501) in a statement of any class. */
    AUDIT_ROLE = 4,    /* Changes to roles, grants and policies, and ALTER SYSTEM. */
    AUDIT_DDL = 8,
    AUDIT_READ = 16,
    AUDIT_WRITE = 32,
};

/* Parses a list such as "login, ddl", "all" or "none" into a bit set of enum audit_class. Returns
 * false if a word is not a class. */
bool audit_parse_classes(const char *list, uint8_t *classes);
/* Returns the current value of the cluster setting `audit`, as text. */
const char *audit_setting(const struct catalog *catalog);
/* Returns the classes that are currently audited, as a bit set of enum audit_class. */
uint8_t audit_classes(const struct catalog *catalog);

struct audit_login {
    /* The role and the database are as the client sent them, so they may contain arbitrary bytes.
     */
    const char *role, *database, *address;
    const char *method;        /* The authentication method, such as "scram-sha-256". */
    const char *identity;      /* The name that the method has verified, or NULL or "". */
    const struct err *failure; /* The error, or NULL if the login succeeded. */
};
void audit_login(struct sql_node *node, const struct catalog *catalog,
                 const struct audit_login *login);

/* A command that reached the HTTP port, such as a request for a token. Its class is AUDIT_ROLE. */
struct audit_command {
    const char *command;
    const char *argument;
    const char *role; /* The role that logged in, or "". */
    /* The operating system user that runs the node, if it sent the command without a role. */
    const char *system_user;
    const char *address;
    int status; /* The status code of the HTTP response. */
};
/* Writes the audit record for an HTTP command. `catalog` is NULL while the node is starting, in
 * which case the record is written regardless of the `audit` setting. */
void audit_command(struct sql_node *node, const struct catalog *catalog,
                   const struct audit_command *command);

struct audit_statement {
    /* One or more of enum audit_class. The record shows the first of them that is audited. */
    uint8_t class;
    const char *command; /* The command tag, such as "DROP TABLE". */
    const char *text;
    size_t len;
    const uint32_t *objects; /* The OIDs of the objects that the statement uses. */
    uint32_t n_objects;
    /* Instead of `objects`, the name of an object that is not in the catalog. */
    const char *object_name;
    const struct err *failure; /* The error, or NULL if the statement did not fail. */
    uint64_t job_id;           /* The job that does the statement's work, or 0. */
    bool is_detached;          /* That job has no outcome yet, so the line has no SQLSTATE. */
};
/* Writes the audit record for a statement, if one of its classes is audited. */
void audit_statement(struct session *s, const struct audit_statement *statement);
/* Records that a statement has failed with insufficient_privilege (42501). */
void audit_refusal(struct session *s, const struct err *refusal);
/* Called when an EXCEPTION clause has caught an error. Writes an audit record if the error is one
 * with which the server denied access. */
void audit_caught(struct session *s, const struct err *error);
/* Preserves a statement's text for the audit record of a denied access. When the extended protocol
 * reports an error, only the fixed-size buffer s->statement_text remains of the statement. If `rc`
 * is insufficient_privilege (42501) and the text is too long for that buffer, this function stores
 * it there without constants and padding, so that the relevant part is not cut off. Returns `rc`.
 */
int audit_keep_refused_text(struct session *s, const char *text, size_t len, int rc);

#endif

/* audit.h: who did what, and who was refused: one line of JSON an event, among those of the log.
 *
 * The cluster's setting `audit` names the classes that are written. A line is written by the node
 * that the client asked, before the client is answered. It holds names and SQLSTATEs, never a
 * value: constants are taken out of a statement's text (parser/redact.h), and of errors only those
 * of refusals are told in words.
 */
#ifndef CAIRN_SERVER_SQL_SESSION_AUDIT_H
#define CAIRN_SERVER_SQL_SESSION_AUDIT_H

#include "server/sql/session/session.h"

enum audit_class {
    AUDIT_LOGIN = 1,
    AUDIT_REFUSAL = 2, /* 42501, whatever the statement's class */
    AUDIT_ROLE = 4,    /* roles, grants, policies, ALTER SYSTEM */
    AUDIT_DDL = 8,
    AUDIT_READ = 16,
    AUDIT_WRITE = 32,
};

/* "login, ddl", "all" or "none". False: a word is no class. */
bool audit_parse_classes(const char *list, uint8_t *classes);
/* Those in force. */
const char *audit_setting(const struct catalog *catalog);
uint8_t audit_classes(const struct catalog *catalog);

struct audit_login {
    const char *role, *database, *address; /* as the client gave them: any bytes */
    const char *method;                    /* "scram-sha-256" */
    const struct err *failure;             /* NULL: it got in */
};
void audit_login(struct sql_node *node, const struct catalog *catalog,
                 const struct audit_login *login);

/* A command that reached the HTTP port, such as a request for a token. Its class is AUDIT_ROLE. */
struct audit_command {
    const char *command;
    const char *argument;
    const char *role;        /* The role that logged in, or "". */
    const char *system_user; /* Or else the node's own user of the operating system. */
    const char *address;
    int status; /* Of the HTTP response. */
};
/* `catalog` is NULL while the node is starting. The line is then always written. */
void audit_command(struct sql_node *node, const struct catalog *catalog,
                   const struct audit_command *command);

struct audit_statement {
    uint8_t class; /* One or more of enum audit_class. The line has the first that is asked for. */
    const char *command; /* "DROP TABLE" */
    const char *text;
    size_t len;
    const uint32_t *objects; /* OIDs */
    uint32_t n_objects;
    const char *object_name;   /* Or the name of an object that is not in the catalog. */
    const struct err *failure; /* NULL: it has run */
};
/* Writes it if its class is asked for. */
void audit_statement(struct session *s, const struct audit_statement *statement);
/* A statement has ended with a 42501; or would have, but for `privileges = report`. */
void audit_refusal(struct session *s, const struct err *refusal);
void audit_let_pass(struct session *s, const struct err *refusal);
/* An EXCEPTION clause has caught the error. Writes a line if the server had refused something. */
void audit_caught(struct session *s, const struct err *error);
/* The extended protocol reports an error when only s->statement_text is left of its statement. If
 * `rc` is a 42501 and the text is too long for that buffer, this puts its redacted form there,
 * which has no padding. Returns `rc`. */
int audit_keep_refused_text(struct session *s, const char *text, size_t len, int rc);

#endif

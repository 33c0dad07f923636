/* cairnsql_password.c: the \password command. It hashes the password before it is sent, so that
 * the password reaches neither the server nor the history. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "client/cairnsql/cairnsql_args.h"

/* Returns the named role or else the current one, or NULL after reporting an error. */
static char *take_role(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *role = cairnsql_take_identifier(args);
    if (role)
        return role;
    PGresult *result = cairnsql_ask(shell, "SELECT CURRENT_USER");
    role = result ? mem_strdup(PQgetvalue(result, 0, 0)) : NULL;
    PQclear(result);
    return role;
}

/* Asks for the password twice. Returns its hash, or NULL after reporting an error. */
static char *read_hash(struct cairnsql *shell, const char *role)
{
    char prompt[128];
    (void)snprintf(prompt, sizeof prompt, "Enter new password for user \"%.63s\": ", role);
    const char *typed = getpass(prompt);
    char *password = mem_strdup(typed ? typed : "");
    typed = getpass("Enter it again: ");
    char *hash = NULL;
    if (!typed || strcmp(password, typed) != 0) {
        cairnsql_error(shell, "Passwords didn't match.");
    } else if (!*password) {
        cairnsql_error(shell, "the password is empty, so it was not changed");
    } else {
        hash = PQencryptPasswordConn(shell->conn, password, role, NULL);
        if (!hash)
            cairnsql_error(shell, "%s", PQerrorMessage(shell->conn));
    }
    free(password);
    return hash;
}

static bool store_hash(struct cairnsql *shell, const char *role, const char *hash)
{
    char *name = PQescapeIdentifier(shell->conn, role, strlen(role));
    if (!name) {
        cairnsql_error(shell, "%s", PQerrorMessage(shell->conn));
        return false;
    }
    struct buf sql = {0};
    buf_printf(&sql, "ALTER ROLE %s PASSWORD '%s'", name, hash); /* A hash has no quotes. */
    PGresult *result = cairnsql_ask(shell, buf_text(&sql));
    bool is_stored = result != NULL;
    PQclear(result);
    buf_done(&sql);
    PQfreemem(name);
    return is_stored;
}

enum cairnsql_meta cairnsql_meta_password(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *role = take_role(shell, args);
    char *hash = role ? read_hash(shell, role) : NULL;
    bool is_stored = hash && store_hash(shell, role, hash);
    PQfreemem(hash);
    free(role);
    return is_stored ? META_OK : META_ERROR;
}

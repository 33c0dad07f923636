/* cairnsql_block.c: the commands that the shell sends around a user's statement. These are BEGIN
 * when AUTOCOMMIT is off, and the savepoint commands for ON_ERROR_ROLLBACK. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "client/cairnsql/cairnsql.h"

/* Returns the position after any leading white space and SQL comments. */
static const char *skip_blanks(const char *c)
{
    while (isspace((unsigned char)*c) || strncmp(c, "--", 2) == 0 || strncmp(c, "/*", 2) == 0) {
        if (*c == '-') {
            c += strcspn(c, "\n");
        } else if (*c == '/') {
            int depth = 0;
            do {
                int step = strncmp(c, "/*", 2) == 0 ? 1 : strncmp(c, "*/", 2) == 0 ? -1 : 0;
                depth += step;
                c += step ? 2 : 1;
            } while (*c && depth);
        } else {
            c++;
        }
    }
    return c;
}

/* Returns true if the statement controls transactions or cannot run in a transaction block, so that
 * the shell must not send BEGIN before it. */
static bool needs_no_begin(const char *sql)
{
    /* The leading keywords of such statements, each followed by a space. */
    static const char *const known[] = {"abort ",
                                        "begin ",
                                        "start ",
                                        "commit ",
                                        "end ",
                                        "rollback ",
                                        "prepare transaction ",
                                        "vacuum ",
                                        "create database ",
                                        "create tablespace ",
                                        "create index concurrently ",
                                        "create unique index concurrently ",
                                        "alter system ",
                                        "drop database ",
                                        "drop system ",
                                        "drop tablespace ",
                                        "drop index concurrently ",
                                        "reindex database ",
                                        "reindex system ",
                                        "reindex tablespace ",
                                        "reindex index concurrently ",
                                        "reindex table concurrently ",
                                        "discard all "};
    char words[64];
    size_t len = 0;
    for (int i = 0; i < 4; i++) {
        sql = skip_blanks(sql);
        while (isalpha((unsigned char)*sql) && len + 2 < sizeof words)
            words[len++] = (char)tolower((unsigned char)*sql++);
        words[len++] = ' ';
        if (len + 2 >= sizeof words)
            break;
    }
    words[len] = 0;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strncmp(words, known[i], strlen(known[i])) == 0)
            return true;
    /* CLUSTER with a table name can run in a transaction block. */
    return strcmp(words, "cluster    ") == 0;
}

bool cairnsql_block_run(struct cairnsql *shell, const char *command)
{
    PGresult *result = PQexec(shell->conn, command);
    bool good = PQresultStatus(result) == PGRES_COMMAND_OK;
    if (!good)
        cairnsql_say(shell, PQerrorMessage(shell->conn));
    PQclear(result);
    return good;
}

static bool wants_savepoint(const struct cairnsql *shell)
{
    const char *value = cairnsql_var_get(&shell->vars, "ON_ERROR_ROLLBACK");
    if (value && strcasecmp(value, "interactive") == 0)
        return shell->source && shell->source->interactive;
    return cairnsql_var_bool(&shell->vars, "ON_ERROR_ROLLBACK");
}

bool cairnsql_block_enter(struct cairnsql *shell, const char *sql)
{
    shell->savepoint = SAVEPOINT_NONE;
    if (PQtransactionStatus(shell->conn) == PQTRANS_IDLE &&
        !cairnsql_var_bool(&shell->vars, "AUTOCOMMIT") && !needs_no_begin(sql) &&
        !cairnsql_block_run(shell, "BEGIN"))
        return false;
    if (PQtransactionStatus(shell->conn) == PQTRANS_INTRANS && wants_savepoint(shell)) {
        if (!cairnsql_block_run(shell, "SAVEPOINT pg_psql_temporary_savepoint"))
            return false;
        shell->savepoint = SAVEPOINT_SET;
    }
    return true;
}

void cairnsql_block_see(struct cairnsql *shell, const char *tag)
{
    static const char *const ends[] = {"COMMIT", "SAVEPOINT", "RELEASE", "ROLLBACK"};
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++)
        if (shell->savepoint == SAVEPOINT_SET && strcmp(tag, ends[i]) == 0)
            shell->savepoint = SAVEPOINT_HIDDEN;
}

bool cairnsql_block_leave(struct cairnsql *shell)
{
    PGTransactionStatusType state = PQtransactionStatus(shell->conn);
    enum cairnsql_savepoint savepoint = shell->savepoint;
    shell->savepoint = SAVEPOINT_NONE;
    if (savepoint != SAVEPOINT_NONE && state == PQTRANS_INERROR)
        return cairnsql_block_run(shell, "ROLLBACK TO pg_psql_temporary_savepoint");
    if (savepoint == SAVEPOINT_SET && state == PQTRANS_INTRANS)
        return cairnsql_block_run(shell, "RELEASE pg_psql_temporary_savepoint");
    return true;
}

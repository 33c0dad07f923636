/* rand_command.h: the steps of a rand script that are more than one statement of one session.
 *
 *     \new_database     Continues in a new, empty database.
 *     \copy_database    Cairn continues in a copy of its database (CREATE DATABASE ... TEMPLATE).
 *     \reopen           Runs the command of --reopen for Cairn, and connects again.
 *     \schedule         Runs the following lines in two new sessions, a and b.
 *
 * The reference server neither copies nor reopens, because neither may change an answer.
 * A line of a schedule starts with its session and a sign:
 *
 *     a> SQL    Runs the statement to its end.
 *     b! SQL    Sends the statement and continues at once.
 *     b& SQL    Sends the statement and continues when it has ended or waits for a lock.
 *     a* SQL    Repeats the query until the other session's statement has ended. Only answers that
 *               differ from the previous one are printed.
 *     b<        Takes the answer of the statement that was sent.
 */
#ifndef CAIRN_TESTS_SQL_RAND_COMMAND_H
#define CAIRN_TESTS_SQL_RAND_COMMAND_H

#include <libpq-fe.h>
#include <stdio.h>

enum { URLS_MAX = 8 };

/* One of the two servers that are compared, with a connection for each of its URLs. */
struct side {
    PGconn *conns[URLS_MAX];
    const char *urls[URLS_MAX];
    int n_conns, at;
    bool cairn;
    const char *setting; /* The statement of --set, or NULL. */
    const char *reopen;  /* The command of --reopen, or NULL. */
    char database[64];   /* Made by a command. It is empty for the database of the URLs. */
};

/* Opens all connections of the side again. Exits if a server cannot be reached. */
void rand_connect(struct side *side);
/* Runs a command, which starts with a backslash, and prints its answers. Changes `text`. */
void rand_command(struct side *side, char *text, FILE *out);
/* Returns to the database of the URLs and drops the one that commands have made, if any. */
void rand_drop_database(struct side *side);

/* Prints the columns and rows of a result. `loose` hides the scales of numerics. */
void rand_print_rows(PGresult *res, bool sort, bool loose, FILE *out);

#endif

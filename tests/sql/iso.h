/* iso.h: several sessions of one database at once, step by step: what iso.c and iso_random.c share.
 *
 * A step is one statement sent through one session. It either answers or waits for another session;
 * "waits" is seen as no answer for a while, so a machine too slow to answer in that time is asked
 * to be patient: where the other side of a comparison answered, or an answer is expected, it has
 * ISO_PATIENCE_MS.
 */
#ifndef CAIRN_TESTS_SQL_ISO_H
#define CAIRN_TESTS_SQL_ISO_H

#include <libpq-fe.h>
#include <stdbool.h>

enum { ISO_SESSIONS_MAX = 8, ISO_WAITS_MS = 300, ISO_PATIENCE_MS = 30000 };

/* Sessions 'a', 'b' ... of one server or cluster; session i goes to url i modulo their number. */
struct iso_server {
    const char *urls[ISO_SESSIONS_MAX];
    int n_urls;
    PGconn *sessions[ISO_SESSIONS_MAX]; /* opened at first use */
    bool busy[ISO_SESSIONS_MAX];        /* sent, not answered */
};

/* Splits `list` at commas, in place. */
void iso_server_init(struct iso_server *s, char *list);
/* Cancels what waits, ends the sessions: whatever they did not commit is gone. */
void iso_server_close(struct iso_server *s);
void iso_send(struct iso_server *s, int session, const char *sql);
/* The answer as text (rows "v|v", else the command tag, or "ERROR sqlstate"), to be freed; NULL:
 * none within `ms`. */
char *iso_answer(struct iso_server *s, int session, int ms);

/* Returns a copy of `sql` in which each CREATE TABLE without options asks for `tablet_count`
 * tablets. The copy is unchanged if that is 0. The caller frees it. */
char *iso_add_tablets(const char *sql, int tablet_count);
/* Updates about half of the rows, to the same values, in each table into which `sql` has inserted.
 * Does nothing while a session is in a transaction. Returns the number of updated rows, and exits
 * the program on an error. */
long iso_scatter_updates(const struct iso_server *s, const char *sql);
/* Returns whether two answers differ at most in the order of their lines. */
bool iso_has_same_lines(const char *want, const char *got);

/* Random steps on two servers at once; their answers must be the same. True: they were. */
bool iso_random(struct iso_server *one, struct iso_server *other, unsigned seed, bool verbose);

/* Returns the answer, which the caller frees. Exits the program if the statement fails. */
char *iso_ask(struct iso_server *s, int session, const char *sql);
/* Returns the answer of session 0 or 1, or NULL once session 2 has seen the other one block it for
 * more than `blocked_ms`. */
char *iso_await(struct iso_server *s, int session, int blocked_ms);

/* Creates the tables of iso_conflict.c unless they exist, and prepares the sessions. */
void iso_conflict_set_up(struct iso_server *s, int tablet_count);
/* Runs the cases of a seed on both servers. Prints those that differ and returns their number. Adds
 * the others to *passed, and the statements that had to wait to *waited. */
int iso_conflict_run(struct iso_server *one, struct iso_server *other, unsigned seed, int *passed,
                     int *waited);

/* Creates the tables of iso_schedule.c unless they exist. */
void iso_schedule_set_up(struct iso_server *s, int tablet_count);
/* Runs the schedules of a seed on `reference` and then on `tested`. Prints those that differ and
 * returns their number. Adds the others to *passed, and the steps that had to wait to *waited. */
int iso_schedule_run(struct iso_server *tested, struct iso_server *reference, unsigned seed,
                     int *passed, int *waited);

#endif

/* cairnsql.h: the SQL shell: what its parts share.
 *
 * cairnsql talks to any server of PostgreSQL's protocol through libpq and behaves as psql does for
 * what it has: the same output byte for byte, the same splitting of scripts into statements, the
 * same exit codes.
 *
 *     cairnsql_main.c      options, what to run, exit code
 *     cairnsql_conn.c      connection, interrupts, messages
 *     cairnsql_loop.c      lines of a source -> statements and backslash commands
 *     cairnsql_split.c     where a statement ends
 *     cairnsql_run.c       one statement: send, print what comes, COPY, errors
 *     cairnsql_block.c     AUTOCOMMIT off and ON_ERROR_ROLLBACK around it
 *     cairnsql_meta.c      backslash commands; _args.c: what stands behind them; _branch.c: \if;
 *                          _file.c: \i, \o, \copy; _pset.c; _describe.c: those about the catalog
 *     cairnsql_print.c     tables; cairnsql_pager.c: on a terminal
 *
 * Invariants
 * 1. One connection, one statement at a time; what an interrupt does is cancel it, or drop the line
 *    being typed.
 * 2. Nothing is printed to standard output that psql would not print there.
 *
 * Exit codes: 0 done, 1 a failure of the shell's own or of a -c, 2 no connection, 3 a script
 * stopped by ON_ERROR_STOP. */
#ifndef CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_H
#define CAIRN_CLIENT_CAIRNSQL_CAIRNSQL_H

#include <libpq-fe.h>
#include <stdbool.h>
#include <stdio.h>

#include "base/buf.h"
#include "client/cairnsql/cairnsql_names.h"
#include "client/cairnsql/cairnsql_print.h"
#include "client/cairnsql/cairnsql_progress.h"
#include "client/cairnsql/cairnsql_split.h"
#include "client/cairnsql/cairnsql_var.h"

enum cairnsql_exit {
    EXIT_DONE = 0,
    EXIT_OWN_FAILURE = 1,
    EXIT_NO_CONNECTION = 2,
    EXIT_STOPPED = 3
};

/* An open \if. */
struct cairnsql_branch {
    enum { BRANCH_SKIPPED, BRANCH_TAKEN, BRANCH_DONE } state; /* DONE: another one was taken */
    bool has_else;
    size_t query_len; /* of the statement where it began */
    unsigned paren_depth;
    struct cairnsql_branch *outer;
};

/* A file being read; the innermost is shell->source. */
struct cairnsql_source {
    FILE *file;
    const char *name; /* for messages; NULL = standard input or a terminal */
    unsigned long line;
    char *cr_text;       /* A first line that holds carriage returns, as a whole CR script does. */
    const char *cr_rest; /* What has not been read of it, or NULL. */
    bool follows_cr;     /* A carriage return stood before the line that was read last. */
    bool interactive;
    bool is_over;                   /* \q */
    struct cairnsql_branch *branch; /* the innermost one */
    struct cairnsql_source *outer;
};

/* ON_ERROR_ROLLBACK's, around the statement that runs. */
enum cairnsql_savepoint {
    SAVEPOINT_NONE,
    SAVEPOINT_SET,
    SAVEPOINT_HIDDEN /* the statement has set, released or ended others */
};

struct cairnsql {
    PGconn *conn;
    const char *progname;
    struct cairnsql_vars vars;
    struct cairnsql_print_options print;
    struct cairnsql_split split;
    struct buf query; /* the statement being collected, of the innermost source */
    struct buf previous;
    struct cairnsql_source *source;
    FILE *out;      /* \o, else stdout */
    char *out_path; /* of it; owned */
    bool timing;
    bool pager_off;
    double watch_s;     /* \watch */
    bool never_asks;    /* for a password: -w */
    bool quit;          /* the connection was lost */
    bool expanded_once; /* \gx */
    char *set_prefix;   /* \gset; owned */
    char *go_path;      /* \g FILE: a file or |command for the next result; owned */
    bool run_cells;     /* \gexec */
    PGresult *cells;    /* statements it has yet to run; owned */
    bool only_describe; /* \gdesc */
    enum cairnsql_savepoint savepoint;
    char *restrict_key; /* \restrict: only \unrestrict with it is taken; owned */
    bool is_plan;       /* \plan: the next result is drawn as a tree. */
    struct buf entry;   /* The text that the editor returned last. */
    const char *entry_rest; /* Its lines that have not been read, or NULL. */
    struct cairnsql_names names;
    struct cairnsql_progress progress;
};

/* cairnsql_conn.c */
/* A variable, value NULL to unset it; false after telling that it cannot have this value. */
bool cairnsql_set(struct cairnsql *shell, const char *name, const char *value);
/* Says so; choices NULL: it must be true or false. Returns false. */
bool cairnsql_refuse_value(struct cairnsql *shell, const char *name, const char *value,
                           const char *choices);
bool cairnsql_connect(struct cairnsql *shell, const char *const *keywords,
                      const char *const *values);
bool cairnsql_interrupted(void); /* and forgets it */
/* readline; NULL at the end of input or, with cairnsql_interrupted, after an interrupt. */
char *cairnsql_type_line(const char *prompt);
void cairnsql_cancel_with(PGconn *conn); /* whose statement an interrupt cancels; NULL = none */
void cairnsql_busy(bool is);             /* while one runs */
void cairnsql_catch_interrupts(void);
/* `path:line: ` or nothing, then the message, to standard error. */
void cairnsql_say(struct cairnsql *shell, const char *message);
void cairnsql_error(struct cairnsql *shell, const char *fmt, ...) PRINTF_LIKE(2, 3);
void cairnsql_warn(struct cairnsql *shell, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* cairnsql_loop.c */
enum cairnsql_exit cairnsql_loop(struct cairnsql *shell, struct cairnsql_source *source);
enum cairnsql_exit cairnsql_run_file(struct cairnsql *shell, const char *path);
/* A line of the source without its end, malloc'ed; NULL at the end. prompt is for a terminal. */
char *cairnsql_read_line(struct cairnsql *shell, const char *prompt);

/* cairnsql_input.c */
/* Returns the next typed line, like cairnsql_type_line. */
char *cairnsql_input_line(struct cairnsql *shell, const char *prompt);
/* The prompt has the database, `waits`, the transaction's state, and # for a superuser. */
void cairnsql_make_prompt(const struct cairnsql *shell, char waits, char *prompt, size_t size);
bool cairnsql_has_ansi_terminal(void);

/* cairnsql_branch.c */
bool cairnsql_branch_active(const struct cairnsql *shell);
/* At the source's end: false after telling that a \if is still open. */
bool cairnsql_branch_close(struct cairnsql *shell, struct cairnsql_source *source);

/* cairnsql_file.c: a file, or with a | before it a command. NULL after telling the error. */
FILE *cairnsql_open(struct cairnsql *shell, const char *path, const char *mode);
/* False after telling that it failed. */
bool cairnsql_close(struct cairnsql *shell, const char *path, FILE *file);

/* cairnsql_run.c */
bool cairnsql_send(struct cairnsql *shell, const char *sql);
/* Runs a query of the shell's own; NULL after telling the error. */
PGresult *cairnsql_ask(struct cairnsql *shell, const char *sql);
/* COPY of \copy: sql is COPY ... FROM STDIN or TO STDOUT, file is read or written. */
bool cairnsql_copy(struct cairnsql *shell, const char *sql, FILE *file);

/* cairnsql_block.c */
/* Runs a command without printing its tag. Prints the error and returns false if it fails. */
bool cairnsql_block_run(struct cairnsql *shell, const char *command);
/* Before a statement: BEGIN and a savepoint as AUTOCOMMIT and ON_ERROR_ROLLBACK want it. False
 * after telling that the server refused. */
bool cairnsql_block_enter(struct cairnsql *shell, const char *sql);
/* Each tag that the statement is answered with. */
void cairnsql_block_see(struct cairnsql *shell, const char *tag);
/* After it: releases the savepoint or, when the statement failed, goes back to it. */
bool cairnsql_block_leave(struct cairnsql *shell);

/* cairnsql_meta.c */
/* META_EDITED: the statement being collected is to be read again, as if it had been typed. */
enum cairnsql_meta { META_OK, META_ERROR, META_SEND, META_QUIT, META_EDITED, META_WATCH };
/* line: behind the backslash. *at: moved past what the command took. */
enum cairnsql_meta cairnsql_meta(struct cairnsql *shell, const char *line, size_t *at);

/* cairnsql_pset.c: value NULL = the other way, or the usual one. False after telling the error. */
bool cairnsql_pset(struct cairnsql *shell, const char *name, const char *value);

/* cairnsql_pager.c: to \o or the terminal */
void cairnsql_show_table(struct cairnsql *shell, const struct cairnsql_table *table,
                         const struct cairnsql_print_options *options);
void cairnsql_show_result(struct cairnsql *shell, const PGresult *result, const char *title,
                          const struct cairnsql_print_options *options);
/* On a terminal, control characters are escaped, and long text goes to the pager. */
void cairnsql_show_text(struct cairnsql *shell, FILE *out, const char *text);

/* cairnsql_describe.c */
/* command: "d", "dt+", ...; pattern may be NULL. False after telling the error; *known: whether it
 * is a command. */
bool cairnsql_describe(struct cairnsql *shell, const char *command, const char *pattern,
                       bool *known);
/* Appends " AND ..." conditions that match the pattern against the columns `schema` and `name`. */
void cairnsql_put_pattern(struct buf *sql, const char *pattern, const char *schema,
                          const char *name, const char *visible);
/* Runs the query, frees it and shows its result. */
bool cairnsql_show_list(struct cairnsql *shell, struct buf *sql, const char *title);

/* cairnsql_list.c: more commands with the contract of cairnsql_describe. */
bool cairnsql_list(struct cairnsql *shell, const char *command, const char *pattern, bool *known);

#endif

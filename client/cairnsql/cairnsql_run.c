#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/config/tool_session.h"
#include "client/cairnsql/cairnsql.h"
#include "client/cairnsql/cairnsql_plan.h"

/* ---- errors ---- */

static void note_state(struct cairnsql *shell, const PGresult *result, bool failed)
{
    const char *sqlstate = result ? PQresultErrorField(result, PG_DIAG_SQLSTATE) : NULL;
    const char *rows = result ? PQcmdTuples((PGresult *)result) : "";
    char count[24];
    if (result && PQresultStatus(result) == PGRES_TUPLES_OK) {
        snprintf(count, sizeof count, "%d", PQntuples(result));
        rows = count;
    }
    cairnsql_var_set(&shell->vars, "ERROR", failed ? "true" : "false");
    cairnsql_var_set(&shell->vars, "SQLSTATE", sqlstate ? sqlstate : failed ? "" : "00000");
    cairnsql_var_set(&shell->vars, "ROW_COUNT", *rows && !failed ? rows : "0");
    if (!failed)
        return;
    const char *message = result ? PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY) : NULL;
    cairnsql_var_set(&shell->vars, "LAST_ERROR_SQLSTATE", sqlstate ? sqlstate : "");
    cairnsql_var_set(&shell->vars, "LAST_ERROR_MESSAGE",
                     message ? message : PQerrorMessage(shell->conn));
}

static void tell_failure(struct cairnsql *shell, const PGresult *result)
{
    const char *message = result ? PQresultErrorMessage(result) : "";
    cairnsql_say(shell, *message ? message : PQerrorMessage(shell->conn));
    note_state(shell, result, true);
}

/* After a failure: is the connection still there? A lost one is tried once more, as psql does at a
 * terminal. */
static bool check_connection(struct cairnsql *shell)
{
    if (PQstatus(shell->conn) == CONNECTION_OK)
        return true;
    if (!shell->source || !shell->source->interactive) {
        cairnsql_say(shell, "connection to server was lost\n");
        shell->quit = true;
        return false;
    }
    fprintf(stderr, "The connection to the server was lost. Attempting reset: ");
    PQreset(shell->conn);
    cairnsql_names_done(&shell->names);
    bool back = PQstatus(shell->conn) == CONNECTION_OK;
    fprintf(stderr, back ? "Succeeded.\n" : "Failed.\n");
    cairnsql_cancel_with(back ? shell->conn : NULL);
    return back;
}

/* Inside the user's transaction, the query keeps the limits of that transaction. */
static PGresult *run_without_timeouts(PGconn *conn, const char *sql)
{
    if (PQtransactionStatus(conn) != PQTRANS_IDLE)
        return PQexec(conn, sql);
    PGresult *result = PQexec(conn, "BEGIN;" CAIRNSQL_NO_TIMEOUTS);
    for (int i = 0; i < CAIRNSQL_CANCEL_RETRIES && cairnsql_is_canceled(result); i++) {
        PQclear(result);
        result = PQexec(conn, PQtransactionStatus(conn) == PQTRANS_IDLE
                                  ? "BEGIN;" CAIRNSQL_NO_TIMEOUTS
                                  : "ROLLBACK; BEGIN;" CAIRNSQL_NO_TIMEOUTS);
    }
    if (PQresultStatus(result) == PGRES_TUPLES_OK) {
        PQclear(result);
        result = PQexec(conn, sql);
    }
    if (PQstatus(conn) == CONNECTION_OK && PQtransactionStatus(conn) != PQTRANS_IDLE)
        PQclear(PQexec(conn, "COMMIT"));
    return result;
}

PGresult *cairnsql_ask(struct cairnsql *shell, const char *sql)
{
    if (cairnsql_var_bool(&shell->vars, "ECHO_HIDDEN"))
        printf("********* QUERY **********\n%s\n**************************\n\n", sql);
    cairnsql_busy(true);
    struct buf marked = {0};
    int word_len = (int)strcspn(sql, " ");
    buf_printf(&marked, "%.*s" BUILTIN_NAMES "%s", word_len, sql, sql + word_len);
    PGresult *result = run_without_timeouts(shell->conn, buf_text(&marked));
    buf_done(&marked);
    cairnsql_busy(false);
    if (PQresultStatus(result) == PGRES_TUPLES_OK || PQresultStatus(result) == PGRES_COMMAND_OK)
        return result;
    tell_failure(shell, result);
    PQclear(result);
    (void)check_connection(shell);
    return NULL;
}

/* ---- COPY ---- */

static bool copy_out(struct cairnsql *shell, FILE *file)
{
    char *row;
    int n;
    bool good = true;
    struct stat st;
    bool is_regular = file && fstat(fileno(file), &st) == 0 && S_ISREG(st.st_mode);
    for (int64_t copied = 0; (n = PQgetCopyData(shell->conn, &row, 0)) > 0; copied += n) {
        if (is_regular) /* Other destinations may write to the terminal. */
            cairnsql_progress_copied(&shell->progress, copied, 0);
        if (good && file && fwrite(row, 1, (size_t)n, file) != (size_t)n) {
            cairnsql_error(shell, "could not write COPY data: %s", strerror(errno));
            good = false;
        }
        PQfreemem(row);
    }
    if (file && fflush(file))
        good = false;
    return good && n == -1;
}

/* The rows that stand in the script (or are typed) up to \. ; false when sending failed or an
 * interrupt came: then none shall stay. What is left of a script's rows is passed over, as it must
 * not be taken for statements. */
static bool copy_in_lines(struct cairnsql *shell)
{
    bool typed = shell->source->interactive;
    if (typed && !cairnsql_var_bool(&shell->vars, "QUIET"))
        printf("Enter data to be copied followed by a newline.\n"
               "End with a backslash and a period on a line by itself, or an EOF signal.\n");
    bool good = true, over = false;
    while (!over) {
        char *line = cairnsql_read_line(shell, typed ? ">> " : NULL);
        bool stop = cairnsql_interrupted();
        good = good && !stop;
        over = (!line && (typed || !stop)) || (typed && stop) ||
               (line && (strcmp(line, "\\.") == 0 || strcmp(line, "\\.\r") == 0));
        if (line && !over && good)
            good = PQputCopyData(shell->conn, line, (int)strlen(line)) == 1 &&
                   PQputCopyData(shell->conn, "\n", 1) == 1;
        free(line);
    }
    return good;
}

static bool copy_in_file(struct cairnsql *shell, FILE *file)
{
    char block[65536];
    size_t n;
    struct stat st;
    int64_t total = fstat(fileno(file), &st) == 0 && S_ISREG(st.st_mode) ? st.st_size : 0;
    for (int64_t copied = 0; (n = fread(block, 1, sizeof block, file)) > 0; copied += n) {
        cairnsql_progress_copied(&shell->progress, copied, total);
        if (cairnsql_interrupted() || PQputCopyData(shell->conn, block, (int)n) != 1)
            return false;
    }
    return !ferror(file);
}

/* file: NULL takes the rows from the script itself. */
static bool copy_in(struct cairnsql *shell, FILE *file)
{
    bool own_lines = !file && shell->source;
    bool good = own_lines ? copy_in_lines(shell) : copy_in_file(shell, file ? file : stdin);
    return PQputCopyEnd(shell->conn, good ? NULL : "canceled by user") == 1 && good;
}

/* ---- results ---- */

static void print_tag(struct cairnsql *shell, PGresult *result)
{
    const char *tag = PQcmdStatus(result);
    if (!cairnsql_var_bool(&shell->vars, "QUIET") && *tag)
        fprintf(shell->out, "%s\n", tag);
    fflush(shell->out);
}

static bool store_row(struct cairnsql *shell, const PGresult *result)
{
    if (PQntuples(result) != 1) {
        cairnsql_error(shell, PQntuples(result) == 0 ? "no rows returned for \\gset"
                                                     : "more than one row returned for \\gset");
        return false;
    }
    for (int c = 0; c < PQnfields(result); c++) {
        struct buf name = {0};
        buf_printf(&name, "%s%s", shell->set_prefix, PQfname(result, c));
        bool is_valid = cairnsql_var_valid(buf_text(&name));
        if (is_valid)
            cairnsql_var_set(&shell->vars, buf_text(&name),
                             PQgetisnull(result, 0, c) ? NULL : PQgetvalue(result, 0, c));
        else
            cairnsql_error(shell, "invalid variable name: \"%s\"", buf_text(&name));
        buf_done(&name);
        if (!is_valid)
            return false;
    }
    return true;
}

static void show_plan(struct cairnsql *shell, const PGresult *result)
{
    struct buf text = {0}, tree = {0};
    for (int row = 0; row < PQntuples(result); row++)
        buf_printf(&text, "%s\n", PQgetvalue(result, row, 0));
    cairnsql_plan_draw(buf_text(&text), &tree);
    cairnsql_show_text(shell, shell->out, buf_text(&tree));
    buf_done(&text);
    buf_done(&tree);
}

static bool show_rows(struct cairnsql *shell, PGresult *result)
{
    if (shell->is_plan) {
        show_plan(shell, result);
        return true;
    }
    if (shell->set_prefix)
        return store_row(shell, result);
    if (shell->run_cells) {
        PQclear(shell->cells);
        shell->cells = PQcopyResult(result, PG_COPYRES_TUPLES);
        return true;
    }
    struct cairnsql_print_options options = shell->print;
    if (shell->expanded_once)
        options.expanded = EXPAND_ON;
    cairnsql_show_result(shell, result, NULL, &options);
    const char *tag = PQcmdStatus(result);
    if (strncmp(tag, "INSERT", 6) == 0 || strncmp(tag, "UPDATE", 6) == 0 ||
        strncmp(tag, "DELETE", 6) == 0)
        print_tag(shell, result);
    return true;
}

/* One result of the statement; *copying: COPY ended, its own result follows. */
static bool handle_result(struct cairnsql *shell, PGresult *result, FILE *copy_file, bool *copying)
{
    *copying = false;
    switch (PQresultStatus(result)) {
    case PGRES_TUPLES_OK:
        note_state(shell, result, false);
        return show_rows(shell, result);
    case PGRES_COMMAND_OK:
        note_state(shell, result, false);
        cairnsql_names_see_tag(&shell->names, PQcmdStatus(result));
        cairnsql_block_see(shell, PQcmdStatus(result));
        print_tag(shell, result);
        return true;
    case PGRES_EMPTY_QUERY:
        return true;
    case PGRES_COPY_OUT:
        *copying = true;
        return copy_out(shell, copy_file ? copy_file : shell->out);
    case PGRES_COPY_IN:
        *copying = true;
        return copy_in(shell, copy_file);
    default:
        tell_failure(shell, result);
        return false;
    }
}

static PGresult *await_result(struct cairnsql *shell)
{
    cairnsql_progress_await(&shell->progress, shell->conn);
    return PQgetResult(shell->conn);
}

/* Progress is shown to a user at the prompt, also for the scripts that the user includes. */
static bool wants_progress(const struct cairnsql *shell)
{
    const struct cairnsql_source *source = shell->source;
    while (source && !source->interactive)
        source = source->outer;
    return source && cairnsql_var_bool(&shell->vars, "PROGRESS") && isatty(STDERR_FILENO) &&
           cairnsql_has_ansi_terminal();
}

static bool drain_results(struct cairnsql *shell, FILE *copy_file)
{
    bool good = true;
    bool copied_out = false;
    PGresult *result;
    while ((result = await_result(shell)) != NULL) {
        bool copying;
        ExecStatusType status = PQresultStatus(result);
        /* COPY TO STDOUT's tag would stand among the rows */
        if (status == PGRES_COMMAND_OK && copied_out && (!copy_file || copy_file == shell->out))
            note_state(shell, result, false);
        else if (!handle_result(shell, result, copy_file, &copying))
            good = false;
        copied_out = status == PGRES_COPY_OUT;
        PQclear(result);
        if (PQstatus(shell->conn) == CONNECTION_BAD)
            break;
    }
    return good;
}

static void print_notifications(struct cairnsql *shell)
{
    PGnotify *note;
    PQconsumeInput(shell->conn);
    while ((note = PQnotifies(shell->conn)) != NULL) {
        fprintf(shell->out, "Asynchronous notification \"%s\" ", note->relname);
        if (*note->extra)
            fprintf(shell->out, "with payload \"%s\" ", note->extra);
        fprintf(shell->out, "received from server process with PID %d.\n", note->be_pid);
        fflush(shell->out);
        PQfreemem(note);
    }
}

static void print_timing(double ms)
{
    printf("Time: %.3f ms", ms);
    double rest = ms / 1000;
    if (ms >= 1000) {
        int days = (int)(rest / 86400), hours = (int)(rest / 3600) % 24,
            minutes = (int)(rest / 60) % 60;
        double seconds = rest - 60 * (int)(rest / 60);
        if (rest < 3600)
            printf(" (%02d:%06.3f)", minutes, seconds);
        else if (rest < 86400)
            printf(" (%02d:%02d:%06.3f)", hours, minutes, seconds);
        else
            printf(" (%d d %02d:%02d:%06.3f)", days, hours, minutes, seconds);
    }
    printf("\n");
}

static bool run_statement(struct cairnsql *shell, const char *sql, FILE *copy_file)
{
    struct timespec from, to;
    clock_gettime(CLOCK_MONOTONIC, &from);
    cairnsql_busy(true);
    cairnsql_progress_init(&shell->progress, wants_progress(shell));
    /* The extended protocol refuses a second statement, which would run without its EXPLAIN. */
    bool good = shell->is_plan ? PQsendQueryParams(shell->conn, sql, 0, NULL, NULL, NULL, NULL, 0)
                               : PQsendQuery(shell->conn, sql);
    if (good)
        good = drain_results(shell, copy_file);
    else
        tell_failure(shell, NULL);
    cairnsql_progress_done(&shell->progress);
    cairnsql_busy(false);
    clock_gettime(CLOCK_MONOTONIC, &to);
    if (shell->timing)
        print_timing((double)(to.tv_sec - from.tv_sec) * 1e3 +
                     (double)(to.tv_nsec - from.tv_nsec) / 1e6);
    if (check_connection(shell))
        print_notifications(shell);
    return good;
}

/* \gexec: each value is a statement. */
static bool run_cells(struct cairnsql *shell, PGresult *take_cells)
{
    bool good = true;
    const char *echo = cairnsql_var_get(&shell->vars, "ECHO");
    for (int i = 0; i < PQntuples(take_cells) * PQnfields(take_cells); i++) {
        int row = i / PQnfields(take_cells), column = i % PQnfields(take_cells);
        const char *sql = PQgetvalue(take_cells, row, column);
        if (PQgetisnull(take_cells, row, column))
            continue;
        if (!good && cairnsql_var_bool(&shell->vars, "ON_ERROR_STOP"))
            break;
        if (echo && strcmp(echo, "all") == 0)
            puts(sql);
        good = cairnsql_send(shell, sql) && good;
    }
    PQclear(take_cells);
    return good;
}

/* \gdesc: the names and types the statement's rows would have. */
static bool describe_statement(struct cairnsql *shell, const char *sql)
{
    PGresult *prepared = PQprepare(shell->conn, "", sql, 0, NULL);
    PGresult *described =
        PQresultStatus(prepared) == PGRES_COMMAND_OK ? PQdescribePrepared(shell->conn, "") : NULL;
    PGresult *failed = described ? described : prepared;
    bool good = PQresultStatus(failed) == PGRES_COMMAND_OK;
    struct buf ask;
    buf_init(&ask);
    buf_put_text(&ask, "SELECT name AS \"Column\", pg_catalog.format_type(tp, tpm) AS \"Type\"\n"
                       "FROM (VALUES ");
    for (int c = 0; good && c < PQnfields(described); c++) {
        char *name =
            PQescapeLiteral(shell->conn, PQfname(described, c), strlen(PQfname(described, c)));
        buf_printf(&ask, "%s(%s, '%u'::pg_catalog.oid, %d)", c ? "," : "", name,
                   PQftype(described, c), PQfmod(described, c));
        PQfreemem(name);
    }
    buf_put_text(&ask, ") s(name, tp, tpm)");
    if (!good)
        tell_failure(shell, failed);
    else if (PQnfields(described) == 0)
        fprintf(shell->out, "The command has no result, or the result has no columns.\n");
    else
        good = run_statement(shell, buf_text(&ask), NULL);
    buf_done(&ask);
    PQclear(prepared);
    PQclear(described);
    return good;
}

/* With the result going where \g said. */
static bool run_to(struct cairnsql *shell, const char *sql)
{
    if (!shell->go_path)
        return run_statement(shell, sql, NULL);
    FILE *file = cairnsql_open(shell, shell->go_path, "w"), *before = shell->out;
    if (!file)
        return false;
    shell->out = file;
    bool good = run_statement(shell, sql, NULL);
    shell->out = before;
    return cairnsql_close(shell, shell->go_path, file) && good;
}

static void forget_marks(struct cairnsql *shell)
{
    shell->expanded_once = shell->only_describe = shell->run_cells = shell->is_plan = false;
    free(shell->set_prefix);
    free(shell->go_path);
    shell->set_prefix = shell->go_path = NULL;
}

bool cairnsql_send(struct cairnsql *shell, const char *sql)
{
    const char *echo = cairnsql_var_get(&shell->vars, "ECHO");
    if (echo && strcmp(echo, "queries") == 0)
        printf("%s\n", sql);
    bool entered = cairnsql_block_enter(shell, sql);
    bool good =
        entered && (shell->only_describe ? describe_statement(shell, sql) : run_to(shell, sql));
    if (entered && !good && echo && strcmp(echo, "errors") == 0)
        fprintf(stderr, "STATEMENT:  %s\n", sql);
    good = cairnsql_block_leave(shell) && good;
    forget_marks(shell);
    PGresult *cells = shell->cells;
    shell->cells = NULL;
    return cells ? run_cells(shell, cells) : good;
}

bool cairnsql_copy(struct cairnsql *shell, const char *sql, FILE *file)
{
    const char *echo = cairnsql_var_get(&shell->vars, "ECHO");
    if (echo && strcmp(echo, "queries") == 0)
        printf("%s\n", sql);
    bool good = cairnsql_block_enter(shell, sql) && run_statement(shell, sql, file);
    return cairnsql_block_leave(shell) && good;
}

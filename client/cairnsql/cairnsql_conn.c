/* cairnsql_conn.c: the shell's connection, its handling of Ctrl-C, and its message output. */
#include <editline/readline.h>
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include "base/config/setting.h"
#include "base/control_character.h"
#include "client/cairnsql/cairnsql.h"

/* ---- messages ---- */

void cairnsql_say(struct cairnsql *shell, const char *message)
{
    cairnsql_progress_hide(&shell->progress);
    fflush(stdout);
    fflush(shell->out);
    if (shell->source && shell->source->name)
        fprintf(stderr, "%s:%s:%lu: ", shell->progname, shell->source->name, shell->source->line);
    size_t len = strlen(message);
    const char *line_end = len && message[len - 1] == '\n' ? "" : "\n";
    struct buf escaped = {0};
    if (isatty(STDERR_FILENO))
        control_character_escape(message, len, &escaped);
    fprintf(stderr, "%s%s", escaped.len ? buf_text(&escaped) : message, line_end);
    buf_done(&escaped);
}

static void print_message(struct cairnsql *shell, const char *level, const char *fmt, va_list args)
{
    cairnsql_progress_hide(&shell->progress);
    struct buf whole = {0};
    buf_vprintf(&whole, fmt, args);
    char *text = (char *)buf_text(&whole);
    size_t len = strlen(text);
    if (len && text[len - 1] == '\n')
        text[len - 1] = 0;
    fflush(stdout);
    fflush(shell->out);
    const struct cairnsql_source *s = shell->source;
    if (s && !s->name) /* For typed or piped input, omit the prefix, as psql does. */
        fprintf(stderr, "%s\n", text);
    else if (s)
        fprintf(stderr, "%s:%s:%lu: %s: %s\n", shell->progname, s->name, s->line, level, text);
    else
        fprintf(stderr, "%s: %s: %s\n", shell->progname, level, text);
    buf_done(&whole);
}

void cairnsql_error(struct cairnsql *shell, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    print_message(shell, "error", fmt, args);
    va_end(args);
}

void cairnsql_warn(struct cairnsql *shell, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    print_message(shell, "warning", fmt, args);
    va_end(args);
}

/* ---- interrupts ---- */

/* The state that the SIGINT handler uses. These are the program's only global variables. */
static PGcancel *volatile cancel_handle;
static volatile sig_atomic_t interrupted;
static volatile sig_atomic_t busy; /* A statement is running, so Ctrl-C cancels it. */
/* The shell is inside readline, so Ctrl-C leaves it through typing_jump. */
static volatile sig_atomic_t typing;
static sigjmp_buf typing_jump;

static void handle_interrupt(int signal_number)
{
    int saved = errno;
    char text[256];
    (void)signal_number;
    interrupted = 1;
    if (typing) {
        typing = 0;
        siglongjmp(typing_jump, 1);
    }
    PGcancel *handle = cancel_handle;
    if (busy && handle && PQcancel(handle, text, sizeof text)) {
        static const char sent[] = "Cancel request sent\n";
        (void)!write(STDERR_FILENO, sent, sizeof sent - 1);
    }
    errno = saved;
}

bool cairnsql_interrupted(void)
{
    bool was = interrupted != 0;
    interrupted = 0;
    return was;
}

void cairnsql_busy(bool is)
{
    busy = is;
}

void cairnsql_cancel_with(PGconn *conn)
{
    PGcancel *old = cancel_handle;
    cancel_handle = conn ? PQgetCancel(conn) : NULL;
    PQfreeCancel(old);
}

char *cairnsql_type_line(const char *prompt)
{
    if (sigsetjmp(typing_jump, 1) != 0)
        return NULL;
    typing = 1;
    char *line = readline(prompt);
    typing = 0;
    return line;
}

void cairnsql_catch_interrupts(void)
{
    struct sigaction action = {.sa_handler = handle_interrupt};
    sigaction(SIGINT, &action, NULL);
    signal(SIGPIPE, SIG_IGN);
}

/* ---- variables that control the shell ---- */

bool cairnsql_refuse_value(struct cairnsql *shell, const char *name, const char *value,
                           const char *choices)
{
    if (choices)
        cairnsql_error(shell, "unrecognized value \"%s\" for \"%s\"\nAvailable values are: %s.",
                       value, name, choices);
    else
        cairnsql_error(shell, "unrecognized value \"%s\" for \"%s\": Boolean expected", value,
                       name);
    return false;
}

static int read_choice(const struct cairnsql *shell, const char *name)
{
    const char *choices = cairnsql_var_known(name)->choices;
    return cairnsql_choice(choices, cairnsql_var_get(&shell->vars, name));
}

/* Applies the VERBOSITY and SHOW_CONTEXT variables to libpq's formatting of error messages. */
static void set_detail(struct cairnsql *shell)
{
    static const PGVerbosity verbosity[] = {PQERRORS_DEFAULT, PQERRORS_VERBOSE, PQERRORS_TERSE,
                                            PQERRORS_SQLSTATE};
    static const PGContextVisibility context[] = {PQSHOW_CONTEXT_NEVER, PQSHOW_CONTEXT_ERRORS,
                                                  PQSHOW_CONTEXT_ALWAYS};
    PQsetErrorVerbosity(shell->conn, verbosity[read_choice(shell, "VERBOSITY")]);
    PQsetErrorContextVisibility(shell->conn, context[read_choice(shell, "SHOW_CONTEXT")]);
}

bool cairnsql_set(struct cairnsql *shell, const char *name, const char *value)
{
    const struct cairnsql_known *known = cairnsql_var_known(name);
    const char *choices = known ? known->choices : NULL;
    bool may_be_bool = !choices || cairnsql_choice(choices, "on") >= 0, is;
    if (!cairnsql_var_valid(name)) {
        cairnsql_error(shell, "invalid variable name: \"%s\"", name);
        return false;
    }
    if (known && !value)
        value = known->unset;
    if (known && !*value && may_be_bool)
        value = "on";
    bool fits = !known || (choices && cairnsql_choice(choices, value) >= 0) ||
                (may_be_bool && setting_read_bool(value, &is));
    if (!fits)
        return cairnsql_refuse_value(shell, name, value, choices);
    cairnsql_var_set(&shell->vars, name, value);
    if (known && shell->conn)
        set_detail(shell);
    return true;
}

/* ---- connection ---- */

static void print_notice(void *context, const char *message)
{
    cairnsql_say(context, message);
}

/* Connects to the server. If a password is required and standard input is a terminal, prompts for
 * it and connects again. */
static PGconn *connect_with_password_prompt(const struct cairnsql *shell,
                                            const char *const *keywords, const char *const *values)
{
    enum { PARAMETERS_MAX = 16 };
    PGconn *conn = PQconnectdbParams(keywords, values, 1);
    if (PQstatus(conn) == CONNECTION_OK || !PQconnectionNeedsPassword(conn) || shell->never_asks ||
        !isatty(STDIN_FILENO))
        return conn;
    const char *more_keywords[PARAMETERS_MAX] = {0}, *more_values[PARAMETERS_MAX] = {0};
    char prompt[100];
    size_t n = 0;
    for (; keywords[n] && n < PARAMETERS_MAX - 2; n++) {
        more_keywords[n] = keywords[n];
        more_values[n] = values[n];
    }
    snprintf(prompt, sizeof prompt, "Password for user %s: ", PQuser(conn));
    more_keywords[n] = "password";
    more_values[n] = getpass(prompt);
    PQfinish(conn);
    return PQconnectdbParams(more_keywords, more_values, 1);
}

bool cairnsql_connect(struct cairnsql *shell, const char *const *keywords,
                      const char *const *values)
{
    PGconn *conn = connect_with_password_prompt(shell, keywords, values);
    if (PQstatus(conn) != CONNECTION_OK) {
        cairnsql_error(shell, "%s", PQerrorMessage(conn));
        PQfinish(conn);
        return false;
    }
    cairnsql_cancel_with(NULL);
    PQfinish(shell->conn);
    shell->conn = conn;
    cairnsql_names_done(&shell->names);
    PQsetNoticeProcessor(conn, print_notice, shell);
    set_detail(shell);
    cairnsql_cancel_with(conn);
    cairnsql_var_set(&shell->vars, "DBNAME", PQdb(conn));
    cairnsql_var_set(&shell->vars, "USER", PQuser(conn));
    cairnsql_var_set(&shell->vars, "HOST", PQhost(conn));
    cairnsql_var_set(&shell->vars, "PORT", PQport(conn));
    const char *version = PQparameterStatus(conn, "server_version");
    cairnsql_var_set(&shell->vars, "SERVER_VERSION_NAME", version ? version : "");
    return true;
}

#include <editline/readline.h>
#include <getopt.h>
#include <locale.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/config/flag.h"
#include "base/mem.h"
#include "base/version.h"
#include "client/cairnsql/cairnsql.h"
#include "client/cairnsql/cairnsql_history.h"

/* ---- options ---- */

enum { OPTION_HELP = 256 };

struct action {
    char kind; /* 'c' or 'f' */
    const char *text;
};

struct options {
    const char *host, *port, *user, *dbname;
    struct action *actions;
    int action_count;
    bool list;
    bool no_history;
    bool single_transaction;
};

static void print_help(const char *progname)
{
    printf("cairnsql is the interactive SQL shell of Cairn.\n\n"
           "Usage:\n"
           "  %s [OPTION]... [DBNAME [USERNAME]]\n\n"
           "  -c COMMAND     Run one SQL or backslash command and exit. Can be repeated.\n"
           "  -f FILE        Run the commands in a file and exit. Use - for standard input.\n"
           "  -d DBNAME      The database name, connection string or postgresql:// URL.\n"
           "  -h HOST        The server's host name or socket directory.\n"
           "  -p PORT        The server's port.\n"
           "  -U USER        The role to connect as.\n"
           "  -l             List the databases and exit.\n"
           "  -v NAME=VALUE  Set a cairnsql variable, such as ON_ERROR_STOP=1.\n"
           "  -q             Print only query output, without informational messages.\n"
           "  -a             Echo all input.\n"
           "  -e             Echo the commands that are sent to the server.\n"
           "  -b             Echo the commands that fail.\n"
           "  -A             Use unaligned output.\n"
           "  -t             Print only rows, without headers and footers.\n"
           "  -x             Use expanded output.\n"
           "  -F TEXT        Set the field separator of unaligned output. -z sets a zero byte.\n"
           "  -R TEXT        Set the record separator of unaligned output. -0 sets a zero byte.\n"
           "  --csv          Use CSV output.\n"
           "  -H             Use HTML output.\n"
           "  -T ATTRIBUTES  Set the attributes of the HTML table tag.\n"
           "  -P NAME=VALUE  Set an output option, as \\pset does.\n"
           "  -o FILE        Write query results to a file, or to a pipe with |COMMAND.\n"
           "  -1             Run all -c and -f options, or standard input, in one transaction.\n"
           "  -n             Disable line editing.\n"
           "  -w             Never prompt for a password.\n"
           "  -X             Accepted for compatibility with psql. cairnsql has no startup file.\n"
           "  -V             Print the version and exit.\n"
           "  --help         Print this help and exit.\n\n"
           "At the prompt, Tab completes names and Ctrl-R searches the history. Type \\? for the\n"
           "backslash commands and keys, and \\h for the syntax of SQL statements.\n",
           progname);
}

static void set_pair(struct cairnsql *shell, const char *pair)
{
    char *name = mem_strdup(pair);
    char *equals = strchr(name, '=');
    if (equals)
        *equals = 0;
    if (!cairnsql_set(shell, name, equals ? equals + 1 : NULL))
        exit(EXIT_OWN_FAILURE);
    free(name);
}

/* Options that are short for a \pset. */
static bool apply_pset_option(struct cairnsql *shell, int option, const char *arg)
{
    static const struct {
        char option;
        const char *name, *value; /* value NULL = the argument */
    } known[] = {{'A', "format", "unaligned"}, {'t', "tuples_only", "on"},
                 {'x', "expanded", "on"},      {'C', "format", "csv"},
                 {'H', "format", "html"},      {'F', "fieldsep", NULL},
                 {'R', "recordsep", NULL},     {'T', "tableattr", NULL},
                 {'z', "fieldsep_zero", "on"}, {'0', "recordsep_zero", "on"}};
    char *pair = option == 'P' ? strdup(arg) : NULL, *equals = pair ? strchr(pair, '=') : NULL;
    const char *name = pair, *value = equals ? equals + 1 : NULL;
    if (equals)
        *equals = 0;
    for (size_t i = 0; i < sizeof known / sizeof *known && !name; i++)
        if (known[i].option == option) {
            name = known[i].name;
            value = known[i].value ? known[i].value : arg;
        }
    if (!name)
        return false;
    bool was_quiet = cairnsql_var_bool(&shell->vars, "QUIET");
    cairnsql_var_set(&shell->vars, "QUIET", "on");
    if (!cairnsql_pset(shell, name, value)) {
        fprintf(stderr, "%s: error: could not set printing parameter \"%s\"\n", shell->progname,
                name);
        exit(EXIT_OWN_FAILURE);
    }
    if (!was_quiet)
        cairnsql_var_set(&shell->vars, "QUIET", "off");
    free(pair);
    return true;
}

/* The options that only change how output looks. */
static bool apply_output_option(struct cairnsql *shell, int option, const char *arg)
{
    switch (option) {
    case 'q':
        cairnsql_var_set(&shell->vars, "QUIET", "on");
        return true;
    case 'a':
        cairnsql_var_set(&shell->vars, "ECHO", "all");
        return true;
    case 'e':
        cairnsql_var_set(&shell->vars, "ECHO", "queries");
        return true;
    case 'b':
        cairnsql_var_set(&shell->vars, "ECHO", "errors");
        return true;
    case 'E':
        cairnsql_var_set(&shell->vars, "ECHO_HIDDEN", "on");
        return true;
    case 'v':
        set_pair(shell, arg);
        return true;
    default:
        return apply_pset_option(shell, option, arg);
    }
}

static void add_action(struct options *options, char kind, const char *text)
{
    size_t count = (size_t)options->action_count++;
    options->actions = mem_resize(options->actions, (count + 1) * sizeof *options->actions);
    options->actions[count] = (struct action){kind, text};
}

static void open_output(struct cairnsql *shell, const char *path)
{
    if (shell->out != stdout) {
        flag_warn_repeated(shell->progname, "--output");
        (void)cairnsql_close(shell, shell->out_path, shell->out);
        free(shell->out_path);
    }
    shell->out = cairnsql_open(shell, path, "w");
    shell->out_path = strdup(path);
    if (!shell->out)
        exit(EXIT_OWN_FAILURE);
}

/* The options about where to connect and what to run. */
static bool apply_run_option(struct cairnsql *shell, struct options *options, int option, char *arg)
{
    switch (option) {
    case 'c':
    case 'f':
        add_action(options, (char)option, arg);
        return true;
    case 'h':
        flag_store(shell->progname, "--host", &options->host, arg);
        return true;
    case 'p':
        flag_store(shell->progname, "--port", &options->port, arg);
        return true;
    case 'U':
        flag_store(shell->progname, "--username", &options->user, arg);
        return true;
    case 'd':
        flag_store(shell->progname, "--dbname", &options->dbname, arg);
        return true;
    case 'l':
        options->list = true;
        return true;
    case 'o':
        open_output(shell, arg);
        return true;
    case '1':
        options->single_transaction = true;
        return true;
    case 'n':
        options->no_history = true;
        return true;
    case 'w':
        shell->never_asks = true;
        return true;
    case 'X':
        return true;
    case 'V':
        printf("cairnsql (Cairn) %s, commit %s\n", CAIRN_VERSION, version_commit());
        exit(EXIT_DONE);
    default:
        return false;
    }
}

static void refuse_option(const struct cairnsql *shell, int option, const char *argument)
{
    if (option == OPTION_HELP || strcmp(argument, "-?") == 0) {
        print_help(shell->progname);
        exit(EXIT_DONE);
    }
    fprintf(stderr, "%s: hint: Try \"%s --help\" for more information.\n", shell->progname,
            shell->progname);
    exit(EXIT_OWN_FAILURE);
}

static void read_options(struct cairnsql *shell, struct options *options, int argc, char **argv)
{
    static const struct option longs[] = {{"command", 1, NULL, 'c'},
                                          {"file", 1, NULL, 'f'},
                                          {"host", 1, NULL, 'h'},
                                          {"port", 1, NULL, 'p'},
                                          {"username", 1, NULL, 'U'},
                                          {"dbname", 1, NULL, 'd'},
                                          {"list", 0, NULL, 'l'},
                                          {"set", 1, NULL, 'v'},
                                          {"variable", 1, NULL, 'v'},
                                          {"quiet", 0, NULL, 'q'},
                                          {"echo-all", 0, NULL, 'a'},
                                          {"echo-queries", 0, NULL, 'e'},
                                          {"echo-hidden", 0, NULL, 'E'},
                                          {"no-align", 0, NULL, 'A'},
                                          {"tuples-only", 0, NULL, 't'},
                                          {"expanded", 0, NULL, 'x'},
                                          {"csv", 0, NULL, 'C'},
                                          {"html", 0, NULL, 'H'},
                                          {"table-attr", 1, NULL, 'T'},
                                          {"echo-errors", 0, NULL, 'b'},
                                          {"field-separator", 1, NULL, 'F'},
                                          {"field-separator-zero", 0, NULL, 'z'},
                                          {"record-separator", 1, NULL, 'R'},
                                          {"record-separator-zero", 0, NULL, '0'},
                                          {"pset", 1, NULL, 'P'},
                                          {"output", 1, NULL, 'o'},
                                          {"single-transaction", 0, NULL, '1'},
                                          {"no-readline", 0, NULL, 'n'},
                                          {"no-psqlrc", 0, NULL, 'X'},
                                          {"no-password", 0, NULL, 'w'},
                                          {"version", 0, NULL, 'V'},
                                          {"help", 2, NULL, OPTION_HELP},
                                          {NULL, 0, NULL, 0}};
    int option;
    while ((option = getopt_long(argc, argv, "c:f:h:p:U:d:lv:qaebEAtxHT:F:zR:0P:o:1nXwV?", longs,
                                 NULL)) != -1) {
        if (apply_output_option(shell, option, optarg))
            continue;
        if (!apply_run_option(shell, options, option, optarg))
            refuse_option(shell, option, argv[optind - 1]);
    }
    for (; optind < argc; optind++) {
        if (!options->dbname)
            options->dbname = argv[optind];
        else if (!options->user)
            options->user = argv[optind];
        else
            fprintf(stderr, "%s: warning: extra command-line argument \"%s\" ignored\n",
                    shell->progname, argv[optind]);
    }
}

static void check_combination(struct cairnsql *shell, struct options *options)
{
    if (options->list && options->action_count)
        flag_warn_unused(shell->progname, options->actions[0].kind == 'c' ? "--command" : "--file",
                         "with --list");
    if (options->list || !options->single_transaction || options->action_count)
        return;
    if (isatty(STDIN_FILENO) && isatty(STDOUT_FILENO))
        flag_warn_unused(shell->progname, "--single-transaction", "in an interactive session");
    else
        add_action(options, 'f', "-");
}

/* ---- connection ---- */

static bool connect_first(struct cairnsql *shell, const struct options *options)
{
    const char *keywords[] = {
        "host", "port", "user", "dbname", "fallback_application_name", "client_encoding", NULL};
    const char *values[] = {options->host, options->port,
                            options->user, options->dbname,
                            "cairnsql",    getenv("PGCLIENTENCODING") ? NULL : "auto",
                            NULL};
    if (options->list && !options->dbname)
        values[3] = "postgres";
    return cairnsql_connect(shell, keywords, values);
}

/* ---- running ---- */

static enum cairnsql_exit run_action(struct cairnsql *shell, const struct action *action)
{
    if (action->kind == 'f')
        return cairnsql_run_file(shell, action->text);
    if (action->text[0] == '\\') {
        size_t at = 0;
        return cairnsql_meta(shell, action->text + 1, &at) == META_ERROR ? EXIT_OWN_FAILURE
                                                                         : EXIT_DONE;
    }
    const char *echo = cairnsql_var_get(&shell->vars, "ECHO");
    if (echo && strcmp(echo, "all") == 0)
        puts(action->text);
    return cairnsql_send(shell, action->text) ? EXIT_DONE : EXIT_OWN_FAILURE;
}

static enum cairnsql_exit run_actions(struct cairnsql *shell, const struct options *options)
{
    enum cairnsql_exit result = EXIT_DONE;
    if (options->single_transaction && !cairnsql_block_run(shell, "BEGIN"))
        return EXIT_OWN_FAILURE;
    for (int i = 0; i < options->action_count && !shell->quit; i++) {
        result = run_action(shell, &options->actions[i]);
        if (result != EXIT_DONE && cairnsql_var_bool(&shell->vars, "ON_ERROR_STOP"))
            break;
    }
    if (PQstatus(shell->conn) != CONNECTION_OK)
        return EXIT_NO_CONNECTION;
    if (options->single_transaction &&
        !cairnsql_block_run(shell, result == EXIT_DONE ? "COMMIT" : "ROLLBACK"))
        result = EXIT_OWN_FAILURE;
    return result;
}

static enum cairnsql_exit run_input(struct cairnsql *shell, const struct options *options)
{
    struct cairnsql_source source = {.file = stdin,
                                     .interactive = isatty(0) && isatty(1) && !options->no_history};
    if (!source.interactive)
        return cairnsql_loop(shell, &source);
    char history[1024] = "";
    const char *home = getenv("HOME");
    if (home)
        snprintf(history, sizeof history, "%s/.cairnsql_history", home);
    rl_readline_name = "cairnsql";
    rl_bind_key('\t', rl_insert); /* pasted text keeps its tabs */
    using_history();
    stifle_history(2000);
    if (*history)
        (void)read_history(history);
    if (!cairnsql_var_bool(&shell->vars, "QUIET")) {
        const char *version = PQparameterStatus(shell->conn, "server_version");
        printf("cairnsql (server %s)\nType \"help\" for help.\n\n", version ? version : "unknown");
    }
    enum cairnsql_exit result = cairnsql_loop(shell, &source);
    if (*history)
        cairnsql_history_save(history);
    return result;
}

int main(int argc, char **argv)
{
    struct cairnsql shell = {.print = {.border = 1}, .out = stdout};
    struct options options = {0};
    const char *slash = strrchr(argv[0], '/');
    setlocale(LC_CTYPE, "");
    if (MB_CUR_MAX == 1)
        setlocale(LC_CTYPE, "C.UTF-8"); /* widths of UTF-8 even where no locale is set */
    shell.progname = slash ? slash + 1 : argv[0];
    cairnsql_vars_init(&shell.vars);
    read_options(&shell, &options, argc, argv);
    check_combination(&shell, &options);
    if (!connect_first(&shell, &options)) {
        free(options.actions);
        return EXIT_NO_CONNECTION;
    }
    cairnsql_catch_interrupts();
    enum cairnsql_exit result;
    bool known;
    if (options.list)
        result = cairnsql_describe(&shell, "l", NULL, &known) ? EXIT_DONE : EXIT_OWN_FAILURE;
    else if (options.action_count)
        result = run_actions(&shell, &options);
    else
        result = run_input(&shell, &options);
    if (shell.out != stdout)
        (void)cairnsql_close(&shell, shell.out_path, shell.out);
    cairnsql_cancel_with(NULL);
    PQfinish(shell.conn);
    free(options.actions);
    cairnsql_names_done(&shell.names);
    buf_done(&shell.entry);
    buf_done(&shell.query);
    buf_done(&shell.previous);
    cairnsql_vars_done(&shell.vars);
    return (int)result;
}

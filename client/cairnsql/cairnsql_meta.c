#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/config/setting.h"
#include "client/cairnsql/cairnsql_args.h"
#include "client/cairnsql/cairnsql_help.h"
#include "client/cairnsql/cairnsql_token.h"

static bool quiet(const struct cairnsql *shell)
{
    return cairnsql_var_bool(&shell->vars, "QUIET");
}

/* ---- settings ---- */

static enum cairnsql_meta meta_timing(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *arg = cairnsql_take_arg(args);
    if (!arg)
        shell->timing = !shell->timing;
    else if (!setting_read_bool(arg, &shell->timing))
        (void)cairnsql_refuse_value(shell, "\\timing", arg, NULL);
    free(arg);
    if (!quiet(shell))
        puts(shell->timing ? "Timing is on." : "Timing is off.");
    return META_OK;
}

/* Commands that are short for a \pset. */
static enum cairnsql_meta set_option(struct cairnsql *shell, const char *name, char *take_value)
{
    bool good = cairnsql_pset(shell, name, take_value);
    free(take_value);
    return good ? META_OK : META_ERROR;
}

static enum cairnsql_meta meta_tuples(struct cairnsql *shell, struct cairnsql_args *args)
{
    return set_option(shell, "tuples_only", cairnsql_take_name(args));
}

static enum cairnsql_meta meta_expanded(struct cairnsql *shell, struct cairnsql_args *args)
{
    return set_option(shell, "expanded", cairnsql_take_name(args));
}

static enum cairnsql_meta meta_separator(struct cairnsql *shell, struct cairnsql_args *args)
{
    return set_option(shell, "fieldsep", cairnsql_take_arg(args));
}

static enum cairnsql_meta meta_title(struct cairnsql *shell, struct cairnsql_args *args)
{
    return set_option(shell, "title", cairnsql_take_arg(args));
}

static enum cairnsql_meta meta_attributes(struct cairnsql *shell, struct cairnsql_args *args)
{
    return set_option(shell, "tableattr", cairnsql_take_arg(args));
}

static enum cairnsql_meta meta_align(struct cairnsql *shell, struct cairnsql_args *args)
{
    bool aligned = shell->print.format == FORMAT_ALIGNED;
    return cairnsql_pset(shell, "format", aligned ? "unaligned" : "aligned") ? META_OK : META_ERROR;
}

static enum cairnsql_meta meta_html(struct cairnsql *shell, struct cairnsql_args *args)
{
    bool html = shell->print.format == FORMAT_HTML;
    return cairnsql_pset(shell, "format", html ? "aligned" : "html") ? META_OK : META_ERROR;
}

static enum cairnsql_meta meta_set(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *name = cairnsql_take_arg(args);
    if (!name) {
        for (size_t i = 0; i < shell->vars.count; i++)
            printf("%s = '%s'\n", shell->vars.items[i].name, shell->vars.items[i].value);
        return META_OK;
    }
    struct buf value;
    char *part;
    buf_init(&value);
    while ((part = cairnsql_take_arg(args)) != NULL) {
        buf_put_text(&value, part);
        free(part);
    }
    bool good = cairnsql_set(shell, name, buf_text(&value));
    buf_done(&value);
    free(name);
    return good ? META_OK : META_ERROR;
}

static enum cairnsql_meta meta_unset(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *name = cairnsql_take_arg(args);
    if (!name) {
        cairnsql_error(shell, "\\unset: missing required argument");
        return META_ERROR;
    }
    bool good = cairnsql_set(shell, name, NULL);
    free(name);
    return good ? META_OK : META_ERROR;
}

/* ---- input and output ---- */

static enum cairnsql_meta echo_to(struct cairnsql_args *args, FILE *out)
{
    bool newline = true;
    bool first = true;
    char *part;
    while ((part = cairnsql_take_arg(args)) != NULL) {
        if (first && newline && strcmp(part, "-n") == 0) {
            newline = false;
        } else {
            fprintf(out, "%s%s", first ? "" : " ", part);
            first = false;
        }
        free(part);
    }
    if (newline)
        fputc('\n', out);
    fflush(out);
    return META_OK;
}

static enum cairnsql_meta meta_echo(struct cairnsql *shell, struct cairnsql_args *args)
{
    (void)shell;
    return echo_to(args, stdout);
}

static enum cairnsql_meta meta_qecho(struct cairnsql *shell, struct cairnsql_args *args)
{
    return echo_to(args, shell->out);
}

static enum cairnsql_meta meta_warn(struct cairnsql *shell, struct cairnsql_args *args)
{
    (void)shell;
    fflush(stdout);
    return echo_to(args, stderr);
}

static enum cairnsql_meta meta_print(struct cairnsql *shell, struct cairnsql_args *args)
{
    (void)args;
    const struct buf *text = shell->query.len ? &shell->query : &shell->previous;
    if (text->len)
        printf("%.*s\n", (int)text->len, (const char *)text->data);
    else if (!quiet(shell))
        puts("Query buffer is empty.");
    return META_OK;
}

static enum cairnsql_meta meta_reset(struct cairnsql *shell, struct cairnsql_args *args)
{
    (void)args;
    buf_reset(&shell->query);
    cairnsql_split_reset(&shell->split);
    if (!quiet(shell))
        puts("Query buffer reset (cleared).");
    return META_OK;
}

static enum cairnsql_meta meta_shell(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *command = cairnsql_take_rest(args);
    fflush(stdout);
    int rc = *command ? system(command) : system(getenv("SHELL") ? getenv("SHELL") : "/bin/sh");
    free(command);
    if (rc == -1 || rc == 127 << 8) {
        cairnsql_error(shell, "\\!: failed");
        return META_ERROR;
    }
    return META_OK;
}

static enum cairnsql_meta meta_directory(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *path = cairnsql_unquoted(cairnsql_take_name(args));
    const char *target = path ? path : getenv("HOME");
    enum cairnsql_meta result = META_OK;
    if (!target || chdir(target) != 0) {
        cairnsql_error(shell, "\\cd: could not change directory to \"%s\": %s",
                       target ? target : "", strerror(errno));
        result = META_ERROR;
    }
    free(path);
    return result;
}

/* ---- editing ---- */

/* The file's text into the statement being collected, without the line ends at its end. */
static bool read_back(struct cairnsql *shell, const char *path)
{
    FILE *file = fopen(path, "r");
    char block[4096];
    size_t n;
    if (!file)
        return false;
    buf_reset(&shell->query);
    while ((n = fread(block, 1, sizeof block, file)) > 0)
        buf_put(&shell->query, block, n);
    while (shell->query.len && shell->query.data[shell->query.len - 1] == '\n')
        shell->query.len--;
    fclose(file);
    return true;
}

/* \e: the statement being typed, or the last one, in an editor. */
static enum cairnsql_meta meta_edit(struct cairnsql *shell, struct cairnsql_args *args)
{
    (void)args;
    char path[] = "/tmp/cairnsql.XXXXXX.sql", command[512];
    const char *editor = getenv("PSQL_EDITOR");
    editor = editor ? editor : getenv("EDITOR");
    editor = editor ? editor : getenv("VISUAL");
    const struct buf *text = shell->query.len ? &shell->query : &shell->previous;
    int fd = mkstemps(path, 4);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (!file) {
        cairnsql_error(shell, "could not open temporary file \"%s\": %s", path, strerror(errno));
        return META_ERROR;
    }
    fwrite(text->data, 1, text->len, file);
    fputc('\n', file);
    fclose(file);
    snprintf(command, sizeof command, "%s '%s'", editor ? editor : "vi", path);
    fflush(stdout);
    bool good = system(command) == 0 && read_back(shell, path);
    if (!good)
        cairnsql_error(shell, "could not edit with \"%s\"", editor ? editor : "vi");
    unlink(path);
    return good ? META_EDITED : META_ERROR;
}

/* \ef and \ev leave the edited definition in the query buffer. */
static enum cairnsql_meta meta_edit_definition(struct cairnsql *shell, struct cairnsql_args *args)
{
    bool is_view = args->line[1] == 'v';
    struct buf text = {0};
    if (!shell->source)
        cairnsql_error(shell, "no query buffer");
    if (!shell->source || !cairnsql_definition_read(shell, args, is_view, &text))
        return META_ERROR;
    if (!text.len)
        buf_put_text(&text, is_view ? "CREATE VIEW name AS\n SELECT\n"
                                    : "CREATE FUNCTION name()\n RETURNS void\n LANGUAGE plpgsql\n"
                                      "AS $function$\nBEGIN\nEND\n$function$\n");
    text.len -= text.data[text.len - 1] == '\n';
    buf_reset(&shell->query);
    cairnsql_split_reset(&shell->split);
    buf_put(&shell->query, text.data, text.len);
    enum cairnsql_meta result = meta_edit(shell, args);
    if (result == META_EDITED && strcmp(buf_text(&shell->query), buf_text(&text)) == 0) {
        puts("No changes");
        result = META_OK;
    }
    if (result != META_EDITED)
        buf_reset(&shell->query);
    buf_done(&text);
    return result;
}

/* ---- connection ---- */

static enum cairnsql_meta meta_connect(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *words[4];
    for (int i = 0; i < 4; i++) {
        words[i] = cairnsql_unquoted(cairnsql_take_name(args));
        if (words[i] && strcmp(words[i], "-") == 0) {
            free(words[i]);
            words[i] = NULL;
        }
    }
    PGconn *old = shell->conn;
    bool address = words[0] && (strchr(words[0], '=') || strstr(words[0], "://"));
    const char *keywords[] = {"dbname",  "user",        "host",     "port",
                              "sslmode", "sslrootcert", "sslcert",  "sslkey",
                              "sslcrl",  "channel_binding", "password", "fallback_application_name",
                              NULL};
    const char *values[] = {words[0], words[1], words[2], words[3], [11] = "cairnsql", NULL};
    /* All else stays, TLS above all; the password only for the same role at the same server. */
    PQconninfoOption *before = address ? NULL : PQconninfo(old);
    int n_kept = words[1] || words[2] || words[3] ? 10 : 11;
    for (int i = 0; i < n_kept; i++)
        for (const PQconninfoOption *o = before; o && o->keyword && !values[i]; o++)
            if (strcmp(o->keyword, keywords[i]) == 0)
                values[i] = i == 2 ? PQhost(old) : i == 3 ? PQport(old) : o->val;
    struct cairnsql_source *source = shell->source;
    bool good = cairnsql_connect(shell, keywords, values);
    PQconninfoFree(before);
    if (good && !quiet(shell))
        printf("You are now connected to database \"%s\" as user \"%s\".\n", PQdb(shell->conn),
               PQuser(shell->conn));
    else if (!good && source && source->interactive)
        fprintf(stderr, "Previous connection kept\n");
    for (int i = 0; i < 4; i++)
        free(words[i]);
    return good ? META_OK : META_ERROR;
}

static enum cairnsql_meta meta_conninfo(struct cairnsql *shell, struct cairnsql_args *args)
{
    (void)args;
    const char *host = PQhost(shell->conn);
    const char *address = PQhostaddr(shell->conn);
    printf("You are connected to database \"%s\" as user \"%s\" ", PQdb(shell->conn),
           PQuser(shell->conn));
    if (host[0] == '/')
        printf("via socket in \"%s\" at port \"%s\".\n", host, PQport(shell->conn));
    else if (address && *address && strcmp(host, address) != 0)
        printf("on host \"%s\" (address \"%s\") at port \"%s\".\n", host, address,
               PQport(shell->conn));
    else
        printf("on host \"%s\" at port \"%s\".\n", host, PQport(shell->conn));
    return META_OK;
}

static enum cairnsql_meta meta_encoding(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *name = cairnsql_take_arg(args);
    enum cairnsql_meta result = META_OK;
    if (!name)
        puts(pg_encoding_to_char(PQclientEncoding(shell->conn)));
    else if (PQsetClientEncoding(shell->conn, name) != 0) {
        cairnsql_error(shell, "%s: invalid encoding name or conversion procedure not found", name);
        result = META_ERROR;
    }
    free(name);
    return result;
}

/* ---- sending ---- */

/* \g and \gx may name a file or a |command for the result. */
static enum cairnsql_meta meta_go(struct cairnsql *shell, struct cairnsql_args *args)
{
    while (args->line[args->at] == ' ' || args->line[args->at] == '\t')
        args->at++;
    bool program = args->line[args->at] == '|';
    free(shell->go_path);
    shell->go_path = program ? cairnsql_take_rest(args)
                             : cairnsql_expand_home(cairnsql_unquoted(cairnsql_take_arg(args)));
    return META_SEND;
}

static enum cairnsql_meta meta_go_execute(struct cairnsql *shell, struct cairnsql_args *args)
{
    shell->run_cells = true;
    return META_SEND;
}

static enum cairnsql_meta meta_go_describe(struct cairnsql *shell, struct cairnsql_args *args)
{
    shell->only_describe = true;
    return META_SEND;
}

/* Explains the rest of the line, or else the query buffer, or else the previous query. */
static enum cairnsql_meta meta_plan(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *line = cairnsql_take_rest(args);
    const char *rest = line;
    struct cairnsql_token first = cairnsql_token_next(&rest);
    bool is_analyzed = cairnsql_token_is(&first, "analyze");
    rest = is_analyzed ? rest : line;
    rest += strspn(rest, " \t\r;");
    if (*rest || shell->query.len) {
        buf_reset(&shell->previous);
        buf_put_text(&shell->previous, *rest ? rest : buf_text(&shell->query));
        buf_reset(&shell->query);
        cairnsql_split_reset(&shell->split);
    }
    free(line);
    if (!shell->previous.len) {
        cairnsql_error(shell, "\\plan: there is no query to explain");
        return META_ERROR;
    }
    struct buf sql = {0};
    buf_printf(&sql, "EXPLAIN (%s) %s", is_analyzed ? "ANALYZE" : "COSTS",
               buf_text(&shell->previous));
    shell->is_plan = true;
    bool good = cairnsql_send(shell, buf_text(&sql));
    buf_done(&sql);
    return good ? META_OK : META_ERROR;
}

/* ---- what a dump puts around itself ---- */

static enum cairnsql_meta meta_restrict(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *key = cairnsql_take_arg(args);
    if (!key || !*key) {
        cairnsql_error(shell, "\\restrict: missing required argument");
        free(key);
        return META_ERROR;
    }
    free(shell->restrict_key);
    shell->restrict_key = key;
    return META_OK;
}

static enum cairnsql_meta meta_unrestrict(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *key = cairnsql_take_arg(args);
    const char *fault = !key || !*key                      ? "missing required argument"
                        : !shell->restrict_key             ? "not currently in restricted mode"
                        : strcmp(key, shell->restrict_key) ? "wrong key"
                                                           : NULL;
    free(key);
    if (fault) {
        cairnsql_error(shell, "\\unrestrict: %s", fault);
        return META_ERROR;
    }
    free(shell->restrict_key);
    shell->restrict_key = NULL;
    return META_OK;
}

static enum cairnsql_meta meta_go_expanded(struct cairnsql *shell, struct cairnsql_args *args)
{
    shell->expanded_once = true;
    return meta_go(shell, args);
}

static enum cairnsql_meta meta_watch(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *seconds = cairnsql_take_name(args);
    shell->watch_s = seconds ? atof(seconds) : 2;
    shell->watch_s = shell->watch_s > 0 ? shell->watch_s : 1;
    free(seconds);
    return META_WATCH;
}

static enum cairnsql_meta meta_go_set(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *prefix = cairnsql_take_arg(args);
    free(shell->set_prefix);
    shell->set_prefix = prefix ? prefix : strdup("");
    return META_SEND;
}

/* ---- the table ---- */

static enum cairnsql_meta meta_quit(struct cairnsql *shell, struct cairnsql_args *args)
{
    (void)shell;
    (void)args;
    return META_QUIT;
}

static enum cairnsql_meta meta_help(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *subject = cairnsql_take_rest(args);
    struct buf text = {0};
    if (*args->line == '?')
        cairnsql_help_commands(&text);
    else
        cairnsql_help_sql(subject, &text);
    cairnsql_show_text(shell, stdout, buf_text(&text));
    buf_done(&text);
    free(subject);
    return META_OK;
}

static const struct {
    const char *name;
    enum cairnsql_meta (*run)(struct cairnsql *shell, struct cairnsql_args *args);
} commands[] = {{"q", meta_quit},
                {"quit", meta_quit},
                {"?", meta_help},
                {"h", meta_help},
                {"help", meta_help},
                {"plan", meta_plan},
                {"ef", meta_edit_definition},
                {"ev", meta_edit_definition},
                {"sf", cairnsql_meta_show_definition},
                {"sf+", cairnsql_meta_show_definition},
                {"sv", cairnsql_meta_show_definition},
                {"sv+", cairnsql_meta_show_definition},
                {"timing", meta_timing},
                {"x", meta_expanded},
                {"t", meta_tuples},
                {"a", meta_align},
                {"pset", cairnsql_meta_pset},
                {"set", meta_set},
                {"unset", meta_unset},
                {"echo", meta_echo},
                {"qecho", meta_qecho},
                {"warn", meta_warn},
                {"H", meta_html},
                {"html", meta_html},
                {"f", meta_separator},
                {"C", meta_title},
                {"T", meta_attributes},
                {"if", cairnsql_meta_if},
                {"elif", cairnsql_meta_elif},
                {"else", cairnsql_meta_else},
                {"endif", cairnsql_meta_endif},
                {"restrict", meta_restrict},
                {"unrestrict", meta_unrestrict},
                {"i", cairnsql_meta_include},
                {"include", cairnsql_meta_include},
                {"ir", cairnsql_meta_include_here},
                {"include_relative", cairnsql_meta_include_here},
                {"o", cairnsql_meta_output},
                {"out", cairnsql_meta_output},
                {"p", meta_print},
                {"print", meta_print},
                {"e", meta_edit},
                {"edit", meta_edit},
                {"r", meta_reset},
                {"reset", meta_reset},
                {"!", meta_shell},
                {"cd", meta_directory},
                {"c", meta_connect},
                {"connect", meta_connect},
                {"conninfo", meta_conninfo},
                {"password", cairnsql_meta_password},
                {"encoding", meta_encoding},
                {"g", meta_go},
                {"gx", meta_go_expanded},
                {"gset", meta_go_set},
                {"watch", meta_watch},
                {"gexec", meta_go_execute},
                {"gdesc", meta_go_describe},
                {"copy", cairnsql_meta_copy}};

static enum cairnsql_meta describe(struct cairnsql *shell, const char *name,
                                   struct cairnsql_args *args, bool *known)
{
    char *pattern = cairnsql_take_name(args);
    bool good = cairnsql_describe(shell, name, pattern, known);
    if (!*known)
        good = cairnsql_list(shell, name, pattern, known);
    free(pattern);
    return good ? META_OK : META_ERROR;
}

/* In a branch that is not taken, and in a dump's restricted part, few commands mean anything. */
static bool is_passed_over(struct cairnsql *shell, const char *name, struct cairnsql_args *args,
                           enum cairnsql_meta *result)
{
    static const char *const branching[] = {"if", "elif", "else", "endif"};
    bool passed = !cairnsql_branch_active(shell);
    *result = META_OK;
    if (shell->restrict_key && strcmp(name, "unrestrict")) {
        cairnsql_error(shell, "backslash commands are restricted; only \\unrestrict is allowed");
        *result = META_ERROR;
        free(cairnsql_take_rest(args));
        return true;
    }
    for (int i = 0; i < 4 && passed; i++)
        passed = strcmp(name, branching[i]) != 0;
    if (!passed)
        return false;
    if (shell->source->interactive)
        cairnsql_error(
            shell, "\\%s command ignored; use \\endif or Ctrl-C to exit current \\if block", name);
    while (args->line[args->at] && args->line[args->at] != '\\')
        args->at++;
    return true;
}

enum cairnsql_meta cairnsql_meta(struct cairnsql *shell, const char *line, size_t *at)
{
    char name[64];
    size_t n = 0;
    if (*line == '!' || *line == '?')
        name[n++] = *line;
    else
        while (line[n] && !isspace((unsigned char)line[n]) && line[n] != '\\' &&
               n + 1 < sizeof name) {
            name[n] = line[n];
            n++;
        }
    name[n] = 0;
    struct cairnsql_args args = {shell, line, n};
    enum cairnsql_meta result = META_ERROR;
    if (is_passed_over(shell, name, &args, &result)) {
        *at += args.at;
        return result;
    }
    bool known = false;
    for (size_t i = 0; i < sizeof commands / sizeof commands[0] && !known; i++)
        if (strcmp(commands[i].name, name) == 0) {
            known = true;
            result = commands[i].run(shell, &args);
        }
    if (!known && (name[0] == 'd' || name[0] == 'l' || name[0] == 'z'))
        result = describe(shell, name, &args, &known);
    if (!known) {
        cairnsql_error(shell, "invalid command \\%s", name);
        if (shell->source && shell->source->interactive)
            fprintf(stderr, "Try \\? for help.\n");
        result = META_ERROR;
        free(cairnsql_take_rest(&args));
    }
    /* what is left of the command's line is not SQL */
    char *extra;
    while ((extra = cairnsql_take_arg(&args)) != NULL) {
        if (known && result != META_ERROR && shell->conn)
            cairnsql_warn(shell, "\\%s: extra argument \"%s\" ignored", name, extra);
        free(extra);
    }
    if (strncmp(args.line + args.at, "\\\\", 2) == 0)
        args.at += 2;
    *at += args.at;
    return result;
}

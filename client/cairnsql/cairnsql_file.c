/* cairnsql_file.c: files and programs of this machine: \i, \ir, \o, \copy. */
#include <ctype.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include "client/cairnsql/cairnsql_args.h"

FILE *cairnsql_open(struct cairnsql *shell, const char *path, const char *mode)
{
    struct stat st;
    fflush(NULL); /* a program writes to the same places */
    bool is_program = *path == '|';
    FILE *file = is_program ? popen(path + 1, mode) : fopen(path, mode);
    if (!file) {
        cairnsql_error(shell, "%s: %s", path, strerror(errno));
        return NULL;
    }
    if (!is_program && fstat(fileno(file), &st) == 0 && S_ISDIR(st.st_mode)) {
        cairnsql_error(shell, "%s: is a directory", path);
        fclose(file);
        return NULL;
    }
    return file;
}

bool cairnsql_close(struct cairnsql *shell, const char *path, FILE *file)
{
    if (*path != '|') {
        if (fclose(file) == 0)
            return true;
        cairnsql_error(shell, "%s: %s", path, strerror(errno));
        return false;
    }
    int status = pclose(file);
    if (status == 0)
        return true;
    if (status > 0 && WIFSIGNALED(status))
        cairnsql_error(shell, "%s: child process was terminated by signal %d", path + 1,
                       WTERMSIG(status));
    else
        cairnsql_error(shell, "%s: child process exited with exit code %d", path + 1,
                       status > 0 ? WEXITSTATUS(status) : status);
    return false;
}

/* ---- \i ---- */

static enum cairnsql_meta include(struct cairnsql *shell, struct cairnsql_args *args, bool here)
{
    char *path = cairnsql_expand_home(cairnsql_unquoted(cairnsql_take_name(args)));
    if (!path) {
        cairnsql_error(shell, "\\%s: missing required argument", here ? "ir" : "i");
        return META_ERROR;
    }
    const char *script = shell->source ? shell->source->name : NULL;
    const char *slash = here && script && *path != '/' ? strrchr(script, '/') : NULL;
    struct buf whole;
    buf_init(&whole);
    if (slash)
        buf_put(&whole, script, (size_t)(slash - script) + 1);
    buf_put_text(&whole, path);
    enum cairnsql_exit result = cairnsql_run_file(shell, buf_text(&whole));
    buf_done(&whole);
    free(path);
    return result == EXIT_DONE ? META_OK : META_ERROR;
}

enum cairnsql_meta cairnsql_meta_include(struct cairnsql *shell, struct cairnsql_args *args)
{
    return include(shell, args, false);
}

enum cairnsql_meta cairnsql_meta_include_here(struct cairnsql *shell, struct cairnsql_args *args)
{
    return include(shell, args, true);
}

/* ---- \o ---- */

enum cairnsql_meta cairnsql_meta_output(struct cairnsql *shell, struct cairnsql_args *args)
{
    while (isspace((unsigned char)args->line[args->at]))
        args->at++;
    bool is_program = args->line[args->at] == '|';
    char *path = is_program ? cairnsql_take_rest(args)
                            : cairnsql_expand_home(cairnsql_unquoted(cairnsql_take_name(args)));
    FILE *file = path ? cairnsql_open(shell, path, "w") : stdout;
    if (!file) {
        free(path);
        return META_ERROR;
    }
    if (shell->out != stdout)
        (void)cairnsql_close(shell, shell->out_path ? shell->out_path : "", shell->out);
    free(shell->out_path);
    shell->out_path = path;
    shell->out = file;
    return META_OK;
}

/* ---- \copy ---- */

/* FROM or TO of a \copy, outside quotes and brackets; where it stands, or NULL. */
static const char *find_direction(const char *text, bool *from)
{
    int depth = 0;
    for (const char *c = text; *c; c++) {
        if (*c == '\'' || *c == '"') {
            const char *end = strchr(c + 1, *c);
            if (!end)
                return NULL;
            c = end;
        } else if (*c == '(') {
            depth++;
        } else if (*c == ')') {
            depth--;
        } else if (depth == 0 && c > text && (isspace((unsigned char)c[-1]) || c[-1] == ')')) {
            *from =
                strncasecmp(c, "from", 4) == 0 && (isspace((unsigned char)c[4]) || c[4] == '\'');
            if (*from ||
                (strncasecmp(c, "to", 2) == 0 && (isspace((unsigned char)c[2]) || c[2] == '\'')))
                return c;
        }
    }
    return NULL;
}

/* The next word of a \copy, up to a space or semicolon, or its 'text' with '' for a quote; *text is
 * moved behind it. */
static char *take_word(const char **text)
{
    struct buf out;
    const char *c = *text;
    while (isspace((unsigned char)*c))
        c++;
    if (!*c)
        return NULL;
    buf_init(&out);
    bool quoted = *c == '\'';
    for (c += quoted; *c && (quoted || !isspace((unsigned char)*c)); c++) {
        if ((quoted && *c == '\'' && *++c != '\'') || (!quoted && *c == ';' && out.len))
            break;
        buf_put(&out, c, 1);
    }
    *text = c;
    char *word = strdup(buf_text(&out));
    buf_done(&out);
    return word;
}

/* What is behind FROM or TO: a path, |command, or a word for the script and the shell itself. */
static char *take_target(const char **text)
{
    while (isspace((unsigned char)**text))
        (*text)++;
    bool quoted = **text == '\'';
    char *word = take_word(text);
    if (!word || quoted || strcasecmp(word, "program"))
        return quoted || !word || *word != '~' ? word : cairnsql_expand_home(word);
    free(word);
    char *command = take_word(text);
    struct buf out;
    if (!command)
        return NULL;
    buf_init(&out);
    buf_put_text(&out, "|");
    buf_put_text(&out, command);
    free(command);
    command = strdup(buf_text(&out));
    buf_done(&out);
    return command;
}

static bool copy_with(struct cairnsql *shell, const char *sql, const char *target, bool from)
{
    if (strcasecmp(target, "stdin") == 0 || strcasecmp(target, "stdout") == 0)
        return cairnsql_copy(shell, sql, NULL);
    if (strcasecmp(target, "pstdin") == 0 || strcasecmp(target, "pstdout") == 0)
        return cairnsql_copy(shell, sql, from ? stdin : stdout);
    FILE *file = cairnsql_open(shell, target, from ? "r" : "w");
    if (!file)
        return false;
    bool good = cairnsql_copy(shell, sql, file);
    return cairnsql_close(shell, target, file) && good;
}

enum cairnsql_meta cairnsql_meta_copy(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *text = cairnsql_take_rest(args);
    bool from = false, good = false;
    const char *direction = find_direction(text, &from);
    const char *rest = direction ? direction + (from ? 4 : 2) : "";
    char *target = take_target(&rest);
    if (!target) {
        cairnsql_error(shell,
                       *text ? "\\copy: parse error at end of line" : "\\copy: arguments required");
    } else {
        struct buf sql;
        buf_init(&sql);
        buf_printf(&sql, "COPY %.*s %s %s", (int)(direction - text), text,
                   from ? "FROM STDIN" : "TO STDOUT", rest);
        good = copy_with(shell, buf_text(&sql), target, from);
        buf_done(&sql);
    }
    free(target);
    free(text);
    return good ? META_OK : META_ERROR;
}

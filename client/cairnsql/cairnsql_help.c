/* cairnsql_help.c: the text of \? and the lookup of \h. */
#include "client/cairnsql/cairnsql_help.h"

#include <string.h>
#include <strings.h>

#include "client/cairnsql/cairnsql_token.h"

const struct cairnsql_command_help cairnsql_command_help[] = {
    {.text = "General"},
    {"\\q", "", "Quit."},
    {"\\?", "", "Show this help."},
    {"\\h", "[STATEMENT]", "Show the syntax of an SQL statement, or list the statements."},
    {"\\g", "[FILE]", "Run the query. Send its result to FILE or |COMMAND."},
    {"\\gx", "", "Run the query with expanded output."},
    {"\\gset", "[PREFIX]", "Run the query and store its result in variables."},
    {"\\gexec", "", "Run the query, then run each result value as SQL."},
    {"\\gdesc", "", "Show the result's column types without running the query."},
    {"\\plan", "[analyze] [SQL]", "Show the plan as a tree. With analyze, the query runs."},
    {"\\watch", "[SECONDS]", "Run the query repeatedly until Ctrl-C."},
    {"\\c", "[DB [USER [HOST [PORT]]]]", "Open a new connection.", "database"},
    {"\\conninfo", "", "Show the current connection."},
    {"\\password", "[ROLE]", "Change a password without showing or sending it."},
    {"\\encoding", "[NAME]", "Show or set the client encoding."},
    {.text = "Catalog (a pattern can contain * and ?, and + shows more detail)"},
    {"\\d", "[PATTERN]", "List the relations, or describe some.",
     "table view matview index sequence"},
    {"\\dt", "[PATTERN]", "List tables.", "table"},
    {"\\di", "[PATTERN]", "List indexes.", "index"},
    {"\\dv", "[PATTERN]", "List views.", "view"},
    {"\\dm", "[PATTERN]", "List materialized views.", "matview"},
    {"\\ds", "[PATTERN]", "List sequences.", "sequence"},
    {"\\dn", "[PATTERN]", "List schemas.", "schema"},
    {"\\du", "[PATTERN]", "List roles.", "role"},
    {"\\df", "[PATTERN]", "List functions.", "function"},
    {"\\dT", "[PATTERN]", "List types.", "type"},
    {"\\dD", "[PATTERN]", "List domains.", "type"},
    {"\\dx", "[PATTERN]", "List extensions.", "extension"},
    {"\\dp", "[PATTERN]", "List privileges and policies. \\z does the same.",
     "table view matview sequence"},
    {"\\ddp", "[PATTERN]", "List default privileges.", "schema"},
    {"\\dconfig", "[PATTERN]", "List settings.", "setting"},
    {"\\l", "[PATTERN]", "List databases.", "database"},
    {"\\sf", "FUNCTION", "Show a function's definition.", "function"},
    {"\\sv", "VIEW", "Show a view's definition.", "view"},
    {.text = "Query buffer"},
    {"\\p", "", "Show the query buffer."},
    {"\\r", "", "Clear the query buffer."},
    {"\\e", "", "Edit the query buffer, or the last query, in $EDITOR."},
    {"\\ef", "[FUNCTION]", "Edit a function's definition. Then run it with \\g.", "function"},
    {"\\ev", "[VIEW]", "Edit a view's definition. Then run it with \\g.", "view"},
    {.text = "Input and output"},
    {"\\i", "FILE", "Run the commands in a file."},
    {"\\ir", "FILE", "Like \\i, with a path relative to the current script."},
    {"\\o", "[FILE]", "Send query results to a file or |COMMAND."},
    {"\\if", "\\elif \\else \\endif", "Run commands conditionally."},
    {"\\copy", "...", "Run COPY with a file or program on the client machine."},
    {"\\echo", "TEXT", "Print to standard output."},
    {"\\qecho", "TEXT", "Print to the query output."},
    {"\\warn", "TEXT", "Print to standard error."},
    {"\\!", "[COMMAND]", "Run a shell command, or start a shell."},
    {"\\cd", "[DIR]", "Change the working directory."},
    {.text = "Display"},
    {"\\x", "[auto]", "Toggle expanded output."},
    {"\\t", "", "Toggle printing only rows."},
    {"\\a", "", "Toggle aligned output."},
    {"\\timing", "", "Toggle timing of commands."},
    {"\\pset", "[NAME [VALUE]]", "Set an output option, such as format, or list all."},
    {.text = "Variables (use one as :NAME, :'NAME' or :\"NAME\")"},
    {"\\set", "[NAME [VALUE]]", "Set a variable, or list all."},
    {"\\unset", "NAME", "Delete a variable."},
    {0}};

void cairnsql_help_commands(struct buf *out)
{
    for (const struct cairnsql_command_help *h = cairnsql_command_help; h->text; h++) {
        if (h->name)
            buf_printf(out, "  %s %-*s  ", h->name, 22 - (int)strlen(h->name), h->arguments);
        buf_printf(out, "%s\n", h->text);
    }
    buf_put_text(out, "Keys\n"
                      "  Tab, Shift-Tab           Complete a word, and move through the choices.\n"
                      "  Up, Down                 Move between lines, and through the history.\n"
                      "  Right                    Accept the gray suggestion from the history.\n"
                      "  Ctrl-R                   Search the history.\n"
                      "  Alt-Enter                Start a new line without running the statement.\n"
                      "  Ctrl-_                   Undo.\n");
}

static void list_topics(struct buf *out)
{
    int count = 0;
    while (cairnsql_topics[count].text)
        count++;
    buf_put_text(out, "Available help:\n");
    for (int row = 0, rows = (count + 2) / 3; row < rows; row++) {
        for (int i = row; i < count; i += rows)
            buf_printf(out, "  %-*s", i + rows < count ? 24 : 0, cairnsql_topics[i].name);
        buf_put_text(out, "\n");
    }
}

/* Appends the topics whose names start with the first `len` bytes of the subject. */
static bool put_topics(const char *subject, size_t len, bool is_exact, struct buf *out)
{
    size_t before = out->len;
    for (const struct cairnsql_topic *t = cairnsql_topics; t->name; t++) {
        if (strncasecmp(t->name, subject, len) != 0 || (is_exact && t->name[len]))
            continue;
        if (t->text)
            buf_printf(out, "Command:     %s\nDescription: %s\n", t->name, t->text);
        else
            buf_printf(out, "Cairn does not support %s.\n", t->name);
    }
    return out->len > before;
}

void cairnsql_help_sql(const char *subject, struct buf *out)
{
    struct buf words = {0};
    for (const char *at = subject; *at;) {
        struct cairnsql_token t = cairnsql_token_next(&at);
        if (t.kind == TOKEN_NAME && !cairnsql_token_is(&t, "or replace unique temp temporary"))
            buf_printf(&words, "%s%.*s", words.len ? " " : "", (int)t.len, t.text);
    }
    const char *name = buf_text(&words);
    bool is_found = *name && (put_topics(name, words.len, true, out) ||
                              put_topics(name, words.len, false, out));
    /* The subject may go on after the statement's name, as in "INSERT INTO". */
    for (size_t len = words.len; len && !is_found; len--)
        is_found = name[len] == ' ' && put_topics(name, len, true, out);
    if (!*name)
        list_topics(out);
    else if (!is_found)
        buf_printf(
            out,
            "No help available for \"%s\".\nTry \\h with no arguments to see available help.\n",
            subject);
    buf_done(&words);
}

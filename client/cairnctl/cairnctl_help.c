/* cairnctl_help.c: formats the help of the program, of a family and of a command. */
#include "client/cairnctl/cairnctl_help.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "client/cairnctl/cairnctl_arguments.h"

enum { OPTION_COLUMN = 30, COMMAND_COLUMN = 37, LINE_COLUMNS = 94 };

static const char connection_options[] = "--profile --login-password-file";
static const char closing[] =
    "\n"
    "On a secure cluster, the operating system user who runs a node needs no password on that\n"
    "node's machine. Others log in with a profile, or with PGUSER, PGPASSWORD and PGSSLROOTCERT.\n"
    "To add a node, start it with cairnd start --join.\n"
    "\n"
    "Exit status\n"
    "  0  Done. For status, the cluster is healthy.\n"
    "  1  No node gave its status. The message says why.\n"
    "  2  The arguments are invalid.\n"
    "  3  For status, the cluster is degraded: it serves all data, but something is missing.\n"
    "  4  The cluster is unavailable: a Raft group has no quorum, or most nodes cannot serve.\n"
    "  5  The command was refused, or a backup is corrupt.\n"
    "  6  The work is not finished yet.\n"
    "\n"
    "Terms\n"
    "  node     One cairnd process with its data directory.\n"
    "  tablet   A key range or a shard of a table or an index.\n"
    "  group    A set of tablets that Raft replicates on up to five nodes.\n"
    "  copy     A node's replica of a group.\n"
    "  leader   The replica that serves a group. Another takes over if its node fails.\n"
    "\n"
    "Examples\n"
    "  cairnctl status --url 127.0.0.1:7632   Ask the first node of the demo.\n"
    "  cairnctl node drain --help             Explain a command and its options.\n";

/* Continues a line of `used` columns with `text`, which starts at `column` and is wrapped. */
static void print_wrapped(FILE *out, int used, int column, const char *text)
{
    for (; *text; used = 0) {
        int len = (int)strlen(text);
        if (len > LINE_COLUMNS - column) {
            const char *space = memrchr(text, ' ', (size_t)(LINE_COLUMNS - column) + 1);
            len = space ? (int)(space - text) : len;
        }
        fprintf(out, "%*s%.*s\n", used + 2 > column ? 2 : column - used, "", len, text);
        text += len + (text[len] == ' ');
    }
}

static void print_options(FILE *out, const char *names)
{
    for (const char *at = names; *at; at += strcspn(at, " "), at += *at == ' ') {
        const struct ctl_option *option = ctl_option_find(at);
        assert(option);
        int used = fprintf(out, "  %s %s", option->name, option->value ? option->value : "");
        print_wrapped(out, used, OPTION_COLUMN, option->text);
    }
}

static void print_command(const struct ctl_subcommand *command)
{
    printf("Usage: cairnctl %s%s%s%s\n\n%s\n", command->words, *command->operands ? " " : "",
           command->operands, *command->options ? " [OPTION...]" : "", command->summary);
    if (*command->details)
        printf("\n%s", command->details);
    if (*command->options)
        printf("\nOptions\n");
    print_options(stdout, command->options);
    if (ctl_subcommand_connects(command))
        print_options(stdout, connection_options);
}

/* Lists the commands of a family, or all commands if `family` is NULL. */
static void print_summaries(FILE *out, const char *family)
{
    for (const struct ctl_subcommand *c = ctl_subcommands; c->words; c++)
        if (!family || ctl_subcommand_is_in(c, family))
            print_wrapped(out, fprintf(out, "  cairnctl %s %s", c->words, c->operands),
                          COMMAND_COLUMN, c->summary);
}

static void print_overview(FILE *out)
{
    fputs("cairnctl administers a Cairn cluster. It needs to reach only one of the nodes.\n\n",
          out);
    print_summaries(out, NULL);
    fputs("\nOptions\n", out);
    print_options(out, "--url");
    print_options(out, connection_options);
    print_options(out, "--plain --json --dry-run --wait --timeout");
    fputs(closing, out);
}

static bool is_family(const char *word)
{
    for (const struct ctl_subcommand *c = ctl_subcommands; c->words; c++)
        if (ctl_subcommand_is_in(c, word))
            return true;
    return false;
}

int ctl_help(const char *const words[2], bool is_requested)
{
    const struct ctl_subcommand *command = ctl_subcommand_find(words);
    FILE *out = is_requested ? stdout : stderr;
    if (command) {
        print_command(command);
    } else if (is_family(words[0])) {
        if (words[1])
            fprintf(stderr, "cairnctl: unknown command \"%s %s\"\n", words[0], words[1]);
        fprintf(out, "Usage: cairnctl %s COMMAND [OPTION...]\n\n", words[0]);
        print_summaries(out, words[0]);
        fprintf(out, "\n\"cairnctl %s COMMAND --help\" explains a command.\n", words[0]);
    } else if (words[0] && !is_requested) {
        fprintf(stderr, "cairnctl: unknown command \"%s\"\nTry \"cairnctl --help\".\n", words[0]);
    } else {
        print_overview(out);
    }
    return is_requested ? CTL_DONE : CTL_WRONG_ARGUMENTS;
}

int ctl_help_main(int argc, char **argv)
{
    struct ctl_arguments a;
    if (ctl_arguments_read(argc, argv, 0, 2, &a))
        return CTL_WRONG_ARGUMENTS;
    bool is_list = ctl_argument(&a, "--list"), is_all = ctl_argument(&a, "--all");
    if (is_list + is_all + (a.operand_count > 0) > 1)
        return ctl_arguments_refuse(&a, "give only one of COMMAND, --all and --list");
    if (!is_list && !is_all)
        return ctl_help(a.operands, !a.operand_count || is_family(a.operands[0]));
    for (const struct ctl_subcommand *c = ctl_subcommands; c->words; c++) {
        if (is_list) {
            printf("%s\t%s\t%s\t%s%s%s\n", c->words, c->operands, c->summary, c->options,
                   ctl_subcommand_connects(c) ? " " : "",
                   ctl_subcommand_connects(c) ? connection_options : "");
        } else {
            fputs(c == ctl_subcommands ? "" : "\n", stdout);
            print_command(c);
        }
    }
    return CTL_DONE;
}

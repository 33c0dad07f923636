/* cairnctl_arguments.h: reads a command line according to the table of commands. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_ARGUMENTS_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_ARGUMENTS_H

#include "base/err.h"
#include "client/cairnctl/cairnctl_commands.h"
#include "client/cairnctl/cairnctl_exit.h"

enum { CTL_OPERANDS_MAX = 4, CTL_OPTIONS_MAX = 128 };

struct ctl_arguments {
    const struct ctl_subcommand *command;
    const char *operands[CTL_OPERANDS_MAX];
    int operand_count;
    const char *values[CTL_OPTIONS_MAX]; /* Indexed like ctl_options. */
    bool is_replaced[CTL_OPTIONS_MAX];   /* The option was given with two different values. */
};

/* Returns the option whose name `text` begins with, up to a space or "=", or NULL. */
const struct ctl_option *ctl_option_find(const char *text);
/* Returns 2 if argv[at] is an option whose value is the next argument, and otherwise 1. */
int ctl_argument_span(int argc, char **argv, int at);
/* Stores the first two arguments that are neither options nor their values, or NULL. */
void ctl_arguments_words(int argc, char **argv, const char *words[2]);
bool ctl_subcommand_is_in(const struct ctl_subcommand *command, const char *family);
bool ctl_subcommand_accepts(const struct ctl_subcommand *command, const char *option);
/* Returns true if the command may contact a node. */
bool ctl_subcommand_connects(const struct ctl_subcommand *command);
/* Returns NULL if the words name no command. */
const struct ctl_subcommand *ctl_subcommand_find(const char *const words[2]);

/* Reads the command line of a command in the table. Prints an error if it has a wrong number of
 * operands or an option that the command does not accept. */
enum ctl_exit ctl_arguments_read(int argc, char **argv, int operands_min, int operands_max,
                                 struct ctl_arguments *out);
/* Accepts one or more operands, and stores them in `operands`, which has room for argc of them. */
enum ctl_exit ctl_arguments_read_list(int argc, char **argv, const char **operands,
                                      struct ctl_arguments *out);
/* Reads the command line of a command that reports its own errors. `tolerated` lists the options
 * that it accepts besides those in its help, and "-" if that is a valid operand. Stores up to
 * `words_max` words and operands in `words`, and their number in `operand_count`. Returns the first
 * option that is not accepted or has a missing or needless value, or NULL. */
const char *ctl_arguments_scan(int argc, char **argv, const char *tolerated, const char **words,
                               int words_max, struct ctl_arguments *out);
/* Returns an option's value, its name if it is a switch, or NULL if it was not given. */
const char *ctl_argument(const struct ctl_arguments *a, const char *name);
/* Prints an error that points to the command's help, and returns CTL_WRONG_ARGUMENTS. */
enum ctl_exit ctl_arguments_refuse(const struct ctl_arguments *a, const char *fmt, ...)
    PRINTF_LIKE(2, 3);

#endif

/* cairnctl_arguments.c: finds the command of a command line, and reads its options. */
#include "client/cairnctl/cairnctl_arguments.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/config/flag.h"

static bool begins_with_word(const char *text, const char *word)
{
    size_t len = strcspn(text, " =");
    return strlen(word) == len && strncmp(text, word, len) == 0;
}

static bool is_option(const char *argument)
{
    return argument[0] == '-' && argument[1];
}

const struct ctl_option *ctl_option_find(const char *text)
{
    for (const struct ctl_option *option = ctl_options; option->name; option++) {
        assert(option - ctl_options < CTL_OPTIONS_MAX);
        if (begins_with_word(text, option->name))
            return option;
    }
    return NULL;
}

int ctl_argument_span(int argc, char **argv, int at)
{
    const struct ctl_option *option = ctl_option_find(argv[at]);
    return option && option->value && !strchr(argv[at], '=') && at + 1 < argc ? 2 : 1;
}

void ctl_arguments_words(int argc, char **argv, const char *words[2])
{
    words[0] = words[1] = NULL;
    for (int i = 1, count = 0; i < argc && count < 2; i += ctl_argument_span(argc, argv, i))
        if (!is_option(argv[i]))
            words[count++] = argv[i];
}

bool ctl_subcommand_is_in(const struct ctl_subcommand *command, const char *family)
{
    return family && begins_with_word(command->words, family);
}

static bool is_listed(const char *list, const char *option)
{
    for (const char *at = list; (at = strstr(at, option)); at++)
        if (begins_with_word(at, option))
            return true;
    return false;
}

bool ctl_subcommand_accepts(const struct ctl_subcommand *command, const char *option)
{
    return is_listed(command->options, option);
}

bool ctl_subcommand_connects(const struct ctl_subcommand *command)
{
    return ctl_subcommand_accepts(command, "--url") && !ctl_subcommand_is_in(command, "profile");
}

/* As the second word of a command, this stands for a connection URI, which is an operand. */
static const char uri_word[] = "postgresql://...";

static bool matches_word(const char *word, const char *given)
{
    if (strcmp(word, uri_word) == 0)
        return strncmp(given, "postgresql://", 13) == 0 || strncmp(given, "postgres://", 11) == 0;
    return strcmp(word, given) == 0;
}

const struct ctl_subcommand *ctl_subcommand_find(const char *const words[2])
{
    /* "backup restore" is a synonym of "restore". */
    bool is_synonym =
        words[1] && strcmp(words[0], "backup") == 0 && strcmp(words[1], "restore") == 0;
    for (const struct ctl_subcommand *command = ctl_subcommands; command->words; command++) {
        const char *space = strchr(command->words, ' ');
        if (ctl_subcommand_is_in(command, words[is_synonym]) &&
            (!space || (words[1] && matches_word(space + 1, words[1]))))
            return command;
    }
    return NULL;
}

enum ctl_exit ctl_arguments_refuse(const struct ctl_arguments *a, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    fputs("cairnctl: ", stderr);
    vfprintf(stderr, fmt, args);
    va_end(args);
    fprintf(stderr, "\nTry \"cairnctl %s --help\".\n", a->command->words);
    return CTL_WRONG_ARGUMENTS;
}

/* Stores the option at[0]. Returns NULL, or the format of a message with a place for its name. */
static const char *read_option(struct ctl_arguments *a, const char *tolerated, char *const *at)
{
    const struct ctl_option *option = ctl_option_find(*at);
    const char *equals = strchr(*at, '=');
    bool is_known = option && strcspn(*at, "=") == strlen(option->name);
    if (!is_known ||
        !(is_listed(a->command->options, option->name) || is_listed(tolerated, option->name)))
        return "this command does not accept the option \"%.*s\"";
    if (!option->value && equals)
        return "%.*s takes no value";
    const char *value = !option->value ? option->name : equals ? equals + 1 : at[1];
    if (!value)
        return "a value is missing after \"%.*s\"";

    const char **slot = &a->values[option - ctl_options];
    a->is_replaced[option - ctl_options] |= *slot && strcmp(*slot, value) != 0;
    flag_store("cairnctl", option->name, slot, value);
    return NULL;
}

static void find_command(int argc, char **argv, struct ctl_arguments *out)
{
    const char *words[2];
    ctl_arguments_words(argc, argv, words);
    *out = (struct ctl_arguments){.command = ctl_subcommand_find(words)};
    assert(out->command);
}

const char *ctl_arguments_scan(int argc, char **argv, const char *tolerated, const char **words,
                               int words_max, struct ctl_arguments *out)
{
    find_command(argc, argv, out);
    for (int i = 1; i < argc; i += ctl_argument_span(argc, argv, i)) {
        bool is_word = is_listed(tolerated, "-") ? !is_option(argv[i]) : *argv[i] != '-';
        if (!is_word && read_option(out, tolerated, argv + i))
            return argv[i];
        if (is_word && out->operand_count < words_max)
            words[out->operand_count++] = argv[i];
    }
    return NULL;
}

static enum ctl_exit read_arguments(int argc, char **argv, int operands_min, int operands_max,
                                    const char **operands, struct ctl_arguments *out)
{
    find_command(argc, argv, out);
    const char *space = strchr(out->command->words, ' ');
    int words_left = space && strcmp(space + 1, uri_word) != 0 ? 2 : 1;
    for (int i = 1; i < argc; i += ctl_argument_span(argc, argv, i)) {
        if (is_option(argv[i])) {
            const char *why = read_option(out, "", argv + i);
            if (why)
                return ctl_arguments_refuse(out, why, (int)strcspn(argv[i], "="), argv[i]);
        } else if (words_left) {
            words_left--;
        } else if (out->operand_count == operands_max || !*argv[i]) {
            if (strstr(argv[i], "://") && (strchr(argv[i], '@') || strstr(argv[i], "password=")))
                return ctl_arguments_refuse(out, "unexpected argument: a URL with a login");
            return ctl_arguments_refuse(out, "unexpected argument \"%s\"", argv[i]);
        } else {
            operands[out->operand_count++] = argv[i];
        }
    }
    if (out->operand_count < operands_min)
        return ctl_arguments_refuse(out, "%s is missing after \"%s\"", out->command->operands,
                                    out->command->words);
    if (ctl_argument(out, "--json") && ctl_argument(out, "--plain"))
        return ctl_arguments_refuse(out, "--json cannot be combined with --plain");
    return CTL_DONE;
}

enum ctl_exit ctl_arguments_read(int argc, char **argv, int operands_min, int operands_max,
                                 struct ctl_arguments *out)
{
    assert(operands_max <= CTL_OPERANDS_MAX);
    return read_arguments(argc, argv, operands_min, operands_max, out->operands, out);
}

enum ctl_exit ctl_arguments_read_list(int argc, char **argv, const char **operands,
                                      struct ctl_arguments *out)
{
    return read_arguments(argc, argv, 1, argc, operands, out);
}

const char *ctl_argument(const struct ctl_arguments *a, const char *name)
{
    const struct ctl_option *option = ctl_option_find(name);
    assert(option);
    return a->values[option - ctl_options];
}

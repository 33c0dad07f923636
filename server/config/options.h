/* options.h: the options of cairnd, and the parser of its command line. */
#ifndef CAIRN_SERVER_CONFIG_OPTIONS_H
#define CAIRN_SERVER_CONFIG_OPTIONS_H

#include "base/arena.h"
#include "base/err.h"

/* A relative path in a settings file is relative to that file. A list is separated by commas. */
enum option_type { OPTION_TEXT, OPTION_PATH, OPTION_LIST, OPTION_NUMBER, OPTION_SWITCH };
#define OPTION_FIELD_TEXT const char *
#define OPTION_FIELD_PATH const char *
#define OPTION_FIELD_LIST const char *
#define OPTION_FIELD_NUMBER int
#define OPTION_FIELD_SWITCH bool

enum option_id {
#define OPTION(name, ...) OPTION_ID_##name,
#include "server/config/options.def"
#undef OPTION
    OPTION_COUNT
};

struct option_info {
    const char *name;
    enum option_type type;
    size_t offset; /* The position of the field in struct options. */
    const char *command;
    int min, max;
    bool is_secret;   /* The value is never printed. */
    bool is_internal; /* The option exists only on the command line. */
};

/* A later source overrides an earlier one. */
enum config_source { CONFIG_DEFAULT, CONFIG_FILE, CONFIG_ENVIRONMENT, CONFIG_COMMAND_LINE };

/* An option or a setting as the operator gave it. */
struct config_entry {
    const char *name, *value;
    enum config_source source;
    const char *place; /* The file, the variable or the flag. */
    int line;
    struct config_entry *next;
};

struct options {
#define OPTION(name, type, ...) OPTION_FIELD_##type name;
#include "server/config/options.def"
#undef OPTION
    struct config_entry given[OPTION_COUNT]; /* The entry that is in effect for each option. */
    struct config_entry *assignments;        /* The list of --set flags. */
    char **environment;                      /* The variables of the process, or NULL. */
};

const struct option_info *option_info(enum option_id id);
/* Returns the option that a settings file or a variable can set under this name, or -1. Case does
 * not matter, and a hyphen equals an underscore. */
int option_find(const char *name);
/* Validates the entry, and stores it unless a source of higher precedence has set the option. */
MUST_CHECK int options_set(struct options *options, enum option_id id,
                           const struct config_entry *entry, struct err *err);
/* Fills `options` with the defaults and the flags in `args`, which ends with NULL. Prints a warning
 * for each flag that has no effect with the command. */
MUST_CHECK int options_parse(struct options *options, const char *command, char **args,
                             struct arena *arena, struct err *err);
/* Returns the items of two comma-separated lists, without duplicates and spaces. */
const char *options_merge_lists(const char *first, const char *second, struct arena *arena);

#endif

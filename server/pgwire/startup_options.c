/* startup_options.c: parses the startup parameter "options" (PGOPTIONS). */
#include "server/pgwire/startup_options.h"

#include <ctype.h>
#include <string.h>

struct option_reader {
    char *at; /* The rest of a copy of the text, which is split in place. */
    struct buf *settings;
    struct buf *unused;
};

/* Returns the next word without its backslashes, or NULL at the end. */
static char *take_word(struct option_reader *r)
{
    while (isspace((unsigned char)*r->at))
        r->at++;
    if (!*r->at)
        return NULL;
    char *word = r->at;
    char *out = word;
    while (*r->at && !isspace((unsigned char)*r->at)) {
        r->at += *r->at == '\\';
        if (*r->at)
            *out++ = *r->at++;
    }
    r->at += *r->at != 0;
    *out = 0;
    return word;
}

static void add_setting(struct option_reader *r, const char *name, const char *value)
{
    const char *pair[] = {name, value};
    buf_put(r->settings, (const void *)pair, sizeof pair);
}

static int refuse_word(const char *word, struct err *err)
{
    err_set(err, ERR_SYNTAX_ERROR, "invalid command-line argument for server process: %s", word);
    return err_hint(err, "Write each setting as \"-c name=value\", with a backslash before every "
                         "space in the value.");
}

/* Applies one command-line switch. `value` is NULL for a switch that takes no argument. */
static int apply_switch(struct option_reader *r, char letter, char *value, struct err *err)
{
    if (value && (letter == 'c' || letter == '-')) {
        char *equals = strchr(value, '=');
        if (!equals)
            return err_set(err, ERR_SYNTAX_ERROR, "%s%s requires a value",
                           letter == 'c' ? "-c " : "--", value);
        *equals = 0;
        for (char *dash = value; (dash = strchr(dash, '-'));)
            *dash = '_';
        add_setting(r, value, equals + 1);
    } else if (letter == 'e') {
        add_setting(r, "datestyle", "euro");
    } else {
        buf_printf(r->unused, "%s-%c", r->unused->len ? ", " : "", letter);
    }
    return 0;
}

/* Applies the switches in one word. A word can hold several switches, and the first one that takes
 * an argument ends it. */
static int read_switches(struct option_reader *r, char *word, struct err *err)
{
    static const char without_value[] = "bEeFijlnOPsT";
    static const char with_value[] = "BcCDdfhkNprStvW-";
    if (word[0] != '-' || !word[1])
        return refuse_word(word, err);
    char *letter = word + 1;
    for (; *letter && strchr(without_value, *letter); letter++)
        if (apply_switch(r, *letter, NULL, err))
            return err->code;
    if (!*letter || strcmp(word, "--") == 0)
        return 0;
    char *value = letter[1] ? letter + 1 : take_word(r);
    if (!value || !strchr(with_value, *letter))
        return refuse_word(word, err);
    return apply_switch(r, *letter, value, err);
}

int startup_options_read(const char *text, struct arena *arena, struct buf *settings,
                         struct buf *unused, struct err *err)
{
    struct option_reader r = {arena_strdup(arena, text), settings, unused};
    for (char *word; (word = take_word(&r));)
        if (read_switches(&r, word, err))
            return err->code;
    return 0;
}

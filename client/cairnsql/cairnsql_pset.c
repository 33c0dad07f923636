/* cairnsql_pset.c: \pset: how results look. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/config/setting.h"
#include "base/mem.h"
#include "client/cairnsql/cairnsql_args.h"

static const char *const format_names[] = {"aligned", "unaligned", "csv",
                                           "html",    "asciidoc",  "latex"};

static void replace_text(char **text, const char *value)
{
    free(*text);
    *text = value ? mem_strdup(value) : NULL;
}

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static void tell(const struct cairnsql *shell, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void tell(const struct cairnsql *shell, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (!cairnsql_var_bool(&shell->vars, "QUIET"))
        vprintf(fmt, args);
    va_end(args);
}

static bool set_format(struct cairnsql *shell, const char *value)
{
    for (size_t i = 0; i < sizeof format_names / sizeof *format_names && value; i++)
        if (*value && strncasecmp(format_names[i], value, strlen(value)) == 0) {
            shell->print.format = (enum cairnsql_format)i;
            value = NULL;
        }
    if (value) {
        cairnsql_error(
            shell, "\\pset: allowed formats are aligned, asciidoc, csv, html, latex, unaligned");
        return false;
    }
    tell(shell, "Output format is %s.\n", format_names[shell->print.format]);
    return true;
}

/* on: as value says, or without one the other way. False after telling that it says neither. */
static bool take_switch(struct cairnsql *shell, const char *name, const char *value,
                        const char *choices, bool *on)
{
    if (!value)
        *on = !*on;
    return !value || setting_read_bool(value, on) ||
           cairnsql_refuse_value(shell, name, value, choices);
}

static bool set_separator(struct cairnsql *shell, const char *name, const char *value)
{
    struct cairnsql_print_options *o = &shell->print;
    bool record = strncmp(name, "recordsep", 9) == 0, zero = strstr(name, "_zero") != NULL;
    char **text = record ? &o->record_separator : &o->field_separator;
    if (strcmp(name, "csv_fieldsep") == 0) {
        if (value && (strlen(value) != 1 || strchr("\"\n\r", *value))) {
            cairnsql_error(shell, strlen(value) == 1
                                      ? "\\pset: csv_fieldsep cannot be a double quote, a newline, "
                                        "or a carriage return"
                                      : "\\pset: csv_fieldsep must be a single one-byte character");
            return false;
        }
        if (value)
            replace_text(&o->csv_separator, value);
        tell(shell, "Field separator for CSV is \"%s\".\n",
             o->csv_separator ? o->csv_separator : ",");
        return true;
    }
    if (zero || value) {
        *(record ? &o->record_zero : &o->field_zero) = zero;
        replace_text(text, zero ? NULL : value);
    }
    const char *what = record ? "Record" : "Field";
    if (record ? o->record_zero : o->field_zero)
        tell(shell, "%s separator is zero byte.\n", what);
    else if (record && (!*text || strcmp(*text, "\n") == 0))
        tell(shell, "Record separator is <newline>.\n");
    else
        tell(shell, "%s separator is \"%s\".\n", what, *text ? *text : "|");
    return true;
}

static bool set_expanded(struct cairnsql *shell, const char *name, const char *value)
{
    struct cairnsql_print_options *o = &shell->print;
    bool automatic = value && strcasecmp(value, "auto") == 0, on = o->expanded != EXPAND_OFF;
    if (!automatic && !take_switch(shell, name, value, "on, off, auto", &on))
        return false;
    o->expanded = automatic ? EXPAND_AUTO : on ? EXPAND_ON : EXPAND_OFF;
    if (automatic)
        tell(shell, "Expanded display is used automatically.\n");
    else
        tell(shell, "Expanded display is %s.\n", o->expanded ? "on" : "off");
    return true;
}

static bool set_text_option(struct cairnsql *shell, const char *name, const char *value)
{
    struct cairnsql_print_options *o = &shell->print;
    if (strcmp(name, "null") == 0) {
        if (value)
            replace_text(&o->null_text, value);
        tell(shell, "Null display is \"%s\".\n", or_empty(o->null_text));
    } else if (strcmp(name, "title") == 0 || strcmp(name, "C") == 0) {
        replace_text(&o->title, value);
        value ? tell(shell, "Title is \"%s\".\n", value) : tell(shell, "Title is unset.\n");
    } else if (strcmp(name, "tableattr") == 0 || strcmp(name, "T") == 0) {
        replace_text(&o->table_attributes, value);
        value ? tell(shell, "Table attributes are \"%s\".\n", value)
              : tell(shell, "Table attributes unset.\n");
    } else if (strstr(name, "sep")) {
        return set_separator(shell, name, value);
    } else {
        cairnsql_error(shell, "\\pset: unknown option: %s", name);
        return false;
    }
    return true;
}

bool cairnsql_pset(struct cairnsql *shell, const char *name, const char *value)
{
    struct cairnsql_print_options *o = &shell->print;
    if (strcmp(name, "format") == 0)
        return set_format(shell, value);
    if (strcmp(name, "border") == 0) {
        o->border = value ? atoi(value) : o->border;
        tell(shell, "Border style is %d.\n", o->border);
    } else if (strcmp(name, "footer") == 0) {
        bool on = !o->footer_off;
        if (!take_switch(shell, name, value, NULL, &on))
            return false;
        o->footer_off = !on;
        if (!value) /* here and below: psql says nothing to who has said it */
            tell(shell, "Default footer is %s.\n", on ? "on" : "off");
    } else if (strcmp(name, "pager") == 0) {
        bool always = value && strcasecmp(value, "always") == 0,
             on = always || shell->pager_off == 0;
        if (!always && !take_switch(shell, name, value, "on, off, always", &on))
            return false;
        shell->pager_off = !on;
        tell(shell, on ? "Pager is used for long output.\n" : "Pager usage is off.\n");
    } else if (strcmp(name, "tuples_only") == 0 || strcmp(name, "t") == 0) {
        if (!take_switch(shell, name, value, NULL, &o->tuples_only))
            return false;
        if (!value)
            tell(shell, "Tuples only is %s.\n", o->tuples_only ? "on" : "off");
    } else if (strcmp(name, "expanded") == 0 || strcmp(name, "x") == 0 ||
               strcmp(name, "vertical") == 0) {
        return set_expanded(shell, name, value);
    } else if (strcmp(name, "linestyle") == 0) {
        if (value && strcasecmp(value, "ascii")) {
            cairnsql_error(shell, "\\pset: allowed line styles are ascii");
            return false;
        }
        tell(shell, "Line style is ascii.\n");
    } else {
        return set_text_option(shell, name, value);
    }
    return true;
}

static void list_options(const struct cairnsql *shell)
{
    const struct cairnsql_print_options *o = &shell->print;
    static const char *const expanded[] = {"off", "on", "auto"};
    const char *record = o->record_separator ? o->record_separator : "\n";
    printf("border                   %d\n", o->border);
    printf("csv_fieldsep             '%s'\n", o->csv_separator ? o->csv_separator : ",");
    printf("expanded                 %s\n", expanded[o->expanded]);
    printf("fieldsep                 '%s'\n", o->field_separator ? o->field_separator : "|");
    printf("fieldsep_zero            %s\n", o->field_zero ? "on" : "off");
    printf("footer                   %s\n", o->footer_off ? "off" : "on");
    printf("format                   %s\n", format_names[o->format]);
    printf("linestyle                ascii\n");
    printf("null                     '%s'\n", or_empty(o->null_text));
    printf("pager                    %d\n", !shell->pager_off);
    printf("recordsep                '%s'\n", strcmp(record, "\n") ? record : "\\n");
    printf("recordsep_zero           %s\n", o->record_zero ? "on" : "off");
    printf("tableattr                %s\n", or_empty(o->table_attributes));
    printf("title                    %s\n", or_empty(o->title));
    printf("tuples_only              %s\n", o->tuples_only ? "on" : "off");
}

enum cairnsql_meta cairnsql_meta_pset(struct cairnsql *shell, struct cairnsql_args *args)
{
    char *name = cairnsql_take_arg(args);
    char *value = cairnsql_take_arg(args);
    bool good = true;
    if (name)
        good = cairnsql_pset(shell, name, value);
    else
        list_options(shell);
    free(name);
    free(value);
    return good ? META_OK : META_ERROR;
}

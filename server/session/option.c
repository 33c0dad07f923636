/* option.c: reads the values of statement options, and warns about options that have no effect. */
#include "server/session/option.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

static const struct ast_a_const *constant_of(const struct ast_node *arg, enum ast_const_kind kind)
{
    bool is_of_kind = ast_is(a_const, arg) && ast_to(a_const, arg)->kind == kind;
    return is_of_kind ? ast_to(a_const, arg) : NULL;
}

static bool find_integer(const struct ast_node *arg, int64_t *out)
{
    const struct ast_a_const *constant = constant_of(arg, AST_CONST_INT);
    if (constant)
        *out = constant->ival;
    else if (ast_is(integer, arg))
        *out = ast_to(integer, arg)->value;
    return constant || ast_is(integer, arg);
}

static const char *find_text(const struct ast_node *arg)
{
    if (constant_of(arg, AST_CONST_BOOL))
        return ast_to(a_const, arg)->ival ? "true" : "false";
    if (ast_is(a_const, arg))
        return ast_to(a_const, arg)->text;
    if (ast_is(type_name, arg)) {
        const struct ast_list *names = ast_to(type_name, arg)->names;
        return ast_string_at(names, ast_count(names) - 1);
    }
    return ast_is(string, arg) ? ast_to(string, arg)->text : NULL;
}

const char *option_value(const struct ast_def_elem *option, struct arena *arena)
{
    int64_t number = 0;
    return find_integer(option->arg, &number) ? arena_printf(arena, "%lld", (long long)number)
                                              : find_text(option->arg);
}

int option_read_bool(const struct ast_def_elem *option, bool *out, struct err *err)
{
    static const char *const words[] = {"false", "true", "off", "on"};
    int64_t number = option->arg ? -1 : 1;
    const char *text = find_integer(option->arg, &number) ? NULL : find_text(option->arg);
    for (size_t i = 0; text && i < sizeof words / sizeof *words; i++)
        if (strcasecmp(text, words[i]) == 0)
            number = (int64_t)(i % 2);
    if (number != 0 && number != 1)
        return err_set(err, ERR_SYNTAX_ERROR, "%s requires a Boolean value", option->name);
    *out = number == 1;
    return 0;
}

int option_read_int(const struct ast_def_elem *option, int32_t *out, struct err *err)
{
    int64_t number = 0;
    if (!find_integer(option->arg, &number) || number < INT32_MIN || number > INT32_MAX)
        return err_set(err, ERR_SYNTAX_ERROR, "%s requires an integer value", option->name);
    *out = (int32_t)number;
    return 0;
}

bool option_is_on(const struct ast_list *options, const char *name)
{
    for (uint32_t i = ast_count(options); i-- > 0;) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        bool is_on = false;
        if (strcmp(option->name, name) == 0)
            return !option_read_bool(option, &is_on, NULL) && is_on;
    }
    return false;
}

int option_check_unique(const struct ast_list *options, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const char *name = ast_to(def_elem, options->items[i])->name;
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(ast_to(def_elem, options->items[k])->name, name) == 0)
                return err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
    }
    return 0;
}

void unused_options_add(struct unused_options *unused, const char *name, bool is_keyword)
{
    static const char more[] = ", ...";
    char item[80];
    size_t len = strlen(unused->names);
    (void)snprintf(item, sizeof item, ", %s", name);
    for (char *at = item; is_keyword && *at; at++)
        *at = (char)toupper((unsigned char)*at);
    for (const char *at = unused->names; (at = strstr(at, item)); at++)
        if (at[strlen(item)] == ',' || !at[strlen(item)])
            return;
    if (strstr(unused->names, more))
        return;
    bool fits = len + strlen(item) + sizeof more <= sizeof unused->names;
    (void)snprintf(unused->names + len, sizeof unused->names - len, "%s", fits ? item : more);
    unused->count++;
}

void unused_options_warn(const struct unused_options *unused, struct session *s)
{
    struct err warning;
    if (!unused->count)
        return;
    err_set(&warning, ERR_WARNING, "%s %s no effect here", unused->names + strlen(", "),
            unused->count == 1 ? "has" : "have");
    session_notice_err(s, "WARNING", &warning);
}

bool option_is_off(const struct ast_list *options, const char *name)
{
    for (uint32_t i = 0; i < ast_count(options); i++)
        if (strcmp(ast_to(def_elem, options->items[i])->name, name) == 0)
            return !option_is_on(options, name);
    return false;
}

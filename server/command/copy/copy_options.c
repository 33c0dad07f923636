/* copy_options.c: WITH (...) of COPY: what may be said, and what goes together. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/command/copy/copy_format.h"
#include "types/charset/charset.h"

/* What was said so far, for what may be said only once. */
struct reading {
    struct copy_options o;
    const struct ast_node *said[16];
    uint32_t n_said;
    const char *delimiter, *quote, *escape;
    const struct ast_node *at; /* the option an error is about; NULL = none */
};

static const char *option_text(const struct ast_def_elem *e, struct err *err)
{
    if (ast_is(a_const, e->arg)) {
        const struct ast_a_const *c = ast_to(a_const, e->arg);
        if (c->kind == AST_CONST_BOOL)
            return c->ival ? "true" : "false";
        if (c->text)
            return c->text;
        return c->ival == 1 ? "1" : c->ival == 0 ? "0" : "?";
    }
    if (ast_is(string, e->arg))
        return ast_to(string, e->arg)->text;
    err_set(err, ERR_SYNTAX_ERROR, "%s requires a parameter", e->name);
    return NULL;
}

static int take_bool(const struct ast_def_elem *e, bool *out, struct err *err)
{
    const char *word = e->arg ? option_text(e, err) : "true";
    *out = word && (!strcasecmp(word, "true") || !strcasecmp(word, "on") || !strcmp(word, "1"));
    if (*out ||
        (word && (!strcasecmp(word, "false") || !strcasecmp(word, "off") || !strcmp(word, "0"))))
        return 0;
    return err_set(err, ERR_SYNTAX_ERROR, "%s requires a Boolean value", e->name);
}

static int take_header(const struct ast_def_elem *e, bool is_from, struct copy_options *o,
                       struct err *err)
{
    const char *word = e->arg ? option_text(e, err) : "true";
    bool on;
    if (word && strcasecmp(word, "match") == 0) {
        if (!is_from)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "cannot use \"match\" with HEADER in COPY TO");
        o->header = COPY_HEADER_MATCH;
        return 0;
    }
    if (take_bool(e, &on, err))
        return err_set(err, ERR_SYNTAX_ERROR, "%s requires a Boolean value or \"match\"", e->name);
    o->header = on ? COPY_HEADER_SKIP : COPY_HEADER_NONE;
    return 0;
}

static int take_names(struct reading *r, const struct ast_def_elem *e, const struct ast_list **out,
                      bool *all, struct err *err)
{
    if (ast_is(star, e->arg)) {
        *all = true;
        return 0;
    }
    if (ast_is(node_list, e->arg)) {
        *out = ast_to(node_list, e->arg)->items;
        return 0;
    }
    r->at = &e->node;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                   "argument to option \"%s\" must be a list of column names", e->name);
}

static int take_format(struct reading *r, const struct ast_def_elem *e, struct err *err)
{
    const char *word = option_text(e, err);
    if (!word)
        return err->code;
    if (strcmp(word, "csv") == 0) {
        r->o.format = COPY_CSV;
    } else if (strcmp(word, "text") == 0) {
        r->o.format = COPY_TEXT;
    } else if (strcmp(word, "binary") == 0) {
        r->o.format = COPY_BINARY;
    } else {
        r->at = &e->node;
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "COPY format \"%s\" not recognized", word);
    }
    return 0;
}

static int take_encoding(struct reading *r, const struct ast_def_elem *e, struct err *err)
{
    const char *word = option_text(e, err);
    if (!word)
        return err->code;
    r->o.charset = charset_find(word, strlen(word));
    if (r->o.charset < 0) {
        r->at = &e->node;
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "argument to option \"%s\" must be a valid encoding name", e->name);
    }
    return 0;
}

static int take_text(const struct ast_def_elem *e, const char **out, struct err *err)
{
    *out = option_text(e, err);
    return *out ? 0 : err->code;
}

/* Sets *out to the position of the option's value in `words`, which ends with NULL. */
static int take_word(struct reading *r, const struct ast_def_elem *e, const char *option,
                     const char *const *words, int *out, struct err *err)
{
    const char *word = option_text(e, err);
    if (!word)
        return err->code;
    for (*out = 0; words[*out]; ++*out)
        if (strcasecmp(word, words[*out]) == 0)
            return 0;
    r->at = &e->node;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "COPY %s \"%s\" not recognized", option, word);
}

static int take_on_error(struct reading *r, const struct ast_def_elem *e, bool is_from,
                         struct err *err)
{
    static const char *const words[] = {"stop", "ignore", NULL};
    int choice = 0;
    if (!is_from) {
        r->at = &e->node;
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "COPY ON_ERROR cannot be used with COPY TO");
    }
    int rc = take_word(r, e, "ON_ERROR", words, &choice, err);
    r->o.skips_errors = choice == 1;
    return rc;
}

static int take_verbosity(struct reading *r, const struct ast_def_elem *e, struct err *err)
{
    static const char *const words[] = {"default", "silent", "verbose", NULL};
    int choice = 0;
    if (take_word(r, e, "LOG_VERBOSITY", words, &choice, err))
        return err->code;
    r->o.verbosity = (enum copy_verbosity)choice;
    return 0;
}

static int take_reject_limit(const struct ast_def_elem *e, uint64_t *out, struct err *err)
{
    const char *text = option_text(e, err);
    char *end;
    if (!text)
        return err_set(err, ERR_SYNTAX_ERROR, "%s requires a numeric value", e->name);
    errno = 0;
    long long limit = strtoll(text, &end, 10);
    if (ast_is(a_const, e->arg) && ast_to(a_const, e->arg)->kind == AST_CONST_INT)
        limit = ast_to(a_const, e->arg)->ival;
    else if (errno || *end || end == text)
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                       "invalid input syntax for type bigint: \"%s\"", text);
    if (limit <= 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "REJECT_LIMIT (%lld) must be greater than zero", limit);
    *out = (uint64_t)limit;
    return 0;
}

static int take_option(struct reading *r, const struct ast_def_elem *e, bool is_from,
                       struct err *err)
{
    struct copy_options *o = &r->o;
    if (strcmp(e->name, "format") == 0)
        return take_format(r, e, err);
    if (strcmp(e->name, "delimiter") == 0)
        return take_text(e, &r->delimiter, err);
    if (strcmp(e->name, "null") == 0)
        return take_text(e, &o->null_text, err);
    if (strcmp(e->name, "quote") == 0)
        return take_text(e, &r->quote, err);
    if (strcmp(e->name, "escape") == 0)
        return take_text(e, &r->escape, err);
    if (strcmp(e->name, "header") == 0)
        return take_header(e, is_from, o, err);
    if (strcmp(e->name, "force_quote") == 0)
        return take_names(r, e, &o->force_quote, &o->force_quote_all, err);
    if (strcmp(e->name, "force_not_null") == 0)
        return take_names(r, e, &o->force_not_null, &o->force_not_null_all, err);
    if (strcmp(e->name, "force_null") == 0)
        return take_names(r, e, &o->force_null, &o->force_null_all, err);
    if (strcmp(e->name, "default") == 0)
        return take_text(e, &o->default_text, err);
    if (strcmp(e->name, "on_error") == 0)
        return take_on_error(r, e, is_from, err);
    if (strcmp(e->name, "log_verbosity") == 0)
        return take_verbosity(r, e, err);
    if (strcmp(e->name, "reject_limit") == 0)
        return take_reject_limit(e, &o->reject_limit, err);
    if (strcmp(e->name, "encoding") == 0)
        return take_encoding(r, e, err);
    if (strcmp(e->name, "freeze") == 0) {
        bool freeze; /* copy_run applies it. */
        return take_bool(e, &freeze, err);
    }
    r->at = &e->node;
    return err_set(err, ERR_SYNTAX_ERROR, "option \"%s\" not recognized", e->name);
}

static int take_once(struct reading *r, const struct ast_def_elem *e, struct err *err)
{
    for (uint32_t i = 0; i < r->n_said; i++) {
        if (strcmp(ast_to(def_elem, r->said[i])->name, e->name))
            continue;
        r->at = &e->node;
        return err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
    }
    if (r->n_said < sizeof r->said / sizeof *r->said)
        r->said[r->n_said++] = &e->node;
    return 0;
}

/* ---- what goes together ---- */

static int take_char(const char *what, const char *text, char *out, struct err *err)
{
    if (text && strlen(text) != 1)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "COPY %s must be a single one-byte character", what);
    if (text)
        *out = *text;
    return 0;
}

static int check_text_options(struct reading *r, struct err *err)
{
    struct copy_options *o = &r->o;
    bool csv = o->format == COPY_CSV;
    if (!o->null_text)
        o->null_text = csv ? "" : "\\N";
    o->delimiter = csv ? ',' : '\t';
    int rc = take_char("delimiter", r->delimiter, &o->delimiter, err);
    if (rc)
        return rc;
    if (o->delimiter == '\n' || o->delimiter == '\r')
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "COPY delimiter cannot be newline or carriage return");
    if (strpbrk(o->null_text, "\r\n"))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "COPY null representation cannot use newline or carriage return");
    if (!csv && strchr("\\.abcdefghijklmnopqrstuvwxyz0123456789", o->delimiter))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "COPY delimiter cannot be \"%c\"",
                       o->delimiter);
    return 0;
}

static int check_quotes(struct reading *r, struct err *err)
{
    struct copy_options *o = &r->o;
    if (o->format != COPY_CSV && (r->quote || r->escape))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "COPY %s available only in CSV mode",
                       r->quote ? "quote" : "escape");
    if (o->format != COPY_CSV)
        return 0;
    o->quote = '"';
    int rc = take_char("quote", r->quote, &o->quote, err);
    if (!rc && o->delimiter == o->quote)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "COPY delimiter and quote must be different");
    o->escape = o->quote;
    return rc ? rc : take_char("escape", r->escape, &o->escape, err);
}

static int check_forced(const struct copy_options *o, bool is_from, struct err *err)
{
    const struct {
        bool said, with_from;
        const char *name;
    } forced[] = {{o->force_quote || o->force_quote_all, false, "force quote"},
                  {o->force_not_null || o->force_not_null_all, true, "force not null"},
                  {o->force_null || o->force_null_all, true, "force null"}};
    for (int i = 0; i < 3; i++) {
        if (forced[i].said && o->format != COPY_CSV)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "COPY %s available only in CSV mode",
                           forced[i].name);
        if (forced[i].said && forced[i].with_from && !is_from && o->is_version_18)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "COPY %s cannot be used with COPY TO",
                           i == 1 ? "FORCE_NOT_NULL" : "FORCE_NULL");
        if (forced[i].said && forced[i].with_from != is_from)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "COPY %s only available using COPY %s",
                           forced[i].name, is_from ? "TO" : "FROM");
    }
    return 0;
}

static int check_together(struct reading *r, bool is_from, struct err *err)
{
    struct copy_options *o = &r->o;
    bool binary = o->format == COPY_BINARY;
    if (binary && (r->delimiter || o->null_text))
        return err_set(err, ERR_SYNTAX_ERROR, "cannot specify %s in BINARY mode",
                       r->delimiter ? "DELIMITER" : "NULL");
    int rc = binary ? 0 : check_text_options(r, err);
    if (!rc && binary && o->header)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot specify HEADER in BINARY mode");
    if (!rc)
        rc = check_quotes(r, err);
    if (!rc)
        rc = check_forced(o, is_from, err);
    if (rc || binary)
        return rc;
    if (strchr(o->null_text, o->delimiter))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "COPY delimiter must not appear in the NULL specification");
    if (o->format == COPY_CSV && strchr(o->null_text, o->quote))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "CSV quote character must not appear in the NULL specification");
    if (!charset_converts(o->charset))
        return err_set(err, ERR_UNDEFINED_FUNCTION,
                       "default conversion function for encoding \"%s\" to \"%s\" does not exist",
                       is_from ? charset_name(o->charset) : "UTF8",
                       is_from ? "UTF8" : charset_name(o->charset));
    return 0;
}

static int check_default(const struct copy_options *o, bool is_from, struct err *err)
{
    const char *marker = o->default_text;
    if (o->format == COPY_BINARY)
        return err_set(err, ERR_SYNTAX_ERROR, "cannot specify DEFAULT in BINARY mode");
    if (strpbrk(marker, "\r\n"))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "COPY default representation cannot use newline or carriage return");
    if (!is_from)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "COPY DEFAULT cannot be used with COPY TO");
    if (strchr(marker, o->delimiter) || (o->format == COPY_CSV && strchr(marker, o->quote)))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "%s character must not appear in the DEFAULT specification",
                       strchr(marker, o->delimiter) ? "COPY delimiter" : "CSV quote");
    if (o->null_text && strcmp(marker, o->null_text) == 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "NULL specification and DEFAULT specification cannot be the same");
    return 0;
}

static int check_on_error(const struct copy_options *o, struct err *err)
{
    if (o->skips_errors && o->format == COPY_BINARY)
        return err_set(err, ERR_SYNTAX_ERROR, "only ON_ERROR STOP is allowed in BINARY mode");
    if (o->reject_limit && !o->skips_errors)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE");
    return 0;
}

int copy_options_read(const struct ast_list *options, bool is_from, int client_charset,
                      bool is_version_18, struct copy_options *out, const struct ast_node **at,
                      struct err *err)
{
    struct reading r = {.o = {.charset = client_charset, .is_version_18 = is_version_18}};
    int rc = 0;
    for (uint32_t i = 0; i < ast_count(options) && !rc; i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        rc = take_once(&r, e, err);
        if (!rc)
            rc = take_option(&r, e, is_from, err);
    }
    if (!rc)
        rc = check_together(&r, is_from, err);
    if (!rc && r.o.default_text)
        rc = check_default(&r.o, is_from, err);
    if (!rc)
        rc = check_on_error(&r.o, err);
    *at = r.at;
    *out = r.o;
    return rc;
}

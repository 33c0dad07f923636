/* ddl_index_option.c: storage parameters of indexes. Most tune PostgreSQL's page layout and have no
 * effect in Cairn. They are validated and stored so that a dump reproduces them. */
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "server/schema/index/ddl_index.h"

static const struct index_option signature_length = {"siglen", 1, 2024};
static const struct index_option range_count = {"numranges", 1, 252};

/* PostgreSQL rounds a fraction. Programs produce one with formulas like lists = sqrt(rows). */
static bool read_rounded(const char *text, int64_t *out)
{
    char *end;
    double value = rint(strtod(text, &end));
    bool is_valid = end != text && !end[strspn(end, " ")] && fabs(value) <= INT32_MAX;
    if (is_valid)
        *out = (int64_t)value;
    return is_valid;
}

static int read_value(struct ddl *d, const struct index_option *o, const struct ast_def_elem *e,
                      const char **out, struct err *err)
{
    int64_t number = 0;
    bool is_number = ddl_int_of(e->arg, &number);
    const char *text = ddl_text_of(e->arg);
    if (!text)
        text = is_number ? arena_printf(d->arena, "%lld", (long long)number) : "true";
    if (o->words ? strchr(text, ' ') || !strcasestr(o->words, arena_printf(d->arena, " %s ", text))
                 : !is_number && !read_rounded(text, &number))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for %s option \"%s\": %s",
                       o->words ? "boolean" : "integer", o->name, text);
    if (!o->words && (number < o->min || number > o->max)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "value %s out of bounds for option \"%s\"", text,
                o->name);
        return err_detail(err, "Valid values are between \"%lld\" and \"%lld\".", (long long)o->min,
                          (long long)o->max);
    }
    *out = o->words ? text : arena_printf(d->arena, "%lld", (long long)number);
    return 0;
}

static int add_option(struct ddl *d, struct cat_object *table, struct cat_index *x,
                      const struct ast_def_elem *e, struct err *err)
{
    const struct index_option *o = index_method_option(index_method(x), e->name);
    const char *value = NULL;
    if (!o || e->name_space)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", e->name);
    int rc = read_value(d, o, e, &value, err);
    if (rc)
        return rc;
    cat_option_set(&x->options, &x->n_options, o->name, value, table->arena);
    return 0;
}

int ddl_index_set_options(struct ddl *d, struct cat_object *table, struct cat_index *x,
                          const struct ast_list *options, bool reset, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; i < ast_count(options) && !rc; i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        cat_option_set(&x->options, &x->n_options, e->name, NULL, table->arena);
        rc = reset ? 0 : add_option(d, table, x, e, err);
    }
    return rc;
}

int ddl_index_set_class_options(struct ddl *d, struct cat_object *table, struct cat_index *x,
                                const struct ast_list *options, struct err *err)
{
    uint32_t k = x->n_keys - 1;
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        const char *value = NULL;
        if (x->method != INDEX_GIST || !index_item_class(x, k))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "operator class %s has no options",
                           index_class_name(x, k));
        const struct index_option *o =
            strcmp(index_class_name(x, k), "gist__int_ops") == 0 ? &range_count : &signature_length;
        if (strcmp(e->name, o->name) != 0)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"",
                           e->name);
        int rc = read_value(d, o, e, &value, err);
        if (rc)
            return rc;
        x->keys[k].options = arena_printf(table->arena, "%s=%s", e->name, value);
    }
    return 0;
}

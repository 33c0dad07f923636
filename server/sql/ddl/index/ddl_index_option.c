/* ddl_index_option.c: storage parameters of indexes. They tune PostgreSQL's page layout and have no
 * effect in Cairn. They are validated and stored so that a dump reproduces them. */
#include <string.h>

#include "server/sql/ddl/index/ddl_index.h"

struct option {
    uint32_t method;
    const char *name;
    int64_t min, max; /* The allowed range of a numeric option. */
    /* The allowed values of a non-numeric option, each surrounded by spaces. NULL for a numeric
     * option. */
    const char *words;
};

#define TRUTHS " on off true false yes no 1 0 "

static const struct option known[] = {
    {INDEX_BTREE, "fillfactor", 10, 100},
    {INDEX_BTREE, "deduplicate_items", .words = TRUTHS},
    {INDEX_HASH, "fillfactor", 10, 100},
    {INDEX_GIST, "fillfactor", 10, 100},
    {INDEX_GIST, "buffering", .words = TRUTHS "auto "},
    {INDEX_SPGIST, "fillfactor", 10, 100},
    {INDEX_GIN, "fastupdate", .words = TRUTHS},
    {INDEX_GIN, "gin_pending_list_limit", 64, INT32_MAX},
    {INDEX_BRIN, "pages_per_range", 1, 131072},
    {INDEX_BRIN, "autosummarize", .words = TRUTHS},
};

static const struct option signature_length = {INDEX_GIST, "siglen", 1, 2024};
static const struct option range_count = {INDEX_GIST, "numranges", 1, 252};

static int read_value(struct ddl *d, const struct option *o, const struct ast_def_elem *e,
                      const char **out, struct err *err)
{
    int64_t number = 0;
    bool is_number = ddl_int_of(e->arg, &number);
    const char *text = ddl_text_of(e->arg);
    if (!text)
        text = is_number ? arena_printf(d->arena, "%lld", (long long)number) : "true";
    if (o->words ? strchr(text, ' ') || !strcasestr(o->words, arena_printf(d->arena, " %s ", text))
                 : !is_number)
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

static void forget_option(struct cat_index *x, const char *name)
{
    size_t len = strlen(name);
    uint32_t n = 0;
    for (uint32_t i = 0; i < x->n_options; i++)
        if (strncmp(x->options[i], name, len) != 0 || x->options[i][len] != '=')
            x->options[n++] = x->options[i];
    x->n_options = n;
}

static int add_option(struct ddl *d, struct cat_object *table, struct cat_index *x,
                      const struct ast_def_elem *e, struct err *err)
{
    const struct option *o = known, *end = known + sizeof known / sizeof *known;
    const char *value = NULL;
    while (o < end && (o->method != index_method(x) || strcmp(o->name, e->name) != 0))
        o++;
    if (o == end || e->name_space)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", e->name);
    int rc = read_value(d, o, e, &value, err);
    if (rc)
        return rc;
    const char **grown = arena_array(table->arena, const char *, x->n_options + 1);
    if (x->n_options)
        memcpy(grown, x->options, x->n_options * sizeof *grown);
    grown[x->n_options++] = arena_printf(table->arena, "%s=%s", o->name, value);
    x->options = grown;
    return 0;
}

int ddl_index_set_options(struct ddl *d, struct cat_object *table, struct cat_index *x,
                          const struct ast_list *options, bool reset, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; i < ast_count(options) && !rc; i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        forget_option(x, e->name);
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
        if (x->method != signature_length.method || !index_item_class(x, k))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "operator class %s has no options",
                           index_class_name(x, k));
        const struct option *o =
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

/* native_crosstab.c: crosstab, which turns consecutive rows of one name into a single row. */
#include "server/routine/native.h"

struct crosstab {
    struct sink sink; /* It must be the first member. */
    struct native_call *call;
    bool has_categories;
    struct hashmap categories; /* Maps a category's text to its position, a uint32_t. */
    struct arena input, group; /* They hold the texts of one source row and one result row. */
    const char **texts;        /* The current result row, or NULL before the first. */
    uint32_t filled;
};

static int add_category(struct frame *f, struct sink *sink, const struct row *row, struct err *err)
{
    struct crosstab *c = (struct crosstab *)sink;
    const char *name;
    uint32_t position = (uint32_t)c->categories.count;
    if (row->n != 1) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid crosstab categories query");
        return err_detail(err, "The query must return one column.");
    }
    if (native_read(c->call, row, 0, &c->call->arena, &name, err))
        return err->code;
    if (!name)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "crosstab category value must not be null");
    if (hashmap_put(&c->categories, name, strlen(name),
                    arena_memdup(&c->call->arena, &position, sizeof position)))
        return err_set(err, ERR_DUPLICATE_OBJECT, "duplicate category name");
    return 0;
}

static int check_source(struct crosstab *c, const struct row *row, struct err *err)
{
    uint32_t width = c->call->result->n, needed = row->n - 2 + (uint32_t)c->categories.count;
    if (c->has_categories && !c->categories.count)
        return err_set(err, ERR_CARDINALITY_VIOLATION,
                       "crosstab categories query must return at least one row");
    if (c->has_categories ? row->n < 3 : row->n != 3) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid crosstab source data query");
        return err_detail(err, "The query must return %s3 columns: row_name, category, and value.",
                          c->has_categories ? "at least " : "");
    }
    if (c->has_categories && width != needed) {
        err_set(err, ERR_DATATYPE_MISMATCH, "invalid crosstab return type");
        return err_detail(err, "Return row must have %u columns, not %u.", needed, width);
    }
    for (uint32_t i = 0; !c->has_categories && i < width; i++)
        if (native_check_column(c->call, "crosstab", i, &row->columns[i ? 2 : 0], err))
            return err->code;
    return 0;
}

/* Returns the current result row, and begins the next with the leading columns of `row`. */
static int begin_group(struct crosstab *c, const struct row *row, struct err *err)
{
    if (c->texts ? native_return(c->call, c->texts, err) : check_source(c, row, err))
        return err->code;
    arena_reset(&c->group);
    c->texts = arena_array(&c->group, const char *, c->call->result->n);
    for (c->filled = 0; c->filled < row->n - 2; c->filled++)
        if (native_read(c->call, row, c->filled, &c->group, &c->texts[c->filled], err))
            return err->code;
    return 0;
}

static int add_value(struct frame *f, struct sink *sink, const struct row *row, struct err *err)
{
    struct crosstab *c = (struct crosstab *)sink;
    const char *name = NULL, *category;
    arena_reset(&c->input);
    if (c->texts && native_read(c->call, row, 0, &c->input, &name, err))
        return err->code;
    bool is_same =
        c->texts && (name && *c->texts ? strcmp(name, *c->texts) == 0 : name == *c->texts);
    if (!is_same && begin_group(c, row, err))
        return err->code;
    if (!c->has_categories)
        return c->filled == c->call->result->n
                   ? 0
                   : native_read(c->call, row, 2, &c->group, &c->texts[c->filled++], err);
    if (native_read(c->call, row, row->n - 2, &c->input, &category, err))
        return err->code;
    const uint32_t *position =
        category ? hashmap_get(&c->categories, category, strlen(category)) : NULL;
    return position ? native_read(c->call, row, row->n - 1, &c->group,
                                  &c->texts[c->filled + *position], err)
                    : 0;
}

static int run_crosstab(struct native_call *call, bool has_categories, struct err *err)
{
    struct crosstab c = {{add_category}, call, has_categories};
    if (call->result->n < 2) {
        err_set(err, ERR_DATATYPE_MISMATCH, "invalid crosstab return type");
        return err_detail(err, "Return row must have at least two columns.");
    }
    hashmap_init(&c.categories);
    arena_init(&c.input, call->arena.account);
    arena_init(&c.group, call->arena.account);
    int rc = has_categories ? run_text(call->frame, native_text_arg(call, 1), &c.sink, err) : 0;
    c.sink = (struct sink){add_value};
    if (!rc)
        rc = run_text(call->frame, native_text_arg(call, 0), &c.sink, err);
    if (!rc && c.texts)
        rc = native_return(call, c.texts, err);
    arena_done(&c.input);
    arena_done(&c.group);
    hashmap_done(&c.categories);
    return rc;
}

extern native_fn native_crosstab, native_crosstab_hash;

int native_crosstab(struct native_call *call, struct err *err)
{
    return run_crosstab(call, false, err);
}

int native_crosstab_hash(struct native_call *call, struct err *err)
{
    return run_crosstab(call, true, err);
}

/* ddl_view_option.c: validates and stores view options. */
#include "server/schema/table/ddl_view_option.h"

#include <string.h>
#include <strings.h>

#include "planner/bind/write_view.h"

#define CHECK_OPTION "check_option"

/* Sets the option `name` of `view`, or removes it if `value` is NULL. */
static void set_option(struct cat_object *view, const char *name, const char *value)
{
    cat_option_set(&view->relation->options, &view->relation->n_options, name, value, view->arena);
}

/* Returns the entry of the NULL-terminated list `words` that equals `text`, ignoring case, or NULL
 * if there is none. */
static const char *find_word(const char *const *words, const char *text)
{
    while (*words && strcasecmp(*words, text) != 0)
        words++;
    return *words;
}

static int read_option(struct ddl *d, const struct ast_def_elem *e, const char **value,
                       struct err *err)
{
    static const char *const levels[] = {"local", "cascaded", NULL};
    static const char *const truths[] = {"true", "false", "on", "off", "yes", "no", "1", "0", NULL};
    int64_t number;
    const char *text = ddl_text_of(e->arg);
    if (!text)
        text = ddl_int_of(e->arg, &number) ? arena_printf(d->arena, "%lld", (long long)number)
                                           : "true";
    bool checks = strcmp(e->name, CHECK_OPTION) == 0;
    if (!checks && strcmp(e->name, "security_barrier") && strcmp(e->name, "security_invoker"))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", e->name);
    *value = find_word(checks ? levels : truths, text);
    if (*value)
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for %s option \"%s\": %s",
            checks ? "enum" : "boolean", e->name, text);
    return checks ? err_detail(err, "Valid values are \"local\" and \"cascaded\".") : err->code;
}

static bool has_check_option(const struct cat_relation *r)
{
    return cat_option_value(r->options, r->n_options, CHECK_OPTION) != NULL;
}

static int set_options(struct ddl *d, struct cat_object *view, const struct ast_list *options,
                       bool reset, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        const char *value = NULL;
        if (!reset && read_option(d, e, &value, err))
            return err->code;
        set_option(view, e->name, value);
    }
    return 0;
}

/* Stores the view, and then fails if it has a check option but is not automatically updatable. The
 * view is stored first because that test looks it up in the catalog. */
static int put_checked(struct ddl *d, const struct cat_object *old, struct cat_object *take_view,
                       struct err *err)
{
    struct view_updatable how;
    int rc = ddl_put(d, old, take_view, err);
    if (rc || !has_check_option(take_view->relation))
        return rc;
    rc = write_view_examine(&d->po, take_view, false, PLAN_SELECT, false, d->arena, &how, err);
    if (rc || how.any_column)
        return rc;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "WITH CHECK OPTION is supported only on automatically updatable views");
    return err_hint(err, "%s",
                    how.why_not ? how.why_not
                                : "Views that have no updatable columns are not automatically "
                                  "updatable.");
}

int ddl_view_put(struct ddl *d, const struct cat_object *old, struct cat_object *take_view,
                 const struct ast_view_stmt *stmt, struct err *err)
{
    take_view->relation->n_options = 0;
    int rc = set_options(d, take_view, stmt->options, false, err);
    if (!rc && stmt->check_option != AST_CHECK_NONE && has_check_option(take_view->relation))
        rc = err_set(err, ERR_INVALID_PARAMETER_VALUE,
                     "parameter \"" CHECK_OPTION "\" specified more than once");
    if (rc) {
        cat_object_unref(take_view);
        return rc;
    }
    if (stmt->check_option != AST_CHECK_NONE)
        set_option(take_view, CHECK_OPTION,
                   stmt->check_option == AST_CHECK_LOCAL ? "local" : "cascaded");
    return put_checked(d, old, take_view, err);
}

int ddl_view_set_options(struct ddl *d, const struct cat_object *old,
                         const struct ast_list *options, bool reset, struct err *err)
{
    struct cat_object *view = cat_object_copy(old);
    int rc = set_options(d, view, options, reset, err);
    if (!rc)
        return put_checked(d, old, view, err);
    cat_object_unref(view);
    return rc;
}

/* table_plan.c: merges the types that each file would get alone. */
#include "client/files/table_plan.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/files/destination.h"
#include "client/files/spelling.h"

const struct table_plan_column *table_plan_find(const struct table_plan *plan, const char *name)
{
    for (int i = 0; i < plan->count; i++)
        if (strcmp(plan->columns[i].name, name) == 0)
            return &plan->columns[i];
    return NULL;
}

/* Returns a type that holds the values or elements of two different types. */
static const char *widen_elements(const char *a, const char *b)
{
    static const struct {
        const char *members, *type;
    } families[] = {
        {"integer|bigint|", "bigint"},
        {"integer|real|double precision|", "double precision"},
        {"integer|bigint|real|double precision|numeric|", "numeric"},
        {"date|timestamp|", "timestamp"},
        {"time|interval|", "interval"},
    };
    for (size_t i = 0; i < sizeof families / sizeof *families; i++)
        if (spelling_is_one_of((struct field){a, strcspn(a, "([")}, families[i].members) &&
            spelling_is_one_of((struct field){b, strcspn(b, "([")}, families[i].members))
            return families[i].type;
    return "text";
}

static void widen(struct table_plan_column *c, const char *type)
{
    if (!strncmp(c->type, "geometry", strlen("geometry")) &&
        !strncmp(type, "geometry", strlen("geometry"))) {
        const char *own = strpbrk(c->type, "Z,"), *rest = strpbrk(type, "Z,"); /* Z, M and SRID. */
        if (own && rest && strcmp(own, rest) == 0)
            snprintf(c->type, sizeof c->type, "geometry(Geometry%s", rest);
        else
            snprintf(c->type, sizeof c->type, "geometry");
        return;
    }
    int array_count = (strchr(c->type, '[') != NULL) + (strchr(type, '[') != NULL);
    snprintf(c->type, sizeof c->type, "%s%s",
             array_count == 1 ? "text" : widen_elements(c->type, type),
             array_count == 2 ? "[]" : "");
}

/* Compares headings without case and punctuation, but with symbols such as $ and %. */
static bool is_same_heading(const char *a, const char *b)
{
    static const char punctuation[] = " \t\r\n_-.,:/?'()[]";
    for (;; a++, b++) {
        a += strspn(a, punctuation);
        b += strspn(b, punctuation);
        if (!*a || tolower((uint8_t)*a) != tolower((uint8_t)*b))
            return !*a && !*b;
    }
}

static int check_heading(const struct table_plan *plan, const struct table_plan_column *c,
                         const char *heading, struct err *err)
{
    if (is_same_heading(c->heading, heading))
        return 0;
    /* Similar headings of one file may come in another order in the next. */
    for (int i = 0; i < plan->count; i++)
        if (is_same_heading(plan->columns[i].heading, heading))
            return 0;
    err_set(err, ERR_AMBIGUOUS_COLUMN,
            "it is unclear whether the heading \"%s\" means the same as \"%s\" in an earlier file",
            heading, c->heading);
    return err_hint(err, "Give both the same heading for one column, or different words for two.");
}

static int add_column(struct table_plan *plan, const struct mapping *m, int column, struct err *err)
{
    const struct source_column *from = &m->source->columns[column];
    const struct table_plan_column *found = table_plan_find(plan, m->columns[column].name);
    const char *type = mapping_infer_type(m, column);
    bool has_values = (*from->type && !from->is_untyped) || m->columns[column].values;
    if (!found && plan->count == SOURCE_COLUMNS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the files have more than 1600 columns");
    if (found && check_heading(plan, found, from->name, err))
        return err->code;
    struct table_plan_column *c = &plan->columns[found ? found - plan->columns : plan->count++];
    if (!found)
        c->heading = mem_strdup(from->name);
    memcpy(c->name, m->columns[column].name, sizeof c->name);
    if (!found && from->exported_type) {
        c->exported_type = mem_strdup(from->exported_type);
    } else if (c->exported_type &&
               (!from->exported_type || strcmp(c->exported_type, from->exported_type) != 0)) {
        free(c->exported_type);
        c->exported_type = NULL;
    }
    if (!c->has_values && (has_values || !strchr(c->type, '[')))
        snprintf(c->type, sizeof c->type, "%s", type);
    else if (has_values && strcmp(c->type, type) != 0)
        widen(c, type);
    c->has_values |= has_values;
    return 0;
}

int table_plan_add(struct table_plan *plan, struct source *s, struct err *err)
{
    struct mapping *m = mem_zalloc(1, sizeof *m);
    m->source = s;
    int code = mapping_sample(m, err) ? err->code : destination_name_columns(m, err);
    for (int i = 0; !code && i < s->column_count; i++)
        if (m->columns[i].is_loaded)
            code = add_column(plan, m, i, err);
    mapping_destroy(m);
    return code;
}

void table_plan_destroy(struct table_plan *plan)
{
    for (int i = 0; i < plan->count; i++) {
        free(plan->columns[i].exported_type);
        free(plan->columns[i].heading);
    }
    free(plan);
}

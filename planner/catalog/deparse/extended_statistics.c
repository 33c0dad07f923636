/* extended_statistics.c: stores and prints the objects of CREATE STATISTICS. */
#include "planner/catalog/deparse/extended_statistics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/index_kind.h"

const struct column_group_kind column_group_kinds[COLUMN_GROUP_KINDS] = {
    {'d', "ndistinct"}, {'f', "dependencies"}, {'m', "mcv"}};

static const char *const expression_names[COLUMN_GROUP_MAX] = {
    "expression0", "expression1", "expression2", "expression3",
    "expression4", "expression5", "expression6", "expression7"};

struct column_group column_group_of(const struct cat_object *obj)
{
    struct column_group group = {0};
    const char *keys = cat_attribute(obj, "keys"), *kinds = cat_attribute(obj, "kinds");
    for (char *end; keys && *keys && group.n < COLUMN_GROUP_MAX; keys = end)
        group.attnums[group.n++] = strtol(keys, &end, 10);
    (void)snprintf(group.kinds, sizeof group.kinds, "%s", kinds ? kinds : "");
    for (uint32_t i = 0; group.n + i < COLUMN_GROUP_MAX; i++)
        if (cat_attribute(obj, expression_names[i]))
            group.expressions[group.expression_count++] = cat_attribute(obj, expression_names[i]);
    return group;
}

bool column_group_uses(const struct column_group *group, int32_t attnum)
{
    for (uint32_t i = 0; i < group->n; i++)
        if (group->attnums[i] == attnum)
            return true;
    for (uint32_t i = 0; i < group->expression_count; i++)
        if (bound_uses(group->expressions[i], attnum))
            return true;
    return false;
}

bool column_group_add(struct column_group *group, int32_t attnum)
{
    uint32_t at = group->n++;
    for (; at && group->attnums[at - 1] > attnum; at--)
        group->attnums[at] = group->attnums[at - 1];
    group->attnums[at] = attnum;
    return !at || group->attnums[at - 1] != attnum;
}

void column_group_put(struct cat_object *obj, const struct column_group *group)
{
    struct buf keys = {0};
    for (uint32_t i = 0; i < group->n; i++)
        buf_printf(&keys, "%s%d", i ? " " : "", (int)group->attnums[i]);
    cat_set_attribute(obj, "keys", buf_text(&keys));
    cat_set_attribute(obj, "kinds", group->kinds);
    for (uint32_t i = 0; i < group->expression_count; i++)
        cat_set_attribute(obj, expression_names[i], group->expressions[i]);
    buf_done(&keys);
}

static void print_head(const struct catalog_view *v, const struct cat_object *obj,
                       const char *kinds, struct buf *out)
{
    const char *schema = catalog_view_namespace_name(v, obj->namespace_oid), *before = " (";
    buf_put_text(out, "CREATE STATISTICS ");
    system_def_name(out, obj->namespace_oid == v->temp_oid || !schema ? "pg_temp" : schema);
    buf_put_u8(out, '.');
    system_def_name(out, obj->name);
    for (uint32_t i = 0; strlen(kinds) < COLUMN_GROUP_KINDS && i < COLUMN_GROUP_KINDS; i++) {
        if (!strchr(kinds, column_group_kinds[i].letter))
            continue;
        buf_printf(out, "%s%s", before, column_group_kinds[i].name);
        before = ", ";
    }
    buf_put_text(out, *before == ',' ? ") ON " : " ON ");
}

int column_group_print(const struct catalog_view *v, const struct cat_object *obj, bool whole,
                       struct buf *out, struct err *err)
{
    const struct cat_object *table = catalog_view_object(v, obj->parent_oid);
    if (bug_if(!table, err))
        return err->code;
    struct column_group group = column_group_of(obj);
    if (whole)
        print_head(v, obj, group.kinds, out);
    for (uint32_t i = 0; i < group.n; i++) {
        const struct cat_column *c = cat_column_at(table->relation, (int32_t)group.attnums[i]);
        buf_put_text(out, i ? ", " : "");
        system_def_name(out, c ? c->name : "?");
    }
    for (uint32_t i = 0; i < group.expression_count; i++) {
        buf_put_text(out, i || group.n ? ", " : "");
        if (system_def_list_item(v, table, group.expressions[i], out, err))
            return err->code;
    }
    if (whole) {
        buf_put_text(out, " FROM ");
        system_def_relation(v, table, false, out);
    }
    return 0;
}

/* ddl_enum_remove.c: removes a label that nothing uses from an enum.
 *
 * A value can lie at any depth in arrays, domains and composite types. The label therefore first
 * gets a unique name, and the columns that can hold it are searched in their text form.
 */
#include <ctype.h>
#include <string.h>

#include "base/cluster_version.h"
#include "parser/ast_print.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/dependency.h"
#include "server/schema/type/ddl_type.h"
#include "storage/kv_cluster_version.h"
#include "types/stored/stored_name.h"

struct removal {
    struct ddl *d;
    const struct cat_object *type, **holders;
    uint32_t holder_count;
    const struct user_label *label;
    const char *unique_name, *marker;
    const struct cat_object *searched;
    bool is_used;
};

static const char *name_attribute(struct ddl *d, int64_t place)
{
    return arena_printf(d->arena, "removed %lld", (long long)place);
}

bool ddl_enum_was_removed(struct ddl *d, const struct cat_object *type, int64_t place)
{
    return type->n_settings && cat_attribute(type, name_attribute(d, place));
}

/* Labels of other enums have the same markers. They are told apart by the cast that follows, or by
 * the type of the default's column. Any other marker counts as a use. */
static void search_text(void *ctx, const struct cat_text *text)
{
    struct removal *r = ctx;
    for (const char *at = text->text, *end; at && (at = strstr(at, r->marker));) {
        const char *start = at;
        at += strlen(r->marker);
        const char *quote = strchr(at, '\'');
        struct cat_column cast = {0};
        const struct cat_column *column = NULL;
        if (isdigit((unsigned char)*at) || !quote)
            continue;
        if (strncmp(quote, "'::", 3) == 0 &&
            stored_name_find(quote, &cast.type_oid, &end) == quote + 3)
            column = &cast;
        else if (text->part == CAT_DEFAULT && r->searched->relation && start == text->text + 1 &&
                 !quote[1])
            column = cat_column_at(r->searched->relation, (int32_t)text->number);
        r->is_used |= !column || catalog_column_holds(column, r->holders, r->holder_count);
    }
}

static int note_row(void *ctx, struct batch *batch, struct err *err)
{
    ((struct removal *)ctx)->is_used |= batch_count(batch) > 0;
    return 0;
}

static int search_rows(struct removal *r, const struct cat_object *table, struct err *err)
{
    struct ddl *d = r->d;
    for (uint32_t i = 0;
         !r->is_used && !table->relation->is_foreign && i < table->relation->n_columns; i++) {
        const struct cat_column *c = &table->relation->columns[i];
        if (!catalog_column_holds(c, r->holders, r->holder_count))
            continue;
        const char *sql = arena_printf(d->arena,
                                       "SELECT 1 FROM ONLY %s WHERE "
                                       "pg_catalog.textlike(pg_catalog.concat(%s), '%%%s%%') "
                                       "LIMIT 1",
                                       stored_name_quoted(d->arena, table->oid),
                                       ast_print_name(d->arena, c->name), r->unique_name);
        if (ddl_run_latest(d, sql, note_row, r, err))
            return err->code;
    }
    /* The statistics may list the label, and a writer with an older catalog could store it. */
    struct cat_object *copy = cat_object_copy(table);
    copy->relation->statistics = NULL;
    return ddl_put_unless(ddl_oblige_writers(d, table, copy, err), d, table, copy, err);
}

static int search_object(struct removal *r, const struct cat_object *obj, bool with_rows,
                         struct err *err)
{
    const struct cat_relation *relation = obj->relation;
    r->searched = obj;
    cat_texts_visit(obj, search_text, r);
    for (uint32_t i = 1; relation && i < relation->partition_bound.n; i++) {
        const char *bound = relation->partition_bound.items[i];
        r->is_used |= bound[0] == PARTITION_QUOTED && strcmp(bound + 1, r->label->name) == 0;
    }
    if (with_rows && relation && relation->schema && !relation->unpopulated &&
        search_rows(r, obj, err))
        return err->code;
    if (!r->is_used)
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "cannot remove label \"%s\" of enum \"%s\" because \"%s\" uses it", r->label->name,
            r->type->name, obj->name);
    return err_hint(err, "Change the rows and definitions that have the label first.");
}

static int check_unused(struct removal *r, struct err *err)
{
    struct ddl *d = r->d;
    for (uint32_t i = 0; i < r->holder_count; i++) {
        uint32_t oid = r->holders[i]->oid;
        if (ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err))
            return err->code;
        const struct cat_object *obj = catalog_view_object(d->view, oid);
        if (obj && search_object(r, obj, true, err))
            return err->code;
        for (uint64_t at = 0; (obj = catalog_view_next_dependant(d->view, oid, &at));)
            if (search_object(r, obj, false, err))
                return err->code;
    }
    const struct cat_object **now;
    bool is_same = catalog_type_holders(d->view, r->type, d->arena, &now) == r->holder_count;
    for (uint32_t i = 0; is_same && i < r->holder_count; i++)
        is_same = now[i]->oid == r->holders[i]->oid;
    return is_same ? 0 : ddl_again(d, r->type->name, err);
}

int ddl_enum_remove_label(struct ddl *d, const struct cat_object *type, uint32_t index,
                          struct err *err)
{
    struct removal r = {d, type, .label = &type->type->labels.items[index]};
    struct buf marker = {0};
    stored_name_put_label(&marker, r.label->place);
    r.marker = arena_take_text(d->arena, &marker);
    r.unique_name = arena_printf(d->arena, "removed-%u-%u-label", type->oid, r.label->oid);
    r.holder_count = catalog_type_holders(d->view, type, d->arena, &r.holders);
    struct cat_object *copy = cat_object_copy(type);
    copy->type->labels.items[index].name = arena_strdup(copy->arena, r.unique_name);
    if (ddl_put(d, type, copy, err) || check_unused(&r, err))
        return err->code;
    const struct cat_object *renamed = catalog_view_object(d->view, type->oid);
    copy = cat_object_copy(renamed);
    struct user_labels *labels = &copy->type->labels;
    labels->n--;
    memmove(&labels->items[index], &labels->items[index + 1],
            (labels->n - index) * sizeof *labels->items);
    cat_set_attribute(copy, name_attribute(d, r.label->place), "true");
    return ddl_put(d, renamed, copy, err);
}

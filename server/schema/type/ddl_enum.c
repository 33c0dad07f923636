/* ddl_enum.c: CREATE TYPE ... AS ENUM, and ALTER TYPE ... ADD VALUE and RENAME VALUE.
 *
 * Rows store a label's sort position (`place`) instead of its name, so none of these commands
 * rewrites a table or waits for its users.
 */
#include <string.h>

#include "planner/bind/bind_partition.h"
#include "planner/catalog/deparse/partition.h"
#include "server/schema/type/ddl_type.h"
#include "types/stored/stored_name.h"

/* The gap between the sort positions of labels that are added at either end of the enum. */
#define PLACE_STEP (INT64_C(1) << 46)
enum { LABEL_BYTES_MAX = 63, LABELS_MAX = 32768 };

static const struct user_label *find_label(const struct cat_object *obj, const char *name)
{
    return user_label_named(&obj->type->labels, name, strlen(name));
}

static int check_label(const char *name, struct err *err)
{
    bool is_reserved = stored_name_read_label(name, strlen(name), &(int64_t){0});
    if (strlen(name) <= LABEL_BYTES_MAX && !is_reserved)
        return 0;
    err_set(err, ERR_INVALID_NAME, "invalid enum label \"%s\"", name);
    return is_reserved ? err_detail(err, "Labels cannot consist of U+0001 and a number.")
                       : err_detail(err, "Labels must be %d bytes or less.", LABEL_BYTES_MAX);
}

static int refuse_many(struct err *err)
{
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "an enum can have at most %d labels",
                   LABELS_MAX);
}

/* Returns the sort position for a new label between the labels `at` - 1 and `at`.
 *
 * Labels are often added in a series, for example always before a catch-all label. A series shows
 * up as a smaller gap next to the one being split. The new label is placed toward that side, and
 * the n-th label of the series takes only 1 / (n + 1) of the gap. The gap therefore shrinks slowly
 * instead of halving each time. OIDs cannot be used to detect a series, because each node allocates
 * from its own range.
 */
static int64_t split_gap(const struct user_labels *labels, uint32_t at)
{
    const struct user_label *above = &labels->items[at], *below = above - 1;
    int64_t gap = above->place - below->place;
    int64_t gap_below = at > 1 ? below->place - below[-1].place : INT64_MAX;
    int64_t gap_above = at + 1 < labels->n ? above[1].place - above->place : INT64_MAX;
    int64_t step = gap_below < gap_above ? gap_below : gap_above;
    int64_t away = gap / ((gap + 1) / step + 2);
    away += away == 0;
    return gap_below < gap_above ? below->place + away : above->place - away;
}

static int find_place(struct ddl *d, const struct cat_object *obj, uint32_t at, int64_t *place,
                      struct err *err)
{
    const struct user_labels *labels = &obj->type->labels;
    const struct user_label *below = at ? &labels->items[at - 1] : NULL;
    const struct user_label *above = at < labels->n ? &labels->items[at] : NULL;
    if (!below || !above) {
        *place = below ? below->place + PLACE_STEP : above ? above->place - PLACE_STEP : 0;
        while (ddl_enum_was_removed(d, obj, *place))
            ++*place;
        return 0;
    }
    if (above->place - below->place > 1) {
        *place = split_gap(labels, at);
        while (ddl_enum_was_removed(d, obj, *place))
            ++*place;
        if (*place < above->place)
            return 0;
    }
    err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
            "no sort position is left between enum labels \"%s\" and \"%s\"", below->name,
            above->name);
    return err_hint(err, "Create a new type, and convert the columns with ALTER COLUMN ... TYPE.");
}

/* Inserts the label `name` at index `at`. The array of labels must have room for one more. */
static int insert_label(struct ddl *d, struct cat_object *obj, uint32_t at, const char *name,
                        struct err *err)
{
    struct user_labels *labels = &obj->type->labels;
    struct user_label label = {.name = arena_strdup(obj->arena, name)};
    int rc = check_label(name, err);
    if (!rc)
        rc = find_place(d, obj, at, &label.place, err);
    if (!rc)
        rc = ddl_oid(d, &label.oid, err);
    if (rc)
        return rc;
    memmove(&labels->items[at + 1], &labels->items[at], (labels->n++ - at) * sizeof label);
    labels->items[at] = label;
    task_tick(d->task, 1 + labels->n / 16);
    return task_check(d->task, err);
}

int ddl_create_enum(struct ddl *d, const struct ast_create_enum_stmt *stmt, struct err *err)
{
    struct cat_object *obj;
    uint32_t n = ast_count(stmt->values);
    int rc = n > LABELS_MAX ? refuse_many(err) : ddl_new_type(d, stmt->name, 'e', &obj, err);
    if (rc)
        return rc;
    obj->type->labels.items = arena_array(obj->arena, struct user_label, n + 1);
    for (uint32_t i = 0; i < n && !rc; i++) {
        const char *name = ast_string_at(stmt->values, i);
        rc = find_label(obj, name) ? err_set(err, ERR_UNIQUE_VIOLATION,
                                             "enum label \"%s\" is given more than once", name)
                                   : insert_label(d, obj, i, name, err);
    }
    return ddl_put_unless(rc, d, NULL, obj, err);
}

static int find_existing(const struct cat_object *obj, const char *name, uint32_t *at,
                         struct err *err)
{
    const struct user_label *label = find_label(obj, name);
    if (!label)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "\"%s\" is not an existing enum label",
                       name);
    *at = (uint32_t)(label - obj->type->labels.items);
    return 0;
}

static int add_value(struct ddl *d, struct cat_object *obj, const struct ast_alter_enum_stmt *stmt,
                     struct err *err)
{
    struct user_labels *labels = &obj->type->labels;
    uint32_t at = labels->n;
    if (labels->n >= LABELS_MAX)
        return refuse_many(err);
    if (stmt->neighbor && find_existing(obj, stmt->neighbor, &at, err))
        return err->code;
    struct user_label *grown = arena_array(obj->arena, struct user_label, labels->n + 1);
    memcpy(grown, labels->items, labels->n * sizeof *grown);
    labels->items = grown;
    return insert_label(d, obj, at + (stmt->neighbor && stmt->after), stmt->new_value, err);
}

/* ---- renaming labels in partition bounds, which store them by name ---- */

struct renaming {
    const struct cat_object *type;
    const char *from, *to; /* The old and new label, in the stored format of partition bounds. */
};

static int rename_in_bound(struct ddl *d, const struct renaming *r, uint32_t oid,
                           const uint32_t *types, uint32_t n_parts, struct err *err)
{
    int rc = ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err);
    const struct cat_object *old = rc ? NULL : catalog_view_object(d->view, oid);
    if (!old)
        return rc;
    struct cat_object *copy = cat_object_copy(old);
    struct cat_texts *bound = &copy->relation->partition_bound;
    for (uint32_t i = 1; i < bound->n; i++)
        if (types[(i - 1) % n_parts] == r->type->oid && strcmp(bound->items[i], r->from) == 0)
            bound->items[i] = arena_strdup(copy->arena, r->to);
    return ddl_put(d, old, copy, err);
}

static int rename_in_partitions(struct ddl *d, const struct renaming *r,
                                const struct cat_object *table, struct err *err)
{
    const struct cat_object **holders, *partition;
    struct expr *key[PARTITION_KEYS_MAX];
    uint32_t types[PARTITION_KEYS_MAX], n = partition_count(&table->relation->partition_key);
    uint32_t n_holders = catalog_type_holders(d->view, r->type, d->arena, &holders);
    bool uses = false;
    int rc = bind_partition_types(&d->po, table, d->arena, key, err);
    for (uint32_t i = 0; i < n && !rc; i++) {
        types[i] = key[i]->type;
        uses |= types[i] == r->type->oid;
        if (types[i] != r->type->oid &&
            catalog_column_holds(&(struct cat_column){.type_oid = types[i]}, holders, n_holders))
            rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                         "cannot rename a label that is used in the partition key of \"%s\"",
                         table->name);
    }
    if (!rc && uses)
        rc = ddl_lock_object(d, table->oid, KV_SHARE_UPDATE_EXCLUSIVE, err);
    for (uint64_t at = 0; !rc && uses && (partition = partition_next(d->view, table, &at));)
        rc = rename_in_bound(d, r, partition->oid, types, n, err);
    return rc;
}

static int rename_in_bounds(struct ddl *d, const struct cat_object *type,
                            const struct ast_alter_enum_stmt *stmt, struct err *err)
{
    struct renaming r = {type, arena_printf(d->arena, "%c%s", PARTITION_QUOTED, stmt->old_value),
                         arena_printf(d->arena, "%c%s", PARTITION_QUOTED, stmt->new_value)};
    const struct cat_object *table;
    int rc = 0;
    for (uint64_t at = 0; !rc && (table = catalog_view_next(d->view, CLASS_RELATION, &at));) {
        task_tick(d->task, 2);
        if (is_partitioned(table) &&
            partition_kind(&table->relation->partition_key) != PARTITION_HASH)
            rc = rename_in_partitions(d, &r, table, err);
    }
    return rc;
}

int ddl_alter_enum(struct ddl *d, const struct ast_alter_enum_stmt *stmt, struct err *err)
{
    const struct cat_object *old;
    uint32_t at = 0;
    int rc = ddl_find_object(d, AST_OBJ_TYPE, ddl_name_node(d, stmt->name),
                             KV_SHARE_UPDATE_EXCLUSIVE, false, &old, err);
    if (!rc && !type_is_enum(old->oid))
        rc = err_set(err, ERR_WRONG_OBJECT_TYPE, "%s is not an enum",
                     ddl_type_name(d, cat_object_type(old)));
    if (!rc)
        rc = check_label(stmt->new_value, err);
    if (!rc && stmt->old_value)
        rc = find_existing(old, stmt->old_value, &at, err);
    if (rc)
        return rc;
    if (find_label(old, stmt->new_value)) {
        if (!stmt->if_not_exists)
            return err_set(err, ERR_DUPLICATE_OBJECT, "enum label \"%s\" already exists",
                           stmt->new_value);
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_OBJECT,
                       "enum label \"%s\" already exists, skipping", stmt->new_value);
        return 0;
    }
    struct cat_object *copy = cat_object_copy(old);
    if (stmt->old_value)
        copy->type->labels.items[at].name = arena_strdup(copy->arena, stmt->new_value);
    rc = stmt->old_value ? rename_in_bounds(d, old, stmt, err) : add_value(d, copy, stmt, err);
    return ddl_put_unless(rc, d, old, copy, err);
}

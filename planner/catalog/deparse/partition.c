/* partition.c: validates and navigates partitioned tables, and prints their keys and bounds. */
#include "planner/catalog/deparse/partition.h"

#include <stdlib.h>
#include <string.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/system_def.h"
#include "types/stored/stored_name.h"
#include "types/type/type.h"
#include "types/type/user_type.h"

static bool has_tags(const struct cat_texts *bound, const char *tags)
{
    for (uint32_t i = 0; i < partition_count(bound); i++)
        if (!*partition_item(bound, i) || !strchr(tags, *partition_item(bound, i)))
            return false;
    return partition_count(bound) > 0;
}

bool partition_is_sound(const struct cat_relation *r)
{
    const struct cat_texts *key = &r->partition_key, *bound = &r->partition_bound;
    if (key->n && (key->n < 2 || partition_count(key) > PARTITION_KEYS_MAX ||
                   !partition_kind(key) || !strchr("rlh", partition_kind(key))))
        return false;
    if (!bound->n)
        return true;
    switch (partition_kind(bound)) {
    case PARTITION_RANGE:
        return partition_count(bound) % 2 == 0 && has_tags(bound, "qp<>");
    case PARTITION_LIST:
        return has_tags(bound, "qpn");
    case PARTITION_HASH:
        return partition_count(bound) == 2 && has_tags(bound, "p") &&
               strtol(partition_item(bound, 0) + 1, NULL, 10) > 0;
    case PARTITION_DEFAULT:
        return true;
    }
    return false;
}

/* ---- the partition tree ---- */

const struct cat_object *partition_parent(const struct catalog_view *v,
                                          const struct cat_object *table)
{
    const struct cat_object *parent =
        is_partition(table) ? catalog_view_object(v, table->parent_oid) : NULL;
    return is_partitioned(parent) ? parent : NULL;
}

const struct cat_object *partition_next(const struct catalog_view *v,
                                        const struct cat_object *table, uint64_t *at)
{
    const struct cat_object *obj;
    do
        obj = is_partitioned(table) ? catalog_view_next_user(v, table->oid, at) : NULL;
    while (obj && (obj->parent_oid != table->oid || !is_partition(obj)));
    return obj;
}

const struct cat_object *partition_default(const struct catalog_view *v,
                                           const struct cat_object *table)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = partition_next(v, table, &at));)
        if (partition_kind(&obj->relation->partition_bound) == PARTITION_DEFAULT)
            break;
    return obj;
}

int32_t partition_key_column(const struct cat_object *table, uint32_t part)
{
    const char *text = partition_item(&table->relation->partition_key, part);
    char *end;
    if (text[0] != '"' || text[1] != 1 || text[2] != 'c')
        return 0;
    int32_t attnum = (int32_t)strtol(text + 3, &end, 10);
    return strcmp(end, "\"") == 0 ? attnum : 0;
}

/* ---- printing ---- */

static void put_quoted(const char *text, struct buf *out)
{
    buf_put_u8(out, '\'');
    for (; *text; text++) {
        if (*text == '\'')
            buf_put_u8(out, '\'');
        buf_put_u8(out, (uint8_t)*text);
    }
    buf_put_u8(out, '\'');
}

static bool is_finite(const char *value)
{
    return *value != PARTITION_MIN && *value != PARTITION_MAX;
}

/* Appends the first `n` parts of the partition key, each in parentheses. */
static void put_parts(const struct cat_texts *key, uint32_t n, struct buf *out)
{
    for (uint32_t i = 0; i < n; i++)
        buf_printf(out, "%s(%s)", i ? ", " : "", partition_item(key, i));
}

/* Appends one value of a range bound. Record operators cannot infer a literal's type. For an
 * expression, whose type the catalog lacks, COALESCE supplies it. */
static void put_limit(const struct cat_object *table, uint32_t part, const char *text,
                      struct buf *out)
{
    int32_t attnum = partition_key_column(table, part);
    const struct cat_column *column = attnum ? cat_column_at(table->relation, attnum) : NULL;
    if (!column && *text == '(') {
        buf_put_text(out, "COALESCE(");
        put_quoted(text, out);
        buf_printf(out, ", %s)", partition_item(&table->relation->partition_key, part));
        return;
    }

    put_quoted(text, out);
    if (column && type_is_record(column->type_oid)) {
        buf_put_text(out, "::");
        stored_name_put(out, column->type_oid);
    }
    /* A literal of the type name has the collation "C", which wins over the default one. */
    if (column && column->collation == COLLATION_DEFAULT && column->type_oid == TYPE_NAME)
        buf_put_text(out, "::pg_catalog.text");
    if (column && column->collation == COLLATION_DEFAULT && column->type_oid == TYPE_NAME_ARRAY)
        buf_put_text(out, "::pg_catalog.name[] COLLATE pg_catalog.\"default\"");
}

/* Appends the condition for the lower or upper bound of a range partition. MINVALUE and MAXVALUE
 * end the compared prefix: (a, b) >= (1, MINVALUE) becomes a >= 1, and (a, b) >= (1, MAXVALUE)
 * becomes a > 1. */
static void put_side(const struct cat_object *table, const char *const *values, bool upper,
                     struct buf *out)
{
    const struct cat_texts *key = &table->relation->partition_key;
    uint32_t n = 0;
    while (n < partition_count(key) && is_finite(values[n]))
        n++;
    bool to_max = n < partition_count(key) && *values[n] == PARTITION_MAX;
    if (!n)
        return;
    buf_put_text(out, " AND (");
    put_parts(key, n, out);
    buf_printf(out, ") %s (", upper ? (to_max ? "<=" : "<") : (to_max ? ">" : ">="));
    for (uint32_t i = 0; i < n; i++) {
        buf_put_text(out, i ? ", " : "");
        put_limit(table, i, values[i] + 1, out);
    }
    buf_put_text(out, ")");
}

/* The catalog lacks the type of an expression, but the text of a record has parentheses. */
static bool may_be_record(const struct cat_object *table, const struct cat_texts *bound,
                          uint32_t part)
{
    int32_t attnum = partition_key_column(table, part);
    const struct cat_column *column = attnum ? cat_column_at(table->relation, attnum) : NULL;
    if (column)
        return type_is_record(column->type_oid);

    uint32_t part_count = partition_count(&table->relation->partition_key);
    for (uint32_t i = part; i < partition_count(bound); i += part_count) {
        const char *value = partition_item(bound, i);
        if (is_finite(value) && *value != PARTITION_NULL)
            return value[1] == '(';
    }
    return true;
}

bool partition_accepts_null(const struct cat_texts *bound)
{
    for (uint32_t i = 0; i < partition_count(bound); i++)
        if (*partition_item(bound, i) == PARTITION_NULL)
            return true;
    return partition_kind(bound) == PARTITION_DEFAULT;
}

bool partition_may_have_misplaced(const struct cat_object *table, const struct cat_texts *bound)
{
    if (!partition_accepts_null(bound))
        return false;
    for (uint32_t part = 0; part < partition_count(&table->relation->partition_key); part++)
        if (may_be_record(table, bound, part))
            return true;
    return false;
}

/* Appends the test that a key part is null if the bound accepts that, and otherwise that it is not.
 * IS NULL examines the fields of a record, which is wanted only with `tests_fields`. */
static void put_null_test(const struct cat_object *table, const struct cat_texts *bound,
                          uint32_t part, bool tests_fields, struct buf *out)
{
    const char *key = partition_item(&table->relation->partition_key, part);
    bool is_null = partition_accepts_null(bound);
    if (tests_fields || !may_be_record(table, bound, part))
        buf_printf(out, "(%s) IS %sNULL", key, is_null ? "" : "NOT ");
    else
        buf_printf(out, "(%s) IS %sDISTINCT FROM NULL", key, is_null ? "NOT " : "");
}

static void put_list(const char *key, const struct cat_texts *bound, struct buf *out)
{
    bool has_null = partition_accepts_null(bound);
    uint32_t n = 0;
    for (uint32_t i = 0; i < partition_count(bound); i++) {
        if (*partition_item(bound, i) == PARTITION_NULL)
            continue;
        if (n++)
            buf_put_text(out, ", ");
        else
            buf_printf(out, " %s (%s) IN (", has_null ? "OR" : "AND", key);
        put_quoted(partition_item(bound, i) + 1, out);
    }
    buf_put_text(out, n ? ")" : "");
}

static void put_within(const struct cat_object *table, const struct cat_texts *bound,
                       bool tests_fields, struct buf *out)
{
    const struct cat_texts *key = &table->relation->partition_key;
    uint32_t n = partition_count(key);
    if (partition_kind(bound) == PARTITION_LIST) {
        put_null_test(table, bound, 0, tests_fields, out);
        put_list(partition_item(key, 0), bound, out);
    } else if (partition_kind(bound) == PARTITION_RANGE) {
        for (uint32_t part = 0; part < n; part++) {
            buf_put_text(out, part ? " AND " : "");
            put_null_test(table, bound, part, tests_fields, out);
        }
        put_side(table, bound->items + 1, false, out);
        put_side(table, bound->items + 1 + n, true, out);
    } else {
        buf_printf(out, "pg_catalog.satisfies_hash_partition('%u', %s, %s, ", table->oid,
                   partition_item(bound, 0) + 1, partition_item(bound, 1) + 1);
        put_parts(key, n, out);
        buf_put_text(out, ")");
    }
}

static void put_condition(const struct catalog_view *v, const struct cat_object *table,
                          const struct cat_texts *bound, bool tests_fields, struct buf *out)
{
    if (partition_kind(bound) != PARTITION_DEFAULT) {
        put_within(table, bound, tests_fields, out);
        return;
    }
    const struct cat_object *other;
    uint32_t n = 0;
    for (uint64_t at = 0; (other = partition_next(v, table, &at));) {
        if (partition_kind(&other->relation->partition_bound) == PARTITION_DEFAULT)
            continue;
        buf_put_text(out, n++ ? ") OR (" : "NOT ((");
        put_within(table, &other->relation->partition_bound, tests_fields, out);
    }
    buf_put_text(out, n ? "))" : "true");
}

void partition_put_condition(const struct catalog_view *v, const struct cat_object *table,
                             const struct cat_texts *bound, struct buf *out)
{
    put_condition(v, table, bound, false, out);
}

void partition_put_lenient_condition(const struct catalog_view *v, const struct cat_object *table,
                                     const struct cat_texts *bound, struct buf *out)
{
    put_condition(v, table, bound, false, out);
    if (partition_may_have_misplaced(table, bound)) {
        buf_put_text(out, " OR ");
        put_condition(v, table, bound, true, out);
    }
}

int partition_put_key_parts(const struct catalog_view *v, const struct cat_object *table,
                            struct buf *out, struct err *err)
{
    const struct cat_texts *key = &table->relation->partition_key;
    struct catalog_view reader = *v; /* The text is only shown. */
    reader.env = v->env ? v->env : &type_env_default;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < partition_count(key); i++) {
        const char *text = partition_item(key, i);
        size_t name = strspn(text, "abcdefghijklmnopqrstuvwxyz_0123456789");
        bool bare = partition_key_column(table, i) ||
                    (name && text[name] == '(' && strchr(text, ')') == text + strlen(text) - 1);
        buf_printf(out, "%s%s", i ? ", " : "", bare ? "" : "(");
        rc = system_def_expr(&reader, text, table->oid, out, err);
        buf_put_text(out, bare ? "" : ")");
    }
    return rc;
}

int partition_put_key(const struct catalog_view *v, const struct cat_object *table, struct buf *out,
                      struct err *err)
{
    enum partition_kind kind = partition_kind(&table->relation->partition_key);
    buf_put_text(out, kind == PARTITION_RANGE  ? "RANGE ("
                      : kind == PARTITION_LIST ? "LIST ("
                                               : "HASH (");
    int rc = partition_put_key_parts(v, table, out, err);
    buf_put_text(out, ")");
    return rc;
}

static void put_values(const char *word, const char *const *values, uint32_t n, struct buf *out)
{
    buf_printf(out, " %s (", word);
    for (uint32_t i = 0; i < n; i++) {
        buf_put_text(out, i ? ", " : "");
        if (*values[i] == PARTITION_QUOTED)
            put_quoted(values[i] + 1, out);
        else
            buf_put_text(out, *values[i] == PARTITION_NULL  ? "NULL"
                              : *values[i] == PARTITION_MIN ? "MINVALUE"
                              : *values[i] == PARTITION_MAX ? "MAXVALUE"
                                                            : values[i] + 1);
    }
    buf_put_text(out, ")");
}

void partition_put_bound(const struct cat_texts *bound, struct buf *out)
{
    uint32_t n = partition_count(bound);
    buf_put_text(out, partition_kind(bound) == PARTITION_DEFAULT ? "DEFAULT" : "FOR VALUES");
    if (partition_kind(bound) == PARTITION_LIST) {
        put_values("IN", bound->items + 1, n, out);
    } else if (partition_kind(bound) == PARTITION_RANGE) {
        put_values("FROM", bound->items + 1, n / 2, out);
        put_values("TO", bound->items + 1 + n / 2, n / 2, out);
    } else if (partition_kind(bound) == PARTITION_HASH) {
        buf_printf(out, " WITH (modulus %s, remainder %s)", partition_item(bound, 0) + 1,
                   partition_item(bound, 1) + 1);
    }
}

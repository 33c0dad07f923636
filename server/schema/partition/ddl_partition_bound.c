/* ddl_partition_bound.c: converts PARTITION BY and FOR VALUES clauses to their stored form, and
 * checks bounds for overlaps. */
#include <stdlib.h>
#include <string.h>

#include "planner/bind/bind_partition.h"
#include "planner/bind/collate.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/index_kind.h"
#include "server/schema/common/ddl_column_name.h"
#include "server/schema/partition/ddl_partition.h"
#include "storage/kv_cluster_version.h"
#include "types/func/partition_hash.h"
#include "types/type/collator_nested.h"

enum { AM_BTREE = 403 };

static void begin_texts(struct arena *arena, enum partition_kind kind, uint32_t room,
                        struct cat_texts *out)
{
    *out = (struct cat_texts){.n = 1, .items = arena_array(arena, const char *, room + 1)};
    out->items[0] = arena_printf(arena, "%c", kind);
}

static enum partition_kind kind_of(enum ast_partition_strategy strategy)
{
    return strategy == AST_PARTITION_RANGE  ? PARTITION_RANGE
           : strategy == AST_PARTITION_LIST ? PARTITION_LIST
                                            : PARTITION_HASH;
}

/* ---- the partition key ---- */

static int check_part(struct ddl *d, const struct cat_object *table, enum partition_kind kind,
                      const char *bound, const struct expr *e, struct err *err)
{
    for (uint32_t i = 0; i < table->relation->n_columns; i++) {
        const struct cat_column *c = &table->relation->columns[i];
        if (!c->generated_expr || !bound_uses(bound, c->attnum))
            continue;
        err_set(err, ERR_INVALID_OBJECT_DEFINITION, "cannot use generated column in partition key");
        return err_detail(err, "Column \"%s\" is a generated column.", c->name);
    }
    /* Released versions accept an anonymous row. */
    if (d->view->pg_version >= PG_18 && (type_info(e->type)->flags & TYPE_PSEUDO))
        return err_set(err, ERR_INVALID_TABLE_DEFINITION, "partition key column has pseudo-type %s",
                       type_name(e->type, d->arena));
    if (!(expr_traits(e) & EXPR_HAS_COLUMN))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "cannot use constant expression as partition key");
    if (!opclass_default(AM_BTREE, e->type))
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "data type %s has no default operator class for access method \"%s\"",
                       type_name(e->type, d->arena), kind == PARTITION_HASH ? "hash" : "btree");
    if (kind == PARTITION_HASH && !partition_hash_supports(e->type))
        return session_unsupported(err, arena_printf(d->arena, "hash partitioning by type %s",
                                                     type_name(e->type, d->arena)));
    if (kind != PARTITION_HASH || partition_hash_is_plain(e->type))
        return 0;
    if (collation_is_nondeterministic(d->view, e->collation))
        return session_unsupported(
            err, "hash partitioning by an array with a nondeterministic collation");
    return 0;
}

/* Returns whether `names` is an operator class that behaves like the default one for `type`, such
 * as text_ops or varchar_ops for a varchar. */
static bool is_own_class(struct ddl *d, enum partition_kind kind, uint32_t type,
                         const struct ast_list *names)
{
    uint32_t n = ast_count(names);
    const char *name = ast_string_at(names, n - 1);
    const char *schema = n > 1 ? ast_string_at(names, n - 2) : NULL;
    const struct opclass_info *all = opclass_table(&n);
    const struct opclass_info *own =
        opclass_default(kind == PARTITION_HASH ? INDEX_HASH : INDEX_BTREE, type);
    for (uint32_t i = 0; own && i < n; i++)
        if (all[i].family == own->family && all[i].type == own->type &&
            strcmp(all[i].name, name) == 0)
            return catalog_builtin_is_in(d->view, all[i].oid, schema);
    return false;
}

static struct ast_node *add_collation(struct ddl *d, struct ast_node *value, struct ast_list *name)
{
    struct ast_collate_clause *clause = ast_new(d->arena, collate_clause);
    clause->arg = value;
    clause->name = name;
    return &clause->node;
}

/* Returns whether `e` computes a name with the default collation. The bounds of a range are
 * literals, whose collation "C" would win over that one unless the key states it. */
static bool needs_default_collation(const struct ddl *d, const struct expr *e)
{
    struct database_locale locale = database_locale_of(d->view);
    return e->op != EXPR_COLUMN && type_info(e->type)->collation == COLLATION_C &&
           e->collation == COLLATION_DEFAULT && e->derivation == COLLATE_IMPLICIT &&
           locale.rules.order;
}

static int read_part(struct ddl *d, struct cat_object *table, enum partition_kind kind,
                     const struct ast_index_elem *elem, const char **out, struct err *err)
{
    struct ast_node *written = elem->expr;
    struct expr *e;
    const char *bound;
    if (elem->name && ddl_column_name_is_system(table->relation, elem->name))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "cannot use system column \"%s\" in partition key", elem->name);
    if (elem->name && !cat_column_named(table->relation, elem->name)) {
        err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" named in partition key does not exist",
                elem->name);
        return ddl_position(d, &elem->node, err);
    }
    if (elem->name) {
        struct ast_column_ref *ref = ast_new(d->arena, column_ref);
        ref->fields = ast_name_list(d->arena, NULL, elem->name);
        written = &ref->node;
    }
    if (ast_count(elem->collation))
        written = add_collation(d, written, elem->collation);

    struct ast_node *unbound = ast_copy(d->arena, written);
    int rc = bind_table_expr(&d->po, written, table, 0, "index", d->arena, &bound, &e, err);
    if (!rc && kind == PARTITION_RANGE && needs_default_collation(d, e)) {
        written = add_collation(d, unbound, ast_name_list(d->arena, "pg_catalog", "default"));
        rc = bind_table_expr(&d->po, written, table, 0, "index", d->arena, &bound, &e, err);
    }
    if (rc == ERR_INVALID_OBJECT_DEFINITION)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "functions in partition key expression must be marked IMMUTABLE");
    if (rc)
        return rc;
    *out = arena_strdup(table->arena, bound);
    rc = check_part(d, table, kind, bound, e, err);
    if (!rc && ast_count(elem->opclass) && !is_own_class(d, kind, e->type, elem->opclass))
        return session_unsupported(
            err, "a partition key operator class whose ordering differs from the type's default");
    return rc;
}

int ddl_partition_set_key(struct ddl *d, struct cat_object *table,
                          const struct ast_partition_spec *spec, struct err *err)
{
    enum partition_kind kind = kind_of(spec->strategy);
    uint32_t n = ast_count(spec->elems);
    struct cat_texts key;
    if (n > PARTITION_KEYS_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS, "cannot partition using more than %d columns",
                       PARTITION_KEYS_MAX);
    if (n > 1 && kind == PARTITION_LIST)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "cannot use \"list\" partition strategy with more than one column");
    begin_texts(table->arena, kind, n, &key);
    for (uint32_t i = 0; i < n; i++)
        if (read_part(d, table, kind, ast_to(index_elem, spec->elems->items[i]),
                      &key.items[key.n++], err))
            return err->code;
    table->relation->partition_key = key;
    if (catalog_check_reference(table, err))
        return err->code;
    return 0;
}

/* ---- bound values ---- */

struct bounding {
    struct ddl *d;
    const struct cat_object *parent;
    struct expr *key[PARTITION_KEYS_MAX];
    uint32_t n_parts;
    /* The environment for converting bound values to and from text. It has the default format
     * settings, so that every session reads the values alike, but looks up names as this session
     * does. */
    struct type_env env;
    struct arena *arena;
    struct cat_texts *out;
};

static bool is_word(const struct ast_node *node, const char *word)
{
    const struct ast_list *fields = ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : 0;
    return ast_count(fields) == 1 && ast_is(string, fields->items[0]) &&
           strcmp(ast_string_at(fields, 0), word) == 0;
}

static const char *tag_text(struct bounding *b, uint32_t type, const char *text)
{
    bool is_number = *text != '-' && strspn(text, "0123456789.") == strlen(text);
    bool plain = is_number && (type == TYPE_INT4 || (type == TYPE_NUMERIC && strchr(text, '.')));
    if (type == TYPE_BOOL)
        return arena_printf(b->arena, "%c%s", PARTITION_PLAIN, *text == 't' ? "true" : "false");
    return arena_printf(b->arena, "%c%s", plain ? PARTITION_PLAIN : PARTITION_QUOTED, text);
}

static int read_value(struct bounding *b, uint32_t part, const struct ast_node *written,
                      const char **out, struct err *err)
{
    struct ddl *d = b->d;
    const struct cat_column *named =
        cat_column_at(b->parent->relation, partition_key_column(b->parent, part));
    struct cat_column column = {.name = named ? named->name : "?column?",
                                .type_oid = b->key[part]->type,
                                .typmod = b->key[part]->typmod};
    const char *bound;
    struct expr *e;
    struct buf text = {0};
    if (ast_is(column_ref, written))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot use column reference in partition bound expression");
    int rc = bind_default(&d->po, written, &column, d->arena, &bound, &e, err);
    if (rc == ERR_DATATYPE_MISMATCH)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "specified value cannot be cast to type %s for column \"%s\"",
                       type_name(column.type_oid, d->arena), column.name);
    if (rc || (rc = expr_fold(d->arena, e, d->po.env, true, &e, err)))
        return rc;
    if (e->op != EXPR_CONST)
        return session_unsupported(err, "a partition bound that is not a constant of its type");
    rc = e->value.null ? 0 : type_out(&b->env, e->type, &e->value, &text, err);
    *out = e->value.null ? arena_printf(b->arena, "%c", PARTITION_NULL)
                         : tag_text(b, e->type, buf_text(&text));
    buf_done(&text);
    return rc;
}

static int rank_of(const char *value)
{
    return *value == PARTITION_MIN ? -1 : *value == PARTITION_MAX || *value == PARTITION_NULL;
}

/* Replaces the string *value by its ICU sort key under the collation of the key column `part`.
 * Comparing sort keys gives the collation's order. */
static int make_key(const struct bounding *b, const struct expr *part, struct datum *value,
                    struct err *err)
{
    char rules[COLLATOR_RULES_MAX];
    struct buf key = {0}, fields = {0};
    struct collator c = {0};
    collation_rules(b->d->view, collation_of_order(b->d->view, part->type, part->collation), rules);
    int rc = collator_open(&c, rules, err);
    if (collation_put_field(b->d->view, part->type, 0, &fields))
        c.fields = buf_text(&fields);
    if (!rc)
        rc = collator_put_key(&c, part->type, &value->u.bytes, &key, err);
    collator_close(&c);
    buf_done(&fields);
    return form_finish(rc, &key, b->d->arena, value, err);
}

/* Compares two stored bound values of key column `part`, in the format that read_value produces.
 * Returns a negative number, zero or a positive number. */
static int compare_values(const struct bounding *b, uint32_t part, const char *x, const char *y)
{
    uint32_t type = b->key[part]->type;
    struct datum first, second;
    struct err unread;
    task_tick(b->d->task, 2);
    if (rank_of(x) || rank_of(y))
        return rank_of(x) - rank_of(y);
    if (type_in_stored(&b->env, type, -1, x + 1, strlen(x + 1), b->d->arena, &first, &unread) ||
        type_in_stored(&b->env, type, -1, y + 1, strlen(y + 1), b->d->arena, &second, &unread))
        return strcmp(x, y);
    uint32_t collation = collation_of_order(b->d->view, type, b->key[part]->collation);
    bool has_strings = collator_takes(type) || collator_nested_is_string_array(type);
    if (collation != COLLATION_DATABASE && !(collation_is_icu(collation) && has_strings))
        return type_compare(type, &first, &second);
    if (make_key(b, b->key[part], &first, &unread) || make_key(b, b->key[part], &second, &unread))
        return strcmp(x, y);
    return type_compare(TYPE_BYTEA, &first, &second);
}

/* ---- bounds ---- */

static int compare_sides(const struct bounding *b, const char *const *x, const char *const *y)
{
    int order = 0;
    for (uint32_t part = 0; !order && part < b->n_parts; part++)
        order = compare_values(b, part, x[part], y[part]);
    return order;
}

static int read_side(struct bounding *b, const struct ast_list *values, const char *word,
                     struct err *err)
{
    if (ast_count(values) != b->n_parts)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "%s must specify exactly one value per partitioning column", word);
    for (uint32_t part = 0; part < b->n_parts; part++) {
        const struct ast_node *node = values->items[part];
        const char **value = &b->out->items[b->out->n++];
        if (is_word(node, "minvalue") || is_word(node, "maxvalue"))
            *value = arena_printf(b->arena, "%c",
                                  is_word(node, "minvalue") ? PARTITION_MIN : PARTITION_MAX);
        else if (read_value(b, part, node, value, err))
            return err->code;
        if (**value == PARTITION_NULL)
            return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                           "cannot specify NULL in range bound");
        const char *endless = part && rank_of(value[-1]) < 0 ? "MINVALUE" : "MAXVALUE";
        if (part && rank_of(value[-1]) && rank_of(value[-1]) != rank_of(*value))
            return err_set(err, ERR_DATATYPE_MISMATCH, "every bound following %s must also be %s",
                           endless, endless);
    }
    return 0;
}

static int check_not_empty(const struct bounding *b, const char *name, struct err *err)
{
    if (compare_sides(b, b->out->items + 1, b->out->items + 1 + b->n_parts) < 0)
        return 0;
    return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                   "empty range bound specified for partition \"%s\"", name);
}

static int read_range(struct bounding *b, const char *name, const struct ast_partition_bound *spec,
                      struct err *err)
{
    if (read_side(b, spec->lower, "FROM", err) || read_side(b, spec->upper, "TO", err))
        return err->code;
    return check_not_empty(b, name, err);
}

static bool lists(const struct bounding *b, const struct cat_texts *bound, const char *value)
{
    for (uint32_t i = 0; i < partition_count(bound); i++)
        if (compare_values(b, 0, partition_item(bound, i), value) == 0)
            return true;
    return false;
}

static int read_list(struct bounding *b, const struct ast_list *values, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(values); i++) {
        const char *value;
        if (task_check(b->d->task, err) || read_value(b, 0, values->items[i], &value, err))
            return err->code;
        if (!lists(b, b->out, value))
            b->out->items[b->out->n++] = value;
    }
    return 0;
}

static int read_hash(struct bounding *b, const struct ast_partition_bound *spec, struct err *err)
{
    if (spec->modulus <= 0)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "modulus for hash partition must be an integer value greater than zero");
    if (spec->remainder >= spec->modulus)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "remainder for hash partition must be less than modulus");
    b->out->items[b->out->n++] =
        arena_printf(b->arena, "%c%d", PARTITION_PLAIN, (int)spec->modulus);
    b->out->items[b->out->n++] =
        arena_printf(b->arena, "%c%d", PARTITION_PLAIN, (int)spec->remainder);
    return 0;
}

static long number_at(const struct cat_texts *bound, uint32_t i)
{
    return strtol(partition_item(bound, i) + 1, NULL, 10);
}

static int check_no_overlap(const struct bounding *b, const char *name,
                            const struct cat_object *other, struct err *err)
{
    const struct cat_texts *own = b->out, *theirs = &other->relation->partition_bound;
    bool overlaps = false;
    if (partition_kind(own) != partition_kind(theirs))
        return 0;
    if (partition_kind(own) == PARTITION_DEFAULT)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "partition \"%s\" conflicts with existing default partition \"%s\"", name,
                       other->name);
    if (partition_kind(own) == PARTITION_HASH) {
        long x = number_at(own, 0), y = number_at(theirs, 0), least = x < y ? x : y;
        if (x % least || y % least)
            return err_set(
                err, ERR_INVALID_OBJECT_DEFINITION,
                "every hash partition modulus must be a factor of the next larger modulus");
        overlaps = number_at(own, 1) % least == number_at(theirs, 1) % least;
    } else if (partition_kind(own) == PARTITION_RANGE) {
        overlaps = compare_sides(b, own->items + 1, theirs->items + 1 + b->n_parts) < 0 &&
                   compare_sides(b, theirs->items + 1, own->items + 1 + b->n_parts) < 0;
    }
    for (uint32_t i = 0; partition_kind(own) == PARTITION_LIST && i < partition_count(own); i++) {
        if (task_check(b->d->task, err))
            return err->code;
        overlaps |= lists(b, theirs, partition_item(own, i));
    }
    if (!overlaps)
        return 0;
    return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                   "partition \"%s\" would overlap partition \"%s\"", name, other->name);
}

int ddl_partition_read_bound(struct ddl *d, const struct cat_object *parent, const char *name,
                             const struct ast_partition_bound *spec, struct arena *arena,
                             struct cat_texts *out, struct err *err)
{
    enum partition_kind kind = partition_kind(&parent->relation->partition_key);
    struct bounding b = {.d = d, .parent = parent, .env = type_env_default, arena, out};
    b.n_parts = partition_count(&parent->relation->partition_key);
    b.env.names = d->po.env->names;
    b.env.names_ctx = d->po.env->names_ctx;
    if (spec->is_default && kind == PARTITION_HASH)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "a hash-partitioned table may not have a default partition");
    if (!spec->is_default && kind_of(spec->strategy) != kind)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "invalid bound specification for a %s partition",
                       kind == PARTITION_RANGE  ? "range"
                       : kind == PARTITION_LIST ? "list"
                                                : "hash");
    begin_texts(arena, spec->is_default ? PARTITION_DEFAULT : kind,
                2 * b.n_parts + ast_count(spec->datums), out);
    int rc = bind_partition_types(&d->po, parent, d->arena, b.key, err);
    if (!rc && !spec->is_default)
        rc = kind == PARTITION_RANGE  ? read_range(&b, name, spec, err)
             : kind == PARTITION_LIST ? read_list(&b, spec->datums, err)
                                      : read_hash(&b, spec, err);
    const struct cat_object *other;
    for (uint64_t at = 0; !rc && (other = partition_next(d->view, parent, &at));)
        rc = check_no_overlap(&b, name, other, err);
    return rc;
}

int ddl_partition_check_range(struct ddl *d, const struct cat_object *partition, struct err *err)
{
    const struct cat_object *parent = partition_parent(d->view, partition), *other;
    struct cat_texts bound = partition->relation->partition_bound;
    if (!parent || partition_kind(&bound) != PARTITION_RANGE)
        return 0;
    struct bounding b = {.d = d,
                         .parent = parent,
                         .out = &bound,
                         .n_parts = partition_count(&parent->relation->partition_key),
                         .env = {.names = d->po.env->names, .names_ctx = d->po.env->names_ctx}};
    if (bind_partition_types(&d->po, parent, d->arena, b.key, err))
        return err->code;
    struct arena scratch, *outer = d->arena;
    arena_init(&scratch, &d->s->account);
    d->arena = &scratch;
    int rc = check_not_empty(&b, partition->name, err);
    for (uint64_t at = 0; !rc && (other = partition_next(d->view, parent, &at));)
        if (other->oid < partition->oid)
            rc = check_no_overlap(&b, partition->name, other, err);
    d->arena = outer;
    arena_done(&scratch);
    return rc;
}

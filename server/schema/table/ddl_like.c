/* ddl_like.c: CREATE TABLE (LIKE t INCLUDING ...): what there is of t, written as the elements of a
 * CREATE TABLE and read again, so that one way leads to a column or constraint. Plain indexes,
 * which no element makes, are copied. */
#include <stdlib.h>
#include <string.h>

#include "parser/parser.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/extended_statistics.h"
#include "planner/catalog/deparse/partition_identity.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/not_null.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/index/ddl_index.h"
#include "server/schema/table/ddl_column_group.h"
#include "server/schema/table/ddl_storage_hint.h"
#include "types/type/extension.h"
#include "types/type/type.h"

static bool includes(const struct ast_table_like *like, const char *what)
{
    bool in = false;
    for (uint32_t i = 0; i < ast_count(like->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, like->options->items[i]);
        if (strcmp(e->name, what) == 0 || strcmp(e->name, "all") == 0)
            in = e->action == AST_DEF_ADD;
    }
    return in;
}

static void include(struct ddl *d, struct ast_table_like *like, const char *what)
{
    struct ast_def_elem *e = ast_new(d->arena, def_elem);
    e->name = what;
    e->action = AST_DEF_ADD;
    like->options = ast_list_add(d->arena, like->options, e);
}

/* The last option of a LIKE whose elements stand before it; no user can write it. */
static const char spelled_out[] = "spelled out";

static bool is_spelled_out(const struct ast_table_like *like)
{
    uint32_t n = ast_count(like->options);
    return n && strcmp(ast_to(def_elem, like->options->items[n - 1])->name, spelled_out) == 0;
}

/* The first option of the LIKE that copies a parent table. No user can write it. */
static const char for_child[] = "for child";

static bool is_for_child(const struct ast_table_like *like)
{
    return ast_count(like->options) && ast_to(def_elem, like->options->items[0])->name == for_child;
}

static void put_not_null(const struct cat_not_null *constraint, struct buf *out)
{
    if (constraint->name) {
        buf_put_text(out, " CONSTRAINT ");
        system_def_name(out, constraint->name);
    }
    buf_put_text(out, constraint->no_inherit ? " NOT NULL NO INHERIT" : " NOT NULL");
}

static void put_identity(struct ddl *d, const struct cat_column *c, struct buf *out)
{
    const struct cat_object *obj = catalog_view_object(d->view, c->sequence_oid);
    const struct cat_sequence *q = obj ? obj->relation->sequence : NULL;
    buf_printf(out, " GENERATED %s AS IDENTITY", c->identity == 'a' ? "ALWAYS" : "BY DEFAULT");
    if (q)
        buf_printf(out, " (START %lld INCREMENT %lld MINVALUE %lld MAXVALUE %lld CACHE %lld%s)",
                   (long long)q->start, (long long)q->increment, (long long)q->min,
                   (long long)q->max, (long long)q->cache, q->cycle ? " CYCLE" : "");
}

static int put_column(struct ddl *d, const struct cat_object *from, const struct cat_column *c,
                      const struct ast_table_like *like, struct buf *out, struct err *err)
{
    const struct type_info *t = type_info(c->type_oid);
    int rc = 0;
    system_def_name(out, c->name);
    buf_put_text(out, " ");
    if (cat_column_declared(c) >= USER_TYPE_FIRST ||
        !catalog_type_format(d->view, c->type_oid, c->typmod, out))
        type_format(cat_column_declared(c), c->typmod, out);
    if (c->storage && (is_for_child(like) || includes(like, "storage")))
        buf_printf(out, " STORAGE %s", ddl_storage_hint_name(c->storage));
    if (c->compression && (is_for_child(like) || includes(like, "compression")))
        buf_printf(out, " COMPRESSION %s", c->compression == 'l' ? "lz4" : "pglz");
    if (t && c->collation && c->collation != t->collation) {
        buf_put_text(out, " COLLATE ");
        (void)collation_put_name(d->view, c->collation, out);
    }
    if (is_for_child(like) ? not_null_is_inheritable(c) : not_null_is_enforced(c))
        put_not_null(&c->null_constraint, out);
    if (c->default_expr && includes(like, "defaults")) {
        buf_put_text(out, " DEFAULT ");
        rc = system_def_expr(d->view, c->default_expr, 0, out, err);
    }
    if (!rc && c->generated_expr && includes(like, "generated")) {
        buf_put_text(out, " GENERATED ALWAYS AS (");
        rc = system_def_expr(d->view, c->generated_expr, from->oid, out, err);
        buf_put_text(out, c->is_virtual ? ") VIRTUAL" : ") STORED");
    }
    c = partition_identity_source(d->view, from, c);
    if (c->identity && includes(like, "identity"))
        put_identity(d, c, out);
    return rc;
}

static int put_elements(struct ddl *d, const struct cat_object *from,
                        const struct ast_table_like *like, struct buf *out, struct err *err)
{
    const struct cat_relation *r = from->relation;
    const char *comma = "";
    int rc = 0;
    for (uint32_t i = 0; i < r->n_columns && !rc; i++) {
        if (r->columns[i].dropped)
            continue;
        buf_put_text(out, comma);
        comma = ", ";
        rc = put_column(d, from, &r->columns[i], like, out, err);
    }
    for (uint32_t i = 0; i < r->n_constraints && !rc; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        if (c->kind == 'f' || !includes(like, c->kind == 'c' ? "constraints" : "indexes"))
            continue;
        buf_put_text(out, comma);
        comma = ", ";
        if (c->kind == 'c') {
            buf_put_text(out, "CONSTRAINT ");
            system_def_name(out, c->name);
            buf_put_text(out, " ");
        }
        rc = system_def_constraint(d->view, from, c, false, out, err);
    }
    return rc;
}

static int read_elements(struct ddl *d, const struct ast_table_like *like, uint32_t needs,
                         struct ast_list **elements, struct err *err)
{
    const struct cat_object *from;
    struct parse_result parsed;
    struct buf sql = {0};
    int rc = ddl_find_for(d, like->relation, "rvcmf", KV_ACCESS_SHARE, false, needs, &from, err);
    *elements = NULL;
    if (rc || is_spelled_out(like))
        return rc;
    buf_put_text(&sql, "CREATE TABLE t (");
    rc = put_elements(d, from, like, &sql, err);
    buf_put_text(&sql, ")");
    const char *text = arena_take_text(d->arena, &sql);
    if (!rc)
        rc = parse_sql(text, strlen(text), d->arena, NULL, &parsed, err);
    if (!rc)
        *elements = ast_to(create_stmt, parsed.statements[0].node)->elements;
    return rc;
}

int ddl_like_elements(struct ddl *d, const struct ast_table_like *like, struct ast_list **elements,
                      struct err *err)
{
    return read_elements(d, like, ACL_SELECT | ACL_USAGE, elements, err);
}

static void mark_inherited(const struct ast_list *elements)
{
    for (uint32_t i = 0; i < ast_count(elements); i++) {
        if (ast_is(column_def, elements->items[i]))
            mark_inherited(ast_to(column_def, elements->items[i])->constraints);
        else
            ast_to(constraint, elements->items[i])->is_inherited = true;
    }
}

int ddl_like_all(struct ddl *d, struct ast_range_var *table, bool keys, struct ast_list **elements,
                 struct err *err)
{
    struct ast_table_like like = {.relation = table};
    include(d, &like, for_child);
    include(d, &like, "defaults");
    include(d, &like, "generated");
    include(d, &like, "constraints");
    if (keys)
        include(d, &like, "indexes");
    /* Whose parent or type it is has been asked for more than LIKE needs, or for something else. */
    int rc = read_elements(d, &like, DDL_NEEDS_NOTHING, elements, err);
    mark_inherited(*elements);
    return rc;
}

int ddl_like_spell_out(struct ddl *d, const struct ast_list *elements, struct ast_list **out,
                       struct err *err)
{
    *out = NULL;
    for (uint32_t i = 0; i < ast_count(elements); i++) {
        struct ast_node *e = elements->items[i];
        struct ast_list *alike = NULL;
        if (ast_is(table_like, e)) {
            if (ddl_like_elements(d, ast_to(table_like, e), &alike, err))
                return err->code;
            include(d, ast_to(table_like, e), spelled_out);
        }
        for (uint32_t k = 0; k < ast_count(alike); k++)
            *out = ast_list_add(d->arena, *out, alike->items[k]);
        *out = ast_list_add(d->arena, *out, e);
    }
    return 0;
}

/* ---- what no element makes ---- */

static int32_t same_column(const struct cat_object *from, int32_t attnum,
                           const struct cat_object *table)
{
    if (!attnum)
        return 0;
    return cat_column_named(table->relation, cat_column_at(from->relation, attnum)->name)->attnum;
}

/* The new table's index like x. */
static uint32_t same_index(const struct cat_object *from, const struct cat_index *x,
                           const struct cat_object *table)
{
    for (uint32_t i = 0; i < table->relation->n_indexes; i++) {
        const struct cat_index *y = &table->relation->indexes[i];
        uint32_t k = 0;
        while (k < x->n_keys && k < y->n_keys &&
               same_column(from, x->keys[k].attnum, table) == y->keys[k].attnum)
            k++;
        if (k == x->n_keys && k == y->n_keys && x->unique == y->unique &&
            x->primary == y->primary && x->method == y->method && !x->predicate == !y->predicate &&
            !cat_part_comment(table, y->oid))
            return y->oid;
    }
    return 0;
}

/* What a commented column, index or check of `from` is in the new table; 0: nothing. */
static uint32_t same_part(const struct cat_object *from, uint32_t part,
                          const struct cat_object *table)
{
    const struct cat_relation *f = from->relation, *r = table->relation;
    if (part < CATALOG_OID_FIRST)
        return cat_column_at(f, (int32_t)part) ? (uint32_t)same_column(from, (int32_t)part, table)
                                               : 0;
    for (uint32_t i = 0; i < f->n_indexes; i++)
        if (f->indexes[i].oid == part)
            return same_index(from, &f->indexes[i], table);
    for (uint32_t i = 0; i < f->n_constraints; i++)
        for (uint32_t k = 0; k < r->n_constraints && f->constraints[i].oid == part; k++)
            if (r->constraints[k].kind == 'c' &&
                strcmp(r->constraints[k].name, f->constraints[i].name) == 0)
                return r->constraints[k].oid;
    return 0;
}

static void copy_comments(const struct cat_object *from, struct cat_object *table)
{
    for (const struct cat_column *c = NULL; (c = not_null_next(from, c));) {
        struct cat_column *own = (struct cat_column *)cat_column_named(table->relation, c->name);
        if (c->null_constraint.comment)
            own->null_constraint.comment = arena_strdup(table->arena, c->null_constraint.comment);
    }
    for (uint32_t i = 0; i < from->n_column_comments; i++) {
        uint32_t part = (uint32_t)strtoul(from->column_comments[i], NULL, 10);
        uint32_t mine = same_part(from, part, table);
        if (mine)
            ddl_put_part_comment(table, mine, cat_part_comment(from, part));
    }
}

/* What CREATE STATISTICS has made. */
static int copy_groups(struct ddl *d, const struct cat_object *from, const struct cat_object *table,
                       bool with_comments, struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(d->view, from->oid, &at));) {
        if (obj->class_oid != CLASS_COLUMN_GROUP || obj->parent_oid != from->oid)
            continue;
        struct column_group old = column_group_of(obj), group = old;
        int32_t attnums[COLUMN_GROUP_MAX] = {0};
        uint32_t oid;
        for (group.n = 0; group.n < old.n;) {
            attnums[group.n] = same_column(from, (int32_t)old.attnums[group.n], table);
            (void)column_group_add(&group, attnums[group.n]);
        }
        if (ddl_rebind_group(d, from->oid, table, &group, err) || ddl_oid(d, &oid, err))
            return err->code;
        const char *name = ddl_name_group(
            d, table, ddl_join_names(d, table, attnums, old.n + old.expression_count));
        struct cat_object *copy = cat_object_create(CLASS_COLUMN_GROUP, oid, table->db_oid, name);
        copy->namespace_oid = table->namespace_oid;
        copy->parent_oid = table->oid;
        copy->owner = table->owner;
        if (with_comments && obj->comment)
            copy->comment = arena_strdup(copy->arena, obj->comment);
        column_group_put(copy, &group);
        if (ddl_put(d, NULL, copy, err))
            return err->code;
    }
    return 0;
}

int ddl_like_rest(struct ddl *d, const struct ast_table_like *like, struct cat_object *table,
                  struct err *err)
{
    const struct cat_object *from;
    int rc = ddl_find_for(d, like->relation, "rvcmf", KV_ACCESS_SHARE, false,
                          ACL_SELECT | ACL_USAGE, &from, err);
    for (uint32_t i = 0; !rc && includes(like, "indexes") && i < from->relation->n_indexes; i++)
        if (!from->relation->indexes[i].constraint_oid)
            rc = ddl_copy_index(d, from, &from->relation->indexes[i], table, err);
    if (!rc && includes(like, "comments"))
        copy_comments(from, table);
    if (!rc && includes(like, "statistics"))
        rc = copy_groups(d, from, table, includes(like, "comments"), err);
    return rc;
}

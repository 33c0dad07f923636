/* system_rows_type.c: generates the rows of pg_type, for built-in and user-defined types, and of
 * pg_enum. */
#include <string.h>

#include "base/hashmap.h"
#include "base/runtime/compute.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/system/system_rows_access.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/catalog/system_layout.h"
#include "types/func/func_oid.h"

/* Adds the pg_type row of `t`. `obj` is the type's catalog object, or NULL for a built-in type. */
static void add_type(struct system_rows *rows, const struct type_info *t,
                     const struct cat_object *obj)
{
    system_row_begin(rows);
    system_row_int(rows, "oid", public_type_oid(rows->view, t->oid));
    system_row_text(rows, "typname", t->name);
    system_row_int(rows, "typnamespace",
                   obj ? obj->namespace_oid : catalog_builtin_schema(rows->view, t->oid));
    system_row_int(rows, "typowner", obj ? obj->owner : OID_ROLE_CAIRN);
    system_row_acl(rows, "typacl", ACL_OF_TYPE, t->oid, 0);
    system_row_int(rows, "typlen", t->len);
    system_row_bool(rows, "typbyval", t->byval);
    system_row_char(rows, "typtype", t->kind);
    system_row_char(rows, "typcategory", t->category);
    system_row_bool(rows, "typispreferred", t->preferred);
    system_row_bool(rows, "typisdefined", true);
    system_row_char(rows, "typdelim", t->delim);
    system_row_int(rows, "typrelid", t->relid);
    system_row_int(rows, "typsubscript", t->subscript);
    system_row_int(rows, "typelem", public_type_oid(rows->view, t->elem));
    system_row_int(rows, "typarray", public_type_oid(rows->view, t->array));
    system_row_int(rows, "typinput", t->in);
    system_row_int(rows, "typoutput", t->out);
    system_row_int(rows, "typreceive", t->recv);
    system_row_int(rows, "typsend", t->send);
    system_row_int(rows, "typmodin", t->modin);
    system_row_int(rows, "typmodout", t->modout);
    system_row_int(rows, "typanalyze", t->analyze);
    system_row_char(rows, "typalign", t->align);
    system_row_char(rows, "typstorage", t->storage);
    system_row_int(rows, "typtypmod", -1);
    system_row_int(rows, "typcollation", t->collation);
}

static struct type_info describe_domain(const struct cat_column *base)
{
    struct type_info t = *type_info(base->type_oid);
    t.kind = TYPTYPE_DOMAIN;
    t.preferred = false;
    t.in = FN_DOMAIN_IN;
    t.recv = FN_DOMAIN_RECV;
    t.elem = t.modin = t.modout = 0;
    t.collation = base->collation;
    return t;
}

static void add_default(struct system_rows *rows, const char *bound)
{
    struct buf text = {0};
    if (bound && !rows->rc && system_row_wants(rows, "typdefault")) {
        rows->rc = system_def_expr(rows->view, bound, 0, &text, rows->err);
        system_row_text(rows, "typdefault", buf_text(&text));
    }
    buf_done(&text);
}

static void add_stored(struct system_rows *rows, const struct cat_object *obj, uint32_t type)
{
    const struct cat_column *base =
        obj->type && obj->type->kind == TYPTYPE_DOMAIN ? &obj->type->base : NULL;
    struct type_info t = base ? describe_domain(base) : *type_info(type);
    struct type_info array = *type_info(USER_TYPE_ENUM | USER_TYPE_ARRAY);
    char name[64];
    t.oid = array.elem = type;
    t.name = obj->name;
    t.relid = obj->relation ? system_layout_public_oid(obj->oid) : 0;
    t.array = array.oid = type | USER_TYPE_ARRAY;
    add_type(rows, &t, obj);
    if (base) {
        system_row_bool(rows, "typnotnull", base->not_null);
        system_row_int(rows, "typbasetype", public_type_oid(rows->view, cat_column_declared(base)));
        system_row_int(rows, "typtypmod", base->domain_oid ? -1 : base->typmod);
        system_row_int(rows, "typndims", base->ndims);
        const char *bound = bound_typed_default(rows->arena, base->default_expr, base->type_oid);
        system_row_text(rows, "typdefaultbin", bound);
        add_default(rows, bound);
    }
    array.name = catalog_type_name(rows->view, obj, array.oid, name);
    array.align = t.align == 'd' ? 'd' : 'i';
    array.collation = t.collation;
    add_type(rows, &array, obj);
}

/* Finds the system tables whose row types are the types of columns. */
static void find_used_row_types(const struct catalog_view *view, struct intmap *used)
{
    const struct cat_object *obj;
    intmap_put(used, UINT32_MAX, used); /* This entry says that the search has been done. */
    for (uint64_t at = 0; (obj = catalog_view_next(view, CLASS_RELATION, &at));) {
        compute_tick(obj->relation->n_columns);
        for (uint32_t i = 0; i < obj->relation->n_columns; i++) {
            uint32_t type = obj->relation->columns[i].type_oid;
            if (type & USER_TYPE_ROW && user_type_object(type) < CATALOG_OID_FIRST)
                intmap_put(used, user_type_object(type), used);
        }
    }
}

/* The row type of another PostgreSQL version is listed only while a column has it. */
static void add_system_types(struct system_rows *rows, const struct cat_object *table,
                             struct intmap *used)
{
    const struct cat_object *own = system_layout_in(rows->view->pg_version, table);
    const struct cat_object *other = own == table ? system_layout_in(PG_18, table) : table;
    add_stored(rows, own, cat_object_type(own));
    if (other == own)
        return;
    if (!used->entry_count)
        find_used_row_types(rows->view, used);
    if (intmap_get(used, other->oid))
        add_stored(rows, other, cat_object_type(other));
}

static void add_stored_types(struct system_rows *rows, const struct system_rows *wanted)
{
    const struct cat_object *obj;
    struct intmap used = {0};
    for (uint32_t i = 0; (obj = system_layout_next_table(rows->view->pg_version, &i));)
        if (system_rows_want_name(wanted, obj->name) &&
            (!wanted->schema || wanted->schema == obj->namespace_oid))
            add_system_types(rows, obj, &used);
    intmap_done(&used);
    /* The stored tables of large objects are in pg_catalog, and double two system tables. */
    for (uint64_t at = 0; !rows->rc && (obj = system_rows_next(wanted, 0, &at));)
        if (cat_object_type(obj) && system_rows_want_name(wanted, obj->name) &&
            !(obj->relation && obj->namespace_oid == OID_PG_CATALOG))
            add_stored(rows, obj, cat_object_type(obj));
}

/* Adds the user-defined types that may match the requested name. An array type's name is
 * underscores followed by its element type's name, truncated if it is long, so the element's name
 * is looked up too. */
static void add_wanted_types(struct system_rows *rows)
{
    enum { UNCUT_BYTES_MAX = 59 };
    struct system_rows wanted = *rows;
    bool may_be_array = rows->name && rows->name[0] == '_';
    if (may_be_array && strlen(rows->name) > UNCUT_BYTES_MAX)
        wanted.name = NULL;
    if (rows->prefix && rows->prefix[0] == '_')
        wanted.prefix = NULL;
    add_stored_types(rows, &wanted);
    while (wanted.name && wanted.name[0] == '_') {
        wanted.name++;
        add_stored_types(rows, &wanted);
    }
}

void make_pg_type(struct system_rows *rows)
{
    const struct cat_object *obj = catalog_type_object(rows->view, rows->object);
    obj = obj ? obj : catalog_view_object(rows->view, rows->object); /* The key may be typrelid. */
    if (obj && obj->oid == rows->object)
        obj = system_layout_in(rows->view->pg_version, obj);
    if (obj && cat_object_type(obj))
        add_stored(rows, obj, cat_object_type(obj));
    uint32_t n;
    const struct type_info *t = type_table(&n);
    for (uint32_t i = 0; i < n; i++)
        if ((system_rows_want_oid(rows, t[i].oid) || rows->object == t[i].relid) &&
            system_rows_want_name(rows, t[i].name) && catalog_builtin_schema(rows->view, t[i].oid))
            add_type(rows, &t[i], NULL);
    if (!rows->object)
        add_wanted_types(rows);
}

void make_pg_enum(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; !rows->rc && (obj = system_rows_next(rows, CLASS_TYPE, &at));) {
        const struct user_labels *labels = &obj->type->labels;
        for (uint32_t i = 0; i < labels->n; i++) {
            system_row_begin(rows);
            system_row_int(rows, "oid", labels->items[i].oid);
            system_row_int(rows, "enumtypid", obj->oid);
            system_row_float(rows, "enumsortorder", i + 1);
            system_row_text(rows, "enumlabel", labels->items[i].name);
        }
    }
}

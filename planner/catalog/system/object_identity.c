#include "planner/catalog/system/object_identity.h"

#include <string.h>

#include "parser/ast_print.h"
#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/foreign.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/role.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/system_table.h"
#include "types/index/index_class.h"
#include "types/type/array.h"

/* What the name of an object is made of. */
struct named {
    const struct catalog_view *view;
    struct arena *arena;
    struct object_address address;
    const char *noun;
    const char *name; /* NULL if the object does not exist. */
    uint32_t schema;
    bool is_visible;                 /* The search path finds it without its schema. */
    const struct cat_object *parent; /* The table or domain that the object is a part of. */
    const struct cat_column *column;
    const char *publication; /* The publication that the object is a member of. */
    const char *server;      /* The server of a user mapping, whose `name` is that of its role. */
    const char *method;      /* The access method of an operator class or family. */
    uint32_t n_types;        /* The types of a routine's arguments, of operands, or of a cast. */
    const uint32_t *types;
};

/* ---- finding the parts of a name ---- */

static void set_type_pair(struct named *n, uint32_t first, uint32_t second)
{
    const uint32_t pair[] = {first, second};
    n->types = arena_memdup(n->arena, pair, sizeof pair);
    n->n_types = 2;
}

static void read_routine(struct named *n, const struct cat_object *obj)
{
    const struct cat_function *f = obj->function;
    uint32_t *types = arena_array(n->arena, uint32_t, f->n_params + 1);
    for (uint32_t i = 0; i < f->n_params; i++)
        if (cat_param_is_input(&f->params[i]))
            types[n->n_types++] = f->params[i].type;
    n->types = types;
    if (f->kind == PROKIND_OPERATOR && n->n_types == 1)
        set_type_pair(n, 0, types[0]);
    n->noun = routine_kind_name(f->kind);
    n->is_visible = routine_is_visible(n->view, obj);
}

static void read_stored(struct named *n, const struct cat_object *obj)
{
    const struct object_class *class = object_class_find(n->address.class_oid);
    n->noun = class ? class->noun : "object";
    n->name = obj->name;
    if (class && class->scope == OBJECT_IN_TABLE)
        n->parent = catalog_view_object(n->view, obj->parent_oid);
    if (class && class->scope == OBJECT_IN_SCHEMA) {
        const struct cat_object *found =
            catalog_view_on_path(n->view, obj->class_oid, NULL, obj->name);
        n->schema = obj->namespace_oid;
        n->is_visible = found && found->oid == obj->oid;
    }
    if (publication_is_member(obj) && catalog_view_object(n->view, obj->uses[0]))
        n->publication = catalog_view_object(n->view, obj->uses[0])->name;
    if (obj->class_oid == CLASS_USER_MAPPING) {
        const struct cat_object *server = foreign_server_of(n->view, obj);
        const char *user = foreign_mapping_user(n->view, obj->owner);
        n->name = user ? user : "";
        n->server = server ? server->name : "";
    }
    if (obj->function)
        read_routine(n, obj);
    if (obj->class_oid == CLASS_CAST)
        set_type_pair(n, cat_cast_info(obj).from, cat_cast_info(obj).to);
    if (n->address.class_oid != CLASS_RELATION)
        return;
    n->noun = relkind_noun(cat_relkind(obj->relation));
    if (n->address.column && !(n->column = cat_column_at(obj->relation, n->address.column)))
        n->name = NULL;
}

static void set_built_in(struct named *n, const char *name)
{
    n->schema = catalog_builtin_schema(n->view, n->address.oid);
    n->name = n->schema ? name : NULL;
    n->is_visible = !catalog_builtin_qualifier(n->view, n->address.oid);
}

static void find_type(struct named *n)
{
    enum { NAME_BYTES = 64 };
    uint32_t oid = n->address.oid;
    const struct cat_object *obj = catalog_type_object(n->view, oid);
    if (obj) {
        n->name = catalog_type_name(n->view, obj, oid, arena_alloc(n->arena, NAME_BYTES));
        n->schema = obj->namespace_oid;
    } else if (oid < USER_TYPE_FIRST && type_info(oid)) {
        set_built_in(n, type_info(oid)->name);
    }
}

static void find_index(struct named *n)
{
    uint32_t at;
    const struct cat_object *table = catalog_view_index_by_oid(n->view, n->address.oid, &at);
    if (!table || n->address.column)
        return;
    n->noun = "index";
    n->name = table->relation->indexes[at].name;
    n->schema = table->namespace_oid;
    n->is_visible = catalog_view_index(n->view, NULL, n->name, &at) == table;
}

static void find_constraint(struct named *n)
{
    const struct cat_constraint *constraint;
    const struct cat_column *column;
    if ((n->parent = not_null_find(n->view, n->address.oid, &column)))
        n->name = column->null_constraint.name;
    else if ((n->parent = catalog_view_constraint(n->view, n->address.oid, &constraint)) ||
             (n->parent = catalog_domain_constraint(n->view, n->address.oid, &constraint)))
        n->name = constraint->name;
    else
        return;
    n->noun = n->parent->type ? "domain constraint" : "table constraint";
    n->schema = n->parent->namespace_oid;
}

static void find_default(struct named *n)
{
    for (uint64_t at = n->parent ? n->parent->oid : 0;
         (n->parent = catalog_view_next(n->view, CLASS_RELATION, &at));) {
        for (uint32_t i = 0; i < n->parent->relation->n_columns; i++) {
            const struct cat_column *c = &n->parent->relation->columns[i];
            if ((c->default_expr || c->generated_expr) &&
                cat_default_oid(n->parent, c) == n->address.oid) {
                n->name = c->name;
                n->column = c;
                return;
            }
        }
    }
}

static void find_built_in_routine(struct named *n)
{
    const struct func_info *f =
        n->address.class_oid == CLASS_PROC ? func_info(n->address.oid) : NULL;
    const struct oper_info *o =
        n->address.class_oid == CLASS_OPERATOR ? oper_info(n->address.oid) : NULL;
    if (f) {
        set_built_in(n, f->name);
        n->noun = routine_kind_name(f->kind);
        n->n_types = f->n_args;
        n->types = f->args;
    } else if (o) {
        set_built_in(n, o->name);
        set_type_pair(n, o->left, o->right);
    }
}

static void find_built_in_cast(struct named *n)
{
    uint32_t count = 0;
    const struct cast_info *casts = cast_table(&count);
    for (uint32_t i = 0; i < count; i++) {
        if (casts[i].oid == n->address.oid && catalog_builtin_schema(n->view, casts[i].oid)) {
            n->name = "";
            set_type_pair(n, casts[i].from, casts[i].to);
        }
    }
}

/* Reads the name of a built-in object from the system catalog of its class. The first column there
 * is the OID and the second the name, unless an access method precedes it. */
static int find_listed(struct named *n, const struct object_class *class, struct err *err)
{
    const uint32_t attnums[] = {1, 2, 3};
    uint32_t name_at = class->oid == CLASS_OPCLASS || class->oid == CLASS_OPFAMILY ? 2 : 1, count;
    const struct cat_object *catalog = system_table_object(class->oid);
    struct batch **batches;
    if (!catalog || catalog->relation->columns[name_at].type_oid != TYPE_NAME)
        return 0;
    if (system_table_scan(n->view, NULL, class->oid, (struct system_keys){0}, attnums, name_at + 1,
                          n->arena, n->arena->account, &batches, &count, err))
        return err->code;
    for (uint32_t i = 0; i < count; i++) {
        const struct vec *columns = batches[i]->cols;
        for (uint32_t row = 0; row < batches[i]->n_rows; row++) {
            if (vec_datum(&columns[0], row).u.i64 != n->address.oid)
                continue;
            struct bytes_view name = vec_datum(&columns[name_at], row).u.bytes;
            n->name = arena_strndup(n->arena, (const char *)view_data(&name), name.len);
            if (name_at == 2)
                n->method = index_method_info((uint32_t)vec_datum(&columns[1], row).u.i64)->name;
        }
        batch_destroy(batches[i]);
    }
    if (n->name && class->scope == OBJECT_IN_SCHEMA)
        set_built_in(n, n->name);
    return 0;
}

static int find_object(struct named *n, const struct object_class *class, struct err *err)
{
    const struct cat_object *obj = catalog_view_object(n->view, n->address.oid);
    n->noun = class->noun;
    if (class->oid == CLASS_TYPE)
        find_type(n);
    else if (class->oid == CLASS_LARGE_OBJECT)
        n->name = "";
    else if (obj &&
             (obj->relation ? CLASS_RELATION : object_address_of(obj).class_oid) == class->oid)
        read_stored(n, obj);
    else if (class->oid == CLASS_RELATION)
        find_index(n);
    else if (class->oid == CLASS_CONSTRAINT)
        find_constraint(n);
    else if (class->oid == CLASS_ATTRDEF)
        find_default(n);
    else if (class->oid == CLASS_PROC || class->oid == CLASS_OPERATOR)
        find_built_in_routine(n);
    else if (class->oid == CLASS_CAST)
        find_built_in_cast(n);
    else if (class->oid == CLASS_NAMESPACE)
        n->name = catalog_view_namespace_name(n->view, n->address.oid);
    else if (class->scope != OBJECT_IN_TABLE)
        return find_listed(n, class, err);
    else if (class->oid == CLASS_RULE && obj && obj->relation && obj->relation->view_query) {
        n->name = "_RETURN";
        n->parent = obj;
    }
    return 0;
}

/* ---- printing ---- */

static const char *quote(const struct named *n, const char *name)
{
    return name ? ast_print_name(n->arena, name) : NULL;
}

static const char *qualify(const struct named *n, uint32_t schema, const char *quoted)
{
    const char *prefix = quote(n, catalog_view_namespace_name(n->view, schema));
    return prefix ? arena_printf(n->arena, "%s.%s", prefix, quoted) : quoted;
}

/* In an identity, every type has its schema, unless its name is an SQL keyword. */
static const char *print_type(const struct named *n, uint32_t type, bool is_identity)
{
    if (!type)
        return "NONE";
    struct catalog_view view = *n->view;
    struct named element = {.view = n->view, .arena = n->arena, .address.oid = type};
    struct buf name = {0};
    if (is_identity) {
        view.n_search_path = view.temp_oid = 0;
        element.address.oid = array_element_type(type) ? array_element_type(type) : type;
        find_type(&element);
    }
    (void)catalog_type_format(&view, element.address.oid, TYPMOD_UNASKED, &name);
    bool lacks_schema = element.name && strcmp(buf_text(&name), quote(n, element.name)) == 0;
    const char *text = arena_printf(n->arena, "%s%s%s", lacks_schema ? "pg_catalog." : "",
                                    buf_text(&name), element.address.oid == type ? "" : "[]");
    buf_done(&name);
    return text;
}

/* Prints the name of an object that has no parent, with the types of its arguments. */
static const char *print_name(const struct named *n, bool is_identity)
{
    uint32_t class_oid = n->address.class_oid;
    if (class_oid == CLASS_TYPE)
        return print_type(n, n->address.oid, is_identity);
    if (class_oid == CLASS_LARGE_OBJECT)
        return arena_printf(n->arena, "%u", n->address.oid);
    if (n->server)
        return arena_printf(n->arena, "%s%s on server %s", is_identity ? "" : "for ",
                            is_identity ? quote(n, n->name) : n->name, n->server);
    if (class_oid == CLASS_CAST && n->types)
        return arena_printf(n->arena, is_identity ? "(%s AS %s)" : "from %s to %s",
                            print_type(n, n->types[0], is_identity),
                            print_type(n, n->types[1], is_identity));
    bool is_quoted = class_oid != CLASS_OPERATOR && (is_identity || n->schema);
    const char *text = qualify(n, is_identity || !n->is_visible ? n->schema : 0,
                               is_quoted ? quote(n, n->name) : n->name);
    if (n->method)
        return arena_printf(n->arena, "%s %s %s", text, is_identity ? "USING" : "for access method",
                            n->method);
    if (class_oid != CLASS_PROC && class_oid != CLASS_OPERATOR)
        return text;
    const char *list = "";
    for (uint32_t i = 0; i < n->n_types; i++)
        list = arena_printf(n->arena, "%s%s%s", list, i ? "," : "",
                            print_type(n, n->types[i], is_identity));
    return arena_printf(n->arena, "%s(%s)", text, list);
}

static const char *print_identity(const struct named *n)
{
    const char *text = n->parent ? qualify(n, n->parent->namespace_oid, quote(n, n->parent->name))
                                 : print_name(n, true);
    if (n->publication)
        return arena_printf(n->arena, "%s in publication %s", text, n->publication);
    if (n->column)
        return arena_printf(n->arena, "%s%s.%s", n->parent ? "for " : "", text,
                            quote(n, n->column->name));
    return n->parent ? arena_printf(n->arena, "%s on %s", quote(n, n->name), text) : text;
}

static const char *print_description(const struct named *n)
{
    struct named whole = *n;
    if (n->parent) {
        whole = (struct named){
            .view = n->view, .arena = n->arena, .address = object_address_of(n->parent)};
        read_stored(&whole, n->parent);
    }
    const char *text = arena_printf(n->arena, "%s %s",
                                    n->address.class_oid == CLASS_PROC ? "function" : whole.noun,
                                    print_name(&whole, false));
    if (n->publication)
        return arena_printf(n->arena, "publication of %s in publication %s", text, n->publication);
    if (n->column)
        return arena_printf(n->arena, "%scolumn %s of %s", n->parent ? "default value for " : "",
                            n->column->name, text);
    if (!n->parent)
        return text;
    const char *noun = n->address.class_oid == CLASS_CONSTRAINT ? "constraint" : n->noun;
    return n->parent->type ? arena_printf(n->arena, "%s %s", noun, n->name)
                           : arena_printf(n->arena, "%s %s on %s", noun, n->name, text);
}

const char *object_describe(const struct catalog_view *view, const struct cat_object *obj,
                            struct arena *arena)
{
    struct named n = {.view = view, .arena = arena, .address = object_address_of(obj)};
    read_stored(&n, obj);
    return print_description(&n);
}

int object_identify(const struct catalog_view *view, struct object_address address,
                    struct arena *arena, struct object_identity *out, struct err *err)
{
    const struct object_class *class = object_class_find(address.class_oid);
    struct named n = {.view = view, .arena = arena, .address = address};
    if (!class)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "object class %u is not supported",
                       address.class_oid);
    if (find_object(&n, class, err))
        return err->code;
    bool is_column = address.column && class->oid == CLASS_RELATION && n.schema;
    *out = (struct object_identity){.type = is_column ? arena_printf(arena, "%s column", n.noun)
                                                      : n.noun};
    if (!n.name)
        return 0;
    bool is_name_unique =
        *n.name && !n.parent && !n.server && !n.n_types && class->oid != CLASS_PROC;
    out->schema = quote(&n, catalog_view_namespace_name(view, n.schema));
    out->name = is_name_unique ? quote(&n, n.name) : NULL;
    out->identity = print_identity(&n);
    out->description = print_description(&n);
    return 0;
}

/* ---- names for event triggers ---- */

/* Copies `text`, and replaces the name of the session's temporary schema in it. */
static const char *copy_name(const struct named *n, const char *text)
{
    const char *temp = catalog_view_namespace_name(n->view, n->view->temp_oid), *at;
    while (text && temp && (at = strstr(text, temp)))
        text = arena_printf(n->arena, "%.*spg_temp%s", (int)(at - text), text, at + strlen(temp));
    return text ? arena_strdup(n->arena, text) : NULL;
}

static void add_name(const struct named *n, struct cat_texts *list, const char *name)
{
    if (name)
        list->items[list->n++] = copy_name(n, name);
}

static void list_address(const struct named *n, struct object_names *out)
{
    enum { NAMES_MAX = 4 };
    out->names.items = arena_array(n->arena, const char *, NAMES_MAX);
    out->args.items = arena_array(n->arena, const char *, n->n_types + 1);
    if (n->address.class_oid == CLASS_TYPE || n->address.class_oid == CLASS_LARGE_OBJECT) {
        add_name(n, &out->names, out->identity);
    } else if (n->parent && n->parent->type) {
        add_name(n, &out->names, print_type(n, cat_object_type(n->parent), true));
        add_name(n, &out->args, n->name);
    } else if (n->address.class_oid != CLASS_CAST) {
        add_name(n, &out->names, n->method);
        add_name(
            n, &out->names,
            catalog_view_namespace_name(n->view, n->parent ? n->parent->namespace_oid : n->schema));
        add_name(n, &out->names, n->parent ? n->parent->name : NULL);
        add_name(n, &out->names, n->publication ? NULL : n->name);
        add_name(n, &out->args, n->publication);
        add_name(n, &out->args, n->server);
        add_name(n, &out->names, n->column && !n->parent ? n->column->name : NULL);
    }
    for (uint32_t i = 0; i < n->n_types; i++)
        if (n->types[i])
            add_name(n, out->names.n ? &out->args : &out->names, print_type(n, n->types[i], true));
}

static void name_default_acl(const struct named *n, struct object_names *out)
{
    const struct cat_object *obj = catalog_view_object(n->view, n->address.oid);
    const char *role = role_name(n->view, obj->owner);
    const char *schema = catalog_view_namespace_name(n->view, obj->namespace_oid);
    int kind = obj->name[0] == ACL_OF_SEQUENCE ? 'S' : (unsigned char)obj->name[0];
    const char *noun = kind == 'r'   ? "tables"
                       : kind == 'S' ? "sequences"
                       : kind == 'f' ? "functions"
                       : kind == 'T' ? "types"
                       : kind == 'L' ? "large objects"
                                     : "schemas";
    out->name = NULL;
    out->identity = arena_printf(n->arena, "for role %s%s%s on %s", quote(n, role ? role : ""),
                                 schema ? " in schema " : "", schema ? quote(n, schema) : "", noun);
    out->names.n = 0;
    add_name(n, &out->names, role);
    add_name(n, &out->names, schema);
    add_name(n, &out->args, arena_printf(n->arena, "%c", kind));
}

int object_list_names(const struct catalog_view *view, struct object_address address,
                      const struct cat_object *holder, struct arena *arena,
                      struct object_names *out, struct err *err)
{
    const struct object_class *class = object_class_find(address.class_oid);
    struct named n = {.view = view, .arena = arena, .address = address, .parent = holder};
    if (bug_if(!class, err) || find_object(&n, class, err))
        return err->code;
    *out = (struct object_names){.type = address.column ? arena_printf(arena, "%s column", n.noun)
                                                        : n.noun};
    if (!n.name)
        return 0;
    bool has_parents_schema = n.parent && class->oid != CLASS_RULE && !n.publication;
    uint32_t schema = has_parents_schema ? n.parent->namespace_oid : n.schema;
    bool is_name_unique =
        !n.parent && !n.server && !n.column && !n.n_types && class->oid != CLASS_PROC;
    out->is_temporary = schema && schema == view->temp_oid;
    out->schema = copy_name(&n, catalog_view_namespace_name(view, schema));
    out->name = is_name_unique ? copy_name(&n, n.name) : NULL;
    out->identity = copy_name(&n, print_identity(&n));
    list_address(&n, out);
    if (class->oid == CLASS_DEFAULT_ACL)
        name_default_acl(&n, out);
    return 0;
}

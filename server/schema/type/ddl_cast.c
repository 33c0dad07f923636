/* ddl_cast.c: CREATE CAST, and the lookup of casts for generic commands such as DROP. */
#include <string.h>

#include "planner/bind/variable.h"
#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_type.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/type/ddl_type.h"
#include "server/session/session_role.h"
#include "storage/kv_cluster_version.h"
#include "types/func/builtin_version.h"
#include "types/type/type_module.h"

static int read_types(struct ddl *d, const struct ast_type_cast *pair, struct cast_info *out,
                      struct err *err)
{
    int32_t typmod;
    if (bind_declared_type(&d->po, ast_to(type_name, pair->arg), d->arena, &out->from, &typmod,
                           err) ||
        bind_declared_type(&d->po, pair->type, d->arena, &out->to, &typmod, err))
        return err->code;
    return 0;
}

static const char *describe_pair(struct ddl *d, const struct cast_info *c)
{
    return arena_printf(d->arena, "cast from %s to %s", ddl_type_name(d, c->from),
                        ddl_type_name(d, c->to));
}

static int find_cast(struct ddl *d, enum ast_object_kind kind, const struct ast_node *node,
                     bool missing_ok, const struct cat_object **out, struct err *err)
{
    struct cast_info c = {0};
    int rc = read_types(d, ast_to(type_cast, node), &c, err);
    *out = rc ? NULL : catalog_cast(d->view, c.from, c.to);
    if (!rc && builtin_cast_is_fixed(c.from, c.to))
        return err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                       "%s is required by the database system", describe_pair(d, &c));
    if (!rc && !*out)
        rc = err_set(err, ERR_UNDEFINED_OBJECT, "%s does not exist", describe_pair(d, &c));
    if (!missing_ok || (rc != ERR_UNDEFINED_OBJECT && rc != ERR_INVALID_SCHEMA_NAME))
        return rc;
    session_notice(d->s, "NOTICE", ERR_OK, "%s, skipping", err->message);
    return 0;
}

const struct ddl_class ddl_class_cast = {.find = find_cast};

/* ---- CREATE ---- */

static bool is_text(uint32_t type)
{
    return type == TYPE_TEXT || type == TYPE_VARCHAR || type_is_folded_text(type);
}

static uint32_t base_of(const struct ddl *d, uint32_t type)
{
    const struct cat_object *domain = catalog_domain(d->view, type);
    return domain ? domain->type->base.type_oid : type;
}

/* Finds a user's function by its declared types, which a call does not keep apart from their base
 * types. Returns false if there is no such function. */
static bool find_declared(struct ddl *d, const struct ast_object_with_args *said,
                          struct function_found *out)
{
    const struct cat_object *obj;
    struct err missing;
    if (said->args_unspecified ||
        ddl_look_up_object(d, AST_OBJ_FUNCTION, &said->node, false, &obj, &missing) ||
        obj->function->returns_set)
        return false;
    *out = (struct function_found){obj->oid, obj->function->result};
    return true;
}

static bool has_domain(const struct ddl *d, const struct cast_info *c)
{
    return catalog_domain(d->view, c->from) || catalog_domain(d->view, c->to);
}

static int read_function(struct ddl *d, const struct ast_object_with_args *said,
                         struct cast_info *c, struct err *err)
{
    struct function_found found;
    uint32_t takes = c->from;
    int32_t typmod;
    if (!said->args_unspecified && ast_count(said->args) != 1)
        return session_unsupported(err, "a cast function that does not have exactly one argument");
    const struct ast_node *arg = said->args_unspecified ? NULL : said->args->items[0];
    if (arg && bind_declared_type(&d->po,
                                  ast_is(func_param, arg) ? ast_to(func_param, arg)->type
                                                          : ast_to(type_name, arg),
                                  d->arena, &takes, &typmod, err))
        return err->code;
    if (!(has_domain(d, c) && find_declared(d, said, &found)) &&
        bind_function_of_types(&d->po, said->name, &takes, 1, d->arena, &found, err))
        return err->code;
    if (takes != c->from && takes != base_of(d, c->from) && !(is_text(takes) && is_text(c->from)))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "argument of cast function must match source data type");
    if (found.result != c->to && !(is_text(found.result) && c->to == TYPE_VARCHAR))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "return data type of cast function must match target data type");
    c->func = found.oid;
    return 0;
}

static bool is_stored_as_text(uint32_t type)
{
    return is_text(type) || type == TYPE_BPCHAR || type == TYPE_JSON || type == TYPE_XML;
}

/* Checks a cast WITHOUT FUNCTION. The bytes of one type may not be a valid value of another, so the
 * binder converts through text. That is equivalent only if both types store their text. */
static int check_binary(struct ddl *d, const struct cast_info *c, const struct type_info *from,
                        const struct type_info *to, struct err *err)
{
    if (!d->s->who.is_superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "must be superuser to create a cast WITHOUT FUNCTION");
    if (from->len != to->len)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "source and target data types are not physically compatible");
    if (has_domain(d, c))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "domain data types must not be marked binary-compatible");
    if (!is_stored_as_text(c->from) || !is_stored_as_text(c->to))
        return session_unsupported(err,
                                   "a cast WITHOUT FUNCTION of a type that is not stored as text");
    return 0;
}

static int check_types(struct ddl *d, const struct cast_info *c, struct err *err)
{
    if (ddl_need_cast(d, c->from, c->to, err) ||
        session_need(d->s, ACL_OF_TYPE, c->from, ACL_USAGE, err) ||
        session_need(d->s, ACL_OF_TYPE, c->to, ACL_USAGE, err))
        return err->code;
    const struct type_info *from = type_info(base_of(d, c->from)),
                           *to = type_info(base_of(d, c->to));
    if (!from || !to)
        return session_unsupported(err, "a cast from or to an array of a domain");
    if ((from->flags | to->flags) & TYPE_PSEUDO)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "a cast cannot be from or to a pseudo-type");
    if (c->from == c->to)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "source data type and target data type are the same");
    if (builtin_cast_is_fixed(c->from, c->to) || catalog_cast(d->view, c->from, c->to))
        return err_set(err, ERR_DUPLICATE_OBJECT, "%s already exists", describe_pair(d, c));
    return c->method == 'b' ? check_binary(d, c, from, to, err) : 0;
}

int ddl_create_cast(struct ddl *d, const struct ast_create_cast_stmt *stmt, struct err *err)
{
    struct cast_info c = {.context = stmt->is_implicit     ? 'i'
                                     : stmt->is_assignment ? 'a'
                                                           : 'e',
                          .method = stmt->function ? 'f'
                                    : stmt->inout  ? 'i'
                                                   : 'b'};
    if (read_types(d, stmt->types, &c, err) || check_types(d, &c, err) ||
        (stmt->function && read_function(d, stmt->function, &c, err)) || ddl_oid(d, &c.oid, err))
        return err->code;
    if (has_domain(d, &c)) { /* Programs such as PostgREST look such casts up in pg_cast. */
        session_notice(d->s, "WARNING", ERR_WRONG_OBJECT_TYPE,
                       "cast will be ignored because the %s data type is a domain",
                       catalog_domain(d->view, c.from) ? "source" : "target");
    }
    struct cat_object *cast = cat_cast_create(&c, d->view->db_oid);
    cast->owner = d->s->role_oid;
    cat_cast_set_listed(cast);
    return ddl_put(d, NULL, cast, err);
}

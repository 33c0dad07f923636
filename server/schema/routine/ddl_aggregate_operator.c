/* ddl_aggregate_operator.c: interprets the attribute lists of CREATE AGGREGATE and CREATE OPERATOR.
 */
#include <string.h>
#include <strings.h>

#include "parser/ast_print.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/operator_hint.h"
#include "server/schema/routine/ddl_routine.h"
#include "server/session/option.h"

/* Returns the value of the attribute `name`, or NULL. It also accepts the obsolete spellings that
 * end in 1, such as sfunc1, stype1 and initcond1. */
static struct ast_node *attribute(const struct ast_create_function_stmt *stmt, const char *name)
{
    size_t len = strlen(name);
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, stmt->options->items[i]);
        if (strncmp(e->name, name, len) == 0 && (!e->name[len] || strcmp(e->name + len, "1") == 0))
            return e->arg;
    }
    return NULL;
}

static int refuse(struct err *err, const char *message)
{
    return err_set(err, ERR_INVALID_FUNCTION_DEFINITION, "%s", message);
}

/* Extracts a type or function name from an attribute's value. The grammar parses function names as
 * type names here. */
static int name_in(struct ddl *d, struct ast_node *arg, struct ast_type_name **out, struct err *err)
{
    if (ast_is(type_name, arg)) {
        *out = ast_to(type_name, arg);
        return 0;
    }
    if (!ast_is(string, arg))
        return err_set(err, ERR_SYNTAX_ERROR, "the argument of an attribute must be a name");
    const char *text = ast_to(string, arg)->text;
    return parse_type_name(text, strlen(text), d->arena, out, err);
}

int ddl_aggregate_operator_params(struct ddl *d, const struct ast_create_function_stmt *stmt,
                                  struct ast_list **out, struct err *err)
{
    struct ast_node *said[] = {attribute(stmt, stmt->is_operator ? "leftarg" : "basetype"),
                               stmt->is_operator ? attribute(stmt, "rightarg") : NULL};
    *out = stmt->params;
    if (stmt->is_operator && !said[1])
        return refuse(err, "operator right argument type must be specified");
    if (stmt->params && said[0])
        return refuse(err, "basetype is redundant with aggregate input type specification");
    for (size_t i = 0; i < 2; i++) {
        struct ast_func_param *param = ast_new(d->arena, func_param);
        if (!said[i] ||
            (ast_is(string, said[i]) && strcasecmp(ast_to(string, said[i])->text, "any") == 0))
            continue;
        if (name_in(d, said[i], &param->type, err))
            return err->code;
        *out = ast_list_add(d->arena, *out, &param->node);
    }
    return 0;
}

static int find_function(struct ddl *d, struct ast_node *said, const uint32_t *types, uint32_t n,
                         struct cat_object *obj, struct function_found *out, struct err *err)
{
    struct ast_type_name *name = NULL;
    if (name_in(d, said, &name, err) || !name ||
        bind_function_of_types(&d->po, name->names, types, n, d->arena, out, err))
        return err->code;
    cat_uses_add(obj, out->oid);
    return 0;
}

static int define_operator(struct ddl *d, const struct ast_create_function_stmt *stmt,
                           const uint32_t *types, struct cat_object *obj, struct err *err)
{
    struct ast_node *said = attribute(stmt, "function");
    struct function_found found;
    said = said ? said : attribute(stmt, "procedure");
    if (!said)
        return refuse(err, "operator function must be specified");
    if (find_function(d, said, types, obj->function->n_params, obj, &found, err))
        return err->code;
    obj->function->calls = found.oid;
    obj->function->result = found.result;
    return 0;
}

/* Makes the operator that a hint of operator `oid` names refer back to it, unless that one has such
 * a hint or another owner. */
static int link_back(struct ddl *d, uint32_t oid, const char *kind, struct err *err)
{
    const struct cat_object *oper = catalog_view_object(d->view, oid);
    uint32_t other_oid = operator_hint_find(d->view, oper, kind, d->arena);
    const struct cat_object *other = catalog_view_object(d->view, other_oid);
    uint32_t partner =
        other && other->function ? operator_hint_find(d->view, other, kind, d->arena) : 0;
    if (partner && partner != oid && d->view->pg_version >= PG_18)
        return err_set(err, ERR_INVALID_FUNCTION_DEFINITION,
                       "%s operator %s is already the %s of another operator", kind, other->name,
                       kind);
    if (!other || !other->function || other->owner != oper->owner || partner)
        return 0;
    if (ddl_lock_object(d, other_oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    oper = catalog_view_object(d->view, oid);
    other = catalog_view_object(d->view, other_oid);
    if (!other)
        return 0;
    struct cat_object *copy = cat_object_copy(other);
    operator_hint_set(d->view, copy, kind,
                      catalog_view_namespace_name(d->view, oper->namespace_oid), oper->name);
    return ddl_put(d, other, copy, err);
}

int ddl_operator_set_hints(struct ddl *d, uint32_t oid, const struct ast_list *attributes,
                           struct err *err)
{
    for (uint32_t i = 0; i < ast_count(attributes); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, attributes->items[i]);
        const struct cat_object *old = catalog_view_object(d->view, oid);
        bool is_binary = old->function->n_params == 2, is_test = old->function->result == TYPE_BOOL;
        /* A hint that PostgreSQL would refuse in a dump is not kept. */
        bool is_link = e->arg && ((is_binary && strcmp(e->name, "commutator") == 0) ||
                                  (is_test && strcmp(e->name, "negator") == 0));
        bool is_flag = is_binary && is_test && option_is_on(attributes, e->name) &&
                       (strcmp(e->name, "hashes") == 0 || strcmp(e->name, "merges") == 0);
        if (!is_link && !is_flag)
            continue;
        struct cat_object *copy = cat_object_copy(old);
        const char *schema = NULL;
        const char *name =
            ast_is(node_list, e->arg) ? ddl_last_name(e->arg, &schema) : ddl_text_of(e->arg);
        if (is_link)
            operator_hint_set(d->view, copy, e->name, schema, name);
        else
            cat_set_attribute(copy, e->name, "true");
        bool negates_itself = operator_hint_find(d->view, copy, "negator", d->arena) == oid;
        if (negates_itself && d->view->pg_version >= PG_18) {
            cat_object_unref(copy);
            return refuse(err, "operator cannot be its own negator");
        }
        if (negates_itself)
            operator_hint_set(d->view, copy, "negator", NULL, NULL);
        if (ddl_put(d, old, copy, err) || (is_link && link_back(d, oid, e->name, err)))
            return err->code;
    }
    return 0;
}

/* Fails if the operator's operands or result do not allow the attribute `name`. */
static int check_hint_applies(const struct cat_object *oper, const char *name, struct err *err)
{
    bool is_commutator = strcmp(name, "commutator") == 0, is_negator = strcmp(name, "negator") == 0;
    bool lacks_operand = !is_negator && oper->function->n_params != 2;
    if (!lacks_operand && (is_commutator || oper->function->result == TYPE_BOOL))
        return 0;

    return err_set(err, ERR_INVALID_FUNCTION_DEFINITION, "only %s operators can %s",
                   lacks_operand ? "binary" : "boolean",
                   is_commutator                 ? "have commutators"
                   : is_negator                  ? "have negators"
                   : strcmp(name, "hashes") == 0 ? "hash"
                                                 : "merge join");
}

static int check_hint(const struct cat_object *oper, const struct ast_list *attributes,
                      const struct ast_def_elem *e, struct err *err)
{
    bool is_commutator = strcmp(e->name, "commutator") == 0;
    bool is_negator = strcmp(e->name, "negator") == 0;
    const char *was = cat_attribute(oper, e->name), *schema = NULL, *value;
    if (strcmp(e->name, "restrict") == 0 || strcmp(e->name, "join") == 0) {
        value = e->arg ? ddl_text_of(e->arg) : "none";
        return value && strcmp(value, "none") == 0
                   ? 0
                   : session_unsupported(err, "ALTER OPERATOR with a selectivity estimator");
    }

    if (!is_commutator && !is_negator)
        value = option_is_on(attributes, e->name) ? "true" : NULL;
    else if (!e->arg)
        return err_set(err, ERR_SYNTAX_ERROR, "%s requires a parameter", e->name);
    else
        value = ast_is(node_list, e->arg) ? ddl_last_name(e->arg, &schema) : ddl_text_of(e->arg);
    if (was && (!value || strcmp(was, value) != 0))
        return err_set(err, ERR_INVALID_FUNCTION_DEFINITION,
                       "operator attribute \"%s\" cannot be changed if it has already been set",
                       e->name);
    if (value && is_negator && !schema && strcmp(value, oper->name) == 0)
        return err_set(err, ERR_INVALID_FUNCTION_DEFINITION, "operator cannot be its own negator");
    return value ? check_hint_applies(oper, e->name, err) : 0;
}

int ddl_operator_alter(struct ddl *d, const struct cat_object *oper,
                       const struct ast_list *attributes, struct err *err)
{
    for (uint32_t i = 0; i < ast_count(attributes); i++)
        if (check_hint(oper, attributes, ast_to(def_elem, attributes->items[i]), err))
            return err->code;
    return ddl_operator_set_hints(d, oper->oid, attributes, err);
}

static int check_state(const struct cat_function *f, uint32_t state, struct err *err)
{
    bool follows = !routine_type_is_polymorphic(state);
    for (uint32_t i = 0; i < f->n_params; i++)
        follows |= routine_type_is_polymorphic(f->params[i].type);
    if (state == TYPE_INTERNAL)
        return session_unsupported(err, "an aggregate whose state is of type internal");
    return follows ? 0 : refuse(err, "cannot determine transition data type");
}

/* Defines the aggregate `obj` from its attributes. types[0] receives the state type, and the caller
 * has put the argument types after it. */
static int define_aggregate(struct ddl *d, const struct ast_create_function_stmt *stmt,
                            uint32_t *types, struct cat_object *obj, struct err *err)
{
    struct cat_function *f = obj->function;
    struct ast_node *state = attribute(stmt, "stype"), *step = attribute(stmt, "sfunc");
    struct ast_node *final = attribute(stmt, "finalfunc"), *initial = attribute(stmt, "initcond");
    struct ast_type_name *name = NULL;
    struct function_found found;
    int32_t typmod;
    if (!state || !step)
        return refuse(err, state ? "aggregate sfunc must be specified"
                                 : "aggregate stype must be specified");
    for (uint32_t i = 0; i < ast_count(stmt->options); i++)
        if (strcmp(ast_to(def_elem, stmt->options->items[i])->name, "finalfunc_extra") == 0)
            return session_unsupported(err, "FINALFUNC_EXTRA");
    if (name_in(d, state, &name, err) ||
        bind_declared_type(&d->po, name, d->arena, &types[0], &typmod, err))
        return err->code;
    if (check_state(f, types[0], err) ||
        find_function(d, step, types, f->n_params + 1, obj, &found, err))
        return err->code;
    if (catalog_type_base(d->view, found.result, NULL) !=
            catalog_type_base(d->view, types[0], NULL) &&
        !(routine_type_is_polymorphic(found.result) && routine_type_is_polymorphic(types[0])))
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "return type of transition function does not match the state type");
    if (found.strict && !initial && (!f->n_params || types[0] != types[1]))
        return refuse(err, "must not omit initial value when transition function is strict and "
                           "transition type is not compatible with input type");
    f->calls = found.oid;
    f->result = f->state_type = types[0];
    cat_uses_add(obj, types[0]);
    if (initial)
        f->initial =
            arena_strdup(obj->arena, ast_is(string, initial) ? ast_to(string, initial)->text
                                                             : ast_print(d->arena, initial));
    if (final && find_function(d, final, types, 1, obj, &found, err))
        return err->code;
    f->final = final ? found.oid : 0;
    f->result = final ? found.result : f->result;
    return 0;
}

int ddl_aggregate_operator_body(struct ddl *d, const struct ast_create_function_stmt *stmt,
                                struct cat_object *obj, struct err *err)
{
    struct cat_function *f = obj->function;
    uint32_t *types = arena_array(d->arena, uint32_t, f->n_params + 2);
    for (uint32_t i = 0; i < f->n_params; i++) {
        if (f->params[i].mode != 'i' && f->params[i].mode != 'v')
            return session_unsupported(err, "an aggregate with OUT parameters");
        types[i + 1] = f->params[i].type;
    }
    f->volatility = 'i';
    f->source = "";
    return stmt->is_operator ? define_operator(d, stmt, types + 1, obj, err)
                             : define_aggregate(d, stmt, types, obj, err);
}

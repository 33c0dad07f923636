/* resolve_func.c: which function a call means, and its arguments in the function's own order: named
 * ones put in their places, defaults filled in, loose ones of a VARIADIC function gathered into an
 * array (PostgreSQL: FuncnameGetCandidates, func_get_detail). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "parser/parser.h"
#include "parser/sql_json.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "planner/bind/displacement.h"
#include "planner/bind/resolve_int.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/search_path.h"
#include "types/func/builtin_version.h"
#include "types/func/func_oid.h"
#include "types/func/func_trait.h"
#include "types/stored/stored_name.h"
#include "types/type/array.h"
#include "types/type/module/range.h"
#include "types/type/user_type.h"

static uint32_t inputs_of(const struct func_info *f, const struct func_in **in)
{
    const struct stored_func *stored = bind_stored_func(f);
    if (!stored)
        return func_ins(f->oid, in);
    *in = stored->ins;
    return f->n_args;
}

/* The parameters that `call`'s arguments go to; false: f has no such names, or no default for one
 * that is left out. */
static bool match_names(struct binder *b, const struct func_info *f, const struct call_args *call,
                        struct candidate *c)
{
    const struct func_in *in;
    bool given[ARGS_MAX] = {false};
    uint32_t n = inputs_of(f, &in);
    if (n != f->n_args || call->n > n || n > ARGS_MAX)
        return false;
    uint8_t *places = arena_array(b->arena, uint8_t, call->n + 1);
    uint32_t *types = arena_array(b->arena, uint32_t, call->n + 1);
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t at = i;
        if (call->names[i])
            for (at = 0; at < n && !(in[at].name && strcmp(in[at].name, call->names[i]) == 0);)
                at++;
        if (at == n || given[at])
            return false;
        given[at] = true;
        places[i] = (uint8_t)at;
        types[i] = f->args[at];
    }
    for (uint32_t i = 0; i < n; i++)
        if (!given[i] && !in[i].value)
            return false;
    c->places = places;
    c->types = types;
    return true;
}

static uint32_t schema_of(const struct func_info *f)
{
    return bind_stored_func(f) ? bind_stored_func(f)->object->namespace_oid : OID_PG_CATALOG;
}

/* A stand-in for pg_extension_config_dump, which earlier releases lacked, keeps being called. */
static bool hides_built_in(const struct binder *b, uint32_t schema, uint32_t func)
{
    return func == FN_PG_EXTENSION_CONFIG_DUMP ||
           search_path_precedes(b->view, schema, catalog_builtin_schema(b->view, func));
}

/* Of two that take the same types, the one that is earlier on the path stays. False: not `c`. */
static bool takes_place(struct binder *b, struct choice *choice, const struct candidate *c,
                        uint32_t n_types)
{
    uint32_t kept = 0, schema = schema_of(c->func);
    bool is_hidden = false;
    for (uint32_t i = 0; i < choice->n; i++) {
        const struct func_info *other = choice->items[i].func;
        bool clashes = schema_of(other) != schema &&
                       memcmp(candidate_declared(&choice->items[i]), candidate_declared(c),
                              n_types * sizeof *c->types) == 0;
        if (clashes && !bind_stored_func(other) && !b->view_depth &&
            hides_built_in(b, schema, other->oid))
            continue;
        is_hidden |= clashes;
        choice->items[kept++] = choice->items[i];
    }
    choice->n = kept;
    return !is_hidden;
}

/* Sets c->declared if the user-defined routine takes a domain for one of the `n` arguments. */
static void declare_domains(struct binder *b, struct candidate *c, uint32_t n)
{
    const struct cat_function *f = bind_stored_func(c->func)->object->function;
    uint32_t inputs[ARGS_MAX] = {0}, n_inputs = 0;
    uint32_t *declared = arena_array(b->arena, uint32_t, n + 1);
    for (uint32_t i = 0; i < f->n_params && n_inputs < ARGS_MAX; i++)
        if (cat_param_is_passed(f, &f->params[i]))
            inputs[n_inputs++] = f->params[i].type;
    for (uint32_t i = 0; i < n; i++) {
        bool is_loose = c->expanded && i + 1 >= n_inputs;
        uint32_t type = is_loose ? array_element_type(inputs[c->func->n_args - 1])
                                 : inputs[c->places ? c->places[i] : i];
        declared[i] = catalog_domain(b->view, type) ? type : c->types[i];
        if (declared[i] != c->types[i])
            c->declared = declared;
    }
}

/* Lists the types of the arguments with their domains kept. A literal beside an operator takes the
 * type of the other side. */
static void list_declared(const struct binder *b, const struct call_args *call, bool is_operator,
                          uint32_t *types)
{
    for (uint32_t i = 0; i < call->n; i++) {
        const struct expr *arg = call->items[i];
        if (is_operator && arg->type == TYPE_UNKNOWN)
            arg = call->items[call->n - 1 - i];
        uint32_t domain = bind_domain_of(b, arg);
        types[i] = domain ? domain : arg->type;
    }
}

/* If some candidates take exactly the domains of the arguments, removes all others. */
static void prefer_domains(const struct binder *b, struct choice *choice,
                           const struct call_args *call)
{
    uint32_t types[ARGS_MAX], kept = 0;
    for (uint32_t i = 0; i < choice->n; i++) {
        const struct candidate *c = &choice->items[i];
        /* Stored text names an operator on a domain by its OID. */
        if (!c->declared || (b->view_depth && c->func->kind == 'o'))
            continue;
        list_declared(b, call, c->func->kind == 'o', types);
        if (memcmp(c->declared, types, call->n * sizeof *types) == 0)
            choice->items[kept++] = *c;
    }
    choice->n = kept ? kept : choice->n;
}

static void add_func(struct binder *b, struct choice *choice, const struct func_info *f,
                     const struct call_args *call)
{
    struct candidate c = {.func = f, .types = f->args};
    if (choice->n == CANDIDATES_MAX)
        return;
    if (call->names) {
        if (!match_names(b, f, call, &c))
            return;
    } else if (f->variadic && !call->variadic && call->n >= f->n_args) {
        uint32_t *types = arena_array(b->arena, uint32_t, call->n);
        for (uint32_t i = 0; i < call->n; i++)
            types[i] = i + 1 < f->n_args ? f->args[i] : f->variadic;
        c.types = types;
        c.expanded = true;
    } else if (f->n_args != call->n &&
               !(call->n < f->n_args && call->n + f->n_defaults >= f->n_args)) {
        return;
    }
    c.n_defaults = f->n_args > call->n ? f->n_args - call->n : 0;
    if (bind_stored_func(f))
        declare_domains(b, &c, call->n);
    if (!bind_stored_func(f) || takes_place(b, choice, &c, call->n))
        choice->items[choice->n++] = c;
}

static struct buf describe_call(struct binder *b, const char *name, const struct call_args *call)
{
    struct buf text;
    buf_init(&text);
    buf_printf(&text, "%s(", name);
    for (uint32_t i = 0; i < call->n; i++) {
        buf_put_text(&text, i ? ", " : "");
        if (call->names && call->names[i])
            buf_printf(&text, "%s => ", call->names[i]);
        buf_put_text(&text, type_name(call->items[i]->type, b->arena));
    }
    buf_put_text(&text, ")");
    return text;
}

static int refuse_absent(struct binder *b, const char *name, const struct call_args *call,
                         const struct ast_node *at, struct err *err)
{
    struct buf text = describe_call(b, name, call);
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "function %s is not supported", buf_text(&text));
    buf_done(&text);
    return bind_error(b, at, err);
}

static int report_no_func(struct binder *b, const char *name, const struct call_args *call,
                          uint32_t found, const struct ast_node *at, struct err *err)
{
    bool ambiguous = found > 1; /* one: it is of the other kind */
    struct buf text = describe_call(b, name, call);
    const char *kind = call->of_procedure ? "procedure" : "function";
    if (ambiguous) {
        err_set(err, ERR_AMBIGUOUS_FUNCTION, "%s %s is not unique", kind, buf_text(&text));
        err_hint(err,
                 "Could not choose a best candidate %s. You might need to add explicit type casts.",
                 kind);
    } else if (found) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "%s is %sa procedure", buf_text(&text),
                call->of_procedure ? "not " : "");
        err_hint(err, call->of_procedure ? "To call a function, use SELECT."
                                         : "To call a procedure, use CALL.");
    } else {
        err_set(err, ERR_UNDEFINED_FUNCTION, "%s %s does not exist", kind, buf_text(&text));
        err_hint(err,
                 "No %s matches the given name and argument types. You might need to add explicit "
                 "type casts.",
                 kind);
    }
    buf_done(&text);
    return bind_error(b, at, err);
}

static bool is_absent(const char *name)
{
    static const char *const absent[] = {
#define FUNC_ABSENT(name) name,
#include "planner/bind/func_absent.def"
#undef FUNC_ABSENT
    };
    for (uint32_t i = 0; i < sizeof absent / sizeof *absent; i++)
        if (strcmp(absent[i], name) == 0)
            return true;
    return false;
}

/* Returns whether an extension in this schema, or on the path, lacks a function of this name. */
static bool is_absent_from_extension(const struct binder *b, const char *schema, const char *name)
{
    static const struct {
        uint32_t extension;
        const char *names;
    } rows[] = {
#define ABSENT(extension, names) {extension, " " names " "},
#include "types/builtin/absent.def"
#undef ABSENT
        {0}};
    const char *word = arena_printf(b->arena, " %s ", name);
    for (uint32_t i = 0; rows[i].names && !strchr(name, ' '); i++)
        if (strstr(rows[i].names, word) && catalog_extension(b->view, rows[i].extension) &&
            catalog_builtin_is_in(b->view, rows[i].extension, schema))
            return true;
    return false;
}

/* A literal alone does not say what anyelement is; for anycompatible it is text. */
static int check_element_known(const struct candidate *c, const struct call_args *call,
                               struct err *err)
{
    bool asked = false, known = false, range_asked = false, range_known = false;
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t type = c->types[i];
        bool exact = resolve_is_exact_family(type), typed = call->items[i]->type != TYPE_UNKNOWN;
        bool range = type == TYPE_ANYCOMPATIBLERANGE || type == TYPE_ANYCOMPATIBLEMULTIRANGE;
        asked |= exact;
        known |= exact && typed;
        range_asked |= range;
        range_known |= range && typed;
    }
    asked = (asked && !known) || (range_asked && !range_known);
    return asked ? err_set(err, ERR_DATATYPE_MISMATCH,
                           "could not determine polymorphic type because input has type unknown")
                 : 0;
}

/* An argument of a pseudo-type, such as NULL::anyarray, has no element type. */
static int check_pseudo_types(const struct candidate *c, const struct call_args *call,
                              struct err *err)
{
    bool has_anyarray = false;
    uint32_t use_count =
        c->func->result != TYPE_ANYARRAY && resolve_is_exact_family(c->func->result);
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t type = call->items[i]->type == c->types[i] ? c->types[i] : 0;
        const char *kind = type == TYPE_ANYRANGE ? "range" : "multirange";
        if (type == TYPE_ANYRANGE || type == TYPE_ANYMULTIRANGE)
            return err_set(err, ERR_DATATYPE_MISMATCH,
                           "argument declared any%s is not a %s type but type any%s", kind, kind,
                           kind);
        has_anyarray |= type == TYPE_ANYARRAY;
        use_count += resolve_is_exact_family(c->types[i]);
    }
    return has_anyarray && use_count > 1
               ? err_set(err, ERR_DATATYPE_MISMATCH,
                         "cannot determine element type of \"anyarray\" argument")
               : 0;
}

/* pg_typeof('x') is the one function that sees a literal without a type. */
static int keep_unknown(struct binder *b, struct expr **arg, struct err *err)
{
    int rc = coerce_to(b, *arg, TYPE_TEXT, -1, COERCE_IMPLICIT, arg, err);
    if (rc)
        return rc;
    struct expr *e = expr_new(b->arena, EXPR_RELABEL, TYPE_UNKNOWN, -1, 1);
    e->args[0] = *arg;
    *arg = e;
    return 0;
}

/* Fails if a polymorphic array of the function stands for an array type that does not exist. */
static int check_array_types(struct binder *b, const struct candidate *c,
                             const struct call_args *call, struct err *err)
{
    for (uint32_t i = 0; i <= c->func->n_args; i++) {
        uint32_t declared = i < c->func->n_args ? c->func->args[i] : c->func->result;
        if ((declared != TYPE_ANYARRAY && declared != TYPE_ANYCOMPATIBLEARRAY) ||
            resolve_polymorphic(c->types, call->items, call->n, declared))
            continue;
        uint32_t element =
            resolve_polymorphic(c->types, call->items, call->n,
                                declared == TYPE_ANYARRAY ? TYPE_ANYELEMENT : TYPE_ANYCOMPATIBLE);
        for (uint32_t k = 0; k < call->n; k++) {
            uint32_t domain = bind_domain_of(b, call->items[k]);
            if (call->items[k]->type == element && domain && !(domain & USER_TYPE_ARRAY))
                return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                               "an array of a domain over an array is not supported");
        }
        return err_set(err, ERR_UNDEFINED_OBJECT, "could not find array type for data type %s",
                       type_name(element, b->arena));
    }
    return 0;
}

static int coerce_args(struct binder *b, const struct candidate *c, struct call_args *call,
                       struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < call->n; i++) {
        struct expr **arg = &call->items[i];
        uint32_t want = resolve_polymorphic(c->types, call->items, call->n, c->types[i]);
        bool unknown = (*arg)->type == TYPE_UNKNOWN;
        if (want == TYPE_ANY && unknown && c->func->oid == FN_PG_TYPEOF) {
            rc = (*arg)->op == EXPR_CONST ? keep_unknown(b, arg, err) : 0;
            continue;
        }
        /* "any" tells nothing about a parameter. Only the XML constructors assume text. */
        if (want == TYPE_ANY && unknown && (*arg)->op == EXPR_PARAM && b->opt->params_extend &&
            !(c->func->traits & TRAIT_ASSUMES_TEXT) && !b->param_types[(*arg)->index])
            return err_set(err, ERR_INDETERMINATE_DATATYPE,
                           "could not determine data type of parameter $%u", (*arg)->index + 1);
        if (want == TYPE_RECORD && c->func->oid == FN_RECORD_SEND)
            bind_keep_unknown_fields(b, *arg);
        if (unknown && (want == TYPE_ANY || want == TYPE_ANYELEMENT || want == TYPE_ANYCOMPATIBLE))
            want = TYPE_TEXT;
        rc = coerce_to(b, *arg, want, -1, COERCE_IMPLICIT, arg, err);
    }
    return rc;
}

/* f(a, b, c) where f is f(x, VARIADIC y[]) becomes f(a, ARRAY[b, c]). */
static void gather_variadic(struct binder *b, const struct func_info *f, struct call_args *call)
{
    uint32_t first = f->n_args - 1u, n = call->n - first;
    uint32_t elem = call->items[first]->type;
    uint32_t array = type_info(elem) ? array_type_of(elem) : f->args[first];
    struct expr *all = expr_new(b->arena, EXPR_ARRAY, array, -1, n);
    memcpy(all->args, call->items + first, n * sizeof(struct expr *));
    call->items[first] = all;
    call->n = f->n_args;
}

static int bind_default_argument(struct binder *b, const struct ast_node *tree, struct expr **out,
                                 struct err *err)
{
    struct scope s = {.query = arena_new(b->arena, struct query), .clause = CLAUSE_DEFAULT};
    const char *casts = bind_enter_stored(b, NULL); /* it is no part of the statement's text */
    int rc = bind_expr(b, &s, tree, out, err);
    bind_leave_stored(b, casts);
    return rc;
}

/* Puts the arguments in the parameters' order and adds the defaults of those left out. */
static int arrange(struct binder *b, const struct candidate *c, struct call_args *call,
                   struct err *err)
{
    const struct func_info *f = c->func;
    if (c->expanded || (call->n == f->n_args && !c->places))
        return 0;
    const struct func_in *in;
    uint32_t n = inputs_of(f, &in);
    if (n != f->n_args)
        return err_set(err, ERR_INTERNAL_ERROR, "defaults of function %s are not known", f->name);
    struct expr **full = arena_array(b->arena, struct expr *, n);
    for (uint32_t i = 0; i < call->n; i++)
        full[c->places ? c->places[i] : i] = call->items[i];
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < n; i++) {
        struct ast_node *tree;
        if (full[i])
            continue;
        rc = parse_expression(in[i].value, strlen(in[i].value), b->arena, &tree, err);
        if (rc == 0)
            rc = bind_default_argument(b, tree, &full[i], err);
        if (rc == 0)
            rc = coerce_to(b, full[i], f->args[i], -1, COERCE_ASSIGNMENT, &full[i], err);
    }
    call->items = full;
    call->n = n;
    return rc;
}

/* A type's name used as a function, text(x) or int4(x), is a cast where that needs no function. */
static bool is_cast_call(struct binder *b, const char *schema, const char *name,
                         const struct call_args *call, uint32_t *type)
{
    const struct type_info *t =
        call->n == 1 && !call->names && !call->variadic ? type_by_name(name, strlen(name)) : NULL;
    if (!t || (t->flags & TYPE_PSEUDO) || !catalog_builtin_is_in(b->view, t->oid, schema))
        return false;
    *type = t->oid;
    uint32_t from = call->items[0]->type;
    const struct cast_info *cast = cast_find(from, t->oid);
    if (from == TYPE_UNKNOWN || from == t->oid)
        return true;
    return cast ? cast->method != 'f'
                : !type_is_record(from) && !array_element_type(from) &&
                      coerce_possible(from, t->oid, COERCE_EXPLICIT);
}

static int check_names(struct binder *b, const struct call_args *call, const struct ast_node *at,
                       struct err *err)
{
    bool named = false;
    for (uint32_t i = 0; call->names && i < call->n; i++) {
        if (named && !call->names[i]) {
            err_set(err, ERR_SYNTAX_ERROR, "positional argument cannot follow named argument");
            return bind_error(b, at, err);
        }
        named |= call->names[i] != NULL;
        for (uint32_t k = 0; k < i; k++) {
            if (call->names[k] && strcmp(call->names[k], call->names[i]) == 0) {
                err_set(err, ERR_SYNTAX_ERROR, "argument name \"%s\" used more than once",
                        call->names[i]);
                return bind_error(b, at, err);
            }
        }
    }
    return 0;
}

/* Returns how many of that name there are. */
static uint32_t add_built_in(struct binder *b, struct choice *choice, const char *name,
                             const char *schema, const struct call_args *call, bool with_newer)
{
    uint32_t first, found = 0;
    for (uint32_t i = 0, n = func_find(name, strlen(name), &first); i < n; i++) {
        const struct func_info *f = func_by_name(first + i);
        bool is_hidden = f->traits & TRAIT_BINDER_ONLY;
        is_hidden |= !with_newer && builtin_is_after_15(f->oid);
        if (is_hidden || !catalog_builtin_is_in(b->view, f->oid, schema))
            continue;
        add_func(b, choice, f, call);
        found++;
    }
    return found;
}

/* Those of a user's range type are int4range's and int4multirange's, with other types. Returns how
 * many there are. */
static uint32_t add_constructors(struct binder *b, struct choice *choice, const char *name,
                                 const char *schema, const struct call_args *call, bool is_guarded)
{
    bool marked = stored_name_is_marker(schema);
    uint32_t first;
    uint32_t type = catalog_type_named(b->view, marked ? NULL : schema, marked ? schema : name);
    if (!type_is_user_range(type) ||
        (is_guarded && !displacement_is_allowed(b, catalog_type_object(b->view, type))))
        return 0;
    struct range_type t = range_type_of(type);
    const char *model = type == t.range ? "int4range" : "int4multirange";
    uint32_t n = func_find(model, strlen(model), &first);
    for (uint32_t i = 0; i < n; i++) {
        struct func_info *f = arena_memdup(b->arena, func_by_name(first + i), sizeof *f);
        uint32_t *args = arena_array(b->arena, uint32_t, f->n_args + 1);
        for (uint32_t k = 0; k < f->n_args; k++)
            args[k] = f->args[k] == TYPE_INT4        ? t.subtype
                      : f->args[k] == TYPE_INT4RANGE ? t.range
                      : f->variadic                  ? array_type_of(t.range)
                                                     : f->args[k];
        f->args = args;
        f->variadic = f->variadic ? t.range : 0;
        f->result = type;
        add_func(b, choice, f, call);
    }
    bind_use(b, type, 0);
    return n;
}

/* What is stored names it by its OID, and so finds it whatever the search path is. */
static void use_extension(struct binder *b, const struct func_info *f, const struct ast_node *at)
{
    bind_use_extension(b, f->oid);
    if (bind_stores(b) && at && ast_is(func_call, at))
        ast_to(func_call, (struct ast_node *)at)->name =
            ast_name_list(b->arena, stored_name_of_object(b->arena, f->oid), f->name);
}

/* Stored text can call an extension's type without its schema, and so can a dump of that text,
 * which runs with an empty search path. Returns the schema in these cases, and otherwise NULL. */
static const char *find_type_schema(const struct binder *b, const char *name)
{
    bool is_stored = b->view_depth || b->bound_table || b->casts || !b->view->n_search_path;
    const struct type_info *t = is_stored ? type_by_name(name, strlen(name)) : NULL;
    const struct cat_object *extension = t ? catalog_extension(b->view, t->oid) : NULL;
    return extension ? catalog_view_namespace_name(b->view, extension->namespace_oid) : NULL;
}

enum candidates {
    WITH_NEWER = 1,    /* The functions of PostgreSQL 16 and later take part. */
    ONLY_BUILT_IN = 2, /* No user's function takes part. */
    ONLY_ALLOWED = 4,  /* A user's function takes part only if displacement.h allows it. */
};

/* One of the candidates, or a cast (chosen->func NULL and *result set). */
static int choose_among(struct binder *b, const char *text, const char *schema, const char *full,
                        const struct call_args *call, const struct ast_node *at,
                        unsigned candidates, struct candidate *chosen, uint32_t *result,
                        struct err *err)
{
    uint32_t types[ARGS_MAX];
    for (uint32_t i = 0; i < call->n; i++)
        types[i] = call->items[i]->type;
    struct choice choice_here, *choice = &choice_here;
    choice->n = 0;
    bool foreign = schema && strcmp(schema, "pg_catalog") != 0;
    uint32_t count = add_built_in(b, choice, text, schema, call, candidates & WITH_NEWER);
    bool has_users = !(candidates & ONLY_BUILT_IN), is_guarded = candidates & ONLY_ALLOWED;
    for (const struct stored_func *f = bind_find_routines(b, schema, text); has_users && f;
         f = f->next, count++)
        if (!is_guarded || displacement_is_allowed(b, f->object))
            add_func(b, choice, &f->info, call);
    if (count == 0 && has_users)
        count = add_constructors(b, choice, text, schema, call, is_guarded);
    prefer_domains(b, choice, call);
    *chosen = (struct candidate){0};
    for (uint32_t i = 0; i < choice->n; i++) {
        const struct candidate *c = &choice->items[i];
        if (memcmp(candidate_declared(c), types, call->n * sizeof *types) != 0)
            continue;
        if (!chosen->func || chosen->expanded)
            *chosen = *c;
        else if (!c->expanded && bind_stored_func(c->func)) /* f(a) and f(a, b DEFAULT ...) */
            return report_no_func(b, full, call, 2, at, err);
    }
    if (chosen->func || (!foreign && is_cast_call(b, NULL, text, call, result)))
        return 0;
    resolve_select(b, choice, types, call->n);
    if (choice->n > 1) { /* one without variadic expansion or defaults wins over one with */
        uint32_t kept = 0;
        for (uint32_t c = 0; c < choice->n; c++)
            if (!choice->items[c].expanded && choice->items[c].n_defaults == 0)
                choice->items[kept++] = choice->items[c];
        choice->n = kept ? kept : choice->n;
    }
    if (!foreign && count == 0 && is_absent(text)) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "function %s is not supported", text);
        return bind_error(b, at, err);
    }
    const char *home = schema || choice->n == 1 ? schema : find_type_schema(b, text);
    if (choice->n != 1 && home && is_cast_call(b, home, text, call, result))
        return 0;
    if (!choice->n && !call->of_procedure && is_absent_from_extension(b, schema, text) &&
        !bind_find_routines(b, schema, text))
        return refuse_absent(b, full, call, at, err);
    if (choice->n != 1)
        return report_no_func(b, full, call, choice->n, at, err);
    *chosen = choice->items[0];
    return 0;
}

/* Returns true if an unqualified call fits a newer built-in function, and a user's function that
 * must not displace it has the same name. */
static bool needs_guard(struct binder *b, const char *name, const struct call_args *call,
                        const struct ast_node *at)
{
    bool is_sql_json = sql_json_named(name) && at && ast_is(func_call, at) &&
                       !sql_json_find_misfit(ast_to(func_call, at));
    if (call->of_procedure || !(is_sql_json || builtin_name_is_after_15(name)) ||
        !displacement_is_refused(b, name))
        return false;
    struct candidate built_in;
    struct err ignored;
    uint32_t result;
    return is_sql_json ||
           (!choose_among(b, name, NULL, name, call, NULL, WITH_NEWER | ONLY_BUILT_IN, &built_in,
                          &result, &ignored) &&
            built_in.func && builtin_is_after_15(built_in.func->oid));
}

/* The functions of PostgreSQL 16 and later are candidates only if no other function fits. */
static int choose(struct binder *b, const char *text, const char *schema, const char *full,
                  const struct call_args *call, const struct ast_node *at, struct candidate *chosen,
                  uint32_t *result, struct err *err)
{
    unsigned guard = !schema && needs_guard(b, text, call, at) ? ONLY_ALLOWED : 0;
    int rc = choose_among(b, text, schema, full, call, at, guard, chosen, result, err);
    if (rc != ERR_UNDEFINED_FUNCTION || !builtin_name_is_after_15(text))
        return rc;
    err_clear(err);
    return choose_among(b, text, schema, full, call, at, guard | WITH_NEWER, chosen, result, err);
}

/* Stored text names users' routines by their OIDs, so a bare name in it meant a built-in one. It
 * still does when its reader has put a closer match on his path: the text may be a policy. */
static bool choose_as_stored(struct binder *b, const char *text, const struct call_args *call,
                             struct candidate *chosen, uint32_t *result)
{
    struct err none;
    return b->view_depth && bind_find_routines(b, NULL, text) &&
           choose(b, text, "pg_catalog", text, call, NULL, chosen, result, &none) == 0;
}

int resolve_func(struct binder *b, const struct ast_list *name, struct call_args *call,
                 const struct ast_node *at, const struct func_info **func, uint32_t *result,
                 struct err *err)
{
    uint32_t parts = ast_count(name);
    const char *text = ast_string_at(name, parts - 1);
    const char *schema = parts > 1 ? ast_string_at(name, parts - 2) : NULL;
    if (call->n > ARGS_MAX) {
        err_set(err, ERR_TOO_MANY_ARGUMENTS, "cannot pass more than %d arguments to a function",
                ARGS_MAX);
        return bind_error(b, at, err);
    }
    const char *full = schema ? arena_printf(b->arena, "%s.%s", schema, text) : text;
    struct candidate chosen;
    int rc = check_names(b, call, at, err);
    if (rc == 0 && (schema || !choose_as_stored(b, text, call, &chosen, result)))
        rc = choose(b, text, schema, full, call, at, &chosen, result, err);
    if (rc == 0 && (chosen.func && chosen.func->kind == 'p') != call->of_procedure)
        rc = report_no_func(b, full, call, 1, at, err);
    *func = rc ? NULL : chosen.func;
    if (rc || !*func)
        return rc;
    bind_access_call(b, (*func)->oid);
    if ((*func)->oid == FN_TXID_CURRENT_SNAPSHOT || (*func)->oid == FN_PG_CURRENT_SNAPSHOT)
        b->shows_snapshot = b->calls_stable = true; /* The snapshot must hold for all tables. */
    b->calls_stable |= ((*func)->traits & TRAIT_READS_TABLES) != 0;
    if (!bind_stored_func(*func))
        bind_version_use_func(b, *func);
    if (!bind_stored_func(*func) && extension_has((*func)->oid))
        use_extension(b, *func, at);
    if (!bind_stored_func(*func) && type_is_user_range((*func)->result) && bind_stores(b) && at &&
        ast_is(func_call, at))
        ast_to(func_call, (struct ast_node *)at)->name =
            ast_name_list(b->arena, stored_name_of_object(b->arena, (*func)->result), text);
    rc = check_element_known(&chosen, call, err);
    if (rc == 0)
        rc = check_pseudo_types(&chosen, call, err);
    if (rc == 0)
        rc = check_array_types(b, &chosen, call, err);
    if (rc == 0)
        rc = coerce_args(b, &chosen, call, err);
    if (rc)
        return rc;
    *result = resolve_polymorphic(chosen.types, call->items, call->n, chosen.func->result);
    if (chosen.expanded && chosen.func->variadic != TYPE_ANY)
        gather_variadic(b, chosen.func, call);
    return arrange(b, &chosen, call, err);
}

/* ---- functions that aggregates and operators stand on ---- */

int bind_function_by_oid(struct binder *b, uint32_t oid, struct call_args *args,
                         const struct ast_node *at, struct expr **out, struct err *err)
{
    const struct func_info *func = func_info(oid);
    struct ast_func_call written = {.node = at ? *at : (struct ast_node){0}};
    uint32_t result;
    written.name = func ? ast_name_list(b->arena, "pg_catalog", func->name)
                        : ast_name_list(b->arena, stored_name_of_object(b->arena, oid), "");
    if (resolve_func(b, written.name, args, at, &func, &result, err) || bug_if(!func, err))
        return err->code;
    if (bind_stored_func(func))
        return bind_routine_call(b, bind_stored_func(func), &written, args->items, out, err);
    *out = expr_call(b->arena, func->oid, result, args->items, args->n);
    return 0;
}

/* ---- users' operators ---- */

static bool takes(const struct binder *b, const struct stored_func *f, uint32_t n_args,
                  uint32_t left, uint32_t right)
{
    const struct cat_param *params = f->object->function->params;
    return f->info.n_args == n_args && params[0].type == left && params[n_args - 1].type == right;
}

static bool hides_compiled(const struct binder *b, const struct stored_func *all,
                           const struct oper_info *o)
{
    for (; all && o; all = all->next)
        if (takes(b, all, o->left ? 2 : 1, o->left ? o->left : o->right, o->right) &&
            search_path_precedes(b->view, all->object->namespace_oid,
                                 catalog_builtin_schema(b->view, o->oid)))
            return true;
    return false;
}

static bool has_exact(const struct binder *b, const struct stored_func *all,
                      const struct call_args *args)
{
    uint32_t declared[2] = {0};
    list_declared(b, args, true, declared);
    bool has_domain = catalog_domain(b->view, declared[0]) || catalog_domain(b->view, declared[1]);
    for (const struct stored_func *f = all; has_domain && f; f = f->next)
        if (takes(b, f, args->n, declared[0], declared[args->n - 1]))
            return true;
    uint32_t left = args->items[0]->type, right = args->items[args->n - 1]->type;
    left = left == TYPE_UNKNOWN ? right : left;
    right = right == TYPE_UNKNOWN ? left : right;
    const struct oper_info *compiled = oper_exact(all->info.name, args->n == 2 ? left : 0, right);
    if (compiled && catalog_builtin_schema(b->view, compiled->oid))
        return hides_compiled(b, all, compiled);
    for (; all; all = all->next)
        if (takes(b, all, args->n, left, right))
            return true;
    return false;
}

/* Returns whether a user-defined operator fits the arguments better than `compiled`. */
static bool fits_better(struct binder *b, const struct stored_func *all,
                        const struct oper_info *compiled, const uint32_t *types, uint32_t n)
{
    if (!compiled)
        return false;
    uint32_t sides[] = {compiled->left, compiled->right};
    const uint32_t *wanted = sides + 2 - n;
    uint32_t first = types[0] == TYPE_UNKNOWN ? types[n - 1] : types[0];
    uint32_t last = types[n - 1] == TYPE_UNKNOWN ? first : types[n - 1];
    if (first == TYPE_UNKNOWN || (wanted[0] == first && wanted[n - 1] == last))
        return false;

    struct choice *choice = mem_alloc(sizeof *choice);
    choice->items[0] = (struct candidate){.oper = compiled, .types = wanted};
    for (choice->n = 1; all && choice->n < CANDIDATES_MAX; all = all->next) {
        const uint32_t *bases = all->info.args;
        /* An operator on a domain is chosen only by an exact match. */
        if (all->info.kind == 'o' && all->info.n_args == n &&
            takes(b, all, n, bases[0], bases[n - 1]))
            choice->items[choice->n++] = (struct candidate){.func = &all->info, .types = bases};
    }
    resolve_select(b, choice, types, n);

    bool is_better = choice->n == 1 && choice->items[0].func;
    free(choice);
    return is_better;
}

/* As for functions (choose_as_stored); and the server's own statements compare keys, some of them
 * as another role, and read bound text again (rebind.h). */
static bool means_compiled(const struct binder *b, const struct ast_list *name,
                           const struct ast_node *at)
{
    bool is_written = at && ast_is(a_expr, at) && ast_to(a_expr, at)->kind == AST_EXPR_OP;
    bool is_own = !is_written || strcmp(ast_string_at(name, 0), "=") == 0;
    bool is_stored = b->view_depth || (b->casts && !is_written);
    return ast_count(name) == 1 && (is_stored || (b->view->is_trusted && is_own));
}

/* A user-defined operator is chosen if it fits better than the built-in ones, or hides the one that
 * fits. Then *oper is that operator and `args` has its arguments. Otherwise *out is the call of a
 * built-in operator. */
static int choose_operator(struct binder *b, const struct ast_list *name, struct expr *left,
                           struct expr *right, const struct ast_node *at, bool may_imply,
                           const struct cat_object **oper, struct call_args *args,
                           struct expr **out, struct err *err)
{
    uint32_t n = ast_count(name), result;
    const struct stored_func *all = bind_find_routines(b, n > 1 ? ast_string_at(name, n - 2) : NULL,
                                                       ast_string_at(name, n - 1));
    *oper = NULL;
    if (!all)
        return resolve_compiled_oper(b, name, left, right, at, out, err);
    struct expr **both = arena_array(b->arena, struct expr *, 2);
    both[0] = left;
    both[1] = right;
    *args = (struct call_args){.items = both + !left, .n = left ? 2 : 1};
    uint32_t types[] = {args->items[0]->type, right->type};
    bool is_users = has_exact(b, all, args) && !means_compiled(b, name, at);
    int rc = is_users ? 0 : resolve_compiled_oper(b, name, left, right, at, out, err);
    if (!rc && !is_users && !means_compiled(b, name, at) &&
        hides_compiled(b, all, oper_info((*out)->oper))) {
        memcpy(args->items, (*out)->args, args->n * sizeof(struct expr *));
        is_users = true;
    }
    bool is_written = ast_is(a_expr, at) && ast_to(a_expr, at)->kind == AST_EXPR_OP;
    bool competes = (is_written || may_imply) && !b->view->is_trusted;
    if (!rc && !is_users && competes && !means_compiled(b, name, at))
        is_users = fits_better(b, all, oper_info((*out)->oper), types, args->n);
    if (rc ? rc != ERR_UNDEFINED_FUNCTION : !is_users)
        return rc;
    const struct func_info *func;
    struct err own;
    if (resolve_func(b, name, args, at, &func, &result, rc ? &own : err))
        return err->code;
    if (!func || func->kind != 'o')
        return resolve_compiled_oper(b, name, left, right, at, out, err);
    *oper = bind_stored_func(func)->object;
    return 0;
}

static int refuse_operator(struct binder *b, const struct ast_node *at, struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED,
            "a user-defined operator is not supported in this kind of expression");
    return bind_error(b, at, err);
}

int resolve_oper(struct binder *b, const struct ast_list *name, struct expr *left,
                 struct expr *right, const struct ast_node *at, struct expr **out, struct err *err)
{
    const struct cat_object *oper;
    struct call_args args;
    struct ast_a_expr *e = ast_is(a_expr, at) ? (struct ast_a_expr *)at : NULL;
    bool is_like = e && (e->kind == AST_EXPR_LIKE || e->kind == AST_EXPR_ILIKE);
    int rc = choose_operator(b, name, left, right, at, is_like, &oper, &args, out, err);
    if (rc || !oper)
        return rc;
    if (!e || (e->kind != AST_EXPR_OP && !is_like))
        return refuse_operator(b, at, err);
    if (bind_stores(b) && e->kind != AST_EXPR_OP && ast_count(e->args) > 2)
        return refuse_operator(b, at, err); /* with ESCAPE it could not be named */
    if (bind_stores(b) && ast_count(e->args) <= 2) {
        e->kind = AST_EXPR_OP; /* LIKE has no place for a schema */
        e->name = ast_name_list(b->arena, stored_name_of_object(b->arena, oper->oid), oper->name);
    }
    return bind_function_by_oid(b, oper->function->calls, &args, at, out, err);
}

bool resolve_has_user_defined_oper(struct binder *b, const char *name, struct expr *left,
                                   struct expr *right)
{
    const struct stored_func *all =
        b->view_depth || b->casts ? NULL : bind_find_routines(b, NULL, name);
    struct expr *both[2] = {left, right};
    if (all && has_exact(b, all, &(struct call_args){.items = both, .n = 2}))
        return true;

    uint32_t types[] = {left->type, right->type};
    return all && !b->view->is_trusted &&
           fits_better(b, all, resolve_find_compiled_oper(b, name, types[0], types[1]), types, 2);
}

int resolve_implied_oper(struct binder *b, const char *name, enum user_oper_mode users,
                         struct expr *left, struct expr *right, const struct ast_node *at,
                         struct expr **out, struct err *err)
{
    if (b->view_depth)
        return resolve_oper_name(b, name, left, right, at, out, err);
    const struct cat_object *oper;
    struct call_args args;
    int rc = choose_operator(b, ast_name_list(b->arena, NULL, name), left, right, at,
                             users == USER_OPER_ALLOWED, &oper, &args, out, err);
    if (rc || !oper)
        return rc;
    if (users == USER_OPER_REJECTED || bind_stores(b))
        return refuse_operator(b, at, err);
    rc = bind_function_by_oid(b, oper->function->calls, &args, at, out, err);
    return rc ? rc : coerce_bool(b, *out, "a comparison", out, err);
}

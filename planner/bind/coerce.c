/* coerce.c: PostgreSQL's rules for turning one type into another (parser/parse_coerce.c is the
 * reference). */
#include <string.h>

#include "planner/bind/bind_trace.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/binder.h"
#include "planner/bind/coerce_parent.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "planner/bind/extension_call.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/routine.h"
#include "types/func/builtin_version.h"
#include "types/func/func_oid.h"
#include "types/stored/stored_text.h"
#include "types/type/array.h"
#include "types/type/module/range.h"
#include "types/type/scalar/input_rules.h"

static bool is_array_like(uint32_t type)
{
    const struct type_info *t = type_info(type);
    return t && t->elem && t->len == -1 && type != TYPE_NAME;
}

static bool is_polymorphic(uint32_t type)
{
    switch (type) {
    case TYPE_ANYELEMENT:
    case TYPE_ANYARRAY:
    case TYPE_ANYNONARRAY:
    case TYPE_ANYENUM:
    case TYPE_ANYCOMPATIBLE:
    case TYPE_ANYCOMPATIBLEARRAY:
    case TYPE_ANYCOMPATIBLENONARRAY:
    case TYPE_ANYRANGE:
    case TYPE_ANYMULTIRANGE:
    case TYPE_ANYCOMPATIBLERANGE:
    case TYPE_ANYCOMPATIBLEMULTIRANGE:
        return true;
    default:
        return false;
    }
}

static bool accepts_polymorphic(uint32_t from, uint32_t to)
{
    if (from == TYPE_UNKNOWN)
        return true;
    bool array = is_array_like(from);
    switch (to) {
    case TYPE_ANYARRAY:
    case TYPE_ANYCOMPATIBLEARRAY:
        return array;
    case TYPE_ANYNONARRAY:
    case TYPE_ANYCOMPATIBLENONARRAY:
        return !array;
    case TYPE_ANYRANGE:
    case TYPE_ANYCOMPATIBLERANGE:
        return type_info(from) && type_info(from)->kind == 'r';
    case TYPE_ANYMULTIRANGE:
    case TYPE_ANYCOMPATIBLEMULTIRANGE:
        return type_info(from) && type_info(from)->kind == 'm';
    case TYPE_ANYENUM:
        return type_is_enum(from);
    default:
        return true;
    }
}

static bool has_text_form(const struct type_info *type)
{
    return !(type->flags & TYPE_PSEUDO) || type->oid == TYPE_VOID || type->oid == TYPE_CSTRING;
}

/* How from becomes to: 0 not at all, 'r' relabel, 'f' function, 'i' through text, 'a' array element
 * by element. */
static char find_path(uint32_t from, uint32_t to, enum coercion context, uint32_t *func)
{
    *func = 0;
    if (from == to)
        return 'r';
    if (type_is_record(from) && type_is_record(to)) /* coerce_row knows better than text */
        return to == TYPE_RECORD ? 'r' : from == TYPE_RECORD ? 'i' : 0;
    bool widens = type_is_user_range(from) && to == range_type_of(from).multirange;
    const struct cast_info *cast =
        widens ? cast_find(TYPE_INT4RANGE, TYPE_INT4MULTIRANGE) : cast_find(from, to);
    if (cast) {
        bool allowed = context == COERCE_EXPLICIT || cast->context == 'i' ||
                       (context == COERCE_ASSIGNMENT && cast->context == 'a');
        if (!allowed)
            return 0;
        *func = cast->func;
        return cast->method == 'f' ? 'f' : cast->method == 'i' ? 'i' : 'r';
    }
    /* The vectors are arrays to read from, not to make of arrays. */
    if (is_array_like(from) && is_array_like(to) && to != TYPE_OIDVECTOR && to != TYPE_INT2VECTOR) {
        uint32_t inner, from_item = array_element_type(from), to_item = array_element_type(to);
        char path = find_path(from_item, to_item, context, &inner);
        if (path == 0)
            return 0;
        *func = path == 'f' ? inner : 0;
        /* An array names the type of its elements, which decides how they print and compare. */
        bool same = type_is_equal_alike(from_item, to_item) || to_item == TYPE_RECORD;
        return path == 'r' && same ? 'r' : 'a';
    }
    /* PostgreSQL's implicit text I/O casts: to string types by assignment, from them explicitly. */
    const struct type_info *f = type_info(from), *t = type_info(to);
    if (!f || !t || (!has_text_form(f) && from != TYPE_RECORD && from != TYPE_RECORD_ARRAY) ||
        !has_text_form(t))
        return 0;
    if (context != COERCE_IMPLICIT && t->category == 'S')
        return 'i';
    if (context == COERCE_EXPLICIT && f->category == 'S')
        return 'i';
    return 0;
}

bool coerce_possible(uint32_t from, uint32_t to, enum coercion context)
{
    if (from == to || to == TYPE_ANY || from == TYPE_UNKNOWN)
        return true;
    if (is_polymorphic(to))
        return accepts_polymorphic(from, to);
    if (to == TYPE_RECORD)
        return type_is_record(from);
    uint32_t func;
    return find_path(from == TYPE_ANYARRAY ? TYPE_TEXT_ARRAY : from, to, context, &func) != 0;
}

/* Any statement can contain a list of casts, so an entry gets the checks of CREATE CAST. */
static bool is_valid_cast(const struct binder *b, const struct stored_cast *cast)
{
    const struct type_info *from = type_info(cast->from), *to = type_info(cast->to);
    if (!from || !to || ((from->flags | to->flags) & TYPE_PSEUDO))
        return false;
    const struct func_info *built_in = func_info(cast->func);
    const struct cat_object *own = catalog_view_object(b->view, cast->func);
    if (own && own->function)
        return own->function->kind == 'f' && !own->function->returns_set;
    return !cast->func || (built_in && built_in->kind == 'f' && built_in->kernel &&
                           !(built_in->flags & FUNC_RETSET));
}

/* stored_context.h says which casts a stored text sees. A cast from its list has no OID. */
static bool find_visible_cast(const struct binder *b, uint32_t from, uint32_t to,
                              struct cast_info *out)
{
    struct stored_cast listed;
    if (stored_casts_find(b->casts, from, to, &listed)) {
        *out = (struct cast_info){.func = listed.func, .context = listed.context};
        return is_valid_cast(b, &listed);
    }
    if (b->casts ? strcmp(b->casts, stored_casts_older) != 0 : b->bound_table != NULL)
        return false;
    if (!b->casts && !b->view_depth && b->opt->sealed_extension)
        return false;
    const struct cat_object *cast = catalog_cast(b->view, from, to);
    if (!cast || ((b->view_depth || b->casts) && cat_cast_is_listed(cast)))
        return false;
    *out = cat_cast_info(cast);
    return true;
}

bool coerce_find_user_cast(const struct binder *b, uint32_t from, uint32_t to,
                           enum coercion context, struct cast_info *out)
{
    struct cast_info cast;
    if (from == to || builtin_cast_is_fixed(from, to) || !find_visible_cast(b, from, to, &cast))
        return false;
    if (out)
        *out = cast;
    return cast.context == 'i' || context == COERCE_EXPLICIT || cast.context == (char)context;
}

/* A text that lists a cast depends on the cast's function, and outlives the cast itself. */
static void use_cast(struct binder *b, uint32_t from, uint32_t to, const struct cast_info *cast)
{
    if (bind_stores(b))
        b->used_casts = stored_casts_add(
            b->arena, b->used_casts, &(struct stored_cast){from, to, cast->func, cast->context});
    else if (cast->oid)
        bind_use(b, cast->oid, 0);
}

static bool has_length(uint32_t type)
{
    const struct type_info *info = type_info(type);
    return info && info->modin;
}

static struct expr *apply_length(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                                 bool is_explicit)
{
    if (typmod < 0 || e->typmod == typmod || !has_length(type))
        return e;
    struct expr *out = expr_new(b->arena, EXPR_COERCE_LENGTH, type, typmod, 1);
    out->args[0] = e;
    out->sub = is_explicit;
    out->position = e->position;
    out->form = is_explicit ? EXPR_FORM_EXPLICIT_CAST : EXPR_FORM_IMPLICIT_CAST;
    return out;
}

/* The plan holds the relation's OID: it is void when another gets the name. Only a sequence is
 * used by naming it so, for nextval. An index goes with its table. */
static void use_named(struct binder *b, uint32_t oid)
{
    uint32_t at;
    const struct cat_object *obj = catalog_view_object(b->opt->view, oid);
    bool sequence = obj && obj->relation && obj->relation->sequence;
    if (!obj)
        obj = catalog_view_index_by_oid(b->opt->view, oid, &at);
    bind_use(b, obj ? obj->oid : oid, sequence ? KV_ACCESS_SHARE : 0);
}

/* A definition can be a copy of one that was written under version 18, so its constants may have
 * the new forms. */
static int parse_literal(struct binder *b, uint32_t type, int32_t typmod, const char *text,
                         size_t len, struct datum *out, struct err *err)
{
    if (b->view_depth || b->casts)
        return type_in_stored(b->opt->env, type, typmod, text, len, b->arena, out, err);
    struct type_env env = b->opt->env ? *b->opt->env : type_env_default;
    if (bind_stores(b) && env.pg_version == PG_15)
        env.pg_version = INPUT_RULES_STORED;
    return type_in(&env, type, typmod, text, len, b->arena, out, err);
}

static int read_literal(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                        struct expr **out, struct err *err)
{
    struct datum value = {.kind = type_info(type) ? type_info(type)->phys : PHYS_BYTES,
                          .null = true,
                          .dec_scale = -1};
    if (!e->value.null) {
        const char *text = (const char *)view_data(&e->value.u.bytes);
        int rc = parse_literal(b, type, typmod, text, e->value.u.bytes.len, &value, err);
        if (rc)
            return bind_expr_error(b, e, err);
        if (type == TYPE_REGCLASS)
            use_named(b, (uint32_t)value.u.i64);
        if (type_is_user(type))
            bind_use(b, user_type_object(type), 0);
        if (e->extra) {
            b->literals =
                bind_grow(b, b->literals, b->n_literals, &b->cap_literals, sizeof *b->literals);
            b->literals[b->n_literals++] = (struct stored_literal){e->extra, type, value, b->casts};
        }
    }
    *out = expr_const(b->arena, type, typmod, &value);
    (*out)->position = e->position;
    return 0;
}

static int set_param_type(struct binder *b, struct expr *e, uint32_t type, struct expr **out,
                          struct err *err)
{
    uint32_t known = b->param_types[e->index];
    if (known != 0 && known != TYPE_UNKNOWN && known != type) {
        err_set(err, ERR_AMBIGUOUS_PARAMETER, "inconsistent types deduced for parameter $%u",
                e->index + 1);
        err_detail(err, "%s versus %s", type_name(known, b->arena), type_name(type, b->arena));
        return bind_expr_error(b, e, err);
    }
    b->param_types[e->index] = type;
    *out = expr_new(b->arena, EXPR_PARAM, type, -1, 0); /* as who meets it again makes it */
    (*out)->index = e->index;
    (*out)->position = e->position;
    return 0;
}

static int report_cannot_cast(struct binder *b, struct expr *e, uint32_t type, struct err *err)
{
    err_set(err, ERR_CANNOT_COERCE, "cannot cast type %s to %s", type_name(e->type, b->arena),
            type_name(type, b->arena));
    return bind_expr_error(b, e, err);
}

static struct expr *make_cast(struct binder *b, struct expr *e, enum expr_op op, uint32_t type)
{
    struct expr *out = expr_new(b->arena, op, type, -1, 1);
    out->args[0] = e;
    out->position = e->position;
    return out;
}

static int call_cast(struct binder *b, struct expr *e, uint32_t func, uint32_t type, int32_t typmod,
                     bool is_explicit, struct expr **out, struct err *err)
{
    const struct func_info *info = func_info(func);
    if (!info)
        return report_cannot_cast(b, e, type, err);
    struct expr *args[3] = {e};
    uint32_t n = 1;
    if (info->n_args >= 2) {
        struct datum mod = {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = typmod};
        args[n++] = expr_const(b->arena, TYPE_INT4, -1, &mod);
    }
    if (info->n_args >= 3) {
        struct datum flag = {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = is_explicit};
        args[n++] = expr_const(b->arena, TYPE_BOOL, -1, &flag);
    }
    *out = expr_call(b->arena, func, type, args, n);
    (*out)->position = e->position;
    (*out)->form = is_explicit ? EXPR_FORM_EXPLICIT_CAST : EXPR_FORM_IMPLICIT_CAST;
    return 0;
}

/* Of a value that has a type. */
static int convert(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                   enum coercion context, struct expr **out, struct err *err)
{
    bool is_explicit = context == COERCE_EXPLICIT;
    uint32_t func;
    char path = find_path(e->type == TYPE_UNKNOWN ? TYPE_TEXT : e->type, type, context, &func);
    struct cast_info users;
    int rc = 0;
    if (coerce_find_user_cast(b, e->type, type, context, &users)) {
        use_cast(b, e->type, type, &users);
        func = users.func;
        path = func ? 'u' : 'i';
    }
    bind_version_use_cast(b, e->type, type);
    switch (path) {
    case 'u':
        rc = b->call_cast(b, func, &e, err);
        if (!rc && e->type != type && !users.oid &&
            find_path(e->type, type, COERCE_EXPLICIT, &func) != 'r')
            return report_cannot_cast(b, e, type, err);
        if (!rc && e->type != type)
            e = make_cast(b, e, EXPR_RELABEL, type);
        break;
    case 0:
        if (!coerce_parent_applies(b, e->type, type))
            return report_cannot_cast(b, e, type, err);
        *out = coerce_parent_row(b, e, type);
        return 0;
    case 'r':
        if (e->type != type) {
            e = make_cast(b, e, EXPR_RELABEL, type);
            e->typmod = -1;
        }
        break;
    case 'f':
        /* A smallint becomes an OID by way of an integer, which is stored differently. */
        if (func == FN_INT4_INT2 && type != TYPE_INT4)
            e = make_cast(b, expr_call(b->arena, func, TYPE_INT4, &e, 1), EXPR_RELABEL, type);
        else
            rc = call_cast(b, e, func, type, typmod, is_explicit, &e, err);
        break;
    case 'i':
        e = make_cast(b, e, EXPR_CAST_IO, type);
        break;
    default:
        e = make_cast(b, e, EXPR_CAST_ARRAY, type);
        e->func = func;
        break;
    }
    if (rc)
        return rc;
    if (is_explicit && e->op != EXPR_CONST && path != 'r')
        e->form = EXPR_FORM_EXPLICIT_CAST;
    *out = apply_length(b, e, type, typmod, is_explicit);
    return 0;
}

int coerce_to(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
              enum coercion context, struct expr **out, struct err *err)
{
    bool is_explicit = context == COERCE_EXPLICIT;
    if (type == TYPE_ANY || is_polymorphic(type) || type == 0) {
        *out = e;
        return 0;
    }
    if (b->trace)
        bind_trace_conversion(b, e, type, is_explicit);
    if (type >= USER_TYPE_FIRST && !type_info(type))
        return coerce_domain(b, e, type, context, out, err);
    if (type != e->type && type_is_named_row(type) && type_is_named_row(e->type))
        e = extension_call_as_record(b, e);
    if (e->op == EXPR_ROW && e->type == TYPE_RECORD && type_is_named_row(type))
        return coerce_row(b, e, type, context, out, err);
    if (e->type == TYPE_UNKNOWN && e->derivation == COLLATE_EXPLICIT)
        return collate_coerce_untyped(b, e, type, typmod, context, out, err);
    if (e->type == TYPE_UNKNOWN && e->op == EXPR_CONST) {
        /* A literal is read as its type; an explicit varchar(n) cast cuts, so read without length
         * first. */
        bool cuts = is_explicit && has_length(type) &&
                    type != TYPE_INTERVAL; /* "1" year is read as years */
        int rc = read_literal(b, e, type, cuts ? -1 : typmod, out, err);
        if (rc == 0)
            *out = apply_length(b, *out, type, typmod, is_explicit);
        return rc;
    }
    if (e->type == TYPE_UNKNOWN && e->op == EXPR_PARAM) {
        int rc = set_param_type(b, e, type, out, err);
        if (rc == 0)
            *out = apply_length(b, *out, type, typmod, is_explicit);
        return rc;
    }
    if (e->op == EXPR_RELABEL && e->type == TYPE_UNKNOWN)
        e = e->args[0];
    /* The only value of anyarray is null. The catalogs have text[] in place of that type. */
    if (e->type == TYPE_ANYARRAY)
        e = expr_const_null(b->arena, TYPE_TEXT_ARRAY, -1);
    return convert(b, e, type, typmod, context, out, err);
}

int coerce_assign(struct binder *b, struct expr *e, uint32_t type, int32_t typmod,
                  const char *column, struct expr **out, struct err *err)
{
    uint32_t base = catalog_type_base(b->view, type, NULL);
    if (!coerce_possible(e->type, base, COERCE_ASSIGNMENT) &&
        !coerce_parent_applies(b, e->type, base) &&
        !coerce_find_user_cast(b, e->type, base, COERCE_ASSIGNMENT, NULL)) {
        err_set(err, ERR_DATATYPE_MISMATCH,
                "column \"%s\" is of type %s but expression is of type %s", column,
                type_name(type, b->arena), type_name(e->type, b->arena));
        err_hint(err, "You will need to rewrite or cast the expression.");
        return bind_expr_error(b, e, err);
    }
    return coerce_to(b, e, type, typmod, COERCE_ASSIGNMENT, out, err);
}

int coerce_bool(struct binder *b, struct expr *e, const char *what, struct expr **out,
                struct err *err)
{
    if (e->type == TYPE_BOOL) {
        *out = e;
        return 0;
    }
    if (!coerce_possible(e->type, TYPE_BOOL, COERCE_ASSIGNMENT)) {
        err_set(err, ERR_DATATYPE_MISMATCH, "argument of %s must be type boolean, not type %s",
                what, type_name(e->type, b->arena));
        return bind_expr_error(b, e, err);
    }
    return coerce_to(b, e, TYPE_BOOL, -1, COERCE_ASSIGNMENT, out, err);
}

int coerce_common(struct binder *b, struct expr *const *exprs, uint32_t n, const char *what,
                  uint32_t *type, struct err *err)
{
    uint32_t best = TYPE_UNKNOWN;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t t = exprs[i]->type;
        if (t == TYPE_UNKNOWN || t == best)
            continue;
        const struct type_info *have = type_info(best), *next = type_info(t);
        if (t == TYPE_ANYARRAY && best == TYPE_TEXT_ARRAY)
            continue;
        if (best == TYPE_UNKNOWN || (best == TYPE_ANYARRAY && t == TYPE_TEXT_ARRAY)) {
            best = t;
        } else if (!have || !next || have->category != next->category) {
            err_set(err, ERR_DATATYPE_MISMATCH, "%s types %s and %s cannot be matched", what,
                    type_name(best, b->arena), type_name(t, b->arena));
            return bind_expr_error(b, exprs[i], err);
        } else if (!have->preferred && coerce_possible(best, t, COERCE_IMPLICIT) &&
                   !coerce_possible(t, best, COERCE_IMPLICIT)) {
            best = t;
        }
    }
    *type = best == TYPE_UNKNOWN ? TYPE_TEXT : best;
    return 0;
}

int32_t coerce_common_typmod(struct expr *const *exprs, uint32_t n, uint32_t type)
{
    for (uint32_t i = 0; i < n; i++)
        if (exprs[i]->type != type || exprs[i]->typmod != exprs[0]->typmod)
            return -1;
    return n ? exprs[0]->typmod : -1;
}

int coerce_unknown_text(struct binder *b, struct expr *e, struct expr **out, struct err *err)
{
    *out = e;
    if (e->type != TYPE_UNKNOWN)
        return 0;
    return coerce_to(b, e, TYPE_TEXT, -1, COERCE_IMPLICIT, out, err);
}

/* system_rows_builtin.c: rows of what is compiled in: functions, operators, casts, operator
 * classes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/system/system_rows_access.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/catalog/system/system_rows_routine.h"
#include "types/func/aggregate/agg.h"
#include "types/func/func.h"
#include "types/func/func_oid.h"
#include "types/index/index_class.h"
#include "types/type/module/range.h"
#include "types/type/type.h"

enum { LANGUAGE_INTERNAL = 12, AM_HASH = 405 };

static void add_proc(struct system_rows *rows, const struct func_info *f)
{
    int64_t *args = arena_array(rows->arena, int64_t, f->n_args + 1);
    for (uint32_t k = 0; k < f->n_args; k++)
        args[k] = public_type_oid(rows->view, f->args[k]);
    if (!catalog_builtin_schema(rows->view, f->oid))
        return;
    system_row_begin(rows);
    system_row_int(rows, "oid", f->oid);
    system_row_text(rows, "proname", f->name);
    system_row_int(rows, "pronamespace", catalog_builtin_schema(rows->view, f->oid));
    const struct cat_object *holder = catalog_builtin_holder(rows->view, f->oid);
    system_row_int(rows, "proowner", holder && holder->owner ? holder->owner : OID_ROLE_CAIRN);
    system_row_acl(rows, "proacl", ACL_OF_FUNCTION, f->oid, 0);
    system_row_int(rows, "prolang", LANGUAGE_INTERNAL);
    system_row_float(rows, "procost", f->cost);
    system_row_float(rows, "prorows", f->flags & FUNC_RETSET ? 1000 : 0);
    system_row_int(rows, "provariadic", public_type_oid(rows->view, f->variadic));
    system_row_char(rows, "prokind", f->kind);
    system_row_bool(rows, "proleakproof", f->flags & FUNC_LEAKPROOF);
    system_row_bool(rows, "proisstrict", f->flags & FUNC_STRICT);
    system_row_bool(rows, "proretset", f->flags & FUNC_RETSET);
    system_row_char(rows, "provolatile",
                    catalog_builtin_is_marked_immutable(rows->view, f->oid) ? 'i' : f->volatility);
    system_row_char(rows, "proparallel", f->volatility == 'v' ? 'u' : 's');
    system_row_int(rows, "pronargs", f->n_args);
    system_row_int(rows, "pronargdefaults", f->n_defaults);
    system_row_int(rows, "prorettype", public_type_oid(rows->view, f->result));
    system_row_ints(rows, "proargtypes", TYPE_OIDVECTOR, args, f->n_args);
    system_row_text(rows, "prosrc", f->src ? f->src : f->name);
    if (extension_has(f->oid))
        system_row_text(rows, "probin",
                        arena_printf(rows->arena, "$libdir/%s", extension_of(f->oid)->name));
}

void make_pg_proc(struct system_rows *rows)
{
    uint32_t n;
    const struct func_info *f = func_table(&n);
    if (rows->object) {
        f = func_info(rows->object);
        n = f != NULL;
    }
    for (uint32_t i = 0; i < n; i++)
        if (system_rows_want_name(rows, f[i].name) && !routine_is_caller(f[i].oid) &&
            (!rows->schema || rows->schema == catalog_builtin_schema(rows->view, f[i].oid)))
            add_proc(rows, &f[i]);
    add_stored_procs(rows);
}

void make_pg_operator(struct system_rows *rows)
{
    uint32_t n;
    const struct oper_info *o = oper_table(&n);
    add_stored_operators(rows);
    for (uint32_t i = 0; i < n; i++, o++) {
        if (!system_rows_want_oid(rows, o->oid) || !system_rows_want_name(rows, o->name) ||
            !catalog_builtin_schema(rows->view, o->oid))
            continue;
        system_row_begin(rows);
        system_row_int(rows, "oid", o->oid);
        system_row_text(rows, "oprname", o->name);
        system_row_int(rows, "oprnamespace", catalog_builtin_schema(rows->view, o->oid));
        system_row_int(rows, "oprowner", OID_ROLE_CAIRN);
        system_row_char(rows, "oprkind", o->left ? 'b' : 'l');
        system_row_bool(rows, "oprcanmerge", o->can_merge);
        system_row_bool(rows, "oprcanhash", o->can_hash);
        system_row_int(rows, "oprleft", public_type_oid(rows->view, o->left));
        system_row_int(rows, "oprright", public_type_oid(rows->view, o->right));
        system_row_int(rows, "oprresult", public_type_oid(rows->view, o->result));
        system_row_int(rows, "oprcom", o->commutator);
        system_row_int(rows, "oprnegate", o->negator);
        system_row_int(rows, "oprcode", o->func);
        system_row_int(rows, "oprrest", o->restrict_func);
        system_row_int(rows, "oprjoin", o->join_func);
    }
}

static void add_cast(struct system_rows *rows, const struct cast_info *c)
{
    system_row_begin(rows);
    system_row_int(rows, "oid", c->oid);
    system_row_int(rows, "castsource", public_type_oid(rows->view, c->from));
    system_row_int(rows, "casttarget", public_type_oid(rows->view, c->to));
    system_row_int(rows, "castfunc", c->func);
    system_row_char(rows, "castcontext", c->context);
    system_row_char(rows, "castmethod", c->method);
}

void make_pg_cast(struct system_rows *rows)
{
    uint32_t n;
    const struct cast_info *c = cast_table(&n);
    const struct cat_object *obj;
    for (uint32_t i = 0; i < n; i++)
        if (catalog_builtin_schema(rows->view, c[i].oid))
            add_cast(rows, &c[i]);
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_CAST, &at));) {
        struct cast_info stored = cat_cast_info(obj);
        add_cast(rows, &stored);
    }
}

void make_pg_range(struct system_rows *rows)
{
    uint32_t n;
    const struct range_type *t = range_type_table(&n);
    for (uint32_t i = 0; i < n; i++, t++) {
        system_row_begin(rows);
        system_row_int(rows, "rngtypid", t->range);
        system_row_int(rows, "rngsubtype", t->subtype);
        system_row_int(rows, "rngmultitypid", t->multirange);
        system_row_int(rows, "rngsubopc", opclass_default(INDEX_BTREE, t->subtype)->oid);
    }
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(rows->view, CLASS_TYPE, &at));) {
        const struct cat_column *base = &obj->type->base;
        const char *difference = cat_attribute(obj, "subtype_diff");
        if (obj->type->kind != 'r')
            continue;
        const struct opclass_info *class = opclass_default(INDEX_BTREE, base->type_oid);
        system_row_begin(rows);
        system_row_int(rows, "rngtypid", obj->oid);
        system_row_int(rows, "rngsubtype", public_type_oid(rows->view, cat_column_declared(base)));
        system_row_int(rows, "rngmultitypid", obj->oid | USER_TYPE_MULTIRANGE);
        system_row_int(rows, "rngcollation", base->collation);
        system_row_int(rows, "rngsubopc", class ? class->oid : 0);
        system_row_int(rows, "rngsubdiff", difference ? strtoll(difference, NULL, 10) : 0);
    }
}

static void add_opclass(struct system_rows *rows, const struct opclass_info *o)
{
    if ((rows->object && rows->object != o->oid) || !catalog_builtin_schema(rows->view, o->oid))
        return;
    system_row_begin(rows);
    system_row_int(rows, "oid", o->oid);
    system_row_int(rows, "opcmethod", o->method);
    system_row_text(rows, "opcname", o->name);
    system_row_int(rows, "opcnamespace", catalog_builtin_schema(rows->view, o->oid));
    system_row_int(rows, "opcowner", OID_ROLE_CAIRN);
    system_row_int(rows, "opcfamily", o->family);
    system_row_int(rows, "opcintype", public_type_oid(rows->view, o->type));
    system_row_bool(rows, "opcdefault", o->is_default);
}

static struct opclass_info show_item_class(const struct item_class *c)
{
    return (struct opclass_info){.oid = c->oid,
                                 .name = c->name,
                                 .family = c->family,
                                 .method = c->method,
                                 .type = c->type,
                                 .is_default = c->is_default};
}

void make_pg_opclass(struct system_rows *rows)
{
    uint32_t n;
    const struct opclass_info *o = opclass_table(&n);
    for (uint32_t i = 0; i < n; i++)
        add_opclass(rows, &o[i]);
    const struct item_class *items = item_class_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        struct opclass_info shown = show_item_class(&items[i]);
        add_opclass(rows, &shown);
    }
}

/* Families whose name is not their first class's. */
static const struct {
    uint32_t oid;
    const char *name;
} family_names[] = {
    {434, "datetime_ops"}, {1976, "integer_ops"}, {1977, "integer_ops"}, {1970, "float_ops"},
    {1971, "float_ops"},   {1994, "text_ops"},    {1995, "text_ops"},
};

static const char *family_name(const struct opclass_info *o)
{
    for (size_t i = 0; i < sizeof family_names / sizeof *family_names; i++)
        if (family_names[i].oid == o->family)
            return family_names[i].name;
    return o->name;
}

static void add_family(struct system_rows *rows, const struct opclass_info *o)
{
    if (!catalog_builtin_schema(rows->view, o->oid))
        return;
    system_row_begin(rows);
    system_row_int(rows, "oid", o->family);
    system_row_int(rows, "opfmethod", o->method);
    system_row_text(rows, "opfname", family_name(o));
    system_row_int(rows, "opfnamespace", catalog_builtin_schema(rows->view, o->oid));
    system_row_int(rows, "opfowner", OID_ROLE_CAIRN);
}

void make_pg_opfamily(struct system_rows *rows)
{
    uint32_t n;
    const struct opclass_info *o = opclass_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        bool seen = false;
        for (uint32_t k = 0; k < i && !seen; k++)
            seen = o[k].family == o[i].family;
        if (!seen)
            add_family(rows, &o[i]);
    }
    const struct item_class *items = item_class_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        struct opclass_info shown = show_item_class(&items[i]);
        add_family(rows, &shown);
    }
}

static void add_distance_operators(struct system_rows *rows, uint32_t oid)
{
    enum { FLOAT_FAMILY = 1970 };
    uint32_t n;
    for (const struct item_class *c = item_class_table(&n); n--; c++) {
        if (!c->distance || !catalog_builtin_schema(rows->view, c->oid))
            continue;
        system_row_begin(rows);
        system_row_int(rows, "oid", oid++);
        system_row_int(rows, "amopfamily", c->family);
        system_row_int(rows, "amoplefttype", public_type_oid(rows->view, c->type));
        system_row_int(rows, "amoprighttype", public_type_oid(rows->view, c->type));
        system_row_int(rows, "amopstrategy", 1);
        system_row_char(rows, "amoppurpose", 'o');
        system_row_int(rows, "amopopr", c->distance);
        system_row_int(rows, "amopmethod", c->method);
        system_row_int(rows, "amopsortfamily", FLOAT_FAMILY);
    }
}

/* OIDs of rows PostgreSQL numbers at initdb: above the types and below user objects. */
void make_pg_amop(struct system_rows *rows)
{
    uint32_t n, number = 0;
    const struct opclass_info *o = opclass_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t opers[] = {o[i].lt, o[i].le, o[i].eq, o[i].ge, o[i].gt};
        for (uint32_t s = 0; s < 5; s++) {
            if (!opers[s])
                continue;
            if (!catalog_builtin_schema(rows->view, o[i].oid))
                continue;
            system_row_begin(rows);
            system_row_int(rows, "oid", 13600 + number++);
            system_row_int(rows, "amopfamily", o[i].family);
            system_row_int(rows, "amoplefttype", public_type_oid(rows->view, o[i].type));
            system_row_int(rows, "amoprighttype", public_type_oid(rows->view, o[i].type));
            system_row_int(rows, "amopstrategy", o[i].method == AM_HASH ? 1 : s + 1);
            system_row_char(rows, "amoppurpose", 's');
            system_row_int(rows, "amopopr", opers[s]);
            system_row_int(rows, "amopmethod", o[i].method);
        }
    }
    add_distance_operators(rows, 13600 + number);
}

void make_pg_amproc(struct system_rows *rows)
{
    uint32_t n;
    const struct opclass_info *o = opclass_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        if (!catalog_builtin_schema(rows->view, o[i].oid))
            continue;
        system_row_begin(rows);
        system_row_int(rows, "oid", 15600 + i);
        system_row_int(rows, "amprocfamily", o[i].family);
        system_row_int(rows, "amproclefttype", public_type_oid(rows->view, o[i].type));
        system_row_int(rows, "amprocrighttype", public_type_oid(rows->view, o[i].type));
        system_row_int(rows, "amprocnum", 1);
        system_row_int(rows, "amproc", o[i].cmp);
    }
}

static uint32_t find_function(const char *name)
{
    uint32_t first;
    uint32_t n = strcmp(name, "-") == 0 ? 0 : func_find(name, strlen(name), &first);
    return n ? func_by_name(first)->oid : 0;
}

void make_pg_aggregate(struct system_rows *rows)
{
    uint32_t n;
    const struct agg_info *a = agg_table(&n);
    add_stored_aggregates(rows);
    for (uint32_t i = 0; i < n; i++) {
        if (!system_rows_want_oid(rows, a[i].oid) || !catalog_builtin_schema(rows->view, a[i].oid))
            continue;
        system_row_begin(rows);
        system_row_int(rows, "aggfnoid", a[i].oid);
        system_row_char(rows, "aggkind", 'n');
        system_row_int(rows, "aggtransfn", find_function(a[i].trans_func));
        system_row_int(rows, "aggfinalfn", find_function(a[i].final_func));
        system_row_char(rows, "aggfinalmodify", 'r');
        system_row_char(rows, "aggmfinalmodify", 'r');
        system_row_int(rows, "aggsortop", a[i].sort_oper);
        system_row_int(rows, "aggtranstype", public_type_oid(rows->view, a[i].trans_type));
    }
}

static void add_method(struct system_rows *rows, const struct index_method_info *m, char type)
{
    if (rows->object && rows->object != m->oid)
        return;
    system_row_begin(rows);
    system_row_int(rows, "oid", m->oid);
    system_row_text(rows, "amname", m->name);
    system_row_int(rows, "amhandler", m->handler);
    system_row_char(rows, "amtype", type);
}

void make_pg_am(struct system_rows *rows)
{
    uint32_t n;
    const struct index_method_info *methods = index_method_table(&n);
    add_method(rows, &(struct index_method_info){.oid = 2, .handler = 3, .name = "heap"}, 't');
    for (uint32_t i = 0; i < n; i++)
        if (catalog_builtin_schema(rows->view, methods[i].oid))
            add_method(rows, &methods[i], 'i');
}

/* Asking the library takes a moment for each of its locales. */
static void put_collation_version(struct system_rows *rows, const struct collation *c)
{
    char rules[COLLATOR_RULES_MAX];
    const struct cat_column *column = cat_column_named(rows->relation, "collversion");
    if (c->version)
        system_row_text(rows, "collversion", c->version);
    if (c->object || !collation_is_icu(c->oid) || rows->slots[column - rows->relation->columns] < 0)
        return;
    collation_rules(rows->view, c->oid, rules);
    system_row_text(rows, "collversion",
                    collator_version_text(collator_version(rules), rows->arena));
}

static void add_collation(struct system_rows *rows, const struct collation *c)
{
    bool icu = collation_is_icu(c->oid) && !c->libc[0];
    const char *libc = c->libc[0] ? arena_strdup(rows->arena, c->libc) : c->locale;
    system_row_begin(rows);
    bool is_builtin = c->has_builtin_provider && rows->view->pg_version >= PG_18;
    system_row_int(rows, "oid", c->oid);
    system_row_text(rows, "collname", arena_strdup(rows->arena, c->name));
    system_row_int(rows, "collnamespace", c->namespace_oid);
    system_row_int(rows, "collowner", c->owner);
    system_row_char(rows, "collprovider", icu ? 'i' : is_builtin ? 'b' : c->locale ? 'c' : 'd');
    system_row_bool(rows, "collisdeterministic", c->is_deterministic);
    system_row_int(rows, "collencoding",
                   icu || (c->oid < COLLATION_UCS_BASIC && !c->has_builtin_provider) ? -1 : 6);
    system_row_text(rows, "collcollate", icu || is_builtin ? NULL : libc);
    system_row_text(rows, "collctype", icu || is_builtin ? NULL : libc);
    system_row_text(rows, "colliculocale", icu ? c->locale : NULL);
    system_row_text(rows, "colllocale", icu || is_builtin ? c->locale : NULL);
    system_row_text(rows, "collicurules", collation_tailoring(c));
    put_collation_version(rows, c);
}

void make_pg_collation(struct system_rows *rows)
{
    struct collation c;
    if (rows->object && collation_get(rows->view, rows->object, &c))
        add_collation(rows, &c);
    for (uint64_t at = 0; !rows->object && collation_next(rows->view, &at, &c);)
        if (system_rows_want_name(rows, c.name))
            add_collation(rows, &c);
}

void make_pg_language(struct system_rows *rows)
{
    static const struct {
        uint32_t oid;
        const char *name;
        bool trusted;
    } languages[] = {{LANGUAGE_INTERNAL, "internal", false},
                     {13, "c", false},
                     {14, "sql", true},
                     {LANGUAGE_PLPGSQL, "plpgsql", true}};
    for (size_t i = 0; i < sizeof languages / sizeof *languages; i++) {
        system_row_begin(rows);
        system_row_int(rows, "oid", languages[i].oid);
        system_row_text(rows, "lanname", languages[i].name);
        system_row_int(rows, "lanowner", OID_ROLE_CAIRN);
        system_row_bool(rows, "lanispl", languages[i].oid == LANGUAGE_PLPGSQL);
        system_row_bool(rows, "lanpltrusted", languages[i].trusted);
        if (languages[i].oid == LANGUAGE_PLPGSQL)
            system_row_int(rows, "lanplcallfoid", FN_PLPGSQL_CALL_HANDLER);
        system_row_acl(rows, "lanacl", ACL_OF_LANGUAGE, languages[i].oid, 0);
    }
}

void make_pg_get_keywords(struct system_rows *rows)
{
    enum { UNRESERVED, COL_NAME, TYPE_FUNC, RESERVED, BARE, AS };
    static const struct {
        const char *word;
        uint8_t class, label;
    } words[] = {
#define KEYWORD(word, token, class, label) {#word, class, label},
#include "parser/keywords.def"
#undef KEYWORD
    };
    static const char *const classes[] = {"unreserved",
                                          "unreserved (cannot be function or type name)",
                                          "reserved (can be function or type name)", "reserved"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        bool bare = words[i].label == BARE;
        system_row_begin(rows);
        system_row_text(rows, "word", words[i].word);
        system_row_char(rows, "catcode", "UCTR"[words[i].class]);
        system_row_bool(rows, "barelabel", bare);
        system_row_text(rows, "catdesc", classes[words[i].class]);
        system_row_text(rows, "baredesc", bare ? "can be bare label" : "requires AS");
    }
}

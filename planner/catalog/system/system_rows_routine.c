/* system_rows_routine.c: generates pg_trigger and the user-defined rows of pg_proc, pg_aggregate
 * and pg_operator. */
#include "planner/catalog/system/system_rows_routine.h"

#include <string.h>

#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/operator_hint.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/routine_alias.h"
#include "planner/catalog/system/system_rows_access.h"
#include "planner/catalog/system/system_rows_int.h"
#include "types/type/array.h"

static void add_modes(struct system_rows *rows, const struct cat_function *f)
{
    struct array_builder modes;
    int64_t *types = arena_array(rows->arena, int64_t, f->n_params);
    array_begin(&modes, TYPE_CHAR);
    for (uint32_t i = 0; i < f->n_params; i++) {
        struct datum mode = datum_bytes(&f->params[i].mode, 1);
        array_add(&modes, &mode);
        types[i] = public_type_oid(rows->view, f->params[i].type);
    }
    struct datum all = array_end(&modes, rows->arena);
    system_row_ints(rows, "proallargtypes", TYPE_OID_ARRAY, types, f->n_params);
    system_row_datum(rows, "proargmodes", &all);
}

static void add_params(struct system_rows *rows, const struct cat_function *f)
{
    int64_t *inputs = arena_array(rows->arena, int64_t, f->n_params + 1);
    const char **names = arena_array(rows->arena, const char *, f->n_params + 1);
    const char *defaults = NULL;
    uint32_t n_inputs = 0, n_defaults = 0;
    bool named = false, plain = true;
    for (uint32_t i = 0; i < f->n_params; i++) {
        const struct cat_param *p = &f->params[i];
        names[i] = p->name ? p->name : "";
        named |= p->name != NULL;
        plain &= p->mode == 'i';
        if (cat_param_is_input(p))
            inputs[n_inputs++] = public_type_oid(rows->view, p->type);
        if (p->mode == 'v')
            system_row_int(rows, "provariadic",
                           public_type_oid(rows->view, routine_variadic_element(p->type)));
        const char *own = bound_typed_default(rows->arena, p->default_expr, p->type);
        if (own) /* pg_get_expr splits a list at this separator. */
            defaults = n_defaults++ ? arena_printf(rows->arena, "%s\x1f%s", defaults, own) : own;
    }
    system_row_int(rows, "pronargs", n_inputs);
    system_row_int(rows, "pronargdefaults", n_defaults);
    system_row_ints(rows, "proargtypes", TYPE_OIDVECTOR, inputs, n_inputs);
    if (!plain)
        add_modes(rows, f);
    if (named)
        system_row_texts(rows, "proargnames", names, f->n_params);
    system_row_text(rows, "proargdefaults", defaults);
}

enum { AGGREGATE_LANGUAGE = 12 }; /* The language "internal". */

void add_stored_procs(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_PROC, &at));) {
        const struct cat_function *f = obj->function;
        if (f->kind == PROKIND_OPERATOR)
            continue;
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_text(rows, "proname", obj->name);
        system_row_int(rows, "pronamespace", obj->namespace_oid);
        system_row_int(rows, "proowner", obj->owner);
        system_row_acl(rows, "proacl", ACL_OF_FUNCTION, obj->oid, 0);
        struct routine_declaration declared = routine_alias_declaration(obj);
        system_row_int(rows, "prolang",
                       f->kind == PROKIND_AGGREGATE ? AGGREGATE_LANGUAGE : declared.language);
        system_row_float(rows, "procost", f->cost);
        system_row_float(rows, "prorows", f->rows);
        system_row_char(rows, "prokind", f->kind);
        system_row_bool(rows, "prosecdef", f->security_definer);
        system_row_bool(rows, "proleakproof", f->leakproof);
        system_row_bool(rows, "proisstrict", f->strict);
        system_row_bool(rows, "proretset", f->returns_set);
        system_row_char(rows, "provolatile", f->volatility);
        system_row_char(rows, "proparallel", f->parallel);
        system_row_int(rows, "prorettype", public_type_oid(rows->view, f->result));
        add_params(rows, f);
        system_row_text(rows, "prosrc",
                        f->kind == PROKIND_AGGREGATE ? "aggregate_dummy"
                        : f->sql_body                ? ""
                                                     : declared.source);
        system_row_text(rows, "probin", declared.library);
        system_row_text(rows, "prosqlbody", f->sql_body ? f->source : NULL);
        if (f->n_settings)
            system_row_texts(rows, "proconfig", f->settings, f->n_settings);
    }
}

void add_stored_aggregates(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_PROC, &at));) {
        const struct cat_function *f = obj->function;
        if (f->kind != PROKIND_AGGREGATE)
            continue;
        system_row_begin(rows);
        system_row_int(rows, "aggfnoid", obj->oid);
        system_row_char(rows, "aggkind", 'n');
        system_row_int(rows, "aggtransfn", f->calls);
        system_row_int(rows, "aggfinalfn", f->final);
        system_row_char(rows, "aggfinalmodify", 'r');
        system_row_char(rows, "aggmfinalmodify", 'r');
        system_row_int(rows, "aggtranstype", public_type_oid(rows->view, f->state_type));
        system_row_text(rows, "agginitval", f->initial);
    }
}

void add_stored_operators(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_PROC, &at));) {
        const struct cat_function *f = obj->function;
        if (f->kind != PROKIND_OPERATOR || !f->n_params)
            continue;
        system_row_begin(rows);
        system_row_int(rows, "oid", obj->oid);
        system_row_text(rows, "oprname", obj->name);
        system_row_int(rows, "oprnamespace", obj->namespace_oid);
        system_row_int(rows, "oprowner", obj->owner);
        system_row_char(rows, "oprkind", f->n_params > 1 ? 'b' : 'l');
        system_row_int(rows, "oprleft",
                       public_type_oid(rows->view, f->n_params > 1 ? f->params[0].type : 0));
        system_row_int(rows, "oprright",
                       public_type_oid(rows->view, f->params[f->n_params - 1].type));
        system_row_int(rows, "oprresult", public_type_oid(rows->view, f->result));
        system_row_int(rows, "oprcode", f->calls);
        system_row_int(rows, "oprcom",
                       operator_hint_find(rows->view, obj, "commutator", rows->arena));
        system_row_int(rows, "oprnegate",
                       operator_hint_find(rows->view, obj, "negator", rows->arena));
        system_row_bool(rows, "oprcanhash", cat_attribute(obj, "hashes") != NULL);
        system_row_bool(rows, "oprcanmerge", cat_attribute(obj, "merges") != NULL);
    }
}

static void add_trigger(struct system_rows *rows, const struct cat_object *obj)
{
    const struct cat_trigger *t = obj->trigger;
    int64_t *columns = arena_array(rows->arena, int64_t, t->n_columns + 1);
    struct buf args = {0};
    for (uint32_t i = 0; i < t->n_columns; i++)
        columns[i] = t->columns[i];
    for (uint32_t i = 0; i < t->n_args; i++)
        buf_put(&args, t->args[i], strlen(t->args[i]) + 1);
    struct datum bytes = datum_bytes(args.data, (uint32_t)args.len);
    bytes = datum_copy(&bytes, rows->arena);
    buf_done(&args);
    system_row_begin(rows);
    system_row_int(rows, "oid", obj->oid);
    system_row_int(rows, "tgrelid", obj->parent_oid);
    const struct cat_object *table = catalog_view_object(rows->view, obj->parent_oid),
                            *above = partition_parent(rows->view, table);
    above = above ? catalog_view_named(rows->view, CLASS_TRIGGER, above->oid, obj->name) : NULL;
    system_row_int(rows, "tgparentid", above ? above->oid : 0);
    system_row_text(rows, "tgname", obj->name);
    system_row_int(rows, "tgfoid", t->function);
    system_row_int(rows, "tgtype", t->type);
    system_row_char(rows, "tgenabled", t->enabled);
    system_row_int(rows, "tgconstraint", t->is_constraint ? obj->oid : 0);
    system_row_bool(rows, "tgdeferrable", t->deferrable);
    system_row_bool(rows, "tginitdeferred", t->initially_deferred);
    system_row_int(rows, "tgnargs", t->n_args);
    system_row_ints(rows, "tgattr", TYPE_INT2VECTOR, columns, t->n_columns);
    system_row_datum(rows, "tgargs", &bytes);
    system_row_text(rows, "tgqual", t->when);
    system_row_text(rows, "tgoldtable", t->old_table);
    system_row_text(rows, "tgnewtable", t->new_table);
}

void make_pg_trigger(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_TRIGGER, &at));)
        add_trigger(rows, obj);
}

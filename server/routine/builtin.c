/* builtin.c: generates routines for PostgreSQL's built-in trigger functions and for the transition
 * step of a user-defined aggregate. A trigger function is generated as PL/pgSQL source for the
 * arguments of one trigger. */
#include "planner/catalog/deparse/routine_def.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/routine/routine_int.h"

static void put_demand(struct buf *body, const char *name, const char *holds, const char *what)
{
    buf_printf(body,
               "if not (%s) then raise trigger_protocol_violated using message = '%s: must %s'; "
               "end if;\n",
               holds, name, what);
}

static void put_field(struct buf *body, const char *before, const char *column)
{
    buf_printf(body, "%snew.", before);
    system_def_name(body, column);
}

/* Appends the assignment that tsvector_update_trigger performs. The trigger's arguments are the
 * column to set, the text search configuration or the column that holds it, and the text columns.
 */
static void put_search_vector(struct buf *body, const struct cat_trigger *t)
{
    put_field(body, "", t->args[0]);
    buf_put_text(body, " := pg_catalog.to_tsvector(");
    if (t->function == TRIGGER_TSVECTOR_COLUMN)
        put_field(body, "", t->args[1]);
    else
        buf_put_text(body, "tg_argv[1]::pg_catalog.regconfig");
    buf_put_text(body, ", pg_catalog.concat_ws(' '");
    for (uint32_t i = 2; i < t->n_args; i++)
        put_field(body, ", ", t->args[i]);
    buf_put_text(body, "));\n");
}

struct cat_object *builtin_trigger_function(const struct cat_object *trigger)
{
    static const char *exact_floats[] = {"extra_float_digits=1"};
    const struct cat_trigger *t = trigger->trigger;
    const char *name = trigger_builtin_name(t->function);
    bool suppresses = t->function == TRIGGER_SUPPRESS_REDUNDANT;
    struct buf body = {0};
    buf_put_text(&body, "begin\n");
    if ((t->type & (TRIGGER_BEFORE | TRIGGER_ROW)) != (TRIGGER_BEFORE | TRIGGER_ROW))
        put_demand(&body, name, "false", "be called before each row");
    if (t->type & (suppresses ? TRIGGER_INSERT | TRIGGER_DELETE : TRIGGER_DELETE))
        put_demand(&body, name, suppresses ? "tg_op = 'UPDATE'" : "tg_op <> 'DELETE'",
                   suppresses ? "be called on update" : "be fired for INSERT or UPDATE");
    if (suppresses)
        buf_put_text(&body, "if new::text = old::text then return null; end if;\n");
    else if (t->n_args < 3)
        put_demand(&body, name, "false",
                   "be given a tsvector column, a configuration and text columns");
    else
        put_search_vector(&body, t);
    buf_put_text(&body, "return new; end");
    struct cat_object *obj = cat_object_create(CLASS_PROC, t->function, trigger->db_oid, name);
    obj->namespace_oid = OID_PG_CATALOG;
    obj->function = arena_new(obj->arena, struct cat_function);
    *obj->function = (struct cat_function){.kind = 'f',
                                           .volatility = 'v',
                                           .language = LANGUAGE_PLPGSQL,
                                           .result = TYPE_TRIGGER,
                                           .source = arena_strdup(obj->arena, buf_text(&body)),
                                           .n_settings = suppresses,
                                           .settings = exact_floats};
    buf_done(&body);
    return obj;
}

struct cat_object *builtin_aggregate_step(const struct catalog_view *view,
                                          const struct cat_object *aggregate)
{
    const struct cat_function *a = aggregate->function;
    const struct func_info *compiled = func_info(a->calls);
    const struct cat_object *stored = compiled ? NULL : catalog_view_object(view, a->calls);
    if (!compiled && !stored)
        return NULL;
    struct cat_object *obj = cat_object_copy(aggregate);
    struct cat_function *f = obj->function;
    struct buf body = {0};
    buf_put_text(&body, compiled ? "SELECT pg_catalog." : "SELECT ");
    if (compiled)
        system_def_name(&body, compiled->name);
    else
        routine_put_name(view, stored, true, &body);
    f->params = arena_array(obj->arena, struct cat_param, ++f->n_params);
    for (uint32_t i = 0; i < f->n_params; i++) {
        f->params[i] = (struct cat_param){NULL, 'i', i ? a->params[i - 1].type : a->state_type};
        bool spread = i && a->params[i - 1].mode == 'v' && stored &&
                      stored->function->params[stored->function->n_params - 1].mode == 'v';
        buf_printf(&body, "%s%s$%u", i ? ", " : "(", spread ? "VARIADIC " : "", i + 1);
    }
    f->result = a->state_type;
    f->strict = compiled ? compiled->flags & FUNC_STRICT : stored->function->strict;
    f->source = arena_printf(obj->arena, "%s)", buf_text(&body));
    buf_done(&body);
    return obj;
}

/* routine_codec.c: encodes and decodes routines, triggers and rules. */
#include "planner/catalog/codec/routine_codec.h"

#include "planner/catalog/deparse/rule.h"
#include "planner/catalog/routine.h"

/* Protobuf represents an absent string as "", while the catalog uses NULL. */
static char *text_out(const char *text)
{
    return (char *)(text ? text : "");
}

static const char *text_in(struct arena *arena, const char *text)
{
    return text[0] ? arena_strdup(arena, text) : NULL;
}

static const char **texts_in(struct arena *arena, char *const *texts, size_t n)
{
    const char **out = arena_array(arena, const char *, n + 1);
    for (size_t i = 0; i < n; i++)
        out[i] = arena_strdup(arena, texts[i]);
    return out;
}

static Cairn__CatFunction *function_out(const struct cat_function *f, struct arena *arena)
{
    Cairn__CatFunction *out = arena_new(arena, Cairn__CatFunction);
    cairn__cat_function__init(out);
    out->kind = (uint8_t)f->kind;
    out->volatility = (uint8_t)f->volatility;
    out->parallel = (uint8_t)f->parallel;
    out->strict = f->strict;
    out->returns_set = f->returns_set;
    out->security_definer = f->security_definer;
    out->leakproof = f->leakproof;
    out->sql_body = f->sql_body;
    out->is_typed = true;
    out->language = f->language;
    out->result = f->result;
    out->cost = f->cost;
    out->rows = f->rows;
    out->source = text_out(f->source);
    out->n_settings = f->n_settings;
    out->settings = (char **)f->settings;
    out->calls = f->calls;
    out->final = f->final;
    out->state_type = f->state_type;
    out->has_initial_state = f->initial != NULL;
    out->initial = text_out(f->initial);
    out->n_params = f->n_params;
    out->params = arena_array(arena, Cairn__CatParam *, f->n_params + 1);
    for (uint32_t i = 0; i < f->n_params; i++) {
        Cairn__CatParam *p = out->params[i] = arena_new(arena, Cairn__CatParam);
        cairn__cat_param__init(p);
        p->name = text_out(f->params[i].name);
        p->mode = (uint8_t)f->params[i].mode;
        p->type = f->params[i].type;
        p->default_expr = text_out(f->params[i].default_expr);
    }
    return out;
}

static struct cat_function *function_in(const Cairn__CatFunction *f, struct arena *arena)
{
    struct cat_function *out = arena_new(arena, struct cat_function);
    *out = (struct cat_function){.kind = (char)f->kind,
                                 .volatility = (char)f->volatility,
                                 .parallel = (char)f->parallel,
                                 .strict = f->strict,
                                 .returns_set = f->returns_set,
                                 .security_definer = f->security_definer,
                                 .leakproof = f->leakproof,
                                 .sql_body = f->sql_body,
                                 .language = f->language,
                                 .result = f->result,
                                 .cost = f->cost,
                                 .rows = f->rows,
                                 .n_params = (uint32_t)f->n_params,
                                 .params = arena_array(arena, struct cat_param, f->n_params + 1),
                                 .source = arena_strdup(arena, f->source),
                                 .n_settings = (uint32_t)f->n_settings,
                                 .settings = texts_in(arena, f->settings, f->n_settings)};
    out->calls = f->calls;
    out->final = f->final;
    out->state_type = f->state_type;
    out->initial = f->has_initial_state ? arena_strdup(arena, f->initial) : NULL;
    for (size_t i = 0; i < f->n_params; i++)
        out->params[i] =
            (struct cat_param){.name = text_in(arena, f->params[i]->name),
                               .mode = (char)f->params[i]->mode,
                               .type = f->params[i]->type,
                               .default_expr = text_in(arena, f->params[i]->default_expr)};
    return out;
}

static Cairn__CatTrigger *trigger_out(const struct cat_trigger *t, struct arena *arena)
{
    Cairn__CatTrigger *out = arena_new(arena, Cairn__CatTrigger);
    cairn__cat_trigger__init(out);
    out->function = t->function;
    out->type = t->type;
    out->enabled = (uint8_t)t->enabled;
    out->is_constraint = t->is_constraint;
    out->deferrable = t->deferrable;
    out->initially_deferred = t->initially_deferred;
    out->n_columns = t->n_columns;
    out->columns = t->columns;
    out->n_args = t->n_args;
    out->args = (char **)t->args;
    out->when = text_out(t->when);
    out->old_table = text_out(t->old_table);
    out->new_table = text_out(t->new_table);
    return out;
}

static struct cat_trigger *trigger_in(const Cairn__CatTrigger *t, struct arena *arena)
{
    struct cat_trigger *out = arena_new(arena, struct cat_trigger);
    *out = (struct cat_trigger){
        .function = t->function,
        .type = t->type,
        .enabled = (char)t->enabled,
        .is_constraint = t->is_constraint,
        .deferrable = t->deferrable,
        .initially_deferred = t->initially_deferred,
        .n_columns = (uint32_t)t->n_columns,
        .columns = arena_memdup(arena, t->columns, t->n_columns * sizeof *t->columns),
        .n_args = (uint32_t)t->n_args,
        .args = texts_in(arena, t->args, t->n_args),
        .when = text_in(arena, t->when),
        .old_table = text_in(arena, t->old_table),
        .new_table = text_in(arena, t->new_table)};
    return out;
}

static Cairn__CatRule *rule_out(const struct cat_rule *r, struct arena *arena)
{
    Cairn__CatRule *out = arena_new(arena, Cairn__CatRule);
    cairn__cat_rule__init(out);
    out->command = r->command;
    out->instead = r->instead;
    out->enabled = (uint8_t)r->enabled;
    out->condition = text_out(r->condition);
    out->n_actions = r->actions.n;
    out->actions = (char **)r->actions.items;
    return out;
}

static struct cat_rule *rule_in(const Cairn__CatRule *r, struct arena *arena)
{
    struct cat_rule *out = arena_new(arena, struct cat_rule);
    *out = (struct cat_rule){
        .command = (uint8_t)r->command,
        .instead = r->instead,
        .enabled = (char)r->enabled,
        .condition = text_in(arena, r->condition),
        .actions = {(uint32_t)r->n_actions, texts_in(arena, r->actions, r->n_actions)}};
    return out;
}

void routine_body_out(const struct cat_object *obj, struct arena *arena, Cairn__CatObject *out)
{
    if (obj->function) {
        out->body_case = CAIRN__CAT_OBJECT__BODY_FUNCTION;
        out->function = function_out(obj->function, arena);
    } else if (obj->trigger) {
        out->body_case = CAIRN__CAT_OBJECT__BODY_TRIGGER;
        out->trigger = trigger_out(obj->trigger, arena);
    } else if (obj->rule) {
        out->body_case = CAIRN__CAT_OBJECT__BODY_RULE;
        out->rule = rule_out(obj->rule, arena);
    }
}

int routine_body_in(const Cairn__CatObject *stored, struct cat_object *obj, struct err *err)
{
    enum { PARAMS_MAX = 2000 };
    if (stored->body_case == CAIRN__CAT_OBJECT__BODY_FUNCTION)
        obj->function = function_in(stored->function, obj->arena);
    if (stored->body_case == CAIRN__CAT_OBJECT__BODY_TRIGGER)
        obj->trigger = trigger_in(stored->trigger, obj->arena);
    if (stored->body_case == CAIRN__CAT_OBJECT__BODY_RULE)
        obj->rule = rule_in(stored->rule, obj->arena);
    if ((obj->class_oid == CLASS_RULE) != (obj->rule != NULL) ||
        (obj->class_oid == CLASS_PROC) != (obj->function != NULL) ||
        (obj->class_oid == CLASS_TRIGGER) != (obj->trigger != NULL) ||
        (obj->function && obj->function->n_params > PARAMS_MAX))
        return err_set(err, ERR_DATA_CORRUPTED, "a stored routine or trigger cannot be read");
    return 0;
}

/* bound_body.c: binds the standard body of a routine outside a call. */
#include "planner/bind/stored/bound_body.h"

#include <string.h>

#include "planner/bind/bind_dml.h"
#include "planner/bind/bound_write.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/stored_tree.h"
#include "types/stored/stored_name.h"
#include "types/stored/stored_text.h"

struct declaration {
    const struct catalog_view *view;
    const struct cat_object *routine;
    struct arena *arena;
    struct planner_variables *variables;
    uint32_t n_types;
    uint32_t *types; /* Those of the inputs, followed by those of the fields that are named. */
};

/* Returns the position among the inputs of the parameter that names[at] spells, or -1. */
static int32_t find_input(const struct cat_function *f, const struct ast_list *names, uint32_t at)
{
    if (at >= names->count || !ast_is(string, names->items[at]))
        return -1;
    int32_t position = 0;
    for (const struct cat_param *p = f->params; p < f->params + f->n_params; p++) {
        if (cat_param_is_input(p) && p->name && strcmp(p->name, ast_string_at(names, at)) == 0)
            return position;
        position += cat_param_is_input(p);
    }
    return -1;
}

/* Returns 1 if the names start with the routine's name or marker and a parameter, or else 0. */
static uint32_t count_qualifiers(const struct cat_object *routine, const struct ast_list *names)
{
    return find_input(routine->function, names, 1) >= 0 &&
           (strcmp(ast_string_at(names, 0), routine->name) == 0 ||
            strcmp(ast_string_at(names, 0), stored_name_routine) == 0);
}

static struct planner_variable *add_parameter(struct declaration *d, uint32_t declared)
{
    struct planner_variable *v = &d->variables->items[d->variables->n++];
    *v = (struct planner_variable){.param = d->n_types++, .typmod = -1};
    uint32_t type = d->types[v->param] = catalog_type_base(d->view, declared, &v->typmod);
    if (!type_is_named_row(type)) {
        v->domain = type == declared ? 0 : declared;
        return v;
    }
    struct user_field *fields;
    v->n_fields = catalog_type_names.user->fields_of((void *)d->view, type, d->arena, &fields);
    struct routine_column *columns = arena_array(d->arena, struct routine_column, v->n_fields + 1);
    for (uint32_t i = 0; i < v->n_fields; i++)
        columns[i] = (struct routine_column){fields[i].name, fields[i].type, fields[i].typmod,
                                             fields[i].domain};
    v->fields = columns;
    return v;
}

static int declare_name(struct ast_node *node, void *declaration)
{
    struct declaration *d = declaration;
    if (!ast_is(column_ref, node))
        return 0;
    const struct ast_list *names = ast_to(column_ref, node)->fields;
    uint32_t at = count_qualifiers(d->routine, names);
    int32_t input = find_input(d->routine->function, names, at);
    if (input < 0 || names->count > at + 2)
        return 0;
    struct planner_variable whole = d->variables->items[input];
    if (names->count == at + 1 || (whole.fields && ast_is(star, names->items[at + 1]))) {
        whole.names = names;
        d->variables->items[d->variables->n++] = whole;
        return 0;
    }
    for (const struct routine_column *f = whole.fields; f && f < whole.fields + whole.n_fields; f++)
        if (strcmp(f->name, ast_string_at(names, at + 1)) == 0)
            add_parameter(d, f->domain ? f->domain : f->type)->names = names;
    return 0;
}

static int count_names(struct ast_node *node, void *count)
{
    *(uint32_t *)count += ast_is(column_ref, node);
    return 0;
}

void bound_body_declare(struct planner_options *options, const struct cat_object *routine,
                        const struct ast_node *stmt, struct arena *arena)
{
    const struct cat_function *f = routine->function;
    uint32_t capacity = f->n_params + 1;
    ast_walk((struct ast_node *)stmt, arena, count_names, &capacity);
    struct declaration d = {options->view,
                            routine,
                            arena,
                            arena_new(arena, struct planner_variables),
                            0,
                            arena_array(arena, uint32_t, capacity)};
    *d.variables =
        (struct planner_variables){.items = arena_array(arena, struct planner_variable, capacity),
                                   .prefer_column = true,
                                   .routine_owner = routine->owner,
                                   .stored_casts = stored_tree_body_casts(f),
                                   .is_of_definition = true};
    for (uint32_t i = 0; i < f->n_params; i++)
        if (cat_param_is_input(&f->params[i]))
            add_parameter(&d, f->params[i].type);
    ast_walk((struct ast_node *)stmt, arena, declare_name, &d);
    options->variables = d.variables;
    options->param_types = d.types;
    options->n_param_types = d.n_types;
    options->params_extend = false;
    options->text = NULL;
}

static int bind_one(struct binder *b, const struct planner_options *options,
                    const struct cat_object *routine, const struct ast_node *stmt,
                    struct arena *arena, struct err *err)
{
    struct planner_options *own = arena_memdup(arena, options, sizeof *own);
    struct query *q;
    bound_body_declare(own, routine, stmt, arena);
    bind_init(b, own, arena);
    b->records_refs = true;
    b->bind_writer = bind_statement;
    return bind_statement(b, NULL, stmt, &q, err);
}

static void mark_parameters(struct binder *b, const struct cat_object *routine)
{
    for (uint32_t i = 0; i < b->n_names; i++) {
        if (b->names[i].rel)
            continue;
        struct ast_list *written = b->names[i].ref->fields;
        struct ast_list *marked = ast_name_list(b->arena, NULL, stored_name_routine);
        for (uint32_t k = count_qualifiers(routine, written); k < written->count; k++)
            marked = ast_list_add(b->arena, marked, written->items[k]);
        *written = *marked;
        if (marked->count == 3 && ast_is(string, marked->items[2]))
            bound_write_field(b, b->param_types[find_input(routine->function, marked, 1)],
                              marked->items[2]);
    }
}

int bound_body_make(const struct planner_options *options, const struct cat_object *routine,
                    struct arena *arena, struct bound_body *out, struct err *err)
{
    const char *source = routine->function->source, *casts = "";
    struct parse_result parsed;
    struct buf body = {0};
    struct binder all; /* Collects the dependencies of all statements. */
    bind_init(&all, options, arena);
    int rc = parse_sql(source, strlen(source), arena, NULL, &parsed, err);
    for (uint32_t i = 0; !rc && i < parsed.count; i++) {
        const struct parse_statement *stmt = &parsed.statements[i];
        struct binder b;
        const char *text;
        rc = bind_one(&b, options, routine, stmt->node, arena, err);
        if (rc)
            break;
        mark_parameters(&b, routine);
        casts = stored_casts_join(arena, casts, b.used_casts);
        b.used_casts = NULL;
        for (uint32_t k = 0; k < b.n_depends; k++)
            bind_use(&all, b.depends[k], 0);
        rc = bind_make_bound_query(&b, stmt->node, &text, err);
        if (!rc)
            buf_printf(&body, source[stmt->end] == ';' ? " %s;\n" : "%s", text);
    }
    if (!rc)
        *out = (struct bound_body){stored_casts_append(arena, buf_text(&body), casts),
                                   all.n_depends, all.depends};
    buf_done(&body);
    return rc;
}

int bound_body_verify(const struct planner_options *options, const struct cat_object *routine,
                      struct arena *arena, struct err *err)
{
    struct parse_result parsed;
    struct binder b;
    if (!stored_tree_body_casts(routine->function))
        return 0;
    int rc = stored_tree_parse(options->view, routine->function->source, arena, &parsed, err);
    for (uint32_t i = 0; !rc && i < parsed.count; i++)
        rc = bind_one(&b, options, routine, parsed.statements[i].node, arena, err);
    return rc;
}

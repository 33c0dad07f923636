/* embedded_sql.c: prepares one SQL expression or statement of a routine, and caches the result in a
 * struct site. The text is parsed, its variables become parameters, and it is compiled directly if
 * it needs no plan. The routine's own parameters keep their numbers, so that $n refers to them. */
#include "server/routine/embedded_sql.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/stored_tree.h"
#include "server/routine/transition_table.h"
#include "server/session/session_forward.h"
#include "server/session/session_role.h"

struct variable_search {
    struct frame *f;
    const struct pl_sql *sql;
    struct site *site;
    struct planner_variables *variables;
    /* An upper bound on the number of variable references, used to size the arrays. */
    uint32_t capacity;
    uint32_t highest; /* The highest parameter number that the text uses as $n. */
    struct err *err;
};

void site_drop(struct site *site)
{
    store_drop(site);
    formula_destroy(site->formula);
    if (site->prepared)
        prepared_unref(site->prepared);
    *site = (struct site){0};
}

/* ---- finding the variables that the SQL refers to ---- */

static int count_names(struct ast_node *node, void *arg)
{
    struct variable_search *variable_search = arg;
    variable_search->capacity +=
        ast_is(column_ref, node) || ast_is(param_ref, node) || ast_is(current_of, node);
    if (!ast_is(param_ref, node))
        return 0;
    int64_t number = ast_to(param_ref, node)->number;
    if (number < 1 || number > variable_search->f->routine->pl.n_params) {
        err_set(variable_search->err, ERR_UNDEFINED_PARAMETER, "there is no parameter $%lld",
                (long long)number);
        return -1;
    }
    if (number > variable_search->highest)
        variable_search->highest = (uint32_t)number;
    return 0;
}

/* Returns the slot of NEW's or OLD's system column `name`, or NULL for any other reference. */
static struct slot *find_system_field(struct frame *f, uint32_t var, const char *name)
{
    uint32_t row = var - f->routine->pl.first_trigger_var;
    if (!f->routine->is_trigger || row > PL_TG_OLD)
        return NULL;
    if (strcmp(name, "xmin") == 0)
        return &f->row_xmins[row];
    return strcmp(name, "tableoid") == 0 ? &f->row_tableoids[row] : NULL;
}

/* Turns a reference to a routine's variable into a parameter of the embedded SQL. A reference to an
 * unassigned record or to a missing field is an error only if the binder resolves the name to this
 * variable. It still becomes a parameter, so that the SQL is prepared again when the record
 * changes. */
static void add_variable(struct variable_search *search, const struct ast_list *names, uint32_t var,
                         const char *field_name, bool needs_shape)
{
    struct prepared *pr = search->site->prepared;
    struct slot *slot = &search->f->slots[var];
    int32_t field = field_name ? shape_field(slot->shape, field_name) : -1;
    struct slot *system_field =
        field_name && field < 0 ? find_system_field(search->f, var, field_name) : NULL;
    if (system_field) {
        slot = system_field;
        field_name = NULL;
        needs_shape = false;
    }

    uint32_t param = field < 0 && var < search->highest ? var : search->highest;
    const struct site_param *params = search->site->params;
    while (param >= search->highest && param < pr->n_types &&
           (params[param].slot != slot || params[param].field != field))
        param++;
    pr->n_types += param == pr->n_types;
    const struct slot *part = field < 0 ? slot : &slot->fields[field];
    const struct value *value = &part->value;
    pr->types[param] = value->type;
    search->site->params[param] =
        (struct site_param){slot, field, var, slot->value.type, slot->shape, slot->fields};

    struct planner_variable *v = &search->variables->items[search->variables->n++];
    *v = (struct planner_variable){.names = names, .param = param, .typmod = value->typmod};
    /* A row variable is not checked against its domain, so it must not pass for a value of it. */
    v->domain = part->is_row ? 0 : part->domain;
    v->collation = field < 0 ? slot->collation : slot->shape->columns[field].collation;
    if (field < 0 && slot->shape) {
        v->n_fields = slot->shape->n;
        v->fields = slot->shape->columns;
    }
    if ((field_name && field < 0) || (needs_shape && !slot->shape)) {
        struct err *problem = arena_new(&pr->arena, struct err);
        refuse_field(search->f, var, field_name, problem);
        v->problem = problem;
    }
}

static int find_variable(struct ast_node *node, void *arg)
{
    enum { NAMES_MAX = 3 }; /* The longest form is label.record.field. */
    struct variable_search *variable_search = arg;
    if (ast_is(param_ref, node))
        add_variable(variable_search, NULL, (uint32_t)ast_to(param_ref, node)->number - 1, NULL,
                     false);
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (ast_is(current_of, node))
        fields = ast_name_list(&variable_search->site->prepared->arena, NULL,
                               ast_to(current_of, node)->cursor);
    const char *names[NAMES_MAX];
    uint32_t n = 0, var;
    while (n < ast_count(fields) && n < NAMES_MAX && ast_is(string, fields->items[n])) {
        names[n] = ast_string_at(fields, n);
        n++;
    }
    uint32_t used = n ? pl_find_var(variable_search->sql->scope, names, n, &var) : 0;
    if (used && used == fields->count)
        add_variable(variable_search, fields, var, NULL, false);
    else if (used && used + 1 == fields->count && variable_search->f->slots[var].is_row)
        add_variable(variable_search, fields, var, used < n ? names[used] : NULL, true);
    return 0;
}

/* Returns true if a statement can refer to variables. A utility command can only if it contains a
 * query or a call. */
static bool takes_variables(const struct ast_node *node)
{
    return statement_is_plannable(node) || ast_is(select_stmt, node) || ast_is(call_stmt, node) ||
           ast_is(explain_stmt, node) || ast_is(declare_cursor_stmt, node) ||
           statement_catalog_target(node) ||
           (ast_is(create_table_as, node) &&
            ast_to(create_table_as, node)->kind != AST_OBJ_MATVIEW);
}

static const char *body_casts(const struct frame *f)
{
    return f->routine->object ? stored_tree_body_casts(f->routine->object->function) : NULL;
}

static int find_variables(struct frame *f, const struct pl_sql *sql, struct site *site,
                          struct err *err)
{
    struct prepared *pr = site->prepared;
    struct planner_variables *variables = arena_new(&pr->arena, struct planner_variables);
    struct variable_search variable_search = {f, sql, site, variables, .err = err};
    if (!takes_variables(pr->node))
        return 0;
    if (ast_walk(pr->node, &f->scratch, count_names, &variable_search))
        return err->code;
    uint32_t most = variable_search.capacity + variable_search.highest + 1 + TRANSITION_PARAMS_MAX;
    variables->items = arena_array(&pr->arena, struct planner_variable, most);
    uint8_t conflict = f->routine->pl.conflict ? f->routine->pl.conflict : f->extra.conflict;
    variables->routine_owner = f->routine->object ? f->routine->object->owner : 0;
    const struct cat_function *function = f->routine->object ? f->routine->object->function : NULL;
    variables->is_of_standard_body = function && function->sql_body;
    if (body_casts(f))
        variables->stored_casts = arena_strdup(&pr->arena, body_casts(f));
    variables->prefer_variable = conflict == PL_CONFLICT_VARIABLE;
    variables->prefer_column = conflict == PL_CONFLICT_COLUMN;
    site->params = arena_array(&pr->arena, struct site_param, most);
    site->values = arena_array(&pr->arena, struct datum, most);
    pr->types = arena_array(&pr->arena, uint32_t, most);
    for (; pr->n_types < variable_search.highest; pr->n_types++) {
        pr->types[pr->n_types] = TYPE_TEXT;
        site->values[pr->n_types] = null_of(TYPE_TEXT);
    }
    ast_walk(pr->node, &f->scratch, find_variable, &variable_search);
    transition_table_declare(f, pr, variables);
    /* Copy the field descriptions, because a cursor may outlive this call of the routine and be
     * planned again. */
    for (struct planner_variable *v = variables->items; v < variables->items + variables->n; v++) {
        struct routine_column *fields =
            arena_array(&pr->arena, struct routine_column, v->n_fields + 1);
        for (uint32_t i = 0; i < v->n_fields; i++) {
            fields[i] = v->fields[i];
            fields[i].name = arena_strdup(&pr->arena, v->fields[i].name);
        }
        v->fields = fields;
    }
    pr->variables = variables;
    return 0;
}

/* ---- preparing and using a site ---- */

/* Tells the compiled expression of `site` where to read its inputs. A scalar variable or field is
 * read directly from the variable's storage. A whole record is read from site->values, where
 * site_get assembles it. */
static void bind_inputs(struct site *site)
{
    struct prepared *pr = site->prepared;
    site->inputs = arena_array(&pr->arena, struct expr_input, pr->n_types + 1);
    for (uint32_t i = 0; i < pr->n_types; i++) {
        const struct site_param *p = &site->params[i];
        const struct slot *slot = p->slot && p->field >= 0 ? &p->slot->fields[p->field] : p->slot;
        site->inputs[i] = slot && !slot->is_row
                              ? (struct expr_input){&slot->value.datum, slot->table}
                              : (struct expr_input){&site->values[i]};
    }
}

/* A compiled expression bypasses session_plan, which checks all other text. The names in a RETURN
 * or BEGIN ATOMIC body count as resolved by the function's creator. */
static int check_schemas(struct frame *f, const struct ast_node *node, struct err *err)
{
    const struct cat_object *object = f->routine->object;
    if (f->s->view.is_trusted || (object && object->function->sql_body))
        return 0;
    return session_need_schemas(f->s, node, NULL, err);
}

static int compile(struct frame *f, struct site *site, struct err *err)
{
    struct prepared *pr = site->prepared;
    struct planner_options options;
    frame_planner_options(f, &options);
    options.n_param_types = pr->n_types;
    options.param_types = pr->types;
    options.variables = pr->variables;
    bool computes = compute_open(f->task);
    bool reads_clock = false;
    f->host.host.env.read_now = &reads_clock;
    int rc = plan_expression(pr->node, &options, &pr->arena, &site->expr, &site->column, err);
    f->host.host.env.read_now = NULL;
    /* A constant such as 'now' keeps its value for the session, but a proxy serves many. */
    if (!rc && reads_clock)
        rc = session_require_origin(f->s, err);
    if (!rc && site->expr)
        rc = check_schemas(f, pr->node, err);
    if (!rc && site->expr) {
        bind_inputs(site);
        rc = formula_create(f, site->expr, site->inputs, &pr->arena, &site->formula, err);
    }
    compute_close(f->task, computes);
    return rc;
}

static int make_site(struct frame *f, const struct pl_sql *sql, struct site *site, struct err *err)
{
    site_drop(site);
    struct prepared *pr = site->prepared = prepared_create(f->s, "");
    pr->whole = arena_strndup(&pr->arena, sql->text, sql->len);
    if (body_casts(f))
        pr->whole = stored_tree_name_targets(&f->s->view, pr->whole, &pr->arena);
    pr->whole_len = strlen(pr->whole);
    pr->settled = true;
    site->key = f->key;
    int rc = prepared_need_ast(f->task, f->s, pr, err);
    if (!rc && bug_if(pr->empty, err))
        rc = err->code;
    if (!rc)
        rc = find_variables(f, sql, site, err);
    if (!rc) {
        pr->plannable = statement_is_plannable(pr->node);
        rc = compile(f, site, err);
    }
    if (!rc)
        return 0;
    site_drop(site);
    err->position = 0;
    if (!f->routine->in_sql)
        context_add(err, "SQL %s \"%s\"", sql->is_expression ? "expression" : "statement",
                    sql->text + (sql->is_expression ? PL_SELECT_BYTES : 0));
    return rc;
}

static bool site_is_valid(const struct frame *f, const struct site *site)
{
    if (!site->prepared || site->key != f->key)
        return false;
    if (f->routine->is_trigger && !transition_table_is_declared(f, site->prepared->variables))
        return false;
    for (const struct site_param *p = site->params; p < site->params + site->prepared->n_types; p++)
        if (p->slot && (p->slot->value.type != p->type || p->slot->shape != p->shape ||
                        p->slot->fields != p->fields))
            return false;
    return true;
}

/* Loads the current value of parameter `i` into site->values. Clears *in_place if a compiled
 * expression cannot read this parameter directly from its variable, so that site_get must load it
 * before every evaluation. */
static int read_parameter(struct frame *f, struct site *site, uint32_t i, bool *in_place,
                          struct err *err)
{
    const struct site_param *p = &site->params[i];
    struct slot *slot = p->field >= 0 ? &p->slot->fields[p->field] : p->slot;
    uint32_t type = site->prepared->types[i], element = array_element_type(type);
    bool whole = slot->is_row || (slot->table && (!site->formula || site->inputs[i].is_read_whole));
    bool doubted = !f->typed_key && type_is_record(element ? element : type);
    struct value value = slot->value;
    if ((whole || doubted) && slot_get(f, slot, &value, err))
        return err->code;
    site->values[i] = value.datum;
    *in_place &= !whole && !doubted;
    return f->typed_key ? 0 : stale_row_type_check(f, type, &value.datum, err);
}

int site_get(struct frame *f, const struct pl_sql *sql, struct site **out, struct err *err)
{
    struct site *site = *out = &f->sites[sql->number];
    if (frame_sync(f, err) || (!site_is_valid(f, site) && make_site(f, sql, site, err)))
        return err->code;
    /* The catalog view may have been rebuilt without changing its meaning, so the plan is still
     * valid. */
    site->prepared->plan_stamp = f->stamp;
    bool in_place = site->formula != NULL;
    for (uint32_t i = 0; i < site->prepared->n_types; i++)
        if (site->params[i].slot && read_parameter(f, site, i, &in_place, err))
            return err->code;
    site->epoch = in_place ? f->epoch : 0;
    const struct planner_variables *variables = site->prepared->variables;
    if (f->routine->is_trigger && variables)
        transition_table_pass(f, variables, site->values);
    return 0;
}

/* host_type.c: the catalog lookups that the input and output functions of user-defined types need.
 */
#include "base/config/tool_session.h"
#include "base/runtime/task.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/public_type.h"
#include "server/builtin/host_int.h"
#include "server/catalog/node_catalog.h"
#include "types/expr/expr.h"
#include "types/func/input_error.h"

static void *view_of_host(void *ctx)
{
    return (void *)((struct session_host *)ctx)->view;
}

static const struct user_labels *labels_of(void *ctx, uint32_t type, bool committed)
{
    return catalog_type_names.user->labels_of(view_of_host(ctx), type, committed);
}

static uint32_t fields_of(void *ctx, uint32_t type, struct arena *arena, struct user_field **out)
{
    return catalog_type_names.user->fields_of(view_of_host(ctx), type, arena, out);
}

static bool put_late_label(void *ctx, uint32_t type, int64_t place, struct buf *out)
{
    const struct session_host *h = ctx;
    struct catalog *newest = node_catalog_get(h->session->node->catalog, NULL);
    const struct cat_object *obj = newest ? catalog_find(newest, type) : NULL;
    const struct user_label *label =
        obj && obj->type ? user_label_at(&obj->type->labels, place) : NULL;
    if (label)
        buf_put_text(out, label->name);
    catalog_unref(newest);
    return label != NULL;
}

static int run_check(struct session_host *h, const struct buf *program, const struct datum *values,
                     uint32_t n, struct arena *arena, struct err *err)
{
    struct expr_env env = {.host = &h->host, .params = values, .n_params = 1};
    struct expr_exec *x = NULL;
    struct datum ignored;
    struct arena results;
    arena_init(&results, &h->session->account);
    int rc = expr_exec_create(arena, program->data, program->len, &env, &x, err);
    for (; !rc && env.params < values + n; env.params++) {
        expr_exec_rebind(x, &env);
        rc = expr_eval_scalar(task_running(), x, &ignored, &results, err);
        arena_reset(&results);
    }
    expr_exec_destroy(x);
    arena_done(&results);
    return rc;
}

struct domain_check {
    struct session_host *host;
    uint32_t domain, type;
    const struct datum *values;
    uint32_t count;
    struct err *err;
};

/* Returns true if the check failed because the domain rejects a value. An error from within a
 * routine has a context. */
static bool is_rejection(const struct domain_check *check, struct arena *arena)
{
    const struct err *err = check->err;
    if (err->where[0])
        return false;
    if (err->code == ERR_CHECK_VIOLATION || err->code == ERR_NOT_NULL_VIOLATION)
        return true;
    int32_t typmod = -1;
    struct datum fitted;
    struct err misfit;
    (void)catalog_type_base(check->host->view, check->domain, &typmod);
    return typmod >= 0 && check->count == 1 && !check->values->null &&
           type_coerce_length(check->type, typmod, false, check->values, arena, &fitted, &misfit);
}

static int bind_and_check(void *arg)
{
    const struct domain_check *check = arg;
    struct session_host *h = check->host;
    struct err *err = check->err;
    struct planner_options options;
    struct arena arena;
    struct buf program = {0};
    struct expr *e;
    uint32_t at, len;
    char plans_only[4];
    if (h->session->settings->n_custom &&
        session_settings_plain(h->session->settings, TOOL_SESSION_PLANS_ONLY, plans_only,
                               sizeof plans_only) &&
        strcmp(plans_only, "on") == 0)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "cannot check a domain's constraints while %s is on",
                       TOOL_SESSION_PLANS_ONLY);
    arena_init(&arena, &h->session->account);
    session_planner_options(h->session, &h->host.env, NULL, 0, &options);
    options.view = h->view;
    int rc = bind_conversion(&options, check->type, check->domain, &arena, &e, err);
    /* A routine reads tables and objects that are not recorded with the plan. A constant that it
     * has checked is therefore valid only for the moment, like 'now'. */
    if (!rc && h->host.env.read_now && (expr_traits(e) & EXPR_HAS_HOST))
        *h->host.env.read_now = true;
    if (!rc)
        rc = expr_compile(&(struct expr_compile_options){0}, &e, 1, &program, &at, &len, err);
    if (!rc)
        rc = run_check(h, &program, check->values, check->count, &arena, err);
    if (rc && !is_rejection(check, &arena))
        input_error_harden(err);
    buf_done(&program);
    arena_done(&arena);
    return rc;
}

/* A constraint can lead back here, for example through pg_input_is_valid. */
static int check_domain(void *ctx, uint32_t domain, uint32_t type, const struct datum *values,
                        uint32_t n, struct err *err)
{
    struct domain_check check = {ctx, domain, type, values, n, err};
    return stack_call_roomy(2 * (size_t)STACK_RESERVE, bind_and_check, &check, err);
}

static const char *range_rules_of(void *ctx, uint32_t type)
{
    return collation_range_rules(((struct session_host *)ctx)->view, type);
}

static uint32_t public_oid_of(void *ctx, uint32_t type)
{
    return public_type_oid(((const struct session_host *)ctx)->view, type);
}

const struct user_type_names host_user_types = {.labels_of = labels_of,
                                                .put_late_label = put_late_label,
                                                .fields_of = fields_of,
                                                .check_domain = check_domain,
                                                .range_rules_of = range_rules_of,
                                                .public_oid_of = public_oid_of};

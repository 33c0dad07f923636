/* jsonb_path_query and related functions, which take (target, path, vars, silent), and the
 * operators @? and @@, which take no variables and are always silent. */
#include "types/func/json/json_path.h"
#include "types/func/kern_row.h"

/* A per-call-site cache of the most recently parsed path. */
struct cached_path {
    struct func_state state;
    struct arena arena;
    struct datum text; /* The text of the cached path, or a NULL datum if the cache is empty. */
    struct jsonpath path;
    struct regex **regexes;
};

static void clear_cached_path(struct func_state *state)
{
    struct cached_path *k = (struct cached_path *)state;
    for (uint32_t i = 0; k->regexes && i < k->path.n_regexes; i++)
        regex_close(k->regexes[i]);
    k->regexes = NULL;
    k->text.null = true;
    arena_done(&k->arena);
}

static int get_cached_path(struct kern_row *r, struct cached_path **out, struct err *err)
{
    struct cached_path *k = (struct cached_path *)*r->call->state;
    if (!k) {
        k = arena_new(r->call->keep, struct cached_path);
        k->state.done = clear_cached_path;
        k->text.null = true;
        *r->call->state = &k->state;
    }
    *out = k;
    if (!k->text.null && view_equal(&k->text.u.bytes, &r->arg[1].u.bytes))
        return 0;
    clear_cached_path(&k->state);
    arena_init(&k->arena, r->call->keep->account);
    int rc = jsonpath_parse((const char *)row_data(r, 1), row_len(r, 1), &k->arena, &k->path, err);
    if (rc)
        return rc;
    k->regexes = arena_array(&k->arena, struct regex *, k->path.n_regexes + 1);
    k->text = compute_copy_datum(&r->arg[1], &k->arena);
    return 0;
}

int path_search_init(struct path_search *s, struct kern_row *r, struct err *err)
{
    struct cached_path *k;
    int rc = get_cached_path(r, &k, err);
    if (rc)
        return rc;
    *s = (struct path_search){.path = &k->path,
                              .regexes = k->regexes,
                              .root = jsonb_of(&r->arg[0].u.bytes),
                              .uses_zone = r->call->info->volatility == 's',
                              .env = r->call->env,
                              .arena = r->arena,
                              .err = err};
    return 0;
}

struct outcome {
    struct path_items items;
    bool silent;
    bool failed; /* True if the evaluation ended with an error that was suppressed. */
};

/* Evaluates the row's path against its target. If `first_suffices` is set and the path is lax, an
 * error after the first result item is ignored. */
static int search(struct kern_row *r, bool first_suffices, struct outcome *out, struct err *err)
{
    struct path_search s;
    int rc = path_search_init(&s, r, err);
    if (rc)
        return rc;
    if (r->n_args > 2)
        s.variables = jsonb_of(&r->arg[2].u.bytes);
    if (r->n_args > 2 && jsonb_kind(s.variables) != JSON_OBJECT) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "\"vars\" argument is not an object");
        return err_detail(
            err, "Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.");
    }
    out->silent = r->n_args == 2 || r->arg[3].u.b;
    rc = path_search_run(&s, &out->items);
    if (!rc || !path_error_is_soft(rc))
        return rc;
    out->failed = !(first_suffices && !s.path->strict && out->items.n);
    if (out->failed && !out->silent)
        return rc;
    err_clear(err);
    return 0;
}

ROW_KERNEL(jsonb_path_exists)
{
    struct outcome o = {0};
    int rc = search(r, true, &o, err);
    return rc ? rc : o.failed ? give_null(r) : give_bool(r, o.items.n > 0);
}

ROW_KERNEL(jsonb_path_match)
{
    struct outcome o = {0};
    int rc = search(r, false, &o, err);
    enum json_event kind = o.items.n == 1 ? jsonb_kind(o.items.at->value) : JSON_DONE;
    if (rc || kind == JSON_TRUE || kind == JSON_FALSE)
        return rc ? rc : give_bool(r, kind == JSON_TRUE);
    if (kind == JSON_NULL || o.silent)
        return give_null(r);
    return err_set(err, ERR_SINGLETON_SQL_JSON_ITEM_REQUIRED, "single boolean result is expected");
}

ROW_KERNEL(jsonb_path_query_first)
{
    struct outcome o = {0};
    int rc = search(r, false, &o, err);
    if (rc || !o.items.n)
        return rc ? rc : give_null(r);
    return give_bytes(r, o.items.at->value.at, o.items.at->value.len);
}

ROW_KERNEL(jsonb_path_query_array)
{
    struct outcome o = {0};
    struct jsonb_value all;
    int rc = search(r, false, &o, err);
    if (rc || (rc = type_check_room(r->arena, o.items.n * sizeof all, err)))
        return rc;
    struct jsonb_value *items = arena_alloc(r->arena, (o.items.n + 1) * sizeof *items);
    for (size_t i = 0; i < o.items.n; i++) {
        if (compute_byte(i))
            return compute_check(0, err);
        items[i] = jsonb_value_of(o.items.at[i].value);
    }
    rc = jsonb_value_container(JSON_ARRAY, items, (uint32_t)o.items.n, &all, err);
    if (rc || (rc = type_check_room(r->arena, all.len, err)))
        return rc;
    return give(r, jsonb_write(&all, r->arena));
}

ROW_KERNEL(jsonb_path_query)
{
    struct outcome o = {0};
    struct array_builder rows;
    int rc = search(r, false, &o, err);
    array_begin(&rows, TYPE_JSONB);
    for (size_t i = 0; !rc && i < o.items.n; i++) {
        struct datum row = datum_bytes(o.items.at[i].value.at, o.items.at[i].value.len);
        array_add(&rows, &row);
        rc = type_check_room(r->arena, rows.bytes.len, err);
    }
    return give_array(r, &rows, rc);
}

/* plan_sharing.c: statement templates, and the conversion of literals to parameter values. */
#include "server/query/plan/plan_sharing.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "types/type/scalar/text.h"

enum {
    COUNTERS_MIN = 4096,
    CACHE_BYTES_FOR_COUNTER = 2048,
    CACHE_BYTES_FOR_TEMPLATE_BYTE = 8,
    POSTPONED_PLANS = 1000
};

struct plan_sharing {
    struct arena arena;   /* Holds the keys and values of `roles`. */
    struct hashmap roles; /* Maps a template to the enum literal_role of each literal, as bytes. */
    /* How often each statement was planned. A lost count only delays sharing. */
    struct tag_table counters;
    uint64_t roles_bytes_max;
};

struct plan_sharing *plan_sharing_create(struct mem_account *account, uint64_t cache_bytes)
{
    struct plan_sharing *sharing = mem_zalloc(1, sizeof *sharing);
    arena_init(&sharing->arena, account);
    hashmap_init(&sharing->roles);
    uint64_t share = cache_bytes / CACHE_BYTES_FOR_TEMPLATE_BYTE;
    uint64_t most = (uint64_t)OPTIMIZATION(statement_template_bytes);
    sharing->roles_bytes_max = share < most ? share : most;
    tag_table_init(&sharing->counters, COUNTERS_MIN + cache_bytes / CACHE_BYTES_FOR_COUNTER);
    return sharing;
}

void plan_sharing_destroy(struct plan_sharing *sharing)
{
    hashmap_done(&sharing->roles);
    tag_table_done(&sharing->counters);
    arena_done(&sharing->arena);
    free(sharing);
}

/* ---- templates ---- */

static void remember_roles(struct plan_sharing *sharing, const struct buf *template,
                           const struct literal_list *list)
{
    if (sharing->arena.total_bytes > sharing->roles_bytes_max) {
        struct mem_account *account = sharing->arena.account;
        hashmap_clear(&sharing->roles);
        arena_done(&sharing->arena);
        arena_init(&sharing->arena, account);
    }
    uint8_t *roles = arena_alloc(&sharing->arena, list->count);
    for (uint32_t i = 0; i < list->count; i++)
        roles[i] = list->items[i].role;
    hashmap_put(&sharing->roles, arena_memdup(&sharing->arena, template->data, template->len),
                template->len, roles);
}

/* Leaves all literals fixed if the template is unknown and the statement has not been parsed. */
static void assign_roles(struct plan_sharing *sharing, const struct prepared *pr,
                         const struct buf *template, struct literal_list *list)
{
    const uint8_t *roles = hashmap_get(&sharing->roles, template->data, template->len);
    if (roles) {
        for (uint32_t i = 0; i < list->count; i++)
            list->items[i].role = roles[i];
    } else if (pr->node) {
        literal_mark(pr->node, pr->text, (uint32_t)(pr->text - pr->whole), list);
        remember_roles(sharing, template, list);
    }
}

bool plan_sharing_find_literals(struct plan_sharing *sharing, struct prepared *pr)
{
    struct statement_literals found = {0};
    struct buf key = {0};
    if (literal_scan(pr->text, (uint32_t)pr->len, &pr->arena, &found.list, &key))
        assign_roles(sharing, pr, &key, &found.list);
    uint32_t template_len = (uint32_t)key.len;
    for (uint32_t i = 0; i < found.list.count; i++) {
        const struct literal *literal = &found.list.items[i];
        if (literal->role != LITERAL_FIXED) {
            found.n_params++;
            continue;
        }
        buf_put(&key, pr->text + literal->start, literal->end - literal->start);
        buf_put_u8(&key, 0);
    }
    if (found.n_params) {
        buf_put_le32(&key, template_len);
        found.key = arena_memdup(&pr->arena, key.data, key.len);
        found.key_len = key.len;
        pr->literals = arena_memdup(&pr->arena, &found, sizeof found);
    }
    buf_done(&key);
    return found.n_params > 0;
}

bool plan_sharing_is_due(struct plan_sharing *sharing, uint64_t hash)
{
    uint32_t stored = 0;
    (void)tag_table_take(&sharing->counters, hash, &stored);
    int32_t plans = (int32_t)stored + 1;
    if (plans >= OPTIMIZATION(shared_plan_statements))
        return true;
    tag_table_put(&sharing->counters, hash, (uint32_t)plans);
    return false;
}

void plan_sharing_postpone(struct plan_sharing *sharing, uint64_t hash)
{
    tag_table_put(&sharing->counters, hash, (uint32_t)-POSTPONED_PLANS);
}

/* ---- parameter types ---- */

struct prepared *plan_sharing_parameterize(struct task *task, struct session *s,
                                           const struct prepared *pr,
                                           struct literal_target **targets)
{
    /* The type of a string is inferred, by the same rules for a parameter as for a literal. */
    static const uint32_t types[] = {[LITERAL_INT4] = TYPE_INT4,
                                     [LITERAL_INT8] = TYPE_INT8,
                                     [LITERAL_NUMERIC] = TYPE_NUMERIC,
                                     [LITERAL_STRING] = 0};
    struct literal_list *list = &pr->literals->list;
    uint32_t n_params = pr->literals->n_params;
    struct prepared *generic = prepared_create(s, "");
    struct err ignored;
    generic->whole = pr->text;
    generic->whole_len = pr->len;
    generic->types = arena_array(&generic->arena, uint32_t, n_params);
    for (uint32_t i = 0; i < list->count; i++)
        if (list->items[i].role != LITERAL_FIXED)
            generic->types[generic->n_types++] = types[list->items[i].kind];
    *targets = arena_array(&generic->arena, struct literal_target, n_params);
    if (!prepared_need_ast(task, s, generic, &ignored) &&
        literal_replace(generic->node, pr->text, list, &generic->arena, *targets) == n_params)
        return generic;
    prepared_unref(generic);
    return NULL;
}

/* Returns true if input of this type does not read the catalog, and if applying a type modifier to
 * a value that was read with that modifier does not change it. */
static bool has_plain_input(uint32_t type)
{
    static const uint32_t types[] = {
        TYPE_BOOL,      TYPE_INT2,        TYPE_INT4,    TYPE_INT8,   TYPE_FLOAT4, TYPE_FLOAT8,
        TYPE_NUMERIC,   TYPE_TEXT,        TYPE_VARCHAR, TYPE_BPCHAR, TYPE_DATE,   TYPE_TIME,
        TYPE_TIMESTAMP, TYPE_TIMESTAMPTZ, TYPE_UUID,    TYPE_BYTEA,  TYPE_JSON,   TYPE_JSONB};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (types[i] == type)
            return true;
    return false;
}

/* Returns the column of an INSERT's or UPDATE's table that `target` refers to, or NULL. */
static const struct cat_column *find_column(const struct session *s, const struct ast_node *node,
                                            const struct literal_target *target)
{
    const struct ast_range_var *name = ast_is(insert_stmt, node)
                                           ? ast_to(insert_stmt, node)->relation
                                           : ast_to(update_stmt, node)->relation;
    const struct cat_object *table = catalog_view_relation(&s->view, name->schema, name->name);
    if (!table || !table->relation)
        return NULL;
    if (target->column)
        return cat_column_named(table->relation, target->column);
    for (uint32_t i = 0, position = 0; i < table->relation->n_columns; i++)
        if (!table->relation->columns[i].dropped && position++ == target->position)
            return &table->relation->columns[i];
    return NULL;
}

bool plan_sharing_settle_types(const struct session *s, const struct prepared *generic,
                               const struct literal_target *targets, struct cached_plan *plan)
{
    if (plan->n_params != generic->n_types)
        return false;
    int32_t *typmods = arena_array(&plan->arena, int32_t, plan->n_params);
    for (uint32_t i = 0; i < plan->n_params; i++) {
        typmods[i] = -1;
        if (!has_plain_input(plan->params[i]))
            return false;
        if (generic->types[i] || !targets[i].is_assigned)
            continue;
        /* The binder reads an assigned string with the column's type modifier, so a string that is
         * too long is an error even if the statement changes no row. */
        const struct cat_column *column = find_column(s, generic->node, &targets[i]);
        if (!column || column->domain_oid || column->type_oid != plan->params[i])
            return false;
        typmods[i] = column->typmod;
    }
    plan->literal_typmods = typmods;
    return true;
}

/* ---- parameter values ---- */

/* Returns the text of a number with its sign, or the contents of a string. */
static const char *read_text(struct prepared *pr, const struct literal *literal, size_t *len)
{
    char *text = arena_alloc(&pr->arena, literal->end - literal->start + 2);
    uint32_t quotes = literal->kind == LITERAL_STRING;
    *len = 0;
    if (literal->role == LITERAL_NEGATED)
        text[(*len)++] = '-';
    for (uint32_t at = literal->start + quotes; at < literal->end - quotes; at++) {
        text[(*len)++] = pr->text[at];
        at += pr->text[at] == '\'';
    }
    text[*len] = 0;
    return text;
}

static bool read_value(struct prepared *pr, const struct type_env *env,
                       const struct literal *literal, uint32_t type, int32_t typmod,
                       struct datum *out)
{
    int64_t integer = literal->role == LITERAL_NEGATED ? -literal->integer : literal->integer;
    if (literal->kind == LITERAL_INT4) {
        *out = (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)integer};
        return true;
    }
    if (literal->kind == LITERAL_INT8) {
        *out = datum_i64(integer);
        return true;
    }
    struct err ignored;
    size_t len;
    const char *text = read_text(pr, literal, &len);
    return !text_check((const uint8_t *)text, len, &ignored) &&
           !type_in(env, type, typmod, text, len, &pr->arena, out, &ignored);
}

bool plan_sharing_read_values(struct session *s, struct prepared *pr,
                              const struct cached_plan *plan)
{
    const struct literal_list *list = &pr->literals->list;
    struct datum *values = arena_array(&pr->arena, struct datum, plan->n_params);
    struct session_host host;
    bool reads_clock = false;
    session_host_init(&host, s, &s->view, session_clock(s));
    host.host.env.read_now = &reads_clock;
    for (uint32_t i = 0, n = 0; i < list->count; i++) {
        if (list->items[i].role == LITERAL_FIXED)
            continue;
        if (!read_value(pr, &host.host.env, &list->items[i], plan->params[n],
                        plan->literal_typmods[n], &values[n]))
            return false;
        n++;
    }
    if (reads_clock)
        return false;
    pr->literal_values = values;
    return true;
}

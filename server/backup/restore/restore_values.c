/* restore_values.c: translates the OIDs in values, and converts stored constants. */
#include "server/backup/restore/restore_values.h"

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/relation_part.h"
#include "server/backup/restore/restore_locale.h"
#include "server/backup/restore/restore_match.h"

/* ---- values that name objects ---- */

static bool has_naming_column(const struct intmap *objects)
{
    const struct cat_object *obj;
    for (size_t at = 0; (obj = restore_plan_next(objects, &at));)
        for (uint32_t i = 0; obj->relation && i < obj->relation->n_columns; i++)
            if (cat_type_names_objects(obj->relation->columns[i].type_oid))
                return true;
    return false;
}

/* Each pass translates the OIDs that the earlier ones have left. */
enum pass { BY_NAME, BY_IDENTITY, TO_UNUSED };

struct translation {
    struct restore_plan *p;
    struct intmap *earlier;
    struct intmap taken; /* The inverse of p->names. */
    enum pass pass;
};

/* Translates `from` to `to`, unless that is 0 or taken. */
static int translate(struct translation *t, uint32_t from, uint32_t to, struct err *err)
{
    struct restore_plan *p = t->p;
    if (cat_numbers_get(&p->names, from))
        return 0;
    if (t->pass == TO_UNUSED) {
        to = cat_numbers_get(t->earlier, from);
        if (!to && p->request->is_same_cluster && !cat_numbers_get(&t->taken, from))
            to = from;
        if (!to) {
            if (ddl_oid(p->d, &to, err))
                return err->code;
            cat_numbers_put(t->earlier, from, to);
            to = cat_numbers_get(t->earlier, from);
        }
    }
    if (!to || cat_numbers_get(&t->taken, to))
        return 0;
    cat_numbers_put(&p->names, from, to);
    cat_numbers_put(&t->taken, to, from);
    return 0;
}

/* A copy of a table serves to repair the original, so its values keep naming the original. */
static bool is_replaced(const struct restore_plan *p, const struct cat_object *saved)
{
    return restore_plan_has(p, saved->oid) &&
           (p->keeps_names || p->request->scope == RESTORE_SCHEMA);
}

/* A restored index has another name if that of a renamed table was in the way. */
static uint32_t find_index(const struct cat_object *here, const struct cat_object *saved,
                           const struct cat_index *old)
{
    const struct cat_index *alike = cat_index_named(here, old->name);
    if (here && !alike)
        alike = partition_match_index(saved, old, here);
    return alike ? alike->oid : 0;
}

static int translate_object(struct translation *t, const struct cat_object *saved, struct err *err)
{
    struct restore_plan *p = t->p;
    bool is_new = is_replaced(p, saved);
    const struct cat_object *here =
        saved->role ? restore_plan_find_role(p, saved->oid) : restore_match_find(p, saved->oid);
    if (here && ((here->oid ^ saved->oid) & USER_TYPE_BITS ||
                 (t->pass == BY_NAME && restore_match_is_renamed(p, here, saved))))
        here = NULL;
    int rc = translate(t, saved->oid,
                       is_new ? cat_numbers_get(&p->numbers, saved->oid)
                       : here ? here->oid
                              : 0,
                       err);
    for (uint32_t i = 0; !rc && saved->relation && i < saved->relation->n_indexes; i++) {
        const struct cat_index *x = &saved->relation->indexes[i];
        rc = translate(t, x->oid,
                       is_new ? cat_numbers_get(&p->numbers, x->oid) : find_index(here, saved, x),
                       err);
    }
    return rc;
}

static int translate_names(struct restore_plan *p, struct intmap *earlier, struct err *err)
{
    struct translation t = {.p = p, .earlier = earlier};
    const struct cat_object *saved;
    int rc = 0;
    intmap_init(&t.taken);
    for (t.pass = BY_NAME; t.pass <= TO_UNUSED; t.pass++)
        for (size_t at = 0; !rc && (saved = restore_plan_next(p->request->backup, &at));
             task_tick(p->d->task, 20))
            if (saved->role ? saved->oid >= CATALOG_OID_FIRST
                            : saved->db_oid == p->request->root->db_oid &&
                                  (saved->relation || !saved->parent_oid))
                rc = translate_object(&t, saved, err);
    intmap_done(&t.taken);
    for (size_t i = 0; i < p->names.entry_count; i++) {
        uint32_t from = (uint32_t)p->names.entries[i].key, to = cat_numbers_get(&p->names, from);
        uint8_t pair[8];
        if (from == to)
            continue;
        store_le64(pair, (uint64_t)from << 32 | to);
        restore_plan_add_fingerprint(p, pair, sizeof pair);
        p->converts = true;
    }
    return rc;
}

/* ---- constants ---- */

static const struct user_labels *find_saved_labels(void *plan, uint32_t type, bool committed)
{
    const struct cat_object *saved = restore_plan_saved(plan, type);
    return saved && saved->type ? &saved->type->labels : NULL;
}

static uint32_t list_saved_fields(void *plan, uint32_t type, struct arena *arena,
                                  struct user_field **out)
{
    const struct cat_object *saved = restore_plan_saved(plan, user_type_object(type));
    uint32_t column_count = saved && saved->relation ? saved->relation->n_columns : 0, count = 0;
    *out = arena_array(arena, struct user_field, column_count + 1);
    for (uint32_t i = 0; i < column_count; i++) {
        const struct cat_column *c = &saved->relation->columns[i];
        if (!c->dropped)
            (*out)[count++] = (struct user_field){c->name, c->type_oid, c->typmod};
    }
    return count;
}

struct constants {
    struct restore_plan *p;
    struct err *err;
    int rc;
};

static const char *convert_constant(void *ctx, uint32_t type, bool is_array, const char *contents)
{
    static const struct user_type_names saved_types = {.labels_of = find_saved_labels,
                                                       .fields_of = list_saved_fields};
    static const struct type_names saved_names = {.user = &saved_types};
    struct constants *c = ctx;
    struct restore_plan *p = c->p;
    const struct cat_object *saved = restore_plan_saved(p, user_type_object(type));
    if (saved && saved->type && saved->type->kind == 'd') {
        is_array |= (type & USER_TYPE_ARRAY) != 0;
        type = saved->type->base.type_oid;
    }
    if (c->rc || !saved || !type_is_user(type) || type & USER_TYPE_RANGE)
        return contents;
    type |= is_array ? USER_TYPE_ARRAY : 0;
    struct type_env env = {.names = &saved_names, .names_ctx = p};
    struct datum value;
    struct buf text = {0};
    if (type_in_stored(&env, type, -1, contents, strlen(contents), p->d->arena, &value, c->err) ||
        cat_convert_value(&p->conversion, type, &value, p->d->arena, c->err) ||
        type_out(&type_env_stored, type, &value, &text, c->err))
        c->rc = c->err->code;
    contents = arena_take_text(p->d->arena, &text);
    return contents;
}

int restore_values_convert_plan(struct restore_plan *p, struct intmap *earlier, struct err *err)
{
    bool joins = restore_plan_joins_database(p);
    if (restore_plan_allocate(p, earlier, err))
        return err->code;
    if (joins && (has_naming_column(&p->objects) || has_naming_column(&p->bound)) &&
        translate_names(p, earlier, err))
        return err->code;
    p->conversion =
        (struct cat_conversion){&p->numbers, joins ? &p->names : &p->numbers, &p->shapes};
    struct constants constants = {p, err};
    struct cat_conversion of_objects = p->conversion;
    of_objects.rewrite = p->shapes.count || p->names.count ? convert_constant : NULL;
    of_objects.rewrite_ctx = &constants;
    if (restore_plan_renumber(p, &of_objects, earlier, err) || constants.rc)
        return err->code;
    p->range_env = (struct type_env){.names = &catalog_type_names, .names_ctx = (void *)p->d->view};
    p->conversion.range_env = restore_locale_differs(p) ? &p->range_env : NULL;
    return 0;
}

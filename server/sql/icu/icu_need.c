/* icu_need.c: searches the catalog for uses of ICU. */
#include "server/sql/icu/icu_need.h"

#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/hashmap.h"
#include "base/runtime/task.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/routine.h"
#include "types/type/icu_library.h"

struct search {
    struct catalog_view view;
    struct arena arena;
    struct intmap seen; /* The needs, by a hash of their database, collation and key version. */
    struct icu_need *last;
};

static bool is_from_icu(uint32_t collation)
{
    return collation_is_icu(collation) || collation_is_after_15(collation);
}

/* A false match costs only a copy of the library. */
static bool names_collation(const char *sql)
{
    static const char word[] = "COLLATE ", bytewise[] = "COLLATE \"C\"";
    for (; sql && (sql = strcasestr(sql, word)); sql += strlen(word))
        if (strncasecmp(sql, bytewise, strlen(bytewise)) != 0)
            return true;
    return false;
}

static bool has_collated_check(const struct cat_constraint *constraints, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (names_collation(constraints[i].check_expr))
            return true;
    return false;
}

static bool is_collated_relation(const struct cat_relation *r)
{
    bool any =
        names_collation(r->view_query) || has_collated_check(r->constraints, r->n_constraints);
    for (uint32_t i = 0; i < r->n_columns; i++)
        any |=
            is_from_icu(r->columns[i].collation) || names_collation(r->columns[i].generated_expr);
    for (uint32_t i = 0; i < r->partition_key.n; i++)
        any |= names_collation(r->partition_key.items[i]);
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        any |= names_collation(x->predicate);
        for (uint32_t k = 0; k < x->n_keys; k++)
            any |= is_from_icu(x->keys[k].collation) || names_collation(x->keys[k].expr);
    }
    return any;
}

static bool uses_icu(const struct cat_object *obj)
{
    if (obj->class_oid == CLASS_DATABASE) {
        struct database_locale locale = database_locale_get(obj);
        return locale.library || database_locale_uses_icu(&locale);
    }
    if (obj->relation)
        return is_collated_relation(obj->relation);
    if (obj->type)
        return is_from_icu(obj->type->base.collation) ||
               has_collated_check(obj->type->constraints, obj->type->n_constraints);
    return obj->function ? names_collation(obj->function->source)
                         : obj->class_oid == CLASS_COLLATION;
}

/* Returns the need for a key, or for the view's database if `key` is NULL. */
static struct icu_need *add_need(struct search *s, const struct cat_key_part *key)
{
    uint64_t id = key ? hash_combine(hash_u64(s->view.db_oid, key->collation), key->sort_version)
                      : s->view.db_oid;
    struct icu_need *need = intmap_get(&s->seen, id);
    if (need)
        return need;
    s->last->next = need = arena_new(&s->arena, struct icu_need);
    s->last = need;
    intmap_put(&s->seen, id, need);
    need->database = catalog_find(s->view.catalog, s->view.db_oid);
    need->library = database_locale_get(need->database).library;
    if (key) {
        char rules[COLLATOR_RULES_MAX];
        collation_rules(&s->view, collation_of_sort_keys(key), rules);
        need->rules = arena_strdup(&s->arena, rules);
        need->key_version = key->sort_version;
    }
    return need;
}

static void add_needs_of(struct search *s, const struct cat_object *obj)
{
    s->view.db_oid = obj->class_oid == CLASS_DATABASE ? obj->oid : obj->db_oid;
    if (!intmap_get(&s->seen, s->view.db_oid) &&
        !(uses_icu(obj) && catalog_find(s->view.catalog, s->view.db_oid)))
        return;
    add_need(s, NULL)->has_ranges |= obj->type && collation_range_rules(&s->view, obj->oid);
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_indexes; i++) {
        const struct cat_index *x = &obj->relation->indexes[i];
        for (uint32_t k = 0; x->form == INDEX_ORDERED && k < x->n_keys; k++)
            if (x->keys[k].sort_version && collation_orders_key(&x->keys[k]) &&
                !obj->relation->partition_key.n)
                add_need(s, &x->keys[k]);
    }
}

const struct icu_need *icu_need_list(struct task *task, struct catalog *catalog)
{
    const struct icu_need *head = catalog_memo_find(catalog, OID_CLUSTER);
    if (head)
        return head->next;
    struct search s = {.view.catalog = catalog};
    const struct cat_object *obj;
    arena_init(&s.arena, NULL);
    intmap_init(&s.seen);
    head = s.last = arena_new(&s.arena, struct icu_need);
    for (uint64_t at = 0; (obj = catalog_next(catalog, &at)); task_tick(task, 10))
        add_needs_of(&s, obj);
    intmap_done(&s.seen);
    struct catalog_memo *memo = arena_new(&s.arena, struct catalog_memo);
    *memo = (struct catalog_memo){.oid = OID_CLUSTER, .value = head, .arena = s.arena};
    catalog_memo_add(catalog, memo);
    return head->next;
}

const struct icu_library *icu_need_find_library(const struct icu_need *need)
{
    if (need->rules && !collator_accepts(need->rules, need->key_version))
        return collator_find_maker(need->rules, need->key_version);
    return need->library ? icu_library_find(need->library) : icu_library_default();
}

bool icu_need_describe_unmet(struct task *task, struct catalog *catalog, char *text, size_t size)
{
    const struct icu_need *need = icu_need_list(task, catalog);
    for (; need && icu_need_find_library(need); need = need->next)
        task_tick(task, 20);
    if (need)
        snprintf(text, size,
                 "this node lacks the ICU library %s of database \"%s\", so statements that need "
                 "it fail here; install that release of ICU, or copy the directory \"icu\" "
                 "from another node's store; if no node has it, run cairnctl check",
                 need->rules ? "for some indexes" : need->library, need->database->name);
    return need != NULL;
}

/* A new database shares the oldest library in use, which is known to run on all nodes. */
const char *icu_need_choose_library(struct task *task, struct catalog *catalog, uint32_t db_oid)
{
    const char *oldest = NULL;
    for (const struct icu_need *need = icu_need_list(task, catalog); need; need = need->next) {
        if (need->rules && need->database->oid == db_oid) {
            const struct icu_library *maker = icu_need_find_library(need);
            return maker ? maker->name : NULL;
        }
        if (!db_oid && need->library && icu_library_find(need->library) &&
            (!oldest || strverscmp(need->library, oldest) < 0))
            oldest = need->library;
    }
    return (oldest ? icu_library_find(oldest) : icu_library_default())->name;
}

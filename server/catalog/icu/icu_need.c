/* icu_need.c: lists the uses of ICU in the catalog. */
#include "server/catalog/icu/icu_need.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hashmap.h"
#include "base/runtime/task.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_trait.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "types/type/icu_library.h"

struct search {
    struct catalog_view view;
    struct arena arena;
    struct intmap seen; /* The needs, by database OID or catalog_sort_key_id. */
    struct icu_need *last;
};

/* Adds the need `id` for a key, or for the view's database if `key` is NULL, unless it is known. */
static void add_need(struct search *s, uint64_t id, const struct cat_key_part *key)
{
    if (intmap_get(&s->seen, id))
        return;
    struct icu_need *need = arena_new(&s->arena, struct icu_need);
    s->last->next = need;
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
}

static void add_needs_of(struct search *s, const struct cat_object *obj)
{
    s->view.db_oid = obj->class_oid == CLASS_DATABASE ? obj->oid : obj->db_oid;
    if (!catalog_find(s->view.catalog, s->view.db_oid))
        return;
    add_need(s, s->view.db_oid, NULL);
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_indexes; i++) {
        const struct cat_index *x = &obj->relation->indexes[i];
        for (uint32_t k = 0; k < x->n_keys; k++) {
            uint64_t id = catalog_sort_key_id(obj, x, &x->keys[k]);
            if (id)
                add_need(s, id, &x->keys[k]);
        }
    }
}

static int compare_oids(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* Visits only the first object that has each need. The oldest objects come first. */
static void add_all_needs(struct task *task, struct search *s)
{
    static const enum catalog_trait traits[] = {TRAIT_ICU, TRAIT_SORT_KEYS};
    struct catalog *catalog = s->view.catalog;
    const struct cat_object *obj;
    struct buf list = {0};
    for (size_t i = 0; i < sizeof traits / sizeof *traits; i++)
        for (uint64_t at = 0; (obj = catalog_next_by_trait(catalog, traits[i], &at));
             task_tick(task, 2))
            buf_put(&list, &obj->oid, sizeof obj->oid);
    uint32_t *oids = (uint32_t *)list.data;
    size_t count = list.len / sizeof *oids;
    if (count)
        qsort(oids, count, sizeof *oids, compare_oids);
    for (size_t i = 0; i < count; i++, task_tick(task, 10))
        add_needs_of(s, catalog_find(catalog, oids[i]));
    buf_done(&list);
    for (uint64_t at = 0; (obj = catalog_next_by_trait(catalog, TRAIT_STRING_RANGE, &at));
         task_tick(task, 10)) {
        struct icu_need *need = intmap_get(&s->seen, obj->db_oid);
        s->view.db_oid = obj->db_oid;
        if (need && collation_range_rules(&s->view, obj->oid))
            need->has_ranges = true;
    }
}

const struct icu_need *icu_need_list(struct task *task, struct catalog *catalog)
{
    const struct icu_need *head = catalog_memo_find(catalog, OID_CLUSTER);
    if (head)
        return head->next;
    struct search s = {.view.catalog = catalog};
    arena_init(&s.arena, NULL);
    intmap_init(&s.seen);
    head = s.last = arena_new(&s.arena, struct icu_need);
    add_all_needs(task, &s);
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

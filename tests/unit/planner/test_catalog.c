/* Versions of the catalog and a transaction's changes above them, beside plain arrays of objects;
 * and what a change costs in catalogs of very different sizes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "planner/catalog/catalog.h"
#include "planner/catalog/catalog_reads.h"

enum { SLOTS = 60, FIRST = 20000, NAMES = 90, DB = 5, STEPS = 3000, SAVEPOINTS = 4 };

/* What there is, by OID - FIRST; NULL = nothing. */
struct model {
    const struct cat_object *objects[SLOTS];
};

static struct cat_object *make_table(uint32_t oid, const char *name, uint32_t schema)
{
    struct cat_object *obj = cat_object_create(CLASS_RELATION, oid, DB, name);
    obj->namespace_oid = schema;
    struct cat_relation *r = obj->relation = arena_new(obj->arena, struct cat_relation);
    r->kind = 'r';
    return obj;
}

static void add_index(struct cat_object *obj, const char *name)
{
    struct cat_relation *r = obj->relation;
    r->n_indexes = r->n_constraints = 1;
    r->indexes = arena_new(obj->arena, struct cat_index);
    r->indexes[0] =
        (struct cat_index){.oid = obj->oid + 1000, .name = arena_strdup(obj->arena, name)};
    r->constraints = arena_new(obj->arena, struct cat_constraint);
    r->constraints[0] =
        (struct cat_constraint){.oid = obj->oid + 2000, .name = r->indexes[0].name, .kind = 'p'};
}

static const struct cat_object *find_name(const struct model *m, const char *name, bool *is_index)
{
    for (int i = 0; i < SLOTS; i++) {
        const struct cat_object *obj = m->objects[i];
        *is_index =
            obj && obj->relation->n_indexes && strcmp(obj->relation->indexes[0].name, name) == 0;
        if (*is_index || (obj && strcmp(obj->name, name) == 0))
            return obj;
    }
    return NULL;
}

static const char *free_name(struct prng *prng, const struct model *m, char out[16])
{
    bool is_index;
    do
        snprintf(out, 16, "n%d", (int)prng_below(prng, NAMES * 2));
    while (find_name(m, out, &is_index));
    return out;
}

/* A new state of the object in a slot: gone, or with other names and another thing it uses. */
static struct cat_object *change_one(struct prng *prng, struct model *m, uint32_t slot)
{
    char name[16], index[16];
    m->objects[slot] = NULL;
    if (prng_below(prng, 3) == 0)
        return NULL;
    struct cat_object *obj = make_table(FIRST + slot, free_name(prng, m, name), OID_PUBLIC);
    m->objects[slot] = obj;
    if (prng_below(prng, 2))
        add_index(obj, free_name(prng, m, index));
    if (prng_below(prng, 2)) {
        obj->relation->n_depends = 1;
        obj->relation->depends = arena_new(obj->arena, uint32_t);
        obj->relation->depends[0] = FIRST + (uint32_t)prng_below(prng, SLOTS);
    }
    return obj;
}

static void check_names(const struct catalog_view *v, const struct model *m)
{
    for (int i = 0; i < NAMES * 2; i++) {
        char name[16];
        bool is_index;
        uint32_t at;
        snprintf(name, sizeof name, "n%d", i);
        const struct cat_object *want = find_name(m, name, &is_index);
        assert_ptr_equal(catalog_view_relation(v, NULL, name), is_index ? NULL : want);
        assert_ptr_equal(catalog_view_index(v, NULL, name, &at), is_index ? want : NULL);
    }
}

static void check_users(const struct catalog_view *v, const struct model *m, uint32_t used)
{
    uint64_t at = 0;
    for (int i = 0; i < SLOTS; i++) {
        const struct cat_object *obj = m->objects[i];
        if (obj && obj->relation->n_depends && obj->relation->depends[0] == used &&
            obj->oid != used)
            assert_ptr_equal(catalog_view_next_user(v, used, &at), obj);
    }
    assert_null(catalog_view_next_user(v, used, &at));
}

static void check(const struct catalog_view *v, const struct model *m)
{
    uint64_t at = 0, at_any = 0;
    uint32_t index_at;
    const struct cat_constraint *con;
    for (uint32_t i = 0; i < SLOTS; i++) {
        const struct cat_object *obj = m->objects[i];
        const struct cat_object *indexed = obj && obj->relation->n_indexes ? obj : NULL;
        assert_ptr_equal(catalog_view_object(v, FIRST + i), obj);
        assert_ptr_equal(catalog_view_index_by_oid(v, FIRST + i + 1000, &index_at), indexed);
        assert_ptr_equal(catalog_view_constraint(v, FIRST + i + 2000, &con), indexed);
        assert_int_equal(catalog_view_version(v, FIRST + i), obj ? obj->version : 0);
        if (obj) {
            assert_ptr_equal(catalog_view_next(v, CLASS_RELATION, &at), obj);
            assert_ptr_equal(catalog_view_next(v, 0, &at_any), obj);
        }
        check_users(v, m, FIRST + i);
    }
    assert_null(catalog_view_next(v, CLASS_RELATION, &at));
    assert_null(catalog_view_next(v, CLASS_NAMESPACE, &(uint64_t){0}));
    check_names(v, m);
}

/* Commits what a transaction changed, as the node does: as objects of their own. */
static void commit(struct catalog_view *v, struct catalog_overlay **o, hlc_time version)
{
    struct arena arena;
    struct catalog_change *changes;
    arena_init(&arena, NULL);
    uint32_t n = catalog_overlay_changes(*o, &arena, &changes);
    for (uint32_t i = 0; i < n; i++)
        if (changes[i].object)
            ((struct cat_object *)changes[i].object)->version = version;
    struct catalog *next = catalog_apply(v->catalog, changes, n, version);
    catalog_unref(v->catalog);
    v->catalog = next;
    catalog_overlay_destroy(*o);
    v->overlay = *o = catalog_overlay_create();
    arena_done(&arena);
}

static void test_changes_against_arrays(void **state)
{
    static struct model committed, now, saved[SAVEPOINTS];
    const uint32_t path[] = {OID_PUBLIC};
    struct prng prng;
    prng_init(&prng, 5);
    struct catalog_overlay *o = catalog_overlay_create();
    struct catalog_view v = {.catalog = catalog_create(1),
                             .overlay = o,
                             .db_oid = DB,
                             .n_search_path = 1,
                             .search_path = path};
    struct catalog *first = catalog_ref(v.catalog);
    uint32_t n_saved = 0;
    for (uint32_t step = 0; step < STEPS; step++) {
        uint64_t what = prng_below(&prng, 40);
        if (what == 0) {
            commit(&v, &o, step + 2);
            committed = now;
            n_saved = 0;
        } else if (what == 1) {
            catalog_overlay_rollback(o, 0);
            now = committed;
            n_saved = 0;
        } else if (what < 4 && n_saved < SAVEPOINTS) {
            saved[n_saved++] = now;
        } else if (what < 6 && n_saved) {
            catalog_overlay_rollback(o, n_saved);
            now = saved[--n_saved];
        } else {
            uint32_t slot = (uint32_t)prng_below(&prng, SLOTS);
            struct cat_object *obj = change_one(&prng, &now, slot);
            catalog_overlay_put(o, FIRST + slot, obj, n_saved);
        }
        if (step % 7 == 0)
            check(&v, &now);
    }
    assert_null(catalog_next(first, &(uint64_t){0}));
    catalog_overlay_destroy(o);
    catalog_unref(v.catalog);
    catalog_unref(first);
}

/* A node reads the catalog again when it loses a peer, which must not end its stale reads. */
static void test_time_of_last_change(void **state)
{
    struct cat_object *obj = make_table(FIRST, "t", OID_PUBLIC);
    struct catalog *empty = catalog_create(1);
    struct catalog *changed = catalog_apply(empty, &(struct catalog_change){obj->oid, obj}, 1, 2);
    struct catalog *reread = catalog_apply(changed, NULL, 0, 3);
    assert_int_equal(catalog_changed_at(changed), 2);
    assert_int_equal(catalog_changed_at(reread), 2);
    assert_int_equal(catalog_version(reread), 3);
    catalog_unref(reread);
    catalog_unref(changed);
    catalog_unref(empty);
    cat_object_unref(obj);
}

/* What the version after one table's change has for itself, in a catalog of n tables. */
static size_t cost_of_change(uint32_t n)
{
    struct catalog *c = catalog_create(1);
    for (uint32_t i = 0; i <= n; i++) {
        char name[32], index[32];
        snprintf(name, sizeof name, "table_%u", i % n);
        snprintf(index, sizeof index, "table_%u_pkey", i % n);
        struct cat_object *obj = make_table(FIRST + i % n * 3000, name, OID_PUBLIC);
        add_index(obj, index);
        struct catalog *next = catalog_apply(c, &(struct catalog_change){obj->oid, obj}, 1, i + 2);
        cat_object_unref(obj);
        if (i == n) {
            size_t own = catalog_count_own(next);
            catalog_unref(c);
            catalog_unref(next);
            return own;
        }
        catalog_unref(c);
        c = next;
    }
    return 0;
}

static void test_a_change_costs_the_same_in_any_catalog(void **state)
{
    size_t few = cost_of_change(10), many = cost_of_change(10000);
    assert_in_range(few, 7, 60);
    assert_in_range(many, 7, 130); /* seven ways to find it, each as deep as the map */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_changes_against_arrays),
        cmocka_unit_test(test_time_of_last_change),
        cmocka_unit_test(test_a_change_costs_the_same_in_any_catalog),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

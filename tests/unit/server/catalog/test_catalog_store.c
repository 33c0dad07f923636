/* test_catalog_store.c: tests that refreshing the catalog decodes only the changed objects, however
 * large the catalog is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/cluster_version.h"
#include "server/catalog/catalog_store.h"
#include "tests/unit/storage/kv_cluster.h"

enum { OBJECTS = 500, OID_FIRST = 20000 };

struct fixture {
    struct task *task;
    struct kv *kv;
    struct catalog *known;
};

static void write_object(struct fixture *f, const struct cat_object *old,
                         const struct cat_object *new)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED};
    struct kv_txn *txn = kv_txn_begin(f->kv, &options);
    rt_ok(catalog_store_write(f->task, txn, old, new, &err), &err);
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
}

/* Refreshes f->known from the store. Returns the number of objects that were decoded or found to be
 * deleted. */
static uint32_t learn(struct fixture *f)
{
    struct kv_txn_options options = {.isolation = KV_REPEATABLE_READ, .read_only = true};
    struct kv_txn *txn = kv_txn_begin(f->kv, &options);
    struct catalog_news news;
    rt_ok(catalog_store_read(f->task, f->kv, txn, f->known, &news, &err), &err);
    kv_abort(f->task, txn);
    struct catalog *next = catalog_news_apply(f->task, f->known, &news);
    uint32_t n = news.n;
    catalog_news_done(&news);
    catalog_unref(f->known);
    f->known = next;
    return n;
}

static void check_news(struct task *task, void *arg)
{
    static struct cluster c;
    start_cluster(task, &c, 1, 0);
    struct fixture f = {.task = task, .kv = c.nodes[0].kv, .known = catalog_create(0)};
    rt_ok(catalog_store_bootstrap(task, f.kv, ROW_STAMP_LEVEL, &err), &err);
    rt_check(learn(&f) > 0);
    rt_check(learn(&f) == 0);
    for (uint32_t i = 0; i < OBJECTS; i++) {
        char name[16];
        snprintf(name, sizeof name, "s%u", i);
        struct cat_object *obj = cat_object_create(CLASS_NAMESPACE, OID_FIRST + i, 16384, name);
        write_object(&f, NULL, obj);
        cat_object_unref(obj);
    }
    rt_check(learn(&f) == OBJECTS);
    rt_check(learn(&f) == 0);
    const struct cat_object *same = catalog_find(f.known, OID_FIRST + 7);
    const struct cat_object *old = cat_object_ref(catalog_find(f.known, OID_FIRST + 8));
    struct cat_object *changed = cat_object_copy(old);
    changed->comment = "another one";
    write_object(&f, old, changed);
    write_object(&f, catalog_find(f.known, OID_FIRST + 9), NULL);
    rt_check(learn(&f) == 2);
    rt_check(learn(&f) == 0);
    rt_check(catalog_find(f.known, OID_FIRST + 7) == same);
    rt_check(strcmp(catalog_find(f.known, OID_FIRST + 8)->comment, "another one") == 0);
    rt_check(!catalog_find(f.known, OID_FIRST + 9));
    cat_object_unref(old);
    cat_object_unref(changed);
    catalog_unref(f.known);
    stop_cluster(task, &c);
}

static void test_news(void **state)
{
    rt_test_run(check_news, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_news)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Compares the copy-on-write trie with plain arrays, and checks how many nodes a change copies. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/prng.h"
#include "base/trie.h"

enum { KEYS = 400, VERSIONS = 8, STEPS = 20000 };

/* A value with a reference count. */
struct value {
    int held;
};

struct version {
    struct trie trie;
    struct value *model[KEYS]; /* The expected value for each key, in key order. */
};

static char keys[KEYS][24];

static void drop_value(const void *value)
{
    ((struct value *)value)->held--;
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Generates keys of various lengths with common prefixes. The terminating NUL is part of each key.
 */
static void make_keys(struct prng *prng)
{
    for (int i = 0; i < KEYS; i++) {
        char *end = keys[i];
        for (uint64_t n = prng_below(prng, 12); n; n--)
            *end++ = (char)('a' + prng_below(prng, 2));
        snprintf(end, 8, "%d", i);
    }
    qsort(keys, KEYS, sizeof keys[0], compare_keys);
}

static uint32_t len_of(size_t k)
{
    return (uint32_t)strlen(keys[k]) + 1;
}

static void assert_same(const struct version *v)
{
    struct trie_entry e;
    size_t next = 0;
    for (bool more = trie_seek(&v->trie, "", 0, &e); more; more = trie_next(&v->trie, &e)) {
        while (!v->model[next])
            next++;
        assert_int_equal(e.len, len_of(next));
        assert_memory_equal(e.key, keys[next], e.len);
        assert_ptr_equal(e.value, v->model[next++]);
    }
    while (next < KEYS)
        assert_null(v->model[next++]);
}

static void assert_seek(const struct version *v, size_t k)
{
    struct trie_entry e;
    size_t at = k;
    while (at < KEYS && !v->model[at])
        at++;
    bool found = trie_seek(&v->trie, keys[k], len_of(k), &e);
    assert_int_equal(found, at < KEYS);
    if (found)
        assert_ptr_equal(e.value, v->model[at]);
    found = trie_seek(&v->trie, keys[k], len_of(k) - 1, &e); /* Seek without the terminating NUL. */
    assert_int_equal(found, at < KEYS);
    assert_int_equal(trie_find(&v->trie, keys[k], len_of(k), &e), v->model[k] != NULL);
}

static void test_versions_against_arrays(void **state)
{
    static struct version versions[VERSIONS];
    static struct value values[64];
    struct prng prng;
    prng_init(&prng, 11);
    make_keys(&prng);
    for (int i = 0; i < VERSIONS; i++)
        trie_init(&versions[i].trie, drop_value);
    for (int step = 0; step < STEPS; step++) {
        struct version *v = &versions[prng_below(&prng, VERSIONS)];
        size_t k = prng_below(&prng, KEYS);
        uint64_t what = prng_below(&prng, 100);
        if (what < 2) {
            struct version *from = &versions[prng_below(&prng, VERSIONS)];
            struct version copy = {.trie = trie_share(&from->trie)};
            memcpy(copy.model, from->model, sizeof copy.model);
            trie_done(&v->trie);
            *v = copy;
        } else if (what < 60) {
            struct value *value = &values[prng_below(&prng, 64)];
            value->held++;
            trie_put(&v->trie, keys[k], len_of(k), value);
            v->model[k] = value;
        } else {
            trie_remove(&v->trie, keys[k], len_of(k));
            v->model[k] = NULL;
        }
        assert_seek(v, prng_below(&prng, KEYS));
        if (step % 500 == 0)
            for (int i = 0; i < VERSIONS; i++)
                assert_same(&versions[i]);
    }
    for (int i = 0; i < VERSIONS; i++) {
        assert_same(&versions[i]);
        trie_done(&versions[i].trie);
    }
    for (int i = 0; i < 64; i++)
        assert_int_equal(values[i].held, 0);
}

/* Returns the largest number of nodes that one removal and one insertion copy in a shared trie with
 * `entries` keys. */
static size_t cost_of_change(uint32_t entries)
{
    static struct value value;
    struct trie base, next;
    trie_init(&base, drop_value);
    for (uint32_t i = 0; i < entries; i++) {
        uint32_t key = __builtin_bswap32(i * 3);
        value.held++;
        trie_put(&base, &key, 4, &value);
    }
    size_t most = 0;
    for (uint32_t i = 0; i < entries; i += entries / 10) {
        uint32_t key = __builtin_bswap32(i * 3), other = __builtin_bswap32(i * 3 + 1);
        next = trie_share(&base);
        assert_int_equal(trie_count_own(&next), 0);
        trie_remove(&next, &key, 4);
        value.held++;
        trie_put(&next, &other, 4, &value);
        most = trie_count_own(&next) > most ? trie_count_own(&next) : most;
        trie_done(&next);
    }
    assert_int_equal(trie_count_own(&base), 2 * entries - 1);
    trie_done(&base);
    assert_int_equal(value.held, 0);
    return most;
}

static void test_a_change_copies_its_way_alone(void **state)
{
    assert_in_range(cost_of_change(10), 1, 8);
    assert_in_range(cost_of_change(100000), 1, 24);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_versions_against_arrays),
        cmocka_unit_test(test_a_change_copies_its_way_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

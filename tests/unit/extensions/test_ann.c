/* Tests the algorithms of extensions/vector/ann on seeded random vectors. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/prng.h"
#include "extensions/vector/ann/ann_cluster.h"
#include "extensions/vector/ann/ann_code.h"
#include "extensions/vector/ann/distance.h"

enum { WIDTH_MAX = 1056 };

static const uint32_t dimensions[] = {1, 3, 31, 32, 33, 100, 384, 784, 1025};
enum { DIMENSION_COUNT = sizeof dimensions / sizeof *dimensions };

static void fill(struct prng *random, float scale, size_t n, float *vector)
{
    for (size_t i = 0; i < n; i++)
        vector[i] = scale * (float)(prng_double(random) - 0.3);
}

/* A query, a centroid and a point with its code. */
struct trial {
    float vectors[3][WIDTH_MAX], query[WIDTH_MAX], centroid[WIDTH_MAX], point[WIDTH_MAX];
    uint8_t code[WIDTH_MAX];
    struct ann_estimate estimate;
};

static void run_trial(const struct ann_space *space, struct prng *random, float scale,
                      struct trial *t)
{
    float *points[] = {t->query, t->point, t->centroid};
    memset(t, 0, sizeof *t);
    for (int i = 0; i < 3; i++) {
        fill(random, scale, space->dimensions, t->vectors[i]);
        ann_space_point(space, t->vectors[i], points[i]);
        assert_true(ann_space_contains(space, points[i]));
    }
    uint8_t scratch[WIDTH_MAX];
    struct ann_probe probe;
    ann_code_encode(space, t->point, t->centroid, t->code);
    ann_probe_init(&probe, space, t->query, t->centroid, scratch);
    t->estimate = ann_probe_estimate(&probe, t->code);
}

static void test_distances(void **state)
{
    struct prng random;
    prng_init(&random, 1);
    for (size_t n = 0; n < 100; n++) {
        float a[100], b[100], product = 0, squares = 0, gaps = 0;
        uint8_t unaligned[sizeof a + 1];
        for (size_t i = 0; i < n; i++) {
            a[i] = (float)prng_range(&random, -99, 99);
            b[i] = (float)prng_range(&random, -99, 99);
            product += a[i] * b[i];
            squares += (a[i] - b[i]) * (a[i] - b[i]);
            gaps += fabsf(a[i] - b[i]);
        }
        memcpy(unaligned + 1, a, n * sizeof *a);
        assert_true(distance_dot(unaligned + 1, b, n) == product);
        assert_true(distance_l2_squared(unaligned + 1, b, n) == squares);
        assert_true(distance_l1(b, unaligned + 1, n) == gaps);
    }
}

static void test_rotation_keeps_distances(void **state)
{
    struct prng random;
    prng_init(&random, 2);
    for (int i = 0; i < DIMENSION_COUNT; i++) {
        struct ann_space space = ann_space_make(ANN_L2, dimensions[i], 7);
        struct trial t;
        run_trial(&space, &random, 1, &t);
        float expected = distance_l2_squared(t.vectors[0], t.vectors[1], dimensions[i]);
        assert_true(fabsf(ann_space_score(&space, t.query, t.point) - expected) < expected * 1e-4f);
        ann_space_unrotate(&space, t.query);
        assert_true(distance_l2_squared(t.query, t.vectors[0], space.width) < 1e-9f);
    }
}

static void test_estimates_are_within_their_error(void **state)
{
    struct prng random;
    prng_init(&random, 3);
    for (enum ann_metric metric = ANN_L2; metric <= ANN_HAMMING; metric++) {
        int outliers = 0;
        for (int i = 0; i < 1000; i++) {
            struct ann_space space =
                ann_space_make(metric, dimensions[1 + i % (DIMENSION_COUNT - 1)], i);
            struct trial t;
            run_trial(&space, &random, 1, &t);
            float score = ann_space_score(&space, t.query, t.point), decoded[WIDTH_MAX];
            outliers += fabsf(t.estimate.score - score) > 2 * t.estimate.error;
            assert_true(ann_code_decode(&space, t.code, t.centroid, decoded));
            assert_true(distance_l2_squared(decoded, t.point, space.width) <=
                        0.1f * distance_l2_squared(t.centroid, t.point, space.width));
        }
        assert_in_range(outliers, metric == ANN_HAMMING ? 0 : 1, metric == ANN_HAMMING ? 0 : 60);
    }
}

/* The query is on the line from the decoded point to the true one, where the estimate is worst. */
static void test_bounds_hold_for_the_worst_query(void **state)
{
    struct prng random;
    prng_init(&random, 5);
    for (int i = 0; i < 3000; i++) {
        struct ann_space space =
            ann_space_make(i % 2 ? ANN_L2 : ANN_INNER_PRODUCT, dimensions[i % DIMENSION_COUNT], i);
        struct trial t;
        struct ann_probe probe;
        uint8_t scratch[WIDTH_MAX];
        run_trial(&space, &random, powf(10, (float)prng_range(&random, -20, 13)), &t);
        assert_true(ann_code_decode(&space, t.code, t.centroid, t.query));
        for (uint32_t k = 0; k < space.width; k++)
            t.query[k] = t.centroid[k] + 10 * (t.point[k] - t.query[k]);
        ann_probe_init(&probe, &space, t.query, t.centroid, scratch);
        float lengths = sqrtf(distance_dot(t.query, t.query, space.width)) +
                        sqrtf(distance_dot(t.centroid, t.centroid, space.width));
        assert_true(ann_probe_bound(&probe, &space, t.code, lengths) <=
                    ann_space_score(&space, t.query, t.point));
    }
}

static uint64_t hash_trials(const char *optimizations)
{
    static const float scales[] = {0, 1e-44f, 1e-17f, 1, 1e15f, 3e38f};
    struct err err;
    assert_int_equal(optimization_configure(optimizations, &err), 0);
    struct prng random;
    prng_init(&random, 4);
    uint64_t hash = 0;
    for (enum ann_metric metric = ANN_L2; metric <= ANN_HAMMING; metric++) {
        for (size_t i = 0; i < DIMENSION_COUNT * (sizeof scales / sizeof *scales); i++) {
            struct ann_space space = ann_space_make(metric, dimensions[i % DIMENSION_COUNT], i);
            struct trial t;
            run_trial(&space, &random, scales[i / DIMENSION_COUNT], &t);
            assert_true(isfinite(t.estimate.score) && isfinite(t.estimate.error));
            hash = hash_bytes(&t, sizeof t, hash);
        }
    }
    return hash;
}

/* Stored indexes depend on these bits, so the checksum must never change. */
static void test_all_kernels_give_the_stored_bits(void **state)
{
    const uint64_t checksum = 0xe2ff849a931bfc93;
    assert_int_equal(hash_trials("off"), checksum);
    assert_int_equal(hash_trials(""), checksum);
}

/* ---- the spaces whose scores do not follow from the coordinates ---- */

enum { SPARSE_STEP = 4096, STRIDE_MAX = 3072, CODE_BYTES_MAX = 8192 };

/* Spreads a sparse vector, so that its positions share slots in the table of a query. */
static bool make_point(const struct ann_space *space, const float *vector, size_t n, float *point)
{
    struct {
        uint32_t position;
        float value;
    } elements[WIDTH_MAX];
    uint8_t bits[WIDTH_MAX / 8] = {0};
    uint32_t count = 0;
    for (uint32_t i = 0; i < n; i++) {
        bits[i / 8] |= (uint8_t)((vector[i] != 0) << (7 - i % 8));
        elements[count].position = space->dimensions > n && i % 2 ? i * SPARSE_STEP : i;
        elements[count].value = vector[i];
        count += vector[i] != 0 && (space->dimensions == n || i % 2);
    }
    if (space->is_sparse)
        return ann_space_sparse_point(space, (const uint8_t *)elements, count, point);
    return ann_space_point(space, ann_space_has_bits(space) ? (const void *)bits : vector, point);
}

/* Computes a score as the SQL operators do. */
static float score_vectors(enum ann_metric metric, const float *a, const float *b, size_t n)
{
    double common = 0, all = 0, product = distance_dot(a, b, n);
    for (size_t i = 0; i < n; i++) {
        common += a[i] != 0 && b[i] != 0;
        all += a[i] != 0 || b[i] != 0;
    }
    double lengths = sqrt((double)distance_dot(a, a, n) * distance_dot(b, b, n));
    return metric == ANN_L1              ? distance_l1(a, b, n)
           : metric == ANN_L2            ? distance_l2_squared(a, b, n)
           : metric == ANN_INNER_PRODUCT ? (float)-product
           : metric == ANN_COSINE        ? (float)(2 - 2 * fmax(fmin(product / lengths, 1), -1))
                                         : (float)(common ? 1 - common / all : 1);
}

/* Checks the estimate and the bound for random vectors, and adds the stored bytes to the hash. */
static uint64_t check_code(const struct ann_space *space, size_t n, float scale,
                           struct prng *random, uint64_t hash)
{
    float vectors[3][WIDTH_MAX] = {{0}}, points[3][STRIDE_MAX], decoded[STRIDE_MAX];
    const float *query = points[0], *point = points[1], *centroid = points[2];
    uint8_t code[CODE_BYTES_MAX];
    for (int v = 0; v < 3; v++) {
        fill(random, scale, n, vectors[v]);
        for (size_t i = 0; i < n; i++)
            if ((space->dimensions > n && i % 2 == 0) || prng_chance(random, 0.3))
                vectors[v][i] = 0;
        if (!make_point(space, vectors[v], n, points[v]))
            return hash;
        assert_true(ann_space_contains(space, points[v]));
    }
    size_t size = ann_code_bytes(space, point);
    ann_code_encode(space, point, centroid, code);
    assert_true(ann_code_has_size(space, code, size) && !ann_code_has_size(space, code, size - 1));
    assert_true(ann_code_decode(space, code, centroid, decoded));

    struct ann_probe probe;
    void *scratch = mem_alloc(ann_probe_scratch_bytes(space));
    ann_probe_init(&probe, space, query, centroid, scratch);
    struct ann_estimate e = ann_probe_estimate(&probe, code);
    float score = score_vectors(space->metric, vectors[0], vectors[1], n);
    float lengths = sqrtf(distance_dot(query, query, space->width)) +
                    sqrtf(distance_dot(centroid, centroid, space->width));
    float bound = ann_probe_bound(&probe, space, code, lengths);
    free(scratch);
    assert_true(isfinite(e.score) && isfinite(e.error));
    assert_false(bound > score);
    if (scale == 1) {
        assert_true(fabsf(e.score - score) <= 2 * e.error + 1e-4f * (1 + fabsf(score)));
        assert_true(bound >= score - 0.02f * (1 + fabsf(score)));
        assert_true(distance_l2_squared(decoded, point, space->width) <=
                    1e-3f * distance_l2_squared(centroid, point, space->width));
    }
    return hash_bytes(code, size, hash_bytes(point, space->width * sizeof *point, hash));
}

static uint64_t check_codes(const char *optimizations)
{
    static const float scales[] = {0, 1e-44f, 1e-22f, 1e-17f, 1, 1, 1, 1e15f, 1e19f, 3e38f};
    static const enum ann_metric sparse[] = {ANN_L2, ANN_COSINE, ANN_INNER_PRODUCT, ANN_L1};
    struct err err;
    assert_int_equal(optimization_configure(optimizations, &err), 0);
    struct prng random;
    prng_init(&random, 6);
    uint64_t hash = 0;
    for (size_t i = 0; i < DIMENSION_COUNT * (sizeof scales / sizeof *scales); i++) {
        uint32_t n = dimensions[i % DIMENSION_COUNT];
        struct ann_space spaces[10] = {ann_space_make(ANN_L1, n, i),
                                       ann_space_make(ANN_JACCARD, n, i)};
        for (size_t k = 0; k < 8; k++)
            spaces[2 + k] = ann_space_make_sparse(sparse[k / 2], k % 2 ? n * SPARSE_STEP : n, i);
        for (size_t k = 0; k < sizeof spaces / sizeof *spaces; k++)
            hash = check_code(&spaces[k], n, scales[i / DIMENSION_COUNT], &random, hash);
    }
    return hash;
}

/* As above, the checksum must never change. */
static void test_taxicab_jaccard_and_sparse_codes(void **state)
{
    const uint64_t checksum = 0x19521fb8ff07e942;
    assert_int_equal(check_codes("off"), checksum);
    assert_int_equal(check_codes(""), checksum);
}

/* ---- clusters ---- */

static bool stop_at_once(uint32_t units)
{
    return true;
}

/* Clusters 6,000 points, of which `distinct` differ, and returns the number of clusters. */
static uint32_t check_clusters(uint32_t distinct, uint32_t wanted, sort_tick_fn *tick)
{
    enum { COUNT = 6000, WIDTH = 32 };
    struct ann_space space = ann_space_make(ANN_L2, 8, 5);
    float *points = mem_zalloc(COUNT, WIDTH * sizeof(float));
    float *centroids = mem_zalloc(wanted, WIDTH * sizeof(float));
    uint32_t assignments[COUNT], sizes[COUNT] = {0}, misses = 0;
    for (uint32_t i = 0; i < COUNT; i++) {
        struct prng random;
        prng_init(&random, i % distinct);
        fill(&random, 1, space.dimensions, points + i * WIDTH);
        ann_space_point(&space, points + i * WIDTH, points + i * WIDTH);
    }
    uint32_t count = ann_cluster(&space, points, COUNT, wanted, tick, centroids, assignments);
    for (uint32_t i = 0; i < COUNT; i++) {
        assert_in_range(assignments[i], 0, count - 1);
        assert_int_equal(assignments[i], assignments[i % distinct]);
        sizes[assignments[i]]++;
    }
    for (uint32_t i = 0; i < count; i++)
        assert_in_range(sizes[i], 1, 2 * COUNT / count + 8);

    struct ann_router *router = ann_router_create(&space, centroids, count, true, tick);
    for (const float *point = points; point < points + 500 * WIDTH; point += WIDTH) {
        uint8_t scratch[WIDTH];
        const float *found = centroids + ann_router_find(router, point, scratch) * WIDTH;
        float distance = distance_l2_squared(point, found, WIDTH);
        for (uint32_t i = 0; i < count; i++)
            misses += distance_l2_squared(point, centroids + i * WIDTH, WIDTH) < distance;
    }
    assert_in_range(misses, 0, 5);
    ann_router_destroy(router);
    free(points);
    free(centroids);
    return count;
}

static void test_clusters(void **state)
{
    assert_int_equal(check_clusters(6000, 1, NULL), 1);
    assert_int_equal(check_clusters(6000, 2, NULL), 2);
    assert_int_equal(check_clusters(6000, 40, NULL), 40);
    assert_in_range(check_clusters(6000, 1500, NULL), 1450, 1500);
    assert_int_equal(check_clusters(1, 40, NULL), 1);
    assert_int_equal(check_clusters(3, 40, NULL), 3);
    assert_int_equal(check_clusters(6000, 40, stop_at_once), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_distances),
        cmocka_unit_test(test_rotation_keeps_distances),
        cmocka_unit_test(test_estimates_are_within_their_error),
        cmocka_unit_test(test_bounds_hold_for_the_worst_query),
        cmocka_unit_test(test_all_kernels_give_the_stored_bits),
        cmocka_unit_test(test_taxicab_jaccard_and_sparse_codes),
        cmocka_unit_test(test_clusters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

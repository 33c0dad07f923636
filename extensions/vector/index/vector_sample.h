/* vector_sample.h: a uniform sample of points in bounded memory, and its clusters. */
#ifndef CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_SAMPLE_H
#define CAIRN_EXTENSIONS_VECTOR_INDEX_VECTOR_SAMPLE_H

#include "base/prng.h"
#include "extensions/vector/index/vector_layout.h"

struct vector_sample {
    struct ann_space space;
    struct mem_account *account;
    struct prng random;
    float *points; /* They are in random order. */
    uint32_t count, capacity, count_max;
    uint64_t seen_count;
};

struct vector_clusters {
    uint32_t count;
    float *centroids;
    uint64_t *sizes; /* Estimates for the whole population. */
};

/* The sample takes at most half of the account's free memory. */
void vector_sample_init(struct vector_sample *sample, const struct ann_space *space,
                        struct mem_account *account);
void vector_sample_done(struct vector_sample *sample);
/* Offers a point to the sample `arg`. */
extern vector_point_fn vector_sample_add;
/* Returns how many points of a population are worth clustering. */
uint32_t vector_sample_useful_count(const struct vector_sample *sample, uint64_t population);
/* Finds clusters that divide the population into partitions of the usual size, or into larger ones
 * if the sample is too small for that. The sample must not be empty. */
int vector_sample_cluster(const struct vector_sample *sample, uint64_t population,
                          struct arena *arena, struct vector_clusters *out,
                          struct err *err) MUST_CHECK;

#endif

/* plan_variant.c: classifies parameter values, and bounds the variants of a statement. */
#include "server/query/plan/plan_variant.h"

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/runtime/compute.h"
#include "server/query/plan/plan_shape.h"

enum { VARIANTS_MAX = 64 };

struct plan_variants {
    struct param_probes probes;
    uint64_t number;
    bool has_optional_filters;
    uint32_t count;
    uint64_t admitted[VARIANTS_MAX]; /* The hashes of the classes that may be cached. */
};

void plan_variant_attach(const struct session *s, struct cached_plan *generic,
                         const struct param_probes *probes, uint64_t number)
{
    bool has_optional_filters = false;
    for (uint32_t i = 0; i < probes->count; i++)
        has_optional_filters |= probes->items[i].kind == PROBE_TRUTH;
    /* A variant would read a constant such as 'now' at another time. */
    if (!probes->count || generic->momentary ||
        !OPTIMIZATION_CHOOSES(plan_variants, has_optional_filters ||
                                                 !plan_shape_ignores_estimates(&s->view, generic)))
        return;
    generic->variants = arena_new(&generic->arena, struct plan_variants);
    generic->variants->number = number;
    generic->variants->has_optional_filters = has_optional_filters;
    param_probes_copy(&generic->variants->probes, probes, &generic->arena);
}

bool plan_variant_classify(struct session *s, struct param_probes *probes,
                           const struct datum *values, uint32_t value_count)
{
    struct mem_account account = statement_account(s);
    struct arena scratch;
    arena_init(&scratch, &account);
    struct session_host host;
    session_host_init(&host, s, &s->view, session_clock(s));
    bool computes = compute_open(s->task);
    bool is_known = param_probes_classify(probes, values, value_count, &host.host, &scratch);
    compute_close(s->task, computes);
    arena_done(&scratch);
    return is_known;
}

static bool admit(struct plan_variants *variants, uint64_t hash)
{
    for (uint32_t i = 0; i < variants->count; i++)
        if (variants->admitted[i] == hash)
            return true;
    if (variants->count == VARIANTS_MAX || variants->count >= OPTIMIZATION(cached_plan_variants))
        return false;
    variants->admitted[variants->count++] = hash;
    return true;
}

enum plan_variant_choice plan_variant_choose(struct session *s, struct plan_variants *variants,
                                             const struct datum *values, uint32_t value_count,
                                             struct param_probes *probes, struct buf *key)
{
    *probes = variants->probes;
    if (!plan_variant_classify(s, probes, values, value_count))
        return VARIANT_GENERIC;
    if (!admit(variants, hash_bytes(probes->classes, probes->count, 0)))
        return variants->has_optional_filters ? VARIANT_ONCE : VARIANT_GENERIC;
    buf_put_le32(key, UINT32_MAX); /* Other keys start with the length of the search path. */
    buf_put_le64(key, variants->number);
    buf_put(key, probes->classes, probes->count);
    return VARIANT_CACHED;
}

/* plan_variant.h: chooses among the plans of a statement by its parameter values.
 *
 * The generic plan holds the probes of its statement (planner/opt/node/param_probe.h). A variant is
 * an ordinary entry of the core's plan cache. Its key consists of a number that identifies the
 * generic plan, and of the classes. A variant is therefore found only through a valid generic plan,
 * which stands for the text, the role, the settings and the catalog.
 */
#ifndef CAIRN_SERVER_QUERY_PLAN_PLAN_VARIANT_H
#define CAIRN_SERVER_QUERY_PLAN_PLAN_VARIANT_H

#include "planner/opt/node/param_probe.h"
#include "server/query/plan/planning.h"

enum plan_variant_choice {
    VARIANT_GENERIC, /* The generic plan runs. */
    VARIANT_CACHED,  /* The variant belongs in the cache. */
    VARIANT_ONCE,    /* The statement has too many variants, so this one is for one execution. */
};

/* Sets generic->variants unless the probes cannot lead to a better plan. `number` must be unique on
 * the core. */
void plan_variant_attach(const struct session *s, struct cached_plan *generic,
                         const struct param_probes *probes, uint64_t number);
/* Works like param_probes_classify, with the session's settings and memory. */
bool plan_variant_classify(struct session *s, struct param_probes *probes,
                           const struct datum *values, uint32_t value_count);
/* Sets *probes to the classified probes, which borrow from the generic plan. For VARIANT_CACHED,
 * `key` receives the variant's cache key. */
enum plan_variant_choice plan_variant_choose(struct session *s, struct plan_variants *variants,
                                             const struct datum *values, uint32_t value_count,
                                             struct param_probes *probes, struct buf *key);

#endif

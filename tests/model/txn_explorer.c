/* txn_explorer.c: the commit protocol's explorer. See README.md, and explorer.h for what it does.
 */
#include <string.h>

#include "tests/model/explorer.h"
#include "tests/model/txn_model.h"

static const struct rule_words rules[] = {
#define RULE(symbol, name, where, text) {name, where, text},
#include "tests/model/txn_rules.def"
#undef RULE
};

static const struct planted planted[] = {
    {"rewrite", {"lock-epoch"}, LOST_OWN_WRITE},
    {"split-calm", {"split-locks"}, NEEDLESS_ABORT},
    {"split-reader", {"split-cache"}, SNAPSHOT_CHANGED},
    {"foreign-key", {"lock-participant"}, FOREIGN_KEY},
    {"split-calm", {"gen-at-eval"}, HALF_COMMIT},
    {"split-calm", {"gen-at-apply"}, HALF_COMMIT},
    {"split-anchor", {"stage-order"}, ACKED_ABORTED},
    {"foreign-key", {"lock-check"}, FOREIGN_KEY},
    {"reader", {"ts-read-cache"}, SNAPSHOT_CHANGED},
    {"same-time", {"ts-newest"}, LOST_UPDATE},
    {"commit-repeat", {"prepare-once"}, TIMES_DIFFER},
    {"reader", {"publish"}, SNAPSHOT_CHANGED},
    {"commit-small", {"resolve-marker"}, ACKED_ABORTED},
    {"after-resolve", {"resolved-visible"}, LOST_UPDATE},
    {"restage-reader", {"restage-keeps-ts"}, SNAPSHOT_CHANGED},
    {"restage", {"resolve-any-epoch"}, STUCK},
    {"skew", {"validate-first"}, NOT_SERIALIZABLE},
    {"skew", {"validate-raises"}, NOT_SERIALIZABLE},
    {"skew-limit", {"validate-limit"}, NOT_SERIALIZABLE},
    {"skew", {"validate-published"}, NOT_SERIALIZABLE},
    {"skew-split", {"validate-prepared"}, NOT_SERIALIZABLE},
    {"skew-split", {"validate-covers"}, NOT_SERIALIZABLE},
    {"skew", {"exact-ts"}, NOT_SERIALIZABLE},
    {"lock-only", {"meet-lock"}, STUCK},
    {"split-moved", {"span-list"}, ACKED_ABORTED},
    {"commit-repeat", {"forbid-logged"}, ACKED_ABORTED},
    {"commit-small", {"forbid-yields"}, ACKED_ABORTED},
    {"commit-small", {"forbid-refuses"}, ACKED_ABORTED},
    {"split-anchor", {"epoch-count"}, TIMES_DIFFER},
    {"commit-small", {"recovery-record"}, VERDICTS_DIFFER},
    {"restage-reader", {"cas-epoch"}, TIMES_DIFFER},
    {"one-entry", {"tombstone-checks"}, VERDICTS_DIFFER},
    {"commit-small", {"abort-certain"}, REPORTED_COMMITTED},
    {"one-entry", {"outcome-slot"}, VERDICTS_DIFFER},
    {"one-entry", {"ask-entry"}, APPLIED_TWICE},
    {"split-anchor", {"split-records"}, ACKED_ABORTED},
    {"split-moved", {"split-markers"}, ACKED_ABORTED},
    {"commit-small", {"abort-kept-locks"}, VERDICTS_DIFFER},
    {"split-gc", {"gc-span"}, STUCK},
    {"spill-one", {"spill-locks"}, LOST_UPDATE},
    {"spill-calm", {"spill-kept"}, NEEDLESS_ABORT},
    {"spill", {"spill-dropped"}, STUCK},
    {"spill-calm", {"home-locks"}, LOST_UPDATE},
    {"spill-one", {"home-read"}, SNAPSHOT_CHANGED},
    {"early", {"early-first"}, HALF_COMMIT},
    {"early", {"early-clock"}, TIMES_DIFFER},
    {"early", {"early-unasked"}, STUCK},
    {"early", {"early-listed"}, ACKED_ABORTED},
    /* each of these alone is masked by the other: README.md, "Masked rules" */
    {"commit-gc", {"abort-kept", "abort-kept-locks"}, VERDICTS_DIFFER},
    {"one-entry", {"own-outcome", "refusal-unknown"}, APPLIED_TWICE},
    {"spill-calm", {"spill-named", "spill-kept"}, HALF_COMMIT},
    {"clock", {"hlc-applied", "ts-newest"}, LOST_UPDATE},
};

static struct world get_world(int i)
{
    const struct scenario *s = &scenarios[i];
    return (struct world){s->name, s->about, s->live, s->live, s->states};
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    model_init(&model, &scenarios[i]);
    memcpy(model.on, on, sizeof model.on);
    model_refresh(&model);
    return &model;
}

const struct protocol protocol = {
    .program = "txn_explorer",
    .rules = rules,
    .n_worlds = &scenario_count,
    .n_rules = RULES,
    .violations = violation_names,
    .stuck = STUCK,
    .planted = planted,
    .n_planted = COUNT(planted),
    .world = get_world,
    .make_model = make_model,
    .machine = MACHINE(struct state, model_start, model_moves, model_is_at_rest),
};

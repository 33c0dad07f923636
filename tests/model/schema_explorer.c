/* schema_explorer.c: the entry point and injected bugs of the model checker for schema changes. See
 * README.md and explorer.h. */
#include "tests/model/explorer.h"
#include "tests/model/schema_model.h"

/* The largest state count for which liveness is checked, which requires storing all transitions. */
enum { LIVE_MAX = 2200000 };

static const struct rule_words rules[] = {
#define RULE(symbol, name, where, text) {name, where, text},
#include "tests/model/schema_rules.def"
#undef RULE
};

const char *const schema_violations[VIOLATIONS] = {
    [FINE] = "no violation",
    [LOST_ROW] = "an acknowledged row is gone",
    [INDEX_LACKS] = "a row is missing from an index, or was never checked",
    [LOST_CHANGE] = "a committed change is missing from the catalog",
    [LOCKS_OVERLAP] = "two that held conflicting locks both committed",
    [WRONG_SNAPSHOT] = "a snapshot sees what is younger",
    [STALE_READ] = "a statement that waited for a lock misses its holder's rows",
    [OLD_CATALOG] = "a statement is planned by a catalog older than an acknowledged change",
    [NEEDLESS_ABORT] = "refused without a cause",
    [STUCK] = "no step leads to where every transaction has ended and nothing is locked",
};

static const struct planted planted[] = {
    {"given-up", {"mark-expires"}, STUCK},
    {"restart", {"old-life"}, LOCKS_OVERLAP},
    {"restart-rows", {"gate"}, LOST_ROW},
    {"clocks", {"writers-first"}, LOST_ROW},
    {"leaders", {"gate-logged"}, NEEDLESS_ABORT},
    {"calm", {"confirm"}, LOCKS_OVERLAP},
    {"two-locks", {"mark-number"}, LOCKS_OVERLAP},
    {"given-up", {"mark-number"}, LOCKS_OVERLAP, .slow = true},
    {"calm", {"version"}, LOST_ROW},
    {"lock-table", {"new-snapshot"}, STALE_READ},
    {"cascade", {"begin-again"}, NEEDLESS_ABORT},
    {"cut", {"own-lease"}, OLD_CATALOG},
    {"restart", {"lease-stamp"}, LOCKS_OVERLAP},
    {"old-snapshot-ddl", {"read-latest"}, INDEX_LACKS},
    {"two-indexes", {"object-lock"}, LOST_CHANGE},
    {"drop-child", {"object-lock"}, LOST_CHANGE},
    {"lock-table", {"gate-at-commit"}, LOCKS_OVERLAP},
    {"given-up", {"gate-number"}, LOCKS_OVERLAP},
    {"concurrently", {"drain"}, INDEX_LACKS},
    {"snapshot-index", {"young-storage"}, WRONG_SNAPSHOT},
    {"snapshot-table", {"young-storage"}, WRONG_SNAPSHOT},
    {"index-and-alter", {"reload"}, OLD_CATALOG},
    {"two-indexes", {"newer-only"}, OLD_CATALOG},
    {"given-up", {"orphans"}, STUCK},
    {"upgrade", {"deadlock"}, STUCK},
    {"share", {"deadlock"}, STUCK},
    {"behind", {"pass"}, NEEDLESS_ABORT},
    /* These cases model an alternative design, in which strong locks are only messages between
     * nodes and last until they are released explicitly. */
    {"calm", {"gate", "mark-expires", "old-life", "lease-stamp"}, FINE},
    {"restart-rows", {"gate", "mark-expires", "old-life", "lease-stamp"}, LOST_ROW},
    {"cut-rows", {"gate", "mark-expires", "old-life", "lease-stamp"}, INDEX_LACKS},
    {"lock-table", {"gate", "mark-expires", "old-life", "lease-stamp"}, LOCKS_OVERLAP},
    {"given-up", {"gate", "mark-expires", "old-life", "lease-stamp"}, STUCK},
};

static struct world get_world(int i)
{
    const struct scenario *s = &scenarios[i];
    return (struct world){s->name, s->about, s->states <= LIVE_MAX, !s->slow, s->states};
}

void schema_search(const struct scenario *scenario, uint64_t states_max, bool live,
                   struct search_result *result)
{
    struct model model;
    schema_init(&model, scenario);
    search_run(&protocol.machine, &model, states_max, live, result);
}

static const void *make_model(int i, const bool *on)
{
    static struct model model;
    schema_init(&model, &scenarios[i]);
    for (int rule = 0; rule < RULES; rule++)
        model.on[rule] &= on[rule];
    return &model;
}

const struct protocol protocol = {
    .program = "schema_explorer",
    .rules = rules,
    .n_worlds = &scenario_count,
    .n_rules = RULES,
    .violations = schema_violations,
    .stuck = STUCK,
    .planted = planted,
    .n_planted = COUNT(planted),
    .world = get_world,
    .make_model = make_model,
    .sweep = schema_sweep,
    .machine = MACHINE(struct state, schema_start, schema_moves, schema_is_at_rest),
};

/* estimate_param.c: estimates ranges and prefixes by the classes of their parameters. */
#include "base/config/optimization.h"
#include "planner/opt/node/access_term.h"
#include "planner/opt/node/estimate.h"
#include "planner/opt/node/param_probe.h"

/* A range can change the plan only of a join, or of a scan with a secondary index on its column. */
static bool may_change_plan(const struct planner *p, const struct rel *rel, int32_t attnum)
{
    const struct cat_relation *r = rel->object->relation;
    for (uint32_t i = 0; i < r->n_indexes; i++)
        for (uint32_t k = 0; k < r->indexes[i].n_keys; k++)
            if (!r->indexes[i].primary && r->indexes[i].keys[k].attnum == attnum)
                return true;
    return p->b->n_rels > 1;
}

/* The width of a range on a hashed key column decides whether fragments read the shards. */
static bool is_hashed_key(const struct planner *p, const struct rel *rel, int32_t attnum)
{
    const struct cat_relation *r = rel->object->relation;
    bool is_spread = p->opt->remote && r->schema && r->schema->n_shards > 1;
    if (!is_spread || !OPTIMIZATION(short_range_rows))
        return false;

    for (uint32_t i = 0; i < r->n_indexes; i++)
        for (uint32_t k = 0; k < r->indexes[i].n_keys && k < r->schema->n_hash_parts; k++)
            if (r->indexes[i].primary && r->indexes[i].keys[k].attnum == attnum)
                return true;
    return false;
}

/* Fills in the statistics of `probe`, and returns whether the column is worth one. The partitions
 * of a table would share a class although their ranges differ. */
static bool describe_column(struct planner *p, const struct rel *rel, int32_t attnum, uint32_t type,
                            struct param_probe *probe)
{
    const struct known *known = rel_known(p, rel);
    bool matters = probe->kind == PROBE_KEY_RANGE || may_change_plan(p, rel, attnum);
    if (!p->opt->probes || known->rows < (double)OPTIMIZATION(range_variant_rows) ||
        rel->object->relation->partition_bound.n || !matters)
        return false;
    probe->table_oid = rel->object->oid;
    probe->table_rows = known->rows;
    probe->column = stat_column_of(known->stats, attnum);
    return probe->column && probe->column->type == type &&
           (probe->column->n_bounds || probe->column->n_common);
}

static struct expr *convert_bound(struct planner *p, const struct comparison *c)
{
    struct expr subject = {.type = c->column->type, .typmod = -1};
    struct expr *value = fit_exactly(p, (struct expr *)c->value, &subject, false);
    if (!value)
        value = fit_loosely(p, (struct expr *)c->value, &subject, false);
    return value && type_compares_alike(value->type, subject.type) ? value : NULL;
}

double param_range_share(struct planner *p, const struct comparison *c,
                         const struct comparison *other)
{
    bool is_upper = c->op < STRATEGY_EQ;
    struct param_probe probe = {is_upper && !other ? PROBE_BELOW : PROBE_ABOVE};
    int32_t attnum = c->column->attnum;
    if (other && !may_change_plan(p, c->rel, attnum) && is_hashed_key(p, c->rel, attnum))
        probe.kind = PROBE_KEY_RANGE;

    if (!describe_column(p, c->rel, attnum, c->column->type, &probe))
        return 0;
    probe.expr = convert_bound(p, is_upper && other ? other : c);
    probe.high = other ? convert_bound(p, is_upper ? c : other) : NULL;
    return probe.expr && (probe.high || !other) ? param_probe_range(p->opt->probes, probe) : 0;
}

double param_prefix_share(struct planner *p, const struct expr *term)
{
    enum plan_bound_form form = find_pattern_form(term);
    struct column_facts f;
    if (form == PLAN_BOUND_VALUE || form == PLAN_BOUND_REGEX ||
        !column_facts_of(p, term->args[0], &f) ||
        (f.stats.type != TYPE_TEXT && f.stats.type != TYPE_VARCHAR))
        return 0;
    struct param_probe probe = {form == PLAN_BOUND_PREFIX ? PROBE_PREFIX : PROBE_LIKE,
                                term->args[1]};
    return describe_column(p, f.rel, f.stats.attnum, f.stats.type, &probe)
               ? param_probe_range(p->opt->probes, probe)
               : 0;
}

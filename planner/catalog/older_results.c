/* older_results.c: stores the version of the results in the descriptor of a table or an index. */
#include "planner/catalog/older_results.h"

#include "base/cluster_version.h"
#include "planner/catalog/index_kind.h"

/* Stored values below the first version of the results. */
enum { STORED_AFFECTED = 1, STORED_OUTDATED = 2, STORED_UNCOMPARED = 3 };

static const uint32_t stored_values[] = {
    [RESULTS_CURRENT] = RESULTS_LEVEL,    [RESULTS_UNEXAMINED] = 0,
    [RESULTS_AFFECTED] = STORED_AFFECTED, [RESULTS_UNCOMPARED] = STORED_UNCOMPARED,
    [RESULTS_OUTDATED] = STORED_OUTDATED,
};

bool older_results_apply_to_index(const struct cat_index *index)
{
    return index->storage && index->n_keys && (index->predicate || index_has_expressions(index));
}

bool older_results_apply_to_rows(const struct cat_relation *table)
{
    bool has_expression = table->partition_bound.n > 0;
    for (uint32_t i = 0; i < table->n_constraints; i++)
        has_expression |= table->constraints[i].check_expr != NULL;
    for (uint32_t i = 0; i < table->n_columns; i++)
        has_expression |= table->columns[i].generated_expr || table->columns[i].domain_oid;
    return has_expression && table->storage;
}

uint32_t older_results_encode(enum older_results results)
{
    return stored_values[results];
}

uint32_t older_results_encode_index(const struct cat_index *index)
{
    if (!older_results_apply_to_index(index))
        return 0;

    /* The decoder would make a hidden index valid. */
    uint32_t stored = older_results_encode(index->keys->results);
    return !index->valid && older_results_hide_index(stored) ? 0 : stored;
}

enum older_results older_results_decode(uint32_t stored)
{
    for (enum older_results results = RESULTS_AFFECTED; results <= RESULTS_OUTDATED; results++)
        if (stored == stored_values[results])
            return results;
    return stored >= RESULTS_LEVEL ? RESULTS_CURRENT : RESULTS_UNEXAMINED;
}

bool older_results_hide_index(uint32_t stored)
{
    return older_results_decode(stored) >= RESULTS_AFFECTED;
}

int older_results_refuse_uncompared(const struct cat_index *index, struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "index \"%s\" cannot enforce its constraint until it is verified", index->name);
    err_detail(err, "The upgrade has not yet compared its keys with the rows of the table.");
    return err_hint(err, "Try again later. The comparison waits for schema changes of the table.");
}

int older_results_check_writable(const struct cat_relation *table, struct err *err)
{
    for (const struct cat_index *x = table->indexes; x < table->indexes + table->n_indexes; x++) {
        if (!x->valid || !x->n_keys || x->keys->results < RESULTS_UNCOMPARED)
            continue;
        if (x->keys->results == RESULTS_UNCOMPARED)
            return older_results_refuse_uncompared(x, err);

        err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "index \"%s\" cannot enforce its constraint until it is rebuilt", x->name);
        err_detail(err, "This release computes other keys for some of its rows.");
        return err_hint(err, "Upgrade all nodes, and run REINDEX. If that reports duplicates, "
                             "delete them first.");
    }
    return 0;
}

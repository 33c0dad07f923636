/* write_invalid.c: finds the rows that cannot have an entry in an invalid index. */
#include "executor/write/write_invalid.h"

#include <string.h>

#include "executor/write/index_ops.h"
#include "executor/write/postings.h"

/* Returns true if the error is caused by the row's values. Errors of the listed SQLSTATE classes
 * depend on the session or the system instead, so a row may have an index entry even though
 * computing the entry now fails with one of them. */
static bool is_caused_by_row(const struct err *err)
{
    static const char classes[][3] = {"08", "25", "40", "42", "53", "55", "57", "58", "72", "XX"};
    for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
        if (strncmp(err_sqlstate(err->code), classes[i], 2) == 0)
            return false;
    return err->code != ERR_STATEMENT_TOO_COMPLEX;
}

int index_try_inverted(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                       struct err *err)
{
    struct postings entries;
    postings_init(&entries, t->x->env.account);
    int rc = target_postings(t, index, rows, pick, &entries, err);
    postings_clear(&entries);
    return rc;
}

int index_try_ordered(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                      struct err *err)
{
    struct arena arena;
    arena_init(&arena, t->x->env.account);
    struct bytes_view *keys = arena_array(&arena, struct bytes_view, rows->n_rows + 1);
    int rc = target_keys(t, index, rows, pick, keys, &arena, err);
    arena_done(&arena);
    return rc;
}

int target_pick_indexable(struct target *t, uint32_t index, struct batch *old, const bool **pick,
                          struct arena *arena, struct err *err)
{
    index_try_fn *compute_entries = t->indexes[index].ops->try_rows;
    if (!t->indexes[index].plan->partial || !compute_entries)
        return 0;
    int rc = compute_entries(t, index, old, *pick, err);
    if (!rc || !is_caused_by_row(err))
        return rc;
    bool *indexable = arena_array(arena, bool, old->n_rows + 1);
    bool *one = arena_array(arena, bool, old->n_rows + 1);
    for (uint32_t i = 0; i < old->n_rows; i++) {
        if (*pick && !(*pick)[i])
            continue;
        one[i] = true;
        rc = compute_entries(t, index, old, one, err);
        one[i] = false;
        if (rc && !is_caused_by_row(err))
            return rc;
        indexable[i] = !rc;
    }
    err_clear(err);
    *pick = indexable;
    return 0;
}

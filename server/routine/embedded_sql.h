/* embedded_sql.h: the SQL expressions and statements that are embedded in a routine. The routine's
 * execution state (struct frame) caches each of them as a struct site, which holds its prepared
 * form and its bindings to the routine's variables. */
#ifndef CAIRN_SERVER_ROUTINE_EMBEDDED_SQL_H
#define CAIRN_SERVER_ROUTINE_EMBEDDED_SQL_H

#include "server/routine/routine_int.h"

struct site_param {
    struct slot *slot; /* The variable's slot, or NULL if this parameter number is unused. */
    int32_t field;     /* The index of the record field, or -1 for the whole variable. */
    uint32_t var;
    uint32_t type; /* The variable's type when the embedded SQL was prepared. */
    /* The variable's field names and types when the embedded SQL was prepared. */
    const struct shape *shape;
    /* The address of the variable's fields when the embedded SQL was prepared. */
    const struct slot *fields;
};

/* The cached strategy by which an assignment stores its expression's value in its target (store.c).
 */
struct store {
    /* The cached assignment strategy is valid while this equals frame.epoch, which changes with the
     * catalog and the variables' types. */
    uint64_t epoch;
    uint8_t way, way_now;
    /* True if the expression compiled for this assignment (store.formula) reads all its inputs
     * directly from the variables, even if the whole right-hand side (site.formula) does not. */
    bool reads_in_place;
    struct slot *slot, *row; /* The target variable or field. For a field, `row` is its record. */
    uint32_t type; /* The target variable's type when this assignment strategy was chosen. */
    int32_t typmod;
    const struct pl_step *subscripts;
    /* The code that computes the target variable's new value as a machine word, or NULL if there is
     * currently none. */
    const struct word_code *word;
    /* The compiled expression for the value that is assigned or appended to the target. It may be
     * the same as site.formula, the whole right-hand side. */
    struct formula *formula;
};

struct site {
    /* While this equals frame.epoch, which changes with the catalog and the variables' types, the
     * compiled expression `formula` can run without a call to site_get. 0 means that site_get is
     * always required. */
    uint64_t epoch;
    /* The compiled expression, if the SQL is simple enough to evaluate without a plan. NULL if it
     * must run as a statement. */
    struct formula *formula;
    struct store store;
    /* The prepared statement, or NULL until the SQL is prepared. The fields below are allocated in
     * its arena. */
    struct prepared *prepared;
    uint64_t key;
    struct site_param *params;
    struct datum *values;
    /* The remaining fields describe the compiled expression in `formula`. */
    struct expr *expr;
    struct expr_input *inputs;
    struct routine_column column; /* The result column. */
};

static inline bool site_is_ready(const struct frame *f, const struct site *site)
{
    return site->epoch == f->epoch && frame_is_in_sync(f);
}

/* Returns the cached, prepared form (struct site) of the routine's embedded SQL `sql`, with the
 * current values of its variables loaded. The SQL is prepared again if its variables or names have
 * changed their meaning. */
int site_get(struct frame *f, const struct pl_sql *sql, struct site **out,
             struct err *err) MUST_CHECK;
void site_drop(struct site *site);
/* Evaluates a routine's prepared expression `site`, as `evaluate` in run_query.c does. The site
 * must pass site_is_ready or have just been returned by site_get. */
int evaluate_site(struct frame *f, struct site *site, struct value *out,
                  struct err *err) MUST_CHECK;

/* ---- store.c: assignments ---- */

int store_slowly(struct frame *f, const struct pl_target *target, const struct pl_sql *sql,
                 struct err *err) MUST_CHECK;
void store_drop(struct site *site);

/* The fast path for an assignment whose value fits in a machine word. Returns false without doing
 * anything if it does not apply, in which case the caller must use store_slowly. */
static inline bool store_word(struct frame *f, const struct pl_sql *sql)
{
    const struct store *store = &f->sites[sql->number].store;
    int64_t word;
    if (!store->word || store->epoch != f->epoch || !frame_is_in_sync(f) ||
        !word_run(store->word, &word))
        return false;
    word_put(word, store->formula->kind, &store->slot->value.datum);
    if (store->row)
        store->row->value.datum.null = false;
    return true;
}

/* The fast path of evaluate_as for an integer or boolean expression. Returns false if it does not
 * apply. */
static inline bool evaluate_word(struct frame *f, const struct pl_sql *sql, uint32_t type,
                                 int64_t *out)
{
    const struct site *site = &f->sites[sql->number];
    return site_is_ready(f, site) && site->formula->word && site->formula->type == type &&
           word_run(site->formula->word, out);
}

#endif

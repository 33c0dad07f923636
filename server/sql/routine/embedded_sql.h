/* embedded_sql.h: a piece of a routine's SQL with the variables it names, as a frame keeps it. */
#ifndef CAIRN_SERVER_SQL_ROUTINE_EMBEDDED_SQL_H
#define CAIRN_SERVER_SQL_ROUTINE_EMBEDDED_SQL_H

#include "server/sql/routine/routine_int.h"

struct site_param {
    struct slot *slot; /* NULL: a number that nothing uses */
    int32_t field;     /* -1: all of it */
    uint32_t var;
    uint32_t type;             /* the variable's when the site was made, */
    const struct shape *shape; /* its shape, */
    const struct slot *fields; /* and where its fields lay */
};

/* How an assignment gets its expression's value into its target (store.c). */
struct store {
    uint64_t epoch; /* as a site's */
    uint8_t way, way_now;
    bool reads_in_place;     /* its own formula, whatever that of the site does */
    struct slot *slot, *row; /* the variable, or a field and its record */
    uint32_t type;           /* the slot's when the way was chosen */
    int32_t typmod;
    const struct pl_step *subscripts;
    const struct word_code *word; /* that gives the slot's new value; NULL: there is none now */
    struct formula *formula;      /* of what is put or added; perhaps the site's */
};

struct site {
    /* While this is the frame's epoch the formula may run without site_get; 0: never. */
    uint64_t epoch;
    struct formula *formula; /* NULL: it is a statement */
    struct store store;
    struct prepared *prepared; /* NULL: not made; all the rest lies in its arena */
    uint64_t key;
    struct site_param *params;
    struct datum *values;
    /* Of the formula. */
    struct expr *expr;
    struct expr_input *inputs;
    const char *name; /* of its column */
};

static inline bool site_is_ready(const struct frame *f, const struct site *site)
{
    return site->epoch == f->epoch && frame_is_in_sync(f);
}

/* The site, good for what its variables and names mean now, with their values. */
int site_get(struct frame *f, const struct pl_sql *sql, struct site **out,
             struct err *err) MUST_CHECK;
/* Makes the frame's transition tables the next parameters, for which there is room. */
void site_add_tables(const struct frame *f, struct prepared *pr,
                     struct planner_variables *variables);
void site_drop(struct site *site);
/* evaluate (run_query.c), of a site that is ready, or that site_get has just given. */
int evaluate_site(struct frame *f, struct site *site, struct value *out,
                  struct err *err) MUST_CHECK;

/* ---- store.c: assignments ---- */

int store_slowly(struct frame *f, const struct pl_target *target, const struct pl_sql *sql,
                 struct err *err) MUST_CHECK;
void store_drop(struct site *site);

/* False: nothing was done, it is for store_slowly. */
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

/* Likewise for evaluate_as, of an integer or a truth value. */
static inline bool evaluate_word(struct frame *f, const struct pl_sql *sql, uint32_t type,
                                 int64_t *out)
{
    const struct site *site = &f->sites[sql->number];
    return site_is_ready(f, site) && site->formula->word && site->formula->type == type &&
           word_run(site->formula->word, out);
}

#endif

/* rand_grammar.h: generators of rand that produce their statements from a grammar.
 *
 * A text is copied as it is, except for these forms:
 *
 *     {name}      a random alternative of the rule of that name
 *     {name#a}    the alternative that the seed has chosen for the letter, from a to h. Rules with
 *                 equally many alternatives agree, so a type and its values can be listed apart.
 *     {3-9}       a random number
 *     $1, $2      one of t1, t2 and t3, which stays the same within a statement
 *     $k          t1 or t2
 *
 * Every grammar creates the tables t1 to t4, whose rows are compared after each change.
 */
#ifndef CAIRN_TESTS_SQL_RAND_GRAMMAR_H
#define CAIRN_TESTS_SQL_RAND_GRAMMAR_H

#include "tests/sql/rand.h"

#define ANY(...) ((const char *const[]){__VA_ARGS__, NULL})

struct rand_rule {
    const char *name;
    const char *const *alternatives;
};

struct rand_grammar {
    const char *option;            /* The command-line option that selects the grammar. */
    const struct rand_rule *rules; /* Ends with an entry without a name. */
    const char *const *schema;     /* The first statements of a seed. Ends with NULL. */
    /* Returns the text of the next statement, or NULL for the rule "query". */
    const char *(*choose)(struct rand_gen *g);
};

extern const struct rand_grammar rand_features, rand_sessions, rand_templates, rand_collations,
    rand_subqueries, rand_correlated, rand_aggregates;

/* Returns the grammar that a command-line option selects, or NULL. */
const struct rand_grammar *rand_grammar_find(const char *option);
/* Returns statement `index` of a new schema, or NULL after the last one. The caller frees it. */
char *rand_grammar_schema(const struct rand_grammar *grammar, struct rand_gen *g, int index);
/* Returns a random statement, which the caller frees. */
char *rand_grammar_statement(const struct rand_grammar *grammar, struct rand_gen *g);

#endif

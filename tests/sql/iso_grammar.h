/* iso_grammar.h: expands the templates of the generators of conflicting transactions.
 *
 * In a text, $X stands for a random text of the rule X. @X does too, but gives the same text
 * throughout a case. $9 is a number from 1 to 9.
 */
#ifndef CAIRN_TESTS_SQL_ISO_GRAMMAR_H
#define CAIRN_TESTS_SQL_ISO_GRAMMAR_H

#include <stddef.h>
#include <stdint.h>

struct iso_rule {
    char name;
    const char *text;
};

struct iso_grammar {
    const struct iso_rule *rules;
    size_t rule_count;
    uint64_t state;
    uint64_t case_state;        /* The state from which @X draws. */
    const char *source, *table; /* The texts of $T and $B. */
};

/* Returns a random number below `count`. */
unsigned iso_grammar_draw(struct iso_grammar *g, size_t count);
/* Returns one of the texts of a rule. */
const char *iso_grammar_choose(struct iso_grammar *g, char name);
/* Returns `text` with its rules expanded. The caller frees the result. */
char *iso_grammar_expand(struct iso_grammar *g, const char *text);

#endif

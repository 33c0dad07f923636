/* chain.h: user-defined text search configurations and dictionaries.
 *
 * A configuration maps each token type to a chain of dictionaries. The first dictionary that
 * recognizes a word produces its lexeme. A filtering dictionary instead changes the word and passes
 * it to the next dictionary. Kernels have no catalog access, so they fetch the chains from the
 * expression host once per call site. Such a call must therefore run on the gateway node.
 */
#ifndef CAIRN_TYPES_SEARCH_CHAIN_H
#define CAIRN_TYPES_SEARCH_CHAIN_H

#include "types/func/kern_row.h"
#include "types/search/tokenizer.h"

enum { CHAIN_STEPS_MAX = 8 };

/* One dictionary in a chain. cairn_search_steps(oid) returns a sequence of these structs. */
struct chain_step {
    uint32_t dictionary; /* The OID of the dictionary. */
    /* An enum token_kind, or TOKEN_NONE if the step describes a standalone dictionary. */
    uint8_t kind;
    uint8_t stemmer; /* The enum language_id of the stemmer. LANGUAGE_simple means no stemming. */
    /* The enum language_id of the stop word list. LANGUAGE_simple means no stop words. */
    uint8_t stop_words;
    uint8_t manner; /* An enum chain_step_mode value. */
};
enum chain_step_mode {
    CHAIN_ACCEPTS,  /* The dictionary recognizes every word. */
    CHAIN_SCREENS,  /* The dictionary recognizes only its stop words. */
    CHAIN_UNACCENTS /* The dictionary is a filter that removes accents. */
};

struct chain {
    uint32_t n;
    struct chain_step steps[CHAIN_STEPS_MAX];
};

/* Loads the dictionary chains of configuration or dictionary `oid` into `chains`, which has
 * TOKEN_COUNT entries. Fails with undefined_object (42704) if the object does not exist. */
int chain_load(struct kern_row *r, uint32_t oid, struct chain *chains, struct err *err) MUST_CHECK;
/* Removes the accents from *word. If the word changes, the new text is allocated in r->arena. */
int chain_unaccent(struct kern_row *r, struct bytes_view *word, struct err *err) MUST_CHECK;

#endif

/* chain.h: configurations and dictionaries that users have made.
 *
 * A configuration gives each kind of token a chain of dictionaries. The first that knows the word
 * makes its lexeme; one that filters changes the word for those behind it. Kernels have no catalog:
 * they ask the host for the steps once a call site, so such a call stays at the gateway.
 */
#ifndef CAIRN_TYPES_SEARCH_CHAIN_H
#define CAIRN_TYPES_SEARCH_CHAIN_H

#include "types/func/kern_row.h"
#include "types/search/tokenizer.h"

enum { CHAIN_STEPS_MAX = 8 };

/* What cairn_search_steps(oid) answers is these, one after the other. */
struct chain_step {
    uint32_t dictionary; /* OID */
    uint8_t kind;        /* enum token_kind; TOKEN_NONE: the step is all of a dictionary */
    uint8_t stemmer;     /* enum language_id; simple: none */
    uint8_t stop_words;  /* likewise */
    uint8_t manner;      /* enum chain_manner */
};
enum chain_manner {
    CHAIN_ACCEPTS,  /* knows every word */
    CHAIN_SCREENS,  /* knows its stop words alone */
    CHAIN_UNACCENTS /* filters */
};

struct chain {
    uint32_t n;
    struct chain_step steps[CHAIN_STEPS_MAX];
};

/* chains: [TOKEN_COUNT]. 42704: there is no such object. */
int chain_load(struct kern_row *r, uint32_t oid, struct chain *chains, struct err *err) MUST_CHECK;
/* *word loses its accents; what it then points at lies in r->arena. */
int chain_unaccent(struct kern_row *r, struct bytes_view *word, struct err *err) MUST_CHECK;

#endif

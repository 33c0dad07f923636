/* column_dictionary.h: turns an ENCODED vector into a DICT vector when it is first needed.
 *
 * Decoding a dictionary of strings touches all of them, which is wasted if a filter leaves few
 * rows. Storage therefore hands out an ENCODED vector whose `dict` points to a struct
 * encoded_dictionary. It can be flattened like any other ENCODED vector.
 */
#ifndef CAIRN_BASE_COLUMN_DICTIONARY_H
#define CAIRN_BASE_COLUMN_DICTIONARY_H

#include "base/column.h"

struct encoded_dictionary {
    struct vec entries; /* Describes the FLAT dictionary, but has no data. */
    /* Decodes all entries, and the codes of all rows of `v`. */
    void (*decode)(const struct vec *v, void *entries, uint16_t *codes);
};

/* Makes `v` a DICT vector if it has an encoded dictionary with at most `rows_needed` entries. */
static inline void vec_decode_dictionary(struct vec *v, uint32_t rows_needed, struct arena *arena)
{
    if (v->form != VEC_ENCODED || !v->dict || v->dict->n > rows_needed)
        return;
    const struct encoded_dictionary *encoded = (const struct encoded_dictionary *)v->dict;
    struct vec *entries = arena_memdup(arena, &encoded->entries, sizeof *entries);
    uint16_t *codes = arena_alloc(arena, v->n * sizeof *codes);
    entries->data = arena_alloc(arena, (size_t)entries->n * phys_width[entries->kind]);
    encoded->decode(v, entries->data, codes);
    v->form = VEC_DICT;
    v->dict = entries;
    v->codes = codes;
    v->codec = NULL;
    v->enc = NULL;
}

#endif

/* Loads user-defined dictionary chains and applies the unaccent filter. */
#include "types/search/chain.h"

#include <string.h>

#include "types/func/func_oid.h"

enum { FUNC_UNACCENT = 8182 };

int chain_load(struct kern_row *r, uint32_t oid, struct chain *chains, struct err *err)
{
    struct datum steps, arg = datum_i64(oid);
    if (kern_row_call(r, FN_CAIRN_SEARCH_STEPS, &arg, &steps, err))
        return err->code;
    if (steps.null)
        return err_set(err, ERR_UNDEFINED_OBJECT, "text search configuration %u does not exist",
                       oid);
    memset(chains, 0, TOKEN_COUNT * sizeof *chains);
    for (size_t at = 0; at < steps.u.bytes.len; at += sizeof(struct chain_step)) {
        struct chain_step step;
        memcpy(&step, view_data(&steps.u.bytes) + at, sizeof step);
        if (bug_if(step.kind >= TOKEN_COUNT || chains[step.kind].n == CHAIN_STEPS_MAX, err))
            return err->code;
        chains[step.kind].steps[chains[step.kind].n++] = step;
    }
    return 0;
}

int chain_unaccent(struct kern_row *r, struct bytes_view *word, struct err *err)
{
    uint32_t at = 0;
    while (at < word->len && view_data(word)[at] < 0x80)
        at++;
    if (at == word->len)
        return 0;
    struct datum plain, arg = datum_bytes(view_data(word), word->len);
    int rc = kern_row_call(r, FUNC_UNACCENT, &arg, &plain, err);
    if (!rc)
        *word = plain.u.bytes;
    return rc;
}

/* collator_order.h: compares texts under an ICU collation without building their sort keys.
 *
 * ICU stops at the first difference. Only a difference of base letters is taken from it. Texts that
 * differ in accents or case are compared by their keys, so the result is the order of an index.
 */
#ifndef CAIRN_TYPES_TYPE_COLLATOR_ORDER_H
#define CAIRN_TYPES_TYPE_COLLATOR_ORDER_H

#include "types/type/collator.h"

/* A zeroed struct is closed. */
struct collator_order {
    struct collator exact, primary;
    char rules[COLLATOR_RULES_MAX];
    uint32_t rules_length;
    bool needs_keys;
};

/* Opens the collators unless they are open for these rules. Fails as collator_open does. */
MUST_CHECK int collator_order_open(struct collator_order *order, const struct bytes_view *rules,
                                   struct err *err);
void collator_order_close(struct collator_order *order);
/* Sets *out to -1, 0 or 1 for two values of type text. Fails as collator_put_key does. */
MUST_CHECK int collator_order_compare(const struct collator_order *order,
                                      const struct bytes_view *a, const struct bytes_view *b,
                                      int32_t *out, struct err *err);
/* Compares two texts for an estimate. The result may differ from the order of their keys. */
int collator_order_guess(const struct collator *c, const struct bytes_view *a,
                         const struct bytes_view *b);

#endif

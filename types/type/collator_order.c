/* collator_order.c: direct comparison of texts with ICU. */
#include "types/type/collator_order.h"

#include <string.h>

#include "base/encoding/key.h"
#include "base/runtime/compute.h"
#include "types/type/icu_library.h"

/* ICU's comparison can contradict its keys if a locale moves digits or symbols among the scripts,
 * or if it orders digits as numbers. */
static bool needs_keys(const struct collator *c)
{
    enum { CODES_MAX = 16 };
    UErrorCode status = U_ZERO_ERROR;
    int32_t codes[CODES_MAX],
        count = c->library->ucol_getReorderCodes(c->icu, codes, CODES_MAX, &status);
    bool reorders =
        c->library->ucol_getAttribute(c->icu, UCOL_NUMERIC_COLLATION, &status) == UCOL_ON ||
        U_FAILURE(status);
    for (int32_t i = 0; !reorders && i < count; i++)
        reorders = codes[i] >= UCOL_REORDER_CODE_FIRST;
    return reorders;
}

int collator_order_open(struct collator_order *order, const struct bytes_view *rules,
                        struct err *err)
{
    if (order->primary.icu && order->rules_length == rules->len &&
        memcmp(order->rules, view_data(rules), rules->len) == 0)
        return 0;
    collator_order_close(order);
    if (rules->len >= COLLATOR_RULES_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid locale name");
    memcpy(order->rules, view_data(rules), rules->len);
    order->rules[rules->len] = 0;
    order->rules_length = rules->len;
    if (collator_open(&order->exact, order->rules, err))
        return err->code;
    order->needs_keys = needs_keys(&order->exact);
    struct UCollator *shared = order->exact.primary;
    order->primary =
        (struct collator){.library = order->exact.library,
                          .icu = shared ? shared : collator_copy_primary(&order->exact),
                          .is_shared = shared != NULL};
    return bug_if(!order->primary.icu, err) ? (int)err->code : 0;
}

void collator_order_close(struct collator_order *order)
{
    collator_close(&order->exact);
    collator_close(&order->primary);
}

static int compare_keys(const struct collator *c, const struct bytes_view *a,
                        const struct bytes_view *b, int32_t *out, struct err *err)
{
    struct buf keys = compute_buf();
    int rc = collator_put_key(c, TYPE_TEXT, a, &keys, err);
    size_t split = keys.len;
    if (!rc)
        rc = collator_put_key(c, TYPE_TEXT, b, &keys, err);
    if (!rc) {
        int order = key_compare(keys.data, split, keys.data + split, keys.len - split);
        *out = (order > 0) - (order < 0);
    }
    buf_done(&keys);
    return rc;
}

int collator_order_guess(const struct collator *c, const struct bytes_view *a,
                         const struct bytes_view *b)
{
    UErrorCode status = U_ZERO_ERROR;
    return c->library->ucol_strcollUTF8(c->icu, (const char *)view_data(a), (int32_t)a->len,
                                        (const char *)view_data(b), (int32_t)b->len, &status);
}

int collator_order_compare(const struct collator_order *order, const struct bytes_view *a,
                           const struct bytes_view *b, int32_t *out, struct err *err)
{
    if (!order->needs_keys && a->len <= COLLATOR_TEXT_MAX && b->len <= COLLATOR_TEXT_MAX) {
        UErrorCode status = U_ZERO_ERROR;
        *out = order->primary.library->ucol_strcollUTF8(
            order->primary.icu, (const char *)view_data(a), (int32_t)a->len,
            (const char *)view_data(b), (int32_t)b->len, &status);
        if (U_SUCCESS(status) && (*out || view_equal(a, b)))
            return compute_check(1 + (a->len + b->len) / 64, err);
    }
    return compare_keys(&order->exact, a, b, out, err);
}

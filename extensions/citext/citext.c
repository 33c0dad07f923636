/* Input, comparison and key encoding for citext. */
#include "extensions/citext/citext.h"

#include "base/runtime/compute.h"
#include "types/type/scalar/text.h"

static int citext_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    *out = form_bytes(in->text, in->len, in->arena);
    return 0;
}

/* Compares two values by their lowercased code points. This agrees with the key encoding, because
 * UTF-8 preserves code point order. */
static int citext_compare(const struct bytes_view *a, const struct bytes_view *b)
{
    const uint8_t *p = view_data(a), *p_end = p + a->len, *q = view_data(b), *q_end = q + b->len;
    for (size_t i = 0; p < p_end && q < q_end && !compute_byte(i); i++) {
        uint32_t p_len, q_len;
        uint32_t x = text_decode(p, p_end, &p_len), y = text_decode(q, q_end, &q_len);
        if (x != y && text_lower_char(x) != text_lower_char(y))
            return text_lower_char(x) < text_lower_char(y) ? -1 : 1;
        p += p_len;
        q += q_len;
    }
    return (p < p_end) - (q < q_end);
}

static void citext_key_append(const struct bytes_view *v, struct buf *out)
{
    text_lower(view_data(v), v->len, out);
}

const struct type_module citext_form = {.in = citext_in,
                                        .out = form_out_text,
                                        .compare = citext_compare,
                                        .key_append = citext_key_append,
                                        .is_folded_text = true};

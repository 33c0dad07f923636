/* Text and binary input and output for pg_snapshot and txid_snapshot. */
#include "types/type/module/snapshot.h"

#include <stdckdint.h>

#include "base/runtime/compute.h"

/* Appends the next transaction id of a snapshot. Returns false if it is out of order or out of
 * range. A repeated running id is stored once. */
static bool add_word(struct buf *words, uint64_t id)
{
    size_t n = words->len / 8;
    uint64_t last = n ? load_le64(words->data + words->len - 8) : 0;
    if (n < SNAPSHOT_RUNNING) {
        buf_put_le64(words, id);
        return (uint32_t)id != 0 && id >= last;
    }
    if (id < load_le64(words->data) || id >= load_le64(words->data + 8) ||
        (n > SNAPSHOT_RUNNING && id < last))
        return false;
    if (n == SNAPSHOT_RUNNING || id != last)
        buf_put_le64(words, id);
    return true;
}

/* Parses an unsigned 64-bit number and returns the position after it, or NULL if there is no valid
 * number. */
static const char *read_id(const char *p, const char *end, uint64_t *id)
{
    enum { DIGITS_MAX = 40 };
    const char *first = p = form_skip_spaces(p, end);
    for (*id = 0; p < end && form_is_digit(*p); p++)
        if (p - first > DIGITS_MAX || ckd_mul(id, *id, 10) ||
            ckd_add(id, *id, (uint64_t)(*p - '0')))
            return NULL;
    return p > first ? p : NULL;
}

static int snapshot_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    const char *p = in->text, *end = p + in->len;
    struct buf words = compute_buf();
    int rc = 0;
    for (uint32_t i = 0; !rc && (i < SNAPSHOT_RUNNING || p < end); i++) {
        uint64_t id;
        p = read_id(p, end, &id);
        bool is_bound = i < SNAPSHOT_RUNNING;
        if (!p || !add_word(&words, id) || (p < end ? *p++ != (is_bound ? ':' : ',') : is_bound))
            rc = form_bad_syntax(in, "pg_snapshot", err);
        else
            rc = type_check_room(in->arena, words.len, err);
    }
    return form_finish(rc, &words, in->arena, out, err);
}

static int snapshot_out(const struct type_env *env, uint32_t type, const struct datum *value,
                        struct buf *out, struct err *err)
{
    const struct bytes_view *v = &value->u.bytes;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < snapshot_words(v); i++) {
        buf_printf(out, "%s%llu%s", i > SNAPSHOT_RUNNING ? "," : "",
                   (unsigned long long)snapshot_word(v, i), i < SNAPSHOT_RUNNING ? ":" : "");
        rc = compute_check(1, err) ? err->code : type_check_size(out->len, err);
    }
    return rc;
}

static int snapshot_recv(const struct type_module_input *in, struct buf_reader *r,
                         struct datum *out, struct err *err)
{
    uint64_t n = (uint64_t)buf_take_be32(r) + SNAPSHOT_RUNNING;
    struct buf words = compute_buf();
    int rc = 0;
    for (uint64_t i = 0; !rc && i < n; i++)
        rc = add_word(&words, buf_take_be64(r)) && !r->bad
                 ? type_check_room(in->arena, words.len, err)
                 : err_set(err, ERR_INVALID_BINARY_REPRESENTATION,
                           "invalid external pg_snapshot data");
    return form_finish(rc, &words, in->arena, out, err);
}

static int snapshot_send(const struct type_env *env, uint32_t type, const struct datum *value,
                         struct buf *out, struct err *err)
{
    const struct bytes_view *v = &value->u.bytes;
    int rc = 0;
    buf_put_be32(out, snapshot_words(v) - SNAPSHOT_RUNNING);
    for (uint32_t i = 0; !rc && i < snapshot_words(v); i++) {
        buf_put_be64(out, snapshot_word(v, i));
        rc = compute_check(1, err);
    }
    return rc;
}

const struct type_module snapshot_form = {
    .in = snapshot_in, .out = snapshot_out, .recv = snapshot_recv, .send = snapshot_send};

/* Parsing and validation of ltree and lquery values. */
#include "extensions/ltree/ltree.h"

#include "base/runtime/compute.h"
#include "types/type/scalar/input_rules.h"
#include "types/type/scalar/text.h"

enum { LABEL_CHARS_MAX = 1000, LABEL_CHARS_MAX_15 = 255 };

void ltree_swap_hyphens(uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < len && !compute_byte(i); i++)
        if (bytes[i] == '-' || bytes[i] == '/')
            bytes[i] = bytes[i] == '-' ? '/' : '-';
}

static bool take(const char **p, const char *end, const char *signs)
{
    bool found = *p < end && **p && strchr(signs, **p);
    *p += found;
    return found;
}

/* Consumes a label and returns its length in characters. It stops at LABEL_CHARS_MAX + 1 if the
 * label is too long. */
static uint32_t take_label(const char **p, const char *end)
{
    uint32_t n = 0;
    for (uint32_t len; *p < end && n <= LABEL_CHARS_MAX; *p += len, n++) {
        uint32_t c = text_decode((const uint8_t *)*p, (const uint8_t *)end, &len);
        if (c != '_' && c != '/' && !text_is_alnum_char(c))
            break;
    }
    return n;
}

static uint32_t take_count(const char **p, const char *end, uint32_t none)
{
    const char *start = *p;
    uint32_t n = 0;
    *p = form_skip_signs(*p, end, "0");
    for (; *p < end && form_is_digit(**p) && n <= LTREE_LEVELS_MAX; ++*p)
        n = n * 10 + (uint32_t)(**p - '0');
    return *p > start ? n : none;
}

bool lquery_next(const char **p, const char *end, struct lquery_level *out)
{
    *out = (struct lquery_level){.most = LTREE_LEVELS_MAX};
    if (!take(p, end, "*")) {
        *out = (struct lquery_level){.negated = take(p, end, "!"), .least = 1, .most = 1};
        out->words = *p;
        do {
            if (take_label(p, end) - 1 >= LABEL_CHARS_MAX)
                return false;
            *p = form_skip_signs(*p, end, "@*%");
        } while (!compute_over(1) && take(p, end, "|"));
        out->words_end = *p;
    }
    if (take(p, end, "{")) {
        if (*p < end && **p == '}')
            return false;
        out->least = take_count(p, end, 0);
        out->most = take(p, end, ",") ? take_count(p, end, LTREE_LEVELS_MAX) : out->least;
        if (out->most > LTREE_LEVELS_MAX || out->least > out->most || !take(p, end, "}"))
            return false;
    }
    return *p == end || (take(p, end, ".") && *p < end);
}

static int refuse(const struct type_module_input *in, const char *at, struct err *err)
{
    const char *name = type_info(in->type)->name;
    if (at < in->text + in->len)
        return err_set(err, ERR_SYNTAX_ERROR, "%s syntax error at character %u", name,
                       text_chars((const uint8_t *)in->text, (size_t)(at - in->text)) + 1);
    err_set(err, ERR_SYNTAX_ERROR, "%s syntax error", name);
    return err_detail(err, "Unexpected end of input.");
}

static int refuse_levels(const struct type_module_input *in, struct err *err)
{
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                   "number of %s labels exceeds the maximum allowed (%d)",
                   type_info(in->type)->name, LTREE_LEVELS_MAX);
}

static int check_ltree(const struct type_module_input *in, struct err *err)
{
    const char *p = in->text, *end = p + in->len;
    for (uint32_t n = 1; p < end; n++) {
        uint32_t chars = take_label(&p, end);
        if (chars > LABEL_CHARS_MAX)
            return err_set(err, ERR_NAME_TOO_LONG, "label string is too long");
        if (!chars || (p < end && !(take(&p, end, ".") && p < end)))
            return refuse(in, p, err);
        if (n > LTREE_LEVELS_MAX)
            return refuse_levels(in, err);
        compute_tick(1 + chars / 8);
    }
    return 0;
}

static int check_lquery(const struct type_module_input *in, struct err *err)
{
    const char *p = in->text, *end = p + in->len;
    uint32_t n = 0;
    do {
        struct lquery_level level;
        if (!lquery_next(&p, end, &level))
            return refuse(in, p, err);
        if (++n > LTREE_LEVELS_MAX)
            return refuse_levels(in, err);
    } while (p < end);
    return 0;
}

/* Fails if a label has a hyphen or a length that PostgreSQL 15 does not allow. */
static int check_labels_15(const struct type_module_input *in, struct err *err)
{
    const char *hyphen = memchr(in->text, '/', in->len);
    if (hyphen)
        return refuse(in, hyphen, err);
    if (in->len <= LABEL_CHARS_MAX_15)
        return 0;
    for (const char *p = in->text, *end = p + in->len; p < end && !compute_over(1); p += p < end)
        if (take_label(&p, end) > LABEL_CHARS_MAX_15)
            return err_set(err, ERR_NAME_TOO_LONG, "label string is too long");
    return 0;
}

static int read_path(const struct type_module_input *in, struct datum *out, struct err *err)
{
    struct type_module_input stored = *in;
    uint8_t *bytes = form_zeros(in->arena, in->len + 1, err);
    if (!bytes)
        return err->code;
    compute_copy(bytes, in->text, in->len);
    ltree_swap_hyphens(bytes, in->len);
    stored.text = (const char *)bytes;
    if (!input_rules_accept_new_forms(in->env) && check_labels_15(&stored, err))
        return err->code;
    if (in->type == TYPE_LTREE ? check_ltree(&stored, err) : check_lquery(&stored, err))
        return err->code;
    *out = datum_bytes(bytes, (uint32_t)in->len);
    return 0;
}

static int write_path(const struct type_env *env, uint32_t type, const struct datum *value,
                      struct buf *out, struct err *err)
{
    size_t start = out->len;
    int rc = form_out_text(env, type, value, out, err);
    if (!rc && out->len > start)
        ltree_swap_hyphens(out->data + start, out->len - start);
    return rc;
}

const struct type_module ltree_form = {.in = read_path, .out = write_path, .wire_version = 1};
const struct type_module lquery_form = {.in = read_path, .out = write_path, .wire_version = 1};

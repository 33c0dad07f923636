/* item_trigram.c: inverted index keys for pg_trgm, which are the trigrams of a text. */
#include <ctype.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "base/utf8.h"
#include "extensions/pg_trgm/trigram.h"
#include "types/expr/host.h"
#include "types/index/index_class.h"
#include "types/type/collator_tag.h"

enum { TAG_TRIGRAM = 't', BRANCHES_MAX = 64 };

static void add_all(const struct trigrams *t, struct item_list *out)
{
    for (uint32_t i = 0; i < t->n && !compute_byte(i); i++) {
        uint32_t code = t->items[i];
        uint8_t bytes[] = {(uint8_t)(code >> 16), (uint8_t)(code >> 8), (uint8_t)code};
        item_add(out, TAG_TRIGRAM, bytes, sizeof bytes);
    }
}

static int add_trigrams(uint32_t type, const struct datum *value, struct item_list *out,
                        struct err *err)
{
    struct trigrams t;
    int rc = trigrams_of_text(view_data(&value->u.bytes), value->u.bytes.len, out->arena, &t, err);
    if (!rc)
        add_all(&t, out);
    return rc ? rc : compute_check(0, err);
}

static int search_like(const uint8_t *pattern, size_t len, struct arena *arena,
                       struct item_search **out, struct err *err)
{
    struct item_list list = {.arena = arena};
    struct trigrams t;
    int rc = trigrams_of_like(pattern, len, arena, &t, err);
    if (rc)
        return rc;
    add_all(&t, &list);
    *out = item_search_list(ITEM_AND, &list);
    return compute_check(0, err);
}

/* ---- regular expressions ---- */

/* State for converting each top-level branch of a regular expression to a LIKE pattern that matches
 * at least the same strings. Everything except literal characters becomes %. */
struct regex_reader {
    const uint8_t *at, *end;
    struct buf like;
    /* True if the pattern has a construct that only the full regex parser can delimit. */
    bool unknown;
};

static void skip_class(struct regex_reader *r)
{
    r->at += r->at < r->end && *r->at == '^';
    r->at += r->at < r->end && *r->at == ']';
    for (; r->at < r->end && *r->at != ']' && !compute_byte((size_t)(r->end - r->at)); r->at++)
        r->unknown |= *r->at == '[' || *r->at == '\\';
    r->at += r->at < r->end;
}

static void skip_group(struct regex_reader *r)
{
    /* This may be an embedded option. */
    r->unknown |= r->at + 1 < r->end && r->at[0] == '?' && r->at[1] != ':';
    for (uint32_t depth = 1; depth && r->at < r->end && !compute_over(1);) {
        uint8_t c = *r->at++;
        if (c == '[')
            skip_class(r);
        r->at += c == '\\' && r->at < r->end;
        depth += (c == '(') - (c == ')');
    }
}

static void read_escape(struct regex_reader *r)
{
    uint8_t c = r->at < r->end ? *r->at++ : 0;
    r->unknown |= !c || (!ispunct(c) && c != ' ' && !strchr("dDsSwWmMyYAZnrt", c));
    buf_put_u8(&r->like, '%');
}

static void read_branch(struct regex_reader *r)
{
    buf_reset(&r->like);
    if (r->at < r->end && *r->at == '^')
        r->at++;
    else
        buf_put_u8(&r->like, '%');
    while (r->at < r->end && *r->at != '|' && !compute_over(1)) {
        uint8_t c = *r->at++;
        /* The quantifier makes the preceding character optional. */
        if (strchr("*?{", c) && r->like.len)
            r->like.len = utf8_cut(r->like.data, r->like.len, r->like.len - 1);
        while (c == '{' && r->at < r->end && (isdigit(*r->at) || *r->at == ',') &&
               !compute_byte((size_t)(r->end - r->at)))
            r->at++;
        if (c == '[')
            skip_class(r);
        else if (c == '(')
            skip_group(r);
        else if (c == '\\')
            read_escape(r);
        buf_put_u8(&r->like, strchr("*?+{}[().^$\\%_", c) ? '%' : c);
    }
    buf_put_u8(&r->like, '%');
}

static int search_regex(const struct item_condition *c, struct item_search **out, struct err *err)
{
    const struct bytes_view *pattern = &c->operand.u.bytes;
    struct regex_reader r = {view_data(pattern), view_data(pattern) + pattern->len};
    struct item_search **parts = arena_array(c->arena, struct item_search *, BRANCHES_MAX);
    uint32_t n = 0;
    int rc = 0;
    r.at += collator_tag_length(r.at, pattern->len);
    r.unknown = r.at < r.end && *r.at == '*';
    do {
        r.at += n > 0;
        read_branch(&r);
        rc = search_like(r.like.data, r.like.len, c->arena, &parts[n++], err);
    } while (!rc && r.at < r.end && n < BRANCHES_MAX);
    buf_done(&r.like);
    if (!rc)
        *out = r.unknown || r.at < r.end ? item_search_every(c->arena)
                                         : item_search_join(c->arena, ITEM_OR, parts, n);
    return rc;
}

/* ---- similarity ---- */

static int read_threshold(const struct item_condition *c, double *out, struct err *err)
{
    static const struct {
        const char *name;
        double unset;
    } settings[] = {{"pg_trgm.similarity_threshold", 0.3},
                    {"pg_trgm.word_similarity_threshold", 0.6},
                    {"pg_trgm.strict_word_similarity_threshold", 0.5}};
    size_t which = strlen(c->oper) - 1; /* The operator is %, %> or %>>. */
    struct datum text = datum_null(PHYS_BYTES),
                 args[2] = {
                     datum_bytes(settings[which].name, (uint32_t)strlen(settings[which].name)),
                     {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = true}};
    text.null = !c->host;
    int rc = c->host ? c->host->call(c->host, HOST_CURRENT_SETTING_MISSING_OK, args, 2, c->arena,
                                     &text, err)
                     : 0;
    *out = settings[which].unset;
    if (!rc && !text.null && text.u.bytes.len)
        *out = strtod(
            arena_strndup(c->arena, (const char *)view_data(&text.u.bytes), text.u.bytes.len),
            NULL);
    return rc;
}

/* Builds the search for a similarity operator. Under every measure, a text's similarity is at most
 * the fraction of the operand's trigrams that it contains, so the threshold gives a minimum number
 * of matching trigrams. */
static int search_similar(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct item_list list = {.arena = c->arena};
    double threshold = 0;
    int rc = read_threshold(c, &threshold, err);
    if (!rc)
        rc = add_trigrams(c->type, &c->operand, &list, err);
    if (rc)
        return rc;
    /* The margin allows for similarities being rounded to float4. */
    double least = ceil((threshold - 1e-6) * list.n);
    *out = least >= 1 ? item_search_list(ITEM_OR, &list) : item_search_every(c->arena);
    if ((*out)->kind == ITEM_OR)
        (*out)->least = least < list.n ? (uint32_t)least : list.n;
    return 0;
}

static int search_text(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct item_list list = {.arena = c->arena};
    const struct bytes_view *text = &c->operand.u.bytes;
    int rc;
    if (c->oper[0] == '%')
        rc = search_similar(c, out, err);
    else if (strncmp(c->oper, "~~", 2) == 0)
        rc = search_like(view_data(text), text->len, c->arena, out, err);
    else if (c->oper[0] == '~')
        rc = search_regex(c, out, err);
    else if (!(rc = add_trigrams(c->type, &c->operand, &list, err)))
        *out = item_search_list(ITEM_AND, &list);
    if (!rc)
        (*out)->exact = false;
    return rc;
}

const struct item_support item_support_trigram = {" ~~ ~~* ~ ~* = % %> %>> ", add_trigrams,
                                                  search_text};

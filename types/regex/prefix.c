/* prefix.c: reads the fixed prefix of a regular expression from its tree. */
#include "types/regex/prefix.h"

#include "base/utf8.h"
#include "types/regex/tree.h"

enum { CHARS_MAX = 64, DEPTH_MAX = 8, UTF8_BYTES_MAX = 4 };

/* What is known about the start of the text after a part of the pattern has matched. */
struct prefix {
    bool is_anchored; /* The pattern has matched exactly `chars`, from the start of the text. */
    bool is_whole;
    uint32_t count;
    uint32_t chars[CHARS_MAX];
};

static bool extend(struct prefix *prefix, const struct regex_node *node, uint32_t depth);

static bool add_char(struct prefix *prefix, const struct char_set *set)
{
    enum { SURROGATE_FIRST = 0xd800, SURROGATE_LAST = 0xdfff, UNICODE_LAST = 0x10ffff };
    if (!prefix->is_anchored || prefix->count == CHARS_MAX || set->n != 1)
        return false;

    uint32_t c = set->ranges->first;
    bool is_valid = c && c <= UNICODE_LAST && (c < SURROGATE_FIRST || c > SURROGATE_LAST);
    if (!is_valid || c != set->ranges->last)
        return false;
    prefix->chars[prefix->count++] = c;
    return true;
}

static bool add_place(struct prefix *prefix, enum regex_place place)
{
    prefix->is_whole = place == PLACE_TEXT_END && prefix->is_anchored;
    prefix->is_anchored |= place == PLACE_TEXT_BEGIN;
    return place == PLACE_TEXT_BEGIN;
}

/* Extends the prefix by the characters with which all branches start. */
static void add_branches(struct prefix *prefix, const struct regex_node *node, uint32_t depth)
{
    const struct prefix before = *prefix;
    for (uint32_t i = 0; i < node->n_kids; i++) {
        struct prefix branch = before;
        extend(&branch, node->kids[i], depth);
        if (i == 0)
            *prefix = branch;

        uint32_t common = 0;
        while (common < prefix->count && common < branch.count &&
               prefix->chars[common] == branch.chars[common])
            common++;
        prefix->count = common;
    }
    prefix->is_whole = false;
}

/* Extends the prefix by what `node` matches. Returns whether the next node may extend it
 * further. */
static bool extend(struct prefix *prefix, const struct regex_node *node, uint32_t depth)
{
    if (depth == DEPTH_MAX)
        return false;

    if (node->kind == REGEX_CHARS)
        return add_char(prefix, node->chars);
    if (node->kind == REGEX_PLACE)
        return add_place(prefix, (enum regex_place)node->place);
    if (node->kind == REGEX_REPEAT)
        return node->min && extend(prefix, node->kids[0], depth + 1) && node->max == 1;
    if (node->kind == REGEX_ALTERN && node->n_kids > 1) {
        add_branches(prefix, node, depth + 1);
        return false;
    }

    bool goes_on = node->kind != REGEX_BACKREF && node->kind != REGEX_LOOK;
    for (uint32_t i = 0; goes_on && i < node->n_kids; i++)
        goes_on = extend(prefix, node->kids[i], depth + 1);
    return goes_on;
}

struct datum regex_prefix(const struct bytes_view *pattern, bool ignores_case, struct arena *arena,
                          bool *is_whole)
{
    struct prefix prefix = {0};
    struct regex_tree tree;
    struct arena scratch;
    struct err left_to_the_match;
    arena_init(&scratch, arena->account);
    if (!regex_parse(view_data(pattern), pattern->len, REGEX_ARE | (ignores_case ? REGEX_ICASE : 0),
                     &scratch, &tree, &left_to_the_match))
        extend(&prefix, tree.root, 0);
    arena_done(&scratch);

    char *text = arena_alloc(arena, (size_t)prefix.count * UTF8_BYTES_MAX + 1);
    size_t length = 0;
    for (uint32_t i = 0; i < prefix.count; i++)
        length += utf8_encode(prefix.chars[i], text + length);
    *is_whole = prefix.is_whole;
    return datum_bytes(text, (uint32_t)length);
}

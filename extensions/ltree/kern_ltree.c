/* Functions and operators of ltree and lquery. */
#include "extensions/ltree/ltree.h"
#include "types/func/func_oid.h"
#include "types/func/kern_row.h"
#include "types/type/scalar/input_rules.h"
#include "types/type/scalar/text.h"

/* An ltree split into its n labels. Label i runs from offset starts[i] to the dot before starts[i +
 * 1]. */
struct path {
    const char *text;
    uint32_t *starts;
    int64_t n;
};

static struct path open_path(const struct bytes_view *v, struct arena *arena)
{
    struct path p = {(const char *)view_data(v)};
    p.starts =
        arena_array(arena, uint32_t, (v->len < LTREE_LEVELS_MAX ? v->len : LTREE_LEVELS_MAX) + 1);
    for (uint32_t i = 1; i <= v->len && p.n < LTREE_LEVELS_MAX && !compute_byte(i); i++)
        if (i == v->len || p.text[i] == '.')
            p.starts[++p.n] = i + 1;
    compute_tick(COMPUTE_BYTES(v->len));
    return p;
}

static struct path path_at(const struct kern_row *r, uint32_t arg)
{
    return open_path(&r->arg[arg].u.bytes, r->arena);
}

static struct datum labels_of(const struct path *p, int64_t from, int64_t to)
{
    return datum_bytes(p->text + p->starts[from],
                       from < to ? p->starts[to] - p->starts[from] - 1 : 0);
}

static bool is_ancestor(const struct bytes_view *a, const struct bytes_view *b)
{
    return a->len <= b->len && memcmp(view_data(a), view_data(b), a->len) == 0 &&
           (!a->len || a->len == b->len || view_data(b)[a->len] == '.');
}

/* ---- parts ----------------------------------------------------------------------------------- */

ROW_KERNEL(nlevel)
{
    return give_i32(r, (int32_t)path_at(r, 0).n);
}

static int give_labels(struct kern_row *r, const struct path *p, int64_t from, int64_t to,
                       struct err *err)
{
    if (from < 0 || from >= p->n || from > to)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid positions");
    return give(r, labels_of(p, from, to < p->n ? to : p->n));
}
ROW_KERNEL(subltree)
{
    struct path p = path_at(r, 0);
    return give_labels(r, &p, r->arg[1].u.i32, r->arg[2].u.i32, err);
}
/* subpath(ltree, offset [, length]). A negative offset or length counts from the end of the path.
 */
ROW_KERNEL(subpath)
{
    struct path p = path_at(r, 0);
    int64_t from = r->arg[1].u.i32, n = r->n_args == 3 ? r->arg[2].u.i32 : p.n;
    from += from < 0 ? p.n : 0;
    return give_labels(r, &p, from, n < 0 ? p.n + n : from + n, err);
}

ROW_KERNEL(ltree_index)
{
    struct path p = path_at(r, 0);
    int64_t from = r->n_args == 3 ? r->arg[2].u.i32 : 0;
    from += from < 0 ? p.n : 0;
    for (int64_t i = from < 0 ? 0 : from; row_len(r, 1) && i < p.n; i++) {
        struct datum rest = labels_of(&p, i, p.n);
        if (is_ancestor(&r->arg[1].u.bytes, &rest.u.bytes) ||
            compute_over(COMPUTE_BYTES(row_len(r, 1))))
            return give_i32(r, (int32_t)i);
    }
    return give_i32(r, -1);
}

/* Appends the text of an argument, which is an ltree or a text, to r->text. */
static void put_argument(struct kern_row *r, uint32_t arg)
{
    size_t start = r->text->len;
    buf_put(r->text, row_data(r, arg), row_len(r, arg));
    if (r->call->info->args[arg] == TYPE_LTREE && r->text->len > start)
        ltree_swap_hyphens(r->text->data + start, r->text->len - start);
}

/* With a second argument, which is the seed, the hash has 64 bits. */
ROW_KERNEL(hash_ltree)
{
    struct path p = path_at(r, 0);
    bool is_extended = r->n_args == 2;
    uint64_t hash = 1 + (is_extended && !p.n ? (uint64_t)r->arg[1].u.i64 : 0);
    put_argument(r, 0);
    p.text = buf_text(r->text);
    for (int64_t i = 0; i < p.n; i++) {
        struct datum args[] = {labels_of(&p, i, i + 1), r->arg[r->n_args - 1]}, part;
        if (compute_check(4, err) ||
            kern_row_call(r, is_extended ? FN_HASHTEXTEXTENDED : FN_HASHTEXT, args, &part, err))
            return err->code;
        hash = 31 * hash + (uint64_t)(is_extended ? part.u.i64 : part.u.i32);
    }
    return is_extended ? give_i64(r, (int64_t)hash) : give_i32(r, (int32_t)hash);
}

ROW_KERNEL(text2ltree)
{
    put_argument(r, 0);
    return type_in(r->call->env, r->call->result_type, -1, buf_text(r->text), r->text->len,
                   r->arena, &r->out, err);
}

/* Concatenates two paths. Either argument may be of type text. */
ROW_KERNEL(ltree_addltree)
{
    /* The session's version limits the labels of a text, but not those of an existing path. */
    const struct type_env any_labels = {.pg_version = INPUT_RULES_STORED};
    for (uint32_t i = 0; i < 2; i++)
        if (r->call->info->args[i] != TYPE_LTREE &&
            type_in(r->call->env, TYPE_LTREE, -1, (const char *)row_data(r, i), row_len(r, i),
                    r->arena, &r->out, err))
            return err->code;
    put_argument(r, 0);
    buf_put(r->text, ".", row_len(r, 0) && row_len(r, 1));
    put_argument(r, 1);
    return type_in(&any_labels, TYPE_LTREE, -1, buf_text(r->text), r->text->len, r->arena, &r->out,
                   err);
}

/* An iterator over the elements of an array argument, or over the single value of a scalar
 * argument. */
struct values {
    struct array array;
    struct datum at;
    bool is_array;
    uint32_t left;
};

static struct values open_values(const struct kern_row *r, uint32_t arg)
{
    struct values v = {.at = r->arg[arg], .left = 1};
    v.is_array = array_element_type(r->call->info->args[arg]);
    if (v.is_array)
        v.left = array_open(&r->arg[arg].u.bytes, &v.array) ? v.array.n : 0;
    return v;
}

static bool next_value(struct values *v)
{
    return v->left && v->left-- && (!v->is_array || array_next(&v->array, &v->at));
}

static int refuse_null(struct err *err)
{
    return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "array must not contain nulls");
}

/* Returns the number of leading labels of `p` that form a proper ancestor of the path `other`. */
static int64_t count_above(const struct path *p, const struct bytes_view *other)
{
    const uint8_t *text = view_data(other);
    int64_t n = 0;
    while (
        n < p->n && p->starts[n + 1] <= other->len && text[p->starts[n + 1] - 1] == '.' &&
        !memcmp(p->text + p->starts[n], text + p->starts[n], p->starts[n + 1] - p->starts[n] - 1))
        n++;
    compute_tick(COMPUTE_BYTES(p->starts[n]));
    return n;
}

/* lca() returns the longest path that is a proper ancestor of all its arguments. */
ROW_KERNEL(lca)
{
    struct datum first;
    struct path p = {0};
    for (uint32_t arg = 0; arg < r->n_args; arg++) {
        for (struct values v = open_values(r, arg); next_value(&v) && !compute_over(1);) {
            if (v.at.null || !v.at.u.bytes.len)
                return v.at.null ? refuse_null(err) : give_null(r);
            if (!p.text) {
                first = v.at;
                p = open_path(&first.u.bytes, r->arena);
            }
            p.n = count_above(&p, &v.at.u.bytes);
        }
    }
    return p.text ? give(r, labels_of(&p, 0, p.n)) : give_null(r);
}

/* ---- patterns -------------------------------------------------------------------------------- */

struct piece {
    const char *at, *end;
};

/* Splits the text before the next separator off `all` and stores it in *out. Returns false if `all`
 * is empty. */
static bool cut_piece(struct piece *all, char separator, struct piece *out)
{
    if (all->at >= all->end)
        return false;
    const char *stop = memchr(all->at, separator, (size_t)(all->end - all->at));
    *out = (struct piece){all->at, stop ? stop : all->end};
    all->at = stop ? stop + 1 : all->end;
    return true;
}

static bool is_alike(struct piece word, struct piece label, bool any_case, bool is_prefix)
{
    uint32_t word_len, label_len;
    for (; word.at < word.end && label.at < label.end; word.at += word_len, label.at += label_len) {
        uint32_t a = text_decode((const uint8_t *)word.at, (const uint8_t *)word.end, &word_len);
        uint32_t b = text_decode((const uint8_t *)label.at, (const uint8_t *)label.end, &label_len);
        if (a != b && !(any_case && text_lower_char(a) == text_lower_char(b)))
            return false;
    }
    return word.at == word.end && (is_prefix || label.at == label.end);
}

/* Returns true if an lquery word matches a label. The word's trailing flags are @ (ignore case), *
 * (match a prefix) and % (each underscore-separated part must match a part of the label). */
static bool word_matches(struct piece word, struct piece label)
{
    bool any_case = false, is_prefix = false, by_parts = false;
    for (size_t i = 0; strchr("@*%", word.end[-1]) && !compute_byte(i); i++, word.end--) {
        any_case |= word.end[-1] == '@';
        is_prefix |= word.end[-1] == '*';
        by_parts |= word.end[-1] == '%';
    }
    if (!by_parts)
        return is_alike(word, label, any_case, is_prefix);
    for (struct piece part; cut_piece(&word, '_', &part);) {
        bool found = part.at == part.end;
        for (struct piece rest = label, own; !found && cut_piece(&rest, '_', &own);)
            found = is_alike(part, own, any_case, is_prefix);
        if (!found)
            return false;
    }
    return true;
}

static bool level_matches(const struct lquery_level *level, const struct path *p, int64_t i)
{
    struct piece words = {level->words, level->words_end}, word;
    struct piece label = {p->text + p->starts[i], p->text + p->starts[i + 1] - 1};
    while (cut_piece(&words, '|', &word) && !compute_over(1))
        if (word_matches(word, label))
            return !level->negated;
    return level->negated || !level->words;
}

/* Returns true if an ltree path matches an lquery pattern. reached[i] is true if the pattern levels
 * processed so far can consume exactly the first i labels. Each level takes one pass over the
 * labels. `begun` is the last reached position that is at least the level's minimum count before i,
 * and all labels from there to i must match the level. */
static bool path_matches(const struct bytes_view *path, const struct bytes_view *pattern,
                         struct arena *arena)
{
    struct path p = open_path(path, arena);
    bool *reached = arena_array(arena, bool, p.n + 1), *next = arena_array(arena, bool, p.n + 1);
    const char *at = (const char *)view_data(pattern), *end = at + pattern->len;
    reached[0] = true;
    for (struct lquery_level level; at < end && lquery_next(&at, end, &level);) {
        for (int64_t i = 0, fit_from = 0, begun = -1; i <= p.n; i++) {
            if (i > 0 && !level_matches(&level, &p, i - 1))
                fit_from = i;
            if (i >= level.least && reached[i - level.least])
                begun = i - level.least;
            next[i] = begun >= fit_from && i - begun <= level.most;
        }
        memcpy(reached, next, (size_t)p.n + 1);
        if (compute_over((uint32_t)p.n / 16))
            break;
    }
    return reached[p.n];
}

/* ---- operators that accept an array on either side ---- */

enum relation { IS_ANCESTOR, IS_DESCENDANT, MATCHES };

/* Tests whether `relation` holds for any pair of values from the two arguments. A function that
 * returns ltree rather than boolean returns the first matching element. */
static int test_pairs(struct kern_row *r, enum relation relation, uint32_t first, struct err *err)
{
    for (struct values a = open_values(r, first); next_value(&a);) {
        for (struct values b = open_values(r, 1 - first); next_value(&b) && !compute_over(1);) {
            const struct bytes_view *x = &a.at.u.bytes, *y = &b.at.u.bytes;
            if (a.at.null || b.at.null)
                return refuse_null(err);
            if (relation == MATCHES       ? path_matches(x, y, r->arena)
                : relation == IS_ANCESTOR ? is_ancestor(x, y)
                                          : is_ancestor(y, x))
                return r->out.kind == PHYS_BOOL ? give_bool(r, true) : give(r, a.at);
            arena_reset(r->arena);
        }
    }
    return r->out.kind == PHYS_BOOL ? give_bool(r, false) : give_null(r);
}
ROW_KERNEL(ltree_isparent)
{
    return test_pairs(r, IS_ANCESTOR, 0, err);
}
ROW_KERNEL(ltree_risparent)
{
    return test_pairs(r, IS_DESCENDANT, 0, err);
}
ROW_KERNEL(ltq_regex)
{
    return test_pairs(r, MATCHES, 0, err);
}
ROW_KERNEL(ltq_rregex)
{
    return test_pairs(r, MATCHES, 1, err);
}

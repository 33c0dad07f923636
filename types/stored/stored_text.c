/* stored_text.c: finds the references in stored SQL text. */
#include "types/stored/stored_text.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "types/stored/stored_name.h"

#define DIGITS "0123456789"
#define CASTS_OPEN "\"\001k\"("
#define CASTS_CLOSE "')*/"

const char stored_casts_older[] = "older";

/* Returns the text after `prefix`, or NULL if the text does not start with it. */
static const char *skip(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static bool is_word_byte(char c)
{
    return isalnum((unsigned char)c) || c == '_' || c == '$' || (unsigned char)c > 127;
}

/* Returns true if `word`, and no longer word, ends at `at`. */
static bool follows(const char *text, const char *at, const char *word)
{
    size_t len = strlen(word), room = (size_t)(at - text);
    return room >= len && skip(at - len, word) && (room == len || !is_word_byte(*(at - len - 1)));
}

/* Returns the end of the string or quoted name that starts at `at`, or NULL if it is unclosed. */
static const char *skip_quoted(const char *at)
{
    for (char quote = *at; *at == quote; at++) {
        at = strchr(at + 1, quote);
        if (!at)
            return NULL;
    }
    return at;
}

static bool read_marker(struct stored_ref *ref)
{
    const char *name = ref->start + 1;
    if (!stored_name_is_marker(name))
        return false;
    ref->oid = stored_name_oid(name);
    ref->attnum = stored_name_attnum(name);
    if (ref->attnum)
        ref->kind = ref->oid ? STORED_TARGET_COLUMN : STORED_COLUMN;
    else if (follows(ref->text, ref->start, "CONSTRAINT "))
        ref->kind = STORED_CONSTRAINT;
    else if (skip(name, stored_name_row))
        ref->kind = STORED_ROW;
    else
        ref->kind = ref->oid ? STORED_OBJECT : STORED_VALUE;
    return ref->oid || ref->attnum || ref->kind == STORED_ROW || skip(name, stored_name_value);
}

/* Sets ref->kind if the string is cast to an OID alias type, or to an array of one. */
static bool read_alias_type(struct stored_ref *ref)
{
    static const struct {
        const char *name;
        enum stored_kind kind;
    } types[] = {{"regclass", STORED_RELATION_CONSTANT}, {"regconfig", STORED_OBJECT},
                 {"regdictionary", STORED_OBJECT},       {"regtype", STORED_CONSTANT},
                 {"regproc", STORED_CONSTANT},           {"regprocedure", STORED_CONSTANT},
                 {"regoper", STORED_CONSTANT},           {"regoperator", STORED_CONSTANT},
                 {"regnamespace", STORED_CONSTANT},      {"regcollation", STORED_CONSTANT},
                 {"regrole", STORED_ROLE_CONSTANT}};
    const char *name = skip(ref->end, "::pg_catalog.");
    name = name ? name : skip(ref->end, "::");
    for (size_t i = 0; name && i < sizeof types / sizeof *types; i++) {
        const char *rest = skip(name, types[i].name);
        if (rest && !is_word_byte(*rest)) {
            ref->kind = *rest == '[' ? STORED_ELEMENT : types[i].kind;
            return true;
        }
    }
    return false;
}

/* Returns true if the string follows the start of a call that no marker qualifies. */
static bool is_argument_of(const struct stored_ref *ref, const char *call)
{
    if (!follows(ref->text, ref->start, call))
        return false;
    const char *name = ref->start - strlen(call);
    return name - ref->text < 2 || !skip(name - 2, "\".");
}

/* Returns the place from which all numbers in the current string are OIDs, or NULL if the string
 * is ordinary data. Earlier versions stored some constants as names, which are not references. */
static const char *find_oids(struct stored_ref *ref)
{
    const char *first = ref->start + 1, *last = ref->end - 1;
    ref->kind = STORED_OBJECT;
    if (follows(ref->text, ref->start, CASTS_OPEN))
        return first;
    ref->kind = STORED_RELATION_CONSTANT;
    if (!read_alias_type(ref) && !is_argument_of(ref, "nextval(") &&
        !is_argument_of(ref, "currval(") && !is_argument_of(ref, "setval("))
        return NULL;
    if (ref->kind != STORED_ELEMENT)
        return first + strspn(first, DIGITS) == last ? first : NULL;
    first += strcspn(first, "{'"); /* The bounds of the array may come first. */
    return first + strspn(first, DIGITS "{}, NUL") == last ? first : NULL;
}

static bool next_in_string(struct stored_ref *ref)
{
    ref->start = ref->end + strcspn(ref->end, DIGITS "'");
    if (*ref->start == '\'') {
        ref->end = ref->list_end;
        ref->list_end = NULL;
        return false;
    }
    ref->end = ref->start + strspn(ref->start, DIGITS);
    ref->oid = (uint32_t)strtoul(ref->start, NULL, 10);
    ref->attnum = 0;
    return true;
}

bool stored_text_next(struct stored_ref *ref)
{
    while (ref->end) {
        if (ref->list_end && next_in_string(ref))
            return true;
        ref->start = strpbrk(ref->end, "'\"");
        ref->end = ref->start ? skip_quoted(ref->start) : NULL;
        if (!ref->end)
            break;
        if (*ref->start == '"' && read_marker(ref))
            return true;
        const char *oids = *ref->start == '\'' ? find_oids(ref) : NULL;
        if (oids) {
            ref->list_end = ref->end;
            ref->end = oids;
        }
    }
    return false;
}

static const char *spell(struct arena *arena, const struct stored_ref *ref)
{
    if (ref->list_end)
        return arena_printf(arena, "%u", ref->oid);
    if (!ref->attnum)
        return stored_name_quoted(arena, ref->oid);
    return arena_printf(arena, "\"%s\"",
                        ref->oid ? stored_name_of_target_column(arena, ref->oid, ref->attnum)
                                 : stored_name_of_column(arena, ref->attnum));
}

const char *stored_text_rewrite(struct arena *arena, const char *text, stored_rewriter *rewrite,
                                void *ctx)
{
    struct buf out = {0};
    const char *rest = text;
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);) {
        struct stored_ref changed = ref;
        const char *sql = rewrite(ctx, &changed);
        if (!sql && changed.oid == ref.oid && changed.attnum == ref.attnum)
            continue;
        buf_put(&out, rest, (size_t)(ref.start - rest));
        buf_put_text(&out, sql ? sql : spell(arena, &changed));
        rest = ref.end;
    }
    if (rest != text)
        text = arena_printf(arena, "%s%s", buf_text(&out), rest);
    buf_done(&out);
    return text;
}

bool stored_text_has(const char *text, enum stored_kind kind, uint32_t oid, int32_t attnum)
{
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);)
        if (ref.kind == kind && ref.oid == oid && ref.attnum == attnum)
            return true;
    return false;
}

static bool starts_with_marker(const char *text)
{
    return *text == '"' && stored_name_is_marker(text + 1);
}

static const char *skip_name(const char *text)
{
    if (*text == '"' && skip_quoted(text))
        return skip_quoted(text);
    while (is_word_byte(*text))
        text++;
    return text;
}

bool stored_text_equal(const char *a, const char *b)
{
    for (const char *text = a; *a;) {
        const char *end = *a == '"' || *a == '\'' ? skip_quoted(a) : NULL;
        size_t len = end ? (size_t)(end - a) : 1;
        bool is_qualifier = starts_with_marker(a) && a[len] == '.';
        len += is_qualifier;
        if (strncmp(a, b, len) != 0)
            return false;
        a += len;
        b += len;
        if (is_qualifier ||
            (starts_with_marker(a) != starts_with_marker(b) && follows(text, a, "OPERATOR("))) {
            a = skip_name(a);
            b = skip_name(b);
        }
    }
    return !*b;
}

const char *stored_text_rewrite_constants(struct arena *arena, const char *text,
                                          stored_constant_rewriter *rewrite, void *ctx)
{
    struct buf out = {0}, contents = {0};
    for (const char *start, *end = text;
         (start = strpbrk(end, "'\"")) && (end = skip_quoted(start));) {
        const char *type = *start == '\'' ? skip(end, "::") : NULL;
        const char *after = type && starts_with_marker(type) ? skip_quoted(type) : NULL;
        if (!after)
            continue;
        buf_reset(&contents);
        for (const char *at = start + 1; at < end - 1; at += 1 + (*at == '\''))
            buf_put(&contents, at, 1);
        buf_put(&out, text, (size_t)(start + 1 - text));
        const char *at =
            rewrite(ctx, stored_name_oid(type + 1), *after == '[', buf_text(&contents));
        for (; *at; at++)
            buf_put(&out, *at == '\'' ? "''" : at, 1 + (*at == '\''));
        text = end - 1;
    }
    text = arena_printf(arena, "%s%s", buf_text(&out), text);
    buf_done(&out);
    buf_done(&contents);
    return text;
}

/* ---- casts ---- */

const char *stored_casts_of(const char *text)
{
    const char *list = skip(text, CASTS_OPEN "'");
    size_t len = strlen(text), closing = strlen(CASTS_CLOSE);
    if (list || len < closing || !skip(text + len - closing, CASTS_CLOSE))
        return list;
    list = text + len - closing;
    while (list > text && list[-1] != '\'')
        list--;
    return follows(text, list, CASTS_OPEN "'") ? list : NULL;
}

const char *stored_casts_join(struct arena *arena, const char *list, const char *other)
{
    list = list ? list : "";
    other = other ? other : "";
    return arena_printf(arena, "%.*s%.*s", (int)strcspn(list, "'"), list, (int)strcspn(other, "'"),
                        other);
}

const char *stored_casts_add(struct arena *arena, const char *list, const struct stored_cast *cast)
{
    struct stored_cast listed;
    if (stored_casts_find(list, cast->from, cast->to, &listed))
        return list;
    return stored_casts_join(
        arena, list,
        arena_printf(arena, "%u,%u,%u%c;", cast->from, cast->to, cast->func, cast->context));
}

static uint32_t take_number(const char **at)
{
    char *end;
    uint32_t number = (uint32_t)strtoul(*at, &end, 10);
    *at = end + (*end == ',');
    return number;
}

bool stored_casts_find(const char *list, uint32_t from, uint32_t to, struct stored_cast *out)
{
    for (; list && isdigit((unsigned char)*list); list += 2) {
        struct stored_cast cast = {.from = take_number(&list)};
        cast.to = take_number(&list);
        cast.func = take_number(&list);
        cast.context = *list;
        if (!isalpha((unsigned char)*list) || list[1] != ';')
            return false;
        if (cast.from == from && cast.to == to) {
            *out = cast;
            return true;
        }
    }
    return false;
}

const char *stored_casts_append(struct arena *arena, const char *statements, const char *list)
{
    return arena_printf(arena, "%s /*" CASTS_OPEN "'%s" CASTS_CLOSE, statements, list);
}

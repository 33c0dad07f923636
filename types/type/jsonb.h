/* jsonb.h: JSON values in a form to look into: the bytes of type jsonb.
 *
 * A value is a node: one byte that says what it is, then
 *
 *   null, false, true   nothing
 *   number              num bytes (numeric.h), which keep the digits behind the point: 1.0 is
 *                       printed as 1.0 and equals 1
 *   string              its characters, UTF-8, no escapes
 *   array    0      1        1+w              1+w+w*n
 *            +------+--------+----------------+-------------------------- - -
 *            | head | n      | n ends         | items, nodes one behind the other
 *            +------+--------+----------------+-------------------------- - -
 *   object   0      1        1+w              1+w+2*w*n
 *            +------+--------+----------------+-------------- - -+------- - -
 *            | head | n      | 2n ends        | keys             | values
 *            +------+--------+----------------+-------------- - -+------- - -
 *
 * head: bits 0-3 enum json_event (JSON_NULL to JSON_OBJECT), bits 4-5 log2 of w, the bytes each of
 * n and the ends takes (1, 2 or 4, the smallest that holds the length of what follows the ends),
 * bits 6-7 the version, 0. Ends are little endian, counted from behind the last of them; each is
 * where the next begins. Keys are ordered by length, then bytes, and each is there once: the last
 * of several counts.
 *
 * So an item is found by its number at once, and a member by halving, without a look at the others;
 * and every part is a node of its own, which other values take over as it is.
 *
 * Values equal in bytes are equal. The reverse holds but for numbers that differ in trailing zeros;
 * grouping, hashing, sorting and indexes work on jsonb_key_append's bytes, equal and ordered as
 * PostgreSQL's operators have it.
 *
 * Nothing here recurses on a value's depth but jsonb_contains, which asks for stack as it goes.
 */
#ifndef CAIRN_TYPES_TYPE_JSONB_H
#define CAIRN_TYPES_TYPE_JSONB_H

#include "base/json/json.h"
#include "types/type/type.h"

enum { JSONB_BYTES_MAX = 0x0fffffff, JSONB_TEXT_MAX = 1 << 29 };

/* ---- reading ------------------------------------------------------------------------------- */

struct jsonb {
    const uint8_t *at; /* a node, or the characters of a key */
    uint32_t len;
};

static inline struct jsonb jsonb_of(const struct bytes_view *v)
{
    return (struct jsonb){.at = view_data(v), .len = v->len};
}
enum json_event jsonb_kind(struct jsonb v);
static inline bool jsonb_is_scalar(struct jsonb v)
{
    return jsonb_kind(v) < JSON_ARRAY;
}
/* Items of an array, members of an object, else 0. */
uint32_t jsonb_count(struct jsonb v);
struct jsonb jsonb_item(struct jsonb v, uint32_t i); /* an array's item, an object's i-th value */
struct jsonb jsonb_key(struct jsonb v, uint32_t i);
/* The place of a member among the keys; false (and where it would go) when it is not there. */
bool jsonb_find(struct jsonb object, const void *key, uint32_t len, uint32_t *at);
/* Of a string: its characters; of a number: a numeric. */
struct datum jsonb_scalar(struct jsonb v);

/* Goes through a value in order: the events a reader of its text would see. */
struct jsonb_walk {
    struct jsonb node; /* of the last event */
    struct buf levels;
    bool started;
};
void jsonb_walk_open(struct jsonb_walk *w, struct jsonb v);
enum json_event jsonb_walk_next(struct jsonb_walk *w);
void jsonb_walk_close(struct jsonb_walk *w);

/* Appends the text form; pretty: one item a line, indented. 54000 beyond JSONB_TEXT_MAX bytes: a
 * small value can have a long text (1e100000, or the indentation of deep ones). */
int jsonb_out(struct jsonb v, bool pretty, struct buf *out, struct err *err) MUST_CHECK;
/* What ->> gives: a string without quotes. Not for null. */
int jsonb_put_text(struct jsonb v, struct buf *out, struct err *err) MUST_CHECK;

int jsonb_compare(struct jsonb a, struct jsonb b);
void jsonb_key_append(struct jsonb v, struct buf *out);
/* Appends a key in which `put`, unless it is NULL, writes the strings and the keys of objects. */
typedef void (*jsonb_key_writer)(void *ctx, const struct bytes_view *text, struct buf *out);
void jsonb_key_append_with(struct jsonb v, jsonb_key_writer put, void *ctx, struct buf *out);
int jsonb_contains(struct jsonb a, struct jsonb b, bool *out, struct err *err) MUST_CHECK;

/* ---- making -------------------------------------------------------------------------------- */

/* A value being made: a finished node, or a container of them. */
struct jsonb_value {
    const uint8_t *at;         /* node, or a key's characters; NULL: a container */
    struct jsonb_value *items; /* n items, or n pairs of key and value in order */
    uint32_t n;
    uint32_t len; /* bytes it takes */
    uint8_t kind;
};

static inline struct jsonb_value jsonb_value_of(struct jsonb v)
{
    return (struct jsonb_value){.at = v.at, .len = v.len, .kind = (uint8_t)jsonb_kind(v)};
}
struct jsonb_value jsonb_value_string(const void *text, size_t len, struct arena *arena);
struct jsonb_value jsonb_value_number(const struct datum *numeric, struct arena *arena);
struct jsonb_value jsonb_value_key(struct jsonb key);
/* Takes the items over. Pairs must be in order, as another object had them. */
int jsonb_value_container(enum json_event kind, struct jsonb_value *items, uint32_t n,
                          struct jsonb_value *out, struct err *err) MUST_CHECK;
struct datum jsonb_write(const struct jsonb_value *v, struct arena *arena);

/* Values from events: begin, end, keys and values in the order of the text. Keys in any order. */
struct jsonb_builder {
    struct arena *arena; /* holds what is added */
    struct buf items;
    struct buf levels;
    uint64_t bytes; /* added in all: a text's are looked at as they come */
};
void jsonb_build(struct jsonb_builder *b, struct arena *arena);
void jsonb_build_begin(struct jsonb_builder *b, enum json_event kind);
int jsonb_build_end(struct jsonb_builder *b, struct err *err) MUST_CHECK;
void jsonb_build_key(struct jsonb_builder *b, const void *text, size_t len); /* copies */
void jsonb_build_add(struct jsonb_builder *b, const struct jsonb_value *v);
/* All of a text, as the next value. */
int jsonb_build_text(struct jsonb_builder *b, const void *text, size_t len,
                     struct err *err) MUST_CHECK;
/* The one value that was made; it lives in the arena. */
struct datum jsonb_build_done(struct jsonb_builder *b);
void jsonb_build_abandon(struct jsonb_builder *b);

int jsonb_in(const char *text, size_t len, struct arena *arena, struct datum *out,
             struct err *err) MUST_CHECK;

#endif

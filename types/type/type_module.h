/* type_module.h: types that are a module of their own: what type.h's functions ask of them.
 *
 * Numbers, strings and times are cases of type_in, type_out and their kin. Every other type gives
 * one `struct type_form` here, and with it has text and binary forms, arrays, order and key bytes.
 *
 * A type with TYPE_PHYS_ORDER needs no `compare` and no `key_append`; without `compare` keys are
 * compared. One without `recv` and `send` travels as its text, behind the byte `wire_version`
 * if that is not 0.
 */
#ifndef CAIRN_TYPES_TYPE_TYPE_MODULE_H
#define CAIRN_TYPES_TYPE_TYPE_MODULE_H

#include "types/type/type.h"

/* What is being read. */
struct form_input {
    const struct type_env *env;
    uint32_t type;
    int32_t typmod;
    const char *text; /* or the binary form; no NUL behind it */
    size_t len;
    struct arena *arena; /* holds the value */
};

struct type_form {
    int (*in)(const struct form_input *in, struct datum *out, struct err *err);
    int (*out)(const struct type_env *env, uint32_t type, const struct datum *value,
               struct buf *out, struct err *err);
    /* What it leaves of the reader, or lacks, is the caller's to refuse. */
    int (*recv)(const struct form_input *in, struct buf_reader *r, struct datum *out,
                struct err *err);
    int (*send)(const struct type_env *env, uint32_t type, const struct datum *value,
                struct buf *out, struct err *err);
    int (*compare)(const struct bytes_view *a, const struct bytes_view *b);
    void (*key_append)(const struct bytes_view *v, struct buf *out);
    uint8_t wire_version;
};

/* NULL: no type of this kind. */
const struct type_form *type_form(uint32_t type);
/* Is it, or an array of it, unknown to nodes below KV_LEVEL_OBJECTS? */
bool type_is_recent(uint32_t type);

/* Of a type that has `key_append`. */
int form_compare(const struct type_form *form, const struct bytes_view *a,
                 const struct bytes_view *b);

/* ---- for the modules ------------------------------------------------------------------------- */

/* A value with a copy of these bytes. */
struct datum form_bytes(const void *data, size_t len, struct arena *arena);
/* Frees the buffer; if rc is 0 its bytes are the value. Returns rc, or 54000 or 53200. */
int form_finish(int rc, struct buf *take_bytes, struct arena *arena, struct datum *out,
                struct err *err) MUST_CHECK;
/* Whether `bytes` more may be held beside the arena: gives way; 54000, 53200, or the statement's
 * end. For each step of a loop whose result can be much larger than what it reads. */
int form_room(const struct arena *arena, size_t bytes, struct err *err) MUST_CHECK;
/* Zeroed memory, as large as form_room allows; NULL with its error. Gives way. */
void *form_zeros(struct arena *arena, size_t bytes, struct err *err);
/* What a form's function returned, unless the statement is over: then its loops may have broken
 * off, and neither its result nor its error counts. */
int form_outcome(int rc, struct err *err) MUST_CHECK;
/* `out` of a type whose values are their text. */
int form_out_text(const struct type_env *env, uint32_t type, const struct datum *value,
                  struct buf *out, struct err *err) MUST_CHECK;
/* 22P02: invalid input syntax for type `name`. */
int form_bad_syntax(const struct form_input *in, const char *name, struct err *err);
/* Text within a binary form, from and to the client's encoding. What is read is valid UTF-8. */
int form_recv_text(const struct type_env *env, const void *data, size_t len, struct buf *out,
                   struct err *err) MUST_CHECK;
int form_send_text(const struct type_env *env, const void *text, size_t len, struct buf *out,
                   struct err *err) MUST_CHECK;

static inline bool form_is_space(int c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}
static inline bool form_is_digit(int c)
{
    return c >= '0' && c <= '9';
}
/* The first place from p on where no blank is, or none of `signs`. They give way; `end` when the
 * statement is over. */
const char *form_skip_spaces(const char *p, const char *end);
const char *form_skip_signs(const char *p, const char *end, const char *signs);
/* -1: no hexadecimal digit. */
static inline int form_hex_digit(int c)
{
    return form_is_digit(c)                     ? c - '0'
           : (c | 32) >= 'a' && (c | 32) <= 'f' ? (c | 32) - 'a' + 10
                                                : -1;
}

/* The entries of the dispatch table. Each is defined by its file in types/type/module. */
extern const struct type_form citext_form;
extern const struct type_form hstore_form;
extern const struct type_form inet_form;
extern const struct type_form jsonpath_form;
extern const struct type_form language_form;
extern const struct type_form lquery_form;
extern const struct type_form ltree_form;
extern const struct type_form macaddr_form;
extern const struct type_form money_form;
extern const struct type_form multirange_form;
extern const struct type_form range_form;
extern const struct type_form shape_form;
extern const struct type_form snapshot_form;
extern const struct type_form tid_form;
extern const struct type_form tsquery_form;
extern const struct type_form tsvector_form;
extern const struct type_form xml_form;

#endif

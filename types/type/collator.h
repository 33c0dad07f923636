/* collator.h: texts in the order of a language, by ICU, and the type that carries that order.
 *
 * Nothing below the binder knows collations. A text that is compared under one is first made a
 * value of TYPE_COLLATED, which sorts, hashes and groups by its key and still has the text:
 *
 *     +----------+---+-----------+- - -+- - - - - +
 *     | sort key | 0 | tie break |  0  : original :
 *     +----------+---+-----------+- - -+- - - - - +
 *     |<--------- key ---------->|
 *
 * Neither ICU's sort keys nor texts have a zero byte. The tie break is the text under a
 * deterministic collation, and empty under another; `original` is left out where it is the same.
 *
 * *Rules* are all that a node needs to make such values, and travel in plans: 'd' (deterministic)
 * or 'n', then ICU's name of the locale.
 */
#ifndef CAIRN_TYPES_TYPE_COLLATOR_H
#define CAIRN_TYPES_TYPE_COLLATOR_H

#include "types/type/type_module.h"

/* The library cannot be interrupted within one text: longer ones are 54000. */
enum { COLLATOR_TEXT_MAX = 4 << 20, COLLATOR_RULES_MAX = 256 };

struct collator {
    struct UCollator *icu;
    bool is_deterministic;
};

/* 22023 for rules that ICU refuses. */
int collator_open(struct collator *c, const char *rules, struct err *err) MUST_CHECK;
void collator_close(struct collator *c);
/* The version that ICU reports for these rules, or 0 if it refuses them. */
uint32_t collator_version(const char *rules);
/* Identifies the sort keys that this process makes for these rules, or is 0 if ICU refuses them.
 * The low half is collator_version. The high half is a nonzero hash of the sort key of a fixed
 * text, because ICU has changed its order without changing the version (from 72 to 73). */
uint64_t collator_key_version(const char *rules);
/* Whether keys that were stored under `key_version` can be searched and extended here. Earlier
 * releases recorded no hash. For their keys only the version is compared. */
bool collator_accepts(const char *rules, uint64_t key_version);
/* "153.120", as pg_collation.collversion has it. */
const char *collator_version_text(uint32_t version, struct arena *arena);

/* Appends the key of a value of a text type; char(n)'s trailing blanks do not count. */
int collator_put_key(const struct collator *c, uint32_t type, const struct bytes_view *text,
                     struct buf *out, struct err *err) MUST_CHECK;
/* Appends the whole value of TYPE_COLLATED. */
int collator_put_value(const struct collator *c, uint32_t type, const struct bytes_view *text,
                       struct buf *out, struct err *err) MUST_CHECK;
/* The text of such a value, which stays where it is. */
struct bytes_view collated_text(const struct bytes_view *value);
/* Appends one key of an index. Fails with 55000 unless collator_accepts(rules, key_version). */
int collator_put_stored_key(const char *rules, uint64_t key_version, uint32_t type,
                            const struct bytes_view *text, struct buf *out,
                            struct err *err) MUST_CHECK;

/* How a plan has rules for a stored key: right behind its struct plan_key_part. */
struct collator_stamp {
    uint32_t version, hash; /* the halves of the key version; plans align to four bytes */
    char rules[COLLATOR_RULES_MAX];
};

enum collator_case { COLLATOR_LOWER, COLLATOR_UPPER, COLLATOR_TITLE };
int collator_put_case(const char *rules, enum collator_case to, const struct bytes_view *text,
                      struct buf *out, struct err *err) MUST_CHECK;

static inline bool collator_takes(uint32_t type)
{
    return type == TYPE_TEXT || type == TYPE_VARCHAR || type == TYPE_BPCHAR || type == TYPE_NAME;
}

/* In the OID of every collation of ICU; the others order bytes. */
enum { COLLATION_ICU = 1 << 27, COLLATION_BUILTIN_ICU = COLLATION_ICU | 1 << 30 };

static inline bool collation_is_icu(uint32_t oid)
{
    return oid & COLLATION_ICU;
}

extern const struct type_form collated_form;

#endif

/* quick.c: what loops do most, on the variables where they lie.
 *
 * Each function may decline, having changed nothing: then the statement runs in the general way,
 * which also makes the sites that are used here. */
#include <stddef.h>
#include <string.h>

#include "server/sql/routine/routine_int.h"
#include "types/expr/word.h"

enum { STATEMENTS_MAX = 32 }; /* that count as one step */

void quick_compile(struct frame *f, struct site *site, const struct expr *e)
{
    struct prepared *pr = site->prepared;
    uint32_t *offsets = arena_array(&pr->arena, uint32_t, pr->n_types + 1);
    for (uint32_t i = 0; i < pr->n_types; i++) {
        const struct site_param *p = &site->params[i];
        if (!p->slot)
            continue;
        if (p->slot->is_row) /* its fields move when it gets other ones */
            return;
        offsets[i] = (uint32_t)((const char *)&p->slot->value.datum - (const char *)f->slots);
    }
    site->word = word_compile(e, offsets, &pr->arena);
    site->word_type = e->type;
    site->word_kind = null_of(e->type).kind;
}

static bool check_types(const struct frame *f, struct site *site)
{
    for (const struct site_param *p = site->params; p < site->params + site->prepared->n_types; p++)
        if (p->slot && p->slot->value.type != p->type)
            return false;
    site->n_declared = f->n_declared;
    return true;
}

/* NULL: not taken. */
static inline const struct site *run_word(struct frame *f, const struct pl_sql *sql, int64_t *out)
{
    struct site *site = &f->sites[sql->number];
    bool holds = site->word && site->key == f->key && frame_is_in_sync(f) &&
                 (site->n_declared == f->n_declared || check_types(f, site));
    return holds && word_run(site->word, f->slots, out) ? site : NULL;
}

bool quick_evaluate(struct frame *f, const struct pl_sql *sql, struct value *out)
{
    int64_t word;
    const struct site *site = run_word(f, sql, &word);
    if (!site)
        return false;
    word_put(word, site->word_kind, &out->datum);
    out->type = site->word_type;
    out->typmod = -1;
    return true;
}

bool quick_test(struct frame *f, const struct pl_sql *sql, bool *holds)
{
    int64_t word = 0;
    const struct site *site = run_word(f, sql, &word);
    *holds = word != 0;
    return site && site->word_type == TYPE_BOOL;
}

/* ---- elements of arrays ---- */

enum { DIMS_AT = 8, HEAD_BYTES = 16 }; /* of an array of one dimension (array.h) */

/* In place, where all elements have one width or this one comes behind the last. */
static bool put_element(struct slot *slot, int32_t at, const struct datum *value)
{
    struct bytes_view *array = &slot->value.datum.u.bytes;
    if (slot->value.datum.null || array->len < HEAD_BYTES || array->ptr != slot->bytes ||
        load_le32(slot->bytes + 4) != 1)
        return false;
    uint32_t n = load_le32(slot->bytes + DIMS_AT), width = phys_width[value->kind];
    int64_t place = (int64_t)at - (int32_t)load_le32(slot->bytes + DIMS_AT + 4);
    size_t step = 4 + (size_t)width;
    if (place >= 0 && place < n && array->len == HEAD_BYTES + n * step) {
        memcpy(slot->bytes + HEAD_BYTES + (size_t)place * step + 4, &value->u, width);
        return true;
    }
    if (place != n || at == INT32_MAX || n >= ARRAY_ELEMENTS_MAX ||
        array->len + step > slot->capacity || array->len + step > TYPE_BYTES_MAX)
        return false;
    store_le32(slot->bytes + array->len, width);
    memcpy(slot->bytes + array->len + 4, &value->u, width);
    store_le32(slot->bytes + DIMS_AT, n + 1);
    array->len += (uint32_t)step;
    return true;
}

bool quick_put_element(struct frame *f, struct slot *slot, const struct pl_sql *subscript,
                       const struct value *value)
{
    int64_t at;
    const struct site *site = run_word(f, subscript, &at);
    return site && site->word_type == TYPE_INT4 && !slot->domain && slot->value.typmod < 0 &&
           !value->datum.null && array_element_type(slot->value.type) == value->type &&
           value->type != TYPE_NUMERIC && value->datum.kind != PHYS_BYTES &&
           put_element(slot, (int32_t)at, &value->datum);
}

static inline bool assign(struct frame *f, const struct pl_stmt *stmt)
{
    struct slot *slot = &f->slots[stmt->into->var];
    int64_t word;
    const struct site *site =
        stmt->into->steps || slot->domain ? NULL : run_word(f, stmt->value, &word);
    if (!site)
        return false;
    bool widens = site->word_type == TYPE_INT4 && slot->value.type == TYPE_INT8;
    if (site->word_type != slot->value.type && !widens)
        return false;
    word_put(word, widens ? PHYS_INT64 : site->word_kind, &slot->value.datum);
    return true;
}

static inline bool choose_arm(struct frame *f, const struct pl_stmt *stmt,
                              const struct pl_stmt **body)
{
    const struct pl_arm *arm = stmt->arms;
    bool holds = true;
    for (; arm && arm->test; arm = arm->next) {
        if (!quick_test(f, arm->test, &holds))
            return false;
        if (holds)
            break;
    }
    *body = arm ? arm->body : NULL;
    return true;
}

const struct pl_stmt *quick_run(struct frame *f, const struct pl_stmt *stmt)
{
    for (uint32_t n = 0; stmt && n < STATEMENTS_MAX; n++) {
        const struct pl_stmt *next = stmt->next;
        /* The arm of the last statement is all that is left to do. */
        if (stmt->kind == PL_ASSIGN ? !assign(f, stmt)
                                    : stmt->kind != PL_IF || next || !choose_arm(f, stmt, &next))
            break;
        stmt = next;
    }
    return stmt;
}

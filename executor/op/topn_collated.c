/* topn_collated.c: a bounded heap of texts in the order of an ICU collation. */
#include "executor/op/topn_collated.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "types/type/collator_order.h"

/* A text that is longer than its share of HEAP_BYTES_MAX does not enter the heap, which only makes
 * the bound weaker. */
enum { KEEP_MAX = 1024, TEXT_BYTES_MIN = 256, HEAP_BYTES_MAX = 4 << 20 };

struct entry {
    struct bytes_view text;
    uint8_t *bytes;
    uint32_t capacity;
};

struct topn_collated {
    struct topn_collated_spec spec;
    struct collator_order order;
    struct arena arena;
    /* The worst text comes first. An unused place is NULL and counts as worse than any text. */
    struct entry **heap;
};

struct topn_collated *topn_collated_create(const struct topn_collated_spec *spec,
                                           struct mem_account *account)
{
    if (!spec->keep || spec->keep > KEEP_MAX)
        return NULL;
    struct topn_collated *top = mem_zalloc(1, sizeof *top);
    top->spec = *spec;
    arena_init(&top->arena, account);
    top->heap = arena_array(&top->arena, struct entry *, spec->keep);
    return top;
}

void topn_collated_destroy(struct topn_collated *top)
{
    if (!top)
        return;
    collator_order_close(&top->order);
    arena_done(&top->arena);
    free(top);
}

/* Sets *order to a negative number if `text` sorts before the entry, and to 0 if they tie. */
static int compare(const struct topn_collated *top, const struct bytes_view *text,
                   const struct entry *entry, int32_t *order, struct err *err)
{
    *order = -1;
    if (!entry)
        return 0;
    return top->spec.is_descending
               ? collator_order_compare(&top->order, &entry->text, text, order, err)
               : collator_order_compare(&top->order, text, &entry->text, order, err);
}

static int replace_worst(struct topn_collated *top, const struct bytes_view *text, struct err *err)
{
    struct entry **heap = top->heap,
                 *entry = heap[0] ? heap[0] : arena_new(&top->arena, struct entry);
    if (!entry->bytes || entry->capacity < text->len) {
        entry->capacity = text->len < TEXT_BYTES_MIN / 2 ? TEXT_BYTES_MIN : 2 * text->len;
        entry->bytes = arena_alloc(&top->arena, entry->capacity);
    }
    entry->text = view_of(memcpy(entry->bytes, view_data(text), text->len), text->len);
    heap[0] = entry;
    for (size_t at = 0, child; (child = 2 * at + 1) < top->spec.keep; at = child) {
        int32_t order = 0;
        if (heap[child] && child + 1 < top->spec.keep &&
            compare(top, &heap[child]->text, heap[child + 1], &order, err))
            return err->code;
        child += order < 0;
        if (compare(top, text, heap[child], &order, err))
            return err->code;
        if (order >= 0)
            break;
        heap[at] = heap[child];
        heap[child] = entry;
    }
    return 0;
}

int topn_collated_apply(struct topn_collated *top, struct batch *b, struct err *err)
{
    if (bug_if(top->spec.column >= b->n_cols, err) ||
        collator_order_open(&top->order, &top->spec.rules, err))
        return err->code;
    struct vec texts = b->cols[top->spec.column];
    if (texts.form == VEC_DICT) /* The key of each entry is built only once anyway. */
        return 0;
    uint32_t live = batch_count(b), kept = 0;
    uint16_t *sel = arena_alloc(b->arena, live * sizeof *sel);
    vec_flatten(&texts, b->sel, b->n_sel, b->arena);
    for (uint32_t i = 0; i < live; i++) {
        uint32_t row = batch_row(b, i);
        const struct bytes_view *text = (const struct bytes_view *)texts.data + row;
        int32_t order = 0;
        if ((!vec_is_null(&texts, row) && compare(top, text, top->heap[0], &order, err)) ||
            (order < 0 && text->len <= HEAP_BYTES_MAX / top->spec.keep &&
             replace_worst(top, text, err)))
            return err->code;
        sel[kept] = (uint16_t)row;
        kept += order <= 0;
    }
    b->sel = sel;
    b->n_sel = kept;
    return 0;
}

#include "executor/op/filter_input.h"

#include "base/config/optimization.h"

/* A piece is expected to serve this many requests. */
enum { PIECE_REQUESTS = 16 };

static void skip_rows(struct batch *b, uint32_t count)
{
    b->sel += count;
    b->n_sel -= count;
}

static void take_piece(struct exec *x, struct filter_input *input)
{
    struct batch *rest = input->rest;
    uint32_t count = input->piece_rows < rest->n_sel ? input->piece_rows : rest->n_sel;
    input->next = batch_slice(x, rest, 0, count);
    skip_rows(rest, count);
    if (!rest->n_sel) {
        batch_destroy(rest);
        input->rest = NULL;
    }
}

/* Keeps the rows of `take_batch` after the first `tested_count`. */
static void keep_untested(struct exec *x, struct filter_input *input, struct batch *take_batch,
                          uint32_t tested_count)
{
    struct batch *b =
        batch_slice(x, take_batch, tested_count, batch_count(take_batch) - tested_count);
    batch_destroy(take_batch);
    input->piece_rows = PIECE_REQUESTS * (tested_count ? tested_count : 1);
    if (input->rest || b->n_rows <= input->piece_rows || !OPTIMIZATION(filter_pieces)) {
        input->next = b;
        return;
    }

    uint16_t *all = arena_alloc(b->arena, b->n_rows * sizeof *all);
    for (uint32_t i = 0; i < b->n_rows; i++)
        all[i] = (uint16_t)i;
    b->sel = all;
    b->n_sel = b->n_rows;
    input->rest = b;
}

struct batch *filter_input_test(struct op *op, struct program *condition,
                                struct filter_input *input, uint32_t rows_max, struct err *err)
{
    if (!input->next)
        take_piece(op->x, input);
    struct batch *b = input->next;
    uint32_t live_count = batch_count(b);
    input->next = NULL;
    if (!condition->exec || !live_count)
        return b;

    const uint16_t *sel = b->sel;
    uint32_t n_sel = b->n_sel, tested_count;
    if (program_filter(op->x, condition, b, op->pure ? BATCH_ROWS : rows_max, &tested_count, err)) {
        op_fail_later(op, err);
        filter_input_clear(input);
        return b;
    }
    if (tested_count >= live_count) {
        if (input->rest && !b->n_sel && input->piece_rows < BATCH_ROWS)
            input->piece_rows *= 2;
        return b;
    }

    struct batch *passed = batch_slice(op->x, b, 0, b->n_sel);
    b->sel = sel;
    b->n_sel = n_sel;
    keep_untested(op->x, input, b, tested_count);
    return passed;
}

void filter_input_clear(struct filter_input *input)
{
    batch_destroy(input->next);
    batch_destroy(input->rest);
    *input = (struct filter_input){0};
}

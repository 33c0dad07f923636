/* srf_pages.c: stores each page of a function's rows as the only value of a spilled batch. */
#include "executor/op/srf_pages.h"

#include <stdlib.h>

#include "base/mem.h"
#include "executor/batch_queue.h"
#include "types/func/func_rows.h"

struct srf_pages {
    struct host_pages receiver;
    struct exec *x;
    struct batch_queue queue;
    struct batch *current;
    struct array rows; /* Those of `current`. */
};

static int add_page(struct host_pages *receiver, const struct datum *page, struct err *err)
{
    struct srf_pages *pages = container_of(receiver, struct srf_pages, receiver);
    struct batch *b = batch_for(pages->x, 1);
    vec_const(b->cols, page, 1, b->arena);
    b->n_rows = 1;
    int rc = batch_queue_push(pages->x, &pages->queue, b, "Function Scan", err);
    batch_destroy(b);
    return rc;
}

int srf_pages_call(struct exec *x, uint32_t func, const struct datum *args, uint32_t count,
                   struct arena *arena, struct srf_pages **pages, struct array *rest,
                   struct err *err)
{
    struct expr_host *host = x->env.host;
    struct srf_pages received = {.receiver = {add_page}, .x = x};
    /* Other functions may run on several cores, which share the host. */
    bool may_page = host && (func_info(func)->flags & FUNC_WAITS);
    if (may_page)
        host->pages = &received.receiver;
    int rc = func_rows_open(rest, func, x->expr_env.env, host, args, count, arena, err);
    if (may_page)
        host->pages = NULL;
    *pages = batch_queue_is_empty(&received.queue)
                 ? NULL
                 : memcpy(mem_alloc(sizeof received), &received, sizeof received);
    return rc;
}

int srf_pages_next(struct srf_pages *pages, struct arena *arena, struct datum *out, bool *has_row,
                   struct err *err)
{
    while (!(*has_row = pages->current && func_rows_next(&pages->rows, arena, out))) {
        batch_destroy(pages->current);
        int rc = batch_queue_pop(pages->x, &pages->queue, &pages->current, err);
        if (rc || !pages->current)
            return rc;
        if (bug_if(!array_open(pages->current->cols->data, &pages->rows), err))
            return err->code;
    }
    return 0;
}

void srf_pages_destroy(struct srf_pages *pages)
{
    if (!pages)
        return;
    batch_destroy(pages->current);
    batch_queue_clear(&pages->queue);
    free(pages);
}

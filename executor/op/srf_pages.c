/* srf_pages.c: stores each page of a function's rows as the only value of a spilled batch. */
#include "executor/op/srf_pages.h"

#include <stdlib.h>

#include "base/mem.h"

struct srf_pages {
    struct exec *x;
    struct batch_queue queue;
    struct batch *current;
};

static int add_page(struct host_pages *base, const struct datum *page, struct err *err)
{
    struct srf_receiver *receiver = container_of(base, struct srf_receiver, base);
    struct batch *b = batch_for(receiver->x, 1);
    vec_const(b->cols, page, 1, b->arena);
    b->n_rows = 1;

    int rc = batch_queue_push(receiver->x, &receiver->queue, b, "Function Scan", err);
    batch_destroy(b);
    if (rc)
        receiver->failure = rc;
    return rc;
}

void srf_pages_begin(struct srf_receiver *receiver, struct exec *x, bool may_wait)
{
    *receiver = (struct srf_receiver){.base = {add_page}, .x = x};
    if (!may_wait || !x->env.host)
        return;

    receiver->is_in_host = true;
    receiver->outer = x->env.host->pages;
    x->env.host->pages = &receiver->base;
}

int srf_pages_end(struct srf_receiver *receiver, int rc, struct srf_pages **pages, struct err *err)
{
    if (receiver->is_in_host)
        receiver->x->env.host->pages = receiver->outer;

    srf_pages_destroy(*pages);
    *pages = NULL;
    if (!batch_queue_is_empty(&receiver->queue)) {
        *pages = mem_alloc(sizeof **pages);
        **pages = (struct srf_pages){.x = receiver->x, .queue = receiver->queue};
    }

    /* The function may have caught the error. */
    if (!rc && receiver->failure)
        return err_set(err, receiver->failure, "could not store the result of a function");
    return rc;
}

int srf_pages_next(struct srf_pages *pages, struct array *rows, bool *has_page, struct err *err)
{
    *has_page = pages && !batch_queue_is_empty(&pages->queue);
    if (!*has_page)
        return 0;

    batch_destroy(pages->current);
    if (batch_queue_pop(pages->x, &pages->queue, &pages->current, err) ||
        bug_if(!array_open(pages->current->cols->data, rows), err))
        return err->code;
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

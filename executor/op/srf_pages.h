/* srf_pages.h: keeps the rows that a set-returning function delivers before it returns.
 *
 * A page is an array of rows, like the function's result (func_rows.h). Pages spill to a file.
 */
#ifndef CAIRN_EXECUTOR_OP_SRF_PAGES_H
#define CAIRN_EXECUTOR_OP_SRF_PAGES_H

#include "executor/batch_queue.h"
#include "types/type/array.h"

struct srf_pages;

/* Receives the pages that are delivered between srf_pages_begin and srf_pages_end. */
struct srf_receiver {
    struct host_pages base;
    struct exec *x;
    bool is_in_host;          /* The host refers to `base`. */
    struct host_pages *outer; /* The receiver of a call whose argument contains this call. */
    struct batch_queue queue;
    int failure; /* The error with which a page was lost, or 0. */
};

/* Starts to receive pages, also through the host if `may_wait` is set. Calls that never wait may
 * run on several cores, which share the host. */
void srf_pages_begin(struct srf_receiver *receiver, struct exec *x, bool may_wait);
/* Stops receiving, and returns `rc` or the error with which a page was lost. Replaces *pages, which
 * becomes NULL if there are none. The caller destroys them also after an error. */
int srf_pages_end(struct srf_receiver *receiver, int rc, struct srf_pages **pages,
                  struct err *err) MUST_CHECK;
/* Opens `rows` on the next page, which stays valid until the next call. Clears *has_page if there
 * is none, or if `pages` is NULL. */
int srf_pages_next(struct srf_pages *pages, struct array *rows, bool *has_page,
                   struct err *err) MUST_CHECK;
/* Frees the pages, which may be NULL, and removes their file. */
void srf_pages_destroy(struct srf_pages *pages);

#endif

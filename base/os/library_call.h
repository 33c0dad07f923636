/* library_call.h: runs code of a C++ library that cannot yield, and bounds its memory and time.
 *
 * This module replaces the program's `operator new` and `operator delete`. Outside a call they are
 * malloc and free. Inside a call they charge an account, and end the call with std::bad_alloc if
 * the memory is refused or the statement is canceled.
 *
 * A cheap call runs on its core. If it turns out to be expensive, it is ended and starts again on a
 * thread. An expensive call gets a thread of its own with a low priority. It therefore never waits
 * for another call, and never occupies a worker that reads or writes files.
 *
 * Invariants:
 * 1. Only the core touches the account. A thread asks for memory with a message and waits.
 * 2. Exceptions are thrown only between library_call_enter and library_call_leave, where the
 *    library must catch them. After the first, every allocation there fails, so that no fallback
 *    inside the library can go on.
 * 3. Ending a call affects no other call.
 */
#ifndef CAIRN_BASE_OS_LIBRARY_CALL_H
#define CAIRN_BASE_OS_LIBRARY_CALL_H

#include "base/arena.h"

struct library_call {
    /* It may run twice and on another thread, so it must not use an account or an arena. */
    void (*run)(void *arg);
    /* Frees the result of a run that was ended. */
    void (*discard)(void *arg);
    void *arg;
    struct mem_account *account; /* May be NULL. */
    uint64_t cost;               /* The size of the input, in units of about a microsecond. */
    size_t stack_bytes;          /* What recursion may need in addition to an ordinary stack. */
    int64_t kept_bytes;          /* Set to the memory that the run has allocated and not freed. */
    bool was_restarted;          /* Set if the call was moved to a thread after it had begun. */
};

/* Runs the call, and may wait if the running fiber allows that (compute.h). Fails with
 * out_of_memory (53200), insufficient_resources (53000) or the error of a canceled statement. The
 * account is as before when it returns. */
MUST_CHECK int library_call_run(struct library_call *call, struct err *err);

/* ---- for `run` and the library's callbacks ---- */

void library_call_enter(void);
void library_call_leave(void);
/* Charges memory that does not come from `operator new`. Returns false if `run` must return. */
MUST_CHECK bool library_call_charge(size_t bytes);
/* Returns true if the library's interrupt callback must now throw an exception. */
MUST_CHECK bool library_call_is_interrupted(void);

#endif

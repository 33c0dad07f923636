/* library_call.h: runs code of a C++ library that cannot yield, and bounds its memory and time.
 *
 * This module replaces the program's `operator new` and `operator delete`. Inside a call, they
 * charge an account and link each block into the call's heap. If the memory is refused or the
 * statement is canceled, the call is abandoned with longjmp and its whole heap is freed. An
 * exception would not do, because libraries leak or crash when an allocation throws one. Some loops
 * run for hours without allocating, so a canceled thread also gets the signal SIGRTMIN + 3, which
 * abandons the call if it arrives in the library's own code.
 *
 * A cheap call runs on its core. If it turns out to be expensive, it is abandoned and starts again
 * on a thread. An expensive call gets a thread of its own, so it never occupies a worker that reads
 * or writes files. Each further thread of a core has a lower priority, and beyond 16 a call waits.
 *
 * Invariants:
 * 1. The library holds no resource but memory, and nothing outside a heap points into it. The
 *    exception is the initializer of a static variable, which is neither tracked nor abandoned.
 * 2. Only the core touches the account. A thread asks for memory with a message and waits.
 * 3. Abandoning a call affects no other call.
 * 4. The program exports the replacements (server/rules.mk), so that every library uses them.
 */
#ifndef CAIRN_BASE_OS_LIBRARY_CALL_H
#define CAIRN_BASE_OS_LIBRARY_CALL_H

#include "base/arena.h"

/* The blocks that calls have allocated and not freed. It starts as zeros, and must not move. */
struct library_heap {
    struct library_block *first;
};

/* The addresses of a library's instructions. */
struct library_code {
    uintptr_t start, size_bytes;
};

struct library_call {
    /* It may run twice and on another thread, so it must not use an account or an arena. */
    void (*run)(void *arg);
    /* Forgets the results of an abandoned run, whose heap is gone. It must not call the library. */
    void (*discard)(void *arg);
    /* The heap of objects that outlive the call, or NULL to free everything at its end. */
    struct library_heap *heap;
    void *arg;
    struct library_code code;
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

/* Returns the code of the loaded library that has this function. It may block the thread. */
struct library_code library_code_find(const void *function);

/* Frees all blocks without running destructors. */
void library_heap_done(struct library_heap *heap);

/* ---- for `run` and the library's callbacks; each may abandon the call ---- */

/* Allocates from the call's heap. */
void *library_new(size_t bytes) __asm__("_Znwm");
void library_delete(void *block) __asm__("_ZdlPv");
/* Charges memory that `run` is about to take from elsewhere. */
void library_call_charge(size_t bytes);
/* Abandons the running call if it must stop. It does nothing outside a call. */
void library_call_check(void);

#endif

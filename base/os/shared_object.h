/* shared_object.h: loads shared libraries at run time. */
#ifndef CAIRN_BASE_OS_SHARED_OBJECT_H
#define CAIRN_BASE_OS_SHARED_OBJECT_H

#include <stddef.h>

#include "base/err.h"

struct shared_object;

/* Returns the library that the process has loaded under this path or soname, or NULL. */
struct shared_object *shared_object_find(const char *name);
/* Loads libraries that may each need the earlier ones, and sets *out to the last. With
 * `is_isolated`, they share nothing with the loaded libraries, which may thus have the same
 * sonames. It blocks the thread, and fails with io_error (58030). */
MUST_CHECK int shared_object_open(const char *const *names, size_t count, bool is_isolated,
                                  struct shared_object **out, struct err *err);
/* Returns whether the directory is on a file system mounted with noexec. It blocks the thread. */
bool shared_object_is_forbidden_in(const char *directory);
void shared_object_close(struct shared_object *object);
/* Looks up a symbol in the library and in those that it needs. Returns NULL if there is none. */
void *shared_object_symbol(struct shared_object *object, const char *name);
/* Returns the path of the loaded file that contains an address, or NULL. */
const char *shared_object_path(const void *address);

#endif

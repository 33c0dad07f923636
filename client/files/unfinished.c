/* unfinished.c: the list belongs to the process, because a failed allocation has no other
 * context. */
#include "client/files/unfinished.h"

#include <unistd.h>

static const char *paths[UNFINISHED_COUNT];

void unfinished_set(enum unfinished_file file, const char *path)
{
    paths[file] = path;
}

void unfinished_remove_all(void)
{
    for (int i = 0; i < UNFINISHED_COUNT; i++)
        if (paths[i])
            unlink(paths[i]);
}

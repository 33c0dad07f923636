/* crash_on.c: a preloaded library that gives a node bugs which one statement can provoke.
 *
 * cbrt(1001) writes to a null pointer, cbrt(1002) aborts, and cbrt(1003) overflows the stack.
 * cbrt(1004) aborts, and makes the stack trace hang. Other arguments are returned unchanged.
 * Comparing keys that contain "poisonous value" aborts. A node is immune if the directory
 * $IMMUNE_DIR has a file whose name is its process ID.
 */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

double cbrt(double x);
int memcmp(const void *a, const void *b, size_t len);
char *basename(const char *path);

static volatile int is_stuck;

/* A stack trace calls this for each frame. */
char *basename(const char *path)
{
    while (is_stuck)
        pause();
    for (const char *at = path; *at; at++)
        path = *at == '/' ? at + 1 : path;
    return (char *)path;
}

static int is_immune(void)
{
    char path[512];
    snprintf(path, sizeof path, "%s/%d", getenv("IMMUNE_DIR"), getpid());
    return access(path, F_OK) == 0;
}

static int recurse(const volatile int *depth)
{
    volatile int next = *depth + 1;
    return next ? recurse(&next) + next : 0;
}

double cbrt(double x)
{
    static volatile int *volatile nowhere;
    if (x < 1001 || is_immune())
        return x;
    if (x == 1001)
        *nowhere = 1;
    is_stuck = x == 1004;
    if (x == 1002 || is_stuck)
        abort();
    return x == 1003 ? recurse(&(int){0}) : x;
}

int memcmp(const void *a, const void *b, size_t len)
{
    static const unsigned char marker[] = "poisonous value";
    const unsigned char *left = a, *right = b;
    size_t matched = 0;
    for (size_t i = 0; i < len; i++) {
        if (left[i] != right[i])
            return left[i] - right[i];
        matched = left[i] == marker[matched] ? matched + 1 : 0;
        if (marker[matched])
            continue;
        if (!is_immune())
            abort();
        matched = 0;
    }
    return 0;
}

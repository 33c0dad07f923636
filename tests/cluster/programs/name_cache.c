/* name_cache.so: remembers that a name below $NAME_CACHE_ROOT is missing, like an NFS client.
 *
 * An entry lasts for 30 seconds, or until the process opens or changes the name's directory. With
 * $NAME_CACHE_STICKY, opening the directory does not help, as with the mount option nocto or with
 * FUSE. Listings are always current. */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define NEXT(name) ((typeof(name) *)dlsym(RTLD_NEXT, #name))

enum { LIFE_S = 30, ENTRY_COUNT = 64, PATH_BYTES = 400 };

static struct entry {
    char path[PATH_BYTES];
    time_t until_s;
} entries[ENTRY_COUNT];
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static bool is_cached_as_missing(const char *path)
{
    struct entry *oldest = entries;
    for (struct entry *e = entries; e < entries + ENTRY_COUNT; e++) {
        if (e->until_s > time(nullptr) && strcmp(e->path, path) == 0)
            return true;
        oldest = e->until_s < oldest->until_s ? e : oldest;
    }
    if (access(path, F_OK) == 0)
        return false;

    snprintf(oldest->path, sizeof oldest->path, "%s", path);
    oldest->until_s = time(nullptr) + LIFE_S;
    return true;
}

/* Looks up each component of the path, and sets errno if one seems to be missing. */
static bool is_hidden(const char *path)
{
    const char *root = getenv("NAME_CACHE_ROOT");
    if (!root || strncmp(path, root, strlen(root)) != 0)
        return false;

    bool is_missing = false;
    pthread_mutex_lock(&mutex);
    for (size_t len = strlen(root) + 1; !is_missing && len <= strlen(path); len++) {
        char part[PATH_BYTES];
        snprintf(part, sizeof part, "%.*s", (int)len, path);
        is_missing = (!path[len] || path[len] == '/') && is_cached_as_missing(part);
    }
    pthread_mutex_unlock(&mutex);
    errno = ENOENT;
    return is_missing;
}

static void forget_directory(const char *path, size_t len)
{
    pthread_mutex_lock(&mutex);
    for (struct entry *e = entries; e < entries + ENTRY_COUNT; e++)
        if (strncmp(e->path, path, len) == 0 && strrchr(e->path, '/') == e->path + len)
            e->until_s = 0;
    pthread_mutex_unlock(&mutex);
}

static void forget_siblings(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (slash)
        forget_directory(path, (size_t)(slash - path));
}

int stat(const char *restrict file, struct stat *restrict buf)
{
    return is_hidden(file) ? -1 : NEXT(stat)(file, buf);
}

DIR *opendir(const char *name)
{
    if (is_hidden(name))
        return nullptr;
    if (!getenv("NAME_CACHE_STICKY"))
        forget_directory(name, strlen(name));
    return NEXT(opendir)(name);
}

int mkdir(const char *path, mode_t mode)
{
    forget_siblings(path);
    return NEXT(mkdir)(path, mode);
}

int rename(const char *old, const char *new)
{
    forget_siblings(new);
    return NEXT(rename)(old, new);
}

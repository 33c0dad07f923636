/* directory_hash.c: reads and hashes the files of a directory. */
#include "base/os/directory_hash.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"

enum { BLOCK_BYTES = 16 << 10, HASHED_BYTES_MAX = 8 << 20 };

static bool add_file(int fd, const char *name, uint64_t *sum)
{
    struct stat status;
    if (fstat(fd, &status))
        return false;
    if (!S_ISREG(status.st_mode))
        return true;

    uint64_t hash = hash_bytes(name, strlen(name), (uint64_t)status.st_size);
    for (off_t at = 0; at < status.st_size && at < HASHED_BYTES_MAX; at += BLOCK_BYTES) {
        uint8_t block[BLOCK_BYTES];
        size_t len =
            status.st_size - at < BLOCK_BYTES ? (size_t)(status.st_size - at) : BLOCK_BYTES;
        if (pread(fd, block, len, at) != (ssize_t)len)
            return false;
        hash = hash_bytes(block, len, hash);
    }
    *sum += hash;
    return true;
}

bool directory_hash(const char *path, const char *omitted, uint64_t *out)
{
    DIR *directory = opendir(path);
    if (!directory)
        return false;

    bool is_read = true;
    *out = 0;
    for (const struct dirent *entry; is_read && (entry = readdir(directory));) {
        if (strcmp(entry->d_name, omitted) == 0)
            continue;
        int fd = openat(dirfd(directory), entry->d_name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        if (fd < 0)
            continue;
        is_read = add_file(fd, entry->d_name, out);
        (void)close(fd);
    }
    (void)closedir(directory);
    return is_read;
}

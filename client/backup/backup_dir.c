/* backup_dir.c: a backup store in a local directory.
 *
 * A new file is written under the name "partial", synced and then renamed. The writer's lock is an
 * flock on the file "lock". A file is opened for each read, because a backup may have more files
 * than a process can keep open.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/mem.h"
#include "client/backup/backup_store.h"

struct dir {
    struct backup_store store;
    /* The descriptors of the lock file and of the file being written, or -1 if not open. */
    int lock_fd, fd;
    uint64_t number; /* The number of the file being written. */
    char partial[PATH_MAX];
};

struct path {
    char s[PATH_MAX];
};

static struct dir *dir_of(struct backup_store *s)
{
    return (struct dir *)s;
}

static struct path path_of(const struct backup_store *s, const char *name)
{
    struct path path;
    snprintf(path.s, sizeof path.s, "%s/%s", s->place, name);
    return path;
}

/* ---- reading ---- */

/* Finds the highest file number, and appends the other names to `names` unless that is NULL. */
static int list_entries(struct backup_store *s, uint64_t *highest, struct buf *names,
                        struct err *err)
{
    DIR *listing = opendir(s->place);
    *highest = 0;
    if (!listing)
        return errno == ENOENT ? 0 : backup_fail_system("open", s->place, err);
    for (const struct dirent *e; errno = 0, (e = readdir(listing));) {
        uint64_t number = backup_store_number_of(e->d_name);
        *highest = number > *highest ? number : *highest;
        if (names && !number)
            buf_put(names, e->d_name, strlen(e->d_name) + 1);
    }
    int rc = errno ? backup_fail_system("read", s->place, err) : 0;
    closedir(listing);
    return rc;
}

static int list_files(struct backup_store *s, uint64_t *highest, struct err *err)
{
    return list_entries(s, highest, NULL, err);
}

static int list_folders(struct backup_store *s, struct buf *names, struct err *err)
{
    uint64_t highest;
    return list_entries(s, &highest, names, err);
}

static int find_size(struct backup_store *s, uint64_t number, bool fresh, uint64_t *bytes,
                     struct err *err)
{
    struct path path = path_of(s, backup_store_name_of(number).s);
    /* An NFS client remembers a missing name for up to a minute, or until the directory is opened.
     * If that fails, stat reports the reason. */
    DIR *listing = fresh ? opendir(s->place) : NULL;
    if (listing)
        closedir(listing);

    struct stat st;
    bool found = stat(path.s, &st) == 0;
    *bytes = found ? (uint64_t)st.st_size : BACKUP_MISSING;
    return found || errno == ENOENT ? 0 : backup_fail_system("open", path.s, err);
}

static int read_open(int fd, const char *path, uint64_t at, size_t len, struct buf *out,
                     struct err *err)
{
    uint8_t *to = buf_extend(out, len);
    size_t done = 0;
    ssize_t n = 0;
    while (done < len && (n = pread(fd, to + done, len - done, (off_t)(at + done))) > 0)
        done += (size_t)n;
    out->len -= len - done;
    return n < 0 ? backup_fail_system("read", path, err) : 0;
}

static int read_file(struct backup_store *s, uint64_t number, uint64_t at, size_t len,
                     struct buf *out, struct err *err)
{
    struct path path = path_of(s, backup_store_name_of(number).s);
    int fd = open(path.s, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return backup_fail_system("open", path.s, err);
    int rc = read_open(fd, path.s, at, len, out, err);
    close(fd);
    return rc;
}

/* Searches a listing, because network file systems cache the lookups of single names. */
static int find_entry(const char *directory, const char *name, bool *is_found, bool *is_empty,
                      struct err *err)
{
    DIR *listing = opendir(directory);
    if (!listing)
        return backup_fail_system("open", directory, err);

    *is_found = false;
    *is_empty = true;
    for (const struct dirent *e; errno = 0, (e = readdir(listing));) {
        *is_found |= strcmp(e->d_name, name) == 0;
        *is_empty &= *e->d_name == '.';
    }
    int rc = errno ? backup_fail_system("read", directory, err) : 0;
    closedir(listing);
    return rc;
}

static int fetch_file(struct backup_store *s, uint64_t number, size_t len, struct buf *out,
                      bool *is_found, struct err *err)
{
    struct path head = path_of(s, ""), tail = head;
    const char *parent = dirname(head.s);
    bool is_empty = false;
    if (find_entry(parent, basename(tail.s), is_found, &is_empty, err))
        return err->code;
    if (is_empty)
        return err_set(err, ERR_IO_ERROR, "%s is empty, and may not be mounted", parent);

    if (*is_found && find_entry(s->place, backup_store_name_of(number).s, is_found, &is_empty, err))
        return err->code;
    return *is_found ? read_file(s, number, 0, len, out, err) : 0;
}

/* ---- writing ---- */

static int sync_dir(const char *path, struct err *err)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return backup_fail_system("open", path, err);
    int rc = fsync(fd) ? backup_fail_system("sync", path, err) : 0;
    close(fd);
    return rc;
}

static int lock_dir(struct backup_store *s, struct err *err)
{
    struct dir *d = dir_of(s);
    struct path lock = path_of(s, "lock");
    bool is_new = mkdir(s->place, 0700) == 0;
    if (!is_new && errno != EEXIST)
        return backup_fail_system("create directory", s->place, err);
    if (is_new && sync_dir(path_of(s, "..").s, err))
        return err->code;
    if (d->lock_fd < 0)
        d->lock_fd = open(lock.s, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (d->lock_fd >= 0 && flock(d->lock_fd, LOCK_EX | LOCK_NB) == 0)
        return 0;
    if (errno != EWOULDBLOCK)
        return backup_fail_system("lock", lock.s, err);
    err_set(err, ERR_OBJECT_IN_USE, "another cairnctl is writing to %s", s->place);
    return err_hint(err, "Wait for it with --wait, stop it, or use another directory.");
}

static bool has_lock(struct backup_store *s)
{
    struct stat held, named;
    return fstat(dir_of(s)->lock_fd, &held) == 0 && stat(path_of(s, "lock").s, &named) == 0 &&
           held.st_dev == named.st_dev && held.st_ino == named.st_ino;
}

static int check_lock(struct backup_store *s, bool *is_held, struct err *err)
{
    *is_held = has_lock(s);
    return 0;
}

static int begin_file(struct backup_store *s, uint64_t number, struct err *err)
{
    struct dir *d = dir_of(s);
    unlink(d->partial);
    d->number = number;
    d->fd = open(d->partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return d->fd < 0 ? backup_fail_system("create", d->partial, err) : 0;
}

static int append_bytes(struct backup_store *s, const void *data, size_t len, struct err *err)
{
    const struct dir *d = dir_of(s);
    for (size_t done = 0; done < len;) {
        ssize_t n = write(d->fd, (const uint8_t *)data + done, len - done);
        if (n <= 0)
            return backup_fail_system("write", d->partial, err);
        done += (size_t)n;
    }
    return 0;
}

static int commit_file(struct backup_store *s, struct err *err)
{
    const struct dir *d = dir_of(s);
    if (fsync(d->fd))
        return backup_fail_system("sync", d->partial, err);
    if (rename(d->partial, path_of(s, backup_store_name_of(d->number).s).s))
        return backup_fail_system("rename", d->partial, err);
    return sync_dir(s->place, err);
}

static void end_file(struct backup_store *s)
{
    struct dir *d = dir_of(s);
    if (d->fd >= 0)
        close(d->fd);
    d->fd = -1;
    if (has_lock(s)) /* Without the lock, the partial file may belong to another writer. */
        unlink(d->partial);
}

static int remove_file(struct backup_store *s, uint64_t number, struct err *err)
{
    struct path path = path_of(s, backup_store_name_of(number).s);
    return unlink(path.s) && errno != ENOENT ? backup_fail_system("delete", path.s, err) : 0;
}

static void remove_folder(struct backup_store *s)
{
    struct dir *d = dir_of(s);
    unlink(d->partial);
    unlink(path_of(s, "lock").s);
    close(d->lock_fd); /* NFS keeps a deleted file in the directory while it is open. */
    d->lock_fd = -1;
    rmdir(s->place);
}

static void close_dir(struct backup_store *s)
{
    struct dir *d = dir_of(s);
    if (d->fd >= 0)
        close(d->fd);
    if (d->lock_fd >= 0)
        close(d->lock_fd);
    free(d);
}

struct backup_store *backup_dir_open(const char *path)
{
    static const struct backup_store_ops ops = {.list = list_files,
                                                .size = find_size,
                                                .read = read_file,
                                                .lock = lock_dir,
                                                .check_lock = check_lock,
                                                .begin = begin_file,
                                                .append = append_bytes,
                                                .commit = commit_file,
                                                .end = end_file,
                                                .list_folders = list_folders,
                                                .fetch = fetch_file,
                                                .remove = remove_file,
                                                .remove_folder = remove_folder,
                                                .close = close_dir};
    struct dir *d = mem_alloc(sizeof *d);
    *d = (struct dir){.store = {.ops = &ops, .place = path}, .lock_fd = -1, .fd = -1};
    snprintf(d->partial, sizeof d->partial, "%s/partial", path);
    return &d->store;
}

/* ---- the scratch file ---- */

static int read_scratch(struct backup_store *s, uint64_t number, uint64_t at, size_t len,
                        struct buf *out, struct err *err)
{
    return read_open(dir_of(s)->fd, s->place, at, len, out, err);
}

static const char *find_scratch_dir(void)
{
    const char *tmp = getenv("TMPDIR");
    return tmp && *tmp ? tmp : P_tmpdir;
}

uint64_t backup_scratch_find_room(void)
{
    const char *path = find_scratch_dir();
    struct statfs space;
    bool is_usable = access(path, W_OK | X_OK) == 0 && statfs(path, &space) == 0;
    if (!is_usable || space.f_type == TMPFS_MAGIC)
        return 0;
    return (uint64_t)space.f_bavail * (uint64_t)space.f_frsize / 4;
}

int backup_scratch_open(struct backup_store **out, struct err *err)
{
    static const struct backup_store_ops ops = {
        .read = read_scratch, .append = append_bytes, .close = close_dir};
    struct dir *d = mem_alloc(sizeof *d);
    *d = (struct dir){.store = {.ops = &ops, .place = d->partial}, .lock_fd = -1};
    snprintf(d->partial, sizeof d->partial, "%s/cairnctl-XXXXXX", find_scratch_dir());
    d->fd = mkstemp(d->partial);
    if (d->fd < 0) {
        int rc = backup_fail_system("create", d->partial, err);
        free(d);
        return rc;
    }
    unlink(d->partial);
    *out = &d->store;
    return 0;
}

#include "client/backup/backup_chain.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"

enum { DIGITS = 10 };
static const char suffix[] = ".backup";

static uint64_t name_shard(uint64_t storage, uint16_t shard)
{
    return storage << 16 | shard;
}

static const char *name_next(struct backup_chain *c)
{
    return arena_printf(&c->arena, "%s/%0*zu%s", c->dir, DIGITS, c->n_files + 1, suffix);
}

static int load_next(struct backup_chain *c, const char *path, struct err *err)
{
    static const struct backup_file none;
    const struct backup_file *before = c->n_files ? c->files[c->n_files - 1] : &none;
    struct backup_file *f = arena_new(&c->arena, struct backup_file);
    if (backup_file_load(path, &c->arena, f, err))
        return err->code;
    if (memcmp(f->sum_before, before->sum, BACKUP_SUM_BYTES) != 0 || f->ts <= before->ts)
        return err_set(err, ERR_DATA_CORRUPTED,
                       "%s does not follow the file before: it was renamed, or is another backup's",
                       path);
    for (struct backup_run *run = f->runs; run; run = run->next)
        run->older = intmap_put(&c->shards, name_shard(run->storage, run->shard), run);
    c->files = mem_resize(c->files, (c->n_files + 1) * sizeof(struct backup_file *));
    c->files[c->n_files++] = f;
    return 0;
}

static int sync_dir(const char *dir, struct err *err)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return backup_fail_system("open", dir, err);
    int rc = fsync(fd) ? backup_fail_system("sync", dir, err) : 0;
    close(fd);
    return rc;
}

static int lock_dir(struct backup_chain *c, struct err *err)
{
    bool is_new = mkdir(c->dir, 0700) == 0;
    if (!is_new && errno != EEXIST)
        return backup_fail_system("make the directory", c->dir, err);
    if (is_new && sync_dir(arena_printf(&c->arena, "%s/..", c->dir), err))
        return err->code;
    c->lock_fd = open(c->lock, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (c->lock_fd >= 0 && flock(c->lock_fd, LOCK_EX | LOCK_NB) == 0)
        return 0;
    if (errno != EWOULDBLOCK)
        return backup_fail_system("lock", c->lock, err);
    err_set(err, ERR_OBJECT_IN_USE, "another cairnctl is writing to %s", c->dir);
    return err_hint(err, "Wait for it, stop it, or take another directory.");
}

int backup_chain_open(struct backup_chain *c, const char *dir, bool writes, struct err *err)
{
    uint64_t highest = 0;
    *c = (struct backup_chain){.dir = dir, .lock_fd = -1};
    arena_init(&c->arena, NULL);
    intmap_init(&c->shards);
    c->partial = arena_printf(&c->arena, "%s/partial", dir);
    c->lock = arena_printf(&c->arena, "%s/lock", dir);
    if (writes && lock_dir(c, err))
        return err->code;
    DIR *listing = opendir(dir);
    if (!listing)
        return errno == ENOENT ? 0 : backup_fail_system("open", dir, err);
    for (const struct dirent *e; errno = 0, (e = readdir(listing));) {
        uint64_t number = strtoull(e->d_name, NULL, 10);
        if (strspn(e->d_name, "0123456789") == DIGITS && strcmp(e->d_name + DIGITS, suffix) == 0)
            highest = number > highest ? number : highest;
    }
    int rc = errno ? backup_fail_system("read", dir, err) : 0;
    closedir(listing);
    while (!rc && c->n_files < highest && !load_next(c, name_next(c), &c->broken))
        ;
    return rc;
}

void backup_chain_close(struct backup_chain *c)
{
    if (c->lock_fd >= 0)
        close(c->lock_fd);
    free(c->files);
    intmap_done(&c->shards);
    arena_done(&c->arena);
}

const struct backup_file *backup_chain_last(const struct backup_chain *c)
{
    return c->n_files ? c->files[c->n_files - 1] : NULL;
}

const struct backup_run *backup_chain_run(const struct backup_chain *c,
                                          const struct backup_file *last, uint64_t storage,
                                          uint16_t shard)
{
    const struct backup_run *run = last ? intmap_get(&c->shards, name_shard(storage, shard)) : NULL;
    while (run && run->file->ts > last->ts)
        run = run->older;
    return run && run->kind != BACKUP_CUT ? run : NULL;
}

static bool is_in_place(const struct backup_file *f)
{
    struct stat st;
    return stat(f->path, &st) == 0 && (uint64_t)st.st_size == f->size_bytes;
}

static bool has_lock(const struct backup_chain *c)
{
    struct stat held, named;
    return fstat(c->lock_fd, &held) == 0 && stat(c->lock, &named) == 0 &&
           held.st_dev == named.st_dev && held.st_ino == named.st_ino;
}

/* Invariant 4. Who tidies up takes the oldest files or all; verify looks at those between. */
static int check_in_place(const struct backup_chain *c, struct err *err)
{
    if (has_lock(c) &&
        (!c->n_files || (is_in_place(c->files[0]) && is_in_place(c->files[c->n_files - 1]))))
        return 0;
    err_set(err, ERR_IO_ERROR, "files of %s were removed or replaced during the backup", c->dir);
    return err_hint(err, "Each file needs all before it: put them back, or begin a new directory.");
}

int backup_chain_begin(struct backup_chain *c, struct backup_file *file, struct err *err)
{
    file->fd = -1;
    if (check_in_place(c, err))
        return err->code;
    if (c->n_files)
        memcpy(file->sum_before, c->files[c->n_files - 1]->sum, BACKUP_SUM_BYTES);
    unlink(c->partial);
    file->path = c->partial;
    file->fd = open(c->partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return file->fd < 0 ? backup_fail_system("create", c->partial, err) : 0;
}

int backup_chain_commit(struct backup_chain *c, struct err *err)
{
    const char *path = name_next(c);
    if (check_in_place(c, err))
        return err->code;
    if (rename(c->partial, path))
        return backup_fail_system("rename", c->partial, err);
    return sync_dir(c->dir, err) ? err->code : load_next(c, path, err);
}

void backup_chain_end(struct backup_chain *c, struct backup_file *file)
{
    if (file->fd >= 0)
        close(file->fd);
    file->fd = -1;
    if (has_lock(c))
        unlink(c->partial);
}

/* child_process.c: starts and watches a child process on Linux. */
#include "base/os/child_process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/os/mem_trim.h"

/* Returns 0 or an errno value. The child gets its own process group, so that Ctrl-C reaches only
 * the parent, which then ends the child in order. */
static int spawn(const char *path, const char *const *argv, int input_fd, int output_fd, pid_t *pid)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, output_fd, STDOUT_FILENO);
    if (input_fd >= 0)
        posix_spawn_file_actions_adddup2(&actions, input_fd, STDIN_FILENO);
    else
        posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
#if __GLIBC_PREREQ(2, 34)
    posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
#endif
    posix_spawnattr_init(&attributes);
    sigemptyset(&none);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
    int failure = posix_spawn(pid, path, &actions, &attributes, (char *const *)argv, environ);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&actions);
    return failure;
}

static int open_proc_file(int pid, const char *name, int flags)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/%s", pid, name);
    return open(path, flags | O_CLOEXEC);
}

void child_process_attract_oom_killer(int pid)
{
    int fd = open_proc_file(pid, "oom_score_adj", O_WRONLY);
    if (fd < 0)
        return;
    (void)!write(fd, "1000", strlen("1000"));
    close(fd);
}

static uint64_t measure_child(int pid)
{
    int fd = open_proc_file(pid, "statm", O_RDONLY);
    if (fd < 0)
        return 0;
    uint64_t bytes = mem_trim_read_resident(fd);
    close(fd);
    return bytes;
}

static void set_resident(struct child_process *child, uint64_t bytes)
{
    if (bytes != child->resident_bytes)
        mem_trim_count_children((int64_t)(bytes - child->resident_bytes));
    child->resident_bytes = bytes;
}

static int start(const char *path, const char *const *argv, int input_fd, struct child_process *out,
                 struct err *err)
{
    int fds[2];
    if (pipe2(fds, O_CLOEXEC) != 0)
        return err_set(err, ERR_SYSTEM_ERROR, "could not start %s: %s", argv[0], strerror(errno));
    int failure =
        fcntl(fds[0], F_SETFL, O_NONBLOCK) ? errno : spawn(path, argv, input_fd, fds[1], &out->pid);
    close(fds[1]);
    if (failure) {
        close(fds[0]);
        return err_set(err, ERR_SYSTEM_ERROR, "could not start %s: %s", path, strerror(failure));
    }
    *out = (struct child_process){out->pid, fds[0], .lifeline_fd = -1};
    child_process_attract_oom_killer(out->pid);
    return 0;
}

int child_process_start(const char *const *argv, struct buf_reader input, struct child_process *out,
                        struct err *err)
{
    char path[PATH_MAX + NAME_MAX] = "";
    char *slash = readlink("/proc/self/exe", path, PATH_MAX - 1) > 0 ? strrchr(path, '/') : NULL;
    if (!slash)
        return err_set(err, ERR_SYSTEM_ERROR, "could not start %s: %s", argv[0], strerror(errno));
    snprintf(slash + 1, NAME_MAX, "%s", argv[0]);
    size_t len = buf_reader_left(&input);
    if (!len)
        return start(path, argv, -1, out, err);

    /* Unlike a pipe, a file in memory takes any input without waiting for the child. */
    int fd = memfd_create("input", MFD_CLOEXEC);
    int rc = fd >= 0 && pwrite(fd, input.at, len, 0) == (ssize_t)len
                 ? start(path, argv, fd, out, err)
                 : err_set(err, ERR_SYSTEM_ERROR, "could not start %s: %s", path, strerror(errno));
    if (fd >= 0)
        close(fd);
    return rc;
}

int child_process_start_shell(const char *line, struct child_process *out, struct err *err)
{
    /* A watcher reads a pipe to which nothing is written. The pipe closes when this process ends,
     * even by SIGKILL, and the watcher then kills the command's process group. */
    static const char script[] = "exec 3<&0 </dev/null\n"
                                 "{ read -r _ <&3; kill -s KILL 0; } >/dev/null &\n"
                                 "/bin/sh -c \"$1\" 3<&-\n"
                                 "status=$?; kill -s KILL $!; wait; exit $status";
    int fds[2];
    if (pipe2(fds, O_CLOEXEC) != 0)
        return err_set(err, ERR_SYSTEM_ERROR, "could not start sh: %s", strerror(errno));
    int rc =
        start("/bin/sh", (const char *[]){"sh", "-c", script, "sh", line, NULL}, fds[0], out, err);
    close(fds[0]);
    if (rc)
        close(fds[1]);
    else
        out->lifeline_fd = fds[1];
    return rc;
}

bool child_process_poll(struct child_process *child, struct buf *output, int *status)
{
    enum { BLOCKS_MAX = 256 }; /* They hold more than a pipe, but end an endless output. */
    char block[4096];
    ssize_t got;
    int state = 0;
    pid_t ended = waitpid(child->pid, &state, WNOHANG);
    for (int i = 0; i < BLOCKS_MAX && (got = read(child->output_fd, block, sizeof block)) > 0; i++)
        buf_put(output, block, (size_t)got);

    set_resident(child, ended || child->is_killed ? 0 : measure_child(child->pid));
    if (!ended)
        return false;

    close(child->output_fd);
    if (child->lifeline_fd >= 0)
        close(child->lifeline_fd);
    *status = WIFEXITED(state) ? WEXITSTATUS(state) : -WTERMSIG(state);
    return true;
}

void child_process_kill(struct child_process *child)
{
    kill(-child->pid, SIGKILL);

    /* The caller may give up on a child that is stuck, so its charge ends here. */
    child->is_killed = true;
    set_resident(child, 0);
}

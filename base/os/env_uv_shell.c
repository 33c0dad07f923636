/* env_uv_shell.c: starts a shell command and polls for its exit. */
#include "base/os/env_uv_shell.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"

#define POLL_NS UINT64_C(10000000)

static bool is_overridden(const char *entry, const char *const *variables)
{
    for (; *variables; variables++)
        if (strncmp(entry, *variables, strcspn(*variables, "=") + 1) == 0)
            return true;
    return false;
}

static char **merge_environment(const char *const *variables)
{
    size_t count = 0, inherited = 0;
    while (variables[count])
        count++;
    while (environ[inherited])
        inherited++;
    char **merged = mem_zalloc(count + inherited + 1, sizeof *merged);
    memcpy(merged, variables, count * sizeof *merged);
    for (size_t i = 0; i < inherited; i++)
        if (!is_overridden(environ[i], variables))
            merged[count++] = environ[i];
    return merged;
}

int env_uv_shell_spawn(const char *line, char **environment, int out_fd, pid_t *pid)
{
    char shell[] = "sh", option[] = "-c";
    char *argv[] = {shell, option, (char *)line, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attr;
    sigset_t signals;
    posix_spawn_file_actions_init(&actions);
    if (out_fd >= 0)
        posix_spawn_file_actions_adddup2(&actions, out_fd, STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawnattr_init(&attr);
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attr, &signals);
    sigaddset(&signals, SIGPIPE);
    posix_spawnattr_setsigdefault(&attr, &signals);
    posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF |
                                        POSIX_SPAWN_SETPGROUP);
    int failure = posix_spawn(pid, "/bin/sh", &actions, &attr, argv, environment);
    posix_spawnattr_destroy(&attr);
    posix_spawn_file_actions_destroy(&actions);
    return failure;
}

int env_uv_shell_run(struct task *task, const char *line, const char *const *variables,
                     struct err *err)
{
    char **environment = merge_environment(variables);
    pid_t pid = 0, ended = 0;
    int status = 0, failure = env_uv_shell_spawn(line, environment, -1, &pid);
    free(environment);
    while (!failure && !(ended = waitpid(pid, &status, WNOHANG))) {
        if (task_sleep(task, POLL_NS, err)) {
            kill(-pid, SIGKILL);
            waitpid(pid, NULL, 0);
            return err->code;
        }
    }
    if (failure || ended < 0)
        return err_set(err, ERR_SYSTEM_ERROR, "could not run /bin/sh: %s",
                       strerror(failure ? failure : errno));
    if (!status)
        return 0;
    return err_set(err, ERR_SYSTEM_ERROR, "the command ended with %s %d",
                   WIFEXITED(status) ? "status" : "signal",
                   WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
}

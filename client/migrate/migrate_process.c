/* migrate_process.c: the import's clock, output and child processes. */
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <time.h>

#include "client/migrate/migrate_int.h"

int64_t migrate_clock_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

void migrate_print(const char *step, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    printf("%-12s ", step);
    vprintf(fmt, args);
    va_end(args);
    putchar('\n');
    fflush(stdout);
}

int migrate_spawn(const char *const *argv, char **environment, const int fds[3], struct err *err)
{
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status = 0;
    posix_spawn_file_actions_init(&actions);
    for (int i = 0; i < 3; i++)
        posix_spawn_file_actions_adddup2(&actions, fds[i], i);
    int failure = posix_spawnp(&pid, argv[0], &actions, NULL, (char *const *)argv, environment);
    posix_spawn_file_actions_destroy(&actions);
    if (failure || waitpid(pid, &status, 0) < 0)
        return err_set(err, ERR_SYSTEM_ERROR, "could not run %s: %s", argv[0],
                       strerror(failure ? failure : errno));
    if (status)
        return err_set(err, ERR_SYSTEM_ERROR, "%s failed with exit status %d", argv[0],
                       WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
    return 0;
}

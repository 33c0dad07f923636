/* env_uv_shell.h: runs a shell command as a child process while a fiber waits for it. */
#ifndef CAIRN_BASE_OS_ENV_UV_SHELL_H
#define CAIRN_BASE_OS_ENV_UV_SHELL_H

#include <sys/types.h>

#include "base/runtime/env.h"

/* Runs `line` with /bin/sh in a process group of its own. The command inherits the standard output,
 * the standard error and the environment, in which the NULL-terminated list of NAME=VALUE strings
 * in `variables` takes precedence. Fails with system_error (58000) unless the command
 * exits with 0. If the task is canceled, the process group is killed. */
MUST_CHECK int env_uv_shell_run(struct task *task, const char *line, const char *const *variables,
                                struct err *err);
/* Only starts the command, with the signals that the server blocks or ignores restored. Its output
 * goes to `out_fd` unless that is -1. Returns 0 or an errno value. */
int env_uv_shell_spawn(const char *line, char **environment, int out_fd, pid_t *pid);

#endif

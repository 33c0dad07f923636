/* child_process.h: runs another of Cairn's programs or a command, and collects its output. */
#ifndef CAIRN_BASE_OS_CHILD_PROCESS_H
#define CAIRN_BASE_OS_CHILD_PROCESS_H

#include "base/buf.h"
#include "base/err.h"

struct child_process {
    int pid, output_fd;
    int lifeline_fd;         /* Closing it kills a command. It is -1 for a program. */
    uint64_t resident_bytes; /* Each poll measures it, and charges it to the memory budget. */
    bool is_killed;
};

/* Starts the program argv[0] from the directory of the running program, with the same environment.
 * Its standard input has `input`, which other users cannot see, unlike the arguments. Its standard
 * error is /dev/null. The call blocks while it loads. */
int child_process_start(const char *const *argv, struct buf_reader input, struct child_process *out,
                        struct err *err) MUST_CHECK;
/* Acts as child_process_start, but runs a command line with /bin/sh. The command is killed if this
 * process ends first. If a signal ends it, its status is 128 plus the number of the signal. */
int child_process_start_shell(const char *line, struct child_process *out,
                              struct err *err) MUST_CHECK;
/* Appends the child's new output without waiting. If the child has ended, releases it, sets *status
 * to its exit status or to the negated number of the signal that ended it, and returns true. */
bool child_process_poll(struct child_process *child, struct buf *output, int *status);
/* Sends SIGKILL to the child's process group. The caller continues to poll. */
void child_process_kill(struct child_process *child);
/* Makes the kernel kill this process rather than the node if the memory runs out. That is already
 * so for the children that this module starts. */
void child_process_attract_oom_killer(int pid);

#endif

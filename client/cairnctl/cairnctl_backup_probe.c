/* cairnctl_backup_probe.c: writes, finds or removes an empty file for a node. */
#include "client/cairnctl/cairnctl_backup_probe.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cairnctl/cairnctl_arguments.h"

/* Like a backup, it creates the directory but not its parent, which may be a missing mount. */
static bool write_file(const char *path)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", path);
    if (mkdir(dirname(copy), 0700) != 0 && errno != EEXIST)
        return false;

    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return fd >= 0 && close(fd) == 0;
}

int ctl_backup_probe_main(int argc, char **argv)
{
    struct ctl_arguments a;
    if (ctl_arguments_read(argc, argv, 2, 2, &a))
        return CTL_WRONG_ARGUMENTS;

    const char *action = a.operands[0], *path = a.operands[1];
    bool is_done;
    if (strcmp(action, "write") == 0)
        is_done = write_file(path);
    else if (strcmp(action, "find") == 0)
        is_done = access(path, R_OK) == 0;
    else if (strcmp(action, "remove") == 0)
        is_done = unlink(path) == 0;
    else
        return ctl_arguments_refuse(&a, "the action must be write, find or remove");

    if (!is_done)
        printf("%s", strerror(errno));
    return is_done ? CTL_DONE : CTL_REFUSED;
}

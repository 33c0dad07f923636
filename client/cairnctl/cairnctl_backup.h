/* cairnctl_backup.h: the command lines of `cairnctl backup` and `cairnctl restore`; the work is
 * done in client/backup. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_BACKUP_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_BACKUP_H

#include <stdbool.h>

bool ctl_backup_is_meant(int argc, char **argv);
/* Returns the exit status. */
int ctl_backup_main(int argc, char **argv);

#endif

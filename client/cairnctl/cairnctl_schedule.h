/* cairnctl_schedule.h: the commands for scheduled backups (backup-restore.md). */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SCHEDULE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SCHEDULE_H

int ctl_schedule_main(int argc, char **argv);
int ctl_unschedule_main(int argc, char **argv);
int ctl_backup_status_main(int argc, char **argv);
/* Prints a line with the age of the last backup in a node's status, unless the cluster has neither
 * a backup nor a schedule. */
void ctl_print_backup_age(const char *status);

#endif

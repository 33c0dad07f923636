/* cairnctl_backup_probe.h: `cairnctl backup probe`, with which the nodes test whether they share a
 * directory. It prints the cause of a failure to standard output, which the node reads. */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_BACKUP_PROBE_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_BACKUP_PROBE_H

int ctl_backup_probe_main(int argc, char **argv);

#endif

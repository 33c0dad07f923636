/* cairnctl_check.h: `cairnctl check`, which runs a job for each database or named table.
 *
 * In a cluster without jobs, it calls cairn_check() for one table after another.
 */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_CHECK_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_CHECK_H

/* Runs `cairnctl check` with the arguments in `argv` and returns the exit status. */
int ctl_check_main(int argc, char **argv);

#endif

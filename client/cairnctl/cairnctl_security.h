/* cairnctl_security.h: the cairnctl commands `user`, `token`, `cert` and `rules` (tls.md). */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SECURITY_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SECURITY_H

#include <stdbool.h>

/* Returns true if the first argument that is not an option is `user`, `token`, `cert` or `rules`.
 */
bool ctl_security_is_meant(int argc, char **argv);
/* Runs the security command in `argv` and returns its exit status, an enum ctl_exit. */
int ctl_security_main(int argc, char **argv);

#endif

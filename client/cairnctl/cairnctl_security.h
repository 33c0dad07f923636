/* cairnctl_security.h: the cairnctl commands `token`, `cert`, `rules` and `maps` (tls.md). */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SECURITY_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SECURITY_H

/* Runs the security command in `argv` and returns its exit status, an enum ctl_exit. */
int ctl_security_main(int argc, char **argv);

#endif

/* cairnctl_security.h: cairnctl user, token, cert and rules (tls.md). */
#ifndef CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SECURITY_H
#define CAIRN_CLIENT_CAIRNCTL_CAIRNCTL_SECURITY_H

#include <stdbool.h>

/* Is the first word that is no option one of these four? */
bool ctl_security_is_meant(int argc, char **argv);
/* Returns an enum ctl_exit. */
int ctl_security_main(int argc, char **argv);

#endif

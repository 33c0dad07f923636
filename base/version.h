/* version.h: the release number and the commit of this build. */
#ifndef CAIRN_BASE_VERSION_H
#define CAIRN_BASE_VERSION_H

/* Release 0.N has cluster version N (RPC_LEVEL). Packages and archives take their version from this
 * line, and `make chart-version` copies it to the Helm chart. */
#define CAIRN_VERSION "0.16"

/* Returns the abbreviated commit that was built, or "unknown". base/rules.mk generates it. */
const char *version_commit(void);

#endif

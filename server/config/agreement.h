/* agreement.h: compares PostgreSQL's settings that describe a server with a node's options.
 *
 * The options alone decide where a node listens, where its data is, and whether it uses TLS. A
 * configuration from PostgreSQL says the same with settings. It is accepted if the node does what
 * those settings say, or is reachable for fewer clients. Otherwise the node must not start.
 */
#ifndef CAIRN_SERVER_CONFIG_AGREEMENT_H
#define CAIRN_SERVER_CONFIG_AGREEMENT_H

#include "server/config/options.h"

/* Fails with config_file_error (F0000) if the setting contradicts the options. Settings that do not
 * describe the server always pass. */
MUST_CHECK int agreement_check(const struct options *options, const char *name, const char *value,
                               struct err *err);

#endif

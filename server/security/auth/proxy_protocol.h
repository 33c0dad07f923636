/* proxy_protocol.h: the receiving side of HAProxy's PROXY protocol, with which a load balancer
 * names the client of a connection. The header precedes all other bytes, including those of TLS.
 *
 * Version 1 is a line of at most 107 bytes:
 *
 *     PROXY TCP4|TCP6 SOURCE DESTINATION SOURCE_PORT DESTINATION_PORT CR LF
 *     PROXY UNKNOWN ... CR LF
 *
 * Version 2 is binary, with numbers in network byte order:
 *
 *      0  the signature, 12 bytes
 *     12  the version (2) in the high four bits, and LOCAL (0) or PROXY (1) in the low four
 *     13  the address family in the high four bits, and the transport in the low four
 *     14  the number of bytes that follow, 2 bytes
 *     16  the source and destination addresses, their ports, and TLVs, which are skipped
 *
 * Invariants:
 * 1. The address of the TCP peer alone decides whether a header is read. A listed peer must send
 *    one, and no other peer can.
 * 2. A listed peer's connection is never local (env_local.h), whatever its header says.
 * 3. The addresses from which this machine's programs connect by default are never those of a
 *    proxy. No list can therefore lock out cairnctl or the node's backups on this machine.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_PROXY_PROTOCOL_H
#define CAIRN_SERVER_SECURITY_AUTH_PROXY_PROTOCOL_H

#include "base/buf.h"
#include "base/runtime/env_local.h"

enum { PROXY_NETWORKS_MAX = 64, PROXY_HEADER_BYTES_MAX = 4096, PROXY_CLIENT_BYTES = 64 };

struct proxy_network {
    uint8_t address[16]; /* IPv4 is stored as ::ffff:a.b.c.d. */
    uint8_t bit_count;
};

struct proxy_list {
    struct proxy_network networks[PROXY_NETWORKS_MAX];
    uint32_t count;
    const struct env_local *local;
    void (*set_proxied)(struct sock *sock, const char *client); /* See env_uv_proxy.h. */
};

/* Adds addresses and networks such as "10.0.0.7,fd00::/64" to the list. Fails with
 * invalid_parameter_value (22023) if one is malformed or includes 127.0.0.1 or ::1. */
MUST_CHECK int proxy_list_parse(const char *text, struct proxy_list *list, struct err *err);
/* Returns true if a new connection, which has no TLS yet, comes from a proxy. `list` may be NULL.
 */
bool proxy_list_has_peer(const struct proxy_list *list, const struct sock *sock);

enum proxy_status {
    PROXY_COMPLETE,
    PROXY_INCOMPLETE,
    PROXY_ABSENT, /* The bytes start with neither signature. */
    PROXY_MALFORMED,
};

struct proxy_header {
    /* The size of a complete header. For an incomplete one, the least size that it can have. */
    size_t size_bytes;
    /* The client in the format of sock_peer, or "" if the header names no TCP client. */
    char client[PROXY_CLIENT_BYTES];
};

/* Parses the header at the start of `len` bytes. */
enum proxy_status proxy_header_parse(const uint8_t *data, size_t len, struct proxy_header *out);
/* Reads the header of a proxy's connection, and no byte beyond it. sock_peer then returns the
 * client. `in` must be empty, and keeps what was read unless the result is PROXY_COMPLETE. The
 * result is PROXY_INCOMPLETE if the connection ends or the task is canceled, which is how the
 * caller limits the time. */
enum proxy_status proxy_header_read(struct task *task, const struct proxy_list *list,
                                    struct sock *sock, struct buf *in);
/* Logs that a proxy's connection is refused for an absent or malformed header, and returns
 * protocol_violation (08P01). */
int proxy_header_refuse(struct log *log, const struct sock *sock, enum proxy_status status,
                        struct err *err);
/* Logs it if the first bytes from a peer that is no proxy look like a header. The caller refuses
 * them like any other malformed message. */
void proxy_header_log_unlisted(struct log *log, const struct sock *sock, const uint8_t *data,
                               size_t len);

#endif

/* proxy_protocol.c: matches the list of proxies, and parses and reads PROXY headers. */
#include "server/security/auth/proxy_protocol.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/runtime/log.h"
#include "server/security/auth/hba.h"

enum { V4_AT = 12, V1_BYTES_MIN = 15, V1_BYTES_MAX = 107, V2_HEAD_BYTES = 16 };
enum { V2_LOCAL = 0x20, V2_PROXY = 0x21, V2_TCP4 = 0x11, V2_TCP6 = 0x21 };

static const uint8_t v4_prefix[V4_AT] = {[10] = 0xff, 0xff};
static const char v1_signature[] = "PROXY ", v2_signature[] = "\r\n\r\n\0\r\nQUIT\n";

static bool is_v4(const uint8_t address[16])
{
    return memcmp(address, v4_prefix, V4_AT) == 0;
}

/* Parses a decimal number without a sign or leading zeros. Returns -1 unless it is at most `max`.
 */
static long parse_number(const char *text, long max)
{
    size_t len = strlen(text);
    if (!len || len > 5 || strspn(text, "0123456789") != len || (len > 1 && *text == '0'))
        return -1;
    long number = strtol(text, NULL, 10);
    return number <= max ? number : -1;
}

/* ---- the list ---- */

static bool contains(const struct proxy_network *network, const uint8_t address[16])
{
    for (unsigned i = 0; i < network->bit_count; i++)
        if ((network->address[i / 8] ^ address[i / 8]) & 0x80 >> i % 8)
            return false;
    return is_v4(network->address) == is_v4(address);
}

static bool parse_network(const char *text, size_t len, struct proxy_network *out)
{
    char host[PROXY_CLIENT_BYTES];
    if (len >= sizeof host)
        return false;
    snprintf(host, sizeof host, "%.*s", (int)len, text);
    char *slash = strchr(host, '/');
    long max = strchr(host, ':') ? 128 : 32, bit_count = slash ? parse_number(slash + 1, max) : max;
    if (slash)
        *slash = 0;
    out->bit_count = (uint8_t)(128 - max + bit_count);
    return bit_count >= 0 && rule_address_parse(host, out->address);
}

int proxy_list_parse(const char *text, struct proxy_list *list, struct err *err)
{
    static const uint8_t own_v4[16] = {[10] = 0xff, 0xff, 127, 0, 0, 1}, own_v6[16] = {[15] = 1};
    for (size_t len; (len = strcspn(text += strspn(text, ", "), ", ")); text += len) {
        struct proxy_network network;
        if (!parse_network(text, len, &network)) {
            err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid address \"%.*s\" in --proxy-from",
                    (int)len, text);
            return err_hint(err,
                            "Write numeric addresses or networks, as in 10.0.0.7,10.1.0.0/28.");
        }
        if (contains(&network, own_v4) || contains(&network, own_v6)) {
            err_set(err, ERR_INVALID_PARAMETER_VALUE,
                    "\"%.*s\" in --proxy-from would lock out cairnctl and the other clients on "
                    "this machine",
                    (int)len, text);
            return err_hint(err, "List only the proxies. Let a proxy on this machine connect from "
                                 "another address, as with \"source 127.0.0.2\" in HAProxy.");
        }
        if (list->count == PROXY_NETWORKS_MAX)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "--proxy-from has more than %d entries", PROXY_NETWORKS_MAX);
        list->networks[list->count++] = network;
    }
    return 0;
}

bool proxy_list_has_peer(const struct proxy_list *list, const struct sock *sock)
{
    if (!list)
        return false;
    const char *peer = sock_peer(sock), *start = peer + (*peer == '[');
    char host[PROXY_CLIENT_BYTES];
    uint8_t address[16];
    bool is_listed = false;
    snprintf(host, sizeof host, "%.*s", (int)strcspn(start, start == peer ? ":" : "%]"), start);
    if (!rule_address_parse(host, address))
        return false;
    for (uint32_t i = 0; i < list->count; i++)
        is_listed |= contains(&list->networks[i], address);
    if (!is_listed || (is_v4(address) && address[V4_AT] == 127))
        return is_listed;
    /* A listed network may include the address at which this node was reached. */
    struct local_peer local;
    list->local->peer(sock, &local);
    return !local.is_here;
}

/* ---- the header ---- */

static void format_client(const uint8_t address[16], unsigned port, struct proxy_header *out)
{
    char host[RULE_ADDRESS_BYTES];
    rule_address_text(address, host);
    snprintf(out->client, sizeof out->client, is_v4(address) ? "%s:%u" : "[%s]:%u", host, port);
}

/* An IPv4 address must have its canonical form, which has no leading zeros. */
static bool parse_v1_address(const char *text, bool is_v6, uint8_t out[16])
{
    char canonical[RULE_ADDRESS_BYTES];
    if (is_v6 != (strchr(text, ':') != NULL) || !rule_address_parse(text, out))
        return false;
    rule_address_text(out, canonical);
    return is_v6 || strcmp(text, canonical) == 0;
}

static enum proxy_status parse_v1(const uint8_t *data, size_t len, struct proxy_header *out)
{
    enum { FAMILY = 1, SOURCE, DESTINATION, SOURCE_PORT, DESTINATION_PORT, FIELD_COUNT };
    const uint8_t *end = memmem(data, len < V1_BYTES_MAX ? len : V1_BYTES_MAX, "\r\n", 2);
    if (!end) {
        out->size_bytes = len < V1_BYTES_MIN ? V1_BYTES_MIN : len + 1;
        return len < V1_BYTES_MAX && !memchr(data, '\n', len) ? PROXY_INCOMPLETE : PROXY_MALFORMED;
    }
    size_t line_len = (size_t)(end - data);
    char line[V1_BYTES_MAX] = "", *rest = memcpy(line, data, line_len);
    out->size_bytes = line_len + 2;
    if (strcspn(line, "\r\n") != line_len)
        return PROXY_MALFORMED;
    const char *fields[FIELD_COUNT];
    for (int i = 0; i < FIELD_COUNT; i++)
        fields[i] = rest ? strsep(&rest, " ") : "";
    if (strcmp(fields[FAMILY], "UNKNOWN") == 0)
        return PROXY_COMPLETE;
    bool is_v6 = strcmp(fields[FAMILY], "TCP6") == 0;
    uint8_t address[16];
    long port = parse_number(fields[SOURCE_PORT], UINT16_MAX);
    if (rest || (!is_v6 && strcmp(fields[FAMILY], "TCP4") != 0) || port < 0 ||
        parse_number(fields[DESTINATION_PORT], UINT16_MAX) < 0)
        return PROXY_MALFORMED;
    if (!parse_v1_address(fields[DESTINATION], is_v6, address) ||
        !parse_v1_address(fields[SOURCE], is_v6, address))
        return PROXY_MALFORMED;
    format_client(address, (unsigned)port, out);
    return PROXY_COMPLETE;
}

static enum proxy_status parse_v2(const uint8_t *data, size_t len, struct proxy_header *out)
{
    enum { COMMAND_AT = 12, PROTOCOL_AT, LENGTH_AT, FAMILY_MAX = 3, TRANSPORT_MAX = 2 };
    out->size_bytes = V2_HEAD_BYTES;
    if (len < V2_HEAD_BYTES)
        return PROXY_INCOMPLETE;
    uint8_t command = data[COMMAND_AT], protocol = command == V2_LOCAL ? 0 : data[PROTOCOL_AT];
    size_t address_bytes = protocol == V2_TCP4 ? 4 : protocol == V2_TCP6 ? 16 : 0;
    out->size_bytes += load_be16(data + LENGTH_AT);
    if ((command != V2_LOCAL && command != V2_PROXY) || protocol >> 4 > FAMILY_MAX ||
        (protocol & 0xf) > TRANSPORT_MAX || out->size_bytes > PROXY_HEADER_BYTES_MAX ||
        (address_bytes && out->size_bytes < V2_HEAD_BYTES + 2 * address_bytes + 4))
        return PROXY_MALFORMED;
    if (len < out->size_bytes)
        return PROXY_INCOMPLETE;
    if (address_bytes) {
        uint8_t address[16];
        memcpy(address, v4_prefix, V4_AT);
        memcpy(address + sizeof address - address_bytes, data + V2_HEAD_BYTES, address_bytes);
        format_client(address, load_be16(data + V2_HEAD_BYTES + 2 * address_bytes), out);
    }
    return PROXY_COMPLETE;
}

static bool may_start_with(const uint8_t *data, size_t len, const char *signature, size_t size)
{
    return memcmp(data, signature, len < size ? len : size) == 0;
}

enum proxy_status proxy_header_parse(const uint8_t *data, size_t len, struct proxy_header *out)
{
    *out = (struct proxy_header){.size_bytes = V1_BYTES_MIN};
    if (!len)
        return PROXY_INCOMPLETE;
    if (may_start_with(data, len, v1_signature, sizeof v1_signature - 1))
        return parse_v1(data, len, out);
    if (may_start_with(data, len, v2_signature, sizeof v2_signature - 1))
        return parse_v2(data, len, out);
    return PROXY_ABSENT;
}

enum proxy_status proxy_header_read(struct task *task, const struct proxy_list *list,
                                    struct sock *sock, struct buf *in)
{
    struct proxy_header header;
    enum proxy_status status;
    while ((status = proxy_header_parse(in->data, in->len, &header)) == PROXY_INCOMPLETE) {
        struct err ignored;
        size_t wanted = header.size_bytes - in->len, got = 0;
        buf_reserve(in, wanted);
        if (sock_read(task, sock, in->data + in->len, wanted, &got, &ignored) || !got)
            break;
        in->len += got;
    }
    list->set_proxied(sock, header.client);
    if (status == PROXY_COMPLETE)
        buf_reset(in);
    return status;
}

int proxy_header_refuse(struct log *log, const struct sock *sock, enum proxy_status status,
                        struct err *err)
{
    err_set(err, ERR_PROTOCOL_VIOLATION,
            "%s is listed in --proxy-from, but its PROXY protocol header is %s", sock_peer(sock),
            status == PROXY_ABSENT ? "missing" : "malformed or too long");
    log_event(log, LOG_INFO, "proxy_header_refused", LOG_TEXT("reason", err->message));
    return err_hint(err,
                    "Enable the PROXY protocol in the proxy, or connect from another address.");
}

void proxy_header_log_unlisted(struct log *log, const struct sock *sock, const uint8_t *data,
                               size_t len)
{
    enum { TELLING_BYTES = 4, REASON_BYTES = 160 };
    struct proxy_header header;
    char reason[REASON_BYTES];
    if (len < TELLING_BYTES || proxy_header_parse(data, len, &header) == PROXY_ABSENT)
        return;
    snprintf(reason, sizeof reason,
             "%s sent a PROXY protocol header, but is not listed in --proxy-from", sock_peer(sock));
    log_event(log, LOG_INFO, "proxy_header_refused", LOG_TEXT("reason", reason));
}

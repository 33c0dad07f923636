#include "client/cairnctl_ask.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { PATIENCE_S = 3, WHY_MAX = 200 };

struct url {
    char host[256];
    char port[16];
};

/* host:port, [v6]:port, with or without http:// and a path behind. */
static bool split_url(const char *text, struct url *url)
{
    if (strncmp(text, "http://", 7) == 0)
        text += 7;
    size_t len = strcspn(text, "/");
    const char *colon = memrchr(text, ':', len);
    if (!colon || colon == text || colon + 1 == text + len)
        return false;
    size_t host_len = (size_t)(colon - text);
    if (*text == '[' && text[host_len - 1] == ']') {
        text++;
        host_len -= 2;
    }
    if (host_len >= sizeof url->host)
        return false;
    snprintf(url->host, sizeof url->host, "%.*s", (int)host_len, text);
    snprintf(url->port, sizeof url->port, "%.*s", (int)strcspn(colon + 1, "/"), colon + 1);
    return true;
}

static int connect_to(const struct url *url, char why[WHY_MAX])
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list = NULL;
    int rc = getaddrinfo(url->host, url->port, &hints, &list);
    if (rc) {
        snprintf(why, WHY_MAX, "%s", gai_strerror(rc));
        return -1;
    }
    int fd = -1;
    for (struct addrinfo *a = list; a && fd < 0; a = a->ai_next) {
        fd = socket(a->ai_family, a->ai_socktype, a->ai_protocol);
        struct timeval limit = {.tv_sec = PATIENCE_S};
        if (fd >= 0) {
            setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
            setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
        }
        if (fd < 0 || connect(fd, a->ai_addr, a->ai_addrlen)) {
            snprintf(why, WHY_MAX, "%s",
                     errno == EINPROGRESS ? "no answer in time" : strerror(errno));
            if (fd >= 0)
                close(fd);
            fd = -1;
        }
    }
    freeaddrinfo(list);
    return fd;
}

const char *ctl_ask_urls(const char *given)
{
    const char *env = getenv("CAIRN_URL");
    return given ? given : env && *env ? env : "http://127.0.0.1:7480";
}

const char *ctl_ask(const char *address, const char *path, struct buf *in, char why[WHY_MAX])
{
    struct url url;
    if (!split_url(address, &url)) {
        snprintf(why, WHY_MAX, "not an address like http://host:port");
        return NULL;
    }
    int fd = connect_to(&url, why);
    if (fd < 0)
        return NULL;
    char request[400];
    int n = snprintf(request, sizeof request,
                     "GET %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", path, url.host);
    ssize_t got = write(fd, request, (size_t)n) == n ? 1 : -1;
    buf_reset(in);
    while (got > 0) {
        buf_reserve(in, 65536);
        got = read(fd, in->data + in->len, 65536);
        in->len += got > 0 ? (size_t)got : 0;
    }
    snprintf(why, WHY_MAX, "%s",
             got == 0 ? "the answer is not one of a Cairn node's" : "no answer in time");
    close(fd);
    const char *text = buf_text(in), *body = strstr(text, "\r\n\r\n");
    bool ok = got == 0 && body && strncmp(text, "HTTP/1.", 7) == 0;
    return ok && strncmp(text + 8, " 200", 4) == 0 ? body + 4 : NULL;
}

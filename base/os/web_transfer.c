#include "base/os/web_transfer.h"

static size_t take_bytes(const char *data, size_t size, size_t count, void *arg)
{
    const struct web_transfer *t = arg;
    size_t len = size * count;
    if (t->answer->len + len > t->answer_bytes_max)
        return 0;
    buf_put(t->answer, data, len);
    return len;
}

CURLcode web_transfer_set_up(struct web_transfer *t, CURL *handle,
                             CURLcode (*set)(CURL *, CURLoption, ...))
{
    set(handle, CURLOPT_NOSIGNAL, 1L);
    set(handle, CURLOPT_HTTPHEADER, t->headers);
    set(handle, CURLOPT_WRITEFUNCTION, take_bytes);
    set(handle, CURLOPT_WRITEDATA, t);
    set(handle, CURLOPT_ERRORBUFFER, t->reason);

    set(handle, CURLOPT_TIMEOUT_MS, t->timeout_ms);
    set(handle, CURLOPT_CONNECTTIMEOUT_MS, t->connect_timeout_ms);
    set(handle, CURLOPT_XFERINFOFUNCTION, t->should_abort);
    set(handle, CURLOPT_XFERINFODATA, t->context);
    set(handle, CURLOPT_NOPROGRESS, (long)!t->should_abort);

    CURLcode code = t->is_direct ? set(handle, CURLOPT_PROXY, "") : CURLE_OK;
    if (!code && t->form)
        code = set(handle, CURLOPT_POSTFIELDS, t->form);
    if (!code && t->ca_file)
        code = set(handle, CURLOPT_CAINFO, t->ca_file);
    if (!code && t->ca_file && t->trusts_only_ca_file)
        code = set(handle, CURLOPT_CAPATH, (const char *)NULL);

    /* The URL comes last, so that a handle that lacks an option cannot send a request. */
    return code ? code : set(handle, CURLOPT_URL, t->url);
}

/* oauth_bearer.c: parses and writes the messages of OAUTHBEARER. */
#include "server/security/auth/oauth_bearer.h"

#include <string.h>
#include <strings.h>

#include "base/json/json.h"

static int refuse_malformed(const char *detail, struct err *err)
{
    err_set(err, ERR_PROTOCOL_VIOLATION, "malformed OAUTHBEARER message");
    return err_detail(err, "%s", detail);
}

static int check_pair(const char *pair, struct err *err)
{
    size_t key_len = strspn(pair, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");
    if (!key_len || pair[key_len] != '=')
        return refuse_malformed("Message contains an invalid key name.", err);
    for (const uint8_t *at = (const uint8_t *)pair; *at; at++)
        if ((*at < ' ' || *at > '~') && !strchr("\t\r\n", *at))
            return refuse_malformed("Message contains an invalid value.", err);
    return 0;
}

/* Splits the pairs in place. RFC 7628 requires that unknown keys are ignored. */
static int find_auth(char *pairs, const char **out, struct err *err)
{
    for (char *end; (end = strchr(pairs, OAUTH_BEARER_SEPARATOR)); pairs = end + 1) {
        *end = 0;
        if (!*pairs && end[1])
            return refuse_malformed("Message contains additional data after the final terminator.",
                                    err);
        if (!*pairs)
            return *out ? 0 : refuse_malformed("Message does not contain an auth value.", err);
        if (check_pair(pairs, err))
            return err->code;
        if (strncmp(pairs, "auth=", 5) != 0)
            continue;
        if (*out)
            return refuse_malformed("Message contains multiple auth values.", err);
        *out = pairs + 5;
    }
    return refuse_malformed("Message did not contain a final terminator.", err);
}

int oauth_bearer_parse(const void *message, size_t len, struct arena *arena, const char **token,
                       struct err *err)
{
    const char *auth = NULL;
    if (!len || memchr(message, 0, len))
        return refuse_malformed("The message is empty or contains a zero byte.", err);
    char *text = arena_strndup(arena, message, len);
    if (*text == 'p')
        return refuse_malformed("The server does not support channel binding for OAuth, but the "
                                "client message includes channel binding data.",
                                err);
    bool has_flag = *text == 'n' || *text == 'y';
    if (has_flag && strncmp(text + 1, ",a", 2) == 0)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "client uses authorization identity, but it is not supported");
    if (!has_flag || strncmp(text + 1, ",,\1", 3) != 0)
        return refuse_malformed("The message does not start with a GS2 header.", err);
    if (find_auth(text + 4, &auth, err))
        return err->code;
    if (!auth || !*auth)
        *token = NULL;
    else
        *token = strncasecmp(auth, "Bearer ", 7) == 0 ? auth + 7 + strspn(auth + 7, " ") : "";
    return 0;
}

void oauth_bearer_put_challenge(const char *discovery_url, const char *scope, struct buf *out)
{
    buf_put_text(out, "{ \"status\": \"invalid_token\", \"openid-configuration\": ");
    json_put_string(discovery_url, strlen(discovery_url), out);
    buf_put_text(out, ", \"scope\": ");
    json_put_string(scope, strlen(scope), out);
    buf_put_text(out, " }");
}

#include "server/http/bearer_token.h"

#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"

enum { RANDOM_BYTES = 32, TEXT_LEN = 2 * RANDOM_BYTES, TOKENS_MAX = 4096, ROLE_TOKENS_MAX = 256 };

struct bearer_token {
    struct list_node link;
    struct bearer_grant grant;
    uint64_t expires_ns; /* On the clock of env_boot_ns. */
    char text[TEXT_LEN + 1];
};

static void destroy(struct bearer_token *token)
{
    list_remove(&token->link);
    free(token);
}

void bearer_tokens_init(struct bearer_tokens *tokens)
{
    list_init(&tokens->list);
}

void bearer_tokens_done(struct bearer_tokens *tokens)
{
    list_each_safe(struct bearer_token, token, &tokens->list, link) destroy(token);
}

static void make_room(struct bearer_tokens *tokens, uint32_t role_oid, uint64_t now_ns)
{
    uint32_t count = 0, role_count = 0;
    list_each_safe(struct bearer_token, token, &tokens->list, link)
    {
        if (token->expires_ns <= now_ns ||
            (token->grant.role_oid == role_oid && ++role_count >= ROLE_TOKENS_MAX) ||
            ++count >= TOKENS_MAX)
            destroy(token);
    }
}

const char *bearer_token_issue(struct bearer_tokens *tokens, struct env *env,
                               const struct bearer_grant *grant)
{
    uint64_t now_ns = env_boot_ns(env);
    uint8_t random[RANDOM_BYTES];
    make_room(tokens, grant->role_oid, now_ns);
    struct bearer_token *token = mem_zalloc(1, sizeof *token);
    token->grant = *grant;
    token->expires_ns = now_ns + bearer_token_life_s(grant) * UINT64_C(1000000000);
    env_random(env, random, sizeof random);
    for (size_t i = 0; i < sizeof random; i++)
        snprintf(token->text + 2 * i, 3, "%02x", random[i]);
    list_push_front(&tokens->list, &token->link);
    return token->text;
}

static struct bearer_token *find(struct bearer_tokens *tokens, const char *text)
{
    if (strlen(text) != TEXT_LEN)
        return NULL;
    list_each(struct bearer_token, token, &tokens->list, link)
    {
        if (CRYPTO_memcmp(token->text, text, TEXT_LEN) == 0)
            return token;
    }
    return NULL;
}

bool bearer_token_find(struct bearer_tokens *tokens, struct env *env, const char *text,
                       struct bearer_grant *out)
{
    struct bearer_token *token = find(tokens, text);
    if (!token || token->expires_ns <= env_boot_ns(env))
        return false;
    list_remove(&token->link);
    list_push_front(&tokens->list, &token->link);
    *out = token->grant;
    return true;
}

void bearer_token_revoke(struct bearer_tokens *tokens, const char *text)
{
    struct bearer_token *token = find(tokens, text);
    if (token)
        destroy(token);
}

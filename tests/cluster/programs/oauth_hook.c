/* oauth_hook.c: a preloaded library that gives psql 18 an OAuth flow.
 *
 * libpq's own device flow is an optional module, which conda-forge does not build. This library
 * installs a hook in its place, so libpq still runs the whole exchange with the server. The token
 * is the first line that the shell command in OAUTH_COMMAND prints. The command finds what the
 * server has announced in OAUTH_DISCOVERY and OAUTH_SCOPE.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* These declarations mirror those of libpq 18. The system's header may be older. */
enum { PQAUTHDATA_OAUTH_BEARER_TOKEN = 1 };
struct bearer_request {
    const char *openid_configuration, *scope;
    void *async, *cleanup;
    char *token;
};
typedef int auth_hook(int type, void *connection, void *data);
void PQsetAuthDataHook(auth_hook *hook); /* NOLINT(readability-identifier-naming): it is libpq's. */

static int obtain_token(int type, void *connection, void *data)
{
    struct bearer_request *request = data;
    size_t size = 0;
    if (type != PQAUTHDATA_OAUTH_BEARER_TOKEN)
        return 0;
    setenv("OAUTH_DISCOVERY", request->openid_configuration, 1);
    setenv("OAUTH_SCOPE", request->scope ? request->scope : "", 1);
    /* NOLINTNEXTLINE(bugprone-command-processor): the test supplies a shell command. */
    FILE *output = popen("eval \"$OAUTH_COMMAND\"", "r");
    if (!output)
        return -1;
    ssize_t len = getline(&request->token, &size, output);
    if (pclose(output) != 0 || len <= 0)
        return -1;
    request->token[strcspn(request->token, "\n")] = 0;
    return 1;
}

__attribute__((constructor)) static void install_hook(void)
{
    unsetenv("LD_PRELOAD");
    PQsetAuthDataHook(obtain_token);
}

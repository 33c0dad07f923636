/* s3_keys.h: finds the credentials for an object store, and renews them before they expire.
 *
 * The first source that is configured is used:
 *
 *     1. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
 *     2. the profile's keys in the credentials file
 *     3. a web identity token, from the variables or the profile, which STS exchanges for keys
 *     4. the profile's credential_process
 *     5. the profile's keys in the config file
 *     6. the container's credential service
 *
 * Invariants:
 * 1. A failure is an error, and the next source is not tried. Nothing is probed, so an
 *    instance metadata service is never contacted.
 * 2. Every renewal reads the token files again.
 * 3. No error contains a key, a token, a command line, a command's output or a container's URL.
 *
 * The functions fail with connection_failure (08006) if a service does not respond or is busy, with
 * feature_not_supported (0A000) for a profile that needs another source, and otherwise with
 * invalid_authorization_specification (28000).
 */
#ifndef CAIRN_CLIENT_S3_S3_KEYS_H
#define CAIRN_CLIENT_S3_S3_KEYS_H

#include "base/err.h"
#include "client/s3/s3_text.h"

struct s3_keys {
    const char *endpoint, *region; /* These are the object store's. */
    bool is_quiet;                 /* Do not print a warning about a failed renewal. */
    bool is_fixed;                 /* The credentials come from variables, which cannot change. */
    struct s3_credentials current; /* The key ID is empty until the first credentials arrive. */
    time_t renew_at_s;
};

/* Checks that a source is configured, without contacting it. The strings must outlive `keys`. */
int s3_keys_init(struct s3_keys *keys, const char *endpoint, const char *region, bool is_quiet,
                 struct err *err) MUST_CHECK;
/* Makes keys->current usable at the time `now_s`. Credentials are renewed five minutes before they
 * expire, or after half of a shorter life. A failed renewal is an error only once they have
 * expired. */
int s3_keys_prepare(struct s3_keys *keys, time_t now_s, struct err *err) MUST_CHECK;
/* Renews the credentials after the store has rejected them. Returns true if they have changed. */
bool s3_keys_replace(struct s3_keys *keys, time_t now_s);

#endif

/* s3_lease.c: takes a lease in an object store and renews it in a background thread. */
#include "client/s3/s3_lease.h"

#include <ctype.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"

enum { RENEW_S = S3_LEASE_S / 4 };

struct s3_lease {
    struct s3 *s3, *renewer;
    const char *key;
    char name[S3_HOLDER_MAX]; /* The unique name of this holder, stored as the object's content. */
    pthread_t thread;
    sem_t given;
};

/* The lease object as it was read. Both texts are "" if it does not exist. */
struct sighting {
    char holder[S3_HOLDER_MAX];
    char etag[sizeof(struct s3_request){0}.etag];
    int64_t age_s;
};

static int read_holder(struct s3 *s3, const char *key, struct sighting *out, struct err *err)
{
    struct s3_request r = {.method = "GET", .key = key, .may_be_missing = true};
    int rc = s3_ask(s3, &r, err);
    *out = (struct sighting){.age_s = r.age_s};
    if (r.status == S3_OK) {
        size_t len_max = r.answer.len < S3_HOLDER_MAX ? r.answer.len : S3_HOLDER_MAX - 1;
        for (size_t i = 0; i < len_max && isprint(r.answer.data[i]); i++)
            out->holder[i] = (char)r.answer.data[i];
        memcpy(out->etag, r.etag, sizeof out->etag);
    }
    buf_done(&r.answer);
    return rc;
}

static int check(const struct s3_lease *lease, struct s3 *s3, bool *is_held, struct err *err)
{
    struct sighting seen;
    int rc = read_holder(s3, lease->key, &seen, err);
    *is_held = !rc && strcmp(seen.holder, lease->name) == 0;
    return rc;
}

/* Writes the holder's name, unless the object has changed since it was seen. It then updates *seen,
 * because a refusal may also answer the repetition of a write that has succeeded. */
static int write_name(const struct s3_lease *lease, struct s3 *s3, struct sighting *seen,
                      struct err *err)
{
    struct s3_request r = {.method = "PUT",
                           .key = lease->key,
                           .body = lease->name,
                           .body_len = strlen(lease->name),
                           .only_if_new = !*seen->etag && !*seen->holder,
                           .only_if_etag = *seen->etag ? seen->etag : NULL,
                           .may_be_missing = *seen->etag};
    int rc = s3_ask(s3, &r, err);
    if (!rc && r.status == S3_NOT_IMPLEMENTED) {
        r.only_if_new = r.may_be_missing = false;
        r.only_if_etag = NULL;
        rc = s3_ask(s3, &r, err);
    }
    buf_done(&r.answer);
    if (rc || r.status != S3_OK)
        return rc ? rc : read_holder(s3, lease->key, seen, err);

    memcpy(seen->holder, lease->name, sizeof seen->holder);
    return 0;
}

/* The thread that renews the lease until it is released. A failed renewal is ignored, because the
 * next one makes up for it. */
static void *renew(void *arg)
{
    struct s3_lease *lease = arg;
    for (;;) {
        struct timespec at;
        struct err ignored;
        struct sighting seen;
        clock_gettime(CLOCK_MONOTONIC, &at);
        at.tv_sec += RENEW_S;
        if (sem_clockwait(&lease->given, CLOCK_MONOTONIC, &at) == 0)
            return NULL;
        if (!read_holder(lease->renewer, lease->key, &seen, &ignored) &&
            strcmp(seen.holder, lease->name) == 0)
            write_name(lease, lease->renewer, &seen, &ignored);
    }
}

static void generate_name(struct s3_lease *lease)
{
    char host[65] = "";
    unsigned long long nonce = 0;
    if (gethostname(host, sizeof host - 1) || getrandom(&nonce, sizeof nonce, 0) != sizeof nonce)
        abort();
    snprintf(lease->name, sizeof lease->name, "process %d on %s (%016llx)", getpid(), host, nonce);
}

int s3_lease_take(struct s3 *s3, const struct s3_config *config, const char *key,
                  struct s3_lease **out, char holder[S3_HOLDER_MAX], struct err *err)
{
    struct s3_config quiet = *config;
    struct sighting seen;
    *out = NULL;
    if (read_holder(s3, key, &seen, err))
        return err->code;
    memcpy(holder, seen.holder, S3_HOLDER_MAX);
    if (*holder && seen.age_s < S3_LEASE_S)
        return 0;

    struct s3_lease *lease = mem_zalloc(1, sizeof *lease);
    lease->s3 = s3;
    lease->key = key;
    quiet.is_quiet = true;
    generate_name(lease);
    sem_init(&lease->given, 0, 0);
    int rc = s3_open(&quiet, &lease->renewer, err);
    if (!rc)
        rc = write_name(lease, s3, &seen, err);
    memcpy(holder, seen.holder, S3_HOLDER_MAX);
    bool is_held = !rc && strcmp(holder, lease->name) == 0;
    if (is_held && pthread_create(&lease->thread, NULL, renew, lease))
        rc = err_set(err, ERR_OUT_OF_MEMORY, "could not start a thread");
    if (rc || !is_held) {
        s3_close(lease->renewer);
        free(lease);
        return rc;
    }
    *out = lease;
    return 0;
}

int s3_lease_check(struct s3_lease *lease, bool *is_held, struct err *err)
{
    return check(lease, lease->s3, is_held, err);
}

/* Makes only a few quick attempts to delete the object. If they all fail, the lease expires. */
void s3_lease_release(struct s3_lease *lease)
{
    enum { TRIES = 4 };
    if (!lease)
        return;
    struct s3_request r = {.method = "DELETE", .key = lease->key};
    struct err ignored;
    bool is_held;
    sem_post(&lease->given);
    pthread_join(lease->thread, NULL);
    for (int i = 0; i < TRIES; i++)
        if (!check(lease, lease->renewer, &is_held, &ignored) &&
            (!is_held || !s3_ask(lease->renewer, &r, &ignored)))
            break;
    buf_done(&r.answer);
    s3_close(lease->renewer);
    sem_destroy(&lease->given);
    free(lease);
}

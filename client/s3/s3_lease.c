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

/* Reads the lease object to get its holder and age. `holder` is "" if the object does not exist. */
static int read_holder(struct s3 *s3, const char *key, char holder[S3_HOLDER_MAX], int64_t *age_s,
                       struct err *err)
{
    struct s3_request r = {.method = "GET", .key = key, .may_be_missing = true};
    int rc = s3_ask(s3, &r, err);
    size_t len = 0;
    while (r.status == S3_OK && len < r.answer.len && len + 1 < S3_HOLDER_MAX &&
           isprint(r.answer.data[len])) {
        holder[len] = (char)r.answer.data[len];
        len++;
    }
    holder[len] = 0;
    *age_s = r.age_s;
    buf_done(&r.answer);
    return rc;
}

static int check(const struct s3_lease *lease, struct s3 *s3, bool *is_held, struct err *err)
{
    char holder[S3_HOLDER_MAX];
    int64_t age_s;
    int rc = read_holder(s3, lease->key, holder, &age_s, err);
    *is_held = !rc && strcmp(holder, lease->name) == 0;
    return rc;
}

static int write_name(const struct s3_lease *lease, struct s3 *s3, struct err *err)
{
    struct s3_request r = {
        .method = "PUT", .key = lease->key, .body = lease->name, .body_len = strlen(lease->name)};
    int rc = s3_ask(s3, &r, err);
    buf_done(&r.answer);
    return rc;
}

/* The thread that renews the lease until it is released. A failed renewal is ignored, because the
 * next one makes up for it. */
static void *renew(void *arg)
{
    struct s3_lease *lease = arg;
    for (;;) {
        struct timespec at;
        struct err ignored;
        bool is_held;
        clock_gettime(CLOCK_MONOTONIC, &at);
        at.tv_sec += RENEW_S;
        if (sem_clockwait(&lease->given, CLOCK_MONOTONIC, &at) == 0)
            return NULL;
        if (!check(lease, lease->renewer, &is_held, &ignored) && is_held)
            write_name(lease, lease->renewer, &ignored);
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
    int64_t age_s;
    *out = NULL;
    if (read_holder(s3, key, holder, &age_s, err))
        return err->code;
    if (*holder && age_s < S3_LEASE_S)
        return 0;
    struct s3_lease *lease = mem_zalloc(1, sizeof *lease);
    lease->s3 = s3;
    lease->key = key;
    quiet.is_quiet = true;
    generate_name(lease);
    sem_init(&lease->given, 0, 0);
    int rc = s3_open(&quiet, &lease->renewer, err);
    if (!rc)
        rc = write_name(lease, s3, err);
    if (!rc && pthread_create(&lease->thread, NULL, renew, lease))
        rc = err_set(err, ERR_OUT_OF_MEMORY, "could not start a thread");
    if (rc) {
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

/* env_uv_key.c: reads encryption keys from a file or from the output of a command. */
#include "base/os/env_uv_key.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "base/os/env_uv_shell.h"

enum { TEXT_MAX = 8192, STEP_MS = 10, STEPS_MAX = 3000 };
static const char file_prefix[] = "file:", command_prefix[] = "command:";

struct text {
    char bytes[TEXT_MAX];
    size_t len;
    int steps; /* The number of STEP_MS intervals spent waiting so far. */
};

static const char *after(const char *source, const char *prefix)
{
    size_t n = strlen(prefix);
    return strncmp(source, prefix, n) == 0 && source[n] ? source + n : NULL;
}

/* Reads from `fd` until the end of the file, subject to a size limit and a timeout. Returns 0 or an
 * errno value. */
static int read_to_end(int fd, struct text *text)
{
    while (text->len < TEXT_MAX) {
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, STEP_MS) <= 0) {
            if (++text->steps > STEPS_MAX)
                return ETIMEDOUT;
            continue;
        }
        ssize_t got = read(fd, text->bytes + text->len, TEXT_MAX - text->len);
        if (!got || (got < 0 && errno != EINTR && errno != EAGAIN))
            return got ? errno : 0;
        text->len += got > 0 ? (size_t)got : 0;
    }
    return EFBIG;
}

static int read_file(const char *path, struct text *text, struct err *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    int failure = fd < 0 ? errno : read_to_end(fd, text);
    if (fd >= 0)
        close(fd);
    if (failure)
        return err_set(err, ERR_CONFIG_FILE_ERROR, "could not read key file \"%s\": %s", path,
                       strerror(failure));
    return 0;
}

/* Waits for the command to exit. Kills its process group on a timeout or if `failure`, an earlier
 * errno value, is not 0. Returns 0 or an errno value. */
static int reap(pid_t pid, int failure, struct text *text, int *status)
{
    while (!failure) {
        pid_t ended = waitpid(pid, status, WNOHANG);
        if (ended)
            return ended < 0 ? errno : 0;
        nanosleep(&(struct timespec){.tv_nsec = STEP_MS * 1000000L}, NULL);
        failure = ++text->steps > STEPS_MAX ? ETIMEDOUT : 0;
    }
    kill(-pid, SIGKILL);
    waitpid(pid, status, 0);
    return failure;
}

static int run_command(const char *line, struct text *text, struct err *err)
{
    int fds[2], status = 0, failure = pipe2(fds, O_CLOEXEC) ? errno : 0;
    pid_t pid;
    if (!failure) {
        failure = env_uv_shell_spawn(line, environ, fds[1], &pid);
        close(fds[1]);
        if (!failure)
            failure = reap(pid, read_to_end(fds[0], text), text, &status);
        close(fds[0]);
    }
    if (failure)
        return err_set(err, ERR_CONFIG_FILE_ERROR, "could not get a key from the key command: %s",
                       strerror(failure));
    if (status)
        return err_set(err, ERR_CONFIG_FILE_ERROR, "the key command ended with %s %d",
                       WIFEXITED(status) ? "status" : "signal",
                       WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    return 0;
}

static bool take_key(const char *line, size_t len, struct aead_key *key)
{
    if (len != 2 * sizeof key->bytes)
        return false;
    for (size_t i = 0; i < sizeof key->bytes; i++) {
        int high = OPENSSL_hexchar2int((uint8_t)line[2 * i]);
        int low = OPENSSL_hexchar2int((uint8_t)line[2 * i + 1]);
        if (high < 0 || low < 0)
            return false;
        key->bytes[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

static int take_keys(const struct text *text, struct operator_keys *out, struct err *err)
{
    bool good = true;
    out->n = 0;
    for (size_t at = 0; good && at < text->len;) {
        const char *line = text->bytes + at, *end = memchr(line, '\n', text->len - at);
        size_t len = end ? (size_t)(end - line) : text->len - at;
        at += len + 1;
        while (len && isspace((uint8_t)line[len - 1]))
            len--;
        if (len && *line != '#')
            good = out->n < OPERATOR_KEYS_MAX && take_key(line, len, &out->keys[out->n++]);
    }
    if (good && out->n)
        return 0;
    err_set(err, ERR_CONFIG_FILE_ERROR,
            "invalid store key: expected 1 to %d lines of 64 hexadecimal digits each",
            OPERATOR_KEYS_MAX);
    return err_hint(err, "Generate a key with \"openssl rand -hex 32\".");
}

int key_source_read(const char *source, struct operator_keys *out, struct err *err)
{
    struct text text = {0};
    const char *path = after(source, file_prefix), *line = after(source, command_prefix);
    int rc = path   ? read_file(path, &text, err)
             : line ? run_command(line, &text, err)
                    : err_set(err, ERR_CONFIG_FILE_ERROR,
                              "a key must be specified as file:PATH or command:LINE");
    if (!rc)
        rc = take_keys(&text, out, err);
    aead_wipe(&text, sizeof text);
    return rc;
}

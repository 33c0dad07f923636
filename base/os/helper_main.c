/* helper_main.c: the life of a helper process, which answers requests on its standard input. */
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/config/optimization.h"
#include "base/os/child_process.h"
#include "base/os/helper_int.h"

enum {
    /* Some algorithms recurse once for each element of their input. */
    HELPER_STACK_BYTES = 64 << 20,
    BUFFER_KEEP_BYTES = 4 << 20,
};

/* A build without jemalloc lacks this function. */
int mallctl(const char *name, void *old, size_t *old_len, void *value, size_t len)
    __attribute__((weak));

struct usage {
    uint64_t resident_bytes, cpu_ns;
    uint64_t purged_bytes; /* The smallest resident size since the last purge. */
    mono_ns measured_at;
};

static bool is_helper;

bool helper_process_is_self(void)
{
    return is_helper;
}

uint64_t helper_read_resident_bytes(int pid)
{
    char path[64], text[128] = "";
    snprintf(path, sizeof path, "/proc/%d/statm", pid);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return 0;
    char *at = read(fd, text, sizeof text - 1) > 0 ? strchr(text, ' ') : NULL;
    close(fd);
    if (!at)
        return 0;

    uint64_t pages = strtoull(at, &at, 10), file_pages = strtoull(at, NULL, 10);
    return (pages - file_pages) * (uint64_t)getpagesize();
}

uint64_t helper_read_clock_ns(clockid_t clock)
{
    struct timespec time = {0};
    clock_gettime(clock, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

/* What a large call has freed goes back to the system, or later calls would use it uncharged. */
static void measure(struct usage *usage)
{
    mono_ns now = helper_read_clock_ns(CLOCK_MONOTONIC);
    if (now - usage->measured_at < HELPER_MEASURE_NS)
        return;
    usage->measured_at = now;
    usage->cpu_ns = helper_read_clock_ns(CLOCK_PROCESS_CPUTIME_ID);
    usage->resident_bytes = helper_read_resident_bytes(getpid());

    bool must_purge =
        mallctl && usage->resident_bytes > usage->purged_bytes + HELPER_ALLOWANCE_BYTES;
    if (must_purge) {
        mallctl("arena.4096.purge", NULL, NULL, NULL, 0); /* 4096 is MALLCTL_ARENAS_ALL. */
        usage->resident_bytes = helper_read_resident_bytes(getpid());
    }
    if (must_purge || usage->resident_bytes < usage->purged_bytes)
        usage->purged_bytes = usage->resident_bytes;
}

/* Reads until the buffer has at least `len` bytes. The process ends if the node has gone. */
static void receive(struct buf *in, size_t len)
{
    while (in->len < len) {
        buf_reserve(in, len - in->len);
        ssize_t got = read(STDIN_FILENO, in->data + in->len, in->cap - in->len);
        if (got <= 0)
            _exit(EXIT_SUCCESS);
        in->len += (size_t)got;
    }
}

static void respond(const struct buf *out)
{
    for (size_t at = 0; at < out->len;) {
        ssize_t sent = write(STDIN_FILENO, out->data + at, out->len - at);
        if (sent <= 0)
            _exit(EXIT_SUCCESS);
        at += (size_t)sent;
    }
}

static void recycle(struct buf *buffer)
{
    if (buffer->cap > BUFFER_KEEP_BYTES)
        buf_done(buffer);
    buf_reset(buffer);
}

[[noreturn]] static int serve(void *unused)
{
    struct buf in = {0}, out = {0};
    struct usage usage = {0};
    receive(&in, sizeof optimization_values);
    memcpy(optimization_values, in.data, sizeof optimization_values);
    buf_consume(&in, sizeof optimization_values);

    for (;;) {
        struct helper_header header;
        receive(&in, sizeof header);
        memcpy(&header, in.data, sizeof header);
        receive(&in, sizeof header + header.body_bytes);

        struct buf_reader request = buf_reader_of(in.data + sizeof header, header.body_bytes);
        helper_fn *fn = (helper_fn *)helper_process_address(header.function_offset);
        buf_extend(&out, sizeof header);
        fn(&request, &out);
        recycle(&in);

        measure(&usage);
        header = (struct helper_header){.body_bytes = out.len - sizeof header,
                                        .resident_bytes = usage.resident_bytes,
                                        .cpu_ns = usage.cpu_ns};
        memcpy(out.data, &header, sizeof header);
        respond(&out);
        recycle(&out);

        /* A blocked read would also be woken when the node takes the response. */
        poll(&(struct pollfd){STDIN_FILENO, POLLIN}, 1, -1);
    }
}

/* It runs before main, so every program that can call a helper can also be one. */
__attribute__((constructor)) static void become_helper(int argc, char **argv)
{
    if (argc != 1 || strcmp(argv[0], HELPER_NAME) != 0)
        return;
    is_helper = true;
    prctl(PR_SET_NAME, HELPER_NAME);
    prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0}); /* A user could fill the disk with core files. */
    child_process_attract_oom_killer(getpid());

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    bool has_node_gone = poll(&(struct pollfd){STDIN_FILENO}, 1, 0) > 0;
    struct err err;
    if (!has_node_gone)
        (void)!stack_call_sized(HELPER_STACK_BYTES, serve, NULL, &err);
    _exit(EXIT_FAILURE);
}

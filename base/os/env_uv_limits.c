/* env_uv_limits.c: what this process may use of the machine.
 *
 * A container or a systemd unit limits a control group; the limits of all groups above count too.
 * Version 2 has one tree (memory.max, memory.high, cpu.max), version 1 one a controller. Inside a
 * container the path in /proc/self/cgroup is often the host's: then its own group is what is
 * mounted. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/os/env_uv.h"
#include "base/os/env_uv_int.h"

enum { PATH_BYTES = 1024, FILES_KEPT_MIN = 64, FILES_KEPT_MAX = 1 << 18 };

/* A process that is out of descriptors or memory cannot tell whether the file has a limit. */
static FILE *open_file(const char *path, struct uv_limits *limits)
{
    FILE *f = fopen(path, "re");
    limits->is_incomplete |= !f && (errno == EMFILE || errno == ENFILE || errno == ENOMEM);
    return f;
}

/* The first line of a file; false: there is none. */
static bool read_line(const char *root, const char *dir, const char *name, char *out, size_t size,
                      struct uv_limits *limits)
{
    char path[2 * PATH_BYTES];
    snprintf(path, sizeof path, "%s%s/%s", root, dir, name);
    FILE *f = open_file(path, limits);
    bool ok = f && fgets(out, (int)size, f);
    if (f)
        fclose(f);
    return ok;
}

static void note_memory(struct uv_limits *out, const char *line)
{
    char *end;
    unsigned long long v = strtoull(line, &end, 10);
    if (end == line || v == 0 || v >= 1ull << 60) /* "max", and version 1's "no limit" */
        return;
    if (!out->memory_bytes || v < out->memory_bytes)
        out->memory_bytes = v;
}

static void note_cpus(struct uv_limits *out, long long quota, long long period)
{
    if (quota <= 0 || period <= 0)
        return;
    uint32_t cpus = (uint32_t)((quota + period - 1) / period);
    if (!out->cpus || cpus < out->cpus)
        out->cpus = cpus;
    uint32_t millicores = (uint32_t)((1000 * quota + period - 1) / period);
    if (!out->millicores || millicores < out->millicores)
        out->millicores = millicores;
}

static void read_group(const char *root, const char *dir, struct uv_limits *out)
{
    char line[128], second[128];
    long long quota, period;
    if (read_line(root, dir, "memory.max", line, sizeof line, out) ||
        read_line(root, dir, "memory.limit_in_bytes", line, sizeof line, out))
        note_memory(out, line);
    /* Above this limit, the kernel stalls the process instead of killing it. */
    if (read_line(root, dir, "memory.high", line, sizeof line, out))
        note_memory(out, line);
    if (read_line(root, dir, "cpu.max", line, sizeof line, out) &&
        sscanf(line, "%lld %lld", &quota, &period) == 2)
        note_cpus(out, quota, period);
    if (read_line(root, dir, "cpu.cfs_quota_us", line, sizeof line, out) &&
        read_line(root, dir, "cpu.cfs_period_us", second, sizeof second, out))
        note_cpus(out, strtoll(line, NULL, 10), strtoll(second, NULL, 10));
}

/* The group and all above it, up to what is mounted at `mount`. */
static void read_tree(const char *root, const char *mount, const char *group, struct uv_limits *out)
{
    char dir[PATH_BYTES];
    snprintf(dir, sizeof dir, "%s%s", mount, group);
    for (;;) {
        read_group(root, dir, out);
        char *slash = strrchr(dir, '/');
        if (!slash || strlen(dir) <= strlen(mount))
            return;
        *slash = 0;
    }
}

void uv_limits_read(const char *root, struct uv_limits *out)
{
    char path[PATH_BYTES], line[PATH_BYTES], mount[64];
    *out = (struct uv_limits){0};
    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    FILE *f = open_file(path, out);
    while (f && fgets(line, sizeof line, f)) { /* "4:memory:/a/b", "0::/a/b" */
        char *controllers = strchr(line, ':'), *group;
        line[strcspn(line, "\n")] = 0;
        if (!controllers || !(group = strchr(controllers + 1, ':')))
            continue;
        *group++ = 0;
        controllers++;
        if (*controllers && !strstr(controllers, "memory") && !strstr(controllers, "cpu"))
            continue;
        snprintf(mount, sizeof mount, "/sys/fs/cgroup%s%.30s", *controllers ? "/" : "",
                 controllers);
        read_tree(root, mount, group, out);
        if (!*controllers)
            read_tree(root, "/sys/fs/cgroup/unified", group, out); /* beside version 1 */
    }
    if (f)
        fclose(f);
}

uint32_t uv_limits_raise_files(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files))
        return 1024;
    rlim_t soft = files.rlim_cur;
    files.rlim_cur = files.rlim_max;
    if (soft < files.rlim_max && setrlimit(RLIMIT_NOFILE, &files))
        files.rlim_cur = soft;
    return files.rlim_cur < UINT32_MAX ? (uint32_t)files.rlim_cur : UINT32_MAX;
}

uint32_t uv_limits_files_kept(uint32_t files_max)
{
    uint32_t kept = files_max / 4;
    return kept < FILES_KEPT_MIN ? FILES_KEPT_MIN : kept > FILES_KEPT_MAX ? FILES_KEPT_MAX : kept;
}

uint32_t env_uv_table_files_max(const struct env *env)
{
    return uv_limits_files_kept(container_of(env, const struct env_uv, env)->files_max) / 2;
}

/* probe.c: samples disk sync time, CPU speed and steal time. */
#include "tests/bench/adversity/probe.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { BLOCK_BYTES = 4096, READS = 500, STOLEN_FIELD = 7 };

static uint64_t clock_ns(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void fail(const char *what)
{
    perror(what);
    exit(1);
}

/* Reads the CPU ticks from the first line of /proc/stat, whose fields are "cpu", user, nice,
 * system, idle, iowait, irq, softirq and steal. */
static void read_ticks(struct probe *probe)
{
    char line[256], *at = line + sizeof "cpu";
    FILE *stat = fopen("/proc/stat", "r");
    if (!stat || !fgets(line, sizeof line, stat))
        fail("bank: /proc/stat");
    fclose(stat);
    probe->ticks = 0;
    for (int field = 0; field <= STOLEN_FIELD; field++) {
        probe->stolen_ticks = strtoull(at, &at, 10);
        probe->ticks += probe->stolen_ticks;
    }
}

void probe_take(struct probe *probe, int fd)
{
    char block[BLOCK_BYTES] = {0};
    uint64_t began = clock_ns(CLOCK_MONOTONIC);
    if (pwrite(fd, block, sizeof block, 0) < 0 || fdatasync(fd))
        fail("bank: the probe's file");
    probe->sync_ns = clock_ns(CLOCK_MONOTONIC) - began;
    began = clock_ns(CLOCK_THREAD_CPUTIME_ID);
    for (int i = 0; i < READS; i++)
        if (pread(fd, block, sizeof block, 0) < 0)
            fail("bank: the probe's file");
    probe->work_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID) - began;
    read_ticks(probe);
}

#include "client/backup/backup_text.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#include "base/json_writer.h"
#include "client/backup/backup_env.h"

enum { SECOND_US = 1000000 };

struct backup_text backup_text_timestamp(hlc_time ts)
{
    struct backup_text text;
    struct tm tm;
    time_t seconds = (time_t)(hlc_micros(ts) / SECOND_US);
    size_t n = strftime(text.s, sizeof text.s, "%F %T", gmtime_r(&seconds, &tm));
    snprintf(text.s + n, sizeof text.s - n, ".%06u+00", (unsigned)(hlc_micros(ts) % SECOND_US));
    return text;
}

struct backup_text backup_text_size(uint64_t bytes)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
    struct backup_text text;
    double size = (double)bytes;
    int unit = 0;
    for (; size >= 1000; unit++)
        size /= 1000;
    snprintf(text.s, sizeof text.s, "%.*f %s", unit > 0, size, units[unit]);
    return text;
}

hlc_time backup_text_parse_timestamp(const char *text)
{
    struct tm tm = {0}, zone = {0};
    uint64_t micros = 0;
    const char *at = strptime(text, "%Y-%m-%d", &tm);
    at = at && (*at == ' ' || *at == 'T') ? strptime(at + 1, "%H:%M", &tm) : NULL;
    bool has_seconds = at && *at == ':';
    at = has_seconds ? strptime(at, ":%S", &tm) : at;
    if (!at)
        return 0;
    if (has_seconds && *at == '.')
        for (uint64_t worth = SECOND_US / 10; isdigit((unsigned char)*++at); worth /= 10)
            micros += worth * (uint64_t)(*at - '0');
    at = strcmp(at, " UTC") == 0 ? "" : strptime(at, "%z", &zone);
    int day = tm.tm_mday;
    time_t seconds = timegm(&tm) - zone.tm_gmtoff;
    if (!at || *at || tm.tm_mday != day || seconds < 0 ||
        seconds >= hlc_micros(HLC_MAX) / SECOND_US)
        return 0;
    return hlc_make((uint64_t)seconds * SECOND_US + micros, UINT32_MAX);
}

void print_json(const char *format, ...)
{
    struct buf json = {0};
    va_list args;
    va_start(args, format);
    json_vprintf(&json, format, args);
    va_end(args);
    fputs(buf_text(&json), stdout);
    buf_done(&json);
}

/* The line is cut to the terminal's width, because a line that wraps cannot be overwritten. */
static void draw_progress(const struct backup_bar *bar, const char *text)
{
    static const char full[] = "####################";
    struct winsize size = {0};
    int room = ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col ? size.ws_col - 1 : 79;
    if (bar->total) {
        int percent = bar->done < bar->total ? (int)(bar->done * 100 / bar->total) : 100;
        room -= fprintf(stderr, "[%-20.*s] %3d%% ", percent / 5, full, percent);
    }
    int len = (int)strnlen(text, room > 0 ? (size_t)room : 0);
    while (len && (text[len] & 0xc0) == 0x80)
        len--;
    fprintf(stderr, "%.*s", len, text);
    dprintf(STDERR_FILENO, "\033[K\r");
}

static void show_progress(struct backup_bar *bar, const char *fmt, va_list args)
{
    uint64_t now = backup_clock_us();
    bool is_terminal = isatty(STDERR_FILENO);
    char text[1000];
    if (!bar->shown_us && !is_terminal)
        bar->shown_us = now;
    if (now - bar->shown_us < (is_terminal ? SECOND_US / 4 : 10 * SECOND_US))
        return;
    bar->shown_us = now;
    vsnprintf(text, sizeof text, fmt, args);
    if (is_terminal)
        draw_progress(bar, text);
    else
        fprintf(stderr, "%s\n", text);
}

void backup_progress(uint64_t *shown_us, const char *fmt, ...)
{
    struct backup_bar bar = {.shown_us = *shown_us ? *shown_us : backup_clock_us()};
    va_list args;
    va_start(args, fmt);
    show_progress(&bar, fmt, args);
    va_end(args);
    *shown_us = bar.shown_us;
}

void backup_progress_bar(struct backup_bar *bar, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    show_progress(bar, fmt, args);
    va_end(args);
}

void backup_progress_clear(void)
{
    if (isatty(STDERR_FILENO))
        dprintf(STDERR_FILENO, "\033[K");
}

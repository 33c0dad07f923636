/* json_path_time.c: parsing for the jsonpath .datetime() method, using ISO formats or a template.
 */
#include <strings.h>

#include "base/runtime/compute.h"
#include "types/func/json/json_path.h"

enum part { YEAR, MONTH, DAY, HOUR, MINUTE, SECOND, MICROS, ZONE_HOUR, ZONE_MINUTE, PART_COUNT };

struct datetime_parts {
    int parts[PART_COUNT];
    uint32_t seen; /* A bit mask of the parts that were parsed, indexed by enum part. */
    bool west;     /* True if the time zone offset is negative (west of Greenwich). */
};

/* The template fields, with longer names first. For fractional seconds, `unit` is the value of the
 * first digit in microseconds. */
static const struct field {
    const char *name;
    enum part part;
    int digits, unit;
} fields[] = {{"yyyy", YEAR, 4},          {"mm", MONTH, 2},          {"dd", DAY, 2},
              {"hh24", HOUR, 2},          {"mi", MINUTE, 2},         {"ss", SECOND, 2},
              {"ms", MICROS, 3, 100000},  {"us", MICROS, 6, 100000}, {"ff3", MICROS, 3, 100000},
              {"ff6", MICROS, 6, 100000}, {"tzh", ZONE_HOUR, 2},     {"tzm", ZONE_MINUTE, 2}};

static const struct field *find_field(const char *template)
{
    for (const struct field *f = fields; f < fields + sizeof fields / sizeof *fields; f++)
        if (strncasecmp(template, f->name, strlen(f->name)) == 0)
            return f;
    return NULL;
}

static bool read_field(const struct field *f, const char **p, struct datetime_parts *m)
{
    *p += strspn(*p, " ");
    if (f->part == ZONE_HOUR && (**p == '+' || **p == '-'))
        m->west = *(*p)++ == '-';
    int value = 0, n = 0;
    for (int unit = f->unit; n < f->digits && form_is_digit(**p); n++, ++*p, unit /= 10)
        value = f->unit ? value + unit * (**p - '0') : value * 10 + (**p - '0');
    m->parts[f->part] = value;
    m->seen |= 1U << f->part;
    return n > 0;
}

/* Parses the text at `p` into *m according to `template`. Sets *fits to false if the text does not
 * match. Fails if the template has an unsupported field. */
static int read_by(const char *template, const char *p, struct datetime_parts *m, bool *fits,
                   struct err *err)
{
    *m = (struct datetime_parts){.parts = {[YEAR] = 1, [MONTH] = 1, [DAY] = 1}};
    *fits = true;
    for (bool quoted = false; *fits && *template && !compute_over(1);) {
        const struct field *f = quoted ? NULL : find_field(template);
        if (f)
            *fits = read_field(f, &p, m);
        else if (*template == '"')
            quoted = !quoted;
        else if (!quoted && !strchr("-./,':; ", *template))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "\"%s\" in a template of .datetime() is not supported", template);
        else if ((*fits = *p == *template))
            p++;
        template += f ? strlen(f->name) : 1;
    }
    *fits = *fits && !p[strspn(p, " ")];
    return 0;
}

/* Writes the value in the ISO format used in JSON and returns its SQL type. Returns 0 if it has a
 * time zone without a time, or no fields at all. */
static uint32_t put_iso(const struct datetime_parts *m, struct buf *out)
{
    const int *n = m->parts;
    bool dated = m->seen % (1U << HOUR), zoned = m->seen >> ZONE_HOUR;
    bool timed = m->seen % (1U << ZONE_HOUR) >> HOUR;
    if (dated)
        buf_printf(out, "%04d-%02d-%02d%s", n[YEAR], n[MONTH], n[DAY], timed ? "T" : "");
    if (!timed)
        return dated && !zoned ? TYPE_DATE : 0;
    buf_printf(out, "%02d:%02d:%02d.%06d", n[HOUR], n[MINUTE], n[SECOND], n[MICROS]);
    while (out->data[out->len - 1] == '0')
        out->len--;
    out->len -= !n[MICROS];
    if (zoned)
        buf_printf(out, "%c%02d:%02d", m->west && (n[ZONE_HOUR] || n[ZONE_MINUTE]) ? '-' : '+',
                   n[ZONE_HOUR], n[ZONE_MINUTE]);
    return dated ? zoned ? TYPE_TIMESTAMPTZ : TYPE_TIMESTAMP : zoned ? TYPE_TIMETZ : TYPE_TIME;
}

/* Parses an ISO date, time or timestamp, with optional fractional seconds and time zone. */
static int read_iso(struct path_search *s, const char *text, struct datetime_parts *m, bool *fits)
{
    const char *colon = strchr(text, ':'), *zone = colon ? strpbrk(colon, "+-") : NULL;
    const char *date = colon && colon - text <= 2 ? "" : "yyyy-mm-dd";
    const char *template = !colon ? date
                                  : arena_printf(s->arena, "%s%shh24:mi:ss%s%s", date,
                                                 !*date              ? ""
                                                 : strchr(text, 'T') ? "\"T\""
                                                                     : " ",
                                                 strchr(text, '.') ? ".us" : "",
                                                 !zone               ? ""
                                                 : strchr(zone, ':') ? "tzh:tzm"
                                                                     : "tzh");
    return read_by(template, text, m, fits, s->err);
}

int path_read_time(struct path_search *s, const char *template, const char *text,
                   struct path_item *out)
{
    struct datetime_parts m;
    struct datum checked;
    struct buf iso = {0};
    bool fits;
    int rc = template ? read_by(template, text, &m, &fits, s->err) : read_iso(s, text, &m, &fits);
    if (rc)
        return rc;
    uint32_t type = fits ? put_iso(&m, &iso) : 0;
    if (type && !type_in(s->env, type, -1, buf_text(&iso), iso.len, s->arena, &checked, s->err)) {
        struct jsonb_value string = jsonb_value_string(iso.data, iso.len, s->arena);
        *out = (struct path_item){{string.at, string.len}, type};
    } else {
        rc = err_set(s->err,
                     template ? ERR_INVALID_DATETIME_FORMAT
                              : ERR_INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION,
                     "datetime format is not recognized: \"%s\"", text);
    }
    buf_done(&iso);
    return rc;
}

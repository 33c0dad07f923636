/* kern_foreign.c: postgresql_fdw_validator, which accepts the connection options that PostgreSQL's
 * function of that name lists. */
#include "types/func/kern.h"
#include "types/type/array.h"

enum { OF_SERVER = 1417, OF_MAPPING = 1418, KNOWN_BYTES_MAX = 16, DISTANCE_MAX = 4 };

static const struct {
    char name[KNOWN_BYTES_MAX];
    uint32_t catalog_oid;
} known[] = {
    {"authtype", OF_SERVER},  {"service", OF_SERVER},         {"user", OF_MAPPING},
    {"password", OF_MAPPING}, {"connect_timeout", OF_SERVER}, {"dbname", OF_SERVER},
    {"host", OF_SERVER},      {"hostaddr", OF_SERVER},        {"port", OF_SERVER},
    {"tty", OF_SERVER},       {"options", OF_SERVER},         {"requiressl", OF_SERVER},
    {"sslmode", OF_SERVER},   {"gsslib", OF_SERVER},          {"gssdelegation", OF_SERVER}};

/* Returns the Levenshtein distance, or some larger number than DISTANCE_MAX. */
static size_t measure_distance(const char *name, size_t len, const char *known_name)
{
    size_t known_len = strlen(known_name), row[KNOWN_BYTES_MAX];
    if (len > known_len + DISTANCE_MAX)
        return len;
    for (size_t k = 0; k <= known_len; k++)
        row[k] = k;
    for (size_t i = 0; i < len; i++) {
        size_t diagonal = row[0]++;
        for (size_t k = 1; k <= known_len; k++) {
            size_t replaced = diagonal + (name[i] != known_name[k - 1]);
            size_t shifted = (row[k] < row[k - 1] ? row[k] : row[k - 1]) + 1;
            diagonal = row[k];
            row[k] = replaced < shifted ? replaced : shifted;
        }
    }
    return row[known_len];
}

static int check_option(const struct bytes_view *option, uint32_t catalog_oid, struct err *err)
{
    const char *name = (const char *)view_data(option), *closest = NULL;
    const char *equals = memchr(name, '=', option->len);
    size_t len = equals ? (size_t)(equals - name) : option->len, best = DISTANCE_MAX + 1;
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        size_t distance =
            known[i].catalog_oid == catalog_oid ? measure_distance(name, len, known[i].name) : best;
        if (distance < best && distance <= len / 2) {
            best = distance;
            closest = known[i].name;
        }
    }
    if (!best)
        return 0;
    err_set(err, ERR_SYNTAX_ERROR, "invalid option \"%.*s\"", err_shown(len), name);
    if (closest)
        err_hint(err, "Perhaps you meant the option \"%s\".", closest);
    else if (catalog_oid != OF_SERVER && catalog_oid != OF_MAPPING)
        err_hint(err, "There are no valid options in this context.");
    return err->code;
}

KERNEL(postgresql_fdw_validator)
{
    for (uint32_t i = 0; i < call->n; i++) {
        uint32_t row = call_row(call, i);
        struct array options;
        struct datum option;
        for (bool is_open = array_open(arg_bytes(call, 0, row), &options);
             is_open && array_next(&options, &option);) {
            int rc = option.null
                         ? err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                                   "null array element not allowed in this context")
                         : check_option(&option.u.bytes, (uint32_t)arg_i64(call, 1, row), err);
            if (rc)
                return fail_row(call, i, rc);
        }
        out_bool(call, row, true);
    }
    return 0;
}

/* example.h: keeps a few calls of each recorded statement with their values, for index advice.
 *
 * The examples of a plan are a uniform sample of its calls. Each is a JSON object, which also has
 * the settings that are needed to read its names and values:
 *
 *     {"query": "SELECT ...", "search_path": "public", "DateStyle": "ISO, MDY",
 *      "standard_conforming_strings": "on", "parameters": [{"type": 23, "value": "7"}]}
 *
 * Invariants:
 * 1. Examples exist only in memory. They are not part of the ledger, the history or any file.
 * 2. They leave a core only as records of the kind RECORD_EXAMPLE, which only superusers can read.
 * 3. A call is not kept if it has read at most one row, or if it may contain a password.
 * 4. No call is kept while the core's examples are at their memory limit (counters.h).
 */
#ifndef CAIRN_SERVER_MONITOR_EXAMPLE_H
#define CAIRN_SERVER_MONITOR_EXAMPLE_H

#include "server/monitor/measurement.h"

struct example_call {
    const char *text;
    size_t len;
    const struct type_env *env;
    uint32_t param_count;
    const uint32_t *types;
    const struct datum *values;
};

/* Returns whether the call that `m` has measured is to be kept, and then sets m->example_index. */
bool example_is_due(const struct session *s, struct measurement *m);
/* Replaces the contents of `out` by the example. It leaves `out` empty if the call is too large or
 * must not be kept. */
void example_write(const struct session *s, const struct example_call *call, struct buf *out);
/* Appends the examples of a core's statements to `out` (record_codec.h). */
void example_report(const struct record_set *statements, struct buf *out);

#endif

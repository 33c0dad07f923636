/* plugin.h: the interface of output plugins, which turn changes into messages for a consumer. */
#ifndef CAIRN_SERVER_REPLICATION_PLUGIN_H
#define CAIRN_SERVER_REPLICATION_PLUGIN_H

#include "planner/catalog/database.h"
#include "server/session/session.h"
#include "types/change/change.h"

#define LSN_FORMAT "%X/%X"
#define LSN_PARTS(lsn) (uint32_t)((lsn) >> 32), (uint32_t)(lsn)

struct plugin_option {
    const char *name, *value; /* The value may be NULL. */
    struct plugin_option *next;
};

/* A table's latest relation record. It is replaced when a different one arrives. */
struct plugin_relation {
    struct change_relation definition;
    struct bytes_view record;
    struct arena arena;
    void *state; /* The plugin's own, in that arena. */
};

struct plugin_context {
    struct task *task;
    struct session *s;
    struct arena arena; /* It lasts as long as the context. */
    void *state;        /* The plugin's own. */
    bool is_binary;     /* The plugin sets it if its messages are not text. */
    bool skips_origins; /* The plugin sets it to get only local transactions. */
    struct intmap relations;
    /* The current transaction. The xid is 0 for a message outside of transactions. */
    uint32_t xid;
    int64_t commit_us; /* Since 2000. */
    uint64_t commit_lsn, end_lsn, origin_lsn;
    struct buf origin; /* It is empty for a local transaction. */
    uint64_t lsn;      /* That of the event for which the plugin is called. */
    struct buf out;    /* The message that is being written. */
    struct buf scratch;
    uint64_t charged_bytes; /* What the session's account holds for these two buffers. */
    /* Delivers `out`. A preamble only prepares the consumer for the next message. */
    int (*deliver)(struct plugin_context *c, bool is_preamble, struct err *err);
};

struct plugin {
    const char *name;
    enum capture_level capture;
    int (*open)(struct plugin_context *c, const struct plugin_option *options, struct err *err);
    int (*begin)(struct plugin_context *c, struct err *err);
    int (*row)(struct plugin_context *c, struct plugin_relation *relation,
               const struct change *change, struct err *err);
    int (*truncate)(struct plugin_context *c, const struct change *change, struct err *err);
    int (*message)(struct plugin_context *c, const struct change *change, struct err *err);
    int (*commit)(struct plugin_context *c, struct err *err);
    void (*close)(struct plugin_context *c); /* It may be NULL. It also follows a failed open. */
};

extern const struct plugin plugin_pgoutput, plugin_test_decoding, plugin_wal2json;

/* Returns a plugin, or NULL with undefined_file (58P01). */
const struct plugin *plugin_find(const char *name, struct err *err);
enum capture_level plugin_capture_level(const char *name);

/* Charges the session for the present size of c->out and c->scratch. */
void plugin_charge_buffers(struct plugin_context *c);

/* Fails with out_of_memory (53200) if the node is over its limit and other sessions hold half of
 * it. A stream cannot skip a committed row, so the size of a row alone must not fail it. */
int plugin_check_memory(const struct plugin_context *c, struct err *err) MUST_CHECK;

/* ---- for plugins ---- */

/* Delivers c->out and empties it. */
int plugin_emit(struct plugin_context *c, struct err *err) MUST_CHECK;
int plugin_emit_preamble(struct plugin_context *c, struct err *err) MUST_CHECK;
static inline bool plugin_option_is(const struct plugin_option *option, const char *name)
{
    return strcmp(option->name, name) == 0;
}
/* Reads a Boolean option. One without a value is true. */
int plugin_option_bool(const struct plugin_option *option, bool *out, struct err *err) MUST_CHECK;
/* Reads the option into flags[i] if it is names[i], and fails if it is none of the `count`
 * names. */
int plugin_option_flag(const struct plugin_option *option, const char *const *names, bool *flags,
                       size_t count, struct err *err) MUST_CHECK;
int plugin_refuse_value(const struct plugin_option *option, struct err *err) MUST_CHECK;
/* Replaces c->scratch with the text of a value that is not null. */
int plugin_print_value(struct plugin_context *c, const struct change_row *row,
                       const struct change_column *column, struct err *err) MUST_CHECK;
/* Returns whether the text formats print values of the type without quotes. */
bool plugin_is_number(uint32_t type);
/* Appends the commit time to c->out as text. */
int plugin_put_time(struct plugin_context *c, struct err *err) MUST_CHECK;
/* Appends the name of a column's type, as format_type() prints it. */
void plugin_put_type(const struct plugin_context *c, const struct change_column *column,
                     int32_t typmod, struct buf *out);

#endif

/* builtin_version.c: looks up the version columns of the tables of built-in objects. */
#include "types/func/builtin_version.h"

#include <string.h>

#include "types/func/func.h"
#include "types/type/extension.h"

struct row {
    uint16_t oid;
    uint8_t kind, version;
};

#define FUNC(oid, name, kind, volatility, flags, variadic, result, cost, n_args, n_defaults, args, \
             src, kernel, version, ...)                                                            \
    {oid, BUILTIN_FUNC, version},
#define OPER(oid, name, left, right, result, func, commutator, negator, rest, join, merge, hash,   \
             version)                                                                              \
    {oid, BUILTIN_OPER, version},
#define CAST(oid, from, to, func, context, method, version) {oid, BUILTIN_CAST, version},
#define OPCLASS(oid, name, family, method, type, is_default, lt, le, eq, ge, gt, support, version) \
    {oid, BUILTIN_OPCLASS, version},
#define STRATEGY(oper, number)
#define TYPE(NAME, oid, name, len, byval, kind, category, preferred, delim, relid, elem, array,    \
             in, out, recv, send, modin, modout, analyze, subscript, align, storage, collation,    \
             phys, flags, version)                                                                 \
    {oid, BUILTIN_TYPE, version},
#define EXTENSION(first, last, name, own_version, own_version_18, comment, version)                \
    {first, BUILTIN_EXTENSION, version},

static const struct row rows[] = {
#include "types/builtin/cast.def"
#include "types/builtin/func.def"
#include "types/builtin/opclass.def"
#include "types/builtin/oper.def"
#include "types/builtin/extension.def"
#include "types/builtin/type.def"
};

/* A linear search is enough, because only DDL asks, and mostly during an upgrade. */
uint32_t builtin_version(enum builtin_kind kind, uint32_t oid)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (rows[i].oid == oid && rows[i].kind == kind)
            return rows[i].version;
    return UINT32_MAX;
}

uint32_t builtin_version_of_name(const char *name)
{
    uint32_t first, count = func_find(name, strlen(name), &first), oldest = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t version = builtin_version(BUILTIN_FUNC, func_by_name(first + i)->oid);
        oldest = oldest && oldest < version ? oldest : version;
    }
    return oldest;
}

/* PostgreSQL 15 has these, but Cairn lacked them, so users may have written their own. */
static bool was_missing(uint32_t func)
{
    static const struct {
        uint16_t first, last;
    } ranges[] = {
        {764, 765},   /* lo_import, lo_export */
        {767, 767},   /* lo_import */
        {2034, 2034}, /* pg_conf_load_time */
        {2923, 2924}, /* table_to_xml, query_to_xml */
        {2944, 2944}, /* txid_current_snapshot */
        {3037, 3043}, /* pg_stat_get_xact_... */
        {3086, 3086}, /* pg_extension_config_dump */
        {3318, 3318}, /* pg_stat_get_progress_info */
        {3382, 3382}, /* pg_identify_object_as_address */
        {3441, 3442}, /* pg_control_system, pg_control_checkpoint */
        {3566, 3566}, /* pg_event_trigger_dropped_objects */
        {3577, 3578}, /* pg_logical_emit_message */
        {3684, 3685}, /* ts_rewrite */
        {3689, 3690}, /* ts_stat */
        {3780, 3786}, /* The functions that create, read and drop replication slots. */
        {3878, 3878}, /* pg_replication_slot_advance */
        {3954, 3954}, /* pg_get_object_address */
        {4222, 4224}, /* pg_copy_logical_replication_slot */
        {4568, 4568}, /* pg_event_trigger_ddl_commands */
        {5061, 5061}, /* pg_current_snapshot */
        {6003, 6014}, /* The functions of replication origins. */
        {6119, 6119}, /* pg_get_publication_tables */
        {6170, 6170}, /* pg_stat_reset_replication_slot */
    };
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges && ranges[i].first <= func; i++)
        if (func <= ranges[i].last)
            return true;
    return false;
}

/* PostgreSQL assigned two ranges of OIDs in versions 16 to 18, and a few unused ones. */
bool builtin_is_after_15(uint32_t func)
{
    enum {
        XMLTEXT = 3813,
        STATEMENTS_RESET_MINMAX = 12957,
        UNICODE_VERSION = 4549,
        ICU_UNICODE_VERSION = 6099,
        UNICODE_ASSIGNED = 6105,
        PUBLICATION_TABLES_OF_ARRAY = 12769,
        JSON_STRIP_IN_ARRAYS = 12762,
        JSONB_STRIP_IN_ARRAYS = 12763
    };
    if (extension_has(func))
        return func_info(func) && (func_info(func)->flags & FUNC_AFTER_15);
    return was_missing(func) || func == XMLTEXT || func == UNICODE_VERSION ||
           func == ICU_UNICODE_VERSION || func == UNICODE_ASSIGNED ||
           func == STATEMENTS_RESET_MINMAX || func == JSON_STRIP_IN_ARRAYS ||
           func == JSONB_STRIP_IN_ARRAYS || func == PUBLICATION_TABLES_OF_ARRAY ||
           (func >= 6208 && func <= 6223) || (func >= 6273 && func <= 6430);
}

bool builtin_name_is_after_15(const char *name)
{
    uint32_t first, count = func_find(name, strlen(name), &first);
    for (uint32_t i = 0; i < count; i++)
        if (builtin_is_after_15(func_by_name(first + i)->oid))
            return true;
    return false;
}

bool builtin_cast_is_fixed(uint32_t from, uint32_t to)
{
    const struct cast_info *cast = cast_find(from, to);
    return cast && !builtin_is_after_15(cast->func);
}

/* check_report.c: formats the findings, repair commands and progress notices of a check. */
#include <stdarg.h>
#include <stdio.h>

#include "base/json_writer.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/check/check_int.h"
#include "server/schema/rows/writer_settings.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

#define PROGRESS_NS UINT64_C(2000000000)

static void begin_entry(const struct check *c, struct buf *list, const char *object)
{
    buf_put_text(list, list->len ? ",{" : "{");
    json_put_member(list, "database", c->d.s->database);
    json_put_member(list, "table", c->table_name);
    json_put_member(list, "object", object);
}

void check_add_finding(struct check *c, struct finding finding)
{
    if (c->settings)
        finding.repair =
            writer_settings_wrap(c->settings, c->settings_path, finding.repair, c->d.arena);
    begin_entry(c, &c->findings, finding.object);
    json_put_member(&c->findings, "kind", finding.kind);
    json_put_member(&c->findings, "text", finding.text);
    json_put_member(&c->findings, "repair", finding.repair);
    buf_put_text(&c->findings, "}");
}

void check_add_skipped(struct check *c, const char *object, const char *why)
{
    begin_entry(c, &c->skipped, object);
    json_put_member(&c->skipped, "text", why);
    buf_put_text(&c->skipped, "}");
}

int check_skip_on_error(struct check *c, const char *object, int rc, struct err *err)
{
    if (!rc || ddl_verify_is_fatal(rc))
        return rc;
    check_add_skipped(c, object,
                      arena_printf(c->d.arena, "%s (SQLSTATE %s)", err->message, err_sqlstate(rc)));
    err_clear(err);
    return 0;
}

void check_progress(struct check *c, const char *format, ...)
{
    mono_ns now = env_mono_ns(c->d.task->env);
    char text[300], line[600];
    va_list args;
    if (!c->job && now - c->progress_at < PROGRESS_NS)
        return;
    c->progress_at = now;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    (void)snprintf(line, sizeof line, "checking %s: %s", c->table ? c->table_name : "the catalog",
                   text);
    if (c->job)
        job_set_phase(c->job, line);
    else
        session_notice(c->d.s, "NOTICE", ERR_OK, "%s", line);
}

void check_put_result(const struct check *c, struct buf *json)
{
    char cluster[33];
    json_printf(json,
                "{\"ok\":%s,\"tables\":%llu,\"rows\":%llu,\"indexes\":%llu,\"constraints\":%llu,"
                "\"tablets\":%llu,\"findings\":[",
                c->findings.len || c->skipped.len ? "false" : "true",
                (unsigned long long)c->table_count, (unsigned long long)c->row_count,
                (unsigned long long)c->index_count, (unsigned long long)c->constraint_count,
                (unsigned long long)c->tablet_count);
    buf_put(json, c->findings.data, c->findings.len);
    buf_put_text(json, "],\"skipped\":[");
    buf_put(json, c->skipped.data, c->skipped.len);
    store_cluster_text(store_cluster_id(c->d.s->node->store), cluster);
    json_printf(json, "],\"cluster\":\"%s\"}", cluster);
}

/* ---- SQL text ---- */

const char *check_take_text(struct check *c, struct buf *take_text)
{
    return arena_take_text(c->d.arena, take_text);
}

const char *check_quote(struct check *c, const char *name)
{
    struct buf text = {0};
    system_def_name(&text, name);
    return check_take_text(c, &text);
}

const char *check_qualify(struct check *c, uint32_t namespace_oid, const char *name)
{
    const char *schema = catalog_view_namespace_name(c->d.view, namespace_oid);
    return arena_printf(c->d.arena, "%s.%s", check_quote(c, schema ? schema : ""),
                        check_quote(c, name));
}

/* The transaction sets row_security = off, because a policy could hide violations or make valid
 * rows look like violations. */
const char *check_as_owner(struct check *c, const char *statements)
{
    const struct cat_object *owner = catalog_view_object(c->d.view, c->table->owner);
    return arena_printf(c->d.arena,
                        "BEGIN; SET LOCAL ROLE %s; SET LOCAL row_security = off; %s COMMIT;",
                        check_quote(c, owner ? owner->name : ""), statements);
}

#include "server/monitor/history/schema_event.h"

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/cluster_role.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/object_class.h"
#include "planner/catalog/relkind.h"
#include "server/monitor/history/session_fields.h"

enum { CHANGE_WORK_UNITS = 100 };

struct schema_note {
    struct schema_note *older;
    uint32_t oid;
    /* The address of the version that the statement left. It differs from the committed one if the
     * statement was rolled back to a savepoint. */
    uintptr_t version;
    const char *query;
};

void schema_event_note(struct session *s, const char *text, size_t len, const uint32_t *oids,
                       uint32_t count)
{
    const char *query = count ? session_fields_redact(&s->txn.arena, text, len) : NULL;
    for (uint32_t i = 0; i < count; i++) {
        struct schema_note note = {s->monitor.schema_notes, oids[i],
                                   (uintptr_t)catalog_view_object(&s->view, oids[i]), query};
        s->monitor.schema_notes = arena_memdup(&s->txn.arena, &note, sizeof note);
    }
}

struct event {
    const char *category, *name, *object, *detail, *query, *database;
};

static void add_event(const struct session *s, enum journal_stream stream,
                      const struct event *event, hlc_time commit_ts)
{
    struct buf fields = {0};
    journal_put_text(&fields, FIELD_category, event->category);
    journal_put_text(&fields, FIELD_event, event->name);
    journal_put_text(&fields, FIELD_severity, "info");
    journal_put_text(&fields, FIELD_object, event->object);
    journal_put_text(&fields, FIELD_detail, event->detail);
    journal_put_text(&fields, FIELD_query, event->query);
    journal_put_text(&fields, FIELD_datname, event->database);
    journal_put_text(&fields, FIELD_usename, s->session_role);
    journal_put_text(&fields, FIELD_application_name, s->settings->s.application_name);
    journal_add(s->node, stream, hlc_micros(commit_ts), 0, &fields);
}

static const char *find_value(const struct cat_object *object, const struct cat_setting *setting)
{
    for (uint32_t i = 0; object && i < object->n_settings; i++)
        if (object->settings[i].db_oid == setting->db_oid &&
            strcmp(object->settings[i].name, setting->name) == 0)
            return object->settings[i].value;
    return NULL;
}

/* Lists the settings that differ. A value of free text can be a secret, so it is left out. */
static void compare_settings(const struct cat_object *old, const struct cat_object *new,
                             struct buf *out)
{
    for (uint32_t i = 0; i < new->n_settings; i++) {
        const struct cat_setting *setting = &new->settings[i];
        const char *before = find_value(old, setting), *gap = out->len ? " " : "";
        int known = setting_find(setting->name);
        if ((before && strcmp(before, setting->value) == 0) ||
            cluster_role_owns_setting(setting->name))
            continue;
        if (known < 0 || setting_info(known)->type == SETTING_TEXT)
            buf_printf(out, "%s%s was changed.", gap, setting->name);
        else
            buf_printf(out, "%s%s was changed from %s to %s.", gap, setting->name,
                       before ? before : "its default", setting->value);
    }
    for (uint32_t i = 0; old && i < old->n_settings; i++)
        if (!find_value(new, &old->settings[i]) &&
            !cluster_role_owns_setting(old->settings[i].name))
            buf_printf(out, "%s%s was reset.", out->len ? " " : "", old->settings[i].name);
}

static const char *noun_of(const struct cat_object *object)
{
    const struct object_class *class = object_class_find(object->class_oid);
    if (!object->relation)
        return class ? class->noun : "object";
    switch (cat_relkind(object->relation)) {
    case 'v':
        return "view";
    case 'm':
        return "materialized view";
    case 'f':
        return "foreign table";
    case 'S':
        return "sequence";
    case 'c':
        return "type";
    default:
        return "table";
    }
}

/* Judges a change that no statement is known for. Jobs make such changes, but so does ANALYZE. */
static bool is_bookkeeping(const struct cat_object *old, const struct cat_object *new)
{
    if (!old || !new)
        return new && new->oid == OID_CLUSTER;
    const struct cat_relation *a = old->relation, *b = new->relation;
    return !a || !b ||
           (a->storage == b->storage && a->n_indexes == b->n_indexes &&
            a->n_columns == b->n_columns);
}

/* Finds an object even if the transaction has dropped it. */
static const struct cat_object *find_object(const struct session *s, uint32_t oid)
{
    const struct cat_object *object = oid ? catalog_view_object(&s->view, oid) : NULL;
    return object || !oid ? object : catalog_find(s->view.catalog, oid);
}

/* Returns the qualified name, or NULL for a temporary object. The namespace of a trigger or a
 * policy is its table. */
static const char *qualify(const struct session *s, const struct cat_object *object,
                           struct arena *arena)
{
    const char *name = object->name;
    for (int depth = 0; depth < 2; depth++) {
        const struct cat_object *parent = find_object(s, object->namespace_oid);
        if (!parent)
            break;
        name = arena_printf(arena, "%s.%s", parent->name, name);
        object = parent;
    }
    return temp_is_schema_name(object->name) ? NULL : name;
}

static void add_change(const struct session *s, const struct catalog_change *change,
                       const char *query, hlc_time commit_ts, struct arena *arena)
{
    const struct cat_object *old = catalog_find(s->view.catalog, change->oid),
                            *new = change->object;
    const struct cat_object *object = new ? new : old;
    if (!object || (!query && is_bookkeeping(old, new)))
        return;
    const char *verb = !new ? "dropped" : old ? "altered" : "created";
    struct event event = {"schema", verb, qualify(s, object, arena), .query = query};
    if (!event.object)
        return;
    const struct cat_object *db =
        object->class_oid == CLASS_DATABASE ? object : find_object(s, object->db_oid);
    event.database = db ? db->name : s->database;
    event.detail = arena_printf(arena, "The %s was %s.", noun_of(object), verb);
    struct buf settings = {0};
    if (new &&
        (change->oid == OID_CLUSTER || (old && (new->role || new->class_oid == CLASS_DATABASE))))
        compare_settings(old, new, &settings);
    if (settings.len)
        event = (struct event){"setting", "setting_changed", event.object, buf_text(&settings),
                               query,     event.database};
    if (settings.len || change->oid != OID_CLUSTER)
        add_event(s, change->oid == OID_CLUSTER ? JOURNAL_CLUSTER : JOURNAL_SCHEMA, &event,
                  commit_ts);
    buf_done(&settings);
}

void schema_event_commit(struct task *task, struct session *s, hlc_time commit_ts)
{
    struct arena arena;
    struct catalog_change *changes;
    struct intmap notes = {0};
    for (struct schema_note *note = s->monitor.schema_notes; note; note = note->older)
        if (!intmap_get(&notes, note->oid) &&
            note->version == (uintptr_t)catalog_view_object(&s->view, note->oid))
            intmap_put(&notes, note->oid, note);
    arena_init(&arena, NULL);
    uint32_t count = catalog_overlay_changes(s->txn.overlay, &arena, &changes);
    for (uint32_t i = 0; commit_ts && i < count; i++) {
        const struct schema_note *note = intmap_get(&notes, changes[i].oid);
        add_change(s, &changes[i], note ? note->query : NULL, commit_ts, &arena);
        task_tick(task, CHANGE_WORK_UNITS);
    }
    arena_done(&arena);
    intmap_done(&notes);
}

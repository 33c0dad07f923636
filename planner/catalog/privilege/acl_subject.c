/* acl_subject.c: describes the objects on which privileges can be granted, including the default
 * privileges of built-in objects. */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/database_template.h"
#include "planner/catalog/object_class.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/system_layout.h"
#include "planner/catalog/tablespace.h"
#include "types/func/func.h"
#include "types/type/array.h"

enum { LANGUAGE_INTERNAL = 12, LANGUAGE_C = 13 };

static bool begins_with(const char *name, const char *const *beginnings)
{
    for (; *beginnings; beginnings++)
        if (strncmp(name, *beginnings, strlen(*beginnings)) == 0)
            return true;
    return false;
}

/* Returns true if PUBLIC may not read this system table by default, because it contains secrets or
 * internal information about the cluster. */
static bool is_closed_table(const char *name)
{
    static const char *const closed[] = {"pg_authid",
                                         "pg_shadow",
                                         "_pg_user_mappings",
                                         "pg_aios",
                                         "pg_shmem_allocations_numa",
                                         "pg_config",
                                         "pg_statistic_ext_data",
                                         "pg_hba_file_rules",
                                         "pg_ident_file_mappings",
                                         "pg_file_settings",
                                         "pg_replication_origin_status",
                                         "cairn_",
                                         NULL};
    static const char *const statistics[] = {"cairn_stat_",      "cairn_node_stat_",
                                             "cairn_lock_waits", "cairn_row_locks",
                                             "cairn_jobs",       NULL};
    static const char *const history[] = {"cairn_history_", "cairn_statement_history",
                                          "cairn_insights", "cairn_memory", NULL};
    if (begins_with(name, history))
        return false; /* They require pg_read_all_stats themselves. */
    if (begins_with(name, statistics))
        return false; /* They hide the statements of other roles themselves. */
    if (strcmp(name, "cairn_colocated_tables") == 0 || strcmp(name, "cairn_table_placement") == 0)
        return false; /* They show little more than pg_class does. */
    if (strcmp(name, "cairn_tablets") == 0)
        return false; /* It hides the values of keys itself. */
    return begins_with(name, closed) || strcmp(name, "pg_largeobject") == 0 ||
           strcmp(name, "pg_user_mapping") == 0 || strcmp(name, "pg_statistic") == 0;
}

/* Returns true if PUBLIC may not execute this built-in function by default. That applies to the
 * administrative functions that call into the server. Other cairn_ functions only compute a value
 * and stay public. */
static bool is_closed_function(const struct func_info *func)
{
    static const char *const closed[] = {"pg_reload_conf", "pg_stat_reset", "pg_rotate_logfile",
                                         "cairn_", NULL};
    if (strcmp(func->name, "pg_stat_statements_reset") == 0 ||
        strstr(func->name, "_replication_origin_") || strcmp(func->name, "lo_import") == 0 ||
        strcmp(func->name, "lo_export") == 0)
        return true;
    if (strncmp(func->name, "cairn_check", strlen("cairn_check")) == 0)
        return false; /* These functions check only objects that the caller owns. */
    if (strncmp(func->name, "cairn_job_", strlen("cairn_job_")) == 0)
        return false; /* These functions check that the caller owns the job. */
    return begins_with(func->name, closed) && (func->flags & FUNC_HOST) && func->volatility == 'v';
}

void acl_holder_name(const struct acl_subject *subject, char out[ACL_NAME_BYTES])
{
    if (subject->kind != ACL_OF_PARAMETER) {
        (void)snprintf(out, ACL_NAME_BYTES, "%c%u", subject->kind, subject->oid);
        return;
    }
    (void)snprintf(out, ACL_NAME_BYTES, "%c%s", subject->kind, subject->name);
    for (char *c = out; *c; c++)
        *c = (char)tolower((unsigned char)*c);
}

void acl_default_name(uint32_t role, enum acl_kind kind, char out[ACL_NAME_BYTES])
{
    (void)snprintf(out, ACL_NAME_BYTES, "%c%u", kind, role);
}

static bool describe_built_in(const struct catalog_view *v, enum acl_kind kind, uint32_t oid,
                              const char *noun, const char *name, struct acl_subject *out)
{
    char holder[ACL_NAME_BYTES];
    *out = (struct acl_subject){.kind = kind,
                                .oid = oid,
                                .owner = OID_ROLE_CAIRN,
                                .name = name,
                                .noun = noun,
                                .is_built_in = true,
                                .for_public = acl_for_public(kind)};
    acl_holder_name(out, holder);
    out->lists = catalog_view_named(v, CLASS_ACL_HOLDER, 0, holder);
    return name != NULL;
}

static void describe_relation(const struct catalog_view *v, const struct cat_object *obj,
                              struct acl_subject *out)
{
    char relkind = cat_relkind(obj->relation);
    if (obj->relation->system || obj->namespace_oid == OID_PG_CATALOG) {
        describe_built_in(v, ACL_OF_TABLE, system_layout_public_oid(obj->oid), NULL, obj->name,
                          out);
        out->for_public = is_closed_table(obj->name) ? 0 : ACL_SELECT;
    }
    out->relation = obj->relation;
    out->kind = relkind == RELKIND_SEQUENCE    ? ACL_OF_SEQUENCE
                : relkind == RELKIND_COMPOSITE ? ACL_OF_TYPE
                                               : ACL_OF_TABLE;
    out->noun = relkind == RELKIND_COMPOSITE ? "type" : relkind_noun(relkind);
}

bool acl_subject_of(const struct catalog_view *v, const struct cat_object *obj,
                    struct acl_subject *out)
{
    *out =
        (struct acl_subject){.oid = obj->oid, .owner = obj->owner, .name = obj->name, .lists = obj};
    if (obj->relation) {
        describe_relation(v, obj, out);
    } else if (obj->function) {
        out->kind = ACL_OF_FUNCTION;
        out->noun = routine_kind_name(obj->function->kind);
    } else if (obj->type) {
        out->kind = ACL_OF_TYPE;
        out->noun = "type";
    } else if (obj->class_oid == CLASS_NAMESPACE) {
        out->kind = ACL_OF_SCHEMA;
        out->noun = "schema";
    } else if (obj->class_oid == CLASS_DATABASE) {
        out->kind = ACL_OF_DATABASE;
        out->noun = "database";
    } else if (obj->class_oid == CLASS_TABLESPACE) {
        out->kind = ACL_OF_TABLESPACE;
        out->noun = "tablespace";
    } else if (obj->class_oid == CLASS_FDW) {
        out->kind = ACL_OF_FDW;
        out->noun = "foreign-data wrapper";
    } else if (obj->class_oid == CLASS_FOREIGN_SERVER) {
        out->kind = ACL_OF_FOREIGN_SERVER;
        out->noun = "foreign server";
    } else {
        return false;
    }
    if (!out->is_built_in)
        out->for_public = acl_for_public(out->kind);
    return true;
}

/* Describes the type `oid` in *out. A table's row type does not share the table's ACL, so the
 * type's ACL is stored in a separate catalog object (CLASS_ACL_HOLDER). */
static bool find_type(const struct catalog_view *v, uint32_t oid, struct acl_subject *out)
{
    const struct cat_object *obj = catalog_type_object(v, oid);
    /* Released versions give a multirange type privileges of its own. */
    if (obj && obj->type && obj->type->kind == TYPTYPE_MULTIRANGE && v->pg_version >= PG_18)
        obj = catalog_view_object(v, obj->parent_oid);
    if (obj && (obj->type || obj->relation->kind == RELKIND_COMPOSITE))
        return acl_subject_of(v, obj, out);
    if (obj) {
        describe_built_in(v, ACL_OF_TYPE, cat_object_type(obj), "type", obj->name, out);
        out->owner = obj->owner;
        return true;
    }
    const struct type_info *type = oid < USER_TYPE_FIRST ? type_info(oid) : NULL;
    if (type && type->name[0] == '_' && type_info(array_element_type(oid)))
        type = type_info(array_element_type(oid));
    return type && describe_built_in(v, ACL_OF_TYPE, type->oid, "type", type->name, out);
}

static bool find_built_in(const struct catalog_view *v, enum acl_kind kind, uint32_t oid,
                          struct acl_subject *out)
{
    static const char *const languages[] = {"internal", "c", "sql", "plpgsql"};
    const struct func_info *func = kind == ACL_OF_FUNCTION ? func_info(oid) : NULL;
    if (func) {
        describe_built_in(v, kind, oid, func->kind == PROKIND_AGGREGATE ? "aggregate" : "function",
                          func->name, out);
        out->for_public = is_closed_function(func) ? 0 : ACL_EXECUTE;
        if (out->lists && out->lists->owner)
            out->owner = out->lists->owner;
        return true;
    }
    if (kind == ACL_OF_SCHEMA && (oid == OID_PG_CATALOG || oid == OID_INFORMATION_SCHEMA)) {
        describe_built_in(v, kind, oid, "schema", catalog_view_namespace_name(v, oid), out);
        out->for_public = ACL_USAGE;
        return true;
    }
    if (kind == ACL_OF_LANGUAGE && oid >= LANGUAGE_INTERNAL && oid <= LANGUAGE_PLPGSQL)
        return describe_built_in(v, kind, oid, "language", languages[oid - LANGUAGE_INTERNAL], out);
    if (kind == ACL_OF_TABLESPACE &&
        (oid == OID_TABLESPACE_DEFAULT || oid == OID_TABLESPACE_GLOBAL))
        return describe_built_in(v, kind, oid, "tablespace",
                                 oid == OID_TABLESPACE_DEFAULT ? "pg_default" : "pg_global", out);
    return false;
}

bool acl_subject_find(const struct catalog_view *v, enum acl_kind kind, uint32_t oid,
                      struct acl_subject *out)
{
    if (kind == ACL_OF_TYPE)
        return find_type(v, oid, out);
    if (find_built_in(v, kind, oid, out))
        return true;
    const struct cat_object *obj =
        kind == ACL_OF_DATABASE ? database_by_oid(v, oid) : catalog_view_object(v, oid);
    return obj && acl_subject_of(v, obj, out) &&
           (out->kind == kind || (kind == ACL_OF_TABLE && obj->relation));
}

int acl_built_in_named(const struct catalog_view *v, enum acl_kind kind, const char *name,
                       uint32_t *oid, struct err *err)
{
    static const uint32_t oids[] = {LANGUAGE_INTERNAL, LANGUAGE_C, LANGUAGE_SQL, LANGUAGE_PLPGSQL};
    struct acl_subject subject;
    if (kind == ACL_OF_FDW || kind == ACL_OF_FOREIGN_SERVER) {
        uint32_t class_oid = kind == ACL_OF_FDW ? CLASS_FDW : CLASS_FOREIGN_SERVER;
        const struct cat_object *obj = catalog_view_named(v, class_oid, 0, name);
        if (!obj)
            return err_set(err, ERR_UNDEFINED_OBJECT, "%s \"%s\" does not exist",
                           object_class_find(class_oid)->noun, name);
        *oid = obj->oid;
        return 0;
    }
    if (kind == ACL_OF_TABLESPACE && tablespace_named(v, name)) {
        *oid = tablespace_named(v, name);
        return 0;
    }
    for (size_t i = 0; i < sizeof oids / sizeof *oids; i++) {
        if (find_built_in(v, kind, oids[i], &subject) && strcmp(subject.name, name) == 0) {
            *oid = oids[i];
            return 0;
        }
    }
    return err_set(err, ERR_UNDEFINED_OBJECT, "%s \"%s\" does not exist",
                   kind == ACL_OF_LANGUAGE ? "language" : "tablespace", name);
}

void acl_subject_parameter(const struct catalog_view *v, const char *name, struct acl_subject *out)
{
    describe_built_in(v, ACL_OF_PARAMETER, 0, "parameter", name, out);
}

void acl_subject_large(const struct catalog_view *v, uint32_t oid, uint32_t owner,
                       struct acl_subject *out)
{
    describe_built_in(v, ACL_OF_LARGE_OBJECT, oid, "large object", "", out);
    out->owner = owner;
    out->is_built_in = false;
}

uint32_t acl_holder_large(const struct cat_object *obj)
{
    return obj->class_oid == CLASS_ACL_HOLDER && obj->name[0] == ACL_OF_LARGE_OBJECT
               ? (uint32_t)strtoul(obj->name + 1, NULL, 10)
               : 0;
}

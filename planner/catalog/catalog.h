/* catalog.h: the objects SQL talks about, as each node holds them in memory.
 *
 * Stored form: one row an object in storage CATALOG_OBJECT (key: database OID, object OID; the body
 * is a protobuf CatObject, descriptor.proto) and one row a name in storage CATALOG_NAME (key:
 * database, class, namespace, name), whose uniqueness makes two concurrent CREATEs of one name
 * meet. Both lie in the catalog group and change only by ordinary transactions. Built-in objects
 * (types, functions, system tables) are compiled in and never stored.
 *
 * Each node keeps all stored objects decoded in an immutable `struct catalog` (a version), shared
 * by its cores by reference count. A DDL commit makes a new version on every node before its client
 * is answered (server/schema); it shares with the one before all that did not change. A statement
 * looks through a `struct catalog_view`: a version, this transaction's uncommitted changes
 * (overlay), the database, the search path and the role.
 *
 * Three numbers: OID (what SQL sees), storage id (whose tablets; TRUNCATE and re-keying change it),
 * attnum (a column's position for SQL and its stable column id in storage; never reused).
 *
 * Bound text. Defaults, checks, index expressions, view queries are kept as SQL text that survives
 * renames. types/stored owns its format, bind/bound.c makes it, and bound_sql.c prints it.
 *
 * Invariants
 * 1. Everything reachable from a struct catalog or cat_object is immutable.
 * 2. Objects are found by (database, class, namespace, name) and by OID alone; an OID is unique
 * over the whole cluster.
 * 3. A relation's columns[] is in attnum order and keeps dropped ones (name
 * "........pg.dropped.N........").
 */
#ifndef CAIRN_PLANNER_CATALOG_CATALOG_H
#define CAIRN_PLANNER_CATALOG_CATALOG_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/config/pg_version.h"
#include "base/err.h"
#include "storage/kv.h"

enum {
    CATALOG_OBJECT = 1,
    CATALOG_NAME = 2,
    CATALOG_COUNTER = 3,
    CATALOG_SEQUENCE = 4
}; /* fixed storage ids */
enum { CATALOG_STORAGE_FIRST = 100, CATALOG_OID_FIRST = 16384 };

/* Class OIDs: the system table an object is a row of. */
enum {
#define CLASS(name, oid, ...) CLASS_##name = (oid),
#include "planner/catalog/object_class.def"
};
enum {
    OID_PG_CATALOG = 11,
    OID_PUBLIC = 2200,
    OID_ROLE_CAIRN = 10,
    OID_INFORMATION_SCHEMA = 13000
};
/* Added to a sequence's OID, pg_sequence_last_value tells what the next one goes on from, even if
 * it was not handed out: what SELECT last_value FROM the sequence asks. */
#define OID_SEQUENCE_STATE 0x80000000u

struct cat_texts {
    uint32_t n;
    const char **items;
};

/* The properties of a NOT NULL constraint, which not_null.h explains. */
struct cat_not_null {
    const char *name, *comment;
    bool not_valid, no_inherit, inherited, is_explicit, is_derived;
};

struct cat_column {
    int32_t attnum; /* 1.. ; stable column id in the table's storage */
    const char *name;
    uint32_t type_oid; /* of its values: never a domain */
    int32_t typmod;
    uint32_t domain_oid; /* the domain, or array of one, it was declared with; 0 = none */
    uint32_t collation;
    bool not_null, dropped, has_default;
    bool inherited;             /* and not the table's own too (inherit.h) */
    bool is_virtual;            /* generated_expr is computed on read, and a null is stored. */
    char identity;              /* 0, 'a', 'd' */
    const char *default_expr;   /* bound text; NULL = none */
    const char *generated_expr; /* bound text; NULL = none */
    uint32_t sequence_oid;      /* owned sequence */
    const uint8_t *absent;      /* row.h bytes holding the value older rows read as; NULL = null */
    uint32_t absent_len;
    int32_t ndims;
    struct cat_not_null null_constraint;
    char storage, compression; /* As in pg_attribute, or 0 for the default. */
    int32_t statistics_target; /* One more than pg_attribute.attstattarget. */
    struct cat_texts foreign_options;
};

struct cat_key_part {
    int32_t attnum;   /* 0: expr */
    const char *expr; /* bound text */
    uint32_t type_oid;
    int32_t typmod;
    uint32_t collation;
    uint64_t sort_version; /* collator_key_version of the stored keys (collator.h) */
    const char *libraries; /* In the first key, the index's stamp (library_version.h), or NULL. */
    uint32_t opclass;      /* 0: the type's default one */
    const char *options;   /* of the class, "siglen=32"; NULL = none */
    uint32_t oper; /* of an exclusion constraint or a deferrable key, by which rows conflict */
    bool desc, nulls_first;
    uint8_t
        results; /* In the first key, whether the entries fit today's results (older_results.h). */
};

/* What an index's storage holds (physical.h). Stored. */
enum index_form {
    INDEX_ORDERED,  /* an entry a row, by its keys */
    INDEX_INVERTED, /* an entry for each item of its keys (types/index/item.h) */
    INDEX_EMPTY,    /* brin: nothing, for every block of the table knows its columns' bounds */
    INDEX_VECTOR,   /* partitions of quantized vectors (extensions/vector/index/vector_layout.h) */
};

struct cat_index {
    uint32_t oid;
    const char *name;
    uint32_t constraint_oid;
    storage_id storage;
    bool primary, unique, nulls_not_distinct, valid, without_overlaps;
    bool clustered, identifies; /* CLUSTER ON, REPLICA IDENTITY USING INDEX */
    bool retired;               /* Writers skip this invalid index, which is about to be dropped. */
    uint8_t form;               /* enum index_form */
    uint32_t method;            /* pg_am; 0: btree */
    uint32_t n_options;
    const char **options; /* "fillfactor=70" */
    uint32_t n_keys;
    struct cat_key_part *keys;
    uint32_t n_include;
    int32_t *include;
    const char *predicate;    /* bound text; NULL = all rows */
    struct kv_schema *schema; /* of its storage; of the table's for a primary key */
};

struct cat_constraint {
    uint32_t oid;
    const char *name;
    char kind; /* 'p' 'u' 'c' 'f' 'x' */
    uint32_t n_columns;
    int32_t *columns;
    const char *check_expr; /* bound text */
    uint32_t index_oid;
    uint32_t ref_table;
    uint32_t n_ref_columns;
    int32_t *ref_columns;
    uint32_t n_set_columns;
    int32_t *set_columns; /* ON DELETE SET NULL or SET DEFAULT changes only these; none = all */
    char match, on_update, on_delete; /* as pg_constraint has them */
    bool deferrable, initially_deferred, validated;
    bool inherited, no_inherit; /* of a check (inherit.h) */
    bool not_enforced;          /* Such a constraint is never `validated`. */
    bool has_period;            /* The last column has WITHOUT OVERLAPS or PERIOD. */
};

struct cat_sequence {
    uint32_t type_oid;
    int64_t start, increment, min, max, cache;
    bool cycle;
    uint32_t owner_table;
    int32_t owner_attnum;
};

struct stat_table;

struct cat_relation {
    char kind; /* pg_class.relkind: 'r' 'v' 'S'; system tables 'r' with system = true */
    bool system, unlogged;
    bool is_foreign;    /* The object has a cat_foreign (foreign.h). */
    bool unpopulated;   /* a materialized view WITH NO DATA */
    bool keys_disabled; /* DISABLE TRIGGER ALL: writing it neither checks foreign keys nor acts */
    bool row_security, force_row_security; /* policy.h */
    bool hidden_rowid; /* no primary key: keyed by a row id no one sees (column id CATALOG_ROWID) */
    bool has_stamps;   /* Its schema has the columns CATALOG_BIRTH and CATALOG_WRITER. */
    uint32_t n_columns;
    struct cat_column *columns;
    uint32_t n_indexes;
    struct cat_index *indexes; /* primary key first */
    uint32_t n_constraints;
    struct cat_constraint *constraints;
    storage_id storage;
    struct kv_schema *schema; /* NULL for views, sequences, system tables */
    int32_t next_attnum;
    const char *view_query; /* bound text */
    struct cat_sequence *sequence;
    uint32_t n_options;
    const char **options;
    struct cat_texts partition_key, partition_bound; /* partition.h; n == 0: none */
    uint32_t n_parents;
    uint32_t *parents;     /* that it INHERITS from (inherit.h) */
    char replica_identity; /* pg_class.relreplident; 0: the default */
    uint8_t results;       /* Whether its rows fit today's results (older_results.h). */
    bool had_heirs;        /* false: it has none */
    uint32_t of_type;      /* CREATE TABLE ... OF: the composite type's relation; 0 = none */
    uint32_t tablespace;   /* 0 = pg_default (tablespace.h) */
    /* Co-location (distribution.h). The column is 0 for a table that is in no family. */
    int32_t distribution_column;
    uint32_t colocated_with;
    bool distribution_inferred;
    uint32_t n_depends;
    uint32_t *depends; /* a view's relations */
    uint32_t n_referenced_by;
    uint32_t *referenced_by;             /* tables whose foreign keys point here */
    const struct stat_table *statistics; /* of ANALYZE (planner/stat/stat.h); NULL = none */
};

/* Column ids in storage beside attnums: the stamps (docs/internals/row-stamps.md), the hidden row
 * id, and the opaque key bytes of key part i (index: of that index). */
enum {
    CATALOG_BIRTH = 999998,  /* When the row was inserted. */
    CATALOG_WRITER = 999999, /* The low 32 bits of the ID of the last transaction that wrote it. */
    CATALOG_ROWID = 1000000,
    CATALOG_OPAQUE = 1000001 /* + part */,
    CATALOG_EXPR = 1001000 /* + part: value of an expression part */
};

/* The counter of transaction IDs is the sequence with this OID in the database 0. */
enum { CATALOG_SEQUENCE_TXID = 0, CATALOG_TXID_FIRST = 1000 };

/* Returns whether an attnum is that of a stamp or of the hidden row ID. */
static inline bool cat_is_hidden_column(int32_t attnum)
{
    return attnum >= CATALOG_BIRTH;
}

/* Returns how many hidden columns follow the live ones in a full row: first the stamps, and then
 * the row ID. */
static inline uint32_t cat_hidden_column_count(const struct cat_relation *r)
{
    return (r->has_stamps ? 2 : 0) + r->hidden_rowid;
}

struct cat_role {
    bool superuser, login, create_db, create_role, no_inherit, replication, bypass_rls;
    bool expires, is_limited;
    bool is_confined;          /* Its CREATEROLE reaches only the roles that it has ADMIN on. */
    int64_t valid_until;       /* if it expires: of its password, as a timestamptz */
    uint32_t connection_limit; /* if is_limited */
    const char *password;      /* a verifier; NULL = none */
    const char *former_keys;   /* Identifies earlier passwords (auth/scram.h), or NULL. */
    uint64_t password_changes; /* Tells apart two assignments of the same password. */
    uint32_t n_memberships;
    struct cat_membership *memberships; /* role.h */
};

/* What sessions of a role, or in a database, begin with. */
struct cat_setting {
    uint32_t db_oid; /* of a role's: in this database alone; 0 = in all */
    const char *name, *value;
};

struct cat_object {
    uint32_t oid, db_oid, class_oid, namespace_oid, owner;
    const char *name;
    const char *signature; /* tells those of one name apart, as "(23,25)"; NULL: the name does */
    uint32_t parent_oid;   /* it is dropped with this object, without CASCADE; 0 = none */
    uint32_t n_settings;
    struct cat_setting *settings;
    uint32_t n_uses;
    uint32_t *uses;      /* objects and types that it cannot be without (dependency.h) */
    const char *comment; /* NULL = none */
    uint32_t n_column_comments;
    /* "number=text": of the column with that attnum, from CATALOG_OID_FIRST on of the index or
     * constraint with that OID */
    const char **column_comments;
    hlc_time version;              /* commit timestamp of its row; in an overlay above all */
    uint64_t stored;               /* cat_object_sum of what it was decoded from; 0 = changed */
    struct cat_relation *relation; /* CLASS_RELATION */
    struct cat_role *role;         /* CLASS_ROLE */
    struct cat_type *type;         /* CLASS_TYPE */
    struct cat_function *function; /* CLASS_PROC (routine.h) */
    struct cat_trigger *trigger;   /* CLASS_TRIGGER */
    struct cat_rule *rule;         /* CLASS_RULE (rule.h) */
    struct cat_policy *policy;     /* CLASS_POLICY (policy.h) */
    struct cat_foreign *foreign;   /* foreign.h */
    uint32_t n_acls;
    struct acl *acls;    /* of the object and its columns (acl.h) */
    struct arena *arena; /* owns it all */
    int32_t refs;        /* atomic */
};

/* ---- building and coding objects ---------------------------------------------------------------
 */

/* A fresh object whose memory is its own arena (obj->arena): fill it, then hand it to the overlay
 * or a catalog. One reference. */
struct cat_object *cat_object_create(uint32_t class_oid, uint32_t oid, uint32_t db_oid,
                                     const char *name);
/* Deep copy to change (immutability of the original stays). */
struct cat_object *cat_object_copy(const struct cat_object *obj);
struct cat_object *cat_object_ref(const struct cat_object *obj);
void cat_object_unref(const struct cat_object *obj);
void cat_object_encode(const struct cat_object *obj, struct buf *out);
int cat_object_decode(const uint8_t *data, size_t len, hlc_time version, struct cat_object **out,
                      struct err *err) MUST_CHECK;
/* Of a column (attnum), index or constraint (OID) of a relation; NULL = none. */
const char *cat_part_comment(const struct cat_object *obj, uint32_t part);
/* Fills in the columns of a CHECK from its expression, in the order they stand there. */
void cat_check_columns(struct cat_constraint *c, struct arena *arena);
/* Tells stored forms apart without decoding them. */
uint64_t cat_object_sum(const uint8_t *data, size_t len);

/* ---- versions -----------------------------------------------------------------------------------
 */

struct catalog;

struct catalog *catalog_create(hlc_time version); /* empty; one reference */
struct catalog *catalog_ref(struct catalog *c);
void catalog_unref(struct catalog *c);
hlc_time catalog_version(const struct catalog *c);

struct catalog_change {
    uint32_t oid;
    const struct cat_object *object; /* NULL = dropped */
};
/* A new version: base with the changes, each of another object; base is left as it is. Takes
 * references of its own. Costs what the changed objects weigh, however many there are. */
struct catalog *catalog_apply(const struct catalog *base, const struct catalog_change *changes,
                              uint32_t n, hlc_time version);
/* All objects in OID order; *at starts at 0. */
const struct cat_object *catalog_next(const struct catalog *c, uint64_t *at);
/* The same for one class, in all databases. */
const struct cat_object *catalog_next_of(struct catalog *c, uint32_t class_oid, uint64_t *at);
/* Nodes in memory that no other version shares. */
size_t catalog_count_own(const struct catalog *c);
const struct cat_object *catalog_find(const struct catalog *c, uint32_t oid); /* NULL = none */

/* ---- a transaction's own changes ------------------------------------------------------------- */

struct catalog_overlay;

struct catalog_overlay *catalog_overlay_create(void);
void catalog_overlay_destroy(struct catalog_overlay *o);
bool catalog_overlay_empty(const struct catalog_overlay *o);
/* Another number after every change and every rollback of one; 0 for NULL. */
uint64_t catalog_overlay_stamp(const struct catalog_overlay *o);
/* Takes the caller's reference. object NULL = dropped. seq: kv sequence the change was made at. */
void catalog_overlay_put(struct catalog_overlay *o, uint32_t oid, struct cat_object *take_object,
                         uint32_t seq);
void catalog_overlay_rollback(struct catalog_overlay *o,
                              uint32_t seq); /* voids changes with number >= seq */
/* Net changes (latest per OID), in OID order; array in arena. */
uint32_t catalog_overlay_changes(const struct catalog_overlay *o, struct arena *arena,
                                 struct catalog_change **out);

/* ---- what a statement sees ------------------------------------------------------------------- */

enum { RESTRICTS_VIEWS = 1, RESTRICTS_FOREIGN_TABLES = 2 };

struct catalog_view {
    struct catalog *catalog;
    const struct catalog_overlay *overlay; /* NULL = none */
    uint32_t db_oid;
    uint32_t role_oid;
    bool refuses_policies; /* row_security = off: a statement that they would filter fails */
    bool is_trusted;   /* the server's own statement: neither privileges on tables nor policies */
    uint8_t restricted_kinds; /* restrict_nonsystem_relation_kind, as RESTRICTS_ bits */
    uint32_t temp_oid; /* the session's schema (catalog_temp.h), searched first unless listed */
    uint32_t n_search_path;
    const uint32_t *search_path; /* namespace OIDs; pg_catalog is searched first unless listed */
    const struct type_env *env;  /* shows stored constants to a reader; NULL: SQL for the server,
                                    which all sessions read alike */
    /* Binds stored text for a reader (deparse/bound_sql.h). NULL in SQL for the server. */
    const struct bound_analyzer *analyzer;
    bool doubles_backslashes; /* The reader has standard_conforming_strings off. */
    uint8_t pg_version;       /* An enum pg_version. */
};

const struct cat_object *catalog_view_object(const struct catalog_view *v, uint32_t oid);
/* In this database or shared, by exact place. namespace_oid 0 for roles, databases, namespaces. */
const struct cat_object *catalog_view_named(const struct catalog_view *v, uint32_t class_oid,
                                            uint32_t namespace_oid, const char *name);
/* All that have the name there, as overloaded functions do. *at starts at 0. */
const struct cat_object *catalog_view_next_named(const struct catalog_view *v, uint32_t class_oid,
                                                 uint32_t namespace_oid, const char *name,
                                                 uint64_t *at);
/* The first of a class by optional schema and name along the search path. */
const struct cat_object *catalog_view_on_path(const struct catalog_view *v, uint32_t class_oid,
                                              const char *schema, const char *name);
/* A relation or index (see below) by optional schema and name along the search path, system tables
 * included; NULL = none. */
const struct cat_object *catalog_view_relation(const struct catalog_view *v, const char *schema,
                                               const char *name);
/* An index by name: the table's object and the position in its indexes[]. */
const struct cat_object *catalog_view_index(const struct catalog_view *v, const char *schema,
                                            const char *name, uint32_t *index_at);
/* The table an index OID belongs to. */
const struct cat_object *catalog_view_index_by_oid(const struct catalog_view *v, uint32_t index_oid,
                                                   uint32_t *index_at);
/* The table a constraint OID belongs to. */
const struct cat_object *catalog_view_constraint(const struct catalog_view *v, uint32_t oid,
                                                 const struct cat_constraint **out);
/* 0 = no such schema. pg_catalog and information_schema are built in. */
uint32_t catalog_view_namespace(const struct catalog_view *v, const char *name);
const char *catalog_view_namespace_name(const struct catalog_view *v,
                                        uint32_t oid); /* NULL = none */
/* Iterates every object visible (overlay merged) of this database and shared ones, in OID order.
 * *at starts at 0. */
const struct cat_object *catalog_view_next(const struct catalog_view *v, uint32_t class_oid,
                                           uint64_t *at);
/* The same for the relations that lie in a schema, or may use a relation: its views, sequences it
 * owns, tables whose defaults draw from it. Foreign keys: cat_relation.referenced_by. */
const struct cat_object *catalog_view_next_user(const struct catalog_view *v, uint32_t oid,
                                                uint64_t *at);
/* The same for objects of any class, and for those whose parent it is. */
const struct cat_object *catalog_view_next_dependant(const struct catalog_view *v, uint32_t oid,
                                                     uint64_t *at);
/* Version to compare with plan_header.depends: 0 when the object is gone. In an overlay: a number
 * unique to the change. */
uint64_t catalog_view_version(const struct catalog_view *v, uint32_t oid);

const struct cat_column *cat_column_named(const struct cat_relation *r,
                                          const char *name); /* NULL = none; skips dropped */
const struct cat_column *cat_column_at(const struct cat_relation *r,
                                       int32_t attnum); /* NULL = none */
/* Returns the column at a position among those that are not dropped, or NULL. */
const struct cat_column *cat_live_column(const struct cat_relation *r, uint32_t at);

/* The physical schemas of the fixed catalog storages (CATALOG_OBJECT, ...): same on every node. */
const struct kv_schema *catalog_storage_schema(storage_id id);

#endif

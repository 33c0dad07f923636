/* ddl_int.h: what the files of DDL share.
 *
 * A `struct ddl` lives for one statement: its transaction, the view it reads, the arena its pieces
 * lie in. Every command is: lock what it touches on all nodes (ddl_lock_object), look it up
 * (again), copy, change, ddl_put.
 *
 *     ddl_run.c         which statement is whose; LOCK TABLE
 *     ddl.c             ddl_put, look-ups, names, commit hooks
 *     ddl_node.c        locking, publishing, OIDs
 *     ddl_table.c       CREATE TABLE, AS; ddl_like.c: LIKE
 *     ddl_constraint.c  keys, checks, foreign keys
 *     ddl_index.c       CREATE INDEX (ddl_index.h); ddl_concurrent.c: the rest of CONCURRENTLY
 *     ddl_reindex.c     REINDEX, tablets that do not fit
 *     ddl_rows.c        storages; ddl_backfill.c: rows into new ones; ddl_retype.c: with other
 *         types
 *     ddl_alter.c       ALTER TABLE
 *     ddl_rename.c      RENAME, SET SCHEMA, OWNER; ddl_comment.c: COMMENT ON
 *     ddl_drop.c        DROP, TRUNCATE
 *     ddl_class.c       these for objects that are no relations
 *     ddl_view.c, ddl_schema.c, ddl_database.c; ddl_setting.c: ALTER DATABASE SET
 *     ddl_access.h      who may; roles, GRANT, policies
 *     ddl_sequence.c    CREATE and ALTER SEQUENCE
 *     restore/          objects and rows out of a backup
 */
#ifndef CAIRN_SERVER_SCHEMA_COMMON_DDL_INT_H
#define CAIRN_SERVER_SCHEMA_COMMON_DDL_INT_H

#include "planner/catalog/relation_part.h"
#include "server/builtin/host.h"
#include "server/catalog/catalog_store.h"
#include "server/lock/object_lock.h"
#include "server/schema/common/ddl.h"

struct ddl_reshaped {
    struct ddl_reshaped *next;
    const struct cat_object *old; /* as the statement found it */
};

struct ddl {
    struct task *task;
    struct session *s;
    struct arena *arena;
    const char *text;
    struct kv_txn *txn;
    const struct catalog_view *view;
    struct session_host host;
    struct planner_options po;
    uint32_t seq;         /* kv savepoint its changes are made at */
    uint32_t new_schema;  /* OID, for the elements of a CREATE SCHEMA */
    bool changes_nothing; /* LOCK TABLE */
    bool nowait;
    uint32_t needs;     /* of each table that the statement lists (ddl_access.h) */
    bool drops;         /* DROP, which the owner of a schema may do to all in it */
    bool comments;      /* COMMENT, which blocks no user of the table that an object belongs to */
    bool reads_as_user; /* ddl_run_latest runs a user's query, not one of its own */
    uint32_t acting;    /* session.acting_oid when it began */
    struct buf changed; /* OIDs, for the audit log */
    bool quiet;         /* what CASCADE takes along is not told */
    struct ddl_reshaped *reshaped; /* row types it has changed (ddl_reshape.c) */
    bool restores_all;             /* objects come in any order, before those they use too */
    bool alters_only;              /* The current ALTER TABLE leaves child tables alone. */
    bool has_groups; /* The option tablet_groups has chosen the groups of the altered table. */
    bool names_tablespace; /* A clause or a setting has chosen the new table's tablespace. */
    struct command_result *result;
    struct ddl_deferral *deferral; /* It is NULL except in a rewrite (ddl_deferral.h). */
    uint32_t redefined_oid;        /* An object whose results may have changed (index_refresh.h). */
};

/* ---- a transaction's locks and pending work (session.txn.ddl) -------------------------------- */

struct ddl_own { /* an object whose row in the catalog is locked */
    uint32_t oid;
    uint32_t seq; /* given back by a rollback below it */
};
struct ddl_txn {
    uint32_t n_own, own_capacity;
    struct ddl_own *own;
    uint32_t extension_oid; /* The extension whose script is running, or 0. */
};
struct ddl_txn *ddl_txn_need(struct session *s);

/* ---- the node (ddl_node.c) ------------------------------------------------------------------- */

struct ddl_node {
    struct sql_node *node;
    struct lock oid_lock;
    uint32_t oid_next, oid_end;
    uint64_t oid_generation;   /* The range is void in any other generation of the cluster. */
    struct task *watch, *keep; /* fibers: the catalog, this node's marks; NULL: alone */
};

int ddl_oid(struct ddl *d, uint32_t *oid, struct err *err) MUST_CHECK;
/* For what lies in that schema, or belongs to something there. In the temporary one it is not the
 * cluster's: it is from DDL_OID_OWN_FIRST on, and comes again. */
enum { DDL_OID_OWN_FIRST = 120 << 20 };
int ddl_oid_in(struct ddl *d, uint32_t namespace_oid, uint32_t *oid, struct err *err) MUST_CHECK;
/* Refuses what no relation's column can be, as record. */
int ddl_check_type(struct ddl *d, const char *column, uint32_t type, struct err *err) MUST_CHECK;
/* Returns the physical table that a strong lock on the object covers, or NULL if there is none. */
const struct kv_schema *ddl_rows_of(const struct cat_object *obj);
/* A strong lock on every live node; weak modes here only. Waits. Afterwards the view is fresh, and
 * an object that was locked to be changed is the transaction's own (ddl_own). */
int ddl_lock_object(struct ddl *d, uint32_t oid, enum kv_table_lock mode,
                    struct err *err) MUST_CHECK;
/* Fails when this node stops before every node has heard of it. */
int ddl_node_publish(struct task *task, struct session *s, const struct catalog_change *changes,
                     uint32_t n, hlc_time commit_ts, struct err *err) MUST_CHECK;

/* ---- shared steps (ddl.c) -------------------------------------------------------------------- */

/* task, s, arena, text, changes_nothing and result are there. */
int ddl_begin(struct ddl *d, struct err *err) MUST_CHECK;
/* Ends it: objects it has looked up are gone. */
void ddl_done(struct ddl *d);
/* Whoever changes an object locks its row in the catalog first, then looks at it: afterwards the
 * view has what is committed, and nobody else changes that until the transaction ends. */
int ddl_own(struct ddl *d, uint32_t oid, struct err *err) MUST_CHECK;
/* Records that the object's row is locked and holds what the view has. */
void ddl_remember_own(struct ddl *d, uint32_t oid);
bool ddl_is_own(const struct ddl *d, uint32_t oid);
/* Returns the transaction's version of an object in any database, as DROP DATABASE needs it. */
const struct cat_object *ddl_find_seen(const struct ddl *d, uint32_t db_oid, uint32_t oid);
/* The statement was made from what is no longer so: it runs again by itself. Returns err->code. */
int ddl_again(struct ddl *d, const char *name, struct err *err) MUST_CHECK;
/* What a query that was just bound reads: locked, or ddl_again. */
int ddl_use_read(struct ddl *d, const uint32_t *oids, uint32_t n, struct err *err) MUST_CHECK;
/* old NULL = created, new NULL = dropped. Takes `take_new`. An `old` that others have changed since
 * it was looked at: the statement runs again. */
int ddl_put(struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
            struct err *err) MUST_CHECK;
/* Relations by range_var. kinds: relkinds allowed ("r", "rv"); *out NULL with missing_ok. Locks at
 * `mode`, for its owner alone (ddl_access.h). */
int ddl_find(struct ddl *d, const struct ast_range_var *rv, const char *kinds,
             enum kv_table_lock mode, bool missing_ok, const struct cat_object **out,
             struct err *err) MUST_CHECK;
/* The last name in an object node (a string or a list of them), and the one before it or NULL. */
const char *ddl_last_name(const struct ast_node *object, const char **schema);
/* A schema, database or role, locked. */
int ddl_find_named(struct ddl *d, enum ast_object_kind kind, const char *name,
                   enum kv_table_lock mode, const struct cat_object **out,
                   struct err *err) MUST_CHECK;
/* An index's table, locked, and its place there; *table NULL: no index has that name. */
int ddl_find_index(struct ddl *d, const struct ast_range_var *rv, enum kv_table_lock mode,
                   const struct cat_object **table, uint32_t *at, struct err *err) MUST_CHECK;
/* The error then. */
int ddl_refuse_index(struct ddl *d, const struct ast_range_var *rv, struct err *err);
/* Comment on a column (attnum), index or constraint (OID) of the table being changed. */
void ddl_put_part_comment(struct cat_object *table, uint32_t part, const char *text);
/* The schema new objects named so go to. */
int ddl_namespace_for(struct ddl *d, const struct ast_range_var *rv, uint32_t *oid,
                      struct err *err) MUST_CHECK;
/* Nobody drops it until the transaction ends. */
int ddl_namespace(struct ddl *d, const char *name, uint32_t *oid, struct err *err) MUST_CHECK;
bool ddl_name_taken(const struct ddl *d, uint32_t namespace_oid, const char *name);
/* "<a>_<b>_<label>" of at most 63 bytes, made unique among relations of the schema and indexes of
 * `self`. */
const char *ddl_choose_name(struct ddl *d, uint32_t namespace_oid, const char *a, const char *b,
                            const char *label, const struct cat_object *self);
const char *ddl_join_names(struct ddl *d, const struct cat_object *table, const int32_t *attnums,
                           uint32_t n);
int ddl_position(struct ddl *d, const struct ast_node *node,
                 struct err *err);       /* adds the position; returns err->code */
const char *ddl_kind_name(char relkind); /* "table" */
/* Returns the relkinds that ALTER accepts when it names this kind of relation. */
const char *ddl_kinds_altered_as(enum ast_object_kind kind);
int ddl_role(struct ddl *d, const struct ast_role_spec *spec, uint32_t *oid,
             struct err *err) MUST_CHECK;
const char *ddl_text_of(const struct ast_node *arg); /* of an option's value; NULL = none */
bool ddl_int_of(const struct ast_node *arg, int64_t *value);
struct cat_object *ddl_new_relation(struct ddl *d, char kind, uint32_t oid, uint32_t namespace_oid,
                                    const char *name);
/* Calls ddl_put if `rc` is 0. Otherwise releases `take_new` and returns `rc`. */
int ddl_put_unless(int rc, struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
                   struct err *err) MUST_CHECK;

/* Of every new form of an object, before it is stored. */
int ddl_partition_admit(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                        struct err *err) MUST_CHECK;

/* A foreign key has come to point at the table: its partitions' writers must know. */
int ddl_partition_referenced(struct ddl *d, uint32_t oid, struct err *err) MUST_CHECK;
/* 23503 if a row points at one of the partition's. */
int ddl_partition_check_unreferenced(struct ddl *d, const struct cat_object *partition,
                                     struct err *err) MUST_CHECK;

/* ---- commands -------------------------------------------------------------------------------- */

#define DDL(node, tag, traits, function)                                                           \
    int function(struct ddl *d, const struct ast_##node *stmt, struct err *err) MUST_CHECK;
#include "parser/statement.def"

int ddl_create_table_as(struct ddl *d, const struct ast_node *query,
                        const struct ast_into_clause *into, bool if_not_exists,
                        struct err *err) MUST_CHECK;
int ddl_reindex_next(struct ddl *d, struct err *err) MUST_CHECK; /* BUILD_TABLES */
/* Locks the table, and does what REINDEX INDEX does. The caller checks the privileges. */
int ddl_reindex_one(struct ddl *d, uint32_t table_oid, uint32_t index_oid,
                    struct err *err) MUST_CHECK;
typedef int ddl_command(struct ddl *d, const struct ast_node *stmt, struct err *err);
/* Runs a statement, which it may modify, and propagates it to partitions and child tables. */
int ddl_run_command(struct ddl *d, const struct ast_node *stmt, struct err *err) MUST_CHECK;
int ddl_create_schema(struct ddl *d, const struct ast_create_schema_stmt *stmt,
                      ddl_command *run_element, struct err *err) MUST_CHECK;
int ddl_alter_table(struct ddl *d, const struct ast_alter_table_stmt *stmt,
                    struct err *err) MUST_CHECK;
/* BUILD_ANALYZE */
int ddl_analyze_next(struct ddl *d, struct err *err) MUST_CHECK;

/* ---- columns and constraints (ddl_table.c, ddl_constraint.c) --------------------------------- */

/* Appends a column to the table being built or changed; its constraints that are columns' own are
 * taken in, the others added to *later (constraint nodes with keys filled in). */
int ddl_add_column(struct ddl *d, struct cat_object *table, const struct ast_column_def *def,
                   struct ast_list **later, struct err *err) MUST_CHECK;
bool ddl_is_serial(const struct ast_type_name *type);
/* GENERATED ... AS IDENTITY on a column of the table being built or changed. */
int ddl_add_identity(struct ddl *d, struct cat_object *table, struct cat_column *c,
                     const struct ast_constraint *con, struct err *err) MUST_CHECK;
/* PRIMARY KEY, UNIQUE, CHECK, FOREIGN KEY as written on a table. Storages are not made. */
int ddl_add_constraint(struct ddl *d, struct cat_object *table, const struct ast_constraint *c,
                       struct err *err) MUST_CHECK;
/* CREATE TABLE (LIKE t ...): t's columns and constraints as elements; then, in the table that has
 * them, the rest (ddl_like.c). */
int ddl_like_elements(struct ddl *d, const struct ast_table_like *like, struct ast_list **elements,
                      struct err *err) MUST_CHECK;
/* The same of a parent: with defaults, generation and checks, and perhaps its keys. */
int ddl_like_all(struct ddl *d, struct ast_range_var *table, bool keys, struct ast_list **elements,
                 struct err *err) MUST_CHECK;
/* The elements with those of each LIKE among them, which then stands for the rest alone. */
int ddl_like_spell_out(struct ddl *d, const struct ast_list *elements, struct ast_list **out,
                       struct err *err) MUST_CHECK;
int ddl_like_rest(struct ddl *d, const struct ast_table_like *like, struct cat_object *table,
                  struct err *err) MUST_CHECK;
/* COLLATE as written, for a type. */
int ddl_collation(struct ddl *d, const struct ast_list *collation, uint32_t type, uint32_t *oid,
                  struct err *err) MUST_CHECK;
/* ALTER TABLE ... SET and RESET (storage parameters). */
int ddl_set_options(struct ddl *d, struct cat_object *table, const struct ast_list *options,
                    bool reset, struct err *err) MUST_CHECK;
struct cat_index *ddl_append_index(struct cat_object *table, bool first);
struct cat_constraint *ddl_append_constraint(struct cat_object *table);
/* Checks existing rows: CHECK and FOREIGN KEY constraints, NOT NULL. */
int ddl_validate_check(struct ddl *d, const struct cat_object *table,
                       const struct cat_constraint *c, struct err *err) MUST_CHECK;
int ddl_validate_not_null(struct ddl *d, const struct cat_object *table, const struct cat_column *c,
                          struct err *err) MUST_CHECK;
int ddl_validate_foreign_key(struct ddl *d, const struct cat_object *table,
                             const struct cat_constraint *c, struct err *err) MUST_CHECK;
/* The same after a column of either side got another type, which must still compare. */
int ddl_recheck_foreign_key(struct ddl *d, const struct cat_object *table,
                            const struct cat_constraint *c, struct err *err) MUST_CHECK;
/* Foreign keys that point at an index which is to go. `what` goes ("constraint a on table b"), and
 * they hang on `on` ("index a"): with cascade they go too, else 2BP01. */
int ddl_cut_pointing(struct ddl *d, uint32_t oid, uint32_t index_oid, const char *what,
                     const char *on, bool cascade, struct err *err) MUST_CHECK;
/* The FK parent learns of a child (add) or forgets it. */
int ddl_reference(struct ddl *d, uint32_t parent_oid, uint32_t child_oid, bool add,
                  struct err *err) MUST_CHECK;

/* ---- storages and rows (ddl_rows.c) ---------------------------------------------------------- */

uint16_t ddl_shards(const struct cat_relation *r);
/* Creates the storage of the table and of all its indexes, fresh ids. */
/* rewritten: to be filled with the rows the table had. */
int ddl_create_storages(struct ddl *d, struct cat_object *table, bool rewritten,
                        struct err *err) MUST_CHECK;
int ddl_create_index_storage(struct ddl *d, struct cat_object *table, struct cat_index *index,
                             struct err *err) MUST_CHECK;
int ddl_drop_storages(struct ddl *d, const struct cat_object *table, struct err *err) MUST_CHECK;
/* Ids of the columns that a table's storage has. */
uint32_t ddl_column_ids(struct ddl *d, const struct cat_relation *r, const uint32_t **out);
/* Entries for some of the table's rows (these columns of them), in an index that others write to;
 * the rows are locked. */
int ddl_add_entries(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                    const struct kv_read *read, const struct batch *rows,
                    struct err *err) MUST_CHECK;
/* Fills one index of `table` from the table's rows. */
int ddl_fill_index(struct ddl *d, const struct cat_object *table, const struct cat_index *index,
                   struct err *err) MUST_CHECK;
/* What names a table in a statement made here: its OID, as in bound text. Its name may come to mean
 * another table at any time, for no lock keeps its schema from being renamed. */
const char *ddl_bound_name(struct ddl *d, const struct cat_object *table);
/* Runs a statement on the rows as they are now, under any isolation: what a transaction's snapshot
 * does not show must not get lost or go unchecked. */
int ddl_run_latest(struct ddl *d, const char *sql,
                   int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                   struct err *err) MUST_CHECK;
/* Runs a query in that way, and sets *is_found if it returns a row. */
int ddl_find_any_row(struct ddl *d, const char *sql, bool *is_found, struct err *err) MUST_CHECK;
/* Begins a scan of its own that reads the rows as they are now. */
int ddl_read_latest(struct ddl *d, const struct kv_schema *schema, struct kv_read *read,
                    struct err *err) MUST_CHECK;
/* `new` is `old` with another key (or no key): new storages, rows copied, indexes filled, old
 * storages dropped. */
int ddl_rekey(struct ddl *d, const struct cat_object *old, struct cat_object *new,
              struct err *err) MUST_CHECK;
/* `take_new` is `old` with columns of other types, or more of them: rewrites the rows and puts it.
 * A column's value is SQL over the old table, its own (NULL: cast to the new type), or generated.
 */
struct ddl_value {
    int32_t attnum;
    bool retyped;
    const char *sql;
};
int ddl_rewrite(struct ddl *d, const struct cat_object *old, struct cat_object *take_new,
                const struct ddl_value *values, uint32_t n, struct err *err) MUST_CHECK;
/* Gives `table` the physical tables of `twin`, which has the same columns and indexes. */
int ddl_take_storages(struct cat_object *table, const struct cat_object *twin,
                      struct err *err) MUST_CHECK;
/* All ALTER COLUMN ... TYPE of a statement: one rewriting, whose expressions see the old values. */
int ddl_alter_types(struct ddl *d, const struct cat_object *old,
                    const struct ast_alter_table_stmt *stmt, struct err *err) MUST_CHECK;
/* 0A000 when a view uses the column. */
int ddl_check_views(struct ddl *d, const struct cat_object *table, const struct cat_column *column,
                    struct err *err) MUST_CHECK;
/* Drops the views, routines and policies that use the column or constraint `what`, or fails with
 * 2BP01. `part` is the column's number or the constraint's OID. */
int ddl_drop_views(struct ddl *d, const struct cat_object *table, int32_t part, const char *what,
                   bool cascade, struct err *err) MUST_CHECK;
/* Storage and rows (a valid one's) of an index that `new` has and `old` has not; keeps writers out
 * that do not know it, wherever they are. */
int ddl_build_index(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                    struct cat_index *index, struct err *err) MUST_CHECK;
/* `new` has a constraint that `old` has not: rows written by who does not know it are refused from
 * its commit on (transactions.md, S10). */
int ddl_oblige_writers(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                       struct err *err) MUST_CHECK;
/* The table's columns changed: raises the version of its storage's schema. */
int ddl_alter_storage(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                      struct err *err) MUST_CHECK;
/* The same above a version that tablets have. */
int ddl_raise_form(struct ddl *d, const struct cat_object *old, struct cat_object *new,
                   uint32_t version, struct err *err) MUST_CHECK;

/* ---- sequences (ddl_sequence.c) -------------------------------------------------------------- */

/* A sequence owned by a column; type_oid of the column. */
int ddl_make_sequence(struct ddl *d, const struct cat_object *table, struct cat_column *column,
                      const struct ast_list *options, uint32_t *oid, struct err *err) MUST_CHECK;
/* The identity column that a sequence belongs to, and its table; NULL: none. */
const struct cat_column *ddl_identity_of(struct ddl *d, const struct cat_object *sequence,
                                         const struct cat_object **table);
int ddl_check_identity_type(uint32_t type, struct err *err) MUST_CHECK;
/* ALTER SEQUENCE with these options, within an ALTER TABLE. */
int ddl_alter_identity(struct ddl *d, uint32_t sequence_oid, struct ast_list *options,
                       struct err *err) MUST_CHECK;
/* Identity columns whose type the statement changes: their sequences get it first. */
int ddl_retype_identities(struct ddl *d, uint32_t table_oid,
                          const struct ast_alter_table_stmt *stmt, struct err *err) MUST_CHECK;
/* The next sequence that a column (attnum 0: any) owns, and still does under ACCESS EXCLUSIVE. *at
 * begins as 0; *out NULL: no more. */
int ddl_next_owned(struct ddl *d, uint32_t table_oid, int32_t attnum, uint64_t *at,
                   const struct cat_object **out, struct err *err) MUST_CHECK;
/* A sequence that a column owns moves with its table alone. */
int ddl_check_unlinked(struct ddl *d, const struct cat_object *sequence,
                       struct err *err) MUST_CHECK;
/* Drops the sequences that a column owns. Defaults of other columns that draw from them go too, or
 * it is 2BP01: `what` ("column a of table b") cannot be dropped. */
int ddl_drop_owned(struct ddl *d, uint32_t table_oid, int32_t attnum, const char *what,
                   bool cascade, struct err *err) MUST_CHECK;
/* A relation that is locked, and all that hangs on it. */
int ddl_drop_cascading(struct ddl *d, uint32_t oid, struct err *err) MUST_CHECK;
int ddl_drop_object(struct ddl *d, const struct cat_object *obj,
                    struct err *err) MUST_CHECK; /* one relation, no dependants */

/* DEFAULT NULL is no default, unless PostgreSQL would call a function to apply a type modifier. */
static inline bool ddl_is_null(const struct expr *e)
{
    return e->op == EXPR_CONST && e->value.null && (e->typmod < 0 || e->type == TYPE_INTERVAL);
}

#endif

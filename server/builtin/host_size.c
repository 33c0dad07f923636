/* host_size.c: adds up the sizes of tablets for relations, databases and tablespaces. */
#include "server/builtin/host_size.h"

#include "planner/catalog/database_template.h"
#include "planner/catalog/role_predefined.h"
#include "planner/catalog/tablespace.h"
#include "server/monitor/stat_snapshot.h"
#include "server/session/session_role.h"
#include "storage/kv_temp.h"

struct sizing {
    struct task *task;
    struct host_answer *answer;
    const struct record_set *tablets;
};

static int64_t sum_storage(const struct sizing *z, const struct kv_schema *schema)
{
    double size[TABLET_VALUE_COUNT];
    stat_snapshot_size(z->answer->host->session, z->tablets, schema, size);
    return (int64_t)size[TABLET_BYTES];
}

/* Reads a table whose tablets are empty, and returns false if it surely has no committed row. */
static bool may_have_rows(const struct sizing *z, const struct kv_schema *schema)
{
    struct kv *kv = z->answer->host->session->node->kv;
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    struct kv_scan_spec spec = {.schema = schema, .with_key = true, .limit_hint = 1};
    struct kv_txn *txn = kv_txn_begin(kv, &options);
    struct kv_scan *scan;
    struct batch *row = NULL;
    struct kv_read read;
    struct err unknown;
    int rc = kv_read_latest(z->task, txn, &schema, 1, &read, &unknown);
    if (!rc && !(rc = kv_scan_open(z->task, kv, txn, &read, &spec, &scan, &unknown))) {
        rc = kv_scan_next(z->task, scan, 1, &row, &unknown);
        kv_scan_close(z->task, scan);
    }
    /* An exclusive lock has waited for the earlier writers, so the size was right. */
    bool is_empty = rc ? kv_txn_retry(txn) == KV_RETRY_GATE : !row;
    batch_destroy(row);
    kv_abort(z->task, txn);
    return !is_empty;
}

/* Clients that copy a table by its blocks skip one of size 0. The size of a tablet is no proof,
 * because a commit is acknowledged before its rows are applied, and a leader may not have answered.
 * Other sessions cannot see a temporary table, or one that this transaction has made. */
static int64_t sum_table(const struct sizing *z, const struct cat_object *table)
{
    const struct kv_schema *schema = table->relation->schema;
    double size[TABLET_VALUE_COUNT];
    bool is_reported = stat_snapshot_size(z->answer->host->session, z->tablets, schema, size);
    if (size[TABLET_BYTES] > 0 || !schema || kv_is_temp(schema->id) ||
        catalog_find(z->answer->view->catalog, table->oid) != table)
        return (int64_t)size[TABLET_BYTES];
    return !is_reported || may_have_rows(z, schema) ? STAT_BLOCK_BYTES : 0;
}

/* The primary key has no storage beside the table's. */
static int64_t sum_indexes(const struct sizing *z, const struct cat_relation *relation)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < relation->n_indexes; i++)
        if (!relation->indexes[i].primary)
            sum += sum_storage(z, relation->indexes[i].schema);
    return sum;
}

static int64_t sum_database(const struct sizing *z, uint32_t db_oid)
{
    struct catalog_view inside = *z->answer->view;
    const struct cat_object *table;
    int64_t sum = 0;
    inside.db_oid = db_oid;
    for (uint64_t at = 0; (table = catalog_view_next(&inside, CLASS_RELATION, &at));)
        sum += sum_storage(z, table->relation->schema) + sum_indexes(z, table->relation);
    return sum;
}

static int answer_relation(const struct sizing *z, enum host_func func, struct err *err)
{
    struct host_answer *a = z->answer;
    const char *fork = func == HOST_PG_RELATION_SIZE ? arg_text(a, 1) : "main";
    bool is_main = strcmp(fork, "main") == 0;
    if (!is_main && strcmp(fork, "fsm") != 0 && strcmp(fork, "vm") != 0 &&
        strcmp(fork, "init") != 0) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid fork name");
        return err_hint(err, "Valid fork names are \"main\", \"fsm\", \"vm\", and \"init\".");
    }
    uint32_t position;
    const struct cat_object *table = catalog_view_object(a->view, arg_oid(a, 0));
    const struct cat_object *indexed = catalog_view_index_by_oid(a->view, arg_oid(a, 0), &position);
    if (!indexed && !(table && table->relation)) {
        answer_null(a);
        return 0;
    }
    int64_t sum = 0;
    if (is_main && func != HOST_PG_INDEXES_SIZE)
        sum = indexed ? sum_storage(z, indexed->relation->indexes[position].schema)
                      : sum_table(z, table);
    if (!indexed && (func == HOST_PG_INDEXES_SIZE || func == HOST_PG_TOTAL_RELATION_SIZE))
        sum += sum_indexes(z, table->relation);
    answer_int(a, sum);
    return 0;
}

static int answer_database(const struct sizing *z, bool is_named, struct err *err)
{
    struct host_answer *a = z->answer;
    const struct cat_object *database = is_named ? database_named(a->view, arg_text(a, 0))
                                                 : database_by_oid(a->view, arg_oid(a, 0));
    if (!database && is_named)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist",
                       arg_text(a, 0));
    if (database)
        answer_int(a, sum_database(z, database->oid));
    else
        answer_null(a);
    return 0;
}

static int answer_tablespace(const struct sizing *z, bool is_named, struct err *err)
{
    struct host_answer *a = z->answer;
    struct catalog_view inside = *a->view;
    uint32_t oid = is_named ? tablespace_named(a->view, arg_text(a, 0)) : arg_oid(a, 0);
    const struct cat_object *database, *table;
    int64_t sum = 0;
    if (!oid && is_named)
        return err_set(err, ERR_UNDEFINED_OBJECT, "tablespace \"%s\" does not exist",
                       arg_text(a, 0));
    if (!oid || !tablespace_name(a->view, oid)) {
        answer_null(a);
        return 0;
    }
    struct session *s = a->host->session;
    if (oid >= CATALOG_OID_FIRST && !session_acts_as(s, ROLE_READ_ALL_STATS) &&
        oid != tablespace_of_database(catalog_view_object(a->view, a->view->db_oid)) &&
        session_need(s, ACL_OF_TABLESPACE, oid, ACL_CREATE, err))
        return err->code;
    for (uint64_t at = 0; (database = catalog_view_next(a->view, CLASS_DATABASE, &at));) {
        inside.db_oid = database->oid;
        for (uint64_t in = 0; (table = catalog_view_next(&inside, CLASS_RELATION, &in));)
            if (tablespace_public_oid(table->relation->tablespace) == oid)
                sum += sum_storage(z, table->relation->schema) + sum_indexes(z, table->relation);
    }
    answer_int(a, sum);
    return 0;
}

int host_size_call(struct task *task, struct host_answer *a, enum host_func func, struct err *err)
{
    struct sizing z = {.task = task, .answer = a};
    if (stat_snapshot_get(task, a->host->session, GATHER(RECORD_TABLET), &z.tablets, err))
        return err->code;
    if (func == HOST_PG_DATABASE_SIZE_ID || func == HOST_PG_DATABASE_SIZE_NAME)
        return answer_database(&z, func == HOST_PG_DATABASE_SIZE_NAME, err);
    if (func == HOST_PG_TABLESPACE_SIZE_ID || func == HOST_PG_TABLESPACE_SIZE_NAME)
        return answer_tablespace(&z, func == HOST_PG_TABLESPACE_SIZE_NAME, err);
    return answer_relation(&z, func, err);
}

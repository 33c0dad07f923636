/* index_job.c: creates the jobs that ../index_job_run.c runs. */
#include "server/schema/index/index_job.h"

#include "planner/catalog/catalog_temp.h"

bool index_job_is_possible(const struct ddl *d, const struct cat_object *table)
{
    return !temp_is_own(d->view, table->oid);
}

static int create_job(struct ddl *d, enum index_job_kind kind, uint32_t table_oid,
                      const uint8_t *oids, size_t len, struct err *err)
{
    uint8_t *arguments = arena_alloc(d->arena, 1 + len);
    arguments[0] = (uint8_t)kind;
    memcpy(arguments + 1, oids, len);
    struct job_spec spec = {.kind = JOB_INDEX,
                            .object_oid = table_oid,
                            .arguments = arguments,
                            .arguments_len = 1 + len};
    return job_create(d->task, d->s, &spec, &d->result->job_id, err);
}

int index_job_create(struct ddl *d, uint32_t table_oid, uint32_t index_oid, struct err *err)
{
    uint8_t oid[4];
    store_le32(oid, index_oid);
    return create_job(d, INDEX_JOB_CREATE, table_oid, oid, sizeof oid, err);
}

int index_job_create_rebuild(struct ddl *d, uint32_t table_oid, const struct buf *index_oids,
                             struct err *err)
{
    if (!index_oids->len)
        return 0;
    return create_job(d, INDEX_JOB_REBUILD, table_oid, index_oids->data, index_oids->len, err);
}

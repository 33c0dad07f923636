/* migrate_state.c: allocates and frees the state of an import. */
#include <stdlib.h>

#include "base/mem.h"
#include "client/migrate/migrate_int.h"

struct migrate *migrate_create(const struct migrate_options *options)
{
    struct migrate *m = mem_zalloc(1, sizeof *m);
    m->options = options;
    pthread_mutex_init(&m->stream.mutex, NULL);
    arena_init(&m->arena, NULL);
    arena_init(&m->dump_arena, NULL);
    apply_batch_init(&m->batch, &migrate_batch_ops, NULL);
    intmap_init(&m->objects);
    intmap_init(&m->tables);
    intmap_init(&m->skipped);
    return m;
}

struct migrate *migrate_create_reverse(const struct migrate *m)
{
    struct migrate *back = migrate_create(m->options);
    back->is_reverse = true;
    back->source_name = back->source_noun = "Cairn";
    back->source_conninfo = m->target_conninfo;
    back->target_conninfo = m->source_conninfo;
    back->environment = m->environment;
    back->postgresql_version = m->postgresql_version;
    back->omits_owners = m->omits_owners;
    return back;
}

void migrate_destroy(struct migrate *m)
{
    migrate_heartbeat_stop(&m->stream);
    pthread_mutex_destroy(&m->stream.mutex);
    migrate_sql_close(&m->stream.sender);
    migrate_sql_close(&m->target);
    migrate_sql_close(&m->source);
    apply_batch_done(&m->batch);
    buf_done(&m->lost_settings);
    intmap_done(&m->objects);
    intmap_done(&m->tables);
    intmap_done(&m->skipped);
    arena_done(&m->dump_arena);
    arena_done(&m->arena);
    free(m);
}

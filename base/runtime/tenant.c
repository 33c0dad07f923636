/* tenant.c: creates, configures and frees tenants. */
#include "base/runtime/tenant.h"

#include <stdlib.h>
#include <string.h>

#include "base/lock.h"
#include "base/mem.h"

struct tenant_registry {
    _Atomic uint64_t version;
    struct lock lock;     /* Protects the fields below. */
    struct intmap shared; /* struct tenant_shared by ID */
    tenant_config_fn *read_config;
    void *ctx;
};

/* A statement may still be in a pool's queue when the limit is removed. */
#define UNLIMITED_POOL_BYTES (UINT64_C(1) << 60)

struct tenant_registry *tenant_registry_create(void)
{
    struct tenant_registry *registry = mem_zalloc_apart(sizeof *registry);
    registry->version = 1;
    lock_init(&registry->lock);
    intmap_init(&registry->shared);
    return registry;
}

static void destroy_shared(struct tenant_shared *shared)
{
    admit_queue_destroy(shared->queue);
    free(shared);
}

void tenant_registry_destroy(struct tenant_registry *registry)
{
    for (size_t i = 0; i < registry->shared.entry_count; i++)
        if (registry->shared.entries[i].value)
            destroy_shared(registry->shared.entries[i].value);
    intmap_done(&registry->shared);
    lock_done(&registry->lock);
    free(registry);
}

void tenant_registry_configure(struct tenant_registry *registry, tenant_config_fn *fn, void *ctx)
{
    lock_take(&registry->lock);
    registry->read_config = fn;
    registry->ctx = ctx;
    registry->version++;
    lock_give(&registry->lock);
}

static struct tenant_shared *ref_shared(struct tenant_registry *registry, uint64_t id)
{
    lock_take(&registry->lock);
    struct tenant_shared *shared = intmap_get(&registry->shared, id);
    if (!shared) {
        shared = mem_zalloc_apart(sizeof *shared);
        shared->id = id;
        shared->queue = admit_queue_create(&shared->pool, 0);
        intmap_put(&registry->shared, id, shared);
    }
    shared->refs++;
    lock_give(&registry->lock);
    return shared;
}

static void unref_shared(struct tenant_registry *registry, struct tenant_shared *shared)
{
    lock_take(&registry->lock);
    if (--shared->refs == 0)
        destroy_shared(intmap_remove(&registry->shared, shared->id));
    lock_give(&registry->lock);
}

static void read_config(struct tenant *tenant)
{
    struct tenant_registry *registry = tenant->registry;
    enum tenant_scope own = tenant->database ? TENANT_ROLE : TENANT_DATABASE;
    lock_take(&registry->lock);
    tenant->config_version = registry->version;
    tenant->is_dropped = false;
    for (enum tenant_scope scope = own; scope < TENANT_SCOPE_COUNT; scope++) {
        struct tenant_config *config = &tenant->config[scope];
        *config = (struct tenant_config){.weight = TENANT_WEIGHT_DEFAULT,
                                         .owner.setting = TENANT_MEMORY_SETTING};
        if (registry->read_config)
            tenant->is_dropped |= !registry->read_config(registry->ctx, tenant->id, scope, config);
        tenant->scopes[scope]->pool.limit_bytes =
            config->limit_bytes ? config->limit_bytes : UNLIMITED_POOL_BYTES;
        for (int use = 0; use < TENANT_USE_COUNT; use++)
            tenant->accounts[use][scope].limit_bytes = config->limit_bytes;
    }
    lock_give(&registry->lock);
    fair_share_set_weight(&tenant->share, tenant->config[own].weight);
}

void tenant_refresh(struct tenant *tenant)
{
    uint64_t version = atomic_load_explicit(&tenant->registry->version, memory_order_relaxed);
    for (; tenant && tenant->config_version != version; tenant = tenant->database)
        read_config(tenant);
}

static void free_tenant(struct tenant *tenant)
{
    fair_share_done(&tenant->share);
    free(tenant);
}

static void remove_tenant(struct core *core, struct tenant *tenant)
{
    for (int scope = 0; scope < TENANT_SCOPE_COUNT; scope++) {
        for (int use = 0; use < TENANT_USE_COUNT; use++)
            tenant->scopes[scope]->pool.used_bytes -= tenant->accounts[use][scope].pooled_bytes;
        unref_shared(tenant->registry, tenant->scopes[scope]);
    }
    unref_shared(tenant->registry, tenant->shared);
    tenant_unref(tenant->database);
    intmap_remove(&core->fair->tenants, tenant->id);
    free_tenant(tenant);
}

/* Examines a few tenants for each new one, which bounds the share of dropped ones. */
static void remove_dropped(struct core *core)
{
    enum { EXAMINED_COUNT = 16 };
    struct fair_queue *queue = core->fair;
    for (int i = 0; i < EXAMINED_COUNT && queue->tenants.entry_count; i++) {
        queue->sweep_index = (queue->sweep_index + 1) % queue->tenants.entry_count;
        struct tenant *tenant = queue->tenants.entries[queue->sweep_index].value;
        if (!tenant || tenant->refs || tenant->accounts[TENANT_FRAGMENTS][TENANT_ROLE].used_bytes)
            continue;
        tenant_refresh(tenant);
        if (tenant->is_dropped)
            remove_tenant(core, tenant);
    }
}

static struct tenant *ref_or_create(struct core *core, uint64_t id, struct tenant *take_database)
{
    struct tenant *tenant = intmap_get(&core->fair->tenants, id);
    if (tenant) {
        tenant->refs++;
        return tenant;
    }
    struct tenant_registry *registry = core->runtime->tenants;
    tenant = mem_alloc(sizeof *tenant);
    *tenant = (struct tenant){.id = id, .refs = 1, .database = take_database, .registry = registry};
    tenant->shared = ref_shared(registry, id);
    tenant->scopes[TENANT_ROLE] = ref_shared(registry, tenant_id(tenant_oid(id, TENANT_ROLE), 0));
    tenant->scopes[TENANT_DATABASE] = ref_shared(registry, tenant_oid(id, TENANT_DATABASE));
    for (int use = 0; use < TENANT_USE_COUNT; use++) {
        struct mem_account *accounts = tenant->accounts[use];
        for (int scope = 0; scope < TENANT_SCOPE_COUNT; scope++)
            accounts[scope] = (struct mem_account){.pool = &tenant->scopes[scope]->pool,
                                                   .owner = &tenant->config[scope].owner};
        accounts[TENANT_ROLE].parent = &accounts[TENANT_DATABASE];
    }
    fair_share_init(&tenant->share, take_database ? &take_database->share.node : &core->fair->root,
                    &tenant->shared->cpu_ns);
    tenant_refresh(tenant);
    intmap_put(&core->fair->tenants, id, tenant);
    return tenant;
}

struct tenant *tenant_ref(struct core *core, uint64_t id)
{
    struct tenant *tenant = intmap_get(&core->fair->tenants, id);
    if (tenant) {
        tenant->refs++;
        return tenant;
    }
    remove_dropped(core);
    return ref_or_create(core, id, ref_or_create(core, tenant_oid(id, TENANT_DATABASE), NULL));
}

void tenant_destroy_all(struct core *core)
{
    struct intmap *tenants = &core->fair->tenants;
    for (size_t i = 0; i < tenants->entry_count; i++)
        if (tenants->entries[i].value)
            free_tenant(tenants->entries[i].value);
    intmap_clear(tenants);
}

struct mem_account *tenant_account(struct tenant *tenant, enum tenant_use use,
                                   struct mem_account *top)
{
    tenant_refresh(tenant);
    tenant->accounts[use][TENANT_DATABASE].parent = top;
    return &tenant->accounts[use][TENANT_ROLE];
}

void tenant_admit_fragment(struct task *task, const struct mem_account *account,
                           struct admit_ticket tickets[TENANT_SCOPE_COUNT])
{
    struct admit_statement fragment = {
        .account = account, .limit_bytes = account->limit_bytes, .in_transaction = true};
    for (int scope = TENANT_SCOPE_COUNT; task->tenant && scope-- > 0;) {
        struct admit_queue *queue = task->tenant->scopes[scope]->queue;
        if (!task->tenant->config[scope].limit_bytes)
            continue;
        tickets[scope] = (struct admit_ticket){0};
        if (task->ticket)
            admit_add_queue(task, queue, &tickets[scope]);
        else
            admit_begin(task, queue, &tickets[scope], &fragment);
    }
}

int tenant_explain_error(const struct mem_account *account, struct err *err)
{
    static const char start[] = "out of memory";
    if (err->code == ERR_OUT_OF_MEMORY && strncmp(err->message, start, sizeof start - 1) == 0 &&
        err->message[sizeof start - 1] != ':')
        (void)!mem_blame_owner(account, err);
    return err->code;
}

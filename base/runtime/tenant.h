/* tenant.h: the roles and databases that share a node's CPU time and memory.
 *
 * A tenant is a login role in a database. Each core has its own struct tenant for every tenant that
 * it has worked for, so running a fiber takes no lock. What the cores must agree on is in the
 * node's registry. docs/internals/fair-shares.md explains the design.
 *
 * Invariants
 * 1. Only its own core touches a struct tenant.
 * 2. A tenant is freed only when it has no references and its role or database has been dropped.
 */
#ifndef CAIRN_BASE_RUNTIME_TENANT_H
#define CAIRN_BASE_RUNTIME_TENANT_H

#include "base/runtime/admit_queue.h"
#include "base/runtime/fair_queue.h"

#define TENANT_WEIGHT_SETTING "cpu_weight"
#define TENANT_MEMORY_SETTING "total_mem_limit"

enum { TENANT_WEIGHT_DEFAULT = 100, TENANT_WEIGHT_MAX = 1000 };

enum tenant_scope { TENANT_ROLE, TENANT_DATABASE, TENANT_SCOPE_COUNT };
enum tenant_use { TENANT_SESSIONS, TENANT_FRAGMENTS, TENANT_USE_COUNT };

/* The settings of a role or database. */
struct tenant_config {
    uint32_t weight;
    uint64_t limit_bytes; /* 0 means no limit. */
    struct mem_owner owner;
};

/* The state of a tenant, a role or a database that all cores share. */
struct tenant_shared {
    uint64_t id;
    uint32_t refs;           /* The registry's lock protects it. */
    uint32_t used_slots;     /* See struct admit_statement. */
    _Atomic uint64_t cpu_ns; /* It lags by a few milliseconds for each core. */
    struct mem_pool pool;
    struct admit_queue *queue; /* Grants the memory of `pool`. */
};

struct tenant {
    uint64_t id;
    uint32_t refs;
    struct tenant *database; /* The parent, which has the role 0. It has no parent itself. */
    struct tenant_registry *registry;
    uint64_t config_version;
    bool is_dropped;
    struct fair_share share;
    uint64_t cpu_wait_ns, memory_wait_ns;
    struct tenant_shared *shared, *scopes[TENANT_SCOPE_COUNT];
    struct mem_account accounts[TENANT_USE_COUNT][TENANT_SCOPE_COUNT];
    struct tenant_config config[TENANT_SCOPE_COUNT];
};

static inline uint64_t tenant_id(uint32_t role_oid, uint32_t db_oid)
{
    return (uint64_t)role_oid << 32 | db_oid;
}

static inline uint32_t tenant_oid(uint64_t id, enum tenant_scope scope)
{
    return (uint32_t)(scope == TENANT_ROLE ? id >> 32 : id);
}

/* Overwrites the defaults in *config with the settings of the tenant's role or database. Returns
 * false if that does not exist. It runs on any core and must not wait. */
typedef bool tenant_config_fn(void *ctx, uint64_t id, enum tenant_scope scope,
                              struct tenant_config *config);

struct tenant_registry *tenant_registry_create(void);
void tenant_registry_destroy(struct tenant_registry *registry);
/* Announces that settings may have changed, and that `fn` provides them. With NULL, the defaults
 * apply. The previous function is not called after this call has returned. */
void tenant_registry_configure(struct tenant_registry *registry, tenant_config_fn *fn, void *ctx);

/* Returns a reference to the running core's tenant with this ID, which is created if necessary. */
struct tenant *tenant_ref(struct core *core, uint64_t id);
/* Does nothing if `tenant` is NULL. */
static inline void tenant_unref(struct tenant *tenant)
{
    if (tenant)
        tenant->refs--;
}
/* Frees all tenants of a core that has stopped. */
void tenant_destroy_all(struct core *core);
/* Reads the tenant's settings again if they may have changed. */
void tenant_refresh(struct tenant *tenant);

/* Returns the account that enforces the limits of the tenant's role and database. It passes its
 * charges on to `top`, which must be the same in all calls for one use. */
struct mem_account *tenant_account(struct tenant *tenant, enum tenant_use use,
                                   struct mem_account *top);
/* Makes a plan fragment wait for the memory of its role and database, if they have limits. If this
 * gives the task a ticket, the caller must pass that to admit_end. */
void tenant_admit_fragment(struct task *task, const struct mem_account *account,
                           struct admit_ticket tickets[TENANT_SCOPE_COUNT]);
/* If `err` reports a lack of memory without a cause, names the shared limit that `account` has
 * reached, if there is one. Returns the error's code. */
int tenant_explain_error(const struct mem_account *account, struct err *err);

#endif

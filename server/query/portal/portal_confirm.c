/* portal_confirm.c: compares a plan with the newest catalog after a lapse of the catalog lease. */
#include "server/query/portal/portal_confirm.h"

#include "server/catalog/catalog_lease.h"
#include "server/catalog/session_catalog.h"
#include "server/query/plan/plan_stamps.h"
#include "server/query/portal/portal_snapshot.h"
#include "server/session/session_locks.h"
#include "storage/tablet/store.h"

static bool has_changed(struct session *s, const struct cached_plan *plan,
                        const struct catalog *planned)
{
    uint64_t number;
    struct catalog *now = session_catalog_get(s, &number);
    bool is_changed = false;
    for (uint32_t i = 0; i < plan->n_depends && !is_changed; i++) {
        const struct cat_object *was = catalog_find(planned, plan->depends[i]);
        const struct cat_object *is = catalog_find(now, plan->depends[i]);
        is_changed = was && (!is || is->version != was->version);
    }
    catalog_unref(now);
    return is_changed;
}

static int confirm(struct task *task, struct session *s, const struct portal *p,
                   const struct catalog *planned, bool *is_outdated, struct err *err)
{
    const struct object_locks *locks = s->txn.locks;
    *is_outdated = p->plan->uses_stamped_index && plan_stamps_are_outdated(s, p->plan, planned);
    if (*is_outdated || !locks || catalog_lease_held_since(s->node, locks->since_us))
        return 0;

    /* A stale read must work on a node that is cut off. */
    bool is_covered = p->stale.is_found && catalog_lease_covers(s->node, p->read.read_ts);
    if (!is_covered && catalog_lease_hold(task, s->node, err))
        return err->code;

    /* Other nodes can have ignored this node's locks only after they revoked the lease. */
    if (store_is_unrevoked_since(s->node->store, locks->since_us))
        return 0;
    if (locks->has_lost_partition) {
        err_set(err, ERR_SERIALIZATION_FAILURE,
                "could not serialize access due to the concurrent removal of a partition");
        err_detail(err, "This node was cut off from the cluster while the transaction held a lock "
                        "on the partitioned table.");
        return err_hint(err, "The transaction might succeed if retried.");
    }

    *is_outdated = has_changed(s, p->plan, planned);
    return 0;
}

int portal_confirm_plan(struct task *task, struct session *s, struct portal *p, bool is_provisional,
                        bool *is_outdated, struct err *err)
{
    *is_outdated = false;
    p->snapshot.is_unconfirmed = is_provisional;
    return is_provisional ? 0 : confirm(task, s, p, s->view.catalog, is_outdated, err);
}

int portal_confirm_batch(struct task *task, struct session *s, struct portal *p,
                         struct batch **batch, struct err *err)
{
    bool is_outdated = false;
    p->snapshot.is_unconfirmed = false;
    int rc = confirm(task, s, p, p->view.catalog, &is_outdated, err);
    if (!rc && is_outdated)
        rc = portal_request_restart(s, "the schema changed while the statement was starting", err);
    if (rc) {
        batch_destroy(*batch);
        *batch = NULL;
    }
    return rc;
}

/* subscription_option.h: the parameters of CREATE and ALTER SUBSCRIPTION. */
#ifndef CAIRN_SERVER_SCHEMA_SUBSCRIPTION_SUBSCRIPTION_OPTION_H
#define CAIRN_SERVER_SCHEMA_SUBSCRIPTION_SUBSCRIPTION_OPTION_H

#include "server/schema/common/ddl_int.h"
#include "server/subscription/subscription_store.h"

/* A subscription while a statement changes it. */
struct subscription_draft {
    struct ddl *d;
    struct job_txn txn;
    struct cat_object *obj;
    struct subscription_control control;
    struct subscription_progress progress;
};

/* Checks the statement's parameters, and puts those that are stored into the draft. */
int subscription_option_apply(struct subscription_draft *draft,
                              const struct ast_subscription_stmt *stmt, struct err *err) MUST_CHECK;

#endif

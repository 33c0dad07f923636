/* ddl_domain_value.c: prints a domain's check as a query of a column. */
#include "server/schema/common/ddl_domain_value.h"

#include <assert.h>

#include "parser/ast_print.h"
#include "planner/bind/coerce_user.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/rebind.h"
#include "types/stored/stored_name.h"

bool ddl_domain_value_rule(const struct ddl *d, const struct cat_column *column, uint32_t number,
                           struct domain_rule *out)
{
    const struct cat_object *domain = NULL;
    for (uint32_t oid = column->dropped ? 0 : column->domain_oid;
         (domain = catalog_domain(d->view, oid)); oid = domain->type->base.domain_oid) {
        for (uint32_t i = 0; i < domain->type->n_constraints; i++) {
            const struct cat_constraint *c = &domain->type->constraints[i];
            *out = (struct domain_rule){domain, c->check_expr, c->name};
            if (c->check_expr && c->validated && number-- == 0)
                return true;
        }
    }
    return false;
}

/* Returns the SQL for a column's values, with the collation that they have in the domain's
 * checks. */
static const char *print_values(struct ddl *d, const struct cat_object *domain,
                                const struct cat_column *column)
{
    const char *values = ast_print_name(d->arena, column->name);
    for (uint32_t declared = column->domain_oid; declared != domain->oid;) {
        const struct cat_object *inner = catalog_domain(d->view, declared);
        assert(inner);

        bool is_array = inner->oid != declared;
        if (is_array)
            values = arena_printf(d->arena, "pg_catalog.unnest(%s)", values);
        declared = is_array ? inner->oid : inner->type->base.domain_oid;
    }

    const struct type_info *type = type_info(column->type_oid);
    if (!type || !type->collation)
        return values;

    uint32_t collation = bind_domain_value_collation(d->view, domain);
    return arena_printf(d->arena, "%s COLLATE %s", values,
                        stored_name_quoted(d->arena, collation ? collation : type->collation));
}

int ddl_domain_value_query(struct ddl *d, struct domain_rule rule, const struct cat_object *table,
                           const struct cat_column *column, const char **sql, struct err *err)
{
    struct ast_node *check = NULL;
    if (rule.check && bound_read_again(d->view, rule.check, true, d->arena, &check, err))
        return err->code;

    const char *value = ast_print_name(d->arena, stored_name_value);
    const char *fails = check ? arena_printf(d->arena, "NOT (%s)", ast_print(d->arena, check))
                              : arena_printf(d->arena, "pg_catalog.num_nulls(%s) = 1", value);
    const char *from =
        table ? arena_printf(d->arena, " FROM ONLY %s", stored_name_quoted(d->arena, table->oid))
              : "";
    *sql = arena_printf(d->arena, "SELECT 1 FROM (SELECT %s AS %s%s) v WHERE %s",
                        print_values(d, rule.domain, column), value, from, fails);
    return 0;
}

/* restore_login.c: compares the login rules for a restored database with its original's. */
#include "server/backup/restore/restore_login.h"

#include <string.h>

#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/role.h"
#include "server/security/auth/rule_compare.h"
#include "server/security/login.h"

struct comparison {
    struct restore_plan *plan;
    struct database_rules copy, original;
    const struct cat_object *saved_role; /* The backup's version of the role, or NULL. */
    struct hashmap compared;             /* The names of the roles that have been compared. */
    const char *groups[2];               /* Those of a role that is created later, or NULL. */
};

/* A role that does not exist yet will be its own member too. */
static bool belongs_to(const struct comparison *c, const char *role, const char *of)
{
    return role && (strcmp(role, of) == 0 || login_is_member(c->plan->d->view, role, of));
}

static bool is_member_here(const void *comparison, const char *of)
{
    const struct comparison *c = comparison;
    return belongs_to(c, c->copy.client.role, of) || belongs_to(c, c->groups[0], of) ||
           belongs_to(c, c->groups[1], of);
}

static bool was_member(const void *comparison, const char *of)
{
    const struct comparison *c = comparison;
    if (!c->saved_role || c->plan->request->is_same_cluster)
        return is_member_here(c, of);

    struct intmap groups;
    const struct cat_object *role;
    intmap_init(&groups);
    intmap_put(&groups, c->saved_role->oid, (void *)c->saved_role);
    for (size_t at = 0; (role = restore_plan_next(&groups, &at)) && strcmp(role->name, of) != 0;) {
        for (uint32_t i = 0; i < role->role->n_memberships; i++) {
            if (!role_follows(role->role, &role->role->memberships[i], ROLE_ANY_CHAIN))
                continue;

            uint32_t oid = role->role->memberships[i].role;
            const struct cat_object *group = restore_plan_saved(c->plan, oid);
            group = group ? group : role_predefined(oid);
            if (group)
                intmap_put(&groups, oid, (void *)group);
        }
    }
    intmap_done(&groups);
    return role != NULL;
}

/* Lists the loss and returns true if the role may gain access. */
static bool report_gain(struct comparison *c, const char *role, const struct cat_object *saved)
{
    /* The backup's roles come first, because only they have the original's memberships. */
    if (hashmap_put(&c->compared, role, strlen(role), c) && !saved)
        return false;

    task_tick(c->plan->d->task, 100);
    c->copy.client.role = role;
    /* The first superuser can have another name in each cluster. */
    c->original.client.role = saved && !c->plan->request->is_same_cluster ? saved->name : role;
    c->saved_role = saved;

    const struct rule *wider = rule_compare_find_wider(&c->copy, &c->original);
    if (wider)
        restore_plan_lose(c->plan,
                          "the login rules for database \"%s\", because line %u of this cluster's "
                          "rules may admit role \"%s\" to \"%s\" on other terms",
                          c->original.client.database, wider->line, role, c->copy.client.database);
    return wider != NULL;
}

/* Acts as report_gain for the roles that the rules single out, which may be created later. */
static bool report_named_gain(struct comparison *c, const struct database_rules *list)
{
    for (const struct rule *rule = list->rules; rule; rule = rule->next) {
        for (const struct rule_word *word = rule->roles; word; word = word->next) {
            bool is_group = !word->is_quoted && word->text[0] == '+';
            if (report_gain(c, word->text + is_group, NULL))
                return true;
        }
    }

    /* The keywords sameuser and samerole name a role after the database. */
    return report_gain(c, list->client.database, NULL);
}

/* Appends the names of the groups whose members the rules single out. */
static void list_groups(const struct database_rules *list, struct buf *names)
{
    for (const struct rule *rule = list->rules; rule; rule = rule->next)
        for (const struct rule_word *word = rule->roles; word; word = word->next)
            if (!word->is_quoted && word->text[0] == '+')
                buf_put(names, word->text + 1, strlen(word->text + 1) + 1);

    /* The keyword samerole names a group after the database. */
    buf_put(names, list->client.database, strlen(list->client.database) + 1);
}

/* Acts as report_gain for a later role that no rule names, and that belongs to c->groups. */
static bool report_member_gain(struct comparison *c)
{
    task_tick(c->plan->d->task, 100);
    c->copy.client.role = c->original.client.role = "public";
    c->saved_role = NULL;

    const struct rule *wider = rule_compare_find_wider(&c->copy, &c->original);
    if (wider)
        restore_plan_lose(c->plan,
                          "the login rules for database \"%s\", because line %u of this cluster's "
                          "rules may admit a member of \"%s\" and \"%s\" to \"%s\" on other terms",
                          c->original.client.database, wider->line, c->groups[0], c->groups[1],
                          c->copy.client.database);
    return wider != NULL;
}

/* One rule decides a login to each database, so two groups suffice to show any difference. */
static void compare_for_later_members(struct comparison *c)
{
    struct buf old = {0}, new = {0};
    list_groups(&c->original, &old);
    list_groups(&c->copy, &new);

    bool has_gain = false;
    for (size_t i = 0; !has_gain && i < old.len; i += strlen(c->groups[0]) + 1) {
        c->groups[0] = (const char *)old.data + i;
        for (size_t k = 0; !has_gain && k < new.len; k += strlen(c->groups[1]) + 1) {
            c->groups[1] = (const char *)new.data + k;
            has_gain = report_member_gain(c);
        }
    }

    c->groups[0] = c->groups[1] = NULL;
    buf_done(&old);
    buf_done(&new);
}

static void compare_for_each_role(struct comparison *c)
{
    const struct restore_plan *p = c->plan;
    const struct cat_object *obj;

    /* No role can have this name, so it stands for later ones that no rule names. */
    if (report_gain(c, "public", NULL))
        return;

    for (size_t at = 0; (obj = restore_plan_next(p->request->backup, &at));) {
        if (!obj->role)
            continue;
        const struct cat_object *here = restore_plan_find_role(p, obj->oid);
        if ((here || restore_plan_has(p, obj->oid)) &&
            report_gain(c, (here ? here : obj)->name, obj))
            return;
    }

    for (uint64_t at = 0; (obj = catalog_view_next(p->d->view, CLASS_ROLE, &at));)
        if (report_gain(c, obj->name, NULL))
            return;

    if (!report_named_gain(c, &c->original) && !report_named_gain(c, &c->copy))
        compare_for_later_members(c);
}

static const struct rule *parse_rules(struct restore_plan *p, const char *text)
{
    struct rule *rules;
    struct err malformed;
    /* Malformed rules admit no client. */
    return hba_parse(text, p->d->arena, &rules, &malformed) ? NULL : rules;
}

void restore_login_check(struct restore_plan *p)
{
    const struct restore_request *request = p->request;
    const struct catalog *catalog = p->d->view->catalog;
    struct comparison c = {.plan = p};
    c.copy = (struct database_rules){
        .rules = parse_rules(p, login_rules(catalog)),
        .maps = login_maps(catalog),
        .client = {.database = request->name, .is_member = is_member_here, .arg = &c}};
    c.original = c.copy;
    c.original.client.database = request->root->name;
    c.original.client.is_member = was_member;

    const struct cat_object *saved = restore_plan_saved(p, OID_CLUSTER);
    const char *saved_rules = cluster_setting_in(saved, "login_rules");
    const char *saved_maps = cluster_setting_in(saved, "login_maps");
    bool is_insecure = !p->d->s->node->login;

    /* If the cluster is the same, its rules have been changed on purpose. */
    if (!request->is_same_cluster && !is_insecure) {
        c.original.rules = parse_rules(p, saved_rules ? saved_rules : RULES_DEFAULT);
        c.original.maps = saved_maps ? saved_maps : "";
    }

    if (!request->is_same_cluster && is_insecure && saved_rules) {
        restore_plan_lose(
            p, "the login rules for database \"%s\", because this node runs with --insecure",
            request->root->name);
        return;
    }

    hashmap_init(&c.compared);
    compare_for_each_role(&c);
    hashmap_done(&c.compared);
}

/* name_hints.c: reports unknown column and table names, with hints about what may have been meant.
 *
 * The hints suggest the columns with the closest spelling, the alias of a table that was called by
 * its real name, or a name that is visible only in another part of the query. They follow
 * PostgreSQL's errorMissingColumn and errorMissingRTE.
 */
#include <string.h>

#include "planner/bind/binder.h"
#include "types/type/scalar/text.h"

/* The largest edit distance at which a name is suggested. Edits to the table name count toward it.
 */
enum { CHANGES_MAX = 3 };

struct nearest {
    /* The edit distance of the best candidates so far. A three-way tie discards them and lowers it
     * by one. */
    uint32_t changes;
    uint32_t n;
    const char *tables[2], *columns[2];
    const char *hidden; /* A table that has exactly this column but is not visible here, or NULL. */
};

/* Returns the Levenshtein distance between two names: the number of characters to insert, delete or
 * replace. */
static uint32_t edit_distance(const char *from, const char *to)
{
    const uint8_t *a = (const uint8_t *)from, *a_end = a + strlen(from);
    const uint8_t *to_end = (const uint8_t *)to + strlen(to);
    uint32_t row[256], n = 0;
    for (const uint8_t *p = (const uint8_t *)to; p < to_end && n < 255; n++)
        p += text_char_len(p, to_end);
    for (uint32_t k = 0; k <= n; k++)
        row[k] = k;
    for (uint32_t i = 1, len; a < a_end; i++, a += len) {
        const uint8_t *b = (const uint8_t *)to;
        uint32_t diagonal = row[0];
        len = text_char_len(a, a_end);
        row[0] = i;
        for (uint32_t k = 1; k <= n; k++) {
            uint32_t b_len = text_char_len(b, to_end);
            uint32_t same = diagonal + !(len == b_len && memcmp(a, b, len) == 0);
            uint32_t least = (row[k - 1] < row[k] ? row[k - 1] : row[k]) + 1;
            diagonal = row[k];
            row[k] = same < least ? same : least;
            b += b_len;
        }
    }
    return row[n];
}

static void consider(struct nearest *best, const char *table, uint32_t table_changes,
                     const char *column, const char *written)
{
    if (table_changes > best->changes)
        return;
    uint32_t changes = edit_distance(column, written);
    if (changes > strlen(written) / 2)
        return;
    changes += table_changes;
    if (changes > best->changes)
        return;
    if (changes < best->changes) {
        best->changes = changes;
        best->n = 0;
    } else if (best->n == 2) {
        best->changes = changes - 1;
        best->n = 0;
        return;
    }
    best->tables[best->n] = table;
    best->columns[best->n++] = column;
}

static void consider_columns(struct nearest *best, const struct scope_rel *r, const char *table,
                             const char *column)
{
    uint32_t changes = table ? edit_distance(table, r->alias) : 0;
    bool found = false;
    for (uint32_t i = 0; i < r->rel->n_visible; i++) {
        consider(best, r->alias, changes, r->rel->columns[i].name, column);
        found |= strcmp(r->rel->columns[i].name, column) == 0;
    }
    if (found && changes == 0)
        best->hidden = r->alias;
}

/* Returns the scope of the whole query level. An ON clause sees only the two sides of its join, but
 * hints consider every relation of the level. */
static const struct scope *whole_level(const struct scope *s)
{
    return s->level ? s->level : s;
}

int scope_no_column(struct binder *b, const struct scope *s, const char *table, const char *column,
                    const struct ast_node *at, struct err *err)
{
    struct nearest best = {.changes = CHANGES_MAX + 1};
    for (const struct scope *l = s; l && !best.hidden; l = l->parent) {
        l = whole_level(l);
        for (uint32_t i = 0; i < l->n_rels && !best.hidden; i++)
            if (l->rels[i].alias)
                consider_columns(&best, &l->rels[i], table, column);
    }
    if (table)
        err_set(err, ERR_UNDEFINED_COLUMN, "column %s.%s does not exist", table, column);
    else
        err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist", column);
    if (best.hidden)
        err_hint(err,
                 "There is a column named \"%s\" in table \"%s\", but it cannot be referenced from "
                 "this part of the query.",
                 column, best.hidden);
    else if (best.n == 1)
        err_hint(err, "Perhaps you meant to reference the column \"%s.%s\".", best.tables[0],
                 best.columns[0]);
    else if (best.n == 2)
        err_hint(err,
                 "Perhaps you meant to reference the column \"%s.%s\" or the column \"%s.%s\".",
                 best.tables[0], best.columns[0], best.tables[1], best.columns[1]);
    return bind_error(b, at, err);
}

static bool sees(struct scope *s, const struct scope_rel *r)
{
    bool blocked = false;
    for (struct scope *l = s; l && !blocked; blocked = l->is_barrier, l = l->parent) {
        const struct scope_rel *found = scope_find_rel(l, NULL, r->alias);
        if (found)
            return found->rel == r->rel && !found->lateral_only;
    }
    return false;
}

int scope_no_table(struct binder *b, struct scope *s, const char *schema, const char *table,
                   const struct ast_node *at, struct err *err)
{
    const struct cat_object *object = catalog_view_relation(b->view, schema, table);
    const struct scope_rel *found = NULL;
    for (const struct scope *l = s; l && !found; l = l->parent) {
        l = whole_level(l);
        for (uint32_t i = 0; i < l->n_rels && !found; i++) {
            const struct scope_rel *r = &l->rels[i];
            bool same = (object && r->rel->object == object) ||
                        (!schema && r->rel->cte && strcmp(r->rel->cte->name, table) == 0);
            if (r->alias && (same || strcmp(r->alias, table) == 0))
                found = r;
        }
    }
    if (!found) {
        err_set(err, ERR_UNDEFINED_TABLE, "missing FROM-clause entry for table \"%s\"", table);
        return bind_error(b, at, err);
    }
    err_set(err, ERR_UNDEFINED_TABLE, "invalid reference to FROM-clause entry for table \"%s\"",
            table);
    if (strcmp(found->alias, table) != 0 && sees(s, found))
        err_hint(err, "Perhaps you meant to reference the table alias \"%s\".", found->alias);
    else
        err_hint(err,
                 "There is an entry for table \"%s\", but it cannot be referenced from this part "
                 "of the query.",
                 found->alias);
    return bind_error(b, at, err);
}

/* place_policy.c: parses, checks and encodes placement policies. */
#include "storage/tablet/place_policy.h"

#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "storage/tablet/zone_map.h"

enum { SURVIVING_REGIONS_MIN = 3 };

int region_list_find(const struct region_list *list, const char *name)
{
    for (int i = 0; i < list->count; i++)
        if (strcmp(list->names[i], name) == 0)
            return i;
    return -1;
}

static int add_name(struct region_list *list, const char *text, size_t len, const char *option,
                    struct err *err)
{
    char name[REGION_NAME_SIZE] = "";
    if (len < sizeof name)
        memcpy(name, text, len);
    if (!zone_name_is_valid(name)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid region name \"%.*s\" in \"%s\"",
                (int)len, text, option);
        return err_hint(err, "A region name has 1 to 63 letters, digits, dots, underscores or "
                             "hyphens. Separate the names with commas.");
    }
    if (region_list_find(list, name) >= 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "region \"%s\" appears twice in \"%s\"",
                       name, option);
    if (list->count == REGION_LIST_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "\"%s\" can list at most %d regions",
                       option, REGION_LIST_MAX);
    memcpy(list->names[list->count++], name, sizeof name);
    return 0;
}

int region_list_parse(const char *text, const char *option, struct region_list *out,
                      struct err *err)
{
    struct region_list list = {0};
    for (bool has_more = text[strspn(text, " ")] != 0; has_more;) {
        text += strspn(text, " ");
        size_t end = strcspn(text, ",");
        size_t len = end;
        while (len && text[len - 1] == ' ')
            len--;
        if (add_name(&list, text, len, option, err))
            return err->code;
        has_more = text[end] != 0;
        text += end + has_more;
    }
    *out = list;
    return 0;
}

void region_list_print(const struct region_list *list, struct buf *out)
{
    for (uint32_t i = 0; i < list->count; i++)
        buf_printf(out, "%s%s", i ? "," : "", list->names[i]);
}

const char *place_survival_name(enum place_survival survive)
{
    return survive == SURVIVE_REGION ? "region" : "zone";
}

static int check_consistent(const struct place_policy *p, struct err *err)
{
    if (!p->regions.count) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "a placement policy needs \"regions\"");
        return err_hint(err, "List the regions that may hold the data, as in regions = 'fra,ams'.");
    }
    for (uint32_t i = 0; i < p->leaders.count; i++)
        if (region_list_find(&p->regions, p->leaders.names[i]) < 0)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "region \"%s\" is in \"leaders\", but not in \"regions\"",
                           p->leaders.names[i]);
    if (p->survive == SURVIVE_REGION && p->regions.count < SURVIVING_REGIONS_MIN) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "survive = 'region' needs at least %d regions, but \"regions\" lists %u",
                SURVIVING_REGIONS_MIN, p->regions.count);
        return err_hint(err, "List more regions, or use survive = 'zone'.");
    }
    if (p->survive == SURVIVE_ZONE && p->leaders.count &&
        region_list_find(&p->regions, p->leaders.names[0]) != 0) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "with survive = 'zone', all replicas are in region \"%s\", so \"%s\" cannot lead",
                p->regions.names[0], p->leaders.names[0]);
        return err_hint(err, "List the leaders' region first in \"regions\", or use survive = "
                             "'region'.");
    }
    return 0;
}

int place_policy_parse(const char *regions, const char *leaders, const char *survive,
                       const char *read_regions, struct place_policy *out, struct err *err)
{
    struct place_policy p = {0};
    if (!regions && !leaders && !survive && !read_regions) {
        *out = p;
        return 0;
    }
    p.survive = survive && strcasecmp(survive, "region") == 0 ? SURVIVE_REGION : SURVIVE_ZONE;
    if (survive && strcasecmp(survive, place_survival_name(p.survive)) != 0) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for \"survive\": \"%s\"", survive);
        return err_hint(err, "Valid values are \"zone\" and \"region\".");
    }
    if ((regions && region_list_parse(regions, "regions", &p.regions, err)) ||
        (leaders && region_list_parse(leaders, "leaders", &p.leaders, err)) ||
        (read_regions && region_list_parse(read_regions, "read_regions", &p.read_regions, err)) ||
        check_consistent(&p, err))
        return err->code;
    *out = p;
    return 0;
}

static bool is_same_list(const struct region_list *a, const struct region_list *b)
{
    for (int i = 0; i < a->count; i++)
        if (region_list_find(b, a->names[i]) != i)
            return false;
    return a->count == b->count;
}

bool place_policy_equal(const struct place_policy *a, const struct place_policy *b)
{
    return a->survive == b->survive && is_same_list(&a->regions, &b->regions) &&
           is_same_list(&a->leaders, &b->leaders) &&
           is_same_list(&a->read_regions, &b->read_regions);
}

static void put_list(struct buf *out, const struct region_list *list)
{
    buf_put_u8(out, list->count);
    for (uint32_t i = 0; i < list->count; i++)
        store_text_put(out, list->names[i]);
}

void place_policy_put(struct buf *out, const struct place_policy *policy)
{
    buf_put_u8(out, (uint8_t)policy->survive);
    if (!policy->survive)
        return;
    put_list(out, &policy->regions);
    put_list(out, &policy->leaders);
    put_list(out, &policy->read_regions);
}

static void take_list(struct buf_reader *in, struct region_list *list)
{
    struct err ignored;
    for (uint32_t left = buf_take_u8(in); left && !in->bad; left--) {
        size_t len;
        const char *name = (const char *)buf_take_sized(in, &len);
        in->bad = in->bad || memchr(name, 0, len) || add_name(list, name, len, "", &ignored);
    }
}

void place_policy_take(struct buf_reader *in, struct place_policy *out)
{
    struct err ignored;
    uint8_t survive = buf_take_u8(in);
    *out = (struct place_policy){0};
    in->bad |= survive > SURVIVE_REGION;
    if (!survive || in->bad)
        return;
    out->survive = (enum place_survival)survive;
    take_list(in, &out->regions);
    take_list(in, &out->leaders);
    take_list(in, &out->read_regions);
    in->bad = in->bad || check_consistent(out, &ignored);
}

/* Fuzzes the input that unauthenticated clients and administrators give a secure node: SCRAM
 * messages, verifiers, access rules, maps and tokens. The first byte selects the kind. No generated
 * input knows the password, so authentication must never succeed. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypto/token.h"
#include "server/security/auth/ldap_rule.h"
#include "server/security/auth/scram.h"
#include "server/security/auth/user_map.h"
#include "tests/fuzz/fuzz_main.h"

static const char verifier[] = "SCRAM-SHA-256$4096:W22ZaJ0SNY7soEsUEjb6gQ==$"
                               "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=:"
                               "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=";

/* Runs a SCRAM exchange. `text` holds the two client messages, separated by a newline. */
static void try_exchange(const char *text, size_t len, bool binds)
{
    struct scram s = {.binding_len = binds ? 32 : 0};
    struct buf answer = {0};
    struct err err;
    bool proved = false, parsed = scram_verifier_parse(verifier, &s.verifier);
    const char *end = memchr(text, '\n', len);
    size_t first = end ? (size_t)(end - text) : len;
    if (!scram_first(&s, binds ? SCRAM_PLUS : SCRAM_PLAIN, text, first, &answer, &err) && end &&
        !scram_final(&s, end + 1, len - first - 1, &proved, &answer, &err))
        assert(parsed && !proved);
    scram_done(&s);
    buf_done(&answer);
}

static void try_verifier(const char *text)
{
    struct scram_verifier v, again;
    struct buf written = {0};
    if (!scram_verifier_parse(text, &v))
        return;
    scram_verifier_format(&v, &written);
    bool parsed = scram_verifier_parse(buf_text(&written), &again);
    assert(parsed && again.salt_len == v.salt_len && !memcmp(again.salt, v.salt, v.salt_len));
    buf_done(&written);
}

static bool is_no_member(const void *arg, const char *of)
{
    return false;
}

static void try_rules(const char *text)
{
    struct rule_client client = {.role = "a", .database = "b", .is_member = is_no_member};
    struct arena arena;
    struct rule *rules = NULL;
    struct err err;
    arena_init(&arena, NULL);
    if (!hba_parse(text, &arena, &rules, &err))
        hba_match(rules, &client);
    const char *shown = rule_line_hide_secrets(text, &arena);
    assert(!rules || *shown);
    for (const struct rule *r = rules; r; r = r->next) {
        struct ldap_rule ldap;
        struct ldap_request request;
        if (r->method == RULE_LDAP)
            assert(!ldap_rule_read(r, &arena, &ldap) &&
                   ldap_rule_request(&ldap, "a$", &arena, &request));
        char address[RULE_ADDRESS_BYTES], mask[RULE_ADDRESS_BYTES];
        rule_address_format(r, address, mask);
        assert(r->place != RULE_NETWORK || (rule_address_parse(address, client.address) &&
                                            memcmp(client.address, r->address, 16) == 0));
    }
    arena_done(&arena);
}

static void try_maps(const char *text)
{
    struct rule_client client = {.role = "a", .is_member = is_no_member};
    struct login_identity identity = {"a@b", (const char *[]){"g,h"}, 1};
    struct arena arena;
    struct user_map *maps;
    struct rule_word *roles;
    struct err err;
    bool is_allowed;
    arena_init(&arena, NULL);
    if (!user_map_parse(text, &arena, &maps, &err) && !user_map_check(maps, &err) &&
        !user_map_match(maps, "m", &identity, &client, &is_allowed, &err) &&
        !user_map_roles(maps, "m", &identity, &arena, &roles, &err))
        for (; roles; roles = roles->next)
            assert(is_allowed || strcmp(roles->text, client.role) != 0);
    arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct token token;
    if (!size)
        return 0;
    char *text = calloc(1, size);
    assert(text);
    memcpy(text, data + 1, size - 1);
    if (data[0] % 6 < 2)
        try_exchange(text, size - 1, data[0] % 6);
    else if (data[0] % 6 == 2)
        try_verifier(text);
    else if (data[0] % 6 == 3)
        try_rules(text);
    else if (data[0] % 6 == 5)
        try_maps(text);
    else
        token_parse(text, &token);
    free(text);
    return 0;
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    static const char *const samples[] = {
        "n,,n=,r=abc\nc=biws,r=abcAAAAAAAAAAAAAAAAAAAAAAAA,"
        "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
        "p=tls-server-end-point,,n=,r=abc\nc=cD10bHMtc2VydmVyLWVuZC1wb2ludCws,r=abc,p=AAAA",
        verifier,
        "hostssl a,\"b c\" +d,all 10.0.0.0/8 cert # e\nhost all all 1:0:0:2::3 ffff:: md5\n"
        "local sameuser all peer\nlocal a b ldap map=m ldapgroupbasedn=g \\\n"
        "ldapurl=\"ldaps://[::1]:1/dc=%61?uid?sub\" ldapbindpasswd=\"a\"\"b\"\n",
        "cairn1_00000000a1b2c3d4000102030405060708090a0b0c0d0e0f1234\n",
        "m /^(.*)@b$ x\\1\nm group:\"g,h\" b # c\nm a@b +d\nm \"/a\" /^[a-c]$\nn a all\n"};
    uint64_t kind = prng_below(prng, 6);
    buf_put_u8(out, (uint8_t)kind);
    buf_put_text(out, samples[kind]);
}

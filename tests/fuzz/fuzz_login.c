/* Fuzzes the input that unauthenticated clients and administrators give a secure node: SCRAM
 * messages, verifiers, access rules and tokens. The first byte selects the kind. No generated input
 * knows the password, so authentication must never succeed. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypto/token.h"
#include "server/security/auth/hba.h"
#include "server/security/auth/scram.h"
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
    for (const struct rule *r = rules; r; r = r->next) {
        char address[RULE_ADDRESS_BYTES], mask[RULE_ADDRESS_BYTES];
        rule_address_format(r, address, mask);
        assert(r->place != RULE_NETWORK || (rule_address_parse(address, client.address) &&
                                            memcmp(client.address, r->address, 16) == 0));
    }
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
    if (data[0] % 5 < 2)
        try_exchange(text, size - 1, data[0] % 5);
    else if (data[0] % 5 == 2)
        try_verifier(text);
    else if (data[0] % 5 == 3)
        try_rules(text);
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
        "local sameuser all peer\n",
        "cairn1_00000000a1b2c3d4000102030405060708090a0b0c0d0e0f1234\n"};
    uint64_t kind = prng_below(prng, 5);
    buf_put_u8(out, (uint8_t)kind);
    buf_put_text(out, samples[kind]);
}

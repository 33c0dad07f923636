/* join_auth.h: how a node gets its cluster's authority, before it has a certificate to speak with.
 *
 * It asks each address of its list, with its token as the key of the handshake. Who knows the token
 * answers and hangs up:
 *
 *     u8 version, u64 nonce of the process, u64 sum of its list, sized ca.crt, sized ca.key
 *
 * An authority in an answer is adopted. Where there is none yet the first of the list makes it, and
 * only when all others have said that they have none and the same list. So no two are made: a node
 * that has lost its disk either hears of the old one, or is refused and goes on waiting.
 */
#ifndef CAIRN_SERVER_SECURE_JOIN_AUTH_H
#define CAIRN_SERVER_SECURE_JOIN_AUTH_H

#include "server/secure/credentials.h"
#include "storage/placement/join_list.h"

enum { ADMISSION_WHY_MAX = 200 };

/* Core 0's. The caller fills in what stands above `why`. */
struct admission {
    struct credentials *credentials;
    struct join_list list;
    int self; /* -1: found by the nonce, if it is in the list at all */
    uint64_t nonce;
    struct token token;
    char why[STORE_NODES_MAX][ADMISSION_WHY_MAX]; /* that address is waited for; "" = it is not */
    bool met_cluster; /* somebody has a certificate and does not take the token */
    bool made_authority;
};

/* Asks everybody once. Done when the credentials have a certificate. */
MUST_CHECK int admission_ask(struct task *task, struct admission *a, struct err *err);
/* rpc_guard.admit, of an admission. */
void admission_answer(struct task *task, void *admission, struct sock *sock);

#endif

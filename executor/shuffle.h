/* shuffle.h: moves rows between the instances of two fragments by the hash of a key.
 *
 * A producer runs to its end and keeps one partition for each reader, in memory or in temporary
 * files. The gateway passes the producers' tickets to the readers, which fetch their partitions
 * directly. No producer ever waits for a reader, so shuffles cannot deadlock.
 *
 *     request  := core (4), ID (8), partition (4)
 *     response := batch* (rows/batch_codec.h)
 *
 * A ticket's ID is random, so a restarted node does not mistake it for one of its new shuffles. A
 * request for rows that are gone fails like a broken connection.
 */
#ifndef CAIRN_EXECUTOR_SHUFFLE_H
#define CAIRN_EXECUTOR_SHUFFLE_H

#include "executor/fragment.h"

struct rpc;
struct rpc_stream;
struct shuffle_output;

/* Creates a node's registry of shuffle outputs, and registers its request handler. */
struct shuffle_service *shuffle_service_create(struct rpc *rpc, uint32_t core_count);
void shuffle_service_destroy(struct shuffle_service *service);

/* Runs the instance `x` to its end and publishes its rows under *ticket, whose node is left unset.
 * The output outlives `x`, and has an account with the same parent and limit as that of `x`. */
MUST_CHECK int shuffle_produce(struct shuffle_service *service, struct exec *x,
                               struct shuffle_output **out, struct shuffle_ticket *ticket,
                               struct err *err);
/* Withdraws an output. It must be called on the producer's core. */
void shuffle_withdraw(struct task *task, struct shuffle_service *service,
                      struct shuffle_output *output);
/* Requests one partition. Each message of the stream has a batch as its payload. */
MUST_CHECK int shuffle_fetch(struct task *task, struct shuffle_service *service,
                             const struct shuffle_ticket *ticket, uint32_t partition,
                             struct rpc_stream **out, struct err *err);

#endif

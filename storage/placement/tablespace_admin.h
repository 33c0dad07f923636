/* tablespace_admin.h: creates, changes and drops the placement policies of tablespaces, through the
 * placement controller. The functions may be called on any core of any node.
 *
 * The membership record is not part of a transaction, so every change is idempotent. All functions
 * can fail as controller_send_command does.
 */
#ifndef CAIRN_STORAGE_PLACEMENT_TABLESPACE_ADMIN_H
#define CAIRN_STORAGE_PLACEMENT_TABLESPACE_ADMIN_H

#include "storage/placement/controller.h"
#include "storage/tablet/place_policy.h"

/* Checks that tablespace_set_policy would accept the policy, and changes nothing. */
int tablespace_check_policy(struct task *task, struct placement_controller *controller,
                            uint32_t tablespace, const struct place_policy *policy,
                            struct err *err) MUST_CHECK;
/* Creates the tablespace, or changes its policy. It returns when the record has the policy. Groups
 * are then added, or their replicas move. Fails with object_not_in_prerequisite_state (55000) and
 * the reason if the nodes cannot meet the policy, and with program_limit_exceeded (54000) if there
 * are too many tablespaces or groups. */
int tablespace_set_policy(struct task *task, struct placement_controller *controller,
                          uint32_t tablespace, const struct place_policy *policy,
                          struct err *err) MUST_CHECK;
/* Sets out->done to whether the tablespace's groups accept tablets, and their replicas and leaders
 * are where the policy wants them. Otherwise out->text says what is missing. Fails with
 * undefined_object (42704) if the record lacks the tablespace. */
int tablespace_get_progress(struct task *task, struct placement_controller *controller,
                            uint32_t tablespace, struct admin_result *out,
                            struct err *err) MUST_CHECK;
/* Waits until a new tablespace can be used: its replicas are in its regions, and
 * store_tablespace_groups lists its groups on every live node. It also gives the leaders a few
 * seconds to arrive. After a minute, it fails with object_not_in_prerequisite_state (55000) and the
 * reason. */
int tablespace_await_groups(struct task *task, struct placement_controller *controller,
                            uint32_t tablespace, struct err *err) MUST_CHECK;
/* Removes the policy, if there is one. No table may be left in the tablespace. Its groups stay, and
 * the next new tablespace gets them. */
int tablespace_drop_policy(struct task *task, struct placement_controller *controller,
                           uint32_t tablespace, struct err *err) MUST_CHECK;
/* Has the number of the tablespace's groups doubled until it reaches `wanted`, and sets *count to
 * the number that it is going to have. It does not wait for them. It accepts TABLESPACE_DEFAULT. */
int tablespace_add_groups(struct task *task, struct placement_controller *controller,
                          uint32_t tablespace, uint32_t wanted, uint32_t *count,
                          struct err *err) MUST_CHECK;

#endif

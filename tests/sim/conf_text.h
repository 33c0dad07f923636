/* conf_text.h: converts Raft configurations to and from the notation of the golden test scripts.
 *
 * In "1 2o 3b 4l", replica 1 is a voter, 2 votes only in the outgoing configuration, 3 votes in
 * both, and 4 is a learner. A replica's node id equals its replica id.
 */
#ifndef CAIRN_TESTS_SIM_CONF_TEXT_H
#define CAIRN_TESTS_SIM_CONF_TEXT_H

#include <stdio.h>

#include "raft/raft_conf.h"

struct conf_text {
    char text[RAFT_MEMBERS_MAX * 16];
};

/* Formats a configuration, with a space before each member. */
static inline struct conf_text conf_text_of(const struct raft_conf *conf)
{
    static const char *const marks[] = {"?", "", "o", "b", "l"};
    struct conf_text out = {""};
    size_t len = 0;

    for (int i = 0; i < conf->count; i++)
        len += (size_t)snprintf(out.text + len, sizeof(out.text) - len, " %u%s",
                                conf->members[i].node_id, marks[conf->members[i].roles]);
    return out;
}

/* Parses a configuration whose member ids are single digits. */
static inline struct raft_conf conf_text_parse(const char *text)
{
    struct raft_conf conf = {0};

    for (; *text != 0; text++) {
        uint32_t id = (uint32_t)(*text - '0');
        uint8_t roles = text[1] == 'l'   ? RAFT_LEARNER
                        : text[1] == 'o' ? RAFT_VOTER_OUTGOING
                        : text[1] == 'b' ? RAFT_VOTER | RAFT_VOTER_OUTGOING
                                         : RAFT_VOTER;

        if (id <= 9)
            raft_conf_put(&conf, (struct raft_member){id, id, 0, roles});
    }
    return conf;
}

#endif

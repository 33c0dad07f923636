#!/bin/sh
# Checks that large and small tenants get their own plans under policies that read settings.
# OPTIMIZATIONS and REFERENCE work as in test_rows_read.sh.
# shellcheck disable=SC2154 # rows_read.sh sets url.
. "$(dirname "$0")/../support/common.sh"
export NODES=1
. "$(dirname "$0")/rows_read.sh"

sql "$url" <<SQL || exit 1
CREATE TABLE ticket (id int PRIMARY KEY, org int, requester int, created int, subject text);
INSERT INTO ticket SELECT g, CASE WHEN g % 3 = 0 THEN 1 ELSE 2 + g % 2000 END, g % 9000, g, 's' || g
    FROM generate_series(1, 30000) g;
CREATE INDEX ON ticket (org);
CREATE INDEX ON ticket (requester);
CREATE INDEX ON ticket (created);
CREATE TABLE note (id int PRIMARY KEY, ticket int, author int, is_public bool);
INSERT INTO note SELECT g, 1 + g / 2, g % 4999, g % 5 > 0 FROM generate_series(1, 59998) g;
CREATE INDEX ON note (ticket);
CREATE INDEX ON note (author);
CREATE TABLE flag (id int PRIMARY KEY, note int);
INSERT INTO flag SELECT g, g + 1 FROM generate_series(1, 1000) g;
CREATE INDEX ON flag (note);
CREATE ROLE ten_customer;
GRANT SELECT ON ticket, note, flag TO ten_customer;
ALTER TABLE ticket ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON ticket USING (org = current_setting('app.org')::int
    OR requester = nullif(current_setting('app.uid', true), '')::int);
ALTER TABLE note ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON note USING (is_public AND EXISTS (SELECT FROM ticket t WHERE t.id = ticket));
ALTER TABLE flag ENABLE ROW LEVEL SECURITY;
CREATE POLICY own ON flag USING (EXISTS (SELECT FROM note n WHERE n.id = note));
ANALYZE;
SQL
customer='SET ROLE ten_customer' large='SET app.org = 1' small='SET app.org = 7'

# ---- Settings select plans ----

page='SELECT subject FROM ticket ORDER BY created DESC LIMIT 2'
reads 500 's30000 s29997' "$customer" "$large" "$page"
reads 100 's26005 s24005' "$customer" "$small" "$page"
reads 500 's30000 s29997 s26005 s24005 s30000 s29997' "$customer" "PREPARE q AS $page" \
    "$large" 'EXECUTE q' "$small" 'EXECUTE q' "$large" 'EXECUTE q'
reads 500 's30000 s29997' "$customer" "$large" "SET app.uid = ''" "$page"
reads 500 's30000 s29997' "$large" "SELECT subject FROM ticket
    WHERE org IN (current_setting('app.org')::int, -1) ORDER BY created DESC LIMIT 2"
reads 100 10 'SET app.since = 29990' "SELECT count(subject) FROM ticket
    WHERE created > current_setting('app.since')::int"

# uses_order SETTING: whether EXPLAIN shows that the page is read in the order of the index.
uses_order() {
    sql "$url" -c "$customer" -c "$1" -c "EXPLAIN $page" | grep -c 'Backward using ticket_created'
}
if [ -z "${OPTIMIZATIONS:-}${REFERENCE:-}" ]; then
    check "EXPLAIN shows the plan of a large tenant" 1 "$(uses_order "$large")"
    check "EXPLAIN shows the plan of a small tenant" 0 "$(uses_order "$small")"
    for setting in "SET app.org = 'x'" 'SET app.other = 1'; do
        check "planning raises no error after $setting" 1 \
            "$(sql "$url" -c "$customer" -c "$setting" -c "EXPLAIN $page" | grep -c 'Top-N Sort')"
    done
fi

# ---- EXISTS over a table whose policy has a subquery ----

noted='EXISTS (SELECT FROM note n WHERE n.ticket = t.id AND n.author = $1)'
reads 12000 '7|96774' "$customer" "$large" \
    "PREPARE q(int) AS SELECT count(*), sum(id) FROM ticket t WHERE requester = \$1 OR $noted" \
    'EXECUTE q(51)'
reads $ALL '9|10' "$customer" "$small" \
    "PREPARE q(int) AS SELECT count(*) FILTER (WHERE NOT $noted), count(*) FROM ticket t" 'EXECUTE q(9)'
reads $ALL 4 "$customer" "$large" 'SELECT count(*) FROM ticket t WHERE id = 3
    OR EXISTS (SELECT FROM note n WHERE n.ticket = t.id AND n.author = 51 AND n.id > t.requester)'
# The note 50 is hidden.
reads $ALL 5 "$customer" "$large" 'SELECT count(*) FROM ticket t WHERE id = 3
    OR EXISTS (SELECT FROM note n WHERE n.ticket = t.id AND n.author = 50 AND 0 / (n.id - 50) = 0)'
reads $ALL 13 "$customer" "$large" 'SELECT count(*) FROM ticket t WHERE id = 3
    OR EXISTS (SELECT FROM flag f WHERE f.id = t.id AND f.note < 100)'
reads 1000 '30000 29997' "$customer" "$large" 'SELECT id FROM ticket t WHERE id = 3
    OR EXISTS (SELECT FROM note n WHERE n.ticket = t.id) ORDER BY created DESC LIMIT 2'

end_rounds

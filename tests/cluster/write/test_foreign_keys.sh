#!/bin/sh
# A REPEATABLE READ transaction cannot see a referencing row that was inserted after its snapshot.
# Deleting the referenced row must still fail.
. "$(dirname "$0")/../support/common.sh"
start_cluster "$1"
passed=0
failed=0
for action in '' 'ON DELETE CASCADE' 'ON DELETE SET NULL'; do
    sql "$(node_url 1)" -c 'DROP TABLE IF EXISTS c, p' -c 'CREATE TABLE p (id int PRIMARY KEY)' \
        -c "CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p $action)" -c 'INSERT INTO p VALUES (1)' || exit 1
    psql -X -q -A -t "$(node_url 2)" >"$DIR/answer" 2>&1 <<END
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT count(*) FROM p;
\! psql -X -q "$(node_url 3)" -c 'INSERT INTO c VALUES (1, 1)'
DELETE FROM p WHERE id = 1;
COMMIT;
END
    if [ "$(sql "$(node_url 1)" -c 'SELECT count(*) FROM p JOIN c ON c.p = p.id')" = 1 ]; then
        passed=$((passed + 1))
    else
        failed=$((failed + 1))
        echo "a row points at nothing after REFERENCES p $action:"
        cat "$DIR/answer"
    fi
done
echo "$passed passed, $failed failed"
[ "$failed" -eq 0 ]

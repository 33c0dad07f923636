#!/bin/sh
# Compares the catalog commands of cairnsql with psql's, and uses the shell in a real terminal.
. "$(dirname "$0")/../support/common.sh"
NODES=1 start_cluster "$1"
url=$(node_url 1)
export LC_ALL=C.UTF-8
unset NO_COLOR TMUX
sql "$url" <<'END' || exit 1
CREATE TABLE customers (id int PRIMARY KEY, full_name text);
CREATE TABLE orders (id int PRIMARY KEY, customer_id int REFERENCES customers, total numeric);
INSERT INTO customers VALUES (1, 'Ada');
INSERT INTO orders VALUES (1, 1, 42);
CREATE ROLE clerk;
GRANT SELECT, UPDATE (id, total) ON orders TO clerk;
ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT USAGE ON SEQUENCES TO clerk;
CREATE POLICY small ON orders AS RESTRICTIVE FOR UPDATE TO clerk USING (total < 9) WITH CHECK (id > 0);
CREATE POLICY everyone ON customers USING (true);
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TYPE pair AS (a int, b int);
CREATE DOMAIN code AS text COLLATE "C" NOT NULL DEFAULT 'x' CHECK (VALUE <> '');
CREATE EXTENSION citext;
CREATE FUNCTION answer(n int) RETURNS int LANGUAGE sql AS 'SELECT 1000 + n';
CREATE VIEW large WITH (security_barrier) AS SELECT id FROM orders WHERE total > 9 WITH CHECK OPTION;
END

for command in dp 'z ord*' ddp dT dT+ 'dT integer' dD+ dx 'dx+ citext' 'dconfig+ lock_*' 'sf answer' \
    'sf+ answer(int)' 'sf absent' 'sv large' 'sv+ large'; do
    check "\\$command" "$(psql -X "$url" -c "\\$command" 2>/dev/null; echo $?)" \
        "$("$BUILD/cairnsql" "$url" -c "\\$command" 2>/dev/null; echo $?)"
done
"$BUILD/cairnsql" "$url" -c '\plan SELECT 1; DELETE FROM orders' >/dev/null 2>&1
check '\plan runs no second statement' '1 1' "$? $(sql "$url" -c 'SELECT count(*) FROM orders')"

terminal() { tmux -u -f /dev/null -S "$DIR/tmux" "$@"; }
press() { terminal send-keys "$@"; }
# tmux takes a final semicolon as the end of its own command.
write() { terminal send-keys -l "$(printf %s "$1" | sed 's/;$/\\;/')"; }
run() { write "$1" && press Enter; }
paste_text() { printf '%b' "$1" | terminal load-buffer - && terminal paste-buffer -p; }
# sees NAME PATTERN [FLAG] waits until the screen matches. Each of its rows ends with a tilde.
sees() {
    deadline=$(($(date +%s) + ${PATIENCE_S:-120}))
    while [ "$(date +%s)" -lt "$deadline" ]; do
        if terminal capture-pane -p ${3:+"$3"} | sed 's/ *$//' | tr '\n' '~' | grep -q -e "$2"; then
            passed=$((passed + 1))
            return
        fi
        sleep 0.05
    done
    check "$1" "$2" "$(terminal capture-pane -p)"
    end_rounds
}
# Between two prompts, the kernel would echo and interpret the keys, so each scene waits for one.
prompt='cairn=\*\{0,1\}#~*$'
next_scene() {
    sees "the prompt before: $1" "~$prompt"
    press C-l
    sees "an empty screen before: $1" "^$prompt"
}

# The server of tmux runs in the foreground, so that it ends with this script.
tmux -u -f /dev/null -S "$DIR/tmux" -D </dev/null >"$DIR/tmux.log" 2>&1 &
STARTED="$STARTED $!"
eventually terminal -N show-options -s
start_shell() {
    terminal new-session -d -x 100 -y 20 env HOME="$DIR" PSQL_PAGER= PSQL_EDITOR='sed -i s/1000/2000/' \
        "$BUILD/cairnsql" "$url" "$@"
}
start_shell

next_scene 'highlighting'
run "select 'text' as first;" # Running a statement also waits for the catalog.
sees 'keywords and strings have colors' "32mselect.*33m'text'.*1 row" -e

next_scene 'completion'
write 'select * from cus'
sees 'a menu appears while typing' 'from cus~  *customers  table~'
press Tab
sees 'Tab completes a table' 'from customers~~'
write ' c join orders o on '
press Tab
sees 'a join condition' 'on o.customer_id = c.id~'
write ' where o.'
sees 'the columns of an alias' '~ *id  *integer~ *customer_id  integer~ *total  *numeric~'
press Tab
sees 'the first choice' 'where o.id~'
press BTab
run ' > 1;'
sees 'the completed statement runs' 'o.total > 1;~.* Ada .* 42~' -J

next_scene 'several lines'
run 'select (100'
write '+ 2) as 漢字;'
sees 'the prompt shows the open parenthesis' '^cairn=# select (100~cairn(# + 2) as 漢字;~'
press Left Left BSpace Up End BSpace 7 Enter
sees 'an earlier line can be edited' '~ *字~-*~ 109~'
next_scene 'the history'
press Up
sees 'a statement comes back whole' '^cairn=# select (107~cairn(# + 2) as 字;~'
press C-u C-_ Home C-k C-y C-y
sees 'cutting, undoing and pasting' '# + 2) as 字;+ 2) as 字;~'
press C-c
next_scene 'the history search'
press C-r F I R
sees 'the search finds a statement' "^cairn=# select 'text' as first;~search: FIR~"
press Enter
sees 'Enter runs it' '~ text~'
next_scene 'a suggestion'
write "select 't"
sees 'the history suggests the rest' 'as first;'
press Right Enter
sees 'Right accepts it' '~ text~'

next_scene 'pasting'
paste_text "copy customers from stdin;\n2\tO'Neil\n\\\\.\nselect upper(full_name) from customers where id = 2;\n"
sees 'a paste waits for Enter' 'id = 2;~cairn=#~*$'
press Enter
sees 'a paste keeps its tabs' " O'NEIL~"
next_scene 'a statement that is taller than the screen'
paste_text "select 0\n$(seq -f '+ %g' 50);"
sees 'its end is visible' '+ 50;~$'
press 'M-<'
sees 'it scrolls' '^cairn=# select 0~cairn-# + 1~'
press Enter
sees 'it runs' ' 1275~'

next_scene 'a transaction'
run 'begin;'
sees 'it has begun' "BEGIN~$prompt"
write 'set transaction isolation level serializ'
press Tab
sees 'a keyword' 'serializable~~'
run '; create temp table scratch (); commit;'
sees 'completion took no snapshot' "SET~CREATE TABLE~COMMIT~$prompt"
write '\d s'
sees 'typing reloads the catalog' '\\d s~'
press C-c
next_scene 'a new table'
write '\d scr'
press Tab
sees 'it is completed' '\\d scratch~'
press C-c

next_scene 'a time limit'
run 'create temp table limited (); set statement_timeout = 1;'
sees 'it is set' "SET~$prompt"
write '\d limi'
press Tab
sees 'completion ignores it' '\\d limited~'
press Enter
sees 'a backslash command ignores it' "Column.*~$prompt"
run 'select pg_sleep(60);'
sees 'it still applies to the user' "statement timeout~$prompt"
run '\c'
sees 'a new session has no limit' "connected.*~$prompt"

next_scene 'editing a function'
run '\ef answer'
sees 'the definition is in the buffer' 'cairn-#~*$'
run '; select answer(1);'
sees 'the function has changed' ' 2001~'
next_scene 'help and plans'
run '\h create unique index on'
sees 'SQL help' "Command: *CREATE INDEX~.*$prompt"
run 'select * from orders order by total \plan analyze'
sees 'a plan' '%.* 1  *└─ .*Scan on orders'

next_scene 'progress'
sql "$url" -c 'BEGIN' -c 'UPDATE orders SET total = 1' -c 'SELECT pg_backend_pid()' -c 'SELECT pg_sleep(600)' \
    >"$DIR/holder" 2>&1 &
eventually test -s "$DIR/holder"
paste_text 'update orders set total = 2;\ncreate table skipped ();'
press Enter
sees 'the line names the blocker' "Running for .*lock of session $(cat "$DIR/holder")"
press C-c
sees 'Ctrl-C cancels' "canceling statement.*$prompt"
check_silent 'the rest of the paste is discarded' sql "$url" -c "SELECT to_regclass('skipped')"

press C-d
has_ended() { ! terminal has-session; }
eventually has_ended
start_shell -v LINE_EDITOR=basic
sees 'the basic editor starts' "~$prompt"
run '\set LINE_EDITOR full'
sees 'the basic editor reads a line' "full~$prompt"
press C-r 1 0 7
sees 'the history is saved' 'select (107~cairn(# + 2) as 字;~search'
end_rounds

#!/bin/sh
# Checks SQL over HTTP. Node 1 is insecure and forces internal retries, and node 2 is secure.
# shellcheck disable=SC2016 # $1 is a SQL parameter
. "$(dirname "$0")/../support/common.sh"
. "$(dirname "$0")/../support/secure.sh"
printf '%s\n' "debug_optimizations = 'retry'" "http_allowed_hosts = 'db.test, *.db.test'" >"$DIR/settings"
CORES=3 node_up 1 --insecure --settings "$DIR/settings"
node_up 2 --names '*.pods.example.test'
said 1 '^ready'
said 2 '^ready'
base=http://$(http_of 1)

get() { # PATH CURL_OPTION...: prints the status, and leaves the response in $DIR/body
    path=$1
    shift
    curl -s --noproxy '*' --cacert "$DIR/n2/certs/ca.crt" -o "$DIR/body" -w '%{http_code}' "$@" "$base$path"
}
# value PATH... parses the response, and prints the values at paths such as error,code.
value() {
    for path; do echo "SELECT :'body'::jsonb #>> '{$path}';"; done |
        sql -h 127.0.0.1 -p "$PORT" -U cairn cairn -c "\\set body \`cat $DIR/body\`" -f - 2>&1 | paste -sd ' '
}
post() { get /api/v1/sql --json "$@"; }
rows() { post "$@" >/dev/null && value results,-1,rows; }
fails() { echo "$(post "$@") $(sed -n 's/.*"error":{"severity":"ERROR","code":"\([^"]*\)".*/\1/p' "$DIR/body")"; }
sleepers() { [ "$(ask 1 "SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%pg_sleep(999)'")" = "$1" ]; }
start_sleeper() {
    curl -s --noproxy '*' -o "$DIR/body" --json '{"sql": "INSERT INTO t VALUES (9); SELECT pg_sleep(999)"}' "$base/api/v1/sql" &
    sleeper=$!
    eventually sleepers 1
}

ask 1 "CREATE TYPE mood AS ENUM ('ok'); CREATE TABLE t (id int PRIMARY KEY, note text, mood mood DEFAULT 'ok')"
check 'types' '[[9007199254740993, true, null, {"a": [1]}, [["\"\\", null]], "NaN", "2020-01-02T00:00:00"]]' \
    "$(rows '{"sql": "SELECT $1::int8, $2::bool, $3::int, $4::jsonb, $5::text[], $6::float8, $7::timestamp",
              "params": [9007199254740993, true, null, {"a": [1]}, [["\"\\", null]], "NaN", "2020-01-02"]}')"
check 'a parameter stays a value' "[[1, \"'); --<é>\", \"ok\"]] mood INSERT 0 1" \
    "$(rows '{"sql": "INSERT INTO t VALUES (1, $1) RETURNING *", "params": ["\u0027); --<é>"]}') $(
        value results,0,columns,2,type results,0,command)"
check 'text format and max_rows' '[["1", "t"], ["2", "t"]] 5 true' \
    "$(rows '{"sql": "SELECT generate_series(1, 5), true FROM t", "format": "text", "max_rows": 2}') $(
        value results,0,row_count results,0,truncated)"
check 'a script with settings and a notice' '[["x"]] NOTICE' \
    "$(rows '{"sql": "DROP TABLE IF EXISTS u; SHOW application_name", "settings": {"application_name": "x"}}') $(
        value notices,0,severity)"
check 'a list of statements' '[[2]]' \
    "$(rows '{"statements": [{"sql": "INSERT INTO t VALUES ($1)", "params": [2]}, {"sql": "SELECT count(*) FROM t"}]}')"
check 'parameters are UTF-8' '[["é"]]' \
    "$(rows '{"statements": [{"sql": "SET client_encoding = latin1"}, {"sql": "SELECT $1", "params": ["é"]}]}')"
check 'a list is atomic' '409 23505' \
    "$(fails '{"statements": [{"sql": "INSERT INTO t VALUES (3)"}, {"sql": "INSERT INTO t VALUES (1)"}]}')"
check 'an open transaction' '400 25000' "$(fails '{"sql": "BEGIN; INSERT INTO t VALUES (4)"}')"
check 'a syntax error' '400 42601 8' "$(fails '{"sql": "SELECT )"}') $(value error,position)"
check 'a timeout' '400 57014' "$(fails '{"sql": "SELECT pg_sleep(999)", "settings": {"statement_timeout": 10}}')"
check 'COPY' '400 0A000 400 0A000' "$(fails '{"sql": "COPY t FROM STDIN"}') $(fails '{"sql": "COPY t TO STDOUT"}')"
check 'an unknown database' '400 3D000' "$(fails '{"sql": "", "database": "none"}')"
# These requests fail after status 200 has been sent. The exit status 18 of curl is a broken transfer.
ask 1 'CREATE TABLE deferred (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)'
many='SELECT i FROM generate_series(1, 20000) i'
late='SELECT i, 1 / (20000 - i) FROM generate_series(1, 20000) i'
for format in json text; do
    body="{\"sql\": \"$late\", \"format\": \"$format\"}"
    check "an error in a stream of $format" '200 18 22012 10000 true' \
        "$(post "$body"; echo " $?") $(value error,code results,0,rows,9999,0 results,0,truncated)"
    check "the same with HTTP/1.0, in $format" '200 22012' "$(fails "$body" --http1.0)"
    has "its document is unfinished, in $format" 'invalid input syntax for type json' "$(value error)"
    check "the same for a client that reads the error, in $format" '200 0 22012' \
        "$(get '/api/v1/sql?late_error=body' --json "$body"; echo " $?") $(value error,code)"
done
check 'a later statement fails' '200 18' "$(post "{\"sql\": \"$many; SELECT 1 / 0\"}"; echo " $?")"
check 'the commit fails' '200 18 23505' \
    "$(post "{\"sql\": \"INSERT INTO deferred VALUES (1), (1); $many\"}"; echo " $?") $(value error,code)"
check 'a stream without an error' '200 0 false' "$(post "{\"sql\": \"$many\"}"; echo " $?") $(value results,0,truncated)"
check 'a database in the query string' 400 "$(get '/api/v1/sql?database=shop' --json '{"sql": "SELECT 1"}')"
for body in '' '[]' '{}' '{"sql": 1}' '{"sql": "", "sql": ""}' '{"query": ""}' '{"sql": "", "params": [1]}' \
    '{"sql": "", "max_rows": -1}' '{"statements": [1]}'; do
    check "the body $body" '400 08P01' "$(fails "$body")"
done
large() { { printf '{"sql": "SELECT length($1)", "params": ["' && head -c "$1" /dev/zero | tr '\0' x && echo '"]}'; } >"$DIR/large"; }
check 'a large chunked body' '[[2000000]]' "$(large 2000000 && rows "@$DIR/large" -H 'Transfer-Encoding: chunked')"
check 'too large a body' '413 54000' "$(large 17000000 && fails "@$DIR/large")"
check 'too large a header' 431 "$(get /health -H "Long: $(head -c 40000 "$DIR/large")")"

start_sleeper
kill "$sleeper"
eventually sleepers 0
start_sleeper
ask 1 "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE '%pg_sleep(999)'" >/dev/null
wait "$sleeper"
check 'a terminated session' 57P01 "$(value error,code)"
check 'failed and abandoned requests have written nothing' 2 "$(ask 1 'SELECT count(*) FROM t')"

who='{"sql": "SELECT current_user"}'
for case in "200 Origin: $base" '403 Origin: http://127.0.0.1' '403 Origin: null' '403 Sec-Fetch-Site: same-site' \
    '415 Content-Type: text/plain' '403 Host: other.test' '200 Host: DB.test:1' '200 Host: a.db.test' \
    '403 Host: a.b.db.test' '401 Authorization: Bearer x'; do
    check "$case" "${case%% *}" "$(post "$who" -H "${case#* }")"
done
check 'the status under another name, for a tool and a browser' '200 403' \
    "$(get /status -H 'Host: other.test') $(get /status -H 'Host: other.test' -A Mozilla/5.0 -H 'Accept-Language: en')"
check 'the OpenAPI document' '200 3.1.0' "$(get /api/v1/openapi.json -D "$DIR/head" --etag-save "$DIR/tag") $(value openapi)"
check 'it has every API route' '' "$(grep -o '^ *{"/api/[^"]*"' server/http/route.c | tr -d ' {' |
    while read -r route; do grep -qF "$route" "$DIR/body" || echo "$route"; done)"
has 'the content security policy' "default-src 'none'" "$(cat "$DIR/head")"
check 'a cached file' 304 "$(get /api/v1/openapi.json --etag-compare "$DIR/tag")"

base=https://$(http_of 2)
log_in() { get /api/v1/login --json "$1" >/dev/null && token="Authorization: Bearer $(value token)"; }
after() { ask 2 "$1" && fails "$who" -H "$token"; }
ask 2 "CREATE ROLE ann LOGIN PASSWORD 'one'; CREATE ROLE bob LOGIN; CREATE TABLE secret (a int)"
check 'no credentials' '401 28000' "$(fails "$who")"
check 'a wrong password' '401 28P01 401' "$(fails "$who" -u ann:two) $(get /api/v1/login --json '{"user": "ann"}')"
check 'the right password' '[["ann"]]' "$(rows "$who" -u ann:one)"
check 'a role that the credentials do not choose' '400 08P01' "$(fails "$who" -u ann:one -H 'X-Cairn-Role: bob')"
check "the node's own user" '200 200' "$(post "$who" -u cairn:) $(get /status)"
for header in 'X-Forwarded-For: 192.0.2.1' 'Forwarded: for=192.0.2.1' 'Via: 1.1 proxy' 'x-real-ip: 192.0.2.1'; do
    check "a proxy of that user, with $header" '401 401 200' \
        "$(post "$who" -u cairn: -H "$header") $(get /status -H "$header") $(post "$who" -u ann:one -H "$header")"
done
check 'a wildcard certificate names the node' '200 401' \
    "$(get /status -H 'Host: a.pods.example.test') $(get /status -H 'Host: a.b.pods.example.test')"
log_in '{"user": "ann", "password": "one"}'
check 'a token' '[["ann"]] 200 ann' "$(rows "$who" -H "$token") $(get /api/v1/session -H "$token") $(value user)"
check 'privileges' '403 42501 403' "$(fails '{"sql": "TABLE secret"}' -H "$token") $(get /status -H "$token")"
check 'another role by a setting' '403 42501' "$(fails '{"sql": "", "settings": {"role": "cairn"}}' -H "$token")"
check 'a connection limit' '503 53300' "$(after 'ALTER ROLE ann CONNECTION LIMIT 0')"
check 'NOLOGIN' '401 28000' "$(after 'ALTER ROLE ann NOLOGIN CONNECTION LIMIT -1')"
check 'LOGIN' '200 ' "$(after 'ALTER ROLE ann LOGIN')"
check 'a login rule' '401 28000' "$(after "ALTER SYSTEM SET login_rules = 'host all cairn samehost peer'")"
check 'the default rules' '200 ' "$(after 'ALTER SYSTEM RESET login_rules')"
check 'a new password' '401 28000' "$(after "ALTER ROLE ann PASSWORD 'two'")"
log_in '{"user": "ann", "password": "two"}'
check 'logout' '200 200 401' \
    "$(post "$who" -H "$token") $(get /api/v1/logout --json '{}' -H "$token") $(post "$who" -H "$token")"
log_in '{"user": "bob"}'
check 'a new role of the same name' '200 401 28000' "$(post "$who" -H "$token") $(after 'DROP ROLE bob; CREATE ROLE bob LOGIN')"
check 'the API can be disabled' '403 42501' "$(after 'ALTER SYSTEM SET http_sql = off')"

base=http://$(http_of 1)
start_sleeper
ask 1 'ALTER SYSTEM SET http_request_rate_max = 1'
is_limited() { [ "$(get /api/v1/session)" = 429 ]; }
eventually is_limited
check 'the rate limit spares probes' 200 "$(get /health)"
node_down 1
check 'a node stops during a request' 0 $?
end_rounds

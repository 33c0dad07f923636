#!/bin/sh
# Tests how the image's entry point translates the arguments of "postgres", with a cairnd that prints its own.
. tests/cluster/support/common.sh
DIR=$(mktemp -d)
printf '#!/bin/sh\nprintf "%%s|" "$CAIRN_SQL" "$@"\n' >"$DIR/cairnd"
chmod +x "$DIR/cairnd"
PORT=
enter() {
    env -i PATH="$DIR:$PATH" CAIRN_STORE="$DIR" ${PORT:+PGPORT=$PORT} bash deploy/image/entrypoint.sh postgres "$@" 2>&1
}

check 'no arguments' '0.0.0.0:7432|start|' "$(enter)"
check 'settings' '0.0.0.0:7432|start|-c|search_path=a, b-c|-c|work_mem=8MB|-c|lock_timeout=1s|-c|max_connections=9|' \
    "$(enter -c 'search_path=a, b-c' -cwork_mem=8MB --lock-timeout=1s -N 9)"
check 'the port and the file' '0.0.0.0:5432|start|-c|port=5432|-c|listen_addresses=*|-c|config_file=/a.conf|' \
    "$(enter -p 5432 -c 'listen_addresses=*' -c config_file=/a.conf)"
check 'the version' '|version|' "$(enter --version)"
check 'the port in a variable' '0.0.0.0:5433|start|' "$(PORT=5433 enter)"
check 'an option overrides the variable' '0.0.0.0:5432|start|-c|port=5432|' "$(PORT=5433 enter -p 5432)"
check 'another option is refused' 1 "$(enter -D /data | grep -c '"postgres -D" is not supported')"
check 'options without the word postgres' '0.0.0.0:5433|start|-c|port=5433|--zone=a|--cores|2|-c|ssl=on|' \
    "$(env -i PATH="$DIR:$PATH" CAIRN_STORE="$DIR" bash deploy/image/entrypoint.sh -p 5433 --zone=a --cores 2 -c ssl=on 2>&1)"

printf '#!/bin/sh\necho "${CAIRN_EXTRA_SQL:-none}"\n' >"$DIR/cairnd"
printf '#!/bin/sh\necho %s/store\n' "$DIR" >"$DIR/cairn-store"
chmod +x "$DIR/cairn-store"
extra() { # VARIABLE ARGUMENT...
    variable=$1 && shift
    env -i PATH="$DIR:$PATH" POSTGRES_PASSWORD=secret "$variable" bash deploy/image/entrypoint.sh "$@" 2>&1
}
check "PostgreSQL's configuration adds its port" 0.0.0.0:5432 "$(extra TZ=UTC postgres -N 9)"
check 'no password' none "$(extra POSTGRES_PASSWORD=)"
check 'a chosen port' 'none none' "$(extra PGPORT=7432) $(extra TZ=UTC postgres -p 7432)"
check "Cairn's own options" 'none none' "$(extra CAIRN_JOIN=a:7500) $(extra TZ=UTC --sql 127.0.0.1:7432)"
check 'the variables of a Kubernetes service named cairn' '0.0.0.0:5432 0.0.0.0:5432 0.0.0.0:5432' \
    "$(extra CAIRN_SERVICE_HOST=10.0.0.1) $(extra CAIRN_PORT=tcp://10.0.0.1:5432) $(extra CAIRN_DB_PORT_5432_TCP_PROTO=tcp)"

# Prints the command that the wrapper of the client programs would run.
client() {
    env -i PATH="$DIR:$PATH" CAIRN_SOCKET_DIR="$DIR" PGPORT=7432 \
        bash -c 'exec() { echo "$*" && exit; }; . deploy/image/client.sh' dropdb "$@" 2>&1
}
make_socket() { node -e 'net.createServer().listen(process.argv[1], () => process.kill(process.pid))' "$DIR/.s.PGSQL.$1" & wait; }
make_socket 7432 2>/dev/null
check "PostgreSQL's port stands for the node's socket" '/usr/libexec/dropdb -p 7432 shop' "$(client -p 5432 shop)"
make_socket 5432 2>/dev/null
check 'unless another server has a socket for it' '/usr/libexec/dropdb -p 5432 shop' "$(client -p 5432 shop)"
end_rounds

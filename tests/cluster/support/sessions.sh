# shellcheck shell=sh
# sessions.sh has the ways in which a test talks to a cluster in SQL. common.sh sources it.

# sql URL OPTION... runs psql, which prints bare rows and stops at the first error.
sql() { psql -X -q -A -t -v ON_ERROR_STOP=1 "$@"; }

# database_url DATABASE [NODE]
database_url() { node_url "${2:-1}" | sed "s#/[^/]*\$#/$1#"; }

# q TEXT [NODE] prints the rows, notices and errors of TEXT, so that a failure cannot pass for an
# empty result. AT is the default node, and DB is the database.
q() { sql "$(database_url "${DB:-cairn}" "${2:-${AT:-1}}")" -c "$1" 2>&1; }

# feed DESCRIPTOR COMMAND... starts a session that stays open. The command runs in the background as
# process $!, and reads what the script writes to the descriptor until the script closes it.
feed() {
    fed_descriptor=$1
    shift
    mkfifo "$DIR/feed"
    "$@" <"$DIR/feed" &
    eval "exec $fed_descriptor>\"\$DIR/feed\""
    rm "$DIR/feed"
}

# Removes the notices that cairn_check() sends only on a slow machine.
without_progress() { sed '/^NOTICE:  checking /d'; }

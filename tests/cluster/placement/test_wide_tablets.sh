#!/bin/sh
# A table with many tablets gets a group for each core, and one with few tablets adds no groups.
. "$(dirname "$0")/../support/common.sh"
use_ram_disk
CORES=8 start_cluster "$1"
count_groups() { status tablet ls "$1" --plain | cut -f 4 | sort -u | wc -l; }

sql "$(node_url 2)" -c 'CREATE TABLE narrow (id int PRIMARY KEY) WITH (tablets = 12)' \
    -c 'INSERT INTO narrow SELECT generate_series(1, 100)' || exit 1
check 'few tablets use the first groups' 3 "$(count_groups narrow)"
check 'a SERIALIZABLE transaction can fill its new table' 100 "$(sql_across_elections "$(node_url 2)" \
    -c 'BEGIN ISOLATION LEVEL SERIALIZABLE' -c 'SELECT FROM narrow LIMIT 0' \
    -c 'CREATE TABLE serial (id int PRIMARY KEY) WITH (tablets = 24)' \
    -c 'INSERT INTO serial SELECT * FROM narrow' -c 'SELECT count(*) FROM serial' -c COMMIT)"
check 'it adds no groups' 3 "$(count_groups serial)"
sql "$(node_url 3)" -c 'CREATE TABLE wide (id int PRIMARY KEY) WITH (tablets = 48)' \
    -c 'INSERT INTO wide SELECT * FROM narrow' || exit 1
check 'many tablets use a group for each core' 24 "$(count_groups wide)"
check 'their rows' 5050 "$(sql "$(node_url 1)" -c 'SELECT sum(id) FROM wide')"
end_rounds

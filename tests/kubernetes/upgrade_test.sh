#!/bin/bash
# upgrade_test.sh COMMIT OLD_ARCHIVE ARCHIVE follows docs/operate/kubernetes.md and standby.md on a real
# Kubernetes, under pgbench. It installs the chart of COMMIT with that release's image, upgrades it, adds a
# standby, and fails over. The archives hold localhost/cairn:old and localhost/cairn:test.
set -u
COMMIT=${1:?usage: tests/kubernetes/upgrade_test.sh COMMIT OLD_ARCHIVE ARCHIVE} OLD_ARCHIVE=$2 ARCHIVE=$3
. tests/kubernetes/lib.sh

west() { kubectl exec cairn-west-0 -c cairn -- cairnctl "$@"; }
count_history() { sql 'SELECT count(*) FROM pgbench_history'; }
has_grown_from() { [ "$(count_history)" -gt "$1" ]; }
takes_writes() { eventually has_grown_from "$(count_history)"; }

upgrade_image() { upgrade --set image.tag=test && settles 3; }
archive_changes() { upgrade --set backup.continuous=true,backup.withIndexes=true --wait-for-jobs && settles 3; }
install_standby() {
    install_release cairn-west $CHART --set auth.existingSecret=cairn-auth,app.username=shop \
        --set app.existingSecret=cairn-app,standby.source=/backups/east,backup.destination=/backups/west \
        --set backup.continuous=true,backup.withIndexes=true,init.scripts=null &&
        secret cairn-west-ca ca.crt >>"$PGSSLROOTCERT"
}
standby_follows() { PGHOST=cairn-west.$DOMAIN eventually has_grown_from "$(count_history)"; }

# The processes are killed, because a clean stop would archive the last commits.
lose_primary() {
    local task tasks
    tasks=$(kubectl get pods cairn-{0,1,2} -o 'jsonpath={..containerStatuses[0].containerID}')
    kubectl delete statefulset cairn --cascade=orphan || return
    for task in $tasks; do $KUBE run ctr -n k8s.io tasks kill --all --signal KILL "${task#*//}"; done
    kubectl delete pods cairn-{0,1,2} --force --grace-period 0
}
forget_source() { helm upgrade cairn-west $CHART --reuse-values --set standby.source= --wait --wait-for-jobs; }
is_consistent() {
    prints t sql 'SELECT sum(delta) = ALL (SELECT sum(abalance) FROM pgbench_accounts
        UNION SELECT sum(bbalance) FROM pgbench_branches) FROM pgbench_history'
}
app_logs_in() {
    PGUSER=shop PGDATABASE=shop PGPASSWORD=$(secret cairn-app password) prints shop sql 'SELECT user'
}

check 'Kubernetes starts' $KUBE up || finish
step 'the old image is loaded' $KUBE load "$OLD_ARCHIVE"
step 'the new image is loaded' prepare "$ARCHIVE"
git archive "$COMMIT" $CHART | tar -x -C "$WORK"
step 'helm installs the previous release' install_release cairn "$WORK/$CHART" \
    --set image.tag=old,app.username=shop,backup.destination=/backups/east
connect_to cairn
secret cairn-auth ca.crt >"$PGSSLROOTCERT"
step 'pgbench loads its tables' $KUBE run pgbench -i -q

start_load
step 'the previous release takes writes' takes_writes
step 'helm upgrades the chart and the image' upgrade_image
step 'the upgrade is finalized' ctl upgrade finalize
step 'the primary archives its changes' archive_changes
step 'helm installs a standby' install_standby
step 'the standby follows' standby_follows
stop_load
report_load
check 'no connection was refused, and no transaction failed' had_no_error
check 'no acknowledged write is lost' has_all_writes

# Clients now name both clusters, and find the one that accepts writes.
export PGTARGETSESSIONATTRS=read-write PGCONNECT_TIMEOUT=3 PGHOST=cairn.$DOMAIN,cairn-west.$DOMAIN
start_load
step 'the primary takes writes' takes_writes
PGTARGETSESSIONATTRS=any step 'the standby has them' standby_follows
before=$(count_history)
step 'the primary is lost' lose_primary
step 'the standby is promoted' west standby promote
step 'the clients write to it' takes_writes
step 'helm removes the source' forget_source
stop_load
echo "pgbench: $before transactions were committed before the loss, and $(count_history) exist at the end"
check 'only whole transactions have arrived' is_consistent
check 'the application keeps its password' app_logs_in
check 'cairnctl check finds nothing' west check
finish

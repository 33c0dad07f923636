#!/bin/bash
# kubernetes_test.sh ARCHIVE takes the Helm chart through its life cycle on a real Kubernetes, while
# pgbench opens a new connection for every transaction. ARCHIVE holds the image localhost/cairn:test.
# KEEP=1 leaves Kubernetes running.
set -u
ARCHIVE=${1:?usage: tests/kubernetes/kubernetes_test.sh ARCHIVE}
. tests/kubernetes/lib.sh
RELEASED_CHART=989bf026

list_zones() { ctl node ls --plain | cut -f 5 | sort -u; }
list_regions() { ctl node ls --json | grep -o '"region":"[^"]*"' | sort -u; }
scrape() {
    $KUBE run curl -fsS --cacert "$PGSSLROOTCERT" -u "monitor:$(secret cairn-auth monitor-password)" "https://$PGHOST:7480/metrics"
}
scale_with_helm() { upgrade --set "replicas=$1" && settles "$1"; }
scale_with_kubectl() { kubectl scale statefulset/cairn --replicas "$1" && settles "$1"; }
refuse_to_shrink() {
    ctl replication set 5 --wait --timeout 300 && fails_with pre-upgrade upgrade --set replicas=3 && settles 5 &&
        ctl replication set 3 --wait --timeout 300
}

# A deleted pod stays pending while its volume asks for a label that the machine lacks. Jobs still run.
volume_of() { kubectl get pvc "data-$1" -o 'jsonpath={.spec.volumeName}'; }
take_down() {
    kubectl label pv "$(volume_of "$1")" topology.kubernetes.io/zone=elsewhere && kubectl delete pod "$1" &&
        eventually prints Unschedulable kubectl get pod "$1" -o 'jsonpath={.status.conditions[0].reason}'
}
bring_back() { kubectl label pv "$(volume_of "$1")" topology.kubernetes.io/zone-; }
list_pods() {
    kubectl get pods -l app.kubernetes.io/component=node -o 'jsonpath={..metadata.uid} {..deletionTimestamp}'
}
has_logged() { kubectl logs "$1" | grep -F "$2"; }
refuse_to_upgrade() {
    local before
    before=$(list_pods)
    fails_with pre-upgrade upgrade --timeout 20s && eventually has_logged job/cairn-await 'catch up: cairn-0.' &&
        prints "$before" list_pods && kubectl delete job cairn-await --cascade=foreground
}
upgrade_after_return() {
    # The values that --reuse-values keeps come from a chart without regions.
    upgrade --set backup.continuous=true,zones.regionLabel=topology.kubernetes.io/region &
    eventually has_logged job/cairn-await cairn-0 && bring_back cairn-0 && wait $! && settles 3
}
roll() {
    upgrade --set image.tag=next,settings.max_connections=150,upgrade.awaitPods=false &
    eventually has_logged cairn-2 'would lose its quorum' && sleep 20 && sql 'UPDATE greeting SET text = text' &&
        bring_back cairn-1 && wait $! && settles 3 && prints 150 sql 'SHOW max_connections'
}
add_app_role() {
    upgrade --set app.username=shop --wait-for-jobs &&
        prints 'shop|shop|off' $KUBE run psql -XqAtw "$(secret cairn-app uri)" -c 'CREATE TABLE orders ()' \
            -c "SELECT user, current_database(), current_setting('is_superuser')"
}
list_sizes() { kubectl get statefulset/cairn pvc/data-cairn-{0,1,2} -o 'jsonpath={..requests.storage}'; }
refuse_to_grow() {
    fails_with pre-upgrade upgrade --set storage.size=1.5Gi && has_logged job/cairn-grow allowVolumeExpansion &&
        prints '1Gi 1Gi 1Gi 1Gi' list_sizes
}
grow_volumes() {
    local before
    before=$(list_pods)
    kubectl patch storageclass local -p '{"allowVolumeExpansion": true}' && upgrade --set storage.size=1.5Gi &&
        settles 3 && prints '1536Mi 1536Mi 1536Mi 1536Mi' list_sizes && prints "$before" list_pods
}
lose_volume() {
    local before
    before=$(ctl node ls --plain | cut -f 1)
    kubectl delete pvc data-cairn-0 --wait=false && kubectl delete pod cairn-0 && settles 3 &&
        [ "$(ctl node ls --plain | cut -f 1)" != "$before" ]
}
# The backup that was running at the given time may have an older snapshot, so this waits for two.
last_backup() { sql "SELECT cairn_status()::json #>> '{backup,last_scheduled,time_us}'"; }
has_backup_after() { [ "$(last_backup)" -gt "$1" ]; }
wait_for_backup() { eventually has_backup_after "$(date +%s%6N)" && eventually has_backup_after "$(last_backup)"; }

# Makes a Secret like the one that cert-manager issues for the chart's Certificate.
make_certificate() {
    local request=(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 90)
    "${request[@]}" -subj '/CN=Cairn CA' -keyout "$WORK/ca.key" -out "$WORK/ca.crt" &&
        "${request[@]}" -subj '/CN=Cairn node' -CA "$WORK/ca.crt" -CAkey "$WORK/ca.key" -keyout "$WORK/tls.key" \
            -out "$WORK/tls.crt" -addext basicConstraints=critical,CA:FALSE -addext extendedKeyUsage=serverAuth,clientAuth \
            -addext "subjectAltName=DNS:*.$1-nodes.$DOMAIN,DNS:localhost,DNS:$1.$DOMAIN,URI:cairn:node" &&
        kubectl create secret generic "$1-tls" --from-file="$WORK"/{ca.crt,tls.crt,tls.key}
}

check 'Kubernetes starts' $KUBE up || finish
step 'the image is loaded' prepare "$ARCHIVE"
git archive "$RELEASED_CHART" $CHART | tar -x -C "$WORK"
step 'helm installs the released chart' install_release cairn "$WORK/$CHART" --set backup.destination=/backups/first
connect_to cairn
secret cairn-auth ca.crt >"$PGSSLROOTCERT"
step 'pgbench loads its tables' $KUBE run pgbench -i -q
check 'the nodes know their zone' eventually prints zone-a list_zones
check 'the monitoring role reads the metrics' scrape

start_load
step 'a pod is down' take_down cairn-0
step 'helm does not begin to upgrade the chart' refuse_to_upgrade
step 'a waiting upgrade goes on when the pod is back' upgrade_after_return
check 'the nodes know their region' eventually prints '"region":"west"' list_regions
step 'an application gets a role that is no superuser' add_app_role
step 'volumes do not grow if their class forbids it' refuse_to_grow
step 'volumes grow, and no pod restarts' grow_volumes
check 'volumes cannot shrink' fails_with 'cannot be less than 1536Mi' upgrade --set storage.size=1Gi
step 'helm scales from 3 to 5' scale_with_helm 5
step 'helm refuses to go below the replication factor' refuse_to_shrink
step 'helm scales from 5 to 3' scale_with_helm 3
step 'a pod is down' take_down cairn-1
step 'a rolling upgrade that was not held back keeps the quorum' roll
step 'a pod without its volume joins again' lose_volume
step 'kubectl scales from 3 to 5, on the volumes of removed nodes' scale_with_kubectl 5
step 'the new nodes receive replicas' ctl rebalance status --wait --timeout 300
check 'no container has restarted' prints '0 0 0 0 0' kubectl get pods -l app.kubernetes.io/component=node \
    -o 'jsonpath={..restartCount}'
step 'kubectl scales from 5 to 3' scale_with_kubectl 3
stop_load
report_load
check 'no connection was refused, and no transaction failed' had_no_error
check 'no acknowledged write is lost' has_all_writes
check 'the first-start script ran once' prints 1 sql 'SELECT count(*) FROM greeting'

step 'a scheduled backup has all writes' wait_for_backup
step 'helm uninstall' helm uninstall cairn --wait --cascade foreground
step 'a wildcard certificate is issued' make_certificate cairn-copy
step 'a new release restores the backup' install_release cairn-copy $CHART \
    --set init.restoreFrom=/backups/first,backup.destination=/backups/second,tls.existingSecret=cairn-copy-tls
connect_to cairn-copy
check 'it has all writes' has_all_writes
check 'cairnctl check finds nothing' kubectl exec cairn-copy-2 -- cairnctl check
check 'cairnctl reaches its node by a name that the wildcard covers' kubectl exec cairn-copy-2 -- \
    cairnctl node ls --url "cairn-copy-2.cairn-copy-nodes.$DOMAIN:7480"
finish

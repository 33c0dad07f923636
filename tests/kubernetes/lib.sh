# shellcheck shell=bash
# lib.sh has the helpers of the tests that run on a real Kubernetes. KEEP=1 leaves Kubernetes running.
. deploy/checks.sh
PATH=$PWD/build/conda/bin:$PATH
KUBE=tests/kubernetes/kube.sh CHART=deploy/helm/cairn DOMAIN=default.svc.cluster.local LOAD=''
WORK=$(mktemp -d)
export RETRY_SECONDS=2 PGCONNECT_TIMEOUT=30 PGSSLMODE=verify-full PGSSLROOTCERT=$WORK/ca.crt
export PGPORT=7432 PGUSER=postgres PGDATABASE=postgres PGHOST PGPASSWORD

kubectl() { $KUBE run kubectl "$@"; }
helm() { $KUBE run helm "$@"; }
sql() { $KUBE run psql -XqAtw -c "$1"; }
ctl() { kubectl exec cairn-1 -- cairnctl "$@"; }
secret() { kubectl get secret "$1" -o go-template="{{index .data \"$2\" | base64decode}}"; }
install_release() { helm install "$@" -f tests/kubernetes/values.yaml --wait --wait-for-jobs --timeout 10m; }
upgrade() { helm upgrade cairn $CHART --reuse-values --wait --timeout 10m "$@"; }
connect_to() { PGHOST=$1.$DOMAIN PGPASSWORD=$(secret "$1-auth" password); }

clean_up() {
    stop_load
    if [ -n "${KEEP:-}" ]; then echo "kept: $WORK"; else $KUBE down && rm -rf "$WORK"; fi
}

# A step is a check on which the later ones depend.
step() {
    echo "step: $1" >>"$WORK/pgbench"
    check "$@" && return
    kubectl get pods
    kubectl logs --prefix --tail 15 -l app.kubernetes.io/name=cairn
    finish
}

# settles NODES succeeds when exactly that many pods and members exist, and the cluster is healthy.
count_pods() { kubectl get pods -o name -l app.kubernetes.io/instance=cairn,app.kubernetes.io/component=node | wc -l; }
count_members() { ctl node ls --plain | wc -l; }
settles() {
    eventually prints "$1" count_pods && kubectl rollout status statefulset/cairn --timeout 10m &&
        eventually prints "$1" count_members && ctl status --wait --timeout 300
}

# ---- the load ----

# pgbench reports its totals only when its time is over, so it runs in rounds.
run_load() {
    until [ -e "$WORK/stop" ]; do
        $KUBE run pgbench -n --connect -c 2 -j 2 --rate 10 --max-tries 100 -T 10 ||
            { echo 'round failed' && sleep 1; }
    done &>>"$WORK/pgbench"
}
start_load() {
    rm -f "$WORK/stop"
    run_load &
    LOAD=$!
}
stop_load() {
    touch "$WORK/stop"
    [ -z "$LOAD" ] || wait "$LOAD"
    LOAD=''
}
total_of() { awk -F ': ' -v name="number of $1" '$1 == name { n += $2 } END { print n + 0 }' "$WORK/pgbench"; }
report_load() {
    echo "pgbench: $(total_of 'transactions actually processed') transactions and connections, $(total_of 'transactions retried') retried"
}
had_no_error() {
    grep -E '^step|error|FATAL|round failed' "$WORK/pgbench" | uniq -c
    ! grep -qE 'error|round failed' "$WORK/pgbench" && prints 0 total_of 'failed transactions'
}
has_all_writes() {
    prints "$(total_of 'transactions actually processed')|t" sql 'SELECT count(*),
        sum(delta) = ALL (SELECT sum(abalance) FROM pgbench_accounts UNION SELECT sum(bbalance) FROM pgbench_branches)
        FROM pgbench_history'
}

# ---- the cluster ----

# prepare ARCHIVE loads the image, and creates the objects that values.yaml names.
prepare() {
    $KUBE load "$1" && $KUBE run ctr -n k8s.io images tag localhost/cairn:test localhost/cairn:next &&
        kubectl label node node topology.kubernetes.io/zone=zone-a topology.kubernetes.io/region=west &&
        kubectl label namespace default pod-security.kubernetes.io/enforce=restricted &&
        kubectl create secret generic key --from-literal "key=$(openssl rand -hex 32)" &&
        kubectl create -f - <<'END'
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
END
}

[ "$(id -u)" = 0 ] || { echo "$0 needs root." && exit 1; }
trap clean_up EXIT
trap 'exit 1' INT TERM

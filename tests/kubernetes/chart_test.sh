#!/bin/bash
# chart_test.sh BUILD_DIR lints the Helm chart, and checks the rendered objects against the types of
# Kubernetes. It needs no cluster and no network. mock_api.js stands in for the objects of a running release.
set -uo pipefail
BUILD=${1:?usage: tests/kubernetes/chart_test.sh BUILD_DIR}
. deploy/checks.sh
PATH=$PWD/build/conda/bin:$PATH
CHART=deploy/helm/cairn
WORK=$(mktemp -d)
API=''
trap '[ -z "$API" ] || kill "$API"; rm -rf "$WORK"' EXIT
export HOME=$WORK KUBECONFIG=$WORK/none

for program in helm kubectl kubectl-convert; do
    command -v $program >/dev/null && continue
    echo "SKIPPED: $program is missing (deploy/deps.sh test-extra uses micromamba)."
    finish
done

render() { helm template test $CHART "$@"; }
to_json() { kubectl annotate --local -f - -o json checked=yes; }

# kubectl-convert decodes each object into its Go type and encodes it again. That fails for an unknown
# kind or a value of the wrong type, and drops an unknown field. It also drops some empty values.
has_valid_types() {
    local fields='.items[] | .kind as $kind | paths(scalars | . != "" and . != 0) | [$kind] + . | join(".")'
    jq -s '{apiVersion: "v1", kind: "List", items: map(select(.apiVersion | test("cert-manager|coreos") | not))}' \
        "$1" >"$WORK/list.json" &&
        kubectl-convert --local --validate=false -f "$WORK/list.json" -o json |
        jq -s '{items: map((.items // [.])[])}' | jq -r "$fields" >"$WORK/known" &&
        jq -er "$fields" "$WORK/list.json" >"$WORK/used" && ! grep -vxFf "$WORK/known" "$WORK/used"
}
is_valid() {
    helm lint --strict $CHART "$@" && render "$@" | to_json >"$WORK/objects.json" && has_valid_types "$WORK/objects.json"
}
finds() { sed "$1" "$WORK/objects.json" >"$WORK/bad.json" && fails_with "$2" has_valid_types "$WORK/bad.json"; }
query() { jq -r "select(.kind == \"$1\") | $2 // empty" "$WORK/objects.json"; }
pod_template() { render -s templates/statefulset.yaml "$@" | sed -n '/^  template:/,$p'; }

check 'the default values' is_valid
check 'the values of kubernetes_test.sh' is_valid -f tests/kubernetes/values.yaml --set backup.destination=/backups/a
check 'all options' is_valid -f tests/kubernetes/all_values.yaml --set-file metrics.rules=deploy/monitoring/alerts.yml
check 'the check finds an unknown field' finds s/failureThreshold/failureLimit/ failureLimit
check 'the check finds a wrong type' finds 's/"replicas": 6/"replicas": "6"/' replicas
query StatefulSet '.spec.template.metadata.annotations["cairn/settings"]' >"$WORK/cairn.conf"
check 'cairnd accepts the settings' "$BUILD/cairnd" config check "$WORK/cairn.conf"
check 'a backslash in a setting is not doubled' grep -xF "application_name = 'it''s a \\ name'" "$WORK/cairn.conf"
check 'a line break in a setting is refused' fails_with 'line break' render --set $'settings.search_path=a\nb'
check 'a numeric tag stays as it is' prints registry.example/cairn:20270101 query StatefulSet '.spec.template.spec.containers[0].image'
check 'the certificate has the name that Prometheus expects' grep -xF \
    "$(query ServiceMonitor '.spec.endpoints[0].tlsConfig.serverName')" <(query Certificate '.spec.dnsNames[]?')
check 'a load balancer can leave out the HTTP port' prints sql query Service 'select(.spec.type == "LoadBalancer").spec.ports[].name'
http_ports() { render -s templates/services.yaml "$@" | sed '/^  name: .*-nodes/,$d' | grep -c 'name: http' || true; }
check 'by default, only a ClusterIP has it' prints '1 0 1' echo "$(http_ports) $(http_ports --set service.type=NodePort)" \
    "$(http_ports --set service.type=LoadBalancer,service.publishHttp=true)"
check 'the schedule can be continuous' grep -xe --continuous <(query Job '.spec.template.spec.containers[0].command[]')
job_pods() { query Job ".spec.template.metadata.$1 // \"none\"" | sort -u; }
secret_key() { query Secret ".data[\"$1\"] // empty | @base64d" | sed 's/.*?//' | xargs; }
app_job() { render --set app.username=shop -s templates/app-job.yaml "$@" | grep '^  name:'; }
check 'Jobs with labels and annotations' is_valid -f tests/kubernetes/values.yaml --set backup.destination=/backups/a \
    --set app.username=shop,podLabels.team=data,podAnnotations.a=all,podAnnotations.b=all,jobPodAnnotations.b=job
check 'every Job has the labels' prints data job_pods labels.team
check 'every Job has the annotations' prints all job_pods annotations.a
check 'the annotations for Jobs take precedence' prints job job_pods annotations.b
check 'one connection string verifies the server' prints 'sslmode=verify-full sslmode=verify-full' secret_key verified-uri
check 'the other needs no file' prints 'sslmode=require sslmode=require' secret_key uri
check 'a new password runs the Job again' test "$(app_job)" != "$(app_job)"
existing=auth.existingSecret=auth,tls.existingSecret=tls,app.username=shop,app.existingSecret=app
check 'with existing Secrets, two renderings are equal' prints "$(render --set $existing)" render --set $existing
check 'a new version of the password runs the Job again' \
    test "$(app_job --set $existing)" != "$(app_job --set $existing,app.passwordVersion=2)"
check 'an upgrade can reuse values that lack the newer keys' is_valid \
    --set app=null,upgrade=null,backup.continuous=null,backup.withIndexes=null,standby=null \
    --set serviceAccount=null,service.proxyFrom=null,backup.credentialsFileSecret=null
standby=standby.source=s3://a/east,standby.delay=1h,backup.endpoint=https://s3.example,auth.existingSecret=auth
check 'a standby' is_valid --set $standby,app.username=shop,app.existingSecret=app \
    --set backup.destination=s3://a/west,backup.withIndexes=true
check 'a standby follows and archives, and creates no role' prints \
    "cairn-kubernetes backup schedule s3://a/west --reset --every 1d --keep 14d --endpoint https://s3.example --region us-east-1 --continuous --with-indexes
cairn-kubernetes standby follow s3://a/east --delay 1h --endpoint https://s3.example --region us-east-1" \
    query Job 'select(.metadata.name | test("-(schedule|standby|app)-")).spec.template.spec.containers[0].command | join(" ")'
node_variable() { query StatefulSet ".spec.template.spec.containers[0].env[] | select(.name == \"$1\").value"; }
check 'a role, a credentials file and proxies' is_valid \
    --set 'serviceAccount.annotations.role=a,backup.credentialsFileSecret=keys,service.proxyFrom={10.0.0.0/28,fd00::1}'
check 'the ServiceAccount has the annotation' prints a query ServiceAccount .metadata.annotations.role
check 'a new annotation restarts the pods' test "$(pod_template)" != "$(pod_template --set serviceAccount.annotations.role=a)"
check 'the nodes know the proxies' prints 10.0.0.0/28,fd00::1 node_variable CAIRN_PROXY_FROM
check 'the credentials are mounted without a subPath, so they are refreshed' \
    prints "$(node_variable AWS_SHARED_CREDENTIALS_FILE)" query StatefulSet \
    '(.spec.template.spec.containers[0].volumeMounts[] | select(.name == "bucket" and (.subPath | not)).mountPath + "/credentials")'
check 'scaling restarts no pod' prints "$(pod_template --set replicas=3)" pod_template --set replicas=5

# Runs the Job that checks the settings, with the file that Kubernetes makes of its pod's annotation.
run_check_job() {
    local command variables
    render -s templates/check-job.yaml "$@" | to_json >"$WORK/objects.json" || return
    query Job '.spec.template.metadata.annotations["cairn/settings"]' >"$WORK/cairn.conf"
    mapfile -t command < <(query Job '.spec.template.spec.containers[0].command[]' | sed "s|^/etc/cairn/settings|$WORK|")
    mapfile -t variables < <(query Job '(.spec.template.spec.containers[0].env[] | .name + "=" + .value)')
    env PATH="$BUILD:$PATH" "${variables[@]}" "${command[@]}"
}
settings_source() { query "$1" '(.spec.template.spec.volumes[]? | select(.name == "settings").downwardAPI.items[].fieldRef.fieldPath)'; }
check 'a release with settings' is_valid --set settings.max_connections=50
check 'a node reads the settings of its own pod' prints "metadata.annotations['cairn/settings']" settings_source StatefulSet
check 'so does the check' prints "metadata.annotations['cairn/settings']" settings_source Job
check 'the check is a hook before an upgrade' prints pre-upgrade query Job '.metadata.annotations["helm.sh/hook"]'
check 'it accepts valid settings' run_check_job -f tests/kubernetes/all_values.yaml --set settings.include=/extra/more.conf
check 'it refuses a wrong name' fails_with idle_in_transaction_timeout run_check_job --set settings.idle_in_transaction_timeout=60s
check 'it refuses a wrong value' fails_with lock_timeout run_check_job --set settings.lock_timeout=soon
check 'it refuses a wrong variable' fails_with CAIRN_SET_LOCK_TIMEOUT \
    run_check_job --set 'extraEnv[0].name=CAIRN_SET_LOCK_TIMEOUT,extraEnv[0].value=soon'

# ---- upgrades of a running release ----

# is_running OPTION... gives the mock the objects of that release, and change_running FILTER edits each of them.
is_running() { render --no-hooks "$@" | to_json | jq -s . >"$WORK/running.json"; }
change_running() { jq "map($1)" "$WORK/running.json" >"$WORK/changed.json" && mv "$WORK/changed.json" "$WORK/running.json"; }
change_set() { change_running "if .kind == \"StatefulSet\" then $1 else . end"; }
upgrade() { render --dry-run=server --is-upgrade --disable-openapi-validation --kubeconfig "$WORK/mock" "$@"; }
after_upgrade() { upgrade "${@:3}" | to_json >"$WORK/objects.json" && query "$1" "$2" || echo failed; }
node tests/kubernetes/mock_api.js "$WORK/running.json" "$WORK/mock" "${API_PORT:-0}" &
API=$!
check 'the mock of the API starts' eventually test -s "$WORK/mock" || finish

is_running --set settings.max_connections=60
check 'an upgrade that restarts no pod has no check' prints '' after_upgrade Job .metadata.name --set settings.max_connections=60
check 'the check precedes the other hooks' prints $'test-cairn-await 1\ntest-cairn-check -1' after_upgrade Job \
    '.metadata.name + " " + .metadata.annotations["helm.sh/hook-weight"]' --set settings.max_connections=70

# Charts up to 1.14 have the settings in a ConfigMap.
old_file() { after_upgrade ConfigMap '.data["cairn.conf"]' --set settings.max_connections=70; }
change_running '., (select(.kind == "ConfigMap") | .metadata.name = "test-cairn-settings" | .data["cairn.conf"] = "old")'
check 'a file that no pod mounts is removed' prints '' old_file
change_set '.status = {currentRevision: "a", updateRevision: "b"}'
check 'it stays while pods of two revisions exist' prints old old_file
change_set 'del(.status) | .spec.template.spec.volumes = [{name: "settings", configMap: {name: "test-cairn-settings"}}]'
check 'it stays unchanged while the pods mount it' prints old old_file

promoted=auth.existingSecret=auth,app.username=shop
is_running --set $standby
check 'a promoted standby gets no generated password' fails_with 'needs app.existingSecret' upgrade --set $promoted
check 'it gets the password of its Secret' prints app after_upgrade Job \
    '(.spec.template.spec.containers[0].env[] | select(.name == "APP_PASSWORD").valueFrom.secretKeyRef.name)' \
    --set $promoted,app.existingSecret=app
is_running --set $promoted
check 'a primary keeps its generated password' prints "$(jq -r '.[].data.password // empty' "$WORK/running.json")" \
    after_upgrade Secret .data.password --set $promoted

while read -r values message; do
    check "$values is refused" fails_with "$message" render --set "$values"
done <<'END'
replica=5 replica
replicas=2 two nodes tolerate no failure
auth.username=cairn cannot be cairn
app.username=postgres names a new role
app.existingSecret=a needs app.username
backup.destination=s3://a/b needs backup.endpoint
backup.credentialsSecret=a,backup.credentialsFileSecret=b cannot be combined
service.proxyFrom={0.0.0.0/0} proxyFrom
standby.delay=1h needs standby.source
standby.source=s3://a/b,backup.endpoint=e needs auth.existingSecret
standby.source=s3://a/b,backup.endpoint=e,auth.existingSecret=a,app.username=shop needs app.existingSecret
backup.destination=/tmp/a must be below /backups
END
finish

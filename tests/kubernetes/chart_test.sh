#!/bin/bash
# chart_test.sh BUILD_DIR lints the Helm chart, and checks the rendered objects against the types of
# Kubernetes. It needs no cluster and no network.
set -uo pipefail
BUILD=${1:?usage: tests/kubernetes/chart_test.sh BUILD_DIR}
. deploy/checks.sh
PATH=$PWD/build/conda/bin:$PATH
CHART=deploy/helm/cairn
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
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
query ConfigMap '.data["cairn.conf"]' >"$WORK/cairn.conf"
check 'cairnd accepts the settings' "$BUILD/cairnd" config check "$WORK/cairn.conf"
check 'a backslash in a setting is not doubled' grep -xF "application_name = 'it''s a \\ name'" "$WORK/cairn.conf"
check 'a line break in a setting is refused' fails_with 'line break' render --set $'settings.search_path=a\nb'
check 'a numeric tag stays as it is' prints registry.example/cairn:20270101 query StatefulSet '.spec.template.spec.containers[0].image'
check 'the certificate has the name that Prometheus expects' grep -xF \
    "$(query ServiceMonitor '.spec.endpoints[0].tlsConfig.serverName')" <(query Certificate '.spec.dnsNames[]?')
check 'a load balancer can leave out the HTTP port' prints sql query Service 'select(.spec.type == "LoadBalancer").spec.ports[].name'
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
    --set app=null,upgrade=null,service.publishHttp=null,backup.continuous=null,backup.withIndexes=null,standby=null \
    --set serviceAccount=null,service.proxyFrom=null,backup.credentialsFileSecret=null
standby=standby.source=s3://a/east,standby.delay=1h,backup.endpoint=https://s3.example,auth.existingSecret=auth
check 'a standby' is_valid --set $standby,app.username=shop,backup.destination=s3://a/west,backup.withIndexes=true
check 'a standby follows and archives, and creates no role' prints \
    "cairn-kubernetes backup schedule s3://a/west --every 1d --keep 14d --endpoint https://s3.example --region us-east-1 --continuous --with-indexes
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
backup.destination=/tmp/a must be below /backups
END
finish

#!/bin/bash
# artifacts_test.sh DIR VERSION runs answers.sql through everything that `make artifacts` has written to DIR:
# the package and the archive in a fresh Debian, the image, and the chart on a real Kubernetes. It needs root.
set -u
FILES=$(realpath "${1:?usage: artifacts_test.sh DIR VERSION}") VERSION=$2
. tests/kubernetes/lib.sh
export CONTAINER_ENGINE=podman CONTAINER_DIR=${CONTAINER_DIR:-$PWD/build/containers} IMAGE=localhost/cairn:$RELEASE
. deploy/container.sh
skip() { echo "FAILED: $*" && exit 1; }
choose_engine
CONTAINER=cairn-artifacts-$$
trap 'podman rm --force --volumes --ignore --time 0 "$CONTAINER" >/dev/null; clean_up' EXIT

has_right_sums() { (cd "$FILES" && sha256sum --check --strict SHA256SUMS); }
gives_answers() { "$@" cairnsql -qAt <deploy/package/answers.sql 2>&1 | diff deploy/package/answers.txt -; }
names_commit() { "$@" cairnd --version | grep "commit $(git rev-parse --short=12 HEAD)"; }
test_packages() {
    ARTIFACTS=$FILES deploy/package/package_test.sh "$VERSION" >"$WORK/packages" 2>&1 ||
        { grep -v '^ok' "$WORK/packages" && return 1; }
}

start_image() {
    podman rmi --ignore "$IMAGE" && podman load --input "$WORK/image.tar" &&
        podman run --detach --pull never --name "$CONTAINER" --network none -e POSTGRES_PASSWORD=secret "$IMAGE" &&
        eventually podman exec "$CONTAINER" pg_isready
}
start_chart() {
    $KUBE up && $KUBE load "$WORK/image.tar" &&
        helm install cairn "$FILES"/cairn-*.tgz --wait --wait-for-jobs --timeout 10m \
            --set storage.size=1Gi,resources.requests.cpu=200m,resources.requests.memory=512Mi
}

check 'the checksums are right' has_right_sums
check 'the package, the archive and an installation from git give the answers' test_packages

gzip -dc "$FILES"/cairn-image-*.tar.gz >"$WORK/image.tar"
check 'the image starts' start_image || finish
check 'the image has this commit' names_commit podman exec "$CONTAINER"
check 'the image has the notices' podman exec "$CONTAINER" test -s /usr/share/doc/cairn/licenses/NOTICE
check 'the image gives the answers' gives_answers podman exec -i "$CONTAINER"
podman rm --force --volumes --time 0 "$CONTAINER" >/dev/null

step 'the chart starts its own image' start_chart
check 'the chart gives the answers' gives_answers kubectl exec -i cairn-1 -c cairn --
finish

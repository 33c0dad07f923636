# Containers, packages, installation. `make deps` installs what building and testing need.
.PHONY: deps image image-test
deps:
	@deploy/deps.sh build test test-extra browser
image:
	@deploy/image.sh
image-test:
	@deploy/image_test.sh
	@deploy/image_secure_test.sh

# Tests the Helm chart on a real Kubernetes, with the programs in PROGRAMS. See tests/kubernetes/README.md.
.PHONY: kubernetes-test
kubernetes-test: $(addprefix $(or $(PROGRAMS),$(B))/,cairnd cairnctl cairnsql)
	@deploy/deps.sh test test-extra image rootfs kubernetes
	@mkdir -p $(B) && rm -f $(B)/image.tar
	@IMAGE=localhost/cairn:test deploy/image.sh --programs $(<D) --save $(B)/image.tar
	@tests/kubernetes/kubernetes_test.sh $(B)/image.tar

.PHONY: monitoring-test
monitoring-test: all
	@tests/cluster/deploy/monitoring_tools.sh $(B)

include deploy/package/rules.mk

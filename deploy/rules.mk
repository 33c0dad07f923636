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

# The previous release's own scripts build its image. The image gets today's cairnsql, which the test does not use.
.PHONY: kubernetes-upgrade-test
kubernetes-upgrade-test: $(addprefix $(or $(PROGRAMS),$(B))/,cairnd cairnctl cairnsql) previous-release
	@deploy/deps.sh test test-extra image rootfs kubernetes
	@rm -rf $(B)/image.tar $(B)/previous && mkdir -p $(B)/previous/programs
	@IMAGE=localhost/cairn:test deploy/image.sh --programs $(<D) --save $(B)/image.tar
	@git archive $(PREVIOUS_RELEASE) deploy LICENSE | tar -x -C $(B)/previous
	@cp $(PREVIOUS_BUILD)/cairnd $(PREVIOUS_BUILD)/cairnctl $(<D)/cairnsql $(B)/previous/programs
	@IMAGE=localhost/cairn:old CONTAINER_OFFLINE=1 CONTAINER_DIR="$${CONTAINER_DIR:-$(CURDIR)/build/containers}" \
		$(B)/previous/deploy/image.sh --programs $(B)/previous/programs --save $(B)/previous/image.tar
	@tests/kubernetes/upgrade_test.sh $(PREVIOUS_RELEASE) $(B)/previous/image.tar $(B)/image.tar

.PHONY: monitoring-test
monitoring-test: all
	@tests/cluster/deploy/monitoring_tools.sh $(B)

include deploy/package/rules.mk

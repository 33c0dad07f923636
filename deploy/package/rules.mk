# Installation, the Debian package and the archives. docs/start/install.md describes the targets.
.PHONY: install install-programs install-service install-help install-docs uninstall deb dist package-test artifacts

PREFIX ?= /usr/local
prefix = $(PREFIX)
bindir = $(prefix)/bin
datadir = $(prefix)/share
docdir = $(datadir)/doc/cairn
mandir = $(datadir)/man
sysconfdir = $(if $(filter /usr /usr/,$(prefix)),,$(prefix))/etc
unitdir = $(prefix)/lib/systemd/system

INSTALLED_PROGRAMS := cairnd cairnctl cairnsql
INSTALLED_TEXTS := README.md CHANGELOG.md CONTRIBUTING.md SECURITY.md LICENSE NOTICE deploy/packages.txt
SOURCE_DATE_EPOCH ?= $(or $(word 2,$(SOURCE_STAMP)),$(shell date +%s))
# The time of the commit makes a later build sort after an earlier one.
PACKAGE_VERSION = $(RELEASE)+git$(shell date -u -d @$(SOURCE_DATE_EPOCH) +%Y%m%d.%H%M%S).$(COMMIT)
DIST_DIR = $(B)/dist
PACKAGE_ENV = SOURCE_DATE_EPOCH=$(SOURCE_DATE_EPOCH) RELEASE=$(RELEASE)

# PROGRAMS=DIR selects the programs. By default, packages have the release build, and so does an
# installation if that build exists or is also a goal. It is brought up to date first.
WANTS_RELEASE := $(filter release deb dist package-test artifacts,$(MAKECMDGOALS))$(wildcard $(B)/release/cairnd)
PROGRAMS_DIR := $(or $(PROGRAMS),$(B)$(if $(WANTS_RELEASE),/release))
BUILT_PROGRAMS := $(addprefix $(PROGRAMS_DIR)/,$(INSTALLED_PROGRAMS))
PROGRAMS_GOAL := $(if $(PROGRAMS),$(BUILT_PROGRAMS),$(if $(WANTS_RELEASE),release,$(BUILT_PROGRAMS)))

install: install-programs install-service install-help install-docs

install-programs: $(PROGRAMS_GOAL)
	install -D -m 755 -t "$(DESTDIR)$(bindir)" $(BUILT_PROGRAMS)

# An existing settings file is kept. So is the flag --insecure in an existing unit, because the
# node's clients depend on it.
install-service:
	install -D -m 644 deploy/cairn.sysusers "$(DESTDIR)$(prefix)/lib/sysusers.d/cairn.conf"
	install -D -m 644 deploy/cairn.tmpfiles "$(DESTDIR)$(prefix)/lib/tmpfiles.d/cairn.conf"
	@set -e; umask 022; unit="$(DESTDIR)$(unitdir)/cairnd.service"; etc="$(DESTDIR)$(sysconfdir)/cairn"; \
	mkdir -p "$(DESTDIR)$(unitdir)" "$$etc/conf.d"; \
	[ -e "$$etc/cairnd.conf" ] || install -m 644 deploy/cairnd.conf "$$etc"; \
	kept=$$(sed -n 's/^Environment=.*\(--insecure\)[ "].*/\1/p' "$$unit" 2>/dev/null || true); \
	sed -e 's#=/usr/bin/#=$(bindir)/#; s#/usr/share/doc/cairn#$(docdir)#; s#/etc/cairn/#$(sysconfdir)/cairn/#' \
		-e "/^Environment=.CAIRN_OPTIONS/s/\"\$$/$$kept\"/" deploy/cairnd.service >"$$unit"

# This target runs the programs, so a cross-compiled build has to leave it out.
install-help: $(PROGRAMS_GOAL)
	$(PACKAGE_ENV) deploy/package/install_help.sh "$(DESTDIR)$(mandir)" "$(DESTDIR)$(datadir)" $(BUILT_PROGRAMS)

install-docs:
	install -D -m 644 -t "$(DESTDIR)$(docdir)" $(INSTALLED_TEXTS)
	find docs -type f -exec install -D -m 644 {} "$(DESTDIR)$(docdir)/{}" \;

# The data, and a settings file that was changed, are kept.
uninstall:
	for program in $(INSTALLED_PROGRAMS); do \
		rm -f "$(DESTDIR)$(bindir)/$$program" "$(DESTDIR)$(mandir)/man1/$$program.1" \
			"$(DESTDIR)$(datadir)/bash-completion/completions/$$program" \
			"$(DESTDIR)$(datadir)/zsh/site-functions/_$$program" || exit; \
	done
	rm -f "$(DESTDIR)$(unitdir)/cairnd.service" "$(DESTDIR)$(prefix)/lib/sysusers.d/cairn.conf" \
		"$(DESTDIR)$(prefix)/lib/tmpfiles.d/cairn.conf"
	@for file in $(notdir $(INSTALLED_TEXTS)) $$(find docs -type f); do rm -f "$(DESTDIR)$(docdir)/$$file" || exit; done
	@[ ! -d "$(DESTDIR)$(docdir)" ] || find "$(DESTDIR)$(docdir)" -type d -empty -delete
	@etc="$(DESTDIR)$(sysconfdir)/cairn"; \
	if cmp -s deploy/cairnd.conf "$$etc/cairnd.conf"; then rm "$$etc/cairnd.conf" && find "$$etc" -type d -empty -delete; fi; \
	[ ! -d "$$etc" ] || echo "The configuration in $$etc was kept."

deb: $(PROGRAMS_GOAL)
	@deploy/deps.sh deb
	@rm -rf $(B)/deb
	@$(MAKE) -s install DESTDIR=$(B)/deb/cairn/root prefix=/usr PROGRAMS=$(PROGRAMS_DIR)
	@$(PACKAGE_ENV) deploy/package/deb.sh $(B)/deb/cairn '$(PACKAGE_VERSION)' "$(DIST_DIR)"

dist: $(PROGRAMS_GOAL)
	@deploy/deps.sh dist
	@rm -rf $(B)/archive
	@$(MAKE) -s install-programs install-help install-docs DESTDIR=$(B)/archive/root prefix= \
		PROGRAMS=$(PROGRAMS_DIR)
	@$(PACKAGE_ENV) deploy/package/dist.sh $(B)/archive/root "$(DIST_DIR)"

# Release 0.N has chart 1.N.0, which sorts after the chart 1.0.0 of the releases up to 0.12.
.PHONY: chart-version
chart-version:
	sed -i -e 's/^version: .*/version: $(RELEASE:0.%=1.%).0/' \
		-e 's/^appVersion: .*/appVersion: "$(RELEASE)"/' deploy/helm/cairn/Chart.yaml

package-test: $(PROGRAMS_GOAL)
	@deploy/deps.sh deb dist package-test image
	+@deploy/package/package_test.sh '$(PACKAGE_VERSION)'

# The artifacts name their commit, so they must contain nothing else. They get their final place only
# after all tests have passed.
UNTESTED_DIR = $(B)/artifacts.untested
artifacts: $(PROGRAMS_GOAL)
	@git diff --quiet HEAD || { echo 'artifacts: commit your changes first.' >&2; exit 1; }
	@deploy/deps.sh test test-extra package-test image rootfs pg-dump kubernetes
	@rm -rf $(B)/artifacts $(UNTESTED_DIR)
	@$(MAKE) -s deb dist DIST_DIR=$(UNTESTED_DIR) PROGRAMS=$(PROGRAMS_DIR)
	@$(PACKAGE_ENV) deploy/package/artifacts.sh $(PROGRAMS_DIR) $(UNTESTED_DIR)
	+@$(PACKAGE_ENV) PROGRAMS=$(PROGRAMS_DIR) deploy/package/artifacts_test.sh $(UNTESTED_DIR) '$(PACKAGE_VERSION)'
	@mv $(UNTESTED_DIR) $(B)/artifacts && ls -l $(B)/artifacts

# SPDX-License-Identifier: BSD-3-Clause
# Installation and Debian packages. Included by scripts/targets.mk.
.PHONY: install install-client install-client-tls install-service install-manual install-monitoring uninstall
PREFIX ?= /usr/local
LIBDIR := $(or $(LIBDIR),$(PREFIX)/lib)
# Who may not write to /etc gets everything below PREFIX.
writable = $(shell [ -w '$(1)' ] && echo '$(1)')
OWN_ROOT := $(if $(DESTDIR)$(call writable,/etc),,$(PREFIX))
SYSCONFDIR := $(or $(SYSCONFDIR),$(OWN_ROOT)/etc)
LDCONFIG = $(if $(DESTDIR),,$(if $(call writable,/etc),-ldconfig))
SO_MAJOR = $(firstword $(subst ., ,$(VERSION)))

RETURN_BUILD = scripts/return-build $(BUILD)

.PHONY: may-install
install-client install-client-tls install-service install-manual install-monitoring: may-install
may-install:
	@mkdir -p '$(DESTDIR)$(PREFIX)' 2>/dev/null && [ -w '$(DESTDIR)$(PREFIX)' ] || { \
		echo 'cannot write to $(DESTDIR)$(PREFIX): use sudo, or install for yourself: make install PREFIX=$$HOME/opt' >&2; exit 1; }

install: all install-client-tls install-service install-manual install-monitoring ## install everything under DESTDIR, PREFIX (/usr/local), LIBDIR (PREFIX/lib) and SYSCONFDIR (/etc; without root PREFIX/etc)
	install -d $(DESTDIR)$(PREFIX)/bin
	install -m 755 $(PROGRAMS) $(DESTDIR)$(PREFIX)/bin
	sed 's|@VERSION@|$(VERSION)|' scripts/godwit-setup > $(DESTDIR)$(PREFIX)/bin/godwit-setup
	chmod 755 $(DESTDIR)$(PREFIX)/bin/godwit-setup
	install -d $(DESTDIR)$(PREFIX)/share/godwit/setup
	install -m 644 scripts/setup/*.sh $(DESTDIR)$(PREFIX)/share/godwit/setup

# Where each file of scripts/service goes; the configuration only where there is none yet.
SERVICE_FILES := godwitd.service:systemd/system/godwitd.service sysusers.conf:sysusers.d/godwit.conf \
	tmpfiles.conf:tmpfiles.d/godwit.conf sysctl.conf:sysctl.d/50-godwit.conf
SERVICE_CONFIG := $(DESTDIR)$(SYSCONFDIR)/godwit/godwitd.yaml
PRINT_CONFIG := sed 's|/usr/share/doc|$(PREFIX)/share/doc|; s|/etc/godwit|$(SYSCONFDIR)/godwit|; s|/var/lib|$(OWN_ROOT)/var/lib|' scripts/service/godwitd.yaml
COMPLETIONS := $(DESTDIR)$(PREFIX)/share/bash-completion/completions

install-service: all ## install the systemd unit, its configuration, man pages and completion
	scripts/manual $(BUILD)
	@$(RETURN_BUILD)
	install -d $(DESTDIR)$(PREFIX)/share/doc/godwit $(COMPLETIONS)
	$(foreach file,$(SERVICE_FILES),install -D -m 644 scripts/service/$(subst :, $(DESTDIR)$(PREFIX)/lib/,$(file)) &&) true
	sed -i 's|/etc/godwit|$(SYSCONFDIR)/godwit|; s|@BINDIR@|$(PREFIX)/bin|' \
		$(addprefix $(DESTDIR)$(PREFIX)/lib/,systemd/system/godwitd.service tmpfiles.d/godwit.conf)
	install -m 644 scripts/service/godwitd-nic.conf $(DESTDIR)$(PREFIX)/share/doc/godwit
	[ -e $(SERVICE_CONFIG) ] || $(PRINT_CONFIG) | install -D -m 640 /dev/stdin $(SERVICE_CONFIG)
	$(if $(OWN_ROOT),install -d -m 750 $(OWN_ROOT)/var/lib/godwit)
	for page in $(BUILD)/manual/*.[0-9]; do \
		install -D -m 644 $$page $(DESTDIR)$(PREFIX)/share/man/man$${page##*.}/$${page##*/} || exit 1; done
	for program in godwitctl godwitd godwit-bench godwit-setup; do \
		install -m 644 $(BUILD)/manual/godwit.bash $(COMPLETIONS)/$$program || exit 1; done

# The folder of this machine's Wireshark; without one that the user may write to, or for a package, that of one in the same place.
WIRESHARK_PLUGINS := $(or $(WIRESHARK_PLUGINS),$(if $(DESTDIR),,$(call writable,$(firstword $(wildcard /usr/lib/*/wireshark/plugins)))),$(LIBDIR)/wireshark/plugins)

# /etc/godwit/godwitd.yaml names operating.md. A change of that comment would make dpkg ask a question in each upgrade.
install-manual: ## install the pages of docs/
	for file in $$(find docs -type f); do install -D -m 644 $$file $(DESTDIR)$(PREFIX)/share/doc/godwit/$${file#docs/} || exit 1; done
	sed -i -E 's|\[([^]]*)\]\(\.\./([^)#]*)[^)]*\)|\1 (`\2` in the sources)|g' $(DESTDIR)$(PREFIX)/share/doc/godwit/*.md
	sed -i -E 's|\[([^]]*)\]\(\.\./\.\./([^)#]*)[^)]*\)|\1 (`\2` in the sources)|g' $(DESTDIR)$(PREFIX)/share/doc/godwit/*/*.md
	echo 'See [A node](reference/node.md) and [Network cards](reference/nics.md).' >$(DESTDIR)$(PREFIX)/share/doc/godwit/operating.md
	chmod 644 $(DESTDIR)$(PREFIX)/share/doc/godwit/operating.md

install-monitoring: install-manual ## install the Wireshark dissector, the Grafana dashboard and the alert rules
	install -D -m 644 -t $(DESTDIR)$(PREFIX)/share/godwit scripts/monitoring/dashboard.json scripts/monitoring/alerts.yaml
	install -D -m 644 scripts/monitoring/godwit.lua $(DESTDIR)$(WIRESHARK_PLUGINS)/godwit.lua

# Takes the library's name without "lib", and its header.
define install_library
	@$(RETURN_BUILD)
	install -d $(DESTDIR)$(PREFIX)/include $(DESTDIR)$(LIBDIR)/pkgconfig
	install -m 644 $(2) $(DESTDIR)$(PREFIX)/include
	install -m 644 $(BUILD)/install/lib$(1).a $(DESTDIR)$(LIBDIR)
	install -m 755 $(BUILD)/lib$(1).so.$(VERSION) $(DESTDIR)$(LIBDIR)
	ln -sf lib$(1).so.$(VERSION) $(DESTDIR)$(LIBDIR)/lib$(1).so.$(SO_MAJOR)
	ln -sf lib$(1).so.$(SO_MAJOR) $(DESTDIR)$(LIBDIR)/lib$(1).so
	sed 's|@PREFIX@|$(PREFIX)|; s|@LIBDIR@|$(patsubst $(PREFIX)/%,$${prefix}/%,$(LIBDIR))|; s|@VERSION@|$(VERSION)|' \
		$(dir $(2))$(1).pc.in > $(DESTDIR)$(LIBDIR)/pkgconfig/$(1).pc
	$(LDCONFIG)
endef

install-client: $(LIB_CLIENT_SO) $(BUILD)/install/libgodwit.a ## install libgodwit, godwit.h and godwit.pc alone; needs no DPDK
	$(call install_library,godwit,dataplane/client/godwit.h)

install-client-tls: install-client $(LIB_CLIENT_TLS_SO) $(BUILD)/install/libgodwit-tls.a ## install libgodwit-tls too, for logins; needs OpenSSL
	$(call install_library,godwit-tls,dataplane/client_tls/godwit_tls.h)

.PHONY: deb
deb: ## install what is missing, and build Debian packages into build/deb/ (root)
	scripts/install-deps deb
	scripts/make-deb $(BUILD)

.PHONY: deb-test
deb-test: deb examples ## install the packages in a fresh Debian with systemd, serve, upgrade under load, and purge them (root; some minutes)
	scripts/install-deps deb-test
	tests/deb/run $(BUILD)

uninstall: ## remove the installed files; give it the same DESTDIR, PREFIX and LIBDIR
	rm -f $(patsubst %,$(DESTDIR)$(PREFIX)/bin/%,$(notdir $(PROGRAMS)) godwit-setup) $(DESTDIR)$(PREFIX)/include/godwit.h \
		$(DESTDIR)$(PREFIX)/include/godwit_tls.h $(foreach name,godwit godwit-tls,$(DESTDIR)$(LIBDIR)/pkgconfig/$(name).pc \
		$(addprefix $(DESTDIR)$(LIBDIR)/lib$(name).,a so so.$(SO_MAJOR) so.$(VERSION)))
	rm -f $(foreach file,$(SERVICE_FILES),$(DESTDIR)$(PREFIX)/lib/$(lastword $(subst :, ,$(file)))) \
		$(addprefix $(COMPLETIONS)/,godwitctl godwitd godwit-bench godwit-setup) $(DESTDIR)$(PREFIX)/share/man/man[158]/godwit*.[158]
	rm -f $(DESTDIR)$(WIRESHARK_PLUGINS)/godwit.lua
	rm -rf $(DESTDIR)$(PREFIX)/share/godwit $(DESTDIR)$(PREFIX)/share/doc/godwit
	! $(PRINT_CONFIG) | cmp -s - $(SERVICE_CONFIG) || rm $(SERVICE_CONFIG)
	$(LDCONFIG)

# What applications link statically is one object that shows the API's symbols alone.
$(BUILD)/install/libgodwit.a: $(CLIENT_OBJ)
$(BUILD)/install/libgodwit-tls.a: $(CLIENT_TLS_OBJ)
$(BUILD)/install/libgodwit.a $(BUILD)/install/libgodwit-tls.a:
	@mkdir -p $(@D)
	@rm -f $@
	$(call say,AR,$@)
	$(Q)$(LD) -r -o $(@:.a=.o) $^
	$(Q)objcopy --localize-hidden $(@:.a=.o)
	$(Q)$(AR) rcs $@ $(@:.a=.o)

# SPDX-License-Identifier: BSD-3-Clause
# Targets for other systems and earlier releases. Included by scripts/targets.mk.
.PHONY: distro-test check-arm arm-units check-abi

DEBIAN ?= trixie
distro-test: ## in a fresh Debian 13, as a user with sudo: follow the README, build the packages, run the service (root; DEBIAN=bookworm for 12)
	scripts/install-deps deb-test
	tests/deb/readme $(DEBIAN) $(BUILD)/roots/$(DEBIAN)
	tests/deb/run $(BUILD)/roots/$(DEBIAN)/home/user/godwit/build $(DEBIAN)

# ---- aarch64 ----
# The libraries are unpacked into a folder: libdpdk-dev cannot be installed for two architectures.
ARM_ROOT := $(abspath $(BUILD))/roots/arm64
ARM_LIBDIR := $(ARM_ROOT)/usr/lib/aarch64-linux-gnu
ARM_EMULATOR := qemu-aarch64 -cpu neoverse-n1 -L $(ARM_ROOT)
ARM_MAKE = PKG_CONFIG_SYSROOT_DIR=$(ARM_ROOT) PKG_CONFIG_LIBDIR=$(ARM_LIBDIR)/pkgconfig:$(ARM_ROOT)/usr/share/pkgconfig \
	$(MAKE) BUILD=$(BUILD)/arm CC="$(CLANG) --target=aarch64-linux-gnu" CFLAGS="-g0 --sysroot=$(ARM_ROOT)" LDFLAGS=-fuse-ld=lld

# An emulator takes seconds to load all of DPDK's drivers, so those of cards are left out. What the folder has hides the
# same path of this machine from the programs. clang links with the start files and the libgcc of Debian's own gcc.
$(ARM_ROOT)/unpacked: scripts/debian/control scripts/systems.mk
	rm -rf $(@D)
	tests/deb/make-root "$$(. /etc/os-release && echo "$$VERSION_CODENAME")" $(@D) --variant=extract --architectures=arm64 \
		--include=libc6-dev,libgcc-$$(/usr/bin/gcc -dumpversion)-dev \
		--include="$$(sed -n '/^Build-Depends/,/^[A-Z]/p' $< | grep -vF '[amd64]' | sed 's/[^ ]* | //' | grep -o 'lib[a-z0-9.-]*-dev' | xargs)"
	rm -rf $(addprefix $(@D)/,dev tmp var)
	find $(ARM_LIBDIR) -maxdepth 1 -lname '/*' -exec sh -c 'ln -sf "$(@D)$$(readlink "$$0")" "$$0"' {} \;
	find $(ARM_LIBDIR)/dpdk/pmds-*/ -name 'librte_*' | grep -vE '_(bus_(pci|vdev)|mempool_ring|net_(memif|null|ring|tap))\.' | xargs rm
	@touch $@

check-arm: ## install what is missing, cross-build for aarch64, and run its units and a node under qemu-user (root; ARM_UNITS=storage for some)
	scripts/install-deps arm
	$(MAKE) all $(ARM_ROOT)/unpacked
	+$(ARM_MAKE) all arm-units EMULATOR="$(ARM_EMULATOR)"
	BUILD=$(BUILD) EMULATOR="$(ARM_EMULATOR)" tests/integration/run tests/arm/test_node.sh

arm-units: $(filter $(BUILD)/tests/unit/$(ARM_UNITS)%,$(UNIT_BIN))
	scripts/run-units $^

# ---- the library's interface ----
check-abi: ## install what is missing, and fail if libgodwit.so.0 breaks programs that were built for the last release
	scripts/install-deps abi
	tests/test_abi.sh $(RELEASE_COMMIT) $(BUILD)/abi

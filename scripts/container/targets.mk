# SPDX-License-Identifier: BSD-3-Clause
# The image, and the tests of it in podman, Compose and Kubernetes. Included by scripts/targets.mk.
.PHONY: image container-test

CONTAINERS := $(BUILD)/roots/containers
BASE_ARCHIVE := $(CONTAINERS)/$(DEBIAN).tar
RELEASE_IMAGE := $(if $(HAS_RELEASE),$(CONTAINERS)/godwit-$(RELEASE_COMMIT).tar)

# mmdebstrap copies this machine's name and resolver, which do not belong in an image.
$(BASE_ARCHIVE):
	@command -v dpkg-query >/dev/null || { echo "this is not Debian, so name a base image: make image BASE=debian:13" >&2; exit 1; }
	scripts/install-deps image
	tests/deb/make-root $(DEBIAN) $@ --dpkgopt='path-exclude=/usr/share/locale/*' --dpkgopt='path-exclude=/usr/share/man/*' \
		--customize-hook='truncate -s 0 "$$1"/etc/hostname "$$1"/etc/resolv.conf'

# The image of the last release, from its own sources.
$(CONTAINERS)/godwit-%.tar: | $(BASE_ARCHIVE)
	tests/containers/fence --online $(CONTAINERS) tests/containers/build-image $(BASE_ARCHIVE) $(CONTAINERS) $*

image: $(if $(BASE),,$(BASE_ARCHIVE)) ## build the image localhost/godwit with podman or Docker (BASE=debian:13, or on Debian a base from its packages; IMAGE=REPOSITORY; ENGINE=docker)
	scripts/make-image $(or $(BASE),$(BASE_ARCHIVE))

container-test: ## install what is missing, build the image, and try it in podman, Compose and Kubernetes (root, micromamba; CASES="a b" for some; IMAGE_FILE=FILE tries a saved image)
	tests/containers/install-tools $(CONTAINERS)/tools
	scripts/install-deps containers
	$(MAKE) all $(if $(IMAGE_FILE),,$(BASE_ARCHIVE) $(RELEASE_IMAGE))
	$(if $(IMAGE_FILE),,tests/containers/fence --online $(CONTAINERS) tests/containers/build-image $(BASE_ARCHIVE) $(CONTAINERS))
	BUILD=$(BUILD) tests/containers/run

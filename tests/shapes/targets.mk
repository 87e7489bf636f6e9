# SPDX-License-Identifier: BSD-3-Clause
# One suite of behaviour, through every door, in every shape. Included by scripts/targets.mk.
.PHONY: shapes one-shape shapes-tools soak-shapes check-shapes threaded-shape

# `make test` sets GO_DOOR=no, so that it needs no Go. Builds with a sanitizer leave that door out too.
WITHOUT_GO := $(SANITIZE)$(filter no,$(GO_DOOR))
RUN_SHAPES := BUILD=$(BUILD) tests/shapes/run$(if $(WITHOUT_GO), --without-go)

shapes-tools: $(BUILD)/tests/shapes/memif_cable $(BUILD)/tests/shapes/stock_buffers.so $(if $(WITHOUT_GO),,$(GO_CLIENT))

shapes: all shapes-tools ## run one suite through every client, on real nodes in shapes that cover every pair of values (root; SEED=1; SHARE=2/10: a share; GO_DOOR=no: without Go)
	$(RUN_SHAPES) $(SHARE:%=--share %) $(if $(SEED),--seed $(SEED))

# `make verify` runs this for a change of a client or a dialect, because one shape already takes the suite through every door.
one-shape: all shapes-tools
	$(RUN_SHAPES) --shape port=af_packet,mtu=9000,workers=2,threads=2,copies=2,eviction=on,buffers=212992,descriptors=few,snapshots=yes

soak-shapes: all shapes-tools ## the same with new shapes and more requests (root; SOAK_MINUTES=60)
	$(RUN_SHAPES) --minutes $(SOAK_MINUTES) $(if $(SEED),--seed $(SEED))

check-shapes: ## the same under ASan and UBSan, and nodes with memcached threads and snapshots under TSan (root)
	+@code=0; $(ASAN_MAKE) shapes || code=1; $(TSAN_MAKE) threaded-shape || code=1; exit $$code

threaded-shape: all shapes-tools
	$(RUN_SHAPES) --shape mtu=loopback,workers=2,threads=2,eviction=on,snapshots=yes

$(BUILD)/tests/shapes/memif_cable: $(BUILD)/obj/tests/shapes/memif_cable.o $(LIB_DATAPLANE) $(LIB_STORAGE)
	@mkdir -p $(@D)
	$(call say,LINK,$@)
	$(Q)$(LINK) -o $@ $^ $(LIBS_SERVER)

$(BUILD)/tests/shapes/hanging_disk.so $(BUILD)/tests/shapes/held_copy.so $(BUILD)/tests/shapes/stock_buffers.so $(BUILD)/tests/card/mock_cpus.so: $(BUILD)/%.so: %.c
	@mkdir -p $(@D)
	$(call say,CC,$<)
	$(Q)$(CC) $(STANDARD) -O1 $(WARNINGS) -shared -fPIC -o $@ $<

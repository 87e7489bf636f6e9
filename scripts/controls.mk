# SPDX-License-Identifier: BSD-3-Clause
# The negative controls. Included by scripts/targets.mk.
.PHONY: negative-controls check-controls

CONTROLS ?= $(call share,$(patsubst tests/controls/%.patch,%,$(sort $(wildcard tests/controls/*.patch))))
CONTROLS_CHEAP := replay-window held

# Each Run line gives a word NAME/PROGRAM, where PROGRAM is the path of the unchanged program below the build folder.
CONTROL_RUNS := $(shell grep -s '^Run: ' tests/controls/*.patch | sed -E 's|^tests/controls/(.*)\.patch:Run: (unit )?([^ .]*).*|\1/\3|')
runs_of = $(filter $(addsuffix /%,$(1)),$(CONTROL_RUNS))
control_of = $(firstword $(subst /, ,$(1)))
program_of = $(patsubst $(call control_of,$(1))/%,%,$(1))
programs_of = $(foreach run,$(call runs_of,$(1)),$(BUILD)/controls/$(run) $(BUILD)/$(call program_of,$(run)))

negative-controls: $(call programs_of,$(CONTROLS)) ## remove each protection in turn, and check that its test fails (CONTROLS="held freeze" or SHARE=2/10 for some)
	@scripts/negative-controls $(BUILD) $(CONTROLS)

check-controls: $(call programs_of,$(CONTROLS_CHEAP)) ## check that all negative controls still apply, and run two
	@scripts/negative-controls --check $(BUILD) $(CONTROLS_CHEAP)

$(BUILD)/controls/%/changed: tests/controls/%.patch scripts/mutant $(LIB_CONTROLPLANE) $(LIB_DATAPLANE) $(LIB_STORAGE)
	$(call say,MUTANT,$*)
	$(Q)scripts/mutant $< $(@D)
	$(Q)for source in $$(find $(@D) -name '*.c'); do $(CC) $(CFLAGS_CONTROL) -O1 -g0 -w -c $$source -o $$source.o || exit 1; done
	@touch $@

# The simulation and the model have stand-ins for some files of the product, so each program is linked only with its own helpers.
UNIT_OBJ := $(call obj,$(wildcard tests/unit/unit_*.c))
MODEL_OBJ_keepers = $(KEEPERS_OBJ)
MODEL_OBJ_voters = $(VOTERS_OBJ)
MODEL_OBJ_handshake = $(HANDSHAKE_OBJ)
objects_of = $(or $(MODEL_OBJ_$(1)),$(call obj,$(patsubst simulate,tests/simulation/simulate,$(1)).c) $(UNIT_OBJ) \
	$(if $(filter tests/unit/%,$(1)),,$(call obj,$(SIMULATION_SHARED_SRC))))

# The changed files come first, so the linker does not take their originals from the libraries.
define mutant_rule
$(BUILD)/controls/$(1)/$(2): $(BUILD)/controls/$(1)/changed $(call objects_of,$(2)) $(LIB_CONTROLPLANE) $(LIB_DATAPLANE) $(LIB_STORAGE)
	@mkdir -p $$(@D)
	$(Q)$$(LINK_TEST) $(UNIT_LDFLAGS) -o $$@ $$$$(find $$(<D) -name '*.c.o') $$(filter %.o %.a,$$^) -lcunit $$(LIBS_CONTROL)
endef
$(foreach run,$(sort $(CONTROL_RUNS)),$(eval $(call mutant_rule,$(call control_of,$(run)),$(call program_of,$(run)))))

# SPDX-License-Identifier: BSD-3-Clause
# The negative controls. Included by scripts/targets.mk.
.PHONY: negative-controls check-controls mutants

negative-controls: ## remove each protection in turn, and check that its test fails (CONTROLS="held freeze", FILES="a.c b.c" or SHARE=2/10 for some)
	+@scripts/environment scripts/negative-controls $(BUILD) $(CONTROLS) --share=$(SHARE) --files $(FILES)

check-controls: ## check that all negative controls still apply, and run two
	+@scripts/environment scripts/negative-controls --check $(BUILD) replay-window held

# scripts/negative-controls writes the changed sources into $(BUILD)/controls, and then calls `make mutants` with two lists.
# MUTANT_SOURCES has words CONTROL/SOURCE. MUTANT_PROGRAMS has words CONTROL/PROGRAM, where $(BUILD)/PROGRAM is the unchanged program.
MUTANT_OBJ := $(MUTANT_SOURCES:%.c=$(BUILD)/controls/%.o)
control_of = $(firstword $(subst /, ,$(1)))
program_of = $(patsubst $(call control_of,$(1))/%,%,$(1))

mutants: $(foreach word,$(MUTANT_PROGRAMS),$(BUILD)/controls/$(word) $(BUILD)/$(call program_of,$(word)))
	@:

# The lists of headers are not named *.d, because every other call of make would then read them too.
$(MUTANT_OBJ): %.o: %.c | $(patsubst %.proto,$(BUILD)/gen/%.pb-c.h,$(PROTO_SRC))
	$(call say,MUTANT,$(<:$(BUILD)/controls/%=%))
	$(Q)$(CC) $(CFLAGS_CONTROL) -O1 -g0 -w -MF $*.headers -c $< -o $@
-include $(wildcard $(MUTANT_OBJ:.o=.headers))

# The simulation and the model have stand-ins for some files of the product, so each program is linked only with its own helpers.
UNIT_OBJ := $(call obj,$(wildcard tests/unit/unit_*.c))
MODEL_OBJ_managers = $(MANAGERS_OBJ)
MODEL_OBJ_voters = $(VOTERS_OBJ)
MODEL_OBJ_handshake = $(HANDSHAKE_OBJ)
objects_of = $(or $(MODEL_OBJ_$(1)),$(call obj,$(patsubst simulate,tests/simulation/simulate,$(1)).c) $(UNIT_OBJ) \
	$(if $(filter tests/unit/dataplane/client/%,$(1)),$(call obj,tests/unit/dataplane/client/fake_server.c)) \
	$(if $(filter tests/unit/controlplane/ctl/%,$(1)),$(call obj,tests/unit/controlplane/ctl/fake_admin.c)) \
	$(if $(filter tests/unit/%,$(1)),,$(call obj,$(SIMULATION_SHARED_SRC))))

# The changed files come first, so the linker does not take their originals from the libraries.
define mutant_rule
$(BUILD)/controls/$(1)/$(2): $(filter $(BUILD)/controls/$(1)/%,$(MUTANT_OBJ)) $(call objects_of,$(2)) \
		$(LIB_LOADGEN) $(LIB_CTL) $(LIB_CONTROLPLANE) $(LIB_DATAPLANE) $(LIB_STORAGE) $(LIB_CLIENT)
	@mkdir -p $$(@D)
	$(Q)$$(LINK_TEST) $(UNIT_LDFLAGS) -o $$@ $$^ -lcunit $$(LIBS_CONTROL)
endef
$(foreach word,$(MUTANT_PROGRAMS),$(eval $(call mutant_rule,$(call control_of,$(word)),$(call program_of,$(word)))))

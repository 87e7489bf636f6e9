# SPDX-License-Identifier: BSD-3-Clause
# Measurements. Included by the Makefile; `make help` prints the text after '##'.
.PHONY: bench bench-quick bench-stages bench-sharing

# These know neither DPDK nor the node.
BENCH_TOOLS := $(BUILD)/tests/bench/bench_pace $(BUILD)/tests/bench/memcached_load $(BUILD)/tests/bench/delay_line

$(BENCH_TOOLS): $(BUILD)/tests/bench/%: tests/bench/%.c
	@mkdir -p $(@D)
	$(call say,CC,$@)
	$(Q)$(CC) $(CFLAGS_COMMON) $(LDFLAGS) $< -o $@ -lpthread

# A worker of bench_core with somebody who notes where it is.
$(BUILD)/tests/bench/bench_stages: $(BUILD)/obj/tests/bench/bench_core.o $(BUILD)/obj/tests/bench/stage_sampler.o \
		$(LIB_DATAPLANE) $(LIB_STORAGE)
	@mkdir -p $(@D)
	$(call say,LINK,$@)
	$(Q)$(LINK) -Wl,--wrap=core_turn -o $@ $^ $(LIBS_SERVER)

$(BUILD)/tests/bench/redis_load: LIBS_SERVER += -ljansson

# The storage engine beside other tables, one of which is C++.
$(BUILD)/obj/tests/bench/swiss_table.o: tests/bench/swiss_table.cc tests/bench/swiss_table.h
	@mkdir -p $(@D)
	$(call say,CXX,$<)
	$(Q)$(CXX) -std=c++17 $(OPT) -g -Wall -Wextra -I. $(CPPFLAGS) $(CXXFLAGS) -c $< -o $@

$(BUILD)/tests/bench/bench_table: $(BUILD)/obj/tests/bench/bench_table.o $(BUILD)/obj/tests/bench/swiss_table.o $(LIB_STORAGE)
	@mkdir -p $(@D)
	$(call say,LINK,$@)
	$(Q)$(CXX) $(LDFLAGS) -o $@ $^ -lurcu-cds $(LIBS_SERVER) $$($(PKG_CONFIG) --libs absl_flat_hash_map)

# The data plane with a call for each access to memory, which tests/bench/access_trace.c answers.
TRACED_OBJ := $(patsubst %.c,$(BUILD)/traced/%.o,$(STORAGE_SRC) $(DATAPLANE_SRC))

$(BUILD)/traced/%.o: %.c
	@mkdir -p $(@D)
	$(call say,CC,$@)
	$(Q)$(CC) $(CFLAGS_SERVER) -O1 -DRTE_USE_C11_MEM_MODEL -fsanitize=thread -Wno-tsan -c $< -o $@

$(BUILD)/tests/bench/bench_sharing: $(BUILD)/obj/tests/bench/bench_sharing.o $(BUILD)/obj/tests/bench/access_trace.o \
		$(BUILD)/obj/tests/unit/unit_node.o $(BUILD)/obj/tests/unit/unit_eal.o $(TRACED_OBJ)
	@mkdir -p $(@D)
	$(call say,LINK,$@)
	$(Q)$(LINK) -Wl,--wrap=port_datagrams_receive,--wrap=port_datagrams_transmit,--wrap=port_datagrams_take_refused \
		-o $@ $^ -lcunit $(LIBS_SERVER)

$(BUILD)/tests/bench/bench_copies: $(BUILD)/obj/tests/bench/bench_copies.o $(BUILD)/obj/tests/unit/unit_node.o \
		$(LIB_DATAPLANE) $(LIB_STORAGE)
	@mkdir -p $(@D)
	$(call say,LINK,$@)
	$(Q)$(LINK) -o $@ $^ -lcunit $(LIBS_SERVER)

BENCH_PROGRAMS := $(BENCH_TOOLS) $(BUILD)/tests/bench/bench_copies \
	$(BUILD)/tests/bench/bench_stages $(BUILD)/tests/bench/bench_table $(BUILD)/tests/bench/redis_load
BENCH = scripts/install-deps bench && $(MAKE) all $(BENCH_PROGRAMS) && scripts/bench --build $(BUILD)

bench: ## measure a node beside the echo ceiling of this machine, memcached and Redis (root; BENCH_QUICK=1: two short rounds)
	+$(BENCH) $(if $(BENCH_QUICK),--quick)

bench-quick: ## measure the same, but for migrations, in under three minutes (root)
	+$(BENCH) --quick --rounds 1 --only peak,latency,big,workers,kernel

bench-stages: ## print the cycles that a request takes in each stage of a burst (root)
	+$(BENCH) --only stages

bench-sharing: $(BUILD)/tests/bench/bench_sharing ## count the cache lines that move between workers for each operation
	$<

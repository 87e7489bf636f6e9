# SPDX-License-Identifier: BSD-3-Clause
# `make verify`, `make check`, and their stages with sanitizers. Included by scripts/targets.mk.
.PHONY: outdate-objects check check-release check-docs check-tests check-quick check-clang check-units check-threads check-integration
.PHONY: check-quick-units check-quick-cases check-simulation check-slow-cases sanitized-units threaded-units

# Every deadline of a test is this many times as long in a build with a sanitizer.
ifneq ($(findstring -fsanitize=,$(SANITIZE)),)
export TIME_FACTOR ?= 4
endif

# Each case runs once in the optimized build, and the quick ones also under ASan and UBSan.
CHECK_STAGES := check-tests go-test check-quick-units negative-controls model check-quick-cases integration-slow
# A release needs these too. None of them needs another, so each can run on a machine of its own.
RELEASE_STAGES := check-clang check-threads check-abi build-bench check-simulation check-slow-cases check-shapes check-arm \
	monitoring-test clients-test container-test distro-test vm-test scale-test
STAGES = $(CHECK_STAGES) $(if $(filter check-release,$@),$(RELEASE_STAGES))

check: ## run each case once, and the quick ones under ASan too, except those that have passed (root; FORCE=1: all; STAGES="model check-abi": some)
check-release: ## run `make check`, and all that only a release needs: the other sanitized tests, other systems and containers (root; several hours)
check check-release:
	@[ -n "$(HAS_RELEASE)" ] || { echo "make check needs the last release, $(RELEASE_COMMIT): use a git clone, and run git fetch --unshallow if it is shallow" >&2; exit 1; }
	scripts/install-deps check
	@! tests/integration/missing-ability | grep . >&2
	@$(MAKE) --no-print-directory outdate-objects
	+scripts/run-tests --stages --resume $(BUILD)/green $(STAGES)

# No object depends on flags or on the compiler. If these differ from the last check's, the objects and the tests' tools get an old date,
# so that the stages compile them again. Deleting them would not do that, because all targets are .SECONDARY.
outdate-objects:
	@mkdir -p $(BUILD)/green
	@key=$$(scripts/stage-key objects) && cd $(BUILD) && if [ "$$key" != "$$(cat green/objects 2>/dev/null)" ]; then \
		find . \( -name deb -o -name roots -o -name releases \) -prune -o \
			-type f \( -name '*.o' -o -path '*/tests/*' -executable \) -exec touch -d @1 {} + && echo "$$key" >green/objects; fi

check-docs: ## run every test that reads the manual (root)
	+scripts/verify --build $(BUILD) --manual

check-tests: ## run `make test` with all seeds of the simulation, and all shapes
	$(MAKE) test ALL_SEEDS=1 SHARE= GO_DOOR=yes

check-quick: ## run `make test` whole, also when SHARE is set for other stages
	$(MAKE) test SHARE=

# One build shows clang's warnings and serves ASan and UBSan. Their runtime is a shared library, so that libgodwit.so can use it too.
ASAN_FLAGS = -fsanitize=address,undefined -fno-sanitize-recover=all -gline-tables-only -isystem tests/include -shared-libsan \
	-Wl,-rpath,$(shell $(CLANG) -print-runtime-dir) -Wno-unused-command-line-argument
# Some cases cannot run with a sanitizer, so this build may always skip.
ASAN_MAKE = FORBID_SKIPS= LSAN_OPTIONS=suppressions=$(CURDIR)/tests/leaks.supp:print_suppressions=0 \
	$(MAKE) CC=$(CLANG) BUILD=$(BUILD)/asan OPT=-O1 SANITIZE="$(ASAN_FLAGS)"

check-clang: ## build the programs and the tests with clang, ASan and UBSan, and count the instructions of clang's optimized build
	+$(ASAN_MAKE) all build-tests
	$(MAKE) CC=$(CLANG) BUILD=$(BUILD)/clang check-instructions

check-units: ## run units, simulation and fuzz corpora under ASan and UBSan (SHARE=2/10: a share of the programs)
	+$(ASAN_MAKE) sanitized-units

check-quick-units: ## run only the units and the fuzz corpora under ASan and UBSan
	+$(ASAN_MAKE) sanitized-units SIMULATION_TEST_BIN=

check-simulation: ## run only the simulation under ASan and UBSan
	+$(ASAN_MAKE) sanitized-units UNIT_BIN= FUZZ_BIN=

sanitized-units: $(call share,$(SIMULATION_TEST_BIN) $(UNIT_BIN)) $(call share,$(FUZZ_BIN))
	@scripts/run-units $^

# Earlier releases are built without sanitizers, so both builds share them.
check-integration: ## run real nodes, clients and load generators under ASan and UBSan (root; SHARE=2/10: a share of the cases)
check-quick-cases: ## the same, only with the cases of `make test`
check-slow-cases: ## the same, only with the slow cases
check-integration check-quick-cases check-slow-cases:
	@mkdir -p $(BUILD)/asan $(BUILD)/releases && { [ -e $(BUILD)/asan/releases ] || ln -s ../releases $(BUILD)/asan; }
	+$(ASAN_MAKE) integration$(findstring -quick,$@)$(findstring -slow,$@)

# TSan sees nothing of DPDK and liburcu: tests/thread_notes.h tells it. Tests with workers on lcores are left out: the memory that
# rte_malloc() hands from one to the other would be a report each time. Addresses must not be random beyond what TSan knows.
TSAN_FLAGS := -fsanitize=thread $(if $(IS_CLANG),,-Wno-tsan) -g1 -isystem tests/include -DRTE_USE_C11_MEM_MODEL -include tests/thread_notes.h
TSAN_MAKE = TSAN_OPTIONS=suppressions=$(CURDIR)/tests/threads.supp setarch -R $(MAKE) BUILD=$(BUILD)/tsan OPT=-O1 SANITIZE="$(TSAN_FLAGS)"

check-threads: ## run the tests with threads under TSan
	+$(TSAN_MAKE) threaded-units

threaded-units: $(patsubst %.c,$(BUILD)/%,$(shell grep -ls pthread_create $(UNIT_SRC) </dev/null))
	scripts/run-units $^

# ---- make verify: scripts/verify chooses the stages, and sets their VERIFY_ lists ----
.PHONY: verify $(addprefix verify-,objects sources lint programs cases controls asan-programs asan-cases)

verify: ## lint and test what your change can affect, also under sanitizers (SINCE=COMMIT: since then; CHANGED="a.c b.md": these files; LIST=1: only list)
	@scripts/install-deps ci
	+@scripts/verify --build $(BUILD) --since='$(SINCE)' $(if $(LIST),--list) $(CHANGED)

verify-objects: $(STORAGE_OBJ) $(DATAPLANE_OBJ) $(LOADGEN_OBJ) $(CONTROLPLANE_OBJ) $(CTL_OBJ) $(CLIENT_OBJ) \
		$(call obj,$(UNIT_SRC) $(wildcard tests/unit/unit_*.c tests/unit/*/*/fake_*.c tests/fuzz/*.c))
	@:

verify-sources: check-includes check-specification check-manual
	@scripts/verify --check-table
	@scripts/negative-controls --check

verify-lint: generated
	@scripts/lint --new $(VERIFY_LINT) -- $(LINT_FLAGS)

verify-programs: $(VERIFY_PROGRAMS:%.c=$(BUILD)/%) | $(LIB_CLIENT_SO) $(LIB_CLIENT_TLS_SO)
	@BUILD=$(BUILD) scripts/run-units $^

verify-cases:
	@BUILD=$(BUILD) tests/integration/run $(VERIFY_CASES)

verify-controls:
	@$(MAKE) negative-controls FILES="$(VERIFY_CONTROLS)"

# Few tests run in this build, so compiling takes most of its time, and -O0 halves that. Only storage's tests loop long enough to need -O1.
QUICK_ASAN_MAKE = $(ASAN_MAKE) BUILD=$(BUILD)/asan-quick OPT=-O0 STORAGE_OPT=-O1
$(STORAGE_OBJ): private CFLAGS_SERVER += $(STORAGE_OPT)

verify-asan-programs:
	+@VERIFY_PROGRAMS="$$VERIFY_ASAN_PROGRAMS" $(QUICK_ASAN_MAKE) verify-programs

verify-asan-cases:
	+@VERIFY_CASES="$$VERIFY_ASAN_CASES" $(QUICK_ASAN_MAKE) verify-cases

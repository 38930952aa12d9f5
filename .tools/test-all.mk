# make test-all, and its choice among the tests that take turns.

# ROTATION is a number that selects those tests, or "all". By default it goes up by one each day.
ROTATION := $(or $(ROTATION),$(shell echo $$(($$(date +%s) / 86400))))
$(if $(shell [[ '$(ROTATION)' =~ ^(all|0|[1-9][0-9]*)$$ ]] && echo ok),,$(error ROTATION is "$(ROTATION)": use a number, or "all"))

# turn returns every $(1)th word of $(2), from a start that ROTATION selects.
turn = $(if $(filter all,$(ROTATION)),$(2),$(shell printf '%s\n' $(2) | awk '(NR + $(ROTATION)) % $(1) == 0'))

# SANDBOX_TESTS is yes or no. By default the sandbox's own suites run if it differs from the last release.
SANDBOX_TESTS ?= $(shell [ $(ROTATION) != all ] && git diff --quiet $(PREVIOUS_RELEASE) -- e2e/sandbox ':!*.md' 2>/dev/null && echo no || echo yes)

# The halves are about equally long if one has these scenarios alone.
LONG_SCENARIOS := WholeRacks Regions MajorUpgrade UpgradeWithJobs Operator K8ssandra

cassandra: $(if $(ALL),$(BIN)/k8ssandra-operator)
$(BIN)/k8ssandra-operator: e2e/cmd/cassandra/build-k8ssandra.sh e2e/cmd/cassandra/copy-module.sh
	$< v1.26.0 $@

# The suite apps fills two cores, and is a part of its own. Only its TestCounters, which mostly waits, runs beside
# other suites. It compares latency with the past, so those have a small, steady load, and the lightest come first.
STEADY_SUITES := suite-apps suite-plugin suite-sources mesh-suite-neighbors suite-victoria suite-alltraffic

# NODE_TESTS=no leaves out the real node, on a machine without cgroup v1.
NODE_TESTS ?= yes

chosen_modes     = $(foreach mode,$(call turn,2,suite paused),$(BOTH_MODES:%=$(mode)-%))
chosen_scenarios = $(call turn,4,$(filter-out $(MAIN_SCENARIOS) $(LONG_SCENARIOS),$(ALL_SCENARIOS)))
left_out         = $(filter-out $(chosen_modes),$(BOTH_MODES:%=suite-%) $(BOTH_MODES:%=paused-%)) $(if $(filter no,$(SANDBOX_TESTS)),sandbox-%) \
	$(if $(filter no,$(NODE_TESTS)),suite-node)
chosen_suites    = $(filter-out $(left_out) $(STEADY_SUITES),$(GO_SUITES) $(foreach e,$(filter-out cassandra,$(EXTRAS)),$(call suites_of,$(e))))
choices          = SEED=$(SEED) ROTATION=$(ROTATION) SANDBOX_TESTS=$(SANDBOX_TESTS)

# Each group of suites is a part, and has about as many minutes of busy suites as of light ones. A suite that
# no group names belongs to test-all-suites.
traffic.group := mesh-suite-% sandbox-% traefik-% suite-traefik suite-ingress suite-aws suite-policies suite-conformance suite-propagation suite-migration \
	suite-kafka suite-consumers
install.group := %-gitops %-gitops-real suite-node suite-upgrade suite-install suite-versions suite-admission suite-monitoring suite-proxy suite-configmaps \
	suite-ringsets suite-order
grouped        = $(if $($(1).group),$(filter $($(1).group),$(chosen_suites)),$(filter-out $(traffic.group) $(install.group),$(chosen_suites)))

# The parts do not depend on each other, so a matrix of jobs can run them too. Keep each under 90 minutes on two cores.
SUITE_PARTS := test-all-suites test-all-traffic test-all-install
SIM_PARTS   := test-all-sim test-all-sim-pushes
ALL_PARTS   := unit race-all $(SIM_PARTS) sim-large-rings test-all-rings test-all-apps test-all-programs test-all-steady $(SUITE_PARTS)

.PHONY: test-all test-all-parts each-part $(ALL_PARTS)
test-all: ## Run all suites and 100,000 schedules of each kind; some tests take turns, unless ROTATION=all
	@repeat="To repeat this run: make $@ $(choices)"; echo "$$repeat"; trap 'echo "$$repeat"' EXIT; \
		.tools/timed.sh $@ $(MAKE) each-part $(choices)

test-all-parts:
	@echo $(ALL_PARTS)

each-part:
	@failed=0; for part in $(ALL_PARTS); do .tools/timed.sh $$part $(MAKE) $$part || failed=1; done; exit $$failed

PUSH_SIMS := sim-pushes sim-chains
test-all-sim test-all-sim-pushes: SCHEDULES = 100000
test-all-sim:
	@$(MAKE) -k $(filter-out $(PUSH_SIMS) sim-large-rings,$(SIMS)) SEED=$(SEED) SCHEDULES=$(SCHEDULES)
test-all-sim-pushes:
	@$(MAKE) -k $(PUSH_SIMS) SEED=$(SEED) SCHEDULES=$(SCHEDULES)

$(SUITE_PARTS): test-all-%:
	@echo "$(choices) leaves out: $(or $(strip $(left_out)),no suite)"
	@$(MAKE) programs SUITES="$(call grouped,$*)"
	@$(MAKE) suites SUITES="$(call grouped,$*)" SEED=$(SEED)

test-all-steady:
	@$(MAKE) programs SUITES="$(STEADY_SUITES)"
	@$(MAKE) suites SUITES="$(STEADY_SUITES)" APPS_FLAGS=-run=TestCounters

test-all-apps:
	@$(MAKE) test-apps APPS_FLAGS="-skip='TestCounters|TestPrograms'"

# TestPrograms limits how long releases take, so it runs alone.
test-all-programs:
	@$(MAKE) test-apps TESTS=Programs

test-all-rings:
	@echo "ROTATION=$(ROTATION) adds these scenarios: $(chosen_scenarios)"
	@$(MAKE) test-cassandra ALL=1 $(if $(filter all,$(ROTATION)),,FIRST_HALF="$(MAIN_SCENARIOS) $(chosen_scenarios)" SECOND_HALF="$(LONG_SCENARIOS)")

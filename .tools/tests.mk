# The tests. docs/contributing/development.md describes them.

export GOTESTSUM
export RERUN := $(BIN)/weir-rerun

# SEED starts all random tests. It is fixed, so that a failure comes from a change. The nightly run draws its own.
SEED := $(or $(SEED),$(WEIR_SIM_SEED),1)
export WEIR_SIM_SEED := $(SEED)

.PHONY: test quick-programs quick-stories quick-unit
test: ## Run the product's unit tests with -short, and a promotion and a rollback on the demo's cluster
ifeq ($(SYSTEM),Linux)
	@$(MAKE) demo-cluster CLIENT=quick-programs WITH_KUBECTL=1
	@.tools/timed.sh $@ $(MAKE) -k -j 2 quick-stories quick-unit
	@$(if $(WITH),$(MAKE) programs SUITES="$(WITH_SUITES)" && $(MAKE) suites SUITES="$(WITH_SUITES)")
	@echo "This leaves out the long unit tests, which 'make unit' runs, and most end-to-end suites, which 'make test-all' runs."
else
	@.tools/timed.sh $@ $(MAKE) unit-short
	@echo "This leaves out the long unit tests, which 'make unit' runs, and the end-to-end suites, which need Linux."
endif

quick-programs: test-runners
	@go list -C e2e/suites/basics -export -test . >/dev/null
quick-stories:
	@$(on_demo_cluster) $(MAKE) demo-basics
# The stories mostly wait. The unit tests use that time, at a lower priority than the cluster.
quick-unit:
	@nice -n 10 $(MAKE) unit-short

## Tests without a cluster

unit-product unit-short unit-sim unit-long unit-tools unit-commands race race-all: export GOGC := 400

# packages_with returns the packages of the product in which a file that $(2) selects matches the expression $(1).
packages_with = $(or $(patsubst %/,./%,$(sort $(dir $(shell git grep --untracked -lE '$(1)' -- $(2) ':!e2e' ':!.tools')))), \
	$(error git found no packages for $@: run it in a clone))

# What -short leaves out: most schedules of the simulations, and the tests that call testing.Short.
# Together, unit-short, unit-sim and unit-long run all of unit-product.
SIM_PACKAGES  = $(call packages_with,/internal/simtest,'*_test.go')
LONG_PACKAGES = $(filter-out $(SIM_PACKAGES),$(call packages_with,testing[.]Short,'*_test.go'))
LONG_TESTS    = $(sort $(shell git grep --untracked --no-line-number -hp 'testing[.]Short' -- '*_test.go' ':!e2e' | \
	awk -F '[^A-Za-z0-9_]' '/^func Test/ { print substr($$2, 5) }'))
unit-short race: export MAY_SKIP = $(if $(CI),Test($(subst $(space),|,$(LONG_TESTS))))

.PHONY: unit unit-product unit-short unit-sim unit-long unit-tools unit-commands
unit: unit-product unit-tools unit-commands ## Run the unit tests of all modules, at full length
unit-product: $(GOTESTSUM)
	@.tools/test.sh unit unit . -timeout 90m ./...
unit-short: $(GOTESTSUM) ## Run the product's unit tests with -short
	@.tools/test.sh unit $@ . -short ./...
unit-sim: $(GOTESTSUM) ## Run the simulations at their default length
	@.tools/test.sh unit $@ . -timeout 90m $(SIM_PACKAGES)
unit-long: $(GOTESTSUM) ## Run the other tests that -short leaves out
	@.tools/test.sh unit $@ . -timeout 1h -run '$(call pattern,$(LONG_TESTS))' $(LONG_PACKAGES)
unit-commands: $(GOTESTSUM) ## Run the unit tests of the demo, the benchmarks and the other commands of e2e
	@.tools/test.sh unit $@ e2e -timeout 1h ./cmd/...
unit-tools: $(GOTESTSUM) ## Run the unit tests of the test framework, the chart and the sandbox
	@.tools/test.sh unit unit-e2e e2e ./framework/...
ifeq ($(SYSTEM),Linux)
	@.tools/test.sh unit unit-sandbox e2e/sandbox ./...
else
	@go list -C e2e/sandbox -export -test ./... >/dev/null
endif

# The packages of the product that start goroutines or have a mutex, and those that use any part of package sync.
CONCURRENT   = $(call packages_with,sync[.](RW)?Mutex|^\s+go |[.]Go\b,'*.go' ':!*_test.go')
SYNCHRONIZED = $(call packages_with,^\s+"sync(/atomic)?"|^\s+go |[.]Go\b,'*.go' ':!*_test.go')

# The race detector needs cgo, so everything is compiled again. Libraries compile faster without optimization.
race_test = CGO_ENABLED=1 .tools/test.sh unit $@ . -race '-gcflags=all=$(GCFLAGS) -N -l' '-gcflags=./...=$(GCFLAGS)' -timeout 1h

# One only searches the source, and the other repeats a smaller case. race-all runs both.
SLOW_RACES := TestAllGoroutinesRecover|TestReleasesAtOnce/50

.PHONY: race race-all
race: $(GOTESTSUM) ## Run the short unit tests of the concurrent packages, except the plugin's commands, with the race detector (needs a C compiler)
	@$(race_test) -short -skip '$(SLOW_RACES)' $(filter-out ./cmd/weir/cli ./cmd/weir/cli/plan,$(CONCURRENT))
race-all: $(GOTESTSUM) ## Run the race detector on the long tests too, and on all packages that use sync
	@$(race_test) $(SYNCHRONIZED)

# The number of schedules of each strategy of Rollouts and of Cassandra rings.
SCHEDULES      ?= 1000000
RING_SCHEDULES ?= $(SCHEDULES)

SIMS := sim-rollouts sim-replace sim-propagation sim-fleet sim-holds sim-pushes sim-chains sim-queue sim-statefulsets sim-rings sim-large-rings

.PHONY: sim $(SIMS)
sim: $(SIMS) ## Simulate SCHEDULES of each strategy, of holds, of unusual pushes, of chains, of classes and of their queue, and RING_SCHEDULES of rings, from SEED on, and large rings
sim-rollouts: $(GOTESTSUM)
	$(call simulate,./rollout/sim)
sim-replace: $(GOTESTSUM)
	$(call simulate,./rollout/sim,Replace)
sim-propagation: $(GOTESTSUM)
	$(call simulate,./rollout/sim,Propagation)
sim-fleet: $(GOTESTSUM)
	$(call simulate,./rollout/sim ./rollout/internal/statefulset/sim,Fleet)
sim-holds: $(GOTESTSUM)
	$(call simulate,./rollout/sim,Harm|Skew|Accept|Sight|Source|Incident)
sim-pushes: $(GOTESTSUM)
	$(call simulate,./rollout/sim ./rollout/internal/statefulset/sim,Restart|Removal|Rename|Versioned|Kept)
sim-chains: $(GOTESTSUM)
	$(call simulate,./rollout/sim ./rollout/internal/statefulset/sim,Chain)
sim-queue: $(GOTESTSUM)
	$(call simulate,./rollout/queue)
sim-statefulsets: $(GOTESTSUM)
	$(call simulate,./rollout/internal/statefulset/sim)
sim-rings: $(GOTESTSUM)
	$(call simulate,./rollout/cassandra/sim,|Relabel|Everyday|Harm,$(RING_SCHEDULES))
sim-large-rings: $(GOTESTSUM)
	WEIR_SIM_LARGE=1 FORMAT=standard-verbose .tools/test.sh unit sim-large-rings . -count=1 -timeout 0 ./rollout/cassandra/scale

# simulate runs the kinds $(2) of the packages $(1) in one command, so that a failed kind does not stop the others.
simulate = WEIR_SIM_SCHEDULES=$(or $(3),$(SCHEDULES)) EXPECT='$(patsubst %,Test%Schedules,$(subst |, ,$(2)))' FORMAT=standard-verbose \
	.tools/test.sh unit $@ . -count=1 -p 1 -timeout 0 -run '^Test($(2))Schedules$$' $(1)

.PHONY: sim-report
sim-report: ## List the failures per 100,000 schedules of each kind that make sim has run
	@sed -nE 's|.*"Package":"[^"]*/weir/([^"]*)","Test":"([^"]*)".* ([0-9.]+ failures per 100,000 [^\]*).*|- \1 \2: \3|p' .out/tests/sim-*.json

# Each fuzz target whose name matches FUZZ runs for FUZZTIME. Go fuzzes one target at a time.
FUZZ     ?= .
FUZZTIME ?= 10m

.PHONY: fuzz
fuzz: ## Run each fuzz target for FUZZTIME, or those that match FUZZ
	@targets=$$(git grep -oE '^func Fuzz\w+' -- '*_test.go' ':!e2e' | sed -E 's|/[^/]*:func | |' | grep -E ' \w*($(FUZZ))') || \
		{ echo "no fuzz target matches $(FUZZ)" >&2; exit 1; }; \
	failed=0; while read -r folder name; do \
		echo "=== $$name"; go test -vet=off -run '^$$' -fuzz "^$$name$$" -fuzztime $(FUZZTIME) ./$$folder || failed=1; \
	done <<<"$$targets"; exit $$failed

## Suites

# The EXTRAS need more than Go. Each has a target test-NAME, and WITH adds them to test and e2e.
EXTRAS := mesh ingress traefik page plugin versions node upgrade cassandra kafka apps aws victoria thanos proxy policies gitops-real migration incident
WITH   ?=
$(foreach w,$(filter-out $(EXTRAS),$(WITH)),$(error WITH names "$(w)": use any of $(EXTRAS)))

mesh.suites  := $(patsubst e2e/suites/mesh/%/,mesh-suite-%,$(sort $(dir $(wildcard e2e/suites/mesh/*/*_test.go)))) sandbox-meshes
traefik.suites := suite-traefik traefik-basics traefik-release
gitops-real.suites := suite-gitops-real paused-gitops-real
cassandra.suites := suite-cassandra $(if $(ALL),$(if $(SCENARIOS),,other-rings))
suites_of     = $(or $($(1).suites),suite-$(1))
WITH_SUITES  := $(foreach w,$(WITH),$(call suites_of,$(w)))

# The programs that a suite needs, besides the sandbox and weir.
mesh-suite-istio.needs   := mesh-istio
mesh-suite-linkerd.needs := mesh-linkerd
mesh-suite-served.needs  := meshes
mesh-suite-neighbors.needs := meshes
sandbox-meshes.needs     := meshes
suite-ingress.needs      := traefik
suite-traefik.needs      := traefik
suite-page.needs         := browser
suite-plugin.needs       := tmux
suite-versions.needs     := kubernetes-versions
suite-node.needs         := node $(if $(STORY),,push-tools)
suite-upgrade.needs      := cassandra previous
suite-cassandra.needs    := cassandra
other-rings.needs        := cassandra
suite-kafka.needs        := kafka consumer
suite-consumers.needs    := consumer
suite-proxy.needs        := tinyproxy
suite-victoria.needs     := victoria-metrics
suite-thanos.needs       := thanos
suite-policies.needs     := $(BIN)/envoy-gateway
suite-gitops-real.needs  := argocd flux previous
suite-migration.needs    := mesh-istio $(BIN)/argo-rollouts $(BIN)/flagger
suite-apps.needs         := apps
suite-incident.needs     := $(HELM)

# paused-NAME repeats some tests of a suite on a cluster without MutatingAdmissionPolicy.
paused-basics:  TESTS = Promote RollbackByMetric Native
paused-release: TESTS = Abort NewTemplateMidRelease Queue RevertToStable FirstDeployment Deletion GitOpsWriters RoutingRulesUnderGitOps BreakGlass ServiceUnderGitOps
paused-outages: TESTS = UsersPause KnownBad MistypedRoute RemovedWithAPush
paused-gitops:  TESTS = Helm HelmInFreeze HelmStatefulSet HelmRestoresConfig HelmKeepsConfig RevertWithoutPartition ChartUpgradesCRDs ALB
paused-gitops-real: TESTS = Recipes Buttons

# traefik-NAME repeats some tests of a suite with Traefik in place of the sandbox's gateway.
traefik-basics:  TESTS = Promote RollbackByMetric
traefik-release: TESTS = SeveralRoutes Experiment AbortExperiment BlueGreen

# The stories of make test.
demo-basics: TESTS = Promote RollbackByMetric

# These suites run whole in both hold modes.
BOTH_MODES := capacity statefulset fleet

GO_SUITES := $(addprefix suite-,$(filter-out $(EXTRAS),$(notdir $(wildcard e2e/suites/*)))) \
	paused-basics paused-release paused-outages paused-gitops paused-parity $(BOTH_MODES:%=paused-%) sandbox-tests
SUITES := $(GO_SUITES) $(WITH_SUITES)

.PHONY: e2e
e2e: programs ## Run all end-to-end suites that need only Go
	@$(MAKE) suites

.PHONY: $(EXTRAS:%=test-%)
test-mesh: ## Run the suites on Istio's and Linkerd's control planes (needs Python 3 with pip)
test-ingress: ## Run releases through Ingresses with Traefik (needs micromamba)
test-traefik: ## Run releases through HTTPRoutes and GRPCRoutes with Traefik (needs micromamba)
test-page: ## Use the dashboard by keys alone in a headless browser (needs Chromium and npm)
test-plugin: ## Use the plugin through kubectl and in a real terminal (needs tmux)
test-versions: ## Install on the API servers of older Kubernetes versions (needs micromamba)
test-node: ## Install and release on a real kubelet with containerd (needs Debian, cgroup v1, micromamba and root)
test-upgrade: ## Upgrade from the last release in the middle of releases (needs what test-cassandra needs)
test-cassandra: ## Restart a real Cassandra ring under load (needs Java 17, Maven, nftables and root; ALL=1 for all scenarios)
test-kafka: ## Release consumers of a real Kafka broker (needs Java 17 and Maven)
test-apps: ## Release Spring Boot, FastAPI, Express, gRPC, Go and Dramatiq apps, Caddy, a registry and Kinto as init sets them up (needs Debian, Java 17, Maven, micromamba, pip, npm and Redis)
test-proxy: ## Release through a real forward proxy, with private CAs (needs tinyproxy)
test-victoria: ## Judge releases by a real VictoriaMetrics that two clusters share (needs victoria-metrics)
test-thanos: ## Judge releases through a real Thanos querier, while one of its two replicas of Prometheus stops
test-policies: ## Check that copies keep their policies, with Envoy Gateway's own translator
test-gitops-real: ## Release from Git with Argo CD and Flux (needs redis-server)
test-migration: ## Move services from the real Argo Rollouts and Flagger (needs Python 3 with pip, and curl 7.84)
test-incident: ## Revert and fix failing versions with the plugin, kubectl and Helm, as init sets them up (needs micromamba)
test-aws: ## Check ALB Ingresses with the AWS Load Balancer Controller's own code
$(EXTRAS:%=test-%): test-%:
	@$(MAKE) programs SUITES="$(call suites_of,$*)"
	@$(MAKE) suites SUITES="$(call suites_of,$*)"

# The basic suite, and one short test for each real component. STORY=1 selects these tests.
STORY_SUITES := mesh-suite-istio suite-versions suite-basics suite-parity mesh-suite-linkerd suite-traefik \
	suite-node suite-cassandra suite-apps
ifdef STORY
mesh-suite-istio:   TESTS = VirtualService
mesh-suite-linkerd: TESTS = Release
suite-traefik:      TESTS = RefuseThenPromote
suite-versions:     TESTS = Kubernetes130
suite-node:         TESTS = InstallReleaseUpgrade
suite-apps:         TESTS = FirstRelease
suite-parity:       TESTS = Stories
suite-consumers:    TESTS = Promote Rollback
SCENARIOS := Cut
endif

.PHONY: test-stories
test-stories: ## Run the basic suite, short stories on Istio, Linkerd, Traefik, Kubernetes 1.30, a real node, Cassandra and FastAPI, and three with and without Weir
	@$(MAKE) programs STORY=1 SUITES="$(STORY_SUITES)"
	@$(MAKE) suites STORY=1 SUITES="$(STORY_SUITES)"

# Everything is compiled before the first suite starts, so that no compiler slows one down.
.PHONY: programs test-runners
programs: sandbox build test-runners $(sort $(foreach s,$(SUITES),$($(s).needs)))
	@for folder in $(wildcard $(sort $(foreach s,$(SUITES),$(call folder_of,$(s))))); do \
		go list -C $$folder -export -test . >/dev/null || exit 1; \
	done
	@$(if $(filter suite-monitoring %-gitops,$(SUITES)),go list -C e2e/framework/monitoring/operator -export . >/dev/null)

test-runners: $(GOTESTSUM)
	@$(call small_program,$(RERUN),e2e,./cmd/rerun)

folder_of = e2e/suites/$(patsubst other-rings,cassandra,$(patsubst paused-%,%,$(patsubst suite-%,%,$(patsubst traefik-%,%,$(patsubst demo-%,%,$(1:mesh-suite-%=mesh/%))))))

# LANES suites run at a time. A busy suite can use two cores, so two of them would starve their
# control planes: they run in sequence. Light suites mostly wait, and take any lane that is free.
# Real Cassandra rings would also starve a busy suite, so they run afterward.
LANES     ?= 2
busy.lane := $(filter suite-release suite-analysis suite-conformance suite-workload paused-release mesh-suite-istio suite-page \
	suite-kafka suite-apps suite-node suite-upgrade suite-propagation suite-order suite-migration suite-incident %-gitops-real $(if $(STORY),,suite-parity paused-parity),$(SUITES))
rings     := $(filter suite-cassandra other-rings,$(SUITES))
light     := $(filter-out $(busy.lane) $(rings),$(SUITES))

# lanes runs targets side by side. Make then prints the output of each suite when it has ended.
lanes = $(if $(strip $(1)),$(MAKE) -k $(if $(word 2,$(1)),-O -j $(LANES)) $(1),true)

.PHONY: suites lanes
suites:
	@.tools/timed.sh $@ $(MAKE) lanes
lanes:
	+@$(call lanes,$(if $(busy.lane),lane-busy) $(light)); failed=$$?; $(call lanes,$(rings)) && exit $$failed

lane-%:
	@failed=0; for suite in $($*.lane); do $(MAKE) $$suite || failed=1; done; exit $$failed

# TESTS are names without the prefix Test, such as TESTS="Abort Pause". The default is all.
TESTS    =
PARALLEL = 4
FLAGS    = -timeout 30m
space   := $() $()
pattern  = ^Test($(subst $(space),|,$(strip $(1))))$$
suite    = EXPECT='$(TESTS:%=Test%)' .tools/test.sh suite $@ $(call folder_of,$@) -count=1 -parallel $(PARALLEL) $(FLAGS) \
	$(if $(TESTS),-run '$(call pattern,$(TESTS))')

suite-%:
	@$(suite)
mesh-suite-%:
	@$(suite)
paused-%:
	@WEIR_E2E_HOLD=Paused $(suite)
traefik-basics traefik-release:
	@WEIR_E2E_TRAEFIK=$(firstword $(TRAEFIK_VERSIONS)) $(suite)
demo-basics:
	@$(suite)
module-%: suite-% ;

suite-ingress suite-migration mesh-suite-neighbors: PARALLEL = 6
suite-versions: PARALLEL = 2
suite-statefulset paused-statefulset suite-fleet paused-fleet suite-gitops-real paused-gitops-real: PARALLEL = 8
suite-propagation paused-propagation suite-incident: PARALLEL = 32
suite-configmaps suite-order suite-sight: PARALLEL = 12
suite-workload: FLAGS += -seed $(SEED)
suite-sight: FLAGS = -timeout 1h
suite-apps: PARALLEL = 32
suite-apps: FLAGS = -timeout 90m $(APPS_FLAGS)

# The suite parity draws SCRIPTS scripts in each hold mode, from SEED on, and tries SHRINK times to shorten one
# that fails. SCRIPT is the text of a script to play instead.
SCRIPTS ?= 12
SHRINK  ?= 3
suite-parity paused-parity: PARALLEL = 24
suite-parity paused-parity: FLAGS = -timeout 3h -seed $(SEED) -scripts $(SCRIPTS) -shrink $(SHRINK)
ifdef SCRIPT
suite-parity paused-parity: TESTS = Replay
suite-parity paused-parity: export WEIR_PARITY_SCRIPT = $(SCRIPT)
endif

.PHONY: test-parity
test-parity: ## Play SCRIPTS drawn scripts with and without Weir in each hold mode, from SEED on
	@$(MAKE) programs SUITES=suite-parity
	@$(MAKE) suites SUITES="suite-parity paused-parity" TESTS=Drawn SEED=$(SEED)

# Screenshots and recordings go to .out/pictures. docs/pictures has copies for the manual.
suite-page suite-plugin: export WEIR_PICTURES := $(CURDIR)/.out/pictures

# e2e/cmd/cassandra/README.md lists the scenarios. ALL=1 runs all, in two halves of about the same length.
MAIN_SCENARIOS := Check RestartAll BadConfiguration Cut NodeDiesMeanwhile BrokenConfigMap SlowStart
ALL_SCENARIOS   = $(filter-out Main,$(shell sed -nE 's/^func Test(\w+).*/\1/p' $(sort $(wildcard e2e/suites/cassandra/*_test.go))))
FIRST_HALF     := $(MAIN_SCENARIOS) BadInput CutBeforeRestart Probe AbortInSecondDatacenter DayAfter
SECOND_HALF     = $(filter-out $(FIRST_HALF),$(ALL_SCENARIOS))
other-rings: TESTS = $(SECOND_HALF)
suite-cassandra: TESTS = $(or $(subst |, ,$(SCENARIOS)),$(if $(ALL),$(FIRST_HALF),$(MAIN_SCENARIOS)))
suite-cassandra suite-upgrade other-rings: FLAGS = -timeout 2h -artifacts -outputdir $(CURDIR)/.out

.PHONY: other-rings
other-rings:
	@$(suite)

.PHONY: sandbox-tests sandbox-meshes
sandbox-tests:
	@$(call sandbox_suite,cmd/preflight,1)
	@$(call sandbox_suite,test,3)
	@$(call sandbox_suite,gateway/test,3)
sandbox-meshes:
	@$(call sandbox_suite,test/mesh,4)
	@$(call sandbox_suite,test/linkerd,4)

sandbox_suite = WEIR_SANDBOX=$(BIN)/sandbox .tools/test.sh suite sandbox-$(subst /,-,$(1)) e2e/sandbox/$(1) -count=1 -parallel $(2) -tags e2e

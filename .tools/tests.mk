# The tests. docs/contributing/development.md describes them.

export GOTESTSUM
export RERUN := $(BIN)/weir-rerun

.PHONY: test quick-tests
test: ## Run the quick tests, which need only Go: unit tests, short simulations, basic stories
ifeq ($(SYSTEM),Linux)
	@$(MAKE) preflight
	@.tools/timed.sh $@ $(MAKE) quick-tests
	@echo "This leaves out most end-to-end suites, and all that need more than Go. 'make test-all' runs them."
else
	@.tools/timed.sh $@ $(MAKE) unit
	@echo "This leaves out all end-to-end suites, and the tests of the sandbox and the real node, because they need Linux."
endif
quick-tests: unit
	@$(MAKE) programs SUITES="suite-basics suite-consumers $(WITH_SUITES)"
	@$(MAKE) suites QUICK=1 SUITES="suite-basics suite-consumers $(WITH_SUITES)"

## Tests without a cluster

unit race: export GOGC := 400

.PHONY: unit
unit: $(GOTESTSUM) ## Run the unit tests of all modules
	@.tools/test.sh unit unit . ./...
	@.tools/test.sh unit unit-e2e e2e ./framework/... ./cmd/...
ifeq ($(SYSTEM),Linux)
	@.tools/test.sh unit unit-sandbox e2e/sandbox ./...
else
	@go list -C e2e/sandbox -export -test ./... >/dev/null
endif

# The packages of the product that start goroutines or use package sync.
CONCURRENT = $(sort $(dir $(shell git grep -lE '^\s+"sync(/atomic)?"|^\s+go |[.]Go\b' -- '*.go' ':!*_test.go' ':!e2e' ':!.tools')))

# The race detector needs cgo, so everything is compiled again. Libraries compile faster without optimization.
.PHONY: race
race: $(GOTESTSUM) ## Run the unit tests of the concurrent packages with the race detector (needs a C compiler)
	@CGO_ENABLED=1 .tools/test.sh unit race . -race '-gcflags=all=-dwarf=false -N -l' -gcflags=./...=-dwarf=false $(CONCURRENT:%=./%)

# The number of schedules of each strategy of Rollouts and of Cassandra rings, and the seed of the first.
SCHEDULES      ?= 1000000
RING_SCHEDULES ?= $(SCHEDULES)
SEED           := $(or $(SEED),$(strip $(shell od -An -N4 -tu4 /dev/urandom)))

SIMS := sim-rollouts sim-replace sim-propagation sim-fleet sim-holds sim-pushes sim-chains sim-queue sim-statefulsets sim-rings sim-large-rings

.PHONY: sim $(SIMS)
sim: $(SIMS) ## Simulate SCHEDULES of each strategy, of holds, of unusual pushes, of chains, of classes and of their queue, and RING_SCHEDULES of rings, from SEED or a random seed, and large rings
sim-rollouts: $(GOTESTSUM)
	$(call simulate,sim,./rollout/sim,$(SCHEDULES))
sim-replace: $(GOTESTSUM)
	$(call simulate,sim-replace,./rollout/sim,$(SCHEDULES),TestReplaceSchedules)
sim-propagation: $(GOTESTSUM)
	$(call simulate,sim-propagation,./rollout/sim,$(SCHEDULES),TestPropagationSchedules)
sim-fleet: $(GOTESTSUM)
	$(call simulate,sim-fleet,./rollout/sim,$(SCHEDULES),TestFleetSchedules)
	$(call simulate,sim-fleet-statefulsets,./rollout/internal/statefulset/sim,$(SCHEDULES),TestFleetSchedules)
sim-holds: $(GOTESTSUM)
	$(call simulate,sim-harm,./rollout/sim,$(SCHEDULES),TestHarmSchedules)
	$(call simulate,sim-skew,./rollout/sim,$(SCHEDULES),TestSkewSchedules)
sim-pushes: $(GOTESTSUM)
	$(call simulate,sim-restarts,./rollout/sim,$(SCHEDULES),TestRestartSchedules)
	$(call simulate,sim-restarts-statefulsets,./rollout/internal/statefulset/sim,$(SCHEDULES),TestRestartSchedules)
	$(call simulate,sim-removal,./rollout/sim,$(SCHEDULES),TestRemovalSchedules)
	$(call simulate,sim-renames,./rollout/sim,$(SCHEDULES),TestRenameSchedules)
	$(call simulate,sim-versioned,./rollout/sim,$(SCHEDULES),TestVersionedSchedules)
	$(call simulate,sim-versioned-statefulsets,./rollout/internal/statefulset/sim,$(SCHEDULES),TestVersionedSchedules)
sim-chains: $(GOTESTSUM)
	$(call simulate,sim-chains,./rollout/sim,$(SCHEDULES),TestChainSchedules)
	$(call simulate,sim-chains-statefulsets,./rollout/internal/statefulset/sim,$(SCHEDULES),TestChainSchedules)
sim-queue: $(GOTESTSUM)
	$(call simulate,sim-queue,./rollout/queue,$(SCHEDULES))
sim-statefulsets: $(GOTESTSUM)
	$(call simulate,sim-statefulsets,./rollout/internal/statefulset/sim,$(SCHEDULES))
sim-rings: $(GOTESTSUM)
	$(call simulate,sim-cassandra,./rollout/cassandra/sim,$(RING_SCHEDULES))
	$(call simulate,sim-cassandra-labels,./rollout/cassandra/sim,$(RING_SCHEDULES),TestRelabelSchedules)
sim-large-rings: $(GOTESTSUM)
	WEIR_SIM_LARGE=1 FORMAT=standard-verbose .tools/test.sh unit sim-large-rings . -count=1 -timeout 0 ./rollout/cassandra/scale

simulate = WEIR_SIM_SEED=$(SEED) WEIR_SIM_SCHEDULES=$(3) FORMAT=standard-verbose .tools/test.sh unit $(1) . -count=1 -timeout 0 -run '^$(or $(4),TestSchedules)$$' $(2)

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
EXTRAS := mesh ingress traefik page plugin versions node upgrade cassandra kafka apps aws victoria proxy policies gitops-real migration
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
suite-policies.needs     := $(BIN)/envoy-gateway
suite-gitops-real.needs  := argocd flux previous
suite-migration.needs    := mesh-istio $(BIN)/argo-rollouts $(BIN)/flagger
suite-apps.needs         := apps

# paused-NAME repeats some tests of a suite on a cluster without MutatingAdmissionPolicy.
paused-basics:  TESTS = Promote RollbackByMetric Native
paused-release: TESTS = Abort NewTemplateMidRelease Queue RevertToStable FirstDeployment Deletion GitOpsWriters RoutingRulesUnderGitOps BreakGlass ServiceUnderGitOps
paused-outages: TESTS = UsersPause KnownBad MistypedRoute RemovedWithAPush
paused-gitops:  TESTS = Helm HelmInFreeze HelmStatefulSet HelmRestoresConfig HelmKeepsConfig RevertWithoutPartition ChartUpgradesCRDs ALB
paused-gitops-real: TESTS = Recipes Buttons

# traefik-NAME repeats some tests of a suite with Traefik in place of the sandbox's gateway.
traefik-basics:  TESTS = Promote RollbackByMetric
traefik-release: TESTS = SeveralRoutes Experiment AbortExperiment BlueGreen

# make test leaves out the tests that wait for a timeout.
ifdef QUICK
suite-consumers: TESTS = Promote Rollback
endif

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
test-apps: ## Release Spring Boot, FastAPI, Express, gRPC, Go and Dramatiq apps as init sets them up (needs Java 17, Maven, pip, npm and Redis)
test-proxy: ## Release through a real forward proxy, with private CAs (needs tinyproxy)
test-victoria: ## Judge releases by a real VictoriaMetrics that two clusters share (needs victoria-metrics)
test-policies: ## Check that copies keep their policies, with Envoy Gateway's own translator
test-gitops-real: ## Release from Git with Argo CD and Flux (needs redis-server)
test-migration: ## Move services from the real Argo Rollouts and Flagger (needs Python 3 with pip, and curl 7.84)
test-aws: ## Check ALB Ingresses with the AWS Load Balancer Controller's own code
$(EXTRAS:%=test-%): test-%:
	@$(MAKE) programs SUITES="$(call suites_of,$*)"
	@$(MAKE) suites SUITES="$(call suites_of,$*)"

# One short test for each real component that make test leaves out. STORY=1 selects these tests.
STORY_SUITES := mesh-suite-istio mesh-suite-linkerd suite-traefik suite-versions suite-node suite-cassandra suite-apps suite-parity
ifdef STORY
mesh-suite-istio:   TESTS = VirtualService
mesh-suite-linkerd: TESTS = Release
suite-traefik:      TESTS = RefuseThenPromote
suite-versions:     TESTS = Kubernetes130
suite-node:         TESTS = InstallReleaseUpgrade
suite-apps:         TESTS = FirstRelease
suite-parity:       TESTS = Stories
SCENARIOS := Cut
endif

.PHONY: test-stories
test-stories: ## Run one short story each on Istio, Linkerd, Traefik, Kubernetes 1.30, a real node, Cassandra and FastAPI, and three with and without Weir
	@$(MAKE) programs STORY=1 SUITES="$(STORY_SUITES)"
	@$(MAKE) suites STORY=1 SUITES="$(STORY_SUITES)"

# Everything is compiled before the first suite starts, so that no compiler slows one down.
.PHONY: programs
programs: sandbox build $(GOTESTSUM) $(sort $(foreach s,$(SUITES),$($(s).needs)))
	@go build -C e2e -o $(RERUN) ./cmd/rerun
	@for folder in $(wildcard $(sort $(foreach s,$(SUITES),$(call folder_of,$(s))))); do \
		go list -C $$folder -export -test . >/dev/null || exit 1; \
	done
	@$(if $(filter suite-monitoring %-gitops,$(SUITES)),go list -C e2e/framework/monitoring/operator -export . >/dev/null)

folder_of = e2e/suites/$(patsubst other-rings,cassandra,$(patsubst paused-%,%,$(patsubst suite-%,%,$(patsubst traefik-%,%,$(1:mesh-suite-%=mesh/%)))))

# LANES suites run at a time. A busy suite can use two cores, so two of them would starve their
# control planes: they run in sequence. Light suites mostly wait, and take any lane that is free.
# Real Cassandra rings would also starve a busy suite, so they run afterward.
LANES     ?= 2
busy.lane := $(filter suite-release suite-analysis suite-conformance suite-workload paused-release mesh-suite-istio suite-page \
	suite-kafka suite-apps suite-node suite-upgrade suite-propagation suite-order suite-migration %-gitops-real $(if $(STORY),,suite-parity paused-parity),$(SUITES))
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
module-%: suite-% ;

suite-ingress suite-migration mesh-suite-neighbors: PARALLEL = 6
suite-versions: PARALLEL = 2
suite-statefulset paused-statefulset suite-fleet paused-fleet suite-gitops-real paused-gitops-real: PARALLEL = 8
suite-propagation paused-propagation: PARALLEL = 32
suite-configmaps suite-order: PARALLEL = 12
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
test-parity: ## Play SCRIPTS drawn scripts with and without Weir in each hold mode, from SEED or a random seed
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

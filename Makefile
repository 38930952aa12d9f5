# Weir: `make demo` shows a release, `make test` proves it, `make help` lists the rest.
# What is built for tests goes to $(BIN), outside the checkout, so that clones share
# it. All builds and tests have the same compiler flags, so that they share what is
# compiled: a first build takes minutes, and only once.
SHELL    := /bin/bash
CACHE    ?= $(or $(WEIR_CACHE),$(HOME)/.cache/weir)
BIN      := $(CACHE)/bin
VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS  := -s -X github.com/weir-dev/weir/cmd/weir/cli.version=$(VERSION)

LINT_VERSION := v2.15.0
LINT         := $(BIN)/golangci-lint-$(LINT_VERSION)

# The linters vet all code; tests need not do it again, for every dependency.
GOTEST := go test -vet=off

# The container image, and what builds it.
IMAGE  ?= weir:$(VERSION)
DOCKER ?= docker

# Schedules that `make sim` runs for Rollouts, and for Cassandra rings.
SCHEDULES      ?= 1000000
RING_SCHEDULES ?= $(SCHEDULES)
SIM_TEST       := ^TestSchedules$$

# What the release suite repeats on a cluster without MutatingAdmissionPolicy.
PAUSED_TESTS := ^Test(Promote|RollbackByMetric|Abort|NewTemplateMidRelease|RevertToStable|FirstDeployment|Deletion|GitOpsWriters|ExtrasUnderGitOps|Native|ControllerKilled|BreakGlass|ServiceUnderGitOps)$$

# Each suite is a target, and so is its second run on a cluster without MutatingAdmissionPolicy.
# A suite that needs many libraries has a module of its own beside e2e/suites.
EXTRAS        := mesh ingress page cassandra
SUITE_MODULES := $(filter-out $(EXTRAS),$(patsubst e2e/suites/%/go.mod,%,$(wildcard e2e/suites/*/go.mod)))
MESHES        := $(sort $(patsubst e2e/suites/mesh/%/,%,$(dir $(wildcard e2e/suites/mesh/*/*_test.go))))
GO_SUITES     := $(addprefix suite-,$(filter-out $(EXTRAS) $(SUITE_MODULES),$(notdir $(wildcard e2e/suites/*)))) \
	$(SUITE_MODULES:%=module-%) $(SUITE_MODULES:%=paused-%) paused-release paused-outages sandbox-tests

# The EXTRAS need more than Go. `make test WITH="mesh page"` includes them.
WITH ?=
mesh.suites      := $(MESHES:%=mesh-suite-%) sandbox-meshes
mesh.programs    := meshes
mesh.about       := the control planes of Istio and Linkerd (needs Python 3 with pip)
ingress.suites   := suite-ingress
ingress.programs := traefik
ingress.about    := releases through Traefik (needs micromamba)
page.suites      := module-page
page.programs    := browser
page.about       := the dashboard in a browser (needs Chromium)
cassandra.suites   := suite-cassandra
cassandra.programs := cassandra
cassandra.about    := a real Cassandra ring (needs Java 17, Maven, nftables and root)
$(foreach w,$(filter-out $(EXTRAS),$(WITH)),$(error WITH names "$(w)": use any of $(EXTRAS)))

# Suites run in lanes, one after the other. Each suite of the busy lane can use two cores by itself,
# and two of them at once starve their control planes. Those of the calm lane mostly wait, so the two
# lanes run side by side unless LANES is 1. Cassandra comes last: starting JVMs leave room for nothing.
LANES     ?= 2
SUITES    := $(GO_SUITES) $(foreach w,$(WITH),$($(w).suites))
busy.lane := $(filter suite-release suite-analysis suite-conformance suite-workload paused-release mesh-suite-istio,$(SUITES))
last.lane := $(filter suite-cassandra,$(SUITES))
calm.lane := $(filter-out $(busy.lane) $(last.lane),$(SUITES))

export WEIR_CACHE := $(CACHE)
# As in the image: no C compiler needed, and the same code whether one is there or not.
export CGO_ENABLED := 0
# VERSION says which commit it is, also where git does not answer to the compiler.
# Binaries that know no paths are the same in each clone, and so are built only once.
# They have no data for debuggers, which is an eighth of a compiler's work and more.
export GOFLAGS := $(GOFLAGS) -buildvcs=false -trimpath -gcflags=all=-dwarf=false -ldflags=-s
MAKEFLAGS += --no-print-directory

.DEFAULT_GOAL := help
.PHONY: help
help: ## Show this list
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  make %-10s %s\n", $$1, $$2}'

.PHONY: build
build: ## Build weir (also as kubectl-weir) into the cache
	@.tools/build.sh $(BIN)/weir "2 minutes" . ./cmd/weir go build -ldflags '$(LDFLAGS)' -o $(BIN)/weir ./cmd/weir
	@ln -sf weir $(BIN)/kubectl-weir

.PHONY: image
image: ## Build the container image $IMAGE with $DOCKER (docker, podman, ...)
	@mkdir -p .out/image
	GOOS=linux go build -trimpath -ldflags '-s -w $(LDFLAGS)' -o .out/image/weir ./cmd/weir
	$(DOCKER) build -t $(IMAGE) -f .tools/Dockerfile .out/image

# PARTS are built at the same time, each by a target of its own. What they share,
# which is most of the sandbox's own program, is compiled before, and only once.
PARTS := controlplane prometheus kubectl

.PHONY: sandbox runner controlplane kubectl prometheus
sandbox: runner ## Build the sandbox: a real control plane, Prometheus, a gateway
	@$(MAKE) -j 2 $(PARTS)

runner:
	@.tools/build.sh $(BIN)/sandbox "2 minutes" e2e/sandbox ./cmd/sandbox $(MAKE) -s -C e2e/sandbox BIN=$(BIN) sandbox

controlplane:
	@.tools/build.sh $(BIN)/sandbox-controlplane "5 minutes" e2e/sandbox/controlplane . $(MAKE) -s -C e2e/sandbox BIN=$(BIN) controlplane

kubectl:
	@.tools/build.sh $(BIN)/sandbox-kubectl "1 minute" e2e/sandbox/controlplane ./kubectl $(MAKE) -s -C e2e/sandbox BIN=$(BIN) kubectl

prometheus:
	@.tools/build.sh $(BIN)/sandbox-prometheus "2 minutes" e2e/sandbox/prometheus github.com/prometheus/prometheus/cmd/prometheus $(MAKE) -s -C e2e/sandbox BIN=$(BIN) prometheus

# The meshes are parts that a sandbox may have: their real control planes, built from
# their modules, and Envoy, which comes out of a Python package.
.PHONY: meshes mesh-istio mesh-linkerd
meshes: mesh-istio mesh-linkerd

mesh-istio: sandbox
	@.tools/build.sh $(BIN)/sandbox-istiod "4 minutes" e2e/sandbox/istiod istio.io/istio/pilot/cmd/pilot-discovery $(MAKE) -s -C e2e/sandbox BIN=$(BIN) istiod
	@$(MAKE) -s -C e2e/sandbox BIN=$(BIN) envoy

mesh-linkerd: sandbox
	@.tools/build.sh $(BIN)/sandbox-linkerd "1 minute" e2e/sandbox/linkerd . $(MAKE) -s -C e2e/sandbox BIN=$(BIN) linkerd

# What people install. The time of the files is that of the commit, so that the same commit gives the
# same files.
PLATFORMS ?= linux_amd64 linux_arm64 darwin_amd64 darwin_arm64 windows_amd64
RELEASE   := .out/release
RELEASE_IMAGE ?= weir-dev/weir

.PHONY: release
release: ## Make what is published of $VERSION, such as v0.2.0: plugins, images, chart, manifests
	@rm -rf $(RELEASE) .out/binaries
	@for p in $(PLATFORMS); do \
		echo "building weir for $$p"; \
		GOOS=$${p%_*} GOARCH=$${p#*_} go build -ldflags '$(LDFLAGS)' -o .out/binaries/$$p/weir ./cmd/weir || exit 1; \
	done
	@go run -C e2e ./cmd/publish --version '$(VERSION)' --image '$(RELEASE_IMAGE)' --time $$(git log -1 --format=%ct) \
		--binaries $(CURDIR)/.out/binaries --licence $(CURDIR)/LICENSE --out $(CURDIR)/$(RELEASE)
	@cat $(RELEASE)/checksums.txt

.PHONY: demo demo-program
demo: PARTS := controlplane prometheus build demo-program $(if $(KEEP),kubectl)
demo: sandbox $(if $(MESH),mesh-$(MESH)) $(if $(CASSANDRA),cassandra) ## Show a bad release rolled back and a good one promoted (KEEP=1 stays up; MESH=istio by istiod and Envoy; CASSANDRA=1 restarts a ring)
	@mkdir -p .out
	@$(BIN)/weir-demo --out .out/demo.json $(if $(KEEP),--keep) $(if $(MESH),--mesh=$(MESH)) $(if $(CASSANDRA),--cassandra)
	@$(if $(MESH)$(CASSANDRA),:,echo "Through Istio's control plane and an Envoy: make demo MESH=istio, which needs Python 3 with pip.")

demo-program:
	@.tools/build.sh $(BIN)/weir-demo "1 minute" e2e ./cmd/demo go build -C e2e -o $(BIN)/weir-demo ./cmd/demo

# BESIDE only computes, and does so while the suites wait.
BESIDE ?= sim

.PHONY: test
test: unit programs ## Run all tests: unit, simulation, end to end on the sandbox
	@.tools/beside.sh '$(MAKE) suites' '$(MAKE) -k $(BESIDE)'

# To compile is most of their work (see .tools/build.sh).
unit lint: export GOGC := 400

.PHONY: unit
unit: ## Run the unit tests of all modules
	$(GOTEST) ./...
	cd e2e && $(GOTEST) $$(go list ./... | grep -v /suites/)
	cd e2e/sandbox && $(GOTEST) ./...

.PHONY: sim
sim: ## Simulate SCHEDULES of Rollouts and RING_SCHEDULES of rings, all invariants checked
	WEIR_SIM_SCHEDULES=$(SCHEDULES) $(GOTEST) -count=1 -timeout 0 -run '$(SIM_TEST)' -v ./rollout/sim
	WEIR_SIM_SCHEDULES=$(RING_SCHEDULES) $(GOTEST) -count=1 -timeout 0 -run '$(SIM_TEST)' -v ./rollout/cassandra/sim

.PHONY: e2e programs suites
e2e: programs ## Run the end-to-end suites on the sandbox
	@$(MAKE) suites

# Everything is compiled before the first suite starts, so that no compiler slows one down.
programs: sandbox build $(foreach w,$(WITH),$($(w).programs))
	@for m in . framework/monitoring/operator $(addprefix suites/,$(SUITE_MODULES) $(filter page,$(WITH))); do GOGC=400 go list -C e2e/$$m -export -test ./... >/dev/null || exit 1; done

suites:
	@$(MAKE) -k -O -j $(LANES) lane-busy lane-calm; failed=$$?; $(MAKE) lane-last && exit $$failed
	@$(foreach w,$(filter-out $(WITH),$(EXTRAS)),echo "Left out: $($(w).about). Run 'make test-$(w)'.";)

lane-%:
	@failed=0; for suite in $($*.lane); do $(MAKE) $$suite || failed=1; done; exit $$failed

PARALLEL   = 4
SUITE_TEST = $(GOTEST) -count=1 -parallel $(PARALLEL) -timeout 30m

suite-%:
	cd e2e && $(SUITE_TEST) ./suites/$*

mesh-suite-%:
	cd e2e && $(SUITE_TEST) ./suites/mesh/$*

module-%:
	cd e2e/suites/$* && $(SUITE_TEST) ./...

paused-%: export WEIR_E2E_HOLD := Paused
paused-release:
	cd e2e && $(SUITE_TEST) -run '$(PAUSED_TESTS)' ./suites/release
paused-outages:
	cd e2e && $(SUITE_TEST) ./suites/outages
paused-%:
	cd e2e/suites/$* && $(SUITE_TEST) ./...

.PHONY: sandbox-tests sandbox-meshes
sandbox-tests:
	$(MAKE) -C e2e/sandbox BIN=$(BIN) test
sandbox-meshes:
	$(MAKE) -C e2e/sandbox BIN=$(BIN) test-mesh test-linkerd

.PHONY: test-mesh
test-mesh: meshes build ## Run the suites on Istio's and Linkerd's control planes (needs Python 3 with pip)
	@$(MAKE) -k $(mesh.suites)

# Traefik as conda-forge builds it: 3.7 obeys canary annotations, and 3.6 does not.
TRAEFIK_VERSIONS := 3.7.1 3.6.12

.PHONY: traefik
traefik: $(TRAEFIK_VERSIONS:%=$(BIN)/traefik-%)

$(BIN)/traefik-%:
	@command -v micromamba >/dev/null || { echo "Traefik comes from conda-forge: install micromamba, or put Traefik $* at $@" >&2; exit 1; }
	@mkdir -p $(BIN) && rm -rf $@.part
	micromamba create --quiet --yes --prefix $@.part --override-channels --channel conda-forge traefik==$*
	@mv $@.part/bin/traefik $@ && rm -rf $@.part

.PHONY: test-ingress
test-ingress: sandbox build traefik ## Run releases through Ingresses with Traefik (needs micromamba)
	@$(MAKE) $(ingress.suites)

suite-ingress: PARALLEL = 6

# The page of 'kubectl weir dashboard' in a browser. What it looks like is left in .out/pictures;
# docs/pictures has copies for the manual.
.PHONY: test-page browser
module-page: export WEIR_PICTURES := $(CURDIR)/.out/pictures
test-page: sandbox build browser ## Use the dashboard by keys alone in a headless Chromium (needs Chromium)
	@$(MAKE) $(page.suites)

browser:
	@command -v chromium chromium-browser google-chrome >/dev/null || { echo "The browser is missing: install the package chromium" >&2; exit 1; }

# Real Cassandra nodes, which run in the sandbox as they are: their jars come from Maven
# Central, 66 MB a version.
CASSANDRA_VERSIONS := 5.0.4 $(if $(ALL),4.0.18 4.1.10 5.0.6)
# e2e/cmd/cassandra/README.md lists the scenarios.
SCENARIOS ?= $(if $(ALL),.*,Check|RestartAll|BadConfiguration|Cut|NodeDiesMeanwhile|BrokenConfigMap|SlowStart)
MAVEN_PLUGIN := org.apache.maven.plugins:maven-dependency-plugin:2.8

.PHONY: cassandra
cassandra: $(CASSANDRA_VERSIONS:%=$(BIN)/cassandra/%) $(if $(ALL),$(BIN)/cass-operator $(BIN)/jmx_prometheus_javaagent.jar)
	@command -v nft >/dev/null || { echo "Cutting the ring's network needs nft: install nftables" >&2; exit 1; }
	@.tools/build.sh $(BIN)/weir-cassandra "1 minute" e2e ./cmd/cassandra go build -C e2e -o $(BIN)/weir-cassandra ./cmd/cassandra

# Fetched once: a new clone must not replace the jars under a running ring.
$(BIN)/cassandra/%:
	@for p in java mvn; do command -v $$p >/dev/null || { echo "Cassandra needs Java 17 and Maven: install openjdk-17-jdk and maven" >&2; exit 1; }; done
	@mkdir -p $(@D) && rm -rf $@.part
	mvn -q -B -f e2e/cmd/cassandra/pom.xml $(MAVEN_PLUGIN):copy-dependencies -Dcassandra.version=$* -DincludeScope=runtime -DoutputDirectory=$@.part
	@rm -rf $@ && mv $@.part $@

$(BIN)/jmx_prometheus_javaagent.jar:
	mvn -q -B -f e2e/cmd/cassandra/pom.xml $(MAVEN_PLUGIN):copy -Dartifact=io.prometheus.jmx:jmx_prometheus_javaagent:0.20.0 -Dmdep.stripVersion -DoutputDirectory=$(@D)

$(BIN)/cass-operator: e2e/cmd/cassandra/build-operator.sh
	$< v1.30.0 $@

.PHONY: test-cassandra
test-cassandra: sandbox build cassandra ## Restart a real Cassandra ring under load (needs Java 17, Maven, nftables and root; ALL=1 for all scenarios)
	@$(MAKE) $(cassandra.suites)

suite-cassandra:
	@tr '|' '\n' <<<'$(SCENARIOS)' | while read -r s; do grep -rqs "^func Test$$s(" e2e/suites/cassandra || { echo "SCENARIOS names $$s, which is no test" >&2; exit 1; }; done
	@mkdir -p .out
	cd e2e && $(GOTEST) -count=1 -timeout 2h -v -artifacts -outputdir $(CURDIR)/.out -run '^Test($(SCENARIOS))$$' ./suites/cassandra

.PHONY: bench
bench: sandbox build ## Measure 200 releases at once and 5,000 idle Rollouts
	@.tools/build.sh $(BIN)/weir-bench "1 minute" e2e ./cmd/bench go build -C e2e -o $(BIN)/weir-bench ./cmd/bench
	@mkdir -p .out
	@$(BIN)/weir-bench --out .out/bench.json

.PHONY: bench-judge
bench-judge: ## Compare the analysis with other judges of canaries, on simulated releases
	@.tools/build.sh $(BIN)/weir-bench-judge "1 minute" e2e ./cmd/judge go build -C e2e -ldflags "-s -X main.version=$(VERSION)" -o $(BIN)/weir-bench-judge ./cmd/judge
	@mkdir -p .out
	@$(BIN)/weir-bench-judge --out .out/judge.json --plots .out

.PHONY: generate
generate: ## Write generated code and CRDs anew
	go generate ./...

.PHONY: tidy
tidy: ## Tidy the module files, and the list of what the decision core depends on
	@.tools/tidy.sh

.PHONY: verify
verify: ## Fail when generated files, module files or texts are not as they should be
	@SIM_TEST='$(SIM_TEST)' PAUSED_TESTS='$(PAUSED_TESTS)' .tools/verify.sh

# The sandbox's control plane is left out: to lint its two files takes the types of
# all of Kubernetes, and gigabytes.
.PHONY: lint linter
linter: $(LINT)
lint: linter ## Run the linters, the import rule among them
	$(LINT) run ./...
	cd e2e && $(LINT) run --config ../.golangci.yml ./...
	cd e2e/sandbox && $(LINT) run --config ../../.golangci.yml ./...
	@$(foreach m,$(SUITE_MODULES) page,(cd e2e/suites/$(m) && $(LINT) run --config ../../../.golangci.yml ./...) &&) true
	@.tools/import-rule.sh $(LINT)

$(LINT):
	@.tools/build.sh $@ "4 minutes" . "" env GOBIN=$(CACHE)/lint go install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(LINT_VERSION)
	@mkdir -p $(BIN) && mv $(CACHE)/lint/golangci-lint $@

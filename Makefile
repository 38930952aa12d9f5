# `make demo` shows a release, `make test` runs the quick tests, `make help` lists the rest.
# Programs for tests go to $(BIN), outside the checkout, so that clones share them.
# All builds and tests use the same compiler flags, so each package is compiled only once.
SHELL    := /bin/bash
CACHE    ?= $(or $(WEIR_CACHE),$(HOME)/.cache/weir)
BIN      := $(CACHE)/bin
VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)
LDFLAGS  := -s -X github.com/weir-dev/weir/cmd/weir/cli.version=$(VERSION)

# The last release. The upgrade suite starts from it, and benchmarks compare with it.
PREVIOUS_RELEASE := 81ceefa5930e

# The container image and the tool that builds it.
IMAGE  ?= weir:$(VERSION)
DOCKER ?= docker

export WEIR_CACHE := $(CACHE)
# Disable cgo, as in the image, so that builds do not depend on a C compiler.
export CGO_ENABLED := 0
# -buildvcs=false: VERSION identifies the commit, even if the go command cannot run git.
# -trimpath: clones produce identical binaries, so they share the build cache.
# -dwarf=false: debug data takes at least an eighth of the compile time.
# -c=1: packages compile side by side already, and more threads only add work.
# GOGC=off: compilers and linkers are short-lived, so they collect garbage only near the memory limit.
GCFLAGS := -dwarf=false -c=1
# These packages compile much faster without inlining, and the controller spends little time in them.
NOT_INLINED := $(addprefix k8s.io/client-go/,applyconfigurations informers kubernetes listers) go.etcd.io sigs.k8s.io/kustomize \
	$(addprefix k8s.io/,apiserver apiextensions-apiserver cli-runtime cloud-provider dynamic-resource-allocation kube-aggregator kubectl kubernetes)
ifeq ($(findstring -toolexec,$(GOFLAGS)),) # Nested makes have the flags already.
export GOFLAGS := $(GOFLAGS) -buildvcs=false -trimpath -ldflags=-s '-toolexec=env GOGC=off GOMEMLIMIT=2GiB' \
	'-gcflags=all=$(GCFLAGS)' $(foreach p,$(NOT_INLINED),'-gcflags=$(p)/...=$(GCFLAGS) -l')
endif
MAKEFLAGS += --no-print-directory

.DEFAULT_GOAL := help
.PHONY: help
help: ## Show this list
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | awk -F ':.*## ' '{printf "  make %-15s %s\n", $$1, $$2}'

.PHONY: build
build: ## Build weir (also as kubectl-weir and kubectl_complete-weir) into the cache
	@.tools/build.sh $(BIN)/weir "2 minutes" . ./cmd/weir go build -ldflags '$(LDFLAGS)' -o $(BIN)/weir ./cmd/weir
	@ln -sf weir $(BIN)/kubectl-weir
	@ln -sf weir $(BIN)/kubectl_complete-weir

.PHONY: image
image: ## Build the container image $IMAGE with $DOCKER (docker, podman, ...)
	@mkdir -p .out/image
	GOOS=linux go build -trimpath -ldflags '-s -w $(LDFLAGS)' -o .out/image/weir ./cmd/weir
	$(DOCKER) build -t $(IMAGE) -f .tools/Dockerfile .out/image

# Release artifacts. Files carry the commit time, so that a release is reproducible.
PLATFORMS ?= linux_amd64 linux_arm64 darwin_amd64 darwin_arm64 windows_amd64
RELEASE   := .out/release
RELEASE_IMAGE ?= weir-dev/weir
# The krew manifest points to the GitHub releases of this repository.
RELEASE_REPOSITORY ?= https://github.com/weir-dev/weir

.PHONY: release
release: ## Build the artifacts of $VERSION, such as v0.2.0: plugins, krew manifest, images, chart, manifests
	@rm -rf $(RELEASE) .out/binaries
	@for p in $(PLATFORMS); do \
		echo "building weir for $$p"; \
		GOOS=$${p%_*} GOARCH=$${p#*_} go build -ldflags '$(LDFLAGS)' -o .out/binaries/$$p/weir ./cmd/weir || exit 1; \
	done
	@go run -C e2e ./cmd/publish --version '$(VERSION)' --image '$(RELEASE_IMAGE)' --time $$(git log -1 --format=%ct) \
		--repository '$(RELEASE_REPOSITORY)' --binaries ../.out/binaries --licence ../LICENSE --out ../$(RELEASE) $(PUBLISH_FLAGS)
	@cat $(RELEASE)/checksums.txt

# The chart is pushed as $(RELEASE_CHARTS)/weir.
RELEASE_CHARTS := $(or $(RELEASE_CHARTS),$(dir $(RELEASE_IMAGE))charts)

.PHONY: push
push: push-tools ## Push and sign the image and chart of make release, with the same $VERSION and $RELEASE_IMAGE (needs micromamba)
	@.tools/push.sh '$(RELEASE)' '$(VERSION)' '$(RELEASE_IMAGE)' '$(RELEASE_CHARTS)'

# The processor of the cluster's nodes, and the platform of the plugin.
NODE_ARCH     = $(shell go env GOHOSTARCH)
host_platform = $(shell go env GOHOSTOS)_$(shell go env GOHOSTARCH)

.PHONY: tutorial
tutorial: ## Build the images, manifests and plugin of the tutorial (NODE_ARCH=amd64 if the nodes differ from this machine)
	@echo "building the sample app"
	@GOOS=linux GOARCH=$(NODE_ARCH) go build -C e2e/sandbox -o ../../.out/shop ./cmd/shop
	@$(MAKE) release VERSION=v0.1.0 RELEASE=.out/tutorial PLATFORMS="$(sort linux_$(NODE_ARCH) $(host_platform))" PUBLISH_FLAGS="--shop ../.out/shop"
	@cp .out/binaries/$(host_platform)/weir .out/tutorial/kubectl-weir

.PHONY: bench
bench: sandbox build previous ## Measure releases, aborts and 10,000 Rollouts (BENCH="--parts releases" selects)
	@.tools/build.sh $(BIN)/weir-bench "1 minute" e2e ./cmd/bench go build -C e2e -o $(BIN)/weir-bench ./cmd/bench
	@mkdir -p .out
	@set -o pipefail; go test -vet=off -run '^$$' -bench . ./rollout/queue | tee .out/bench-queue.txt
	@$(BIN)/weir-bench --out .out/bench.json $(BENCH)

.PHONY: bench-metrics
bench-metrics: ## Analyze the histograms of 20 and 200 pods (needs victoria-metrics)
	@mkdir -p .out
	@set -o pipefail; go test -C e2e -vet=off -run '^$$' -bench . -benchtime 1x ./framework/victoria | tee .out/bench-metrics.txt

.PHONY: bench-counters
bench-counters: ## Check the metric type Counters against its targets, on simulated services
	@mkdir -p .out
	@set -o pipefail; go test -vet=off -run '^$$' -bench 'Counters$$' -benchtime 200x ./metrics/evaluate | tee .out/bench-counters.txt

.PHONY: bench-judge
bench-judge: ## Compare Weir's analysis with other controllers on simulated releases (BENCH="--only ^neighbors/" selects)
	@.tools/build.sh $(BIN)/weir-bench-judge "1 minute" e2e ./cmd/judge go build -C e2e -ldflags "-s -X main.version=$(VERSION)" -o $(BIN)/weir-bench-judge ./cmd/judge
	@mkdir -p .out
	@$(BIN)/weir-bench-judge --out .out/judge.json --plots .out $(BENCH)

.PHONY: generate
generate: ## Regenerate deep copies, CRDs and the reference pages
	go generate ./...

.PHONY: tidy
tidy: ## Tidy the module files and update the decision core's dependency list
	@.tools/tidy.sh

include .tools/programs.mk .tools/demo.mk .tools/tests.mk .tools/test-all.mk .tools/checks.mk .tools/site/site.mk

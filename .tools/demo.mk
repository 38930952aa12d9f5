# The demo, and its cluster, on which make test runs too.

# KUBERNETES is where that cluster comes from: conda-forge, or source, which is newer and takes minutes to compile.
KUBERNETES ?= $(if $(MESH)$(CASSANDRA),source,$(if $(shell command -v micromamba),conda-forge,source))
$(if $(filter conda-forge source,$(KUBERNETES)),,$(error KUBERNETES is "$(KUBERNETES)": use conda-forge or source))

PREBUILT_VERSION := 1.34.3
PREBUILT         := $(BIN)/demo-kubernetes-$(PREBUILT_VERSION)

.PHONY: prebuilt
prebuilt: $(PREBUILT)

$(BIN)/demo-kubernetes-%:
	$(call conda,kubernetes-server kubernetes-node kubernetes-client,bin)

# is_prebuilt is a shell condition, because the download may fail after make has begun.
is_prebuilt = [ $(KUBERNETES) = conda-forge ] && [ -d $(PREBUILT) ]
# on_demo_cluster goes before a command. By default, the prebuilt version has no MutatingAdmissionPolicy.
on_demo_cluster = if $(is_prebuilt); then export WEIR_E2E_KUBERNETES=$(PREBUILT) WEIR_E2E_HOLD=Paused; fi;

conda-forge.notice := Kubernetes comes from conda-forge while Weir compiles. On two cores, a first run takes up to 10 minutes.
source.notice      := Kubernetes is compiled from source. On two cores, a first run takes 7 to 19 minutes$(if $(MESH)$(CASSANDRA), or more, (less with micromamba)).

.PHONY: demo demo-program
demo: ## Show a bad release rolled back and a good one promoted (KEEP=1 stays up; MESH=istio by istiod and Envoy; CASSANDRA=1 restarts a ring)
	@echo "$($(KUBERNETES).notice)"
	@$(MAKE) demo-cluster CLIENT=demo-program WITH_KUBECTL=$(KEEP)
	@$(if $(MESH)$(CASSANDRA),$(MAKE) $(MESH:%=mesh-%) $(if $(CASSANDRA),cassandra))
	@mkdir -p .out
	@$(on_demo_cluster) $(BIN)/weir-demo --out .out/demo.json $(if $(KEEP),--keep) $(if $(MESH),--mesh=$(MESH)) $(if $(CASSANDRA),--cassandra)
	@$(if $(MESH)$(CASSANDRA),:,echo "Through Istio's control plane and an Envoy: make demo MESH=istio, which needs Python 3 with pip.")

demo-program:
	@.tools/build.sh $(BIN)/weir-demo "1 minute" e2e ./cmd/demo go build -C e2e -o $(BIN)/weir-demo ./cmd/demo

# demo-cluster builds the cluster, Weir and the targets in CLIENT. Downloads run beside the first build. Then two
# lanes keep the cores busy while one links. Programs that share many packages are in one lane, or both would compile them.
.PHONY: demo-cluster demo-downloads demo-servers demo-clients
demo-cluster:
	@$(MAKE) preflight
	@$(MAKE) -j 2 -o preflight runner demo-downloads
	@$(MAKE) -j 2 demo-servers demo-clients

demo-downloads:
ifeq ($(KUBERNETES),conda-forge)
	@$(MAKE) -s prebuilt || echo "The download failed, so Kubernetes is compiled from source. That takes up to 9 minutes more."
endif
	@FETCH_ONLY=1 $(MAKE) etcd prometheus $$($(is_prebuilt) || echo controlplane) build $(filter demo-program,$(CLIENT))

demo-servers:
	@for part in etcd prometheus $$($(is_prebuilt) || echo controlplane $(if $(WITH_KUBECTL),kubectl)); do $(MAKE) $$part || exit; done

demo-clients:
	@for part in build $(CLIENT); do $(MAKE) $$part || exit; done

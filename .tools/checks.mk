# Checks that read the code without running it.

.PHONY: verify
verify: ## Check generated files, module files and forbidden references
	@.tools/verify.sh

# Skip the sandbox's control plane: linting it type-checks all of Kubernetes, which takes gigabytes.
# The suite aws would add the AWS SDK, which takes minutes.
LINT_MODULES := . e2e e2e/sandbox $(patsubst %/go.mod,%,$(filter-out %/aws/go.mod,$(wildcard e2e/suites/*/go.mod)))

# The linter analyzes all libraries again for each module, unless a workspace joins them.
LINT_WORK := $(CURDIR)/.out/lint.work
.PHONY: lint
lint: export GOGC := 400
lint: export GOMEMLIMIT := 10GiB
lint: $(LINT) ## Run the linters, including the import rules
	@mkdir -p .out && rm -f $(LINT_WORK) && GOWORK=$(LINT_WORK) go work init $(abspath $(LINT_MODULES))
	@GOWORK=$(LINT_WORK) $(LINT) run $(LINT_MODULES:%=./%/...)
	@.tools/import-rule.sh $(LINT)

.PHONY: vulncheck
vulncheck: $(GOVULNCHECK) ## Fail if the product calls code with a known vulnerability (needs the internet)
	@$(GOVULNCHECK) ./...

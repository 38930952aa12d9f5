# Checks that read the code without running it.

.PHONY: verify
verify: ## Fail when generated files, module files or texts are not as they should be
	@.tools/verify.sh

# The sandbox's control plane is left out: to lint its few files takes the types of
# all of Kubernetes, and gigabytes.
LINT_MODULES := . e2e e2e/sandbox $(patsubst %/go.mod,%,$(wildcard e2e/suites/*/go.mod))

.PHONY: lint linter
linter: $(LINT)
lint: export GOGC := 400
lint: linter ## Run the linters, the import rule among them
	@for module in $(LINT_MODULES); do (cd $$module && $(LINT) run --config $(CURDIR)/.golangci.yml ./...) || exit 1; done
	@.tools/import-rule.sh $(LINT)

.PHONY: apidiff
apidiff: $(APIDIFF) $(PREVIOUS) ## Fail if the exported Go API breaks that of the last release
	@.tools/apidiff.sh $(APIDIFF) $(PREVIOUS)

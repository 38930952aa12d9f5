# The manual as a web site, built by Zensical.

PYTHON   ?= python3
ZENSICAL := $(BIN)/zensical-$(firstword $(shell cksum .tools/site/requirements.txt))

.PHONY: site site-serve
site: export PYTHONPATH := $(ZENSICAL)
site: $(ZENSICAL) ## Build the manual's site into .out/site, and fail on any warning (needs Python 3.11 with pip)
	@rm -rf .out/site .out/site-source
	@$(PYTHON) .tools/site/stage.py .out/site-source '$(RELEASE_REPOSITORY)'
	@$(PYTHON) -m zensical build --strict --config-file .out/site-source/config.yml
	@mv .out/site-source/site .out/site

site-serve: site ## Build the site, and serve it on localhost
	@$(PYTHON) -m http.server --bind 127.0.0.1 --directory .out/site $(PORT)

$(ZENSICAL):
	@$(PYTHON) -c 'import sys, pip; sys.exit(sys.version_info < (3, 11))' 2>/dev/null || \
		{ echo "the site needs Python 3.11 or later with pip: install it, or name it with PYTHON=..." >&2; exit 1; }
	@rm -rf $@.part
	$(PYTHON) -m pip install --quiet --no-deps --no-compile --only-binary :all: --target $@.part -r .tools/site/requirements.txt
	@mv $@.part $@

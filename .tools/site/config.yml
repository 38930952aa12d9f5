# Zensical's settings. stage.py adds the navigation and the link to the repository.
# The site loads nothing from other hosts, so it has no web fonts, and no repo_url, which asks GitHub for stars.
site_name: Weir
site_description: Progressive delivery for Kubernetes
site_url: !ENV [SITE_URL, "http://127.0.0.1:8000/"]
copyright: Licensed under Apache-2.0
extra_css: [style.css]
theme:
  font: false
  logo: icon.svg
  favicon: icon.svg
  features: [content.code.copy, navigation.footer, navigation.path, search.highlight, toc.follow]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: lucide/sun, name: Switch to dark mode}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: lucide/moon, name: Switch to light mode}
validation:
  invalid_links: true
  invalid_link_anchors: true
# Only syntax that GitHub has too, and the same anchors.
markdown_extensions:
  - tables
  - sane_lists
  - pymdownx.escapeall
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

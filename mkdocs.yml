# SPDX-License-Identifier: GPL-2.0-or-later
# The documentation site, built by `make site`. It must work with the MkDocs and Material versions of
# Debian 12 and 13, and must not load anything from the network.
site_name: redis-ha-agents
site_description: High availability for Redis and Valkey on Pacemaker
copyright: >-
  Redis is a trademark of Redis Ltd., and Valkey of LF Projects, LLC.
  This project is not affiliated with or endorsed by either.
site_dir: build/site
use_directory_urls: false

hooks:
  - docs/mkdocs_hooks.py

plugins:
  - search:
      # By default, Material 9 treats punctuation as part of a word and does not find "(STONITH)".
      separator: '[\s\-,:;()]+'

theme:
  name: material
  font: false
  features:
    - content.tabs.link
    - navigation.tabs
    - navigation.top
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle:
        icon: material/weather-night
        name: Switch to dark mode
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue
      toggle:
        icon: material/weather-sunny
        name: Switch to light mode

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - pymdownx.tabbed:
      alternate_style: true
  - toc:
      permalink: true

nav:
  - Start:
      - index.md
      - tutorial.md
      - concepts.md
      - guarantees.md
  - Set up:
      - setup.md
      - ansible.md
      - haproxy.md
      - security.md
      - clients.md
      - migration.md
  - Operate:
      - troubleshooting.md
      - runbooks/alerts.md
      - runbooks/operations.md
      - runbooks/recovery.md
  - Reference:
      - reference/commands.md
      - reference/findings.md
      - Resource agents:
          - reference/redis-agent.md
          - reference/haproxy-agent.md
          - reference/sentinel-agent.md
          - reference/vrrp-agent.md
      - interfaces.md
      - platforms.md
      - Examples:
          - crm-examples/README.md
          - crm-examples/three-nodes/README.md
          - crm-examples/five-nodes/README.md
          - crm-examples/addresses/README.md
          - crm-examples/rules/README.md
      - SECURITY.md
      - NEWS.md
  - Internals:
      - dev/architecture.md
      - dev/protocol.md
      - dev/pacemaker.md
      - dev/formats.md
      - dev/bench.md
      - dev/building.md
      - tests/lab/README.md
      - tests/apps/README.md
      - CONTRIBUTING.md

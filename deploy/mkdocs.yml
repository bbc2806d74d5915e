# SPDX-License-Identifier: Apache-2.0
#
# The manual as a site with search. `mkdocs build -f deploy/mkdocs.yml` writes it to build/site.
site_name: gtm manual
site_dir: ../build/site
strict: true
use_directory_urls: false
hooks: [mkdocs_hooks.py]
theme:
  name: material # Debian 12 ships the built-in theme readthedocs without two of its scripts
  font: false # the theme would load its fonts from another host
  features: [navigation.tabs, navigation.sections, toc.integrate] # one sidebar leaves room for wide output
markdown_extensions:
  - toc: {permalink: true}

nav:
  - Home: index.md
  - Start:
      - Concepts: start/concepts.md
      - When to use gtm: start/when-to-use.md
      - Install: start/install.md
      - Set up three regions: start/three-regions.md
      - A first cluster: start/first-cluster.md
      - A first database failover: start/first-database.md
      - A first MariaDB or MySQL failover: start/first-mysql.md
  - Guides:
      - Traffic and DNS:
          - Steer traffic: guides/steering.md
          - Set up health checks: guides/health-checks.md
          - Steer to cloud load balancers: guides/load-balancers.md
          - Manage records and delegate a zone: guides/dns-records.md
          - Sign a zone with DNSSEC: guides/dnssec.md
          - Move a signed domain: guides/dnssec-move.md
          - Migrate a zone to gtm: guides/migrate.md
          - Keep your DNS provider: guides/dns-provider.md
      - Databases:
          - Fail over PostgreSQL: guides/postgresql.md
          - Test your backups: guides/restore-drills.md
          - Connect clients and poolers: guides/clients.md
          - Find out whether a commit went through: guides/commit-outcome.md
          - Two data centres: guides/two-data-centres.md
          - Undo a bad migration: guides/undo.md
          - Fail over Redis: guides/redis.md
          - Fail over Patroni clusters: guides/patroni.md
      - Regions and capacity:
          - Evacuate a region: guides/evacuate-a-region.md
          - Empty a region with HAProxy: guides/haproxy.md
          - Rehearse with drills: guides/drills.md
          - Automate a runbook: guides/runbooks.md
          - Include object storage and queues: guides/storage.md
          - Check your headroom: guides/capacity.md
          - Keep headroom with an autoscaler: guides/autoscaling.md
      - Running gtm:
          - Set up alerts: guides/alerts.md
          - Set up single sign-on: guides/sso.md
          - Apply the configuration from git: guides/gitops.md
          - Announce an anycast address: guides/anycast.md
          - Run gtm on Kubernetes: guides/kubernetes.md
  - Operations:
      - Production checklist: operations/checklist.md
      - On call: operations/on-call.md
      - Problems: problems.md
      - Daily operations: operations/operate.md
      - Hosts: operations/hosts.md
      - People: operations/people.md
      - Web UI: operations/web-ui.md
      - Prometheus and Grafana: monitoring.md
      - Traces and debug bundles: operations/traces.md
      - Database members: operations/members.md
      - PostgreSQL backups: operations/backups.md
      - Upgrades: operations/upgrades.md
      - Debian 12 to 13: operations/debian-upgrade.md
      - Disaster recovery: operations/disaster.md
  - Reference:
      - Traffic and DNS:
          - Steering: reference/steering.md
          - Health checks: reference/health.md
          - Resolved endpoints: reference/resolved-endpoints.md
          - Status endpoints: reference/status-endpoints.md
          - Zones and transfers: reference/zones.md
          - Written records: reference/records.md
          - DNSSEC: reference/dnssec.md
          - Importing zones: reference/import.md
      - Databases:
          - Failover and switchover: reference/databases.md
          - Fencing and split brain: reference/fencing.md
          - Unresponsive primaries: reference/unresponsive.md
          - A slow primary: reference/slow-primary.md
          - What adoption changes: reference/adoption.md
          - Rewind and rebuild: reference/rejoin.md
          - Clients after a move: reference/client-sessions.md
          - Delayed members and undo: reference/undo.md
          - The WAL keeper: reference/wal-keeper.md
          - A log voter: reference/log-voter.md
          - Logical replication: reference/logical-replication.md
          - Failover records: reference/failover-records.md
          - MySQL and MariaDB: reference/mysql.md
          - The database proxy: reference/database-proxy.md
          - Connection strings: reference/connection-strings.md
          - Redis and Valkey: reference/redis.md
          - Patroni: reference/patroni.md
          - Transaction pooling: reference/transaction-pooling.md
          - Your own data store: reference/own-store.md
          - Key-value store: reference/kv.md
      - Regions:
          - Evacuation and failure domains: reference/regions.md
          - Drills: reference/drills.md
          - Restore drills: reference/restore-drills.md
          - Runbooks: reference/plans.md
          - Safety rules: reference/rules.md
          - Network latency: reference/distance.md
      - Capacity:
          - Capacity and rebalancing: reference/capacity.md
          - Load sources: reference/load.md
          - Impaired regions: reference/impaired-regions.md
          - The capacity table: reference/capacity-table.md
          - Forecasts and signals: reference/forecasts.md
          - Scaling targets: reference/fleets.md
          - Scaling providers and Kubernetes: reference/providers.md
          - Scaling on AWS: reference/aws.md
          - Your own scaling provider: reference/own-provider.md
          - Costs and instance mix: reference/costs.md
          - Recovery objectives: reference/recovery-objectives.md
      - Running gtm:
          - Setup commands: reference/setup.md
          - Join tokens and renewal: reference/renewal.md
          - Configuration rollout: reference/rollout.md
          - Doctor and certificate list: reference/doctor.md
          - Security: reference/security.md
          - Alerts: reference/alerts.md
          - Outgoing proxy: reference/proxy.md
          - Container image and Helm chart: reference/kubernetes.md
      - About gtm:
          - Glossary: reference/glossary.md
          - Benchmarks: reference/figures.md
          - What was tested: reference/tested.md
          - Changelog: changelog.md
  - Contributing:
      - Contributing to gtm: contributing/CONTRIBUTING.md
      - The etcd client library: contributing/etcdc.md

# How Prometheus reads gtm; see ../docs/monitoring.md. Each node file needs metrics: {listen: "ADDRESS:9153"}.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [gtm.rules.yaml]

alerting:
  alertmanagers:
    - static_configs: [{targets: ["192.0.2.90:9093"]}]

scrape_configs:
  # One job for all nodes of an installation. The rules know it by its name: gtm, or one that ends in -gtm or /gtm.
  - job_name: gtm
    # gtm's own labels (region, pool, name, ...) win over those that you give to targets.
    honor_labels: true
    static_configs:
      - targets: ["192.0.2.11:9153", "198.51.100.11:9153", "203.0.113.11:9153"]

# For Grafana's folder provisioning/dashboards; see ../docs/monitoring.md. The dashboards ask for a Prometheus data source themselves.
apiVersion: 1
providers:
  - name: gtm
    folder: gtm
    type: file
    allowUiUpdates: false
    options:
      path: /usr/share/doc/gtmd/grafana/dashboards

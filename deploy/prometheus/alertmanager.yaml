# Routes for gtm.rules.yaml; see ../docs/monitoring.md. Put your own receivers in.
route:
  receiver: tickets
  group_by: [job, alertname, name] # twenty pools that are down are one message
  routes:
    # First, so that it wakes nobody. The receiver is a service elsewhere that calls you when five minutes pass without a message.
    - matchers: [alertname = GTMDeadMan]
      receiver: dead-man
      group_wait: 0s
      group_interval: 1m
      repeat_interval: 50s # less than group_interval: a message at each of its turns
    - matchers: [severity = critical]
      receiver: pager
      group_wait: 10s

receivers:
  - name: dead-man
    # "Resolved" would count as a sign of life.
    webhook_configs: [{url: "https://heartbeat.example.com/gtm", send_resolved: false}]
  - name: pager
    webhook_configs: [{url: "https://pager.example.com/gtm"}]
  - name: tickets
    webhook_configs: [{url: "https://tickets.example.com/gtm"}]

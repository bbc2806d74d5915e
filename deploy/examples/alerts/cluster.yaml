# Who is notified of gtm's problems: docs/guides/alerts.md. The secret files are next to each node file, and are never uploaded.
regions: [{name: us-east}, {name: eu-west}]

alerts:
  # The person on call, and the second line if nobody has acknowledged the alert for half an hour.
  - match: {severity: critical}
    to:
      - {name: on-call, format: pagerduty, key: {file: pagerduty.key}}
      - {name: second-line, format: pagerduty, key: {file: second-line.key}, after: 30m}

  # The team's channel: critical problems and warnings that last two minutes, with reminders.
  - match: {except: [CertificateExpiresSoon]}
    wait: 2m
    escalate: [1h, 4h]
    to: [{name: channel, format: slack, webhook: {file: slack.url}}]

  # The database team has its own route.
  - match: {subject: "group/*"}
    to: [{name: databases, format: alertmanager, webhook: "http://192.0.2.9:9093"}]

  # A ticket: open-ticket is a program in exec_dir, and reads the message from standard input.
  - match: {name: [CertificateExpiresSoon, DiskNearlyFull]}
    to: [{name: tickets, command: [open-ticket, --queue, ops]}]

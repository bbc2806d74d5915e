# Rules for gtm, for Prometheus 2.42 or later; ../docs/monitoring.md explains each, and how to set the address of the links.
# gtmd decides what a problem is. These rules pass that on, once however many nodes say it, and add what it cannot say of itself.
groups:
  # One group: the alerts read what was recorded in the same turn.
  - name: gtm
    rules:
      # The name and region that a target gave within a day. Exactly one series for each, also when it is scraped twice or its
      # labels change: a second one would fail every rule that joins with it.
      - record: gtm:node:info
        expr: |
          topk by (job, instance) (1, group by (job, instance, node_name, node_region) (
            gtm_node_info or on (job, instance) last_over_time(gtm_node_info[1d])
          ))

      - record: gtm:node:up
        expr: |
          up{job=~"(.*[-/])?gtmd?"} * on (job, instance) group_left (node_name, node_region) gtm:node:info
          or on (job, instance) up{job=~"(.*[-/])?gtmd?"}

      # Problems that follow from no other.
      - record: gtm:problem:node
        expr: |
          max by (job, node_name, name, severity, subject, title) (
            gtm_problem_info{because_of=""} * on (job, instance) group_left (node_name) gtm:node:info
          )

      # An upgrade and its way back are two starts.
      - record: gtm:node:restarting
        expr: |
          changes(process_start_time_seconds{job=~"(.*[-/])?gtmd?"}[30m]) >= 4

      # The wait lets a cause show before what follows from it; one lost scrape ends no alert.
      - alert: GTMProblemCritical
        expr: |
          count by (job, name, subject) (gtm:problem:node{severity="critical"})
        for: 30s
        keep_firing_for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ with query (printf "gtm:problem:node{job=%q,name=%q,subject=%q}" $labels.job $labels.name $labels.subject) }}{{ or (. | first | label "title") $labels.name }}{{ end }}
          description: >-
            {{ $labels.name }}{{ with $labels.subject }} of {{ . }}{{ end }}, reported by
            {{- range query (printf "gtm:problem:node{job=%q,name=%q,subject=%q}" $labels.job $labels.name $labels.subject) | sortByLabel "instance" | sortByLabel "node_name" }}
            {{ or .Labels.node_name .Labels.instance }}{{ end }}.
            "gtmctl problems" on any node has the detail and the next step.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/problems.md#{{ $labels.name | toLower }}

      - alert: GTMProblemWarning
        expr: |
          count by (job, name, subject) (gtm:problem:node{severity="warning"})
        for: 5m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ with query (printf "gtm:problem:node{job=%q,name=%q,subject=%q}" $labels.job $labels.name $labels.subject) }}{{ or (. | first | label "title") $labels.name }}{{ end }}
          description: >-
            {{ $labels.name }}{{ with $labels.subject }} of {{ . }}{{ end }}, reported by
            {{- range query (printf "gtm:problem:node{job=%q,name=%q,subject=%q}" $labels.job $labels.name $labels.subject) | sortByLabel "instance" | sortByLabel "node_name" }}
            {{ or .Labels.node_name .Labels.instance }}{{ end }}.
            "gtmctl problems" on any node has the detail and the next step.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/problems.md#{{ $labels.name | toLower }}

      # For each job that had nodes within a day: another installation must not stand in for it. Else once, without a job; a
      # neighbour such as etcd-gtm, which answers and is no gtmd, does not count.
      - alert: GTMAbsent
        expr: |
          group by (job) (last_over_time(gtm_build_info[1d]) unless on (job) gtm:node:up unless on (instance) gtm:node:up)
          or on () absent(gtm:node:up == 0 or gtm_build_info)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            Prometheus does not watch gtm
          description: >-
            A failed node would go unnoticed. The job is missing, its discovery finds nothing, or its name neither is gtm nor
            ends in -gtm or /gtm.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmabsent

      - alert: GTMDown
        expr: |
          max by (job) (gtm:node:up) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            No node of {{ $labels.job }} answers Prometheus
          description: >-
            All nodes are down, or Prometheus is cut off from them. Query one of them with dig.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmdown

      # Not while gtm itself says that the region is out: that is the same incident. A region whose targets are gone
      # has none that is down: it counts while the intent has it.
      - alert: GTMRegionSilent
        expr: |
          group by (job, node_region) (
            gtm:node:up{node_region!=""}
            or gtm:node:info and on (job, node_region) label_replace(gtm_region_state, "node_region", "$1", "region", "(.*)")
          )
          and on (job) max by (job) (gtm:node:up) == 1
          unless on (job, node_region) gtm:node:up == 1
          unless on (job, node_region) label_replace(gtm_problem_info{name="RegionDown"}, "node_region", "$1", "subject", "region/(.*)")
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            No node in {{ $labels.node_region }} answers Prometheus
          description: >-
            The other regions answer, and do not report {{ $labels.node_region }} as down. Its nodes are down, or only
            Prometheus cannot reach them.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmregionsilent

      - alert: GTMNodeDown
        expr: |
          gtm:node:up == 0
          and on (job) max by (job) (gtm:node:up) == 1
          unless on (job, node_region) max by (job, node_region) (gtm:node:up{node_region!=""}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ or $labels.node_name $labels.instance }} does not answer Prometheus
          description: >-
            {{ $labels.instance }} cannot be scraped, while other nodes can. Its problems may go unnoticed.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmnodedown

      - alert: GTMRestarting
        expr: |
          count by (job) (gtm:node:restarting)
        labels: {severity: warning}
        annotations:
          summary: >-
            Nodes of {{ $labels.job }} keep restarting
          description: >-
            Four starts or more in 30 minutes:
            {{- range query (printf "gtm:node:restarting{job=%q}" $labels.job) | sortByLabel "instance" }}
            {{ .Labels.instance }}{{ end }}.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmrestarting

      - alert: GTMServfailHigh
        expr: |
          sum by (job) (rate(gtm_dns_responses_total{rcode="servfail"}[2m])) / sum by (job) (rate(gtm_dns_responses_total[2m])) > 0.02
          and sum by (job) (rate(gtm_dns_responses_total{rcode="servfail"}[2m])) > 0.1
        for: 3m
        keep_firing_for: 2m
        labels: {severity: critical}
        annotations:
          summary: >-
            {{ $value | humanizePercentage }} of the answers of {{ $labels.job }} are SERVFAIL
          description: >-
            Users cannot resolve some names. The dashboard Traffic shows on which nodes.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmservfailhigh

      # The hours before may have been counted under another address: pods get a new one with every start.
      - alert: GTMQueriesStopped
        expr: |
          sum by (job, node_region) (
            rate(gtm_dns_requests_total[5m]) * on (job, instance) group_left (node_region) gtm:node:info
            and on (job, instance) gtm_node_info
            unless on (job, instance) gtm_node_drained == 1
          ) < 0.02 * (
            sum by (job, node_region) (
              rate(gtm_dns_requests_total[6h] offset 10m) * on (job, instance) group_left (node_name, node_region) gtm:node:info
              unless on (job, node_name) (gtm:node:info and on (job, instance) gtm_node_drained == 1)
            ) > 1
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Queries no longer reach the nodes in {{ $labels.node_region }}
          description: >-
            The nodes run and are not drained, but get less than 2 % of the queries of the six hours before. Check
            firewalls, load balancers, routes and the delegation.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmqueriesstopped

      - alert: GTMFilesRunOut
        expr: |
          process_open_fds{job=~"(.*[-/])?gtmd?"} / process_max_fds > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.instance }} is running out of file descriptors
          description: >-
            {{ $value | humanizePercentage }} are in use. When none is left, health checks and TCP connections fail.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmfilesrunout

      - alert: GTMVersionsDiffer
        expr: |
          count by (job) (count by (job, version) (gtm_build_info)) > 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: >-
            An upgrade of {{ $labels.job }} was left half done
          description: >-
            Nodes have run different versions for a day. Upgrade the older ones.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmversionsdiffer

      # Every label that a rule or a dashboard reads; PromQL has no pattern for the names of labels.
      - alert: GTMLabelsRenamed
        expr: |
          count by (job) (
            {__name__=~"gtm_.+",exported_action!=""} or {__name__=~"gtm_.+",exported_ahead!=""} or {__name__=~"gtm_.+",exported_because_of!=""}
            or {__name__=~"gtm_.+",exported_code!=""} or {__name__=~"gtm_.+",exported_drill!=""} or {__name__=~"gtm_.+",exported_endpoint!=""}
            or {__name__=~"gtm_.+",exported_fleet!=""} or {__name__=~"gtm_.+",exported_gate!=""} or {__name__=~"gtm_.+",exported_group!=""}
            or {__name__=~"gtm_.+",exported_kind!=""} or {__name__=~"gtm_.+",exported_lost!=""} or {__name__=~"gtm_.+",exported_member!=""}
            or {__name__=~"gtm_.+",exported_mode!=""} or {__name__=~"gtm_.+",exported_monitor!=""} or {__name__=~"gtm_.+",exported_name!=""}
            or {__name__=~"gtm_.+",exported_node_name!=""} or {__name__=~"gtm_.+",exported_node_region!=""} or {__name__=~"gtm_.+",exported_peer!=""}
            or {__name__=~"gtm_.+",exported_plan!=""} or {__name__=~"gtm_.+",exported_pool!=""} or {__name__=~"gtm_.+",exported_proto!=""}
            or {__name__=~"gtm_.+",exported_qtype!=""} or {__name__=~"gtm_.+",exported_rcode!=""} or {__name__=~"gtm_.+",exported_region!=""}
            or {__name__=~"gtm_.+",exported_result!=""} or {__name__=~"gtm_.+",exported_severity!=""} or {__name__=~"gtm_.+",exported_state!=""}
            or {__name__=~"gtm_.+",exported_subject!=""} or {__name__=~"gtm_.+",exported_tier!=""} or {__name__=~"gtm_.+",exported_title!=""}
            or {__name__=~"gtm_.+",exported_version!=""} or {__name__=~"gtm_.+",exported_call!=""}
          )
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            Labels of the targets of {{ $labels.job }} hide those of gtm
          description: >-
            Dashboards and alerts show wrong nodes, regions, pools or problems. Set honor_labels: true in the job.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmlabelsrenamed

      # These two are of the sidecar, gtmctl external-dns, in whatever job it is scraped.
      - alert: GTMExternalDNSRefused
        expr: |
          max by (job, instance) (gtm_external_dns_names_refused) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            gtm refuses {{ $value }} of the names that external-dns asks for
          description: >-
            The records of those names are missing or out of date. The log of the sidecar {{ $labels.instance }} says which, and why.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmexternaldnsrefused

      # A refused name fails its apply, too. The wait is longer than the window, so that one failure is no alert.
      - alert: GTMExternalDNSFailing
        expr: |
          group by (job, instance) (
            rate(gtm_external_dns_requests_total{result="failed"}[10m]) > 0
            unless on (job, instance, call) rate(gtm_external_dns_requests_total{result="ok"}[10m]) > 0
            unless on (job, instance, call) label_replace(gtm_external_dns_names_refused > 0, "call", "apply", "", "")
          )
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: >-
            external-dns cannot read or write the records in gtm
          description: >-
            The sidecar {{ $labels.instance }} returns only errors, so records no longer follow Kubernetes. Its log says why.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmexternaldnsfailing

      - alert: GTMDeadMan
        expr: |
          vector(1)
        labels: {severity: none}
        annotations:
          summary: >-
            Alerts about gtm can reach you
          description: >-
            This alert always fires. Send it to an outside service that calls you when the alert stops arriving.
          runbook_url: >-
            {{ with query "gtm:docs:info" }}{{ . | first | label "url" }}{{ else }}file:///usr/share/doc/gtmd/docs{{ end }}/monitoring.md#gtmdeadman

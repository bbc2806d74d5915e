# SPDX-License-Identifier: Apache-2.0
"""Panels and dashboards as Grafana stores them. What they show is in make_dashboards.py."""
from dataclasses import dataclass, field
from typing import Any

Json = dict[str, Any]
States = dict[int, tuple[str, str]]  # value → word, colour

VERSION = "0.4"  # of the gtmd that these are made for; patch releases change no metric
SOURCE = {"type": "prometheus", "uid": "${datasource}"}
# The labels of gtm that a panel or a rule reads.
LABELS = ("action ahead because_of call code drill endpoint fleet gate group kind lost member mode monitor name node_name node_region peer plan "
          "pool proto qtype rcode region result severity state subject tier title version").split()
WIDTH, HEIGHT = 24, 8
TO_NODE = {"title": "This node", "url": "/d/gtm-node?${datasource:queryparam}&${job:queryparam}&${__url_time_range}"
                                        "&var-node=${__field.labels.node_name}"}


@dataclass
class Panel:
    kind: str
    title: str
    about: str
    queries: dict[str, str]  # legend → PromQL
    defaults: Json
    options: Json
    instant: bool = False
    more: Json = field(default_factory=dict)

    def json(self) -> Json:
        links = {"links": [TO_NODE]} if any("{{node_name}}" in legend for legend in self.queries) else {}
        targets = [{"refId": chr(ord("A") + i), "datasource": SOURCE, "expr": expr, "legendFormat": legend, "instant": self.instant,
                    "range": not self.instant, "format": "table" if self.kind == "table" else "time_series"}
                   for i, (legend, expr) in enumerate(self.queries.items())]
        return {"type": self.kind, "title": self.title, "description": self.about, "datasource": SOURCE, "targets": targets,
                "fieldConfig": {"defaults": {**self.defaults, **links}, "overrides": []}, "options": self.options, **self.more}


def mappings(states: States) -> list[Json]:
    return [{"type": "value", "options": {str(n): {"text": word, "color": colour, "index": i}
                                          for i, (n, (word, colour)) in enumerate(states.items())}}]


def steps(first: str, *further: tuple[float, str]) -> Json:
    return {"mode": "absolute", "steps": [{"value": None, "color": first}, *({"value": at, "color": colour} for at, colour in further)]}


def graph(title: str, unit: str, about: str, queries: dict[str, str], stack: bool = False, signed: bool = False) -> Panel:
    custom = {"fillOpacity": 30 if stack else 0, "showPoints": "never", "stacking": {"mode": "normal" if stack else "none", "group": "A"}}
    return Panel("timeseries", title, about, queries, {"unit": unit, "custom": custom, **({} if signed else {"min": 0})},
                 {"legend": {"showLegend": True, "displayMode": "list", "placement": "bottom", "calcs": []},
                  "tooltip": {"mode": "multi", "sort": "desc"}})


def stat(title: str, unit: str, about: str, queries: dict[str, str], colours: Json | None = None, states: States | None = None,
         text: str = "auto") -> Panel:
    """The value now: the last one of a range would go on showing a node that is gone."""
    defaults = {"unit": unit, "color": {"mode": "thresholds"}, "thresholds": colours or steps("text"), "mappings": mappings(states) if states else []}
    return Panel("stat", title, about, queries, defaults,
                 {"reduceOptions": {"calcs": ["lastNotNull"], "values": False}, "colorMode": "value", "graphMode": "none",
                  "textMode": "value_and_name" if text == "auto" and "{{" in "".join(queries) else text,
                  "justifyMode": "auto", "orientation": "auto"}, instant=True)


def timeline(title: str, about: str, queries: dict[str, str], states: States) -> Panel:
    # With the colour mode "thresholds" this panel would show ranges instead of the words.
    return Panel("state-timeline", title, about, queries, {"color": {"mode": "fixed", "fixedColor": "text"}, "mappings": mappings(states)},
                 {"mergeValues": True, "showValue": "auto", "rowHeight": 0.9, "tooltip": {"mode": "single", "sort": "none"},
                  "legend": {"showLegend": False, "displayMode": "list", "placement": "bottom", "calcs": []}})


def table(title: str, about: str, expr: str, columns: list[str], value: str | None, empty: str) -> Panel:
    organize = {"excludeByName": {"Time": True, "Value": value is None}, "renameByName": {"Value": value or ""},
                "indexByName": {name: i for i, name in enumerate([*columns, "Value"])}}
    return Panel("table", title, about, {"": expr}, {"noValue": empty},
                 {"showHeader": True, "sortBy": [{"displayName": columns[0]}]}, instant=True,
                 more={"transformations": [{"id": "organize", "options": organize}]})


def banner() -> Panel:
    """Why panels may be empty or wrong. It has data whatever Prometheus holds."""
    info = 'gtm_build_info{job="$job"}'
    other = f'count by (version) (gtm_build_info{{job="$job",version!~"{VERSION.replace(".", "[.]")}[.].*"}})'
    renamed = " or ".join(f'{{__name__=~"gtm_.+",job="$job",exported_{label}!=""}}' for label in LABELS)
    cases = [
        f'label_replace({other}, "says", "Made for gtm {VERSION}, but nodes run $1: import the dashboards of that version", "version", "(.*)")',
        f'label_replace(count({renamed}), "says", "Labels of the targets hide those of gtm: set honor_labels in Prometheus", "", "")',
        f'label_replace(count(absent({info})), "says", "No gtmd is scraped in this job of this data source", "", "")']
    fine = f'label_replace(vector(0), "says", "These dashboards fit the nodes: gtm {VERSION}", "", "")'
    panel = stat("", "none", "", {"{{says}}": f"({' or '.join(cases)}) or on () {fine}"}, steps("transparent", (1, "red")), text="name")
    panel.options.update({"colorMode": "background", "text": {"titleSize": 14, "valueSize": 14}})
    return panel


def variable(name: str, label: str, query: str, multi: bool = False) -> Json:
    every = {"allValue": ".*", "current": {"selected": True, "text": ["All"], "value": ["$__all"]}} if multi else {}
    return {"type": "query", "name": name, "label": label, "datasource": SOURCE, "query": query, "refresh": 2, "sort": 1,
            "multi": multi, "includeAll": multi, **every}


def dashboard(uid: str, title: str, variables: list[Json], rows: list[str | list[Panel]]) -> Json:
    """rows: a heading, or the panels that share a line."""
    placed: list[Json] = []
    y = 0
    lines: list[str | list[Panel]] = [[banner()], *rows]
    for row in lines:
        if isinstance(row, str):
            height = 1
            placed.append({"type": "row", "title": row, "collapsed": False, "panels": [], "gridPos": {"x": 0, "y": y, "w": WIDTH, "h": 1}})
        else:
            height, width = 2 if y == 0 else 4 if all(p.kind == "stat" for p in row) else HEIGHT, WIDTH // len(row)
            placed += [{**p.json(), "gridPos": {"x": i * width, "y": y, "w": width, "h": height}} for i, p in enumerate(row)]
        y += height
    source = {"type": "datasource", "name": "datasource", "label": "Data source", "query": "prometheus"}
    return {"uid": uid, "title": f"gtm / {title}", "description": f"Made for gtm {VERSION}.", "tags": ["gtm"], "schemaVersion": 39,
            "editable": False, "graphTooltip": 1, "refresh": "30s", "time": {"from": "now-3h", "to": "now"}, "timezone": "browser",
            "links": [{"type": "dashboards", "title": "gtm", "tags": ["gtm"], "asDropdown": False, "includeVars": True, "keepTime": True,
                       "targetBlank": False, "icon": "dashboard", "tooltip": ""}],
            "templating": {"list": [source, variable("job", "Installation", "label_values(gtm_build_info, job)"), *variables]},
            "panels": [{"id": i + 1, **panel} for i, panel in enumerate(placed)]}

# SPDX-License-Identifier: Apache-2.0
"""A lost region beside other ways (bench_capacity), the instance mix (bench_mix) and forecasts (bench_forecast).

The loss is a model in virtual time, which prints its assumptions. It has no forecast, which would raise gtm's minimums earlier.
The made series swings by a factor of four each day, and its prices are made too. The manual's figures use nyc_taxi from the
Numenta Anomaly Benchmark (--load), with the on-demand prices of m5.large in April 2024 from ec2instances.info (--prices). That
series peaks in a spike at night, while the neighbouring region is small, which is hard on every strategy that does not look
across regions. The mix takes the same prices, with made demand.

Forecasts: the seasonal median is that of the same time of day on the last seven days, or of the same time in the last three
weeks, and "scaled" adjusts it to the newest value. gtm's method was developed with Numenta's taxi rides and load balancer, the
series of `forecast --tuning` and the unit tests. The other series were only measured, and none was given a time zone. gtm drops a
forecast by its last twelve values, which span hours in a coarse series. gtmd itself looks one slot further ahead than the
benchmark, because its newest slot is already over.

The measured series are not part of gtm; pass each as timestamp,value to `build/bench/forecast --load`. An ISP's transatlantic
link and the UK's academic backbone are by P. Cortez, M. Rio, M. Rocha and P. Sousa (A5M and B5M in Rob Hyndman's Time Series Data
Library, github.com/FinYang/tsdl). Application servers' requests are by Vasileios Saveris (traffic_stats_HOURLY_CHs.csv in
github.com/vsaveris/application-server-traffic-forecasting).
"""
import common
import programs


def given(options, *names):
    return [word for name in names if getattr(options, name) for word in (f"--{name}", getattr(options, name))]


def show_losses(report, found):
    ways = [x for x in found if "way" in x]
    whens = list(dict.fromkeys(x["when"] for x in ways))
    for when in whens:
        report.table(f"A region is lost {when}: the worst of three losses; requests of all three",
                     ["way", "fullest", "s above 100 %", "refused by full regions", "sent to the lost one", "money a month"],
                     [[x["way"], f"{x['highest']:.0%}", x["over_s"], f"{x['refused_full']:,}", f"{x['unreached']:,}", f"{x['per_month']:,}"]
                      for x in ways if x["when"] == when],
                     [x["assumed"] for x in found if "assumed" in x and when == whens[-1]])


def judge(report, found):
    for x in found:
        if "three_at_65" in x:
            report.bar("three regions at 65 %, one lost: fullest survivor", f"{x['three_at_65']:.0%}", x["three_at_65"] <= 1, "≤ 100 %")
        if x.get("regions") == 31:
            report.bar("loss table, 31 regions", f"{x['table_ms']:.1f} ms", x["table_ms"] <= 100, "≤ 100 ms")
            report.bar("gate, 31 regions", f"{x['gate_ms']:.2f} ms", x["gate_ms"] <= 1, "≤ 1 ms")


def mix(options, report):
    found = programs.lines("mix", 600, [*given(options, "prices"), "--json"])
    for line in found:
        report.json(bench="mix", **line)
    report.table("The instance mix: processor time on one thread; the gap is above the best bound",
                 ["fleet", "regions", "method", "CPU s", "an hour", "gap %"],
                 [[x["fleet"], x["regions"], x["method"], f"{x['cpu_s']:.3f}", x["per_hour"] or "no plan",
                   "-" if x["gap_percent"] is None else x["gap_percent"]] for x in found])
    for x in found:
        if x["method"] == "gtm-solve" and (most_s := {5: 1, 31: 20}.get(x["regions"])):
            met = x["cpu_s"] <= most_s and x["gap_percent"] is not None and x["gap_percent"] <= 1
            report.bar(f"mix, {x['regions']} regions, {x['fleet']}", f"{x['cpu_s']:.2f} s, {x['gap_percent']} %", met, f"≤ {most_s} s, ≤ 1 %")
        if x["method"] == "greedy" and x["regions"] == 31:
            report.bar(f"greedy mix, 31 regions, {x['fleet']}", f"{1000 * x['cpu_s']:.0f} ms", x["cpu_s"] <= 0.1, "≤ 100 ms")


def run(options, report, _scratch, _net):
    found = programs.lines("capacity", 900, given(options, "load", "prices"))
    for line in found:
        report.json(**line)
    show_losses(report, found)
    report.table("The loss table (three rooms, printed) and one gate (its slowest loss): processor time, all regions at 75 %",
                 ["regions", "users", "orders of regions", "table ms", "gate ms"],
                 [[x["regions"], f"{x['users']:,}", x["orders"], f"{x['table_ms']:.2f}", f"{x['gate_ms']:.3f}"] for x in found if "table_ms" in x],
                 ["Users cost nothing: only how many different orders of regions they have."])
    judge(report, found)
    mix(options, report)
    print("\n" + common.run_lines([common.BENCH / "forecast", *given(options, "load")], 300), end="", flush=True)

# SPDX-License-Identifier: BSD-3-Clause
"""Drawings of results by gnuplot, as SVG without a background, in colours that can be read on light and on dark pages."""
import pathlib
import re
import shutil
import subprocess
from collections.abc import Callable, Sequence
from typing import Any

from benchmark.process import Failed

TEXT = "#7d8590"
COLOURS = ("#2f81f7", "#db6d28", "#3fa55d", "#a371f7", "#d1458f", "#b08800")
# Beside Valkey, the names in the results would read like those of other servers.
LEGEND = {"Redis' port, owner": "Godwit, cluster clients", "Redis' port": "Godwit, standalone clients",
          "memcached's port": "Godwit as memcached"}
# Readers of results.json know Valkey's costs by this name too.
VALKEY_ALIAS = "Valkey, encrypted"
# The README's chart has these rows of the part batches.
THROUGHPUT_BARS = {"Godwit, memif": "Godwit, bypass (memif)", "Godwit, UDP sockets": "Godwit, UDP sockets",
                   "Godwit, TCP MGET": "Godwit, Redis protocol", "Valkey, TCP MGET": "Valkey", "memcached, TCP multi-get": "memcached"}

STYLE = f"""
set terminal svg size 760,440 dynamic enhanced font "sans-serif,14" linewidth 1.5
set border 3 linecolor rgb "{TEXT}"
set tics nomirror textcolor rgb "{TEXT}"
set grid ytics linecolor rgb "{TEXT}" linewidth 0.3 dashtype 3
set key below height 1 samplen 2 textcolor rgb "{TEXT}"
set title textcolor rgb "{TEXT}"
set xlabel textcolor rgb "{TEXT}"
set ylabel textcolor rgb "{TEXT}"
set y2label textcolor rgb "{TEXT}"
"""

Points = Sequence[tuple[float, float]]


def line(number: int, title: str, more: str = "with linespoints pointtype 7 pointsize 0.5") -> str:
    return f"'-' {more} linecolor rgb \"{COLOURS[number]}\" title \"{title}\""


def data(points: Points) -> str:
    return "".join(f"{x} {y}\n" for x, y in points) + "e\n"


def panel(settings: str, lines: Sequence[str], series: Sequence[Points]) -> str:
    return f"{settings}\nplot {', '.join(lines)}\n{''.join(map(data, series))}"


def draw_file(path: pathlib.Path, script: str) -> None:
    script = f"{STYLE}set output \"{path}\"\n{script}"
    done = subprocess.run(["gnuplot"], input=script, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if done.returncode != 0:
        raise Failed(f"gnuplot cannot draw {path}:\n{done.stdout}")
    print(f"  drawn: {path}")


def draw_batches(found: dict[str, dict[str, float]], path: pathlib.Path) -> None:
    """A million GETs a second by how many are in a request."""
    series = [[(float(batch), rate / 1e6) for batch, rate in rates.items()] for rates in found.values()]
    draw_file(path, panel("""
set title "GETs per second of one server CPU, by GETs per request"
set xlabel "GETs per request"
set ylabel "million GETs per second (logarithmic)"
set logscale x 2
set logscale y
set format y "%g"
set xrange [1:28]
set xtics (1, 2, 4, 8, 16, 28)""", [line(number, name) for number, name in enumerate(found)], series))


def bars(title: str, rows: Sequence[tuple[str, float]], end: float, text_of: Callable[[float], str]) -> str:
    """Returns a panel of horizontal bars from 0 to at most 'end', each with its value. Those of Godwit are blue, and the others orange."""
    names = ", ".join(f'"{name}" {at}' for at, (name, _) in enumerate(rows))
    table = "".join(f'{at} {value} 0x{COLOURS[not name.startswith("Godwit")][1:]} "{text_of(value)}"\n'
                    for at, (name, value) in enumerate(rows)) + "e\n"
    return f"""
set title "{title}" offset 0,-0.6
set xrange [0:{end * 1.3}]
set yrange [{len(rows) - 0.4}:-0.6]
set ytics ({names}) scale 0
plot '-' using 2:1:(0):2:($1-0.33):($1+0.33):3 with boxxyerror linecolor rgb variable, \
    '-' using 2:1:4 with labels left offset 0.5,0 textcolor rgb "{TEXT}"
{table}{table}"""


def draw_bars(path: pathlib.Path, title: str, height: int, left: float, panels: Sequence[str]) -> None:
    """The panels stand side by side, and only the first names its rows. 'left' is the share of the width for those names."""
    unnamed = [re.sub(r"set ytics .*", "unset ytics", each) for each in panels[1:]]
    draw_file(path, f"""
set terminal svg size 760,{height} dynamic enhanced font "sans-serif,14"
set output "{path}"
set multiplot layout 1,{len(panels)} margins {left},0.99,0.03,{1 - 62 / height} spacing 0.02 title "{title}" textcolor rgb "{TEXT}"
set border 2
set style fill solid noborder
unset key
unset grid
unset xtics
""" + "".join([panels[0], *unnamed]) + "unset multiplot\n")


def draw_throughput(found: dict[str, dict[Any, float]], path: pathlib.Path) -> None:
    """The keys of a row are numbers in a run, and texts once results.json has been read."""
    rates = {title: {int(keys): rate / 1e6 for keys, rate in found[name].items()}
             for name, title in THROUGHPUT_BARS.items() if name in found}
    panels = []
    for keys, title in (1, "one key in a request"), (16, "16 keys in a request"):
        rows = [(name, by_keys[keys]) for name, by_keys in rates.items()]
        panels.append(bars(title, rows, max(rate for _, rate in rows), lambda rate: f"{rate:.2f}" if rate < 1 else f"{rate:.1f}"))
    draw_bars(path, "Million keys read in a second of one core; more is better", 250, 0.25, panels)


def draw_join(found: dict[str, Any], path: pathlib.Path) -> None:
    """Draws the join of the part changes, if it was measured. Both panels of latency have one scale."""
    def rows(figure: str) -> list[tuple[str, float]]:
        return [(server, figures[figure]) for server, figures in found["rows"]["join"].items()]

    def ms_text(ms: float) -> str:
        return f"{ms:.1f}" if ms < 10 else f"{ms:.0f}"

    if "join" not in found["rows"]:
        return
    longest = max(seconds for _, seconds in rows("seconds"))
    slowest = max(ms for _, ms in rows("p99_before_ms") + rows("p99_ms"))
    draw_bars(path, f"A fourth node joins a cluster with {found['items']:,} items under load; less is better", 150, 0.1,
              [bars("the operator waits, s", rows("seconds"), longest, lambda seconds: f"{seconds:.2f}"),
               bars("p99 latency before, ms", rows("p99_before_ms"), slowest, ms_text),
               bars("p99 meanwhile, ms", rows("p99_ms"), slowest, ms_text)])


def draw_latency(found: dict[str, Any], path: pathlib.Path) -> None:
    columns = {"p50": "median", "p99": "99th percentile", "p99_9": "99.9th percentile"}
    series = [[(point["rate_ops_per_s"] / 1e6, point[column]) for point in found["points"]] for column in columns]
    draw_file(path, panel("""
set title "Latency of GETs by offered load, one per datagram, without the kernel"
set xlabel "million GETs per second, planned ahead"
set ylabel "microseconds (logarithmic)"
set logscale y
set format y "%g"
set xrange [0:*]""", [line(number, title) for number, title in enumerate(columns.values())], series))


def draw_timeline(found: dict[str, Any], path: pathlib.Path) -> None:
    """Requests answered, and below them their latency, both in front of the partitions that have moved."""
    middle = [(interval["from_s"] + interval["seconds"] / 2, interval) for interval in found["intervals"] if interval["ops_per_s"] > 0]
    end, partitions = middle[-1][0], found["partitions"]
    moved = [(0.0, 0.0), *[(float(at), float(count)) for at, count in found["moved"]], (end, float(partitions))]
    rates = [(at, interval["ops_per_s"] / 1000) for at, interval in middle]
    latencies = [[(at, interval["latency_us"][name] / 1000) for at, interval in middle] for name in ("p50", "p99")]
    megabytes = found["keys"] * found["value_size"] / 1e6
    title = f"Requests while {megabytes:,.0f} MB in {partitions} partitions move to another node"
    begins = ""
    if "began_s" in found:
        title += f" in {found['seconds']:.1f} s"
        begins = "".join(f'set arrow from {at}, graph 0 to {at}, graph 1 nohead dashtype 2 linewidth 0.6 linecolor rgb "{TEXT}"\n'
                         for at in (found["began_s"], found["began_s"] + found["seconds"]))
    background = line(2, "partitions moved (right)", "axes x1y2 with fillsteps")
    draw_file(path, f"""
set multiplot layout 2,1 margins 0.1,0.93,0.2,0.9 spacing 0.1 \
    title "{title}" textcolor rgb "{TEXT}"
set border 11
set xrange [0:{end}]
set y2range [0:{partitions}]
set y2tics {partitions // 4} textcolor rgb "{TEXT}"
set style fill transparent solid 0.15 noborder
{begins}""" + panel(f"""
set key off
set ylabel "thousand requests/s"
set yrange [0:{1.25 * max(rate for _, rate in rates)}]""", [background, line(3, "requests", "with lines")], [moved, rates]) + panel("""
set key at screen 0.52,0.035 center horizontal maxrows 1 width -9
set xlabel "seconds" offset 0,0.7
set ylabel "milliseconds"
set logscale y
set format y "%g"
set yrange [*:*]""", [background, line(0, "median", "with lines"), line(1, "99th percentile", "with lines")],
        [moved, *latencies]) + "unset multiplot\n")


def draw_costs(found: dict[str, dict[str, dict[str, float]]], path: pathlib.Path) -> None:
    """A panel for each command, all with one scale."""
    found = {command: {name: ways[name] for name in ways if name != VALKEY_ALIAS} for command, ways in found.items()}
    costs = [cost for ways in found.values() for by_size in ways.values() for cost in by_size.values()]
    panels = [panel(f'set title "{command}" offset 0,-0.8', [line(number, LEGEND.get(name, name)) for number, name in enumerate(ways)],
                    [[(float(size), cost) for size, cost in by_size.items()] for by_size in ways.values()])
              for command, ways in found.items()]
    draw_file(path, f"""
set multiplot layout 1,{len(panels)} margins 0.12,0.96,0.15,0.85 spacing 0.08 \
    title "CPU time of all servers for one request, with two copies" textcolor rgb "{TEXT}"
set key inside top left vertical Left reverse
set xrange [90:1.1e6]
set logscale xy
set format y "%g"
set yrange [{min(costs) / 1.5}:{max(costs) * 1.5}]
set xtics ("100 B" 1e2, "1 KB" 1e3, "10 KB" 1e4, "100 KB" 1e5, "1 MB" 1e6)
set xlabel "size of the value"
set ylabel "microseconds (logarithmic)"
""" + 'unset key\nunset ylabel\nset format y ""\n'.join(panels) + "unset multiplot\n")


# Each row has a name in the results, the function that draws it, and the file.
DRAWINGS: list[tuple[str, Callable[[Any, pathlib.Path], None], str]] = [
    ("gets_by_batch", draw_batches, "gets-by-batch.svg"), ("gets_by_batch", draw_throughput, "throughput.svg"),
    ("latency_by_load", draw_latency, "latency-by-load.svg"), ("migration_timeline", draw_timeline, "migration-timeline.svg"),
    ("move_timeline", draw_timeline, "move.svg"), ("cost_by_size", draw_costs, "cost-by-size.svg"), ("changes", draw_join, "join.svg")]


def draw(result: dict[str, Any], folder: pathlib.Path) -> None:
    """What there is in the result."""
    if not shutil.which("gnuplot"):
        print("  plots: skipped, gnuplot is not installed (scripts/install-deps bench)")
        return
    folder.mkdir(parents=True, exist_ok=True)
    for name, function, file in DRAWINGS:
        if name in result:
            function(result[name], folder / file)

# SPDX-License-Identifier: BSD-3-Clause
"""What was measured: figures with all their values, the table, and results.json."""
import json
import pathlib
import statistics
from typing import Any

from benchmark.machine import is_steady

# Times the echo beside it that a node reaches at least, and what is aimed at.
AIMS = {"get1_ops": (0.70, 0.80), "get16_ops": (1.8, 2.2), "set1_ops": (0.52, 0.65), "set16_ops": (1.0, 1.4), "get1_8m_ops": (0.65, 0.75),
        "get16_8m_ops": (1.5, 1.9)}
# The rows under "efficiency": what each reaches at least, and what is aimed at. Unless the aim is the larger number, less is better.
# The ratios to the last release are those to 0.7.0, and none of their goals allows a build to be slower than that. After a release,
# each of these goals is divided by the ratio that was measured for it, if there is one. Otherwise it asks for no loss.
EFFICIENCY = {"get1_cycles_ratio": (1.0, 0.88), "get16_cycles_ratio": (1.0, 0.86), "set1_cycles_ratio": (1.0, 0.8),
              "set16_cycles_ratio": (1.0, 0.85), "engine_to_rte_hash": (0.9, 0.7), "bytes_per_item": (44, 33),
              "move_key_cycles_ratio": (1.0, 0.44), "move_loaded_ratio": (1.0, 2.5), "move_to_valkey": (1.5, 3),
              "move_writes_p99_ms": (10, 2),
              "items_to_memcached": (1.0, 1.15), "idle_resident_mb": (30, 15), "idle_cpu_percent": (0.3, 0.1),
              "copy_set1_cycles_ratio": (1.0, 0.69), "copy_set16_cycles_ratio": (1.0, 0.61),
              "hashed_32_instructions": (1250, 1050), "new16_instructions": (1300, 1000), "copy_set16_instructions": (2250, 1900),
              "mixed_cycles_ratio": (1.0, 1.0), "arrival_p99_ms": (2, 0.5), "first_move_cpu_ratio": (1.0, 0.53),
              "million_items_in_320m": (2.3, 3.3), "production_get1_share": (0.42, 0.6), "production_get16_share": (0.45, 0.7),
              "production_set1_share": (0.2, 0.35), "production_set16_share": (0.3, 0.5)}
BYPASS = "memif, no kernel"
LOST_SHARE_MAX = 0.03


class Figures:
    """By name, in the order they were first noted."""

    def __init__(self) -> None:
        self.by_name: dict[str, dict[str, Any]] = {}

    def note(self, name: str, value: float, path: str = "", echoes: tuple[float, float] | None = None, repeated: int = 0,
             cpu_share: float | None = None) -> None:
        """'path' is what requests take to the server. 'echoes' were measured before and after, 'cpu_share' is the server's."""
        figure = self.by_name.setdefault(name, {"path": path, "values": [], "rounds": [], "cpu_shares": []})
        figure["values"].append(value)
        text = f"  {name:28s} {value:>14,.0f}"
        if echoes:
            ratio = value / statistics.mean(echoes)
            figure["rounds"].append({"value": value, "echo_before": echoes[0], "echo_after": echoes[1], "ratio": ratio,
                                     "steady": is_steady(*echoes), "repeated": repeated})
            text += f"   {ratio:5.2f} x echo"
            if not is_steady(*echoes):
                text += f"   (unsteady: {echoes[0]:,.0f} before, {echoes[1]:,.0f} after)"
        if cpu_share is not None:
            figure["cpu_shares"].append(cpu_share)
            text += f"   server used {cpu_share:.0%} of its CPU"
        print(text, flush=True)

    def values(self, name: str) -> list[float]:
        values: list[float] = self.by_name.get(name, {}).get("values", [])
        return values

    def summary(self) -> dict[str, Any]:
        return {name: self.summary_of(name, figure) for name, figure in self.by_name.items()}

    def summary_of(self, name: str, figure: dict[str, Any]) -> dict[str, Any]:
        values = figure["values"]
        result = {"median": statistics.median(values), "min": min(values), "max": max(values), "values": values}
        if figure["path"]:
            result |= {"path": figure["path"], "through_kernel": figure["path"] != BYPASS}
        if figure["rounds"]:
            ratios = [entry["ratio"] for entry in figure["rounds"]]
            # what others took from this machine only ever slows a run down
            result |= {"rounds": figure["rounds"], "ratios_to_echo": ratios, "ratio_to_echo_median": statistics.median(ratios),
                       "ratio_of_best": max(values) / max(self.values("echo_pps"))}
        if figure["cpu_shares"]:
            share = statistics.median(figure["cpu_shares"])
            result |= {"server_cpu_share": share, "ops_per_cpu_s": result["median"] / max(share, 0.01)}
        if name in AIMS:
            result |= {"ratio_least": AIMS[name][0], "ratio_aim": AIMS[name][1]}
        return result


def print_table(result: dict[str, Any]) -> None:
    print(f"\n{'figure':26s} {'median':>12s} {'min':>12s} {'max':>12s} {'x echo':>7s} {'best':>5s} {'least':>5s} {'aim':>5s} "
          f"{'per CPU s':>12s}  way of the requests")
    for name, row in result.items():
        if not isinstance(row, dict) or "values" not in row:
            continue
        ratios = [row.get(column) for column in ("ratio_to_echo_median", "ratio_of_best", "ratio_least", "ratio_aim")]
        cells = [f"{ratio:.2f}" if ratio else "" for ratio in ratios]
        per_cpu = f"{row['ops_per_cpu_s']:,.0f}" if "ops_per_cpu_s" in row else ""
        print(f"{name:26s} {row['median']:12,.0f} {row['min']:12,.0f} {row['max']:12,.0f} {cells[0]:>7s} {cells[1]:>5s} {cells[2]:>5s} "
              f"{cells[3]:>5s} {per_cpu:>12s}  {row.get('path', '')}")


def print_efficiency(rows: dict[str, float]) -> None:
    print(f"\n{'efficiency':26s} {'measured':>9s} {'least':>6s} {'aim':>6s}")
    for name, value in rows.items():
        if name not in EFFICIENCY:
            print(f"{name:26s} {value:9.4g}")
            continue
        least, aim = EFFICIENCY[name]
        is_reached = value <= least if aim <= least else value >= least
        print(f"{name:26s} {value:9.2f} {least:6g} {aim:6g}{'' if is_reached else '  not reached'}")


def print_verdict(result: dict[str, Any]) -> None:
    """What a reader must know before using the figures."""
    for run in result["invalid_runs"]:
        print(f"INVALID {' '.join(run['options'])}: {'; '.join(run['reasons'])}")
    pace = result["pace"]
    if pace["changed"]:
        spans = [f"{name} {pace[name]['min']:,.1f} to {pace[name]['max']:,.1f}" for name in pace["changed"]]
        print(f"THE MACHINE CHANGED ITS PACE during this run ({'; '.join(spans)}): compare ratios, not figures of different rounds.")
    else:
        print("The machine kept its pace during this run.")
    for name, who in (("others_share", "Other programs"), ("steal_share", "Other virtual machines")):
        if pace[name] > LOST_SHARE_MAX:
            print(f"{who.upper()} HAD {pace[name]:.0%} OF BOTH CPUS: figures are too low, and those per CPU second tell more.")


def try_to_write(path: pathlib.Path) -> None:
    """Before the measurement, which takes minutes."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.open("a").close()


def read(path: pathlib.Path) -> dict[str, Any]:
    found: dict[str, Any] = json.loads(path.read_text() or "{}")
    return found


def write(path: pathlib.Path, result: dict[str, Any]) -> None:
    """Adds to the file what was measured now; other measurements keep their names there."""
    earlier = read(path)
    efficiency = {**earlier.get("efficiency", {}), **result.get("efficiency", {})}
    path.write_text(json.dumps({**earlier, **result, "efficiency": efficiency}, indent=2) + "\n")
    print(f"\nwritten to {path}")

# SPDX-License-Identifier: BSD-3-Clause
"""What a request costs an application and all servers together. docs/internals/measuring.md has the method.

The applications are in tests/bench/applications. Each takes the arguments CLIENT SERVER ADMIN CA_FILE SECRET_FILE, and the one in Go also
its number of goroutines. Each line of input is a turn: an operation and a number of seconds. The operations are get, set, set_wait (a SET
with WAIT for one replica) and fill, which stores every key. The application answers with a line of JSON that has its 'requests' and its
'cpu_us'. A value has 100 bytes: its key, zeros, and eight bytes that differ with each write. An error or a wrong reply ends the program.
"""
import contextlib
import hashlib
import os
import pathlib
import shutil
import statistics
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from benchmark.pair import CLUSTER_PORT, HTTPS_PORT
from benchmark.process import Failed, output_of, program_of
from benchmark.production import ratio_text, rounds_of, show_markdown
from benchmark.production_rig import DATA_HOSTS, System, godwit, has_valkey, network, valkey
from benchmark.run import Run
from benchmark.tcp_load import Turn, connected

TOP = pathlib.Path(__file__).resolve().parents[2]
SOURCES = TOP / "tests/bench/applications"
NODES = 3
SECONDS = 0.4
GO = os.environ.get("GO") or "go"
DEBIAN_PYTHON, DEBIAN_GOPATH = "/usr/bin/python3", "/usr/share/gocode"
PACKAGES = {"Go": ["golang-github-gomodule-redigo-dev", "golang-github-mna-redisc-dev"],
            "C": ["libhiredis-dev"], "Python": ["python3-redis"]}
CLIENTS = {"redigo": "redigo with redisc, which does not pipeline concurrent calls",
           "pipelining": "the benchmark's own client, which pipelines concurrent calls over one redigo connection for each primary",
           "hiredis": "hiredis' formatter and parser over OpenSSL, routed by slot",
           "redis-py": "redis-py's RedisCluster"}
HEADINGS = "workers", "request", "Redis client", "Godwit, µs", "Valkey, µs", "Godwit's protocol", "Godwit's cluster port"

# This has the values of all rounds, by the name of the load and then of the figure.
Costs = dict[str, dict[str, list[float]]]


class Application(NamedTuple):
    title: str
    language: str
    clients: Sequence[str]  # These are its Redis clients.
    arguments: Sequence[str] = ()


APPLICATIONS = [Application("Go, 1 goroutine", "Go", ["redigo"], ["1"]),
                *[Application(f"Go, {count} goroutines", "Go", ["redigo", "pipelining"], [str(count)]) for count in (32, 1000)],
                Application("C", "C", ["hiredis"]), Application("Python", "Python", ["redis-py"])]


def go_command(build: pathlib.Path) -> list[str]:
    """Builds the application against the libraries that `make` has installed in BUILD/stage. Debian's Go libraries need GOPATH."""
    stage, gopath = build / "stage", build / "bench/go"
    if not (stage / "installed").exists():
        raise Failed(f"there is no {stage}: run `make bench-applications`")
    if not shutil.which(GO):
        raise Failed(f"there is no program '{GO}': set GO, or run `scripts/install-deps bench`")
    # Go's cache does not notice a changed header.
    headers = hashlib.sha256(b"".join(path.read_bytes() for path in sorted(stage.glob("usr/local/include/*.h")))).hexdigest()[:16]
    (package := gopath / "src/godwit").parent.mkdir(parents=True, exist_ok=True)
    package.unlink(missing_ok=True)
    package.symlink_to(TOP / "dataplane/client/go")
    # Go would not link an existing program again for a changed libgodwit.a.
    (gopath / "application").unlink(missing_ok=True)
    output_of([GO, "build", "-o", str(gopath / "application"), *map(str, sorted(SOURCES.glob("go/*.go")))],
              {"GO111MODULE": "off", "GOPATH": f"{gopath}:{DEBIAN_GOPATH}", "CGO_ENABLED": "1", "CC": os.environ.get("CC", "cc"),
               "GOCACHE": str(gopath.absolute() / f"cache-{headers}"),
               "PKG_CONFIG_SYSROOT_DIR": str(stage), "PKG_CONFIG_PATH": str(stage / "usr/local/lib/pkgconfig")})
    return [str(gopath / "application")]


def c_command(build: pathlib.Path) -> list[str]:
    return [program_of(build, "bench_application")]


def python_command(build: pathlib.Path) -> list[str]:
    return ["env", f"GODWIT_LIBRARY={build}/libgodwit.so", f"PYTHONPATH={TOP}/dataplane/client/python", DEBIAN_PYTHON, "-B",
            str(SOURCES / "application.py")]


COMMANDS = {"Go": go_command, "C": c_command, "Python": python_command}


def versions(languages: Sequence[str]) -> list[str]:
    commands = [["valkey-server", "--version"], ["dpkg-query", "--show", *[name for each in languages for name in PACKAGES[each]]]]
    if "Go" in languages:
        commands.append([GO, "version"])
    if "Python" in languages:
        commands.append([DEBIAN_PYTHON, "-c", "import redis; print('redis-py parses with', redis.connection.DefaultParser.__name__)"])
    return [line.replace("\t", " ") for command in commands for line in output_of(command).splitlines()]


@contextlib.contextmanager
def started(command: Sequence[str], application: Application, client: str, system: System) -> Iterator[Turn]:
    """Storing every key opens the sessions and connections, so no handshake is measured."""
    server = DATA_HOSTS[0] if client == "godwit" else f"{system.hosts[0]}:{CLUSTER_PORT}"
    login = [f"{system.hosts[0]}:{HTTPS_PORT}", str(system.files / "ca.pem"), str(system.files / "app.secret")]
    with connected([*command, client, server, *login, *application.arguments], ()) as turn:
        turn("fill 0")
        yield turn


def load(turn: Turn, servers_cpu_us: Callable[[], float], operation: str) -> contextlib.AbstractContextManager[Turn]:
    def measure(seconds: float | str) -> dict[str, float]:
        before = servers_cpu_us()
        found = turn(f"{operation} {seconds}")
        servers_us, requests = servers_cpu_us() - before, found["requests"]
        if not requests:
            raise Failed(f"an application made no request in {seconds} s")
        return {"application_us": found["cpu_us"] / requests, "servers_us": servers_us / requests,
                "cost_us": (found["cpu_us"] + servers_us) / requests, "requests": requests}

    return contextlib.nullcontext(measure)


def lines_of(name: str, clients: Sequence[str], costs: Costs) -> Iterator[list[str]]:
    """Yields the cells of a row's lines, without the number of workers."""
    def microseconds(way: str) -> str:
        return " + ".join(f"{statistics.median(costs[way][part]):.1f}" for part in ("application_us", "servers_us"))

    for client in clients:
        peers = {f"{client}_valkey": name}
        if f"{client}_valkey_wait" in costs:
            peers = {f"{client}_valkey_wait": name, f"{client}_valkey": "the same, Valkey without `WAIT`"}
        for peer, title in peers.items():
            yield [title, client, microseconds("godwit"), microseconds(peer),
                   *[ratio_text(costs[ours]["cost_us"], costs[peer]["cost_us"]) for ours in ("godwit", f"{client}_cluster_port")]]


def rows_of(run: Run, application: Application) -> dict[str, str]:
    """Returns the operation of each chosen row."""
    rows = {f"{application.title}: {operation.upper()}": operation for operation in ("get", "set")}
    return {name: operation for name, operation in rows.items() if run.requests.search(name)}


def measure_application(run: Run, command: Sequence[str], application: Application, ours: System, theirs: System) -> dict[str, Costs]:
    ways = {"godwit": ("godwit", ours)}
    for client in application.clients:
        ways |= {f"{client}_cluster_port": (client, ours), f"{client}_valkey": (client, theirs)}
    found = {}
    with contextlib.ExitStack() as stack:
        turns = {way: stack.enter_context(started(command, application, *ways[way])) for way in ways}
        for name, operation in rows_of(run, application).items():
            loads = {way: load(turns[way], system.cpu_us, operation) for way, (_, system) in ways.items()}
            if operation == "set":
                loads |= {f"{way}_wait": load(turns[way], theirs.cpu_us, "set_wait") for way in ways if way.endswith("_valkey")}
            rounds = rounds_of(run, loads, SECONDS)
            found[name] = {way: {figure: [each[way][figure] for each in rounds] for figure in rounds[0][way]} for way in loads}
            for cells in lines_of(name, application.clients, found[name]):
                show_markdown(len(ours.hosts) // NODES, *cells)
    return found


def show_head(described: Mapping[str, Any]) -> None:
    print("The CPU time of the application and all servers for a request is divided by that with the Redis client and Valkey.")
    print("Microseconds are those of the application + those of the servers. The lowest and the highest round are in brackets.\n")
    for line in *[f"{name} is {text}." for name, text in described["clients"].items()], *described["versions"]:
        print(f"* {line}")
    print()
    show_markdown(*HEADINGS)
    show_markdown(*["---"] * len(HEADINGS))


def measure_applications(run: Run) -> None:
    run.need_network()
    if not has_valkey("applications"):
        return
    if not (chosen := [each for each in APPLICATIONS if rows_of(run, each)]):
        print(f"applications: skipped, --requests matches no row. They have names such as '{APPLICATIONS[0].title}: GET'")
        return
    commands = {language: COMMANDS[language](run.build.resolve()) for language in dict.fromkeys(each.language for each in chosen)}
    found: dict[str, Any] = {"clients": {name: CLIENTS[name] for each in chosen for name in each.clients}, "workers": {},
                             "versions": versions(list(commands)),
                             "environment": {name: os.environ.get(name) for name in ("BENCH_HANDLES", "BENCH_PROFILE", "GOMAXPROCS")}}
    show_head(found)
    for workers in run.workers or [1]:
        rows: dict[str, Costs] = found["workers"].setdefault(workers, {})
        with network(), godwit(run, NODES, {"data.workers": workers}) as ours, valkey(run, NODES * workers) as theirs:
            for application in chosen:
                rows |= measure_application(run, commands[application.language], application, ours, theirs)
    run.others["applications"] = found

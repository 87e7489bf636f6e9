# SPDX-License-Identifier: BSD-3-Clause
"""Changes the store of `godwitctl init` as docs/operations.md says, for the part changes."""
import collections
import contextlib
import json
import time
from collections.abc import Iterator, Mapping

from benchmark.move_round import Data
from benchmark.pair import ALL_NAMES, HOSTS, MOVE_S_MAX, Node, server_from_init
from benchmark.process import Failed, output_of, wait_until
from benchmark.production_rig import CHANGE_POLL_S, System, godwit, godwitctl, node_options, passes_strict_check, wait_until_well
from benchmark.run import Run

MEMORY_MB_MIN = 4096


def problems_of(node: Node) -> dict[str, str]:
    """Returns the text of each problem that the node reports, by kind."""
    return {each["kind"]: each["text"] for each in json.loads(node.get("/v1/cluster"))["problems"]}


def is_balanced(node: Node, names: str) -> bool:
    """Returns whether these nodes own equal shares of the partitions, and hold all copies."""
    owned = collections.Counter(each["owner"] for each in node.partitions())
    return max(owned.values()) - min(owned[name] for name in names) <= 1 and node.sees_copies_on(names)


class GodwitOperator:
    """Nodes a, b and c run at first, and d is the one that joins and leaves. 'stack' ends what the operator starts."""

    def __init__(self, run: Run, system: System, sizes: Mapping[str, object], stack: contextlib.ExitStack) -> None:
        self.run, self.system, self.stack, self.hosts = run, system, stack, HOSTS[:4]
        spare = server_from_init(run.node_build, system.files, "d", HOSTS[3], node_options(3, sizes), run.node_options)
        self.nodes = {name: stack.enter_context(contextlib.closing(Node(name, server, system.files)))
                      for name, server in zip(ALL_NAMES, [*system.servers, spare])}

    def command(self, name: str, *words: str) -> None:
        output_of(godwitctl(self.run, self.system.files, self.nodes[name].host, *words))

    def objection(self, node: Node, members: str) -> str:
        """Returns why the operator may not go on yet, or "".

        Each run of godwitctl costs a process and a handshake, which would slow the change down. So the node is asked over an open
        connection, and the strict check runs only when the node reports no problem.
        """
        try:
            if problems := problems_of(node):
                return "; ".join(problems.values())
            if not is_balanced(node, members):
                return "the partitions are not in their final places"
        except (OSError, Failed) as error:  # The node is starting.
            return str(error)
        return "" if passes_strict_check(self.run, self.system.files, node.host) else "the strict check fails"

    def await_strict_check(self, name: str, members: str) -> None:
        node, deadline = self.nodes[name], time.monotonic() + MOVE_S_MAX
        while objection := self.objection(node, members):
            if node.server.has_ended() or time.monotonic() > deadline:
                raise Failed(f"node {name} does not pass the strict check: {objection}\n{node.server.log.read_text(errors='replace')}")
            time.sleep(CHANGE_POLL_S)

    def await_end(self, name: str) -> None:
        node = self.nodes[name]
        wait_until(f"node {name} to end", node.server.has_ended, MOVE_S_MAX, CHANGE_POLL_S)
        node.close()
        if code := node.server.process.returncode:
            raise Failed(f"node {name} has ended with code {code}:\n{node.server.log.read_text(errors='replace')}")

    def prepare(self, change: str) -> None:
        """All nodes save, as they have done in a cluster that has run for some minutes."""
        self.command("a", "snapshot", "save")
        wait_until_well(self.run, self.system.files, self.hosts[:4 if change == "leave" else 3])

    def join(self) -> None:
        self.nodes["d"].server.start()
        self.stack.push(self.nodes["d"].server)
        self.await_strict_check("d", "abcd")

    def leave(self) -> None:
        self.command("d", "cluster", "leave")
        self.await_end("d")
        self.await_strict_check("a", "abc")

    def repair(self) -> None:
        """The strict check cannot pass while a member is dead, so the repair ends when each partition has two copies again."""
        def has_copies() -> bool:
            # The list of partitions costs the node twice as much as its problems, so it is read last.
            return "copies_missing" not in problems_of(self.nodes["a"]) and self.nodes["a"].sees_copies_on("ab")

        self.nodes["c"].server.process.kill()
        wait_until("all partitions to have two copies", has_copies, MOVE_S_MAX, CHANGE_POLL_S)

    def restart(self) -> None:
        for name in "abc":
            self.nodes[name].server.process.terminate()
            self.await_end(name)
            self.nodes[name].server.start()
            self.await_strict_check(name, "abc")


@contextlib.contextmanager
def godwit_operator(run: Run, data: Data) -> Iterator[GodwitOperator]:
    # After a kill, each survivor holds all items. The memory leaves room for that, and for the items' overhead.
    memory_mb = max(MEMORY_MB_MIN, 3 * data.keys * (data.value_size + 100) >> 20)
    sizes = {"data.workers": run.workers[0] if run.workers else 1, "storage.memory": f"{memory_mb}M"}
    with godwit(run, 3, sizes) as system, contextlib.ExitStack() as stack:
        yield GodwitOperator(run, system, sizes, stack)

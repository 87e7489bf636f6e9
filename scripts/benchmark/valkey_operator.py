# SPDX-License-Identifier: BSD-3-Clause
"""Changes a Valkey cluster as fast as a script can, for the part changes. The script never pauses, and orders all failovers itself.

Each of the three hosts runs a primary, and the replica of the previous host's primary. A change ends when it has reached what Godwit's
strict check asks for: all replicas are in step, and the primaries that have got keys have saved them.
"""
import contextlib
import re
from collections.abc import Callable, Iterable, Iterator

from benchmark.move_round import Data
from benchmark.pair import CLUSTER_PORT, MOVE_S_MAX
from benchmark.process import Failed, wait_until
from benchmark.production_rig import CHANGE_POLL_S, SLOTS, VALKEY_PRIMARY, VALKEY_REPLICA, System, valkey, valkey_server
from benchmark.resharding import Peer
from benchmark.run import Run

PRIMARIES, REPLICAS = ([address.format(number) for number in (1, 2, 3)] for address in (VALKEY_PRIMARY, VALKEY_REPLICA))
# These two servers join and leave, or they replace the replicas that a repair needs.
SPARES = VALKEY_PRIMARY.format(4), VALKEY_REPLICA.format(4)
# Each primary gives so many of its first slots to the one that joins, and gets them back when that one leaves.
GIVEN_SLOTS = SLOTS // 12
GIVEN_RANGES = {primary: f"slotsrange {SLOTS * at // 3} {SLOTS * at // 3 + GIVEN_SLOTS - 1}" for at, primary in enumerate(PRIMARIES)}


def wait_for(what: str, is_so: Callable[[], object]) -> None:
    """An error counts as "not yet", because a server that is starting refuses connections and commands."""
    errors: list[Exception] = []

    def holds() -> bool:
        try:
            return bool(is_so())
        except (OSError, Failed) as error:
            errors[:] = [error]
            return False

    try:
        wait_until(what, holds, MOVE_S_MAX, CHANGE_POLL_S)
    except Failed as error:
        raise Failed("; the last error was: ".join(map(str, [error, *errors]))) from error


class ValkeyOperator:
    """'stack' ends what the operator starts."""

    def __init__(self, system: System, stack: contextlib.ExitStack) -> None:
        self.system, self.stack, self.hosts = system, stack, [*PRIMARIES, *REPLICAS, *SPARES]
        self.servers = dict(zip(self.hosts, [*system.servers, *(valkey_server(system.files, host) for host in SPARES)]))
        self.members = [*PRIMARIES, *REPLICAS]
        self.peers: dict[str, Peer] = {}

    def peer(self, host: str) -> Peer:
        if host not in self.peers:
            self.peers[host] = self.stack.enter_context(contextlib.closing(Peer(CLUSTER_PORT, host, self.system.files)))
        return self.peers[host]

    def info(self, host: str, section: str) -> dict[str, str]:
        return dict(re.findall(r"^(\w+):(\S*)", self.peer(host).ask(f"info {section}"), re.MULTILINE))

    def slot_count(self, host: str) -> int:
        ranges = [each.split("-") for each in self.peer(host).slots()[self.peer(host).id] if each[0].isdigit()]
        return sum(int(each[-1]) - int(each[0]) + 1 for each in ranges)

    def is_settled(self, host: str) -> bool:
        """Returns whether the server serves, and is linked to all members. A vote for a failover would be lost on a link that is down."""
        peer = self.peer(host)
        if "cluster_state:ok" not in peer.ask("cluster info"):
            return False
        nodes = peer.ask("cluster nodes")
        return "disconnected" not in nodes and all(self.peer(member).id in nodes for member in self.members)

    def await_settled(self) -> None:
        for host in reversed(self.members):
            wait_for(f"{host} to serve, and to know all members", lambda: self.is_settled(host))

    def await_in_step(self, replica: str, primary: str) -> None:
        wait_for(f"{replica} to be linked", lambda: self.info(replica, "replication").get("master_link_status") == "up")
        offset = int(self.info(primary, "replication")["master_repl_offset"])
        wait_for(f"{replica} to be in step", lambda: int(self.info(replica, "replication")["slave_repl_offset"]) >= offset)

    def await_replicas(self) -> None:
        for replica, primary in zip(REPLICAS, PRIMARIES):
            self.await_in_step(replica, primary)

    def add_spares(self) -> None:
        for host in SPARES:
            self.servers[host].start()
            self.stack.push(self.servers[host])
        for host in SPARES:
            wait_for(f"{host} to start", lambda: self.peer(host))
        for host in SPARES:
            for member in self.members:
                self.peer(host).ask(f"cluster meet {member} {CLUSTER_PORT}")
            self.members.append(host)

    def follow(self, replica: str, primary: str) -> None:
        wait_for(f"{replica} to accept its primary", lambda: self.peer(replica).ask(f"cluster replicate {self.peer(primary).id}"))

    def fail_over(self, replica: str, command: str = "cluster failover") -> None:
        self.peer(replica).ask(command)
        wait_for(f"{replica} to become a primary", lambda: self.info(replica, "replication")["role"] == "master")

    def save(self, *hosts: str) -> None:
        for host in hosts:
            wait_for(f"{host} to begin its save", lambda: self.peer(host).ask("bgsave"))
        for host in hosts:
            wait_for(f"{host} to save", lambda: self.info(host, "persistence")["rdb_bgsave_in_progress"] == "0")

    def shut_down(self, hosts: Iterable[str], how: str) -> None:
        ending = list(hosts)
        for host in ending:
            self.peer(host).send(f"shutdown {how}")
        for host in ending:
            wait_for(f"{host} to end", self.servers[host].has_ended)
            del self.peers[host]

    def prepare(self, change: str) -> None:
        """For a repair, the operator has two empty servers in the cluster."""
        if change == "repair":
            self.add_spares()
        self.await_replicas()
        self.await_settled()

    def join(self) -> None:
        """The slots move by atomic slot migration."""
        primary, replica = SPARES
        self.add_spares()
        self.follow(replica, primary)
        self.await_in_step(replica, primary)
        self.await_settled()
        for source, slots in GIVEN_RANGES.items():
            self.peer(source).ask(f"cluster migrateslots {slots} node {self.peer(primary).id}")
        wait_for("the slots to arrive", lambda: self.slot_count(primary) == len(PRIMARIES) * GIVEN_SLOTS)
        self.await_in_step(replica, primary)
        self.save(primary)

    def leave(self) -> None:
        names = [self.peer(host).id for host in SPARES]
        moves = [f"{slots} node {self.peer(target).id}" for target, slots in GIVEN_RANGES.items()]
        self.peer(SPARES[0]).ask(f"cluster migrateslots {' '.join(moves)}")
        wait_for("the slots to return", lambda: sum(map(self.slot_count, PRIMARIES)) == SLOTS)
        self.await_replicas()
        self.save(*PRIMARIES)
        self.shut_down(SPARES, "nosave now")
        self.members = [*PRIMARIES, *REPLICAS]
        for host in self.members:
            for name in names:
                with contextlib.suppress(Failed):  # The server may have heard of the removal from another one.
                    self.peer(host).ask(f"cluster forget {name}")

    def repair(self) -> None:
        """The third host dies. The operator knows that at once, whereas Valkey would wait for cluster-node-timeout."""
        orphan, heir = PRIMARIES[1], REPLICAS[2]
        for host in PRIMARIES[2], REPLICAS[1]:
            self.servers[host].process.kill()
        self.follow(SPARES[0], orphan)
        self.fail_over(heir, "cluster failover force")
        self.follow(SPARES[1], heir)
        self.await_in_step(SPARES[0], orphan)
        self.await_in_step(SPARES[1], heir)

    def restart(self) -> None:
        """Both servers of a host save, and later fetch only what they have missed. Meanwhile, two thirds of the keys have one copy."""
        for at, (primary, stand_in) in enumerate(zip(PRIMARIES, REPLICAS)):
            replica = REPLICAS[at - 1]
            self.fail_over(stand_in)
            self.await_in_step(primary, stand_in)
            self.shut_down((primary, replica), "save")
            for host in primary, replica:
                self.servers[host].start()
            self.await_in_step(primary, stand_in)
            self.await_in_step(replica, PRIMARIES[at - 1])
            self.await_settled()
            self.fail_over(primary)
            self.await_in_step(stand_in, primary)


@contextlib.contextmanager
def valkey_operator(run: Run, _: Data) -> Iterator[ValkeyOperator]:
    with valkey(run, len(PRIMARIES)) as system, contextlib.ExitStack() as stack:
        yield ValkeyOperator(system, stack)

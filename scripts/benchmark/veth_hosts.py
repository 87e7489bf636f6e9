# SPDX-License-Identifier: BSD-3-Clause
"""Hosts that are network namespaces behind a bridge, and whose veths behave as much like cards as they can.

Frames pass one by one, and each end of a veth receives in a kernel thread of its own. So no sender pays for its receiver's work,
and that work can be counted.
"""
import contextlib
import dataclasses
import os
import pathlib
from collections.abc import Iterator

from benchmark.move_rig import ip
from benchmark.process import Failed, Server, output_of
from benchmark.production_rig import changed

BRIDGE = "switch"
# This runs a command with a new sysfs, because a network's interfaces appear only in one that was mounted from within it.
WITH_SYSFS = ["unshare", "--mount", "sh", "-c", 'mount -t sysfs none /sys && exec "$@"', "sh"]


@dataclasses.dataclass
class Host:
    address: str
    inside: list[str]  # This command runs another one on the host.
    card: str  # This is the host's end of the veth.
    cable: str  # This is the bridge's end. Its receiving stands for the network and the clients' kernel.


def bridge() -> contextlib.AbstractContextManager[None]:
    """Gives this namespace, where the clients run, an address in the hosts' network."""
    return changed((f"link add {BRIDGE} address 02:00:00:00:00:fe up type bridge", f"link delete {BRIDGE}"),
                   (f"address add 10.80.0.254/24 dev {BRIDGE}", f"address flush dev {BRIDGE}"))


def receive_in_threads(inside: list[str], interface: str) -> None:
    output_of([*inside, "ethtool", "-K", interface, "tso", "off", "tx-udp-segmentation", "off", "gro", "on"])
    output_of([*inside, "sh", "-c", f"echo 1 >/sys/class/net/{interface}/threaded"])


def threads_of(interface: str) -> list[int]:
    """Returns the ids of the kernel's threads that receive for the interface now."""
    found = []
    for path in pathlib.Path("/proc").glob("[0-9]*/comm"):
        with contextlib.suppress(OSError):  # The process has ended.
            if path.read_text().startswith(f"napi/{interface}-"):
                found.append(int(path.parent.name))
    if not found:
        raise Failed(f"no kernel thread receives for {interface}: that needs Linux 5.13, and the machine's own namespace of processes")
    return found


@contextlib.contextmanager
def host(folder: pathlib.Path, number: int) -> Iterator[Host]:
    """'number' is from 1 to 15."""
    # A thread's name has room for nine characters of its interface's name, which must be unique on the whole machine.
    card, cable = (f"{end}{os.getpid():x}.{number:x}" for end in "cw")
    address = f"10.80.0.{number}"
    holds = ["unshare", "--net", *WITH_SYSFS, "sh", "-c", "echo ready && exec cat"]
    with Server(folder / f"{card}.log", holds, lambda log: "ready" in log) as holder:
        inside = ["nsenter", f"--target={holder.process.pid}", "--net", "--mount", f"--wd={os.getcwd()}"]
        ip(f"link add {cable} up master {BRIDGE} type veth peer name {card} netns {holder.process.pid}")
        for command in f"address add {address}/24 dev {card}", f"link set {card} up", "link set lo up":
            output_of([*inside, "ip", *command.split()])
        receive_in_threads(inside, card)
        receive_in_threads(WITH_SYSFS, cable)
        yield Host(address, inside, card, cable)

# SPDX-License-Identifier: BSD-3-Clause
"""The Python package as the user "shop" of test_tickets.sh: sealed_client.py FOLDER [replay | crowd | file | ports | busy | chdir]."""
import asyncio
import concurrent.futures
import ctypes
import http.server
import os
import pathlib
import select
import socket
import ssl
import sys
import threading
import time

import godwit

FILES = pathlib.Path(sys.argv[1])
SECRET = (FILES / "shop.secret").read_text().strip()
LIFETIME_S = 9  # a renewal may take two thirds of it


def login(**more):
    """Nobody listens at the first address."""
    return godwit.Login(**{"admin": "127.0.0.1:7789,127.0.0.1:7781", "ca_file": FILES / "ca.pem", "secret": SECRET, **more})


def is_denied(call):
    try:
        call()
    except godwit.DeniedError:
        return True
    return False


def error_of(call):
    try:
        call()
    except godwit.GodwitError as error:
        return str(error)
    return ""


def wait_until(is_so):
    deadline = time.monotonic() + 60
    while not is_so():
        assert time.monotonic() < deadline
        time.sleep(0.05)


def count(client, key, seconds):
    end, done = time.monotonic() + seconds, 0
    while time.monotonic() < end:
        done += 1
        assert client.increment(key, initial=1) == done


async def ask_async():
    async with godwit.AsyncClient("127.0.0.1", timeout=20, login=login()) as client:
        assert await client.get("shop:1400") == b"v" * 1400


def connections():
    names, values = (line.split() for line in pathlib.Path("/proc/net/snmp").read_text().splitlines() if line.startswith("Tcp:"))
    return int(values[names.index("ActiveOpens")])


def crowd():
    """The threads of a client that has no ticket yet make their first calls together."""
    client = godwit.Client("127.0.0.1", timeout=20, connect_timeout=0, login=login(admin="127.0.0.1:7781"))
    before, start = connections(), threading.Barrier(256)

    def count_once(_):
        start.wait()
        return client.increment("shop:crowd", initial=1)

    with concurrent.futures.ThreadPoolExecutor(start.parties) as threads:
        assert sorted(threads.map(count_once, range(start.parties))) == list(range(1, start.parties + 1))
    assert connections() - before == 1, connections() - before


def fetch_into_a_used_ticket():
    """A program with a godwit_security of its own may call fetch() with its last ticket, or with any other bytes."""
    tls, security = godwit.native.load_tls(), ctypes.c_void_p()
    assert tls.godwit_tls_create(ctypes.byref(security), ctypes.byref(login(admin="127.0.0.1:7781").encode())) == 0
    fetch = ctypes.CFUNCTYPE(ctypes.c_int, ctypes.c_void_p, ctypes.c_void_p).from_address(security.value)
    ticket = ctypes.create_string_buffer(b"\xa5" * 512)
    for _ in range(2):
        while (status := fetch(security, ticket)) == godwit.native.Status.BUSY:
            time.sleep(0.001)
        assert status == 0, tls.godwit_tls_error(security)
    tls.godwit_tls_destroy(security)


def main():
    fetch_into_a_used_ticket()
    assert SECRET not in repr(login())
    assert is_denied(lambda: godwit.Client("127.0.0.1", connect_timeout=20, login=login(secret="wrong")))
    # One after the other, the hanging nodes would take 15 seconds.
    with socket.create_server(("127.0.0.1", 7788)):
        admins = "127.0.0.1:7788, " * 15 + "127.0.0.1:7781"
        godwit.Client("127.0.0.1", connect_timeout=10, login=login(admin=admins, secret=SECRET + "\r\n")).close()
    lazy = godwit.Client("127.0.0.1", timeout=1, connect_timeout=0, login=login(secret="wrong"))
    wait_until(lambda: "401" in error_of(lambda: lazy.get("shop:1")))
    client = godwit.Client("127.0.0.1", timeout=20, connect_timeout=20, login=login(lifetime=LIFETIME_S))
    for size in range(1340, 1440):
        client.set(f"shop:{size}", b"v" * size)
        assert client.get(f"shop:{size}") == b"v" * size
    assert is_denied(lambda: client.get("bank:1")) and is_denied(client.remove_all)
    asyncio.run(ask_async())

    child = os.fork()
    count(client, f"shop:{os.getpid()}", LIFETIME_S + 0.5)  # longer than a ticket lasts
    if child == 0:
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0

    print("restart the node", flush=True)
    wait_until((FILES / "restarted").exists)
    assert client.increment("shop:again", initial=1) == 1
    print("remove the user", flush=True)
    wait_until(lambda: is_denied(lambda: client.get("shop:again")))


def reach_the_usual_ports():
    for admin in (None, "127.0.0.1", ["127.0.0.9", "127.0.0.1"]):
        with godwit.Client("127.0.0.1:7700", connect_timeout=20, login=login(admin=admin)) as client:
            client.set("shop:1", b"apples")
        wrong = login(admin=admin, secret="wrong")
        assert "answered 401" in error_of(lambda: godwit.Client("127.0.0.1", connect_timeout=20, login=wrong))


class BusyNode(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.wfile.write(b'HTTP/1.0 503 Busy\r\n\r\n{"error": {"message": "it is starting"}}')


def name_the_port_that_answers():
    """No node runs. First nothing listens, and then a node of the chart is played."""
    def connect():
        godwit.Client("127.0.0.1", connect_timeout=2, login=login(admin=None))

    assert "from 127.0.0.1 at port 7780 or 7781: Connection refused" in (error := error_of(connect)), error
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(FILES / "node.pem", FILES / "node.key")
    server = http.server.HTTPServer(("127.0.0.1", 7780), BusyNode)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    assert "from 127.0.0.1:7780: it answered 503: it is starting" in (error := error_of(connect)), error


def change_the_directory():
    """Only the user admin may read the key, so the client needs its CA and its secret file again."""
    file = FILES / "app.secret"
    file.write_text(SECRET)
    os.chdir(FILES)
    client = godwit.Client("127.0.0.1", connect_timeout=20, login=godwit.Login(ca_file="ca.pem", secret_file="app.secret"))
    os.chdir("/")
    assert is_denied(lambda: client.get("bank:1"))
    file.write_text((FILES / "admin.secret").read_text())
    assert client.get("bank:1") is None


def refusal_of(**fields):
    try:
        godwit.Client("127.0.0.1", login=login(**{"secret": None, **fields}))
    except ValueError as error:
        return str(error)
    return ""


def count_logins(call, seconds):
    """Returns the connections that are opened while the call is denied again and again, and the number of calls."""
    before, end, calls = connections(), time.monotonic() + seconds, 0
    while time.monotonic() < end:
        assert is_denied(call)
        calls += 1
    return connections() - before, calls


def use_a_secret_file():
    file = FILES / "mounted"
    assert f"{file}: No such file" in refusal_of(secret_file=file)
    file.write_text("")
    assert "it is empty" in refusal_of(secret_file=file)
    file.write_text(f"\ufeff{SECRET}\r\n")
    assert "not both" in refusal_of(secret_file=file, secret=SECRET)
    client = godwit.Client("127.0.0.1", connect_timeout=20, login=login(admin="127.0.0.1:7781", secret=None, secret_file=file))
    client.set("shop:1", b"apples")
    logins, calls = count_logins(lambda: client.get("bank:1"), 2)
    assert logins == 0 and calls > 20, (logins, calls)
    logins, calls = count_logins(lambda: client.set("bank:1", b"s" * 300000), 2)
    assert logins == 0 and calls > 2, (logins, calls)

    print("remove the user", flush=True)
    wait_until(lambda: is_denied(lambda: client.get("shop:1")))
    logins, calls = count_logins(lambda: client.set("shop:1", b"pears"), 2)
    assert logins == 0 and calls > 20, (logins, calls)
    file.unlink()
    assert "No such file" in error_of(lambda: client.get("shop:1"))
    file.write_text("wrong")
    logins, _ = count_logins(lambda: client.set("shop:1", b"pears"), 3)
    assert 1 <= logins <= 5, logins

    # The denied call itself finds the next secret, and a large value is sent again whole.
    file.write_text((FILES / "admin.secret").read_text())
    assert client.add("shop:2", b"s" * 100000)
    assert client.get_many(["shop:1", "shop:2"]) == {"shop:1": b"apples", "shop:2": b"s" * 100000}


def relay(near, far, tape):
    client = None
    while True:
        for ready in select.select([near, far], [], [])[0]:
            datagram, sender = ready.recvfrom(65536)
            if ready is near:
                client = sender
                tape.append(datagram)
                far.send(datagram)
            else:
                near.sendto(datagram, client)


def replay():
    """The client reaches the node through a relay that records, as through a published port."""
    near, far, tape = socket.socket(type=socket.SOCK_DGRAM), socket.socket(type=socket.SOCK_DGRAM), []
    near.bind(("127.0.0.9", 7700))
    far.connect(("127.0.0.1", 7700))
    threading.Thread(target=relay, args=(near, far, tape), daemon=True).start()
    client = godwit.Client("127.0.0.9", timeout=20, connect_timeout=20, login=login())
    assert client.increment("shop:n", initial=1) == 1
    began, write = time.monotonic(), tape[-1]
    assert write[1:3] == b"\xc1\x03"
    for seconds in (1, 29, 60):
        time.sleep(began + seconds - time.monotonic())
        far.send(write)
    assert client.get("shop:n") == b"1"


if sys.argv[2:] == ["crowd"]:
    crowd()
elif sys.argv[2:] == ["file"]:
    use_a_secret_file()
elif sys.argv[2:] == ["ports"]:
    reach_the_usual_ports()
elif sys.argv[2:] == ["busy"]:
    name_the_port_that_answers()
elif sys.argv[2:] == ["chdir"]:
    change_the_directory()
elif sys.argv[2:]:
    replay()
else:
    main()

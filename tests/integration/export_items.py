# SPDX-License-Identifier: BSD-3-Clause
"""Checks of export and import, for test_export.sh: export_items.py CHECK GODWITCTL [ARGUMENT...]

Items are stored and read over memcached's protocol, which shares no code with the two commands.
"""
import base64
import http.server
import json
import os
import pty
import random
import re
import resource
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

CTL = [sys.argv[2], "--server", "127.0.0.1", "--admin", "127.0.0.1", "--timeout", "5s"]
YEAR = 365 * 86400


def ctl(*words, given=b"", code=0):
    done = subprocess.run([*CTL, *words], input=given, capture_output=True, check=False)
    assert done.returncode == code, (words, given[:200], done.returncode, done.stderr)
    return done.stdout, done.stderr.decode()


def text(data):
    return base64.b64encode(data).decode()


class Node:
    def __init__(self):
        self.stream = socket.create_connection(("127.0.0.1", 11211), timeout=60).makefile("rwb")

    def ask(self, command, value=None):
        self.stream.write(command.encode() + b"\r\n" + (b"" if value is None else value + b"\r\n"))
        self.stream.flush()
        return self.stream.readline().decode().split()

    def set(self, key, value, flags=0, expiry=0):
        assert self.ask(f"ms {text(key)} {len(value)} b F{flags} T{expiry}", value)[0] == "HD"

    def get(self, key):
        """Value, flags, and the earliest and latest time at which it may expire, or None."""
        before = time.time()
        words = self.ask(f"mg {text(key)} b v f t")
        if words[0] == "EN":
            return None
        fields = {word[0]: int(word[1:]) for word in words[2:] if word[0] in "ft"}
        value = self.stream.read(int(words[1]) + 2)[:-2]
        return value, fields["f"], None if fields["t"] < 0 else (before + fields["t"] - 1, time.time() + fields["t"] + 1)

    def flush(self):
        assert self.ask("flush_all") == ["OK"]


def expect_item(node, key, value, flags=0, expiry=None):
    """'expiry' is the earliest and the latest time. An import may be late by a second, and rounds to one."""
    found = node.get(key)
    assert found and found[:2] == (value, flags), (key, found and (found[0][:50], found[1]), value[:50], flags)
    assert (found[2] is None) == (expiry is None), (key, found[2], expiry)
    assert expiry is None or (found[2][0] - 2 <= expiry[1] and expiry[0] <= found[2][1] + 1), (key, found[2], expiry)


def random_bytes(rng, size):
    if rng.random() < 0.5:
        return rng.randbytes(size)
    letters = rng.choice(("abc", "a \"\\/\n\r\t\x01\x1f\x7f", "a\u00e4\u20ac\U0001f600\ufeff\u2028", "a\0"))
    return ("".join(rng.choices(letters, k=min(size, 500))).encode() * (size // 500 + 1))[:size]


def round_trip(seed, out="export", back="import"):
    rng, node, items = random.Random(int(seed)), Node(), {}
    for size in [rng.choice((0, 1, 2, 3, 50, 1400, 3072, rng.randrange(30000))) for _ in range(150)] + [1 << 20]:
        key = random_bytes(rng, rng.choice((1, 2, 17, 180)))
        seconds = rng.choice((0, 3600, 49 * 86400, 50 * 86400, rng.randrange(YEAR, 5 * YEAR)))
        node.set(key, random_bytes(rng, size), rng.choice((0, 1, 2**32 - 1)), seconds and int(time.time()) + seconds)
        items[key] = node.get(key)
    ctl("set", "over soon", "x", "--ttl", "1s")
    lines, _ = ctl(*out.split())
    while node.get(b"over soon"):
        time.sleep(0.05)
    node.flush()
    older = [{"key_base64": text(key), "value": "older" * rng.choice((1, 4000)), "flags": 9} for key in rng.sample(sorted(items), 20)]
    older_lines = "".join(json.dumps(item) + "\n" for item in older).encode()
    if "--overwrite" in back:
        ctl("import", given=older_lines)
    ctl(*back.split(), given=older_lines + lines if back == "import" else lines)
    assert not node.get(b"over soon"), "what has expired is back"
    for key, item in items.items():
        expect_item(node, key, *item)
    assert int(ctl("count")[0]) == len(items)


def large(size, count):
    """The caller makes the network slow."""
    items = {f"large:{i}": random.Random(i).randbytes(int(size)) for i in range(int(count))}
    expires_at_ms = int(time.time() + 3600) * 1000
    lines = "".join(json.dumps({"key": key, "value_base64": text(value), "expires_at_ms": expires_at_ms}) + "\n"
                    for key, value in items.items())
    CTL[-1] = "2s"
    ctl("import", given=lines.encode())
    exported = [json.loads(line) for line in ctl("export", "large:")[0].splitlines()]
    assert {item["key"]: base64.b64decode(item["value_base64"]) for item in exported} == items
    assert all(abs(item["expires_at_ms"] - expires_at_ms) < 2000 for item in exported), [item["expires_at_ms"] for item in exported]


ITEMS = [{"key": "a", "value": "gr\u00fc\u00df \U0001f600\0\"", "ttl_ms": 600000, "flags": 4},
         {"key": "17", "value_base64": "+/8" + "A" * 79 + "=="}]


CLEAN = "".join(json.dumps(item, ensure_ascii=False) + "\n" for item in ITEMS)


def forms():
    yield from (CLEAN.encode(encoding) for encoding in ("utf-8", "utf-8-sig"))
    yield from (CLEAN.replace("\n", end).encode() for end in ("\r\n", "\r", "\n\n \t\n", "\n\ufeff", ""))
    yield "".join(json.dumps(item, indent=2) + "\n" for item in ITEMS).encode()  # jq
    for old, news in (("600000", ("600000.0", '"600000"', "599999.5")), (": 4", (": 4.0", ': "4"')),
                      ("+/8", ("-_8", "+/\\r\\n8", "+\\/8")), ("==", ("", "==\\n")),
                      ('"17"', ('"17", "value": null, "ttl_ms": null, "flags": null',))):
        yield from (CLEAN.replace(old, new).encode() for new in news)


def refused_files():
    """Each file has its mistake in the first item, so nothing may be stored."""
    node = Node()
    node.flush()
    rows = [(CLEAN.encode(encoding), "iconv") for encoding in ("utf-16", "utf-16-le", "utf-16-be", "utf-32")]
    rows += [(CLEAN.encode("cp1252", "replace"), "is not UTF-8"), (json.dumps(ITEMS).encode(), "jq -c '.[]'")]
    rows += [(CLEAN.replace(old, new, 1).encode(), cause) for old, new, cause in (
        ('"key"', '"Key"', 'unknown member "Key"'), ('"ttl_ms"', '"ttl"', 'unknown member "ttl"'),
        ('"flags"', '"id": 1, "flags"', 'unknown member "id"'), ("600000", "-1", "null for none"),
        ("600000", '"600.000"', "only digits"), (" ", "\u00a0", r"not '\xc2\xa0"))]
    for form, cause in rows:
        said = ctl("import", given=form, code=5)[1]
        assert "line 1 is not an item" in said and cause in said, said
    assert int(ctl("count")[0]) == 0


def usual_files():
    node = Node()
    for form in forms():
        node.flush()
        before = time.time()
        assert ctl("import", given=form)[1] == "2 items imported\n", form
        expect_item(node, b"a", ITEMS[0]["value"].encode(), 4, (before + 600, time.time() + 600))
        expect_item(node, b"17", base64.b64decode(ITEMS[1]["value_base64"]))


def old_file(path):
    node, before = Node(), time.time()
    with open(path, "rb") as file:
        lines = file.read()
    assert ctl("import", given=lines)[1] == "6 items imported\n"
    for item in map(json.loads, lines.splitlines()):
        key, value = (item[name].encode() if name in item else base64.b64decode(item[name + "_base64"]) for name in ("key", "value"))
        left = item.get("ttl_ms", 0) / 1000
        expect_item(node, key, value, item.get("flags", 0), (before + left, time.time() + left) if left else None)


def edited_times():
    """A script may change or remove either time of an exported line."""
    node = Node()
    node.set(b"edited", b"v", expiry=3600)
    fresh = json.loads(ctl("export", "edited")[0])
    stale = {**fresh, "expires_at_ms": fresh["expires_at_ms"] - 86400000}
    for item in (fresh, stale):
        for name, value, left in (("ttl_ms", 600000, 600), ("ttl_ms", None, None), ("expires_at_ms", None, fresh["ttl_ms"] / 1000)):
            before = time.time()
            line = {member: given for member, given in {**item, name: value}.items() if given is not None}
            assert ctl("import", given=json.dumps(line).encode())[1] == "1 items imported\n"
            expect_item(node, b"edited", b"v", 0, left and (before + left, time.time() + left))
    said = ctl("import", given=json.dumps(stale).encode())[1]
    assert not node.get(b"edited") and "1 of the items had expired" in said and said.endswith("\n1 items imported\n"), said
    said = ctl("import", given=b'{"key": "k", "value": "%s"}\n' % (b"v" * 1100000), code=5)[1]
    assert said.endswith("\n0 items imported, 1 not\n"), said


def stops():
    node = Node()
    lines = [json.dumps({"key": f"k{i}", "value": "v"}).encode() + b"\n" for i in range(1, 20001)]
    for wrong, cause in ((b'{"key": "k", "value": "v", "flags": 1.5}\n', 'line 7 is not an item: "flags": expected a whole'),
                         (b'{"key": "k", "value": "%s"}\n' % (b"v" * 1100000), "line 7: k: ")):
        node.flush()
        _, said = ctl("import", given=b"".join(lines[:6] + [wrong] + lines[7:]), code=5)
        assert cause in said and "--from-line 7\n" in said, said
        assert node.get(b"k6") and not node.get(b"k20000"), "it has gone on"
    node.flush()
    ctl("import", "--from-line", "7", given=b"nonsense\n" * 6 + b"".join(lines[6:]))
    assert int(ctl("count")[0]) == 19994 and node.get(b"k7")
    assert "ends before line 9" in ctl("import", "--from-line", "9", given=lines[0], code=5)[1]

    # A line from a pipe is stored before the next one comes.
    with subprocess.Popen([*CTL, "import"], stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as waiting:
        waiting.stdin.write(lines[0])
        while not node.get(b"k1"):
            assert waiting.poll() is None
            time.sleep(0.01)
        waiting.terminate()
        waiting.stdin.close()
        assert re.search(b"--from-line [12]\n", waiting.stderr.read()) and waiting.wait() == -signal.SIGTERM

    # The export stalls, since nobody reads it; what it has printed and what follows are all items.
    with subprocess.Popen([*CTL, "export"], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as stalled:
        first = stalled.stdout.read(300000)  # more than one page
        stalled.terminate()
        first += stalled.stdout.read()
        partition = stalled.stderr.read().decode().split("--from-partition ")[1].split(",")[0]
    assert int(partition) > 0
    assert len({*first.split(b"\n")[:-1], *ctl("export", "--from-partition", partition)[0].splitlines()}) == 19995
    with open("/dev/full", "wb") as full:
        done = subprocess.run([*CTL, "export"], stdout=full, stderr=subprocess.PIPE, check=False)
    assert done.returncode == 5 and b"No space left" in done.stderr and b"--from-partition 0" in done.stderr, done
    assert done.stderr.count(b"cannot write") == 1, done
    said = ctl("export", "--from-partition", "64", code=5)[1]
    assert "this cluster has 0 to 63" in said and "again" not in said, said
    for command, closed in (("import", 0), ("export", 1)):
        done = subprocess.run([*CTL, command], stderr=subprocess.PIPE, preexec_fn=lambda fd=closed: os.close(fd), check=False, timeout=20)
        assert done.returncode == 5 and b"Bad file descriptor" in done.stderr, done


def follow_advice(said: bytes, folder: str, expected: set[bytes]) -> None:
    """Continues the export in the folder's FILE as the message says, and imports the result."""
    advice = re.search(r"to continue, (?:.*`(.*)`)?.*(--from-partition) (\d+), and append", said.decode())
    assert advice, said
    if advice[1]:
        subprocess.run(advice[1], shell=True, cwd=folder, check=True)
    with open(f"{folder}/FILE", "rb") as file:
        lines = file.read() + ctl("export", advice[2], advice[3])[0]
    assert set(lines.splitlines()) == expected
    ctl("import", given=lines)


def cut_off() -> None:
    ctl("import", given=b"".join(b'{"key":"k%d","value":"%s"}\n' % (i, b"v" * 100) for i in range(20000)))
    whole = ctl("export")[0]
    expected = set(whole.splitlines())
    line_end = whole.index(b"\n", len(whole) // 2)
    with tempfile.TemporaryDirectory() as folder:
        for size in (10, line_end - 10, line_end, line_end + 1):
            with open(f"{folder}/FILE", "wb") as file:
                done = subprocess.run([*CTL, "export"], stdout=file, stderr=subprocess.PIPE, check=False,
                                      preexec_fn=lambda size=size: resource.setrlimit(resource.RLIMIT_FSIZE, (size, size)))
            assert done.returncode == 5, done
            follow_advice(done.stderr, folder, expected)
        with subprocess.Popen([*CTL, "export"], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as stalled:
            assert stalled.stdout
            first = stalled.stdout.read(300000)
            time.sleep(0.3)  # The pipe fills meanwhile, so the signal interrupts a write.
            stalled.terminate()
            time.sleep(0.3)
            with open(f"{folder}/FILE", "wb") as file:
                file.write(first + stalled.stdout.read())
            follow_advice(stalled.communicate()[1], folder, expected)


def changes():
    """The node has one partition. The export has listed both keys when it stalls in the first value.

    Both values are too large for a page, so they come from the data port.
    """
    node = Node()
    node.set(b"a", bytes(1000000))
    node.set(b"b", bytes(100000), expiry=3600)
    with subprocess.Popen([*CTL, "export"], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as stalled:
        assert stalled.stdout.read(10) == b'{"key":"a"'
        node.set(b"b", b"new")
        assert stalled.stdout.read().splitlines()[1:] == [b'{"key":"b","value":"new"}']


class OtherNode(http.server.BaseHTTPRequestHandler):
    """Lists the key 'b' with a minute to live: by a clock that is a day ahead."""
    def do_GET(self):
        now_ms = int(time.time() + 86400) * 1000
        page = {"next": None, "now_ms": now_ms, "packed_base64": text(struct.pack(">QQIB", 0, now_ms + 60000, 3, 1) + b"b")}
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(page).encode())

    def log_message(self, *_):
        pass


def other_clock():
    server = http.server.HTTPServer(("127.0.0.1", 0), OtherNode)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    before = time.time()
    item = json.loads(ctl("--admin", f"127.0.0.1:{server.server_port}", "export", "b")[0])
    assert item["value"] == "new" and before + 59 <= item["expires_at_ms"] / 1000 <= time.time() + 62, item


def on_terminal(command, given, prints_there):
    ours, theirs = pty.openpty()
    subprocess.run([*CTL, command], input=given, stdout=theirs if prints_there else subprocess.DEVNULL, stderr=theirs, check=True)
    os.write(theirs, b"$")
    shown = b""
    while not shown.endswith(b"$"):
        shown += os.read(ours, 4096)
    return shown


def progress():
    Node().flush()
    lines = b'{"key":"a","value":"1"}\n{"key":"b","value":"2"}\n'
    for command in ("import", "export"):
        shown = on_terminal(command, lines, False)
        first = 2 if command == "export" else 1  # An export counts a whole page at once.
        assert shown.startswith(f"{first} items {command}ed\033[K\r".encode()) and f"\r2 items {command}ed".encode() in shown, shown
    assert on_terminal("export", b"", True).count(b"items") == 1


signal.alarm(170)
globals()[sys.argv[1]](*sys.argv[3:])

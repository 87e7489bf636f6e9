#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Stories of people who look at the status page, for test_status_page.sh: look_at_page.py STORY [ARGUMENT]"""
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import urllib.request

from browser import Browser

REAL = "http://127.0.0.1:7780/"
PLAYED = "http://127.0.0.1:8080/"
PICTURES = pathlib.Path(os.environ.get("PICTURES", "."))
AS_IF_SLOW = "answer.past.forEach((job) => job.took_ms = 11000)"
CELL = "document.querySelector('#p{}')"


def expect(what, actual, expected):
    assert actual == expected, f"{what}: expected {expected!r}, not {actual!r}"


def order(path, body):
    request = urllib.request.Request(REAL + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
    with urllib.request.urlopen(request) as reply:
        return json.load(reply)


def owner_of(browser, partition):
    """What a screen reader says of it, and its colour."""
    cell = CELL.format(partition)
    return browser.run(f"{cell}.ariaLabel"), browser.run(f"getComputedStyle({cell}).getPropertyValue('--fill')")


def look_is_sound(browser):
    """Nothing sticks out of the page, and the console is empty."""
    expect("width of the page", browser.run("document.documentElement.scrollWidth <= document.documentElement.clientWidth"), True)
    expect("complaints of the console", browser.complaints, [])


def moves(browser):
    """Partition 5 moves from a to c. Its cell shows how far it is, and has another colour when it has arrived."""
    browser.resize(1280, 900)
    browser.open(REAL)
    browser.wait("document.querySelectorAll('#partitions li').length === 64 && document.querySelectorAll('#node-rows tr').length === 3")
    browser.wait("[...document.querySelectorAll('#plots .value')].slice(0, 2).every((value) => value.textContent !== '–')")
    text, colour = owner_of(browser, 5)
    expect("partition 5", text, "Partition 5 belongs to a")
    order("v1/migrations", {"partition": 5, "node": "c"})
    browser.wait(f"{CELL.format(5)}.classList.contains('moving') && parseInt({CELL.format(5)}.style.getPropertyValue('--done')) > 30")
    wait_for_text(browser, "#moves-quick", "^1 partition is being copied")
    # The page learns the new owner before it learns that the job has ended.
    browser.run("window.realFetch = fetch, fetch = (path, how) => path === 'v1/migrations' ? Promise.reject() : realFetch(path, how), 0")
    for width, theme in ((1280, "light"), (1280, "dark"), (375, "light")):
        browser.resize(width, 900, theme)
        browser.wait("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))")
        browser.picture(PICTURES / f"status-page-{width}-{theme}.png")
        look_is_sound(browser)
    browser.wait(f"{CELL.format(5)}.ariaLabel === 'Partition 5 belongs to c'", 30)
    browser.run("fetch = realFetch, 0")
    assert owner_of(browser, 5)[1] != colour, f"partition 5 still has the colour {colour}"
    browser.wait("document.querySelector('#news').textContent.includes('The migration of partition 5 has ended')")
    change_answers(browser, "v1/migrations", AS_IF_SLOW)
    wait_for_text(browser, "#past li", "^Partition 5 a →")


def backups(browser):
    """The operator orders a second copy of what node a owns."""
    detail = "document.querySelector('#partition-detail').textContent"
    browser.open(REAL)
    browser.wait("document.querySelectorAll('#partitions li').length === 64")
    browser.run(f"{CELL.format(5)}.click(), document.querySelector('#partition-table').open = true")
    browser.wait(f"{detail}.startsWith('Partition 5 belongs to a. Epoch')")
    order("v1/cluster/copies", {"copies": 2})
    browser.wait(f"{detail}.includes('2 of 2 copies, replicated to b.')", 30)
    browser.wait("document.querySelector('#partition-rows').rows[5]?.cells[2].textContent === 'b'")
    browser.wait("/^Survives 0 more failures; a takeover needs a majority/.test(document.querySelector('#margin').textContent)")
    browser.wait("/^Voters: (a, b|b, a)[.] Leader: [ab][.]$/.test(document.querySelector('#voters').innerText)")
    look_is_sound(browser)


ITEMS = "document.querySelector('#plots figure:last-child .value').textContent"
# A backup that changes its place is there twice for a while.
HAS_ALL_COPIES = "/with replicas 4[0-9][.][0-9]K/.test(document.querySelector('#plots').innerText)"
ROWS = "[...document.querySelectorAll('#node-rows tr')].map((row) => row.innerText.replace(/\\s+/g, ' '))"
PACE = "[0-9]+ % [0-9.]+ [KM]iB of [0-9.]+ MiB · [0-9.]+ [KM]iB/s · [0-9m ]+s left"
LINKS = "[...document.querySelectorAll('#links a')].map((link) => link.href)"


def wait_for_text(browser, selector, pattern, seconds=20):
    """Waits until the element's text, with single blanks, matches the regular expression."""
    text = f"document.querySelector({json.dumps(selector)})?.innerText.replace(/\\s+/g, ' ').trim()"
    browser.wait(f"new RegExp({json.dumps(pattern)}).test({text})", seconds)


def take_pictures(browser, name):
    for width, theme in ((375, "light"), (375, "dark"), (1280, "dark"), (1280, "light")):
        browser.resize(width, 900, theme)
        browser.wait("new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))))")
        browser.picture(PICTURES / f"status-page-{name}-{width}-{theme}.png")
        look_is_sound(browser)


def kill(browser, godwitctl):
    """Of three nodes with two copies and 20,000 keys, c is killed. New replicas are slow until the operator lifts their limit."""
    browser.resize(1280, 900)
    browser.open(REAL)
    browser.wait(f"{ITEMS} === '20.0K' && {HAS_ALL_COPIES}")
    browser.wait(f"{ROWS}.filter((row) => row.endsWith('MiB of 256 MiB')).length === 3")
    assert browser.run("document.querySelector('#node-sums').innerText.includes('of 768 MiB')"), "no memory of the cluster"
    expect("marks", browser.run("document.querySelectorAll('.short, #failovers li').length"), 0)
    wait_for_text(browser, "#ownerless dd", "^0 of 64 partitions$")
    wait_for_text(browser, "#short-of-copies dd", "^0 of 64 partitions$")
    wait_for_text(browser, "#oldest-snapshot dd", "^off ")
    browser.run(f"window.seen = new Set(), setInterval(() => seen.add({ITEMS}), 20)")

    subprocess.run([godwitctl, "playground", "kill", "c"], check=True)
    browser.wait(f"{ROWS}[2] === 'c c dead 0 – – – –'", 60)
    wait_for_text(browser, "#progress", f"^Replacing the copies of node c {PACE}$", 60)
    browser.wait("document.querySelector('#partitions .short')?.ariaLabel.includes('1 of 2 copies')")
    browser.wait("document.querySelector('#lacking').innerText === "
                 "`${document.querySelectorAll('#partitions .short').length} of 64 have fewer than 2 copies`")
    browser.wait("[...document.querySelector('#failovers').innerText.matchAll(/took over (\\d+) partitions? from c/g)]"
                 ".reduce((sum, found) => sum + Number(found[1]), 0) === 21")
    wait_for_text(browser, "#short-of-copies.warn dd", "^[1-4][0-9] of 64 partitions$")
    wait_for_text(browser, "#verdict.warn", "^! 1 problem, all partitions are served$")
    wait_for_text(browser, "#problem-list > li:not(.bad)", "^c is dead .* related findings?$")
    take_pictures(browser, "kill")

    for host in ("127.0.0.1", "127.0.0.2"):
        subprocess.run([godwitctl, "--admin", host, "migrations", "rate", "none"], check=True)
    browser.wait(f"document.querySelector('#lacking').hidden && {HAS_ALL_COPIES}", 60)
    expect("numbers of items that were shown", browser.run("[...seen]"), ["20.0K"])
    look_is_sound(browser)


def loss(browser, godwitctl):
    """With one copy, what a killed node had is not counted, and the page says so. A node that has left keeps its name."""
    browser.resize(1280, 900)
    browser.open(REAL)
    browser.wait(f"{ITEMS} === '20.0K'")
    change_answers(browser, "v1/migrations", AS_IF_SLOW)
    subprocess.run([godwitctl, "playground", "stop", "d"], check=True)
    browser.wait(f"{ROWS}.length === 3 && document.querySelector('#past .chip')?.textContent === 'd'")
    subprocess.run([godwitctl, "playground", "kill", "c"], check=True)
    browser.wait(f"/^c c dead 2[12] – – – –$/.test({ROWS}[2]) && document.querySelectorAll('#partitions .out').length > 20", 60)
    browser.wait(f"/without 2[12] partitions/.test(document.querySelector('#plots').innerText) && {ITEMS}.startsWith('13.')")
    browser.wait("/^2[12] of 64 are not served$/.test(document.querySelector('#lacking').innerText)")
    wait_for_text(browser, "#ownerless.bad dd", "^2[12] of 64 partitions$")
    wait_for_text(browser, "#verdict.bad", "^✕ 2[12] of 64 partitions are not served$")
    take_pictures(browser, "loss")


def outage(browser: Browser, godwitctl: str) -> None:
    """Two of three nodes are killed. One notice names the cause, and has all other findings."""
    browser.open(REAL)
    wait_for_text(browser, "#verdict.good", "all is well")
    for name in "bc":
        subprocess.run([godwitctl, "playground", "kill", name], check=True)
    wait_for_text(browser, "#verdict.bad", "^✕ no partition is served$", 60)
    wait_for_text(browser, "#problem-list > .bad:only-child", "^this node cannot reach a majority .* [4-9] related findings$", 60)
    wait_for_text(browser, "#margin", "no partition is served")
    take_pictures(browser, "outage")
    browser.run("document.querySelector('#problem-list summary').click()")
    wait_for_text(browser, "#problem-list ul", "these voters do not answer: [bc], [bc]")
    wait_for_text(browser, "#problem-list ul", "64 partitions have fewer than 2 copies")
    wait_for_text(browser, "#short-of-copies dd", "^64 of 64")


WATCH_FOR_TROUBLE = ("window.seen = new Set(), "
                     "setInterval(() => document.querySelectorAll('.warn, .bad').forEach((one) => seen.add(one.innerText)), 20)")


def work(browser: Browser, godwitctl: str, bench: str) -> None:
    """A node joins and leaves under load. The page shows one bar, and at no moment trouble."""
    release = subprocess.check_output([godwitctl, "--version"], text=True).split()[1]
    share = "document.querySelector('#progress progress').value"
    browser.open(REAL)
    wait_for_text(browser, "#verdict.good", "all is well", 60)
    browser.run(WATCH_FOR_TROUBLE)
    options = "--load 80k --keys 80k --value-size 1000 --workload b --rate 3000 --duration 300 --retries 20 --follow-map --quiet"
    with subprocess.Popen([bench, *options.split()]) as sender:
        try:
            browser.wait(f"{ITEMS} === '80.0K'", 60)
            wait_for_text(browser, "#node-rows tr", f"^a a alive {re.escape(release)} .* [1-9][0-9]* % [0-9.]+ MiB of 256 MiB$")
            subprocess.run([godwitctl, "playground", "add"], check=True)
            wait_for_text(browser, "#verdict.work", "^↻ node d is joining, all partitions are served$")
            wait_for_text(browser, "#problems", f"^Work in progress .* Node d is joining {PACE}$")
            browser.wait(f"{share} > 0.15", 60)
            take_pictures(browser, "join")
            subprocess.run([godwitctl, "migrations", "total-rate", "none", "--admin", "127.0.0.4"], check=True)
            wait_for_text(browser, "#verdict.good", "all is well", 90)
            with subprocess.Popen([godwitctl, "--admin", "127.0.0.4", "cluster", "leave"]):
                wait_for_text(browser, "#verdict.work", "^↻ node d is leaving, all partitions are served$")
                wait_for_text(browser, "#progress", f"^Node d is leaving {PACE}$")
            wait_for_text(browser, "#verdict.good", "all is well", 60)
        finally:
            sender.terminate()
    browser.wait("document.querySelector('#problems').hidden")
    expect("trouble that was shown", browser.run("[...seen]"), [])
    wait_for_text(browser, "#failures dd", "^0 so far$")


def change_answers(browser: Browser, path: str, change: str) -> None:
    """From now on the statement 'change' alters each 'answer' that the page gets for 'path'."""
    browser.run(f"""window.realFetch ??= fetch, fetch = async (path, how) => {{
        const reply = await realFetch(path, how);
        if (path !== '{path}')
            return reply;
        const answer = await reply.json();
        {change};
        return Response.json(answer);
    }}, 0""")


def weights(browser: Browser) -> None:
    """The node's weight decides whether a finding is work or trouble, whatever its kind."""
    browser.open(PLAYED)
    for kind, weight, tone, verdict, title in (("rebalancing", "problem", "warn", "! 1 problem", "What needs attention"),
                                               ("unheard_of", "wait", "work", "↻ work in progress", "Work in progress"),
                                               ("leaving", "notice", "warn", "! 1 notice", "What needs attention")):
        change_answers(browser, "v1/cluster", f"answer.problems = [{json.dumps({'kind': kind, 'weight': weight, 'text': kind})}]")
        wait_for_text(browser, f"#verdict.{tone}", f"^{verdict}")
        wait_for_text(browser, "#problems", f"^{title} {kind}$")
    change_answers(browser, "v1/cluster", "answer.problems = [{ kind: 'unserved', weight: 'problem', text: 'one is not served' }]")
    wait_for_text(browser, "#problem-list > .bad", "one is not served")
    change_answers(browser, "v1/partitions", "answer.partitions[0].state = 'fenced'")
    wait_for_text(browser, "#verdict.bad", "^✕ 1 of 64 partitions is not served$")


def slow_moves(browser: Browser) -> None:
    """Of four migrations, one is slow, one is in doubt and one is at its second attempt. Only those get rows."""
    browser.open(PLAYED)
    wait_for_text(browser, "#moves-quick", "^4 partitions are being copied")
    expect("rows", browser.run("document.querySelectorAll('#moves li').length"), 0)
    wait_for_text(browser, "#past li:only-child", "^Partition 10 .* stayed: the target is out of memory")
    change_answers(browser, "v1/migrations",
                   "answer.jobs[1].running_ms = 10001, answer.jobs[2].in_doubt = true, answer.jobs[3].attempt = 2")
    wait_for_text(browser, "#moves", "^Partition 16 .* left Partition 32 .* left Partition 48 .* left$")
    wait_for_text(browser, "#moves-quick", "^1 other partition is being copied")
    take_pictures(browser, "slow")
    browser.resize(375, 900)
    table = "document.querySelector('.members .scroll')"
    expect("the nodes fit a phone", browser.run(f"{table}.scrollWidth <= {table}.clientWidth"), True)


def empty_join(browser: Browser) -> None:
    """A node with a long name joins a cluster without items, so there is no size and no time to show."""
    progress = {"kind": "join", "node": "<i>" + "n" * 60, "bytes": 0, "bytes_expected": 0, "bytes_per_s": 0, "eta_ms": None,
                "partitions_left": 1}
    browser.open(PLAYED)
    change_answers(browser, "v1/cluster",
                   f"answer.progress = {json.dumps(progress)}, answer.problems = [{{ weight: 'wait', text: 'moving' }}]")
    wait_for_text(browser, "#progress", "^Node <i>n+ is joining 0 % 1 partition to go$")
    take_pictures(browser, "empty-join")
    # The size is known before the rate is.
    change_answers(browser, "v1/cluster", f"answer.progress = {json.dumps(progress | {'bytes': 1024, 'bytes_expected': 4096})}")
    wait_for_text(browser, "#progress small", "^1[^·]* of 4[^·]*$")


def removed_secret(browser: Browser, godwitctl: str, secrets: str) -> None:
    """The secret of the user app is removed while a client uses it."""
    browser.open(REAL)
    browser.run(f"sessionStorage.setItem('godwit-token', {json.dumps(pathlib.Path(secrets, 'admin.secret').read_text().strip())})")
    browser.open(REAL)
    wait_for_text(browser, "#verdict.good", "all is well")
    wait_for_text(browser, "#plots .value", "^[1-9][0-9][0-9]")
    browser.complaints.clear()
    subprocess.run([godwitctl, "user", "remove", f"{secrets}/users", "app"], check=True)
    wait_for_text(browser, "#failures.bad dd", "^[1-9][0-9.]*K? so far, now [0-9.K]+ a second$")
    wait_for_text(browser, "#verdict.bad", "^✕ many requests fail")
    wait_for_text(browser, "#problem-list > .bad", "^clients whose secret or user was removed are denied at ")
    take_pictures(browser, "removed-secret")


def full_store(browser: Browser, bench: str) -> None:
    """A store refuses writes. The tile is red while that goes on, and keeps its count afterwards."""
    browser.open(REAL)
    wait_for_text(browser, "#failures:not(.bad) dd", "^0 so far$")
    options = "--keys 900k --value-size 4000 --workload a --rate 4000 --duration 120 --follow-map --quiet"
    with subprocess.Popen([bench, *options.split()]) as writer:
        try:
            wait_for_text(browser, "#failures.bad dd", "^[1-9][0-9.]*K? so far, now [0-9.K]+ a second$", 60)
            wait_for_text(browser, "#verdict.bad", "^✕ writes are refused, because memory is full$")
            wait_for_text(browser, "#problem-list > .bad:first-child", "is full")
            take_pictures(browser, "full")
        finally:
            writer.terminate()
    wait_for_text(browser, "#failures:not(.bad) dd", "^[1-9][0-9.]*K? so far$")


def flapping(browser: Browser, godwitctl: str) -> None:
    """A node is killed until it flaps. The check still passes, but the page and the metric for alerts show it."""
    browser.open(REAL)
    for _ in range(4):
        wait_for_text(browser, "#verdict.good", "all is well", 60)
        subprocess.run([godwitctl, "playground", "kill", "c"], check=True)
        wait_for_text(browser, "#problem-list", "c is dead", 60)
        subprocess.run([godwitctl, "playground", "add", "c"], check=True)
    wait_for_text(browser, "#problem-list > li:only-child", "^c has failed again and again", 60)
    metrics = subprocess.check_output(["curl", "-s", "http://127.0.0.1:7780/metrics"], text=True).splitlines()
    assert 'godwit_problem{kind="flapping"} 1' in metrics
    subprocess.run([godwitctl, "cluster", "check"], check=True)


def balancer(browser: Browser) -> None:
    """Nodes of different ages answer in turn. The plot keeps its ten minutes, and goes on."""
    line = "document.querySelector('#plots .first')?.getAttribute('d')"
    browser.open(PLAYED)
    browser.wait(line)
    for _ in range(5):
        before = browser.run(line)
        assert before.count("L") > 290, f"only {before.count('L')} samples are left"
        browser.wait(f"{line} !== {json.dumps(before)}")
    wait_for_text(browser, "#plots .keys", "^all nodes answering node ")
    take_pictures(browser, "balancer")


def own_death(browser, godwitctl):
    """A full cache evicts and saves snapshots. When the page's own node is killed, a link leads to the page of another one."""
    browser.open(REAL)
    wait_for_text(browser, "#evictions dd", "^[1-9][0-9.]*K ")
    subprocess.run([godwitctl, "snapshot", "save"], check=True)
    wait_for_text(browser, "#oldest-snapshot dd", "^[0-9]+s old at [abc]$")
    subprocess.run([godwitctl, "playground", "kill", "a"], check=True)
    wait_for_text(browser, "#silence:not([hidden])", "The links below lead")
    expect("links", browser.run(LINKS), ["http://127.0.0.2:7780/", "http://127.0.0.3:7780/"])
    browser.complaints.clear()
    browser.resize(375, 900, "dark")
    browser.picture(PICTURES / "status-page-own-death.png")
    browser.open(browser.run(LINKS)[0])
    wait_for_text(browser, "#viewpoint", "seen from node b")


def whole_cluster(browser):
    """The figures are those of all three played nodes, each of which evicts 500 items a second."""
    browser.open(PLAYED)
    wait_for_text(browser, "#plots figure:nth-child(2)", "47 µs p50 12 µs all nodes this node [23]")
    wait_for_text(browser, "#plots figure:nth-child(3)", "88 % all nodes this node 9")
    wait_for_text(browser, "#evictions small", "^so far, now 1.5K a second$")
    wait_for_text(browser, "#oldest-snapshot.warn dd", "^2h 00m old at cache-2; none at cache-3; the last save failed at cache-3$")
    take_pictures(browser, "whole")


def no_snapshots(browser):
    browser.open(PLAYED)
    wait_for_text(browser, "#oldest-snapshot:not(.warn) dd", "^off no node that answers saves any$")


def links(browser, unlinked, *urls):
    """The links are only read, and not followed."""
    browser.open(PLAYED)
    browser.wait(f"document.querySelector('#unlinked').innerText === {json.dumps(unlinked)}")
    expect("links", browser.run(LINKS), list(urls))
    take_pictures(browser, "links")


def playground_moves(browser, godwitctl):
    """Takes the README's picture in the last round of `godwitctl playground move`."""
    browser.resize(1400, 900)
    browser.open(REAL)
    with subprocess.Popen([godwitctl, "playground", "move"], stdout=subprocess.PIPE, text=True) as mover:
        for _ in range(2 + 4 * 3):  # Two lines come first, and then one for each move.
            assert mover.stdout.readline(), "the command has ended early"
        bottom = browser.run("Math.ceil(document.querySelector('#partition-table').getBoundingClientRect().top)")
        browser.resize(1400, bottom, scale=2)
        # Without transitions, the bars are as long as their numbers say.
        calm = {"prefers-color-scheme": "light", "prefers-reduced-motion": "reduce"}
        browser.send("Emulation.setEmulatedMedia", features=[{"name": name, "value": value} for name, value in calm.items()])
        # A busy machine may miss the moment that the picture wants, so the test is content with the news of a move.
        browser.wait("[...document.querySelectorAll('.moving')].map(({ style }) => parseInt(style.getPropertyValue('--done')))"
                     ".filter((done) => done > 45 && done < 90).length === 3"
                     if os.environ.get("IS_FOR_README") else "document.querySelector('#news').textContent.includes('migrat')")
        browser.picture(PICTURES / "status-page-readme.png", is_whole=False)
        wait_for_text(browser, "#plots figure:nth-child(2)", "[0-9] [µm]s p50 [0-9.]+ [µm]s all nodes")
        wait_for_text(browser, "#plots figure:nth-child(3)", "100 % all nodes")
        take_pictures(browser, "playground")
        expect("last line", mover.stdout.read().split(" during ")[0], "\n12 partitions moved")
    expect("exit code", mover.returncode, 0)


SHARES = "[...document.querySelectorAll('#load-rows b')].map((share) => parseInt(share.textContent))"
PIECES = "[...document.querySelectorAll('#load-rows .bar span')]"


def load(browser):
    """The first of three nodes is busy. When the load is no longer told, the page goes on without it."""
    browser.open(PLAYED)
    browser.wait(f"{PIECES}.length === 63")
    expect("shares", browser.run(SHARES), [71, 15, 14])
    expect("mode", browser.run("document.querySelector('#load-mode').textContent"),
           "Balanced by load · 3 of at most 64 migrations in the last hour")
    expect("busiest", browser.run(f"{PIECES}[0].title"), "Partition 19: 51.5K operations and 6.3 MiB a second.")
    colours = browser.run(f"{PIECES}.map((piece) => getComputedStyle(piece).backgroundColor)")
    assert colours[0] != colours[-1], f"hot and cold are both {colours[0]}"
    browser.run(f"{CELL.format(19)}.click()")
    browser.wait("document.querySelector('#partition-detail').textContent.includes('51.5K operations')")
    browser.wait("document.querySelector('#load-card').hidden && document.querySelector('#silence').hidden", 60)
    expect("complaints of the console", [text for text in browser.complaints if "503" not in text], [])


def load_fits(browser, bars, pieces):
    browser.open(PLAYED)
    browser.wait(f"{SHARES}.length === {bars} && {PIECES}.length === {pieces}", 60)
    take_pictures(browser, f"load-{bars}-{pieces}")


def skew(browser, godwitctl):
    """Node a of a playground gets most of the load, until its partitions have spread."""
    browser.resize(1280, 900)
    browser.open(REAL)
    with subprocess.Popen([godwitctl, "playground", "skew", "a"]) as sender:
        browser.wait(f"{SHARES}[0] >= 60 && {PIECES}.length === 64", 60)
        browser.picture(PICTURES / "status-page-skewed.png")
        browser.wait(f"{SHARES}.every((share) => share < 42) && /· [1-9]/.test(document.querySelector('#load-mode').textContent)", 120)
        take_pictures(browser, "levelled")
    expect("exit code", sender.returncode, 0)


def names(browser):
    """Whatever nodes are called, and whatever is wrong with them, is text."""
    browser.open(PLAYED)
    browser.wait("document.querySelectorAll('#node-rows tr').length === 2")
    expect("node", browser.run("document.querySelector('#node-rows strong').textContent"), "<img src=x onerror=alert(1)>1")
    expect("problem", browser.run("document.querySelector('#problem-list li').textContent"), "<script>document.title = 'bad'</script>")
    expect("elements that come from names", browser.run("document.querySelectorAll('img, body script:not([type]), main script').length"), 0)
    look_is_sound(browser)


def cluster_name(browser):
    browser.open(REAL)
    browser.wait("document.querySelector('#cluster').textContent !== 'Godwit'")
    expect("cluster", browser.run("document.querySelector('#cluster').innerHTML"), "&lt;b onclick=x&gt;R&amp;D&lt;/b&gt;")
    look_is_sound(browser)


def keyboard(browser):
    """Tab goes to the grid, arrows choose a partition, a node's button shows what it owns; what is focused can be seen."""
    browser.open(PLAYED)
    browser.wait("document.querySelectorAll('#partitions li').length === 256")
    for _ in range(20):
        browser.press("Tab")
        outline = browser.run("getComputedStyle(document.activeElement).outlineStyle")
        assert outline != "none", browser.run("document.activeElement.outerHTML")
        if browser.run("document.activeElement.id") == "partitions":
            break
    expect("focus", browser.run("document.activeElement.id"), "partitions")
    for key in ("ArrowRight", "ArrowRight", "ArrowDown", "ArrowLeft"):
        browser.press(key)
    expect("selected", browser.run("document.activeElement.getAttribute('aria-activedescendant')"), "p16")
    expect("detail", browser.run("document.querySelector('#partition-detail').textContent.slice(0, 13)"), "Partition 16 ")
    browser.press("End")
    expect("selected", browser.run("document.querySelector('#partitions [aria-selected=true]').id"), "p255")
    browser.press("Tab")
    browser.press("Enter", "\r")
    browser.wait("document.querySelectorAll('#partition-rows tr').length === 256")
    browser.run("document.querySelector('#node-rows button').focus()")
    browser.press("Enter", "\r")
    browser.wait("document.querySelectorAll('#partitions .dim').length > 200")
    named = ("button", "image", "listbox", "option", "progressbar", "slider", "textbox")
    tree = [node for node in browser.send("Accessibility.getFullAXTree")["nodes"] if not node["ignored"] and node["role"]["value"] in named]
    expect("elements without a name", [node["role"]["value"] for node in tree if not node["name"]["value"]], [])
    assert len(tree) > 256, "the partitions are missing"
    browser.picture(PICTURES / "status-page-256.png")
    look_is_sound(browser)


def token(browser):
    """A wrong token is asked for again; with the right one the page shows the cluster, also after it is loaded anew."""
    browser.open(PLAYED)
    for text, is_right in (("wrong", False), ("0123456789abcdef", True)):
        browser.wait("document.querySelector('#access').open")
        browser.run(f"document.querySelector('#token').value = '{text}'; document.querySelector('#access button').click()")
        if not is_right:
            browser.wait("document.querySelector('#access-refused').textContent !== ''")
    browser.wait("document.querySelectorAll('#partitions li').length === 64 && !document.querySelector('#access').open")
    browser.open(PLAYED)
    browser.wait("document.querySelectorAll('#partitions li').length === 64")
    expect("form", browser.run("document.querySelector('#access').open"), False)
    wait_for_text(browser, "#self", "Redis cluster port[^0-9]*127.0.0.1:7380 .TLS.")
    browser.wait(f"{LINKS}.length === 2")
    expect("links", browser.run(LINKS), ["http://192.0.2.2:7780/", "http://192.0.2.3:7780/"])


def silence(browser, process):
    """The page says that the node has stopped answering, and since when; then that it is back."""
    browser.open(PLAYED)
    browser.wait("document.querySelectorAll('#partitions li').length === 64")
    os.kill(int(process), signal.SIGSTOP)
    browser.wait("!document.querySelector('#silence').hidden")
    alert = browser.run("document.querySelector('#silence [role=alert]').textContent")
    expect("alert", alert, "The node at 127.0.0.1:8080 does not answer.")
    expect("verdict", browser.run("document.querySelector('#verdict').textContent"), "no answer")
    browser.picture(PICTURES / "status-page-silence.png")
    os.kill(int(process), signal.SIGCONT)
    browser.wait("document.querySelector('#silence').hidden")


if __name__ == "__main__":
    with Browser() as opened:
        globals()[sys.argv[1]](opened, *sys.argv[2:])

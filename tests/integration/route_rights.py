# SPDX-License-Identifier: BSD-3-Clause
"""Holds every HTTP route of the node at 127.0.0.1 against the table of rights in docs/reference/security.md.

Usage: route_rights.py CHECKOUT. The node has the users of USERS, whose secrets are their names.
"""
import http.client
import pathlib
import re
import sys

# Each text of the table's second column admits these users. The users some-* have the prefix "a".
USERS = {
    "`read`": {"metrics", "some-read", "some-write", "read", "write", "admin"},
    "`read`, and its prefix": {"some-read", "some-write", "read", "write", "admin"},
    "`write`, and its prefix": {"some-write", "write", "admin"},
    "`read`, and `*`": {"read", "write", "admin"},
    "`write`, and `*`": {"write", "admin"},
    "`admin`": {"admin"},
}
EVERYBODY = USERS["`read`"] | {"stranger"}
# The first pattern that matches a route gives some words of its row.
ROWS = {
    "GET /(metrics|v1/status|v1/counters)": "`/metrics`, `/v1/status`, `/v1/counters`",
    "GET /v1/items/.*": "read an item",
    "(PUT|DELETE) /v1/items/.*": "change an item",
    "POST /v1/flush": "flush items",
    "POST /v1/cluster/restore-(notice|room)": "give notice of a restore or ask for its room",
    "GET .*": "any other HTTP `GET`",
    ".*": "any other HTTP request",
}


def ask(user: str, method: str, path: str) -> tuple[int, str]:
    """No route takes the parameter, so an admitted request changes nothing."""
    connection = http.client.HTTPConnection("127.0.0.1", 7780, timeout=20)
    connection.request(method, path + "?unknown=1", headers={"Authorization": "Bearer " + user})
    reply = connection.getresponse()
    connection.close()
    return reply.status, reply.getheader("Allow", "")


def find_entitled(page: str, route: str) -> set[str]:
    if re.fullmatch("GET /v1/(live|health|ready)", route):
        return EVERYBODY
    if route == "POST /v1/tickets":
        return USERS["`read`"]
    words = next(words for pattern, words in ROWS.items() if re.fullmatch(pattern, route))
    (needs,) = re.findall(rf"^\|.*{re.escape(words)}.*\| (.*) \|$", page, re.M)
    return USERS[needs.replace("its prefix", "`*`") if route.endswith("/") else needs]


def main(top: pathlib.Path) -> None:
    page = (top / "docs/reference/security.md").read_text()
    code = "".join(file.read_text() for file in (top / "controlplane").rglob("*.[ch]"))
    paths = {path.rstrip("*") + end for path in re.findall(r'"(/[\w/*-]+)"', code) for end in ("", "a", "/0")}
    paths -= {"/v1/items//0", "/v1/items/0"}
    routes = {(method, path) for path in paths for method in re.findall(r"\w+", ask("admin", "PATCH", path)[1])}
    assert {("POST", "/v1/cluster/restore-room"), ("DELETE", "/v1/migrations/0"), ("PUT", "/v1/items/a")} <= routes, routes
    for method, path in routes:
        admitted = {user for user in EVERYBODY if ask(user, method, path)[0] not in (401, 403)}
        assert admitted == find_entitled(page, f"{method.replace('HEAD', 'GET')} {path}"), (method, path, admitted)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))

# SPDX-License-Identifier: BSD-3-Clause
"""Sends unusual HTTP requests to the node at 127.0.0.1:7780, and prints the status of each and the value that it left behind."""
import http.client
import socket

PUT = b"PUT /v1/items/key HTTP/1.1\r\n"
BODY = b"Content-Length: 3\r\n\r\nnew"
CHUNKS = b"Transfer-Encoding: chunked\r\n\r\n3\r\nnew\r\n0\r\n\r\n"
FORMS = {
    "plain": PUT + BODY,
    "length twice": PUT + b"content-length: 3\r\n" + BODY,
    "chunks": PUT + CHUNKS,
    "control bytes": PUT + b"Note: \x01\x1b\x7f\xff\r\n" + BODY,
    "odd names": PUT + b"My note: 1\r\nNote : 2\r\nN\xc3\xa4[1]: 3\r\n" + BODY,
    "folded": PUT + b"Note: 1\r\n\t2\r\n \r\n" + BODY,
    "many headers": PUT + b"a:\r\n" * 5000 + BODY,
    "only newlines": (PUT + BODY).replace(b"\r", b""),
    "blanks": PUT.replace(b"\r", b"  \r") + BODY.replace(b"3", b"  003 "),
    "absolute target": PUT.replace(b" /", b" http://localhost/") + BODY,
    "upgrade": PUT + b"Connection: Upgrade\r\nUpgrade: h2c\r\n" + BODY,
    "no length": PUT + b"\r\n",
    "no colon": PUT + b"Note\r\n" + BODY,
    "negative length": PUT + BODY.replace(b"3", b"-3"),
    "other method": PUT.replace(b"PUT", b"PATCH") + BODY,
    "made-up method": PUT.replace(b"PUT", b"BREW") + b"\r\n",
    "later version": PUT.replace(b"1.1", b"2.0") + BODY,
}
ORDERS = """cluster/create cluster/join cluster/leave cluster/remove cluster/copies cluster/accept-loss cluster/reload-keys
    snapshot slow flush migrations migrations/rate rebalance partitions/claim"""
LONG_JSON = b'{"seeds":[' + b'"127.0.0.1:7779",' * 9000 + b'"127.0.0.1:7779"]}'


def ask(request):
    with socket.create_connection(("127.0.0.1", 7780), 60) as connection:
        connection.sendall(request)
        reply = http.client.HTTPResponse(connection)
        reply.begin()
        return reply.status, reply.read()


for name, form in FORMS.items():
    ask(PUT + BODY.replace(b"new", b"old"))
    print(f"{name}:", ask(form)[0], ask(PUT.replace(b"PUT", b"GET") + b"\r\n")[1].decode())
for order in ORDERS.split():
    head = f"POST /v1/{order} HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: {len(LONG_JSON)}\r\n\r\n"
    print(f"long JSON for {order}:", ask(head.encode() + LONG_JSON)[0])

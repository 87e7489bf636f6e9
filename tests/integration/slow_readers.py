# SPDX-License-Identifier: BSD-3-Clause
"""Many clients send short commands and do not read until their sockets are full. Prints how many then got exactly their replies.

Usage: slow_readers.py HOST PORT [CA_FILE]"""
import socket
import ssl
import sys
import time

CLIENTS, ROUNDS = 70, 300


def value_of(number):
    return b"%03d" % number * 400


def connect(number):
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.settimeout(60)
    connection.connect((sys.argv[1], int(sys.argv[2])))
    if sys.argv[3:]:
        connection = ssl.create_default_context(cafile=sys.argv[3]).wrap_socket(connection, server_hostname=sys.argv[1])
    connection.sendall(b"SET %03d %s\r\n" % (number, value_of(number)))
    return connection


def has_its_replies(number, connection):
    socket.socket.shutdown(connection, socket.SHUT_WR)  # The method of a TLS socket would stop decrypting.
    return connection.makefile("rb").read() == b"+OK\r\n" + b"$1200\r\n%s\r\n" % value_of(number) * 2 * ROUNDS


def main():
    clients = {number: connect(number) for number in range(CLIENTS)}
    for turn in range(ROUNDS):
        for number, connection in clients.items():
            connection.sendall(b"*2\r\n$3\r\nGET\r\n$3\r\n%03d\r\n" % number * 2)
        if turn % 30 == 0:
            clients.pop(turn // 30).close()
        time.sleep(0.001)
    print(sum(has_its_replies(number, connection) for number, connection in clients.items()))


main()

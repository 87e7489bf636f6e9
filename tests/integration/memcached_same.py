#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Says the same bytes to memcached and to a node, and expects the same bytes back.

    memcached_same.py MEMCACHED NODE     each HOST:PORT

Each conversation has a connection of its own; keys live on from one to the next. Exits 0 when all answers were the same.
"""
import re
import socket
import sys

LONG = b"k" * 250

# What differs on purpose: the release, versions of items, and blanks that memcached leaves behind a number that got shorter.
NORMAL = (
    (re.compile(rb"VERSION [0-9.]+"), b"VERSION"),
    (re.compile(rb"(VALUE \S+ \d+ \d+) \d+\r"), rb"\1 CAS\r"),
    (re.compile(rb" c[1-9]\d*"), b" cCAS"),
)

LONG_SET = b"set a 0 0 2\r\nhi\r\nset a 0 0 2000000\r\n" + b"x" * 2000000 + b"\r\nget a\r\n"
LONG_APPEND = b"set big 0 0 600000\r\n" + b"x" * 600000 + b"\r\nappend big 0 0 600000\r\n" + b"x" * 600000 + b"\r\nmg big s\r\n"
# The node answers these in its own way. A store keeps the value of a refused set, and a failed append gets an error.
OWN_ANSWERS = {
    LONG_SET: b"STORED\r\nSERVER_ERROR object too large for cache\r\nVALUE a 0 2\r\nhi\r\nEND\r\nMN\r\n",
    LONG_APPEND: b"STORED\r\nSERVER_ERROR object too large for cache\r\nHD s600000\r\nMN\r\n",
}

CONVERSATIONS = [
    b"version\r\nversion foo\r\nVERSION\r\n\r\n\n \r\nfoo\r\n",
    b"get\r\nget \r\ngets\r\n get a\r\nget  a  b\r\ngat\r\ngat 10\r\ngat x a\r\n",
    b"set a 1 0 2\r\nhi\r\nget a\r\ngets a\r\nget a a\r\nset a 1 0 2\nhi\r\n",
    b"set a 1 0 2\r\nhix\r\nversion\r\n",
    b"set a 1 0 2\r\nhixyz\r\nversion\r\n",
    b"set a 1 0 2\r\nhixxversion\r\nversion\r\nget a\r\n",
    b"set a 1 0 -1\r\nhi\r\nversion\r\nset a 1 0 x\r\nhi\r\nset a 1 0\r\nhi\r\nset a x 0 2\r\nhi\r\nset a -1 0 2\r\nhi\r\n",
    b"set a 4294967295 0 2\r\nhi\r\nget a\r\nset a 4294967296 0 2\r\nhi\r\nget a\r\n",
    b"set a 1 x 2\r\nhi\r\nset a 1 -1 2\r\nhi\r\nget a\r\nset a 1 2592000 2\r\nhi\r\nget a\r\nset a 1 2592001 2\r\nhi\r\nget a\r\n",
    b"set a 1 4294967295 2\r\nhi\r\nget a\r\nset a 1 4294967296 2\r\nhi\r\nget a\r\ntouch a 2147483648\r\nget a\r\n",
    b"set a 1 0 2 noreply\r\nhi\r\nget a\r\nset a 1 0 2 norepl\r\nhi\r\nset a 1 0 2 foo bar\r\nhi\r\nset a 1 0 2 noreply \r\n"
    b"hi\r\nget a\r\n",
    b"set " + LONG + b" 0 0 1\r\na\r\nget " + LONG + b"\r\nset " + LONG + b"k 0 0 1\r\na\r\nversion\r\n",
    b"get a " + LONG + b"k a\r\n",
    b"get " + LONG + b"k\r\nversion\r\ntouch " + LONG + b"k 0\r\nincr " + LONG + b"k 1\r\n",
    LONG_SET,
    b"set a 0 0 2\r\nhi\r\nadd a 0 0 1\r\nx\r\nadd b 0 0 1\r\ny\r\nreplace b 0 0 1\r\nz\r\nreplace zz 0 0 1\r\nz\r\nget a b\r\n",
    b"append a 5 5 2\r\nxx\r\nprepend a 5 5 2\r\nyy\r\nget a\r\nappend nope 0 0 1\r\nx\r\nprepend nope 0 0 1\r\nx\r\n",
    b"cas a 0 0 2 1\r\nhi\r\ncas nope 0 0 2 1\r\nhi\r\ncas a 0 0 2\r\nhi\r\ncas a 0 0 2 x\r\nhi\r\ncas a 0 0 2 1 noreply\r\nhi\r\n",
    b"delete a\r\ndelete a\r\ndelete b 0\r\ndelete b 1\r\ndelete b noreply\r\ndelete b 0 noreply\r\ndelete b 0 0\r\ndelete\r\n"
    b"delete b c d e\r\n",
    b"set n 3 0 1\r\n5\r\nincr n 3\r\ndecr n 100\r\nincr n 10\r\nincr n 1 noreply\r\nget n\r\nincr n -1\r\nincr n x\r\n"
    b"incr n\r\nincr n 1 foo\r\n",
    b"incr nope 1\r\ndecr nope 1\r\nset n 0 0 20\r\n18446744073709551615\r\nincr n 1\r\nset n 0 0 20\r\n"
    b"18446744073709551616\r\nincr n 1\r\n",
    b"set n 0 0 2\r\nab\r\nincr n 1\r\nset n 0 0 0\r\n\r\nincr n 1\r\nset n 0 0 3\r\n-12\r\nincr n 1\r\nset n 0 0 3\r\n12x\r\nincr n 1\r\n",
    b"touch n 10\r\ntouch nope 10\r\ntouch n 10 noreply\r\ntouch n\r\ntouch n x\r\ntouch n 0 foo\r\ntouch n -1\r\nget n\r\n",
    b"set a 7 0 2\r\nhi\r\ngat 10 a nope a\r\ngats 0 a\r\ngat 0 a\r\ngat -1 a\r\nget a\r\n",
    b"add e 0 2678400 0\r\n\r\nget e\r\nset e 0 0 1\r\nx\r\nadd e 0 2678400 0\r\n\r\nreplace e 0 -1 1\r\ny\r\nget e\r\n",
    b"cas gone 0 -1 1 7\r\nx\r\nms gone 1 T-1 C7\r\nx\r\nget gone\r\n",
    b"set a 7 0 2\r\nhi\r\nflush_all\r\nget a\r\nset a 7 0 2\r\nhi\r\nget a\r\nflush_all x\r\nflush_all 0 0 0\r\n"
    b"flush_all noreply\r\nget a\r\n",
    b"verbosity\r\nverbosity 0\r\nverbosity x\r\nverbosity 0 noreply\r\nverbosity 0 2 3\r\n",
    b"stats detail\r\nstats detail off\r\nstats detail dump\r\nstats sizes_disable\r\nstats reset x\r\nrefresh_certs\r\nmisbehave\r\n",
    b"stats cachedump\r\nstats cachedump x 0\r\nstats cachedump 63 0\r\nstats cachedump 64 0\r\ncache_memlimit 64 noreply\r\n",
    b"lru_crawler\r\nlru_crawler foo\r\nlru_crawler metadump\r\nlru_crawler crawl 0\r\nconfig\r\n",
    b"shutdown\r\nslabs\r\nlru\r\nstats foo\r\nstats sizes\r\nmx a\r\nmget a\r\n",
    b"quit\r\nversion\r\n",
    b"mn\r\nmn foo\r\nmg\r\nmg a\r\nset a 7 0 2\r\nhi\r\nmg a\r\nmg a v\r\nmg a f v t s k c\r\nmg a k O123 v q\r\n",
    b"mg nope\r\nmg nope v q\r\nmn\r\nmg nope k O1\r\nmg a z\r\nmg a v v\r\nmg a vv\r\nmg a T\r\nmg a Tx\r\nmg a q\r\n",
    b"mg a T100 t\r\nmg a t\r\nmg a T0 t\r\nmg a T-1\r\nmg a t\r\n",
    b"set a 7 0 2\r\nhi\r\nmg a O\r\nmg a O1234567890123456789012345678901\r\nmg a O12345678901234567890123456789012\r\n",
    b"mg Y b k v\r\nmg !!! b k v\r\nmg YQ b k\r\nms YQ== 2 b\r\nxy\r\nget a\r\nms AAE= 2 b k\r\nxy\r\nmg AAE= b k v\r\n",
    b"ms a 2\r\nhi\r\nget a\r\nms a S2\r\nhi\r\nms a 2 T0 F5 c\r\nhi\r\ngets a\r\nms a 2 c k O1 q s\r\nhi\r\nms a 2 c k O1\r\n"
    b"hi\r\nms a\r\nms a x\r\nhi\r\n",
    b"ms a 2 T\r\nhi\r\nms a 2 Fx\r\nhi\r\nms a 2 Cx\r\nhi\r\nms a 2 C1\r\nhi\r\nms nope 2 C1\r\nhi\r\nms a 2 z\r\nhi\r\nversion\r\n",
    b"ms a 2 ME\r\nhi\r\nms b 2 ME\r\nhi\r\nms b 2 MA\r\nxx\r\nms b 2 MP\r\nyy\r\nget b\r\nms b 2 MR\r\nrr\r\nms nnn 2 MR\r\n"
    b"rr\r\nms b 2 MS\r\nss\r\n",
    b"ms b 2 Mx\r\nhi\r\nms b 2 Madd\r\nhi\r\nms b 2 M\r\nhi\r\nms b 2\r\nhixx\r\nms b 2 T-1\r\nhi\r\nmg b\r\n",
    b"ms big 2000000 k O3\r\n" + b"x" * 2000000 + b"\r\nversion\r\n",
    b"md\r\nmd nope\r\nmd nope q\r\nmd nope k O5\r\nset d 0 0 1\r\nx\r\nmd d k O5\r\nset d 0 0 1\r\nx\r\nmd d C1\r\n"
    b"md d C1 q\r\nmd d Cx\r\nmd d z\r\nmd d q\r\nget d\r\n",
    b"ma mm\r\nma mm q\r\nma mm N0\r\nma mm v\r\nma mm D10 v t c k O1\r\nma mm MD D5 v\r\nma mm M+ D5\r\nma mm Mi v\r\n"
    b"ma mm Mincr v\r\nma mm q v\r\n",
    b"ma nn N30 J13 v t\r\nma nn v t\r\nma nn Dx\r\nma nn z\r\nset s 0 0 1\r\nx\r\nma s\r\n",
    b"ms nope 1 MR C5\r\nx\r\nms fresh 1 Pa Lb\r\nx\r\nmg fresh h u\r\nmg fresh h\r\nmg fresh h t T200\r\n",
    LONG_APPEND,
    b"me nope\r\nme\r\n",
    b"get " + b" ".join(b"k%d" % i for i in range(5000)) + b"\r\nversion\r\n",
    b"GET / HTTP/1.1\r\n\r\n",
]


def talk(address: tuple[str, int], said: bytes) -> bytes:
    """What is answered to 'said', which is followed by a question that ends the answer."""
    with socket.create_connection(address, timeout=20) as connection:
        connection.sendall(said + b"mn\r\n")
        answer = b""
        while not answer.endswith(b"MN\r\n") or answer.count(b"MN\r\n") <= said.count(b"mn"):
            piece = connection.recv(1 << 20)
            if not piece:
                break
            answer += piece
    for pattern, replacement in NORMAL:
        answer = pattern.sub(replacement, answer)
    return answer


def main() -> int:
    addresses = [(host, int(port)) for host, port in (argument.split(":") for argument in sys.argv[1:3])]
    differences = 0
    for said in CONVERSATIONS:
        expected, answered = (talk(address, said) for address in addresses)
        if OWN_ANSWERS.get(said, expected) == answered:
            continue
        differences += 1
        print(f"said      {said[:300]!r}\nmemcached {expected[:700]!r}\nnode      {answered[:700]!r}\n")
    print(f"{len(CONVERSATIONS)} conversations, {differences} with another answer")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())

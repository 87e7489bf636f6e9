# SPDX-License-Identifier: BSD-3-Clause
"""Runs the same seeded Lua expressions on Redis or Valkey and on a node, and compares their values.

    resp_arithmetic.py REDIS NODE SEED SCRIPTS     each server is HOST:PORT

An expression combines numbers from every source that a script has. Its value is compared as a command's word, which has all its bits,
as a text, and as a reply.
"""
import random
import sys

from resp_link import Link

NUMERALS = ["1", "2", "3", "7", "10", "255", "007", "10000", "1000000", "94906267", "2147483647", "4294967296", "1800000000000000",
            "9007199254740993", "4611686018427387904", "9223372036854775807", "9223372036854775808", "123456789012345678901234567890",
            "0xe", "0XfF", "0x7fffffffffffffff", "0xffffffffffffffff", "0x123456789abcdef0123", "0x1p4",
            "0.1", ".5", "5.", "2.5", "19.99", "1e3", "1e-3", "25E+14", "1e308"]
TEXTS = [*NUMERALS, "0", "-0", "-7", "+3", " 12 ", "-0x10", "-9223372036854775808", "-2.5", "inf"]
PRELUDE = """local s, list, zero = ARGV[1], {5, 6, 7}, tonumber('0')
local function first(value) return value end
local function last_key(iterate, t) local last for key in iterate(t) do last = key end return last end
local function factorial(from, to) local product = from for i = from, to do product = product * i end return product end
local function counted(n) redis.call('set', KEYS[1], n) return redis.call('incr', KEYS[1]) end
local function inserted(place) local t = {5, 6, 7} table.insert(t, place, 8.5) table.insert(t, 9.5) return t[2] * t[5] end
"""
# No constant has the value -0, because Lua 5.1 confuses it with a constant 0 of the same function.
SOURCES = ["zero", "#s", "#list", "#'a#1%2'", "#[[1^2]]", "#{1, 2}", "s:len()", "string.len(1000)", "select('#', 1, nil, 3)", "list[2]",
           "list[ 0x3 ]", "last_key(ipairs, list)", "last_key(pairs, list)", "next(list, 1)", "next({[9007199254740993] = 1})",
           "last_key(pairs, {[4611686018427387904] = 1})", "factorial(1, 25)", "factorial(#list, '30')", "redis.LOG_WARNING",
           "counted('9007199254740992')", "counted('9223372036854775806')", "counted(-4000000000)", "counted(#s)",
           "math.random(2000000000, 2000000000)", "math.random(1.5)", "math.pi", "math.huge", "tonumber('zz', 36)", "tonumber(777, 8)",
           "tonumber('-ff', 16)", "tonumber('abcdef0000000000000010', 16)", "tonumber(' 101 ', '2')", "string.sub(123456, 2.9, '4.5')",
           "unpack(list, 1.5, 1.9)", "select(2.5, 3, 4)", "table.concat(list, 0, 1.5, 2.5)", "inserted(2.5)"]
OF_ONE = ["tonumber({})", "tostring({})", "({} .. '')", "#('' .. {})", "first(math.modf({}))", "select(2, math.modf({}))",
          "select(2, math.frexp({}))", "math.ldexp({}, 3.5)", "math.log({}, 2)", "math.atan({}, 2)", "({})", "({} --[[ 1 # ]])",
          *(f"math.{name}({{}})" for name in "abs floor ceil floor ceil sqrt deg rad exp log10".split()),
          *(f"math.{name}({{}})" for name in "sin cos tan asin acos sinh cosh tanh".split())]
OF_TWO = [f"math.{name}({{}}, {{}})" for name in "min max fmod pow atan2".split()]


def expression(draw: random.Random, depth: int) -> str:
    if depth == 0:
        return draw.choice([draw.choice(NUMERALS), str(draw.getrandbits(draw.randrange(1, 70)) + 1), *draw.choices(SOURCES, k=2),
                            f"'{draw.choice(TEXTS)}'", f"ARGV[{draw.randint(2, 4)}]", f"tonumber(ARGV[{draw.randint(2, 4)}])"])
    left, right = expression(draw, depth - 1), expression(draw, draw.randrange(depth))
    operator = draw.choice("+-***/%%^")
    return draw.choice([f"{left} {operator} {right}", f"{left}{operator}{right}",
                        f"first({left}) {operator} -first({right})", f"first({left})^2", "*".join([f"first({left})"] * 2),
                        f"({left} + 0 < {right} + 0 and 1 or #s)",
                        draw.choice(OF_ONE).format(left), draw.choice(OF_TWO).format(left, right)])


def script_for(value: str) -> str:
    return f"{PRELUDE}local x = {value}\nredis.call('set', KEYS[1], x) return {{redis.call('getdel', KEYS[1]), x .. '', x}}"


def comparable(reply: bytes) -> list[bytes | str]:
    """Leaves out the text of an error, and the sign of a NaN. Servers may write a word with different digits for the same float."""
    if reply.startswith(b"-"):
        return ["error"]
    word, *others = [line.replace(b"-nan", b"nan") for line in reply.split(b"\r\n")[1:] if not line.startswith(b"$")]
    return [word if b"x" in word.lower() else repr(float(word) + 0), *others]


def main(redis: str, node: str, seed: str, scripts: str) -> None:
    draw = random.Random(seed)
    links = Link(redis), Link(node)
    powers = ["*".join([source] * 30) for source in SOURCES + NUMERALS if source != "1e308"]
    values = powers + [expression(draw, draw.randint(1, 4)) for _ in range(int(scripts))]
    error_count = 0
    for value in values:
        arguments = ["s" * 3000, *draw.choices(TEXTS, k=3)]
        expected, reply = (link.ask("EVAL", script_for(value), 1, "number", *arguments) for link in links)
        if comparable(expected) != comparable(reply):
            sys.exit(f"{value}\nARGV[2...]: {arguments[1:]}\nRedis: {expected!r}\nnode:  {reply!r}")
        error_count += reply.startswith(b"-")
    assert error_count <= len(values) // 100, f"{error_count} of {len(values)} scripts have failed on both servers"


if __name__ == "__main__":
    main(*sys.argv[1:])

# SPDX-License-Identifier: BSD-3-Clause
"""Unpacks a stored file of votes, so that a node takes it for its original. Usage: unpack_votes.py FILE.gz TARGET

A node discards a copy of that file. So each slot gets the target's inode and a new checksum, as in controlplane/cluster/state_file.c.
"""

import ctypes
import gzip
import os
import struct
import sys

xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
xxh3.argtypes, xxh3.restype = [ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64], ctypes.c_uint64


def checksum_of(slot: bytearray) -> bytes:
    size, = struct.unpack_from(">I", slot, 40)
    return struct.pack(">Q", xxh3(bytes(slot[48:]), size, xxh3(bytes(slot[8:48]), 40, 0)))


def main() -> None:
    with gzip.open(sys.argv[1]) as packed, open(sys.argv[2], "wb") as target:
        votes = bytearray(packed.read())
        for slot in votes[:len(votes) // 2], votes[len(votes) // 2:]:
            assert slot[:8] == checksum_of(slot), "the stored file is damaged"
            struct.pack_into(">Q", slot, 32, os.fstat(target.fileno()).st_ino)
            target.write(checksum_of(slot) + slot[8:])


if __name__ == "__main__":
    main()

# SPDX-License-Identifier: BSD-3-Clause
"""Builds the wheel that `pip install dataplane/client/python` installs: the package, and the libgodwit of this tree in it.

This is a build backend by PEP 517. It needs make and GCC 16 or clang 22, and no other Python package.
"""
import base64
import hashlib
import os
import pathlib
import subprocess
import sys
import sysconfig
import zipfile
from typing import Any

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parents[2]
METADATA = """Metadata-Version: 2.1
Name: godwit
Version: {}
Summary: Client of Godwit, a partitioned in-memory key-value server
License: BSD-3-Clause
Requires-Python: >=3.9
"""
WHEEL = """Wheel-Version: 1.0
Generator: godwit
Root-Is-Purelib: false
Tag: {}
"""


def library(name: str) -> bytes:
    """A shared library, built if necessary."""
    if not (TOP / "dataplane/client/godwit.h").exists():
        raise FileNotFoundError(f"{TOP} does not have the sources of libgodwit: install from a clone of Godwit, with pip 21.3 or later")
    path = os.path.join(os.environ.get("BUILD") or "build", name)
    subprocess.run(["make", "-C", str(TOP), path], check=True)
    return (TOP / path).read_bytes()


def record(files: dict[str, bytes]) -> str:
    """The list of files with their hashes."""
    hashes = {name: base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode() for name, content in files.items()}
    return "".join(f"{name},sha256={digest},{len(files[name])}\n" for name, digest in hashes.items())


def build_wheel(wheel_directory: str, _config_settings: Any = None, _metadata_directory: Any = None) -> str:
    """Writes the wheel and returns its name."""
    version = (TOP / "VERSION").read_text(encoding="ascii").strip()
    tag = "py3-none-" + sysconfig.get_platform().replace("-", "_").replace(".", "_")
    info = f"godwit-{version}.dist-info"
    files = {f"godwit/{path.name}": path.read_bytes() for path in sorted((HERE / "godwit").glob("*.py*")) if path.is_file()}
    files["godwit/py.typed"] = (HERE / "godwit/py.typed").read_bytes()
    files["godwit/libgodwit.so"] = library("libgodwit.so")
    try:
        files["godwit/libgodwit-tls.so"] = library("libgodwit-tls.so")
    except subprocess.CalledProcessError:
        print("godwit: built without logins, because they need the headers of OpenSSL 3 (libssl-dev)", file=sys.stderr)
    files[f"{info}/METADATA"] = METADATA.format(version).encode()
    files[f"{info}/LICENSE"] = (TOP / "LICENSE").read_bytes()
    files[f"{info}/WHEEL"] = WHEEL.format(tag).encode()
    files[f"{info}/RECORD"] = f"{record(files)}{info}/RECORD,,\n".encode()
    name = f"godwit-{version}-{tag}.whl"
    with zipfile.ZipFile(os.path.join(wheel_directory, name), "w", zipfile.ZIP_DEFLATED) as wheel:
        for path, content in files.items():
            wheel.writestr(path, content)
    return name

# SPDX-License-Identifier: BSD-3-Clause
"""Every command, option and configuration key that a message of the product names exists.

hints.py TOP GODWITD GODWITCTL: prints those that do not, each with its file, and how many messages it read."""
import pathlib
import re
import subprocess
import sys

LITERALS = re.compile(r'"(?:[^"\\\n]|\\.)*"(?:\s*(?:PRI\w+\s*)?"(?:[^"\\\n]|\\.)*")*')
KEY = re.compile(r'\b(?:node|data|storage|admin|cluster|migration|log)\.[a-z_]+(?:\.[a-z_]+)?\b')
ORDER = re.compile(r'godwitctl((?: [a-z][a-z-]*| --[a-z-]+| [A-Z]+| %(?:\.\d+)?[a-z])+)')


def messages(path):
    """The strings of a C file, those that stand side by side as one."""
    code = re.sub(r'/\*.*?\*/|#(?:include|embed).*', '', path.read_text())
    for match in LITERALS.finditer(code):
        yield "".join(re.findall(r'"((?:[^"\\\n]|\\.)*)"', match.group()))


def run(*words):
    return subprocess.run(words, capture_output=True, text=True, check=False)


def find_command(ctl, words):
    """The help of the longest command that the words begin with; None: there is no such command."""
    for size in (2, 1):
        result = run(ctl, "help", *words[:size])
        if len(words) >= size and result.returncode == 0:
            is_group = f"{words[0]} COMMAND" in result.stdout
            return None if is_group and len(words) > 1 else result.stdout
    return None


def check_suggestions(top: str, ctl: str) -> list[str]:
    """No hint stands for a command that exists, and each command that a hint quotes exists."""
    texts = list(messages(pathlib.Path(top, "controlplane/ctl/commands/suggestion.c")))
    rows = [(names, hint) for names, hint in zip(texts, texts[1:]) if re.fullmatch(r" [a-z_/ -]+ ", names)]
    assert len(rows) > 20, "no table of hints"
    common, wrong = run(ctl, "help").stdout.split("\nglobal options:")[1], []
    for names, hint in rows:
        wrong += [f"'{name}' does not get its hint" for name in names.split() if hint not in run(ctl, "help", *name.split("/")).stderr]
        for quoted in re.findall(r"(?<= )'(?!godwit)([^']+)'", hint):
            page = find_command(ctl, quoted.split())
            if page is None or any(option not in page + common for option in re.findall(r"--[a-z-]+", quoted)):
                wrong.append(f"suggestion.c: {quoted}")
    return wrong


def main(top, godwitd, ctl):
    keys = set(KEY.findall(run(godwitd, "--help-config").stdout))
    assert len(keys) > 30, "no list of keys"
    seen, wrong = 0, check_suggestions(top, ctl)
    for path in sorted(p for folder in ("controlplane", "dataplane") for p in pathlib.Path(top, folder).rglob("*.c")):
        for text in messages(path):
            # the client's own strings name fields of JSON like that
            for key in KEY.findall(text) if "/controlplane/ctl/" not in path.resolve().as_posix() else ():
                seen += 1
                if key not in keys:
                    wrong.append(f"{path.name}: {key}")
            for order in ORDER.findall(text):
                words = order.split()
                if words[0] in ("help", "%s"):
                    continue
                page = find_command(ctl, [word for word in words if word[0].islower()])
                seen += 1
                if page is None:
                    wrong.append(f"{path.name}: godwitctl{order}")
                    continue
                wrong += [f"{path.name}: godwitctl{order}: {word}" for word in words
                          if word.startswith("--") and word not in page]
    print(*wrong, f"read: {seen}", sep="\n")
    return 1 if wrong else 0


sys.exit(main(*sys.argv[1:]))

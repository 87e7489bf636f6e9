#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# scripts/lint in a repository made for it must find a mistake of each kind, and only in new files. It must repeat a check
# exactly when something that decides the verdict has changed. `make lint` runs this first.
set -eu
TOP=$(cd "$(dirname "$0")/.." && pwd)
WORK=$(mktemp -d)
trap 'rm -rf "$WORK"' EXIT
trap 'exit 130' INT TERM
export GIT_CONFIG_GLOBAL=/dev/null GIT_{AUTHOR,COMMITTER}_{NAME,EMAIL}=test XDG_CACHE_HOME=$WORK/cache
unset FORCE LINT_DEEP

commit() {
	git add --all
	git commit --quiet --message "$1"
}

# lint CODE LAST-LINE [FLAG...]: runs scripts/lint, which must end so; what it says is in $said.
lint() {
	local code=0
	said=$(scripts/lint -- -std=gnu23 "${@:3}" 2>&1) || code=$?
	[ "$code" = "$1" ] && [ "${said##*$'\n'}" = "$2" ] && return
	printf 'test_lint: expected exit code %s and "%s", not %s and:\n%s\n' "$1" "$2" "$code" "$said" >&2
	exit 1
}

# finds FILE TOOL WORDS: the last run named them.
finds() {
	grep -A20 "^$1: $2:" <<<"$said" | grep -q -- "$3" && return
	printf 'test_lint: %s does not find "%s" in %s:\n%s\n' "$2" "$3" "$1" "$said" >&2
	exit 1
}

git init --quiet "$WORK/origin"
cd "$WORK/origin"
cp "$TOP/.clang-format" .
printf 'int old( void );\n%s\n' "$(seq -f '/* line %g */' 50)" >old.c
commit "what was released"
mkdir scripts
echo scripts >.git/info/exclude
sed "s/^SINCE = .*/SINCE = \"$(git rev-parse HEAD)\"/" "$TOP/scripts/lint" >scripts/lint
chmod +x scripts/lint
cp -r "$TOP/scripts/checking" scripts

# Moved, then changed twice: little of it is as it was.
mkdir moved
git mv old.c moved/old.c
commit "move"
sed -i 's/line 1/changed/' moved/old.c
commit "change some lines"
sed -i 's/line [2-4]/changed/' moved/old.c
commit "change most lines"
lint 0 '0 passed, 0 failed'

printf 'int f( void );\n' >format.h
printf 'int f(void);\n\nint f(void)\n{\n\tconstexpr int size = 2;\n\tint a[size] = { 0 };\n\n\treturn a[size];\n}\n' >array.c
printf '#include <stdlib.h>\n\nvoid end(void *p)\n{\n\tfree(p);\n}\n\nvoid twice(void *p, void (*f)(void *))\n{\n\tf = end;\n\tf(p);\n\tf(p);\n}\n' >twice.c
printf 'static inline int g(int a)\n{\n\treturn a == 1 || a == 1;\n}\n' >redundant.h
printf '#!/bin/sh\nunused=1\n' >shell
printf 'import os\n' >unused.py
mkdir tests
printf 'def f(x):\n    return x\n' | tee untyped.py >tests/untyped.py
commit "add mistakes"
printf '#include "redundant.h"\n' >not_added.c
lint 1 '2 passed, 7 failed'
finds array.c clang-tidy-22 'past the end of the array'
finds format.h clang-format-22 'should be clang-formatted'
finds twice.c clang-tidy-22 clang-analyzer-unix.Malloc
finds not_added.c clang-tidy-22 'redundant.h:3:.*misc-redundant-expression'
finds shell shellcheck 'unused appears unused'
finds untyped.py mypy 'missing a type annotation'
finds unused.py flake8 F401

git clone --quiet --depth 1 "file://$WORK/origin" "$WORK/shallow"
cp -r scripts "$WORK/shallow"
lint_in_shallow=$("$WORK/shallow/scripts/lint" 2>&1) && exit 1
grep -q "git fetch --unshallow" <<<"$lint_in_shallow"

# From here on, the tools are stand-ins that note their calls, and fail if the file $WORK/TOOL.fails exists.
mkdir "$WORK/tools" "$WORK/library"
cat >"$WORK/tool" <<END
#!/bin/sh
[ "\$1" != --version ] || exec cat "$WORK/\${0##*/}.version"
echo "\${0##*/}" >>"$WORK/calls"
[ ! -e "$WORK/\${0##*/}.fails" ]
END
for tool in clang-format-22 clang-tidy-22 flake8 mypy shellcheck; do
	install "$WORK/tool" "$WORK/tools/$tool"
	echo 1 >"$WORK/$tool.version"
done
PATH=$WORK/tools:$PATH

# calls TOOLS [FLAG...]: lint passes, and calls exactly these tools, in the order of the alphabet.
calls() {
	: >"$WORK/calls"
	lint 0 '7 passed, 0 failed' -isystem "$WORK/library" "${@:2}"
	[ "$(sort "$WORK/calls" | xargs)" = "$1" ] && return
	echo "test_lint: line ${BASH_LINENO[0]}: expected calls of '$1', not '$(sort "$WORK/calls" | xargs)'" >&2
	exit 1
}

rm -r ./*.[ch] ./*.py shell tests
echo '#include "outer.h"' >main.c
printf '#include "inner.h"\n#include <library.h>\n' >outer.h
echo '. ./sourced.sh' >main.sh
echo 'import imported' >main.py
touch inner.h sourced.sh imported.py "$WORK/library/library.h"
commit "add files that use others"
everything='clang-format-22 clang-format-22 clang-format-22 clang-tidy-22 flake8 flake8 mypy mypy shellcheck shellcheck'
calls "$everything"
cp -r . "$WORK/copy"
cd "$WORK/copy"
calls ''
FORCE=1 calls "$everything"
LINT_DEEP=1 calls clang-tidy-22
calls clang-tidy-22 -DOTHER
while read -r file tools; do
	echo >>"$file"
	calls "$tools"
done <<END
inner.h clang-format-22 clang-tidy-22
$WORK/library/library.h clang-tidy-22
sourced.sh shellcheck shellcheck
imported.py flake8 mypy mypy
.clang-format clang-format-22 clang-format-22 clang-format-22
$WORK/clang-tidy-22.version clang-tidy-22
END

# A failure is not remembered as a pass.
echo >>main.c
touch "$WORK/clang-tidy-22.fails"
lint 1 '6 passed, 1 failed'
lint 1 '6 passed, 1 failed'

#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Fails if libgodwit.so lacks or changes a function, type or constant of an earlier commit. Additions pass. `make check-abi` runs it.
#
#	tests/test_abi.sh COMMIT FOLDER    builds in FOLDER, and compares with the commit
set -eu
. "$(dirname "$0")/../scripts/help.sh"
cd "$(dirname "$0")/.."
COMMIT=${1:?a commit}
WORK=$(realpath -m "${2:?a folder}")
HEADER=dataplane/client/godwit.h
CC=$(scripts/compiler)

# build NAME: the library of the sources in that folder, and what its header defines.
build() {
	env -i PATH="$PATH" make -s -C "$WORK/$1" CC="$CC" OPT=-O0 WERROR= build/libgodwit.so >"$WORK/$1.log"
	mkdir -p "$WORK/$1/public"
	cp "$WORK/$1/$HEADER" "$WORK/$1/public"
	$CC -E -dM "$WORK/$1/$HEADER" | grep '^#define GODWIT_' | sort >"$WORK/$1.constants"
}

# keeps_interface NAME: prints what differs.
keeps_interface() {
	abidiff --fail-no-debug-info --no-added-syms --headers-dir1 "$WORK/old/public" --headers-dir2 "$WORK/$1/public" \
		"$WORK/old/build/libgodwit.so" "$WORK/$1/build/libgodwit.so" &&
		! comm -23 "$WORK/old.constants" "$WORK/$1.constants" | grep .
}

# is_noticed WORD SED-SCRIPT: this change of the header has to fail the comparison, which names the word.
is_noticed() {
	local said
	sed "$2" $HEADER >"$WORK/new/$HEADER"
	build new
	if said=$(keeps_interface new) || ! grep -q "$1" <<<"$said"; then
		echo "FAIL the comparison does not notice this change of godwit.h: $2" >&2
		exit 1
	fi
	echo "ok   a change of $1 is noticed"
}

rm -rf "$WORK/new"
mkdir -p "$WORK/new/tests/unit"
cp -r --parents Makefile VERSION scripts storage dataplane tests/shapes "$WORK/new"
build new
git rev-parse -q --verify "$COMMIT^{commit}" >/dev/null || { echo "FAIL this clone lacks commit $COMMIT: git fetch --unshallow" >&2; exit 1; }
rm -rf "$WORK/old"
mkdir "$WORK/old"
git archive "$COMMIT" | tar -x -C "$WORK/old"
build old
keeps_interface new || { echo "FAIL libgodwit.so.0 breaks programs that were built for $COMMIT" >&2; exit 1; }
echo "ok   libgodwit.so.0 keeps the interface of $COMMIT"
is_noticed godwit_result 's/^struct godwit_result {/& long first;/'
is_noticed GODWIT_NO_TTL 's/^#define GODWIT_NO_TTL .*/#define GODWIT_NO_TTL 1u/'

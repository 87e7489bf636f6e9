#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# godwitd as a service: what it tells systemd, its unit, and what `make install` puts where.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/lib.sh"

# start_managed NODE ARGUMENT...: what the manager is told is in $WORK/told.
start_managed() {
	python3 "$TOP/tests/integration/service_manager.py" "$WORK/notify" >"$WORK/told" &
	echo $! >>"$WORK/pids"
	wait_until $READY_S_MAX test -S "$WORK/notify"
	NOTIFY_SOCKET=$WORK/notify node_start "$@"
}

was_told() {
	grep -qx -- "$1" "$WORK/told"
}

feedings() {
	grep -cx WATCHDOG=1 "$WORK/told" || true
}

was_fed_after() {
	[ "$(feedings)" -gt "$1" ]
}

test_a_service_manager_hears_when_a_node_is_ready_and_when_it_stops() {
	net_create a
	start_managed a
	wait_until $READY_S_MAX was_told READY=1
	wait_until $READY_S_MAX was_told WATCHDOG=1
	! was_told STOPPING=1 || fail "it says that it stops"
	node_stop a
	was_told STOPPING=1 || fail "told only: $(cat "$WORK/told")"
}

test_the_watchdog_hears_nothing_while_a_worker_stands_still() {
	local before
	net_create a
	start_managed a
	wait_until $READY_S_MAX was_told WATCHDOG=1
	hold_worker a
	wait_until $READY_S_MAX logged a stalled
	before=$(feedings)
	sleep 2.5
	expect_equal "feedings while the worker is held" "$(feedings)" "$before"
	release_worker
	wait_until $READY_S_MAX was_fed_after "$before"
	node_stop a
}

# install_all FOLDER: as a packager would.
install_all() {
	flock "$BUILD" make -s -C "$TOP" BUILD="${BUILD#"$TOP"/}" "$2" DESTDIR="$1" PREFIX=/usr >"$WORK/output" 2>&1 ||
		fail "make $2"
}

test_everything_that_is_installed_can_be_removed() {
	local root=$WORK/root
	install_all "$root" install
	expect_equal "the unit's program" "$(sed -n 's/^ExecStart=//p' "$root/usr/lib/systemd/system/godwitd.service")" \
		"/usr/bin/godwitd --config /etc/godwit/godwitd.yaml"
	[ -s "$root/usr/lib/wireshark/plugins/godwit.lua" ] || fail "Wireshark gets no dissector"
	install_all "$root" uninstall
	expect_equal "what is left" "$(find "$root" ! -type d)" ""
	install_all "$root" install
	echo "# of an operator" >>"$root/etc/godwit/godwitd.yaml"
	install_all "$root" install
	install_all "$root" uninstall
	expect_equal "what is left of a changed configuration" "$(find "$root" ! -type d)" "$root/etc/godwit/godwitd.yaml"
}

test_the_programs_and_libraries_are_hardened() {
	local file
	skip_when_sanitized
	! nm "$GODWITD" | grep -q __gcov || skip "built with counters"
	for file in godwitd godwitctl godwit-bench libgodwit.so libgodwit-tls.so; do
		readelf --wide --file-header --program-headers --dynamic --dyn-syms "$BUILD/$file" >"$WORK/elf"
		grep -q 'Type: *DYN' "$WORK/elf" || fail "$file is not position independent"
		grep -q GNU_RELRO "$WORK/elf" && grep -q BIND_NOW "$WORK/elf" || fail "the relocations of $file stay writable"
		grep -q 'GNU_STACK.* RW ' "$WORK/elf" || fail "$file has an executable stack"
		grep -q __stack_chk_fail "$WORK/elf" || fail "$file has no stack canaries"
		[ "${OPT:-}" = -O0 ] || grep -qE ' __[a-z_]+_chk@' "$WORK/elf" || fail "$file was built without _FORTIFY_SOURCE"
	done
}

# as_user COMMAND...: as nobody in $WORK/clone, which has the scripts and this build's programs.
as_user() {
	env -i -C "$WORK/clone" PATH="$WORK/fakes:/usr/bin:/bin" setpriv --reuid=65534 --regid=65534 --clear-groups "$@"
}

make_clone() {
	chmod 755 "$WORK"
	mkdir -p "$WORK/clone/"{build/install,build/tests/shapes,tests/unit} "$WORK/fakes"
	(cd "$TOP" && cp -r --parents Makefile VERSION scripts docs/{operations,reference/node}.md dataplane/client/godwit.{h,pc.in} \
		dataplane/client_tls/*.{h,pc.in} tests/shapes tests/integration/{run,missing-ability,slow_cases,*.sh} "$WORK/clone")
	chown -R 65534 "$WORK/clone"
}

test_an_ordinary_user_installs_into_a_folder_of_their_own() {
	local prefix=$WORK/clone/opt
	local make=(make -s PROGRAMS="build/godwitd build/godwitctl build/godwit-bench" -o all -o build/libgodwit.so -o build/install/libgodwit.a
		-o build/libgodwit-tls.so -o build/install/libgodwit-tls.a)
	build_target "${BUILD#"$TOP"/}/stage/installed"
	make_clone
	(cd "$BUILD" && cp --parents godwitd godwitctl godwit-bench libgodwit{,-tls}.so* install/libgodwit{,-tls}.a "$WORK/clone/build")
	expect_equal "exit code" "$(code_of as_user "${make[@]}" install PREFIX=/usr)" 2
	# shellcheck disable=SC2016 # the message has it
	expect_match "hint" "$(cat "$WORK/output")" 'make install PREFIX=\$HOME/opt'
	env -i -C "$WORK/clone" PATH="$PATH" "${make[@]}" install DESTDIR="$WORK/by-root"
	expect_equal "what root has left in the clone" "$(find "$WORK/clone" -user 0)" ""
	expect_equal "exit code" "$(code_of as_user "${make[@]}" install PREFIX="$prefix")" 0
	expect_equal "complaints" "$(cat "$WORK/output")" ""
	expect_equal "the unit's program" "$(sed -n 's/^ExecStart=//p' "$prefix/lib/systemd/system/godwitd.service")" \
		"$prefix/bin/godwitd --config $prefix/etc/godwit/godwitd.yaml"
	use_defaults_of_users
	expect_equal "exit code for its configuration" \
		"$(code_of as_user "$prefix/bin/godwitd" --check-config --config "$prefix/etc/godwit/godwitd.yaml")" 0
	expect_match "snapshot" "$(cat "$prefix/etc/godwit/godwitd.yaml")" "snapshot: $prefix/var/lib/godwit/"
	[ -s "$prefix/share/doc/godwit/operations.md" ] || fail "no manual"
	as_user "${make[@]}" uninstall PREFIX="$prefix"
	expect_equal "what is left" "$(find "$prefix" ! -type d)" ""
}

# fake NAME LINE: a program in place of the system's.
fake() {
	printf '#!/bin/sh\n%s\n' "$2" >"$WORK/fakes/$1"
	chmod 755 "$WORK/fakes/$1"
}

# fake_compiler NAME MACRO RELEASE: a compiler that claims this release in __GNUC__ or __clang_major__.
fake_compiler() {
	fake "$1" "PATH='$PATH' exec $CC -w -U__GNUC__ -U__clang_major__ -D$2=$3 \"\$@\""
}

# Hides every compiler of this machine behind one that is too old.
fake_old_compilers() {
	fake_compiler gcc __GNUC__ 15
	fake_compiler clang __clang_major__ 21
	fake gcc-16 'exit 127'
	fake clang-22 'exit 127'
}

# plan OBJECT [ARGUMENT...]: prints the exit code of a dry run of make for this object.
plan() {
	code_of env -i -C "$TOP" PATH="$WORK/fakes:$PATH" make -n BUILD="$WORK/build" "$WORK/build/$1" "${@:2}"
}

test_only_gcc_16_and_clang_22_build() {
	local object
	mkdir "$WORK/fakes"
	fake_old_compilers
	for object in obj/storage/shard.o client/dataplane/client/client.o; do
		expect_equal "exit code for $object" "$(plan $object)" 2
		expect_match "hint" "$(cat "$WORK/output")" "needs GCC 16 or clang 22.*'make deps' installs clang 22"
	done
	fake_compiler clang-22 __clang_major__ 22
	expect_equal "exit code with clang 22" "$(plan $object)" 0
	expect_match "the command" "$(cat "$WORK/output")" 'clang-22 -std=gnu23 '
	expect_equal "exit code with the old compiler named" "$(plan $object CC=gcc)" 2
	expect_match "hint" "$(cat "$WORK/output")" "CC names 'gcc', which is older.*unset CC"
	fake_compiler gcc __GNUC__ 16
	expect_equal "exit code with both" "$(plan $object)" 0
	expect_match "the command" "$(cat "$WORK/output")" 'gcc -std=gnu23 '
}

# Each goal calls install-deps and then quiet-build, whose stand-in prints the compiler of the next make, and ends the run.
test_the_commands_of_the_readme_install_a_compiler_and_use_it() {
	local goal
	make_clone
	fake sudo 'exec "$@"'
	fake dpkg-query '[ "$4" = clang-22 ] || echo install ok installed'
	fake_compiler new-clang __clang_major__ 22
	fake apt-get "case \$* in *'install -y'*clang-22) cp '$WORK/fakes/new-clang' '$WORK/fakes/clang-22' ;; esac"
	fake quiet-build 'make -s --eval '\''name:; @echo "chosen: $(CHOSEN_CC)"'\'' name; exit 1'
	cp "$WORK/fakes/quiet-build" "$WORK/clone/scripts"
	for goal in demo test; do
		fake_old_compilers
		chown 65534 "$WORK/fakes/clang-22"
		expect_equal "exit code" "$(code_of as_user env CC= make $goal)" 2
		expect_match "output of make $goal" "$(cat "$WORK/output")" 'missing packages: clang-22.*chosen: clang-22'
	done
	fake_old_compilers
	fake_compiler gcc __GNUC__ 16
	expect_equal "what is installed beside GCC 16" "$(as_user scripts/install-deps test)" ""
}

test_sudo_is_used_for_missing_packages_alone() {
	make_clone
	fake sudo 'BY=sudo exec "$@"'
	fake apt-get 'echo "$BY $DEBIAN_FRONTEND $*" >>calls'
	fake dpkg-query 'echo install ok installed'
	as_user scripts/install-deps
	[ ! -e "$WORK/clone/calls" ] || fail "apt-get was called for nothing"
	fake dpkg-query '[ "$4" = ruby ] || echo install ok installed'
	as_user scripts/install-deps demo
	[ ! -e "$WORK/clone/calls" ] || fail "a package of the tests was installed for the demo"
	as_user scripts/install-deps test >"$WORK/output"
	expect_equal "last call" "$(tail -n 1 "$WORK/clone/calls")" "sudo noninteractive -q install -y --no-install-recommends ruby"
	fake sudo 'exit 1'
	expect_equal "exit code" "$(code_of as_user scripts/install-deps test)" 1
	expect_match "hint" "$(cat "$WORK/output")" 'missing packages: ruby.*Let root run this.*: /.*/clone/scripts/install-deps test$'
}

test_llhttp_is_installed_where_apt_has_it() {
	make_clone
	fake sudo 'exec "$@"'
	fake dpkg-query 'case $4 in *http*) ;; *) echo install ok installed ;; esac'
	fake apt-get 'echo "$*" >>calls'
	fake apt-cache 'grep -qs update calls && echo "Package: $2"'
	as_user scripts/install-deps >"$WORK/output"
	expect_match "last call" "$(tail -n 1 "$WORK/clone/calls")" 'recommends libllhttp-dev$'
	fake apt-cache 'exit 100'
	as_user scripts/install-deps >"$WORK/output"
	expect_match "last call" "$(tail -n 1 "$WORK/clone/calls")" 'recommends libhttp-parser-dev$'
}

test_a_system_with_dnf_gets_its_own_names() {
	make_clone
	fake sudo 'exec "$@"'
	fake dpkg-query 'exit 127'
	fake rpm '[ "$4" != lua-devel ]'
	fake dnf 'echo "$*" >>calls'
	as_user scripts/install-deps >"$WORK/output"
	expect_equal "calls" "$(cat "$WORK/clone/calls")" "-q install -y lua-devel"
	fake rpm false
	fake dnf '[ "$4" != intel-ipsec-mb-devel ]'
	expect_equal "exit code without the fastest cipher" "$(code_of as_user scripts/install-deps)" 0
	expect_match "note" "$(cat "$WORK/output")" 'encrypted by libsodium'
	fake dnf 'exit 1'
	expect_equal "exit code" "$(code_of as_user scripts/install-deps)" 1
	expect_match "hint" "$(cat "$WORK/output")" 'CRB and EPEL'
	printf 'Name: Lua\nDescription: Lua\nVersion: 5.5.0\n' >"$WORK/fakes/lua.pc"
	expect_equal "Lua's name" "$(as_user env PKG_CONFIG_LIBDIR="$WORK/fakes" make -s --eval 'name:; @echo $(PKG_LUA)' name)" lua
}

test_without_root_cases_are_counted_as_skipped() {
	make_clone
	touch "$WORK/clone/build/"{godwitd,libgodwit.so,tests/shapes/memif_cable,tests/shapes/stock_buffers.so}
	mkdir "$WORK/clone/dataplane/client/python"
	fake make 'if [ "$2" = shapes ]; then tests/shapes/run; else tests/integration/run tests/integration/test_items.sh:test_values_are_stored_and_read,test_items_expire; fi'
	expect_equal "exit code" "$(code_of as_user scripts/run-tests integration shapes)" 0
	expect_match "output" "$(cat "$WORK/output")" \
		'skip test_items/test_items_expire: cannot make a network.*.2 skipped.*skip shapes.* [1-9][0-9]+ skipped: cannot .*sudo make test.*.[1-9][0-9]+ skipped.0 passed, 0 failed$'
	expect_equal "exit code in CI" "$(code_of as_user env FORBID_SKIPS=1 scripts/run-tests integration)" 1
	expect_match "output in CI" "$(cat "$WORK/output")" 'must not skip a case.*0 passed, 2 failed$'
	expect_match "the reason for root in a container" \
		"$(setpriv --inh-caps=-all --bounding-set=-sys_admin,-net_admin "$TOP/tests/integration/missing-ability")" 'cannot make a network'
}

test_what_root_builds_for_the_tests_goes_to_the_owner_of_the_clone() {
	make_clone
	fake make 'touch build/made; false'
	expect_equal "exit code" "$(code_of env -i -C "$WORK/clone" PATH="$WORK/fakes:$PATH" scripts/run-tests unit)" 1
	expect_equal "owner" "$(stat -c %u "$WORK/clone/build/made")" 65534
}

test_an_ordinary_user_can_run_the_configuration_of_the_service() {
	net_create a
	install -m 644 "$TOP/scripts/service/godwitd.yaml" "$WORK/godwitd.yaml"
	chmod 755 "$WORK"
	install -d -o 65534 "$WORK/state"
	in_net a setpriv --reuid=65534 --regid=65534 --clear-groups "$GODWITD" --check-config --config "$WORK/godwitd.yaml" \
		--set storage.snapshot="$WORK/state/snapshot" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
}

# start_as_service DROP-IN ARGUMENT...: starts node a with the rights that the unit gives it. DROP-IN may be empty. The secrets are
# installed as docs/start.md says.
start_as_service() {
	skip_when_sanitized
	command -v systemd-analyze >/dev/null || skip "systemd-analyze is not installed"
	net_create a
	chmod 755 "$WORK"
	install -d -o 65534 -m 750 "$WORK/state"
	"$GODWITCTL" cluster key | install -o 65534 -m 400 /dev/stdin "$WORK/key"
	echo "user:password" | install -o 65534 -m 400 /dev/stdin "$WORK/passwords"
	echo "node: { name: a }" | install -g 65534 -m 640 /dev/stdin "$WORK/godwitd.yaml"
	install -m 755 "$GODWITD" "$WORK/godwitd"
	NODE_DEFAULTS=("$TOP/scripts/service/godwitd.service" ${1:+"$TOP/scripts/service/$1"} -- "$WORK/godwitd" "${NODE_DEFAULTS[@]}")
	RUNTIME_DIRECTORY=$WORK/state GODWITD=$TOP/tests/integration/as_service.py node_start a --config "$WORK/godwitd.yaml" \
		--set storage.snapshot="$WORK/state/snapshot" --set storage.huge_pages=off "${@:2}"
}

test_the_service_can_account_for_its_memory() {
	start_as_service "" --set data.port.kind=socket --set data.address=127.0.0.1/8 --set data.workers=4
	in_net a "$BUILD/godwit-bench" --server 127.0.0.1 --load 20k --duration 0 --quiet >"$WORK/output"
	in_net a python3 "$TOP/tests/integration/resident.py" "$(node_pid a)" is_told >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	node_stop a
}

test_the_service_with_its_own_interface_reads_the_files_of_its_user() {
	start_as_service godwitd-nic.conf --set cluster.listen=127.0.0.1:7800 --set cluster.bootstrap=on --set cluster.key_file="$WORK/key" \
		--set admin.token_file="$WORK/key" --set memcached.listen=11211 --set tcp.password_file="$WORK/passwords"
	expect_match "port" "$(ctl a --token-file "$WORK/key" status)" 'port tap'
	wait_until $READY_S_MAX logged a 'memcached: clients can connect'
	expect_equal "a write with a password of that file" \
		"$(printf 'set login 0 0 13\r\nuser password\r\nms key 1\r\nv\r\nquit\r\n' | in_net a nc 127.0.0.1 11211 | tr -d '\r' | xargs)" "STORED HD"
	node_stop a
	expect_equal "owner of the snapshot" "$(stat -c %u "$WORK/state/snapshot")" 65534
}

# As under ProtectSystem=strict.
test_a_folder_that_the_unit_keeps_read_only_is_explained() {
	net_create a
	mkdir "$WORK/disk"
	# shellcheck disable=SC2016 # the inner shell expands them
	expect_equal "exit code" "$(code_of in_net a sh -c 'mount -t tmpfs -o ro none "$0" && exec "$@"' "$WORK/disk" \
		"$GODWITD" "${NODE_DEFAULTS[@]}" --set storage.snapshot="$WORK/disk/snapshot")" 1
	expect_match "hint" "$(cat "$WORK/output")" 'Read-only file system.*ReadWritePaths='
}

test_the_unit_gives_away_no_right_that_it_does_not_need() {
	local exposure unit=$WORK/godwitd.service
	command -v systemd-analyze >/dev/null || skip "systemd-analyze is not installed"
	sed "s|@BINDIR@|$BUILD|" "$TOP/scripts/service/godwitd.service" >"$unit"
	systemd-analyze verify --man=no "$unit" >"$WORK/output" 2>&1 || fail "$(cat "$WORK/output")"
	expect_equal "complaints about the unit" "$(cat "$WORK/output")" ""
	exposure=$(systemd-analyze security --offline=true "$unit" | sed -n 's/.*exposure level.*: \([0-9]*\)\.\([0-9]\).*/\1\2/p')
	expect_at_most "exposure in tenths" "${exposure:?}" 30
}

test_the_unit_waits_for_the_clock_and_never_gives_up() {
	sed -n '/^\[Unit\]/,/^\[Service\]/p' "$TOP/scripts/service/godwitd.service" >"$WORK/output"
	grep -qx StartLimitIntervalSec=0 "$WORK/output" || fail "systemd would give up after five starts"
	grep -q '^After=.*time-sync.target' "$WORK/output" || fail "the node would start before the clock is set"
}

# offered FUNCTION WORD...: what completion offers for the last word. The words are split as bash does it.
offered() {
	bash -c '. "$1"; COMP_WORDS=(program "${@:3}"); COMP_CWORD=$(($# - 2)); "$2"; echo "${COMPREPLY[*]}"' - \
		"$BUILD/manual/godwit.bash" "$@"
}

test_man_pages_and_completion_come_from_the_programs() {
	local page word
	"$TOP/scripts/manual" "$BUILD"
	for page in "$BUILD"/manual/*.[0-9]; do
		grep -q '^\.SH NAME' "$page" || fail "$page has no name"
		command -v groff >/dev/null || continue
		expect_equal "complaints about $page" "$(groff -man -Tutf8 -ww -z "$page" 2>&1)" ""
		expect_at_most "width of $page" "$(groff -man -Tascii -P-cbou "$page" | wc -L)" 80
	done
	grep -q 'storage.memory' "$BUILD/manual/godwitd.yaml.5" || fail "godwitd.yaml(5) has no options"
	for word in $("$GODWITCTL" --help | sed -nE 's/^ {2,6}(-[a-z], )?([^ ]+).*/\2/p'); do
		sed 's/\\-/-/g' "$BUILD/manual/godwitctl.1" | grep -A 1 '^\.TP' | grep -q -e "$word" || fail "godwitctl(1) has no entry $word"
	done
	expect_match "godwitd(8)" "$(grep '^\.SH' "$BUILD/manual/godwitd.8")" 'OPTIONS.*SIGNALS.*FILES.*EXIT CODES'
	expect_match "godwit-bench(1)" "$(grep '^\.SH' "$BUILD/manual/godwit-bench.1")" 'EXAMPLES.*EXIT CODES'
	grep -A 1 '^godwitctl export >' "$BUILD/manual/godwitctl.1" | grep -q '^\.RE' || fail "an example runs into the text"
	expect_equal "a second word" "$(offered _godwitctl cluster j)" join
	expect_equal "after an address" "$(offered _godwitctl --admin 127.0.0.1 : 7781 nod)" nodes
	expect_equal "after --output=json" "$(offered _godwitctl --output = json nod)" nodes
	expect_equal "a value" "$(offered _godwitctl -o j)" json
	expect_equal "an option" "$(offered _godwitctl set key value --f)" --flags
	expect_equal "an option of a second word" "$(offered _godwitctl cluster check --st)" --strict
	expect_equal "options of a command with second words" "$(offered _godwitctl playground --nodes 4 --co)" --copies
	expect_equal "a global option after the command" "$(offered _godwitctl nodes --w)" "--wide --watch"
	expect_equal "the playground's port for cluster clients" "$(offered _godwitctl playground --sl)" --slots
	expect_equal "that port's key" "$(offered _godwitd --set resp.cluster_l)" resp.cluster_listen=
	grep -q 'resp.cluster_tls_advertise' "$BUILD/manual/godwitd.yaml.5" || fail "godwitd.yaml(5) lacks that port"
	expect_equal "a key" "$(offered _godwitctl playground --set storage.mod)" storage.mode=
	expect_equal "files" "$(offered _godwitd --config '')$(offered _godwit_bench --json '')$(offered _godwitctl --token-file '')" ""
}

# expect_check EXIT_CODE PATTERN [ARGUMENT...]: root checks the service's file, on a machine whose /etc, /run and /srv are in $WORK.
expect_check() {
	expect_equal "exit code" "$(code_of in_net a unshare --mount sh -c 'mount --bind "$0/srv" /srv && mount --bind "$0/run" /run &&
		mount -t overlay none -o "lowerdir=$0/etc:/etc" /etc && exec "$@"' "$WORK" \
		"$GODWITD" --check-config --config /etc/godwit/godwitd.yaml "${@:3}")" "$1"
	expect_match "output" "$(cat "$WORK/output")" "$2"
}

test_root_checks_the_configuration_with_the_rights_of_the_service() {
	local changes=$WORK/etc/systemd/system/godwitd.service.d good='^the configuration is good$'
	local enabled=$WORK/etc/systemd/system/multi-user.target.wants/godwitd.service warned='cannot read /etc/godwit/token.*may not start'
	net_create a
	install -d "$WORK/etc/godwit" "$WORK/srv" "$changes" "$WORK"/run/{godwit,systemd} "${enabled%/*}"
	echo godwit:x:64123:64123::/:/bin/false >"$WORK/etc/passwd"
	echo '{ data: { address: 127.0.0.1/8 }, admin: { token_file: /etc/godwit/token } }' | install -m 600 /dev/stdin "$WORK/etc/godwit/godwitd.yaml"
	"$GODWITCTL" cluster key | install -m 600 /dev/stdin "$WORK/etc/godwit/token"
	touch "$enabled"
	expect_check 0 "$warned" # A container has the package, but no systemd.
	mkdir "$WORK/run/systemd/system"
	rm "$enabled"
	expect_check 0 "$warned"
	touch "$enabled"
	expect_check 1 'cannot read this file.*user godwit cannot read /etc/godwit/token'
	printf '[Service]\nExecStart=/opt/start-node\n' >"$changes/override.conf"
	expect_check 0 "$warned"
	printf '[Service]\nUser=\n' >"$changes/override.conf"
	expect_check 0 "$good"
	printf '[Service]\nUser=absent\n' >"$changes/override.conf"
	expect_check 0 "$good"
	rm "$changes"/*
	cp "$TOP/scripts/service/godwitd-nic.conf" "$changes"
	expect_check 0 "$good"
	rm "$changes"/*
	chown 64123 "$WORK"/etc/godwit/*
	expect_check 0 "$good"
	expect_check 0 "$good" --set resp.listen=/run/godwit/resp.sock # systemd takes that folder from root.
	expect_check 0 'below 1024.*hidden from the service.*may not start' --set admin.listen=127.0.0.1:80 --set resp.listen=/tmp/resp.sock
	expect_check 1 'cannot write to /srv' --set storage.snapshot=/srv/items
	chown 64123 "$WORK/srv"
	expect_check 0 '/srv is read-only.*ReadWritePaths.*may not start' --set storage.snapshot=/srv/items
	printf '[Service]\nReadWritePaths=/mnt -/srv/\n' >"$changes/override.conf"
	expect_check 0 "$good" --set storage.snapshot=/srv/items
	expect_check 0 'snapshot: /var/lib/godwit/snapshot' --print-config --set storage.snapshot=auto
}

run_tests

#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The Go package: its format, its own tests, a shape, its page, and its installation. `make go-test` runs this folder's suites.
# shellcheck source=tests/integration/lib.sh
. "$(dirname "$0")/../integration/lib.sh"
# shellcheck source=tests/integration/go_lib.sh
. "$TOP/tests/integration/go_lib.sh"

PACKAGE=$TOP/dataplane/client/go

# Afterwards `go` and `gofmt` are those that make has chosen. pkg-config then finds only this build's libgodwit, so call make before.
use_go() {
	build_go_client
	# shellcheck source=/dev/null
	. "$BUILD/go/settings"
}

test_gofmt_and_go_vet_find_nothing() {
	local folder
	use_go
	for folder in "$PACKAGE" "$TOP/tests/go"; do
		expect_equal "what gofmt would change" "$(gofmt -d "$folder" 2>&1)" ""
		env -C "$folder" go vet ./...
	done
}

test_the_package_passes_its_own_tests_with_the_race_detector() {
	use_go
	net_create a
	node_start a --set data.port.kind=socket --set data.address=127.0.0.1/8 --set data.workers=2
	GODWIT_TEST_SERVER=127.0.0.1 GODWIT_TEST_PID=$(node_pid a) in_net a env -C "$PACKAGE" go test -race -count=1 -timeout=5m -vet=off .
}

test_a_shape_agrees_with_the_model() {
	build_go_client
	BUILD=$BUILD "$TOP/tests/shapes/run" --verbose --shape nodes=3,workers=2,copies=2,moving=yes,buffers=212992 >"$WORK/output" || fail "the shape"
	expect_match "behaviours" "$(cat "$WORK/output")" 'passed operations/go '
}

# The URL's host does not exist. Git takes a repository of this case instead, and may use nothing but files.
test_the_page_is_true_with_a_prefix_and_a_module_from_git() {
	local page=$TOP/docs/reference/go.md repository=$WORK/repositories/godwit.git commands
	# ldconfig would change the machine's cache of libraries.
	flock "$BUILD" make -s -C "$TOP" BUILD="${BUILD#"$TOP"/}" install-client-tls PREFIX="$WORK/prefix" LDCONFIG= >"$WORK/output" 2>&1 ||
		fail "make install-client-tls"
	use_go
	unset PKG_CONFIG_SYSROOT_DIR
	export PKG_CONFIG_PATH=$WORK/prefix/lib/pkgconfig GOPATH=$WORK/_go GOFLAGS=-modcacherw GIT_ALLOW_PROTOCOL=file

	git init -q -b main "$repository"
	(cd "$TOP" && cp -r --parents dataplane/client/go "$repository")
	git -C "$repository" add .
	git -C "$repository" -c user.name=test -c user.email=test commit -qm "the package"
	git config --global "url.file://$WORK/repositories/.insteadOf" https://git.invalid/team/
	# Go takes only the protocols in GIT_ALLOW_PROTOCOL for secure, and would otherwise not offer git the URL with https.
	export GOINSECURE=git.invalid
	# Go 1.19 leaves the suffix out when it calls git.
	ln -s godwit.git "${repository%.git}"

	cd "$WORK" || exit
	sed -n '/^```go$/,/^```$/{//!p}' "$page" >recipes.go
	commands=$(sed -n 's,HOST,git.invalid,; s,/PATH/,/team/,; /^    .*go mod /p' "$page")
	net_create a
	go mod init application 2>"$WORK/output"
	in_net a bash -ec "$commands" >"$WORK/output" 2>&1 || fail "$commands"
	expect_match "the module's folder" "$(go list -m -f '{{.Dir}}' godwit)" "^$GOPATH/pkg/mod/git.invalid/"
	go build -o application
	expect_equal "shared libraries of Godwit" "$(readelf -d application | grep -c libgodwit || true)" 0
	bash -ec "$(grep '^    go build .*-static' "$page")" >"$WORK/output" 2>&1 || fail "the static build"
	expect_match "the static program" "$(readelf -d application)" "no dynamic section"
	start_playground
	expect_match "the static program's output" "$(in_net a ./application)" "session of ada"
	in_net a "$GODWITCTL" flush >"$WORK/output" 2>&1 || fail "godwitctl flush"
	# run_page makes its folder TMPDIR, where Go would ignore a go.mod.
	mkdir page
	ln -s ../page.log page/page.log
	WORK=$WORK/page run_page reference/go.md
}

run_tests

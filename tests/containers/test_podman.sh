#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# The image in podman, alone and by Compose. Clients use published ports.
# shellcheck source=tests/containers/lib.sh
. "$(dirname "$0")/lib.sh"
enter_fence
export DOCKER_HOST=unix:///run/podman.sock

# Keeps the logs of all containers, and removes them when the case ends.
containers_begin() {
	trap 'containers_clean; case_clean' EXIT
}

keep_container_logs() {
	local name
	for name in $(podman ps --all --format '{{.Names}}'); do
		podman logs "$name" >>"$WORK/$name.log" 2>&1
	done
}

containers_clean() {
	set +e
	keep_container_logs
	podman rm --all --force --time 0
	podman volume prune --force
} >/dev/null 2>&1

wait_for_health() {
	wait_until 30 slowly podman healthcheck run "$1"
}

# stop_container NAME: godwitd is process 1, and has to end on SIGTERM by itself.
stop_container() {
	podman stop --time 60 "$1" >/dev/null
	expect_equal "exit code" "$(podman inspect --format '{{.State.ExitCode}}' "$1")" 0
}

# run_guide PATTERN: runs the line under "In a container" in docs/containers.md that begins so.
run_guide() {
	local line
	line=$(sed -n '/^## In a container/,/^## /s/^    //p' "$TOP/docs/containers.md" | sed -z 's/\\\n//g' | grep "^$1") || fail "docs/containers.md has no '$1'"
	bash -e -c "$line"
}

# expect_the_page PORT TOKEN
expect_the_page() {
	local get=(curl -s -H 'Accept: text/html' -o /dev/null -w '%{http_code}') url=http://127.0.0.1:$1
	expect_equal "the page, and its data without and with the token" \
		"$("${get[@]}" "$url/") $("${get[@]}" "$url/v1/overview") $("${get[@]}" --oauth2-bearer "$2" "$url/v1/overview")" "200 401 200"
}

test_the_image_serves_as_the_guide_says() {
	local port token
	containers_begin
	token=$(run_guide 'podman run --rm')
	run_guide 'podman run --detach' >/dev/null
	wait_for_health godwit
	expect_equal "Redis' port" "$(run_guide redis-cli)" OK
	expect_equal "godwitctl" "$(run_guide 'podman exec')" hello
	expect_a_lock 127.0.0.1:26380
	expect_the_page 27780 "$token"
	ledger_start redis=127.0.0.1:26380 memcached=127.0.0.1:21211
	expect_no_loss
	podman logs godwit >"$WORK/said" 2>&1
	for port in 6379 11211 7700; do
		expect_match "who may use port $port" "$(grep ":$port is open" "$WORK/said")" 'needs no login.*to every (private )?host in tcp.allow'
	done
	stop_container godwit
}

test_any_user_keeps_items_on_a_volume_with_a_read_only_root() {
	local run=(podman run --detach --name one --replace --user 1000650000 --read-only --read-only-tmpfs=false --cap-drop all --memory 256m
		--security-opt no-new-privileges --publish 127.0.0.1:6379:6379 --publish 127.0.0.1:7700:7700/udp --volume items:/data
		--env GODWITD_STORAGE_SNAPSHOT=/data/snapshot localhost/godwit --set storage.mode=cache)
	containers_begin
	"${run[@]}" >/dev/null
	wait_for_health one
	ledger_start redis=127.0.0.1:6379
	stop_container one
	keep_container_logs
	"${run[@]}" >/dev/null
	wait_for_health one
	expect_no_loss
	# A UDP socket that outlives the container would be stuck with podman's old NAT entry, as docs/reference/chart.md says.
	ledger_start godwit=127.0.0.1:7700
	expect_no_loss

	# Three times the container's memory goes through the cache.
	redis-benchmark -q -t set -n 80000 -r 100000000 -d 10000 -P 16 -c 4 >"$WORK/output" 2>&1
	expect_match "evictions" "$(redis-cli info)" 'evicted_keys:[1-9]'
	stop_container one
}

test_a_new_container_without_options_finds_the_items_of_its_volume() {
	local run=(podman run --detach --name one --replace --read-only --publish 127.0.0.1:6379:6379 --volume items:/data localhost/godwit)
	containers_begin
	"${run[@]}" >/dev/null
	wait_for_health one
	ledger_start redis=127.0.0.1:6379
	expect_equal "exit code of a second container" "$(code_of timeout 60 podman run --rm --volume items:/data localhost/godwit)" 1
	expect_match "advice" "$(cat "$WORK/output")" 'another running node uses /data/snapshot'
	stop_container one
	keep_container_logs
	"${run[@]}" >/dev/null
	wait_for_health one
	expect_no_loss
}

test_the_verifying_client_notices_a_lost_and_a_changed_item() {
	local keys
	containers_begin
	podman run --detach --name one --publish 127.0.0.1:6379:6379 localhost/godwit >/dev/null
	wait_for_health one
	ledger_start redis=127.0.0.1:6379
	expect_match "a script in the image without options" "$(redis-cli eval 'return 1' 1 key)" NOPERM
	# The client is held while the items change, but it may be about to overwrite one of them. So two of each kind change.
	kill -s STOP "$LEDGER"
	mapfile -t keys < <(redis-cli --scan)
	redis-cli del "${keys[@]:0:2}" >/dev/null
	printf 'set %s other\n' "${keys[@]:2:2}" | redis-cli >/dev/null
	kill -s CONT "$LEDGER"
	ledger_end
	expect_match "the verifying client" "$LEDGER_RESULT" ' [12] lost, [12] wrong'
	expect_equal "its exit code" "$LEDGER_CODE" 1
}

compose() {
	docker-compose --file "$TOP/scripts/container/compose.yaml" "$@" >>"$WORK/compose.log" 2>&1 || fail "compose $* fails"
}

# is_cluster [CONTAINER]
is_cluster() {
	local node=${1:-godwit-a-1}
	[ "$(podman exec "$node" godwitctl nodes | awk '$2 == "alive" && $4 > 0' | wc -l)" = 3 ] && podman exec "$node" godwitctl cluster check --strict
}

compose_begin() {
	containers_begin
	rm -f "${DOCKER_HOST#unix://}"
	podman system service --time 0 "$DOCKER_HOST" 2>"$WORK/service.log" &
	echo $! >>"$WORK/pids"
	wait_until 10 test -S "${DOCKER_HOST#unix://}"
}

test_compose_keeps_all_items_through_a_kill_and_through_down_and_up() {
	local authority
	compose_begin
	compose up --detach
	wait_until 60 slowly is_cluster
	ledger_start redis=127.0.0.1:6380,127.0.0.1:6381,127.0.0.1:6379 memcached=127.0.0.1:11211,127.0.0.1:11212,127.0.0.1:11213
	expect_a_lock 127.0.0.1
	expect_the_page 7781 "$(podman exec godwit-a-1 cat /secrets/admin.secret)"
	authority=$(podman exec godwit-a-1 cat /secrets/ca.pem)
	compose kill b
	ledger_goes_on
	compose up --detach
	wait_until 60 slowly is_cluster
	keep_container_logs
	compose down
	expect_equal "containers after down" "$(podman ps --all --quiet)" ""
	compose up --detach
	wait_until 60 slowly is_cluster
	wait_for_health godwit-c-1
	expect_equal "the authority" "$(podman exec godwit-a-1 cat /secrets/ca.pem)" "$authority"
	expect_equal "reading its key at a node" "$(code_of podman exec godwit-a-1 cat /secrets/ca.key)" 1
	expect_no_loss
}

test_compose_serves_cluster_clients_of_the_host_or_of_its_network() {
	local addition=(--file "$TOP/scripts/container/cluster-clients.yaml") address
	compose_begin
	compose "${addition[@]}" up --detach
	wait_until 60 slowly is_cluster godwit-slots-a-1
	expect_equal "announced ports" "$(announced_nodes -p 7379)" "127.0.0.1:7379 127.0.0.1:7380 127.0.0.1:7381"
	ledger_start cluster=127.0.0.1:7379 redis=127.0.0.1:6379
	compose "${addition[@]}" kill b
	ledger_goes_on
	compose "${addition[@]}" up --detach
	wait_until 60 slowly is_cluster godwit-slots-a-1
	keep_container_logs
	compose "${addition[@]}" down
	GODWIT_ADVERTISE=auto compose "${addition[@]}" up --detach
	wait_until 60 slowly is_cluster godwit-slots-a-1
	address=$(podman inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' godwit-slots-b-1)
	expect_match "announced addresses" " $(announced_nodes -p 7379)" " $address:7380"
	expect_no_loss
}

load_image
run_tests

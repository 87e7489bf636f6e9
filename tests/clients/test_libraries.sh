#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# Client libraries from Debian and npm, with the settings that docs/reference/resp.md and docs/reference/memcached.md give. `make clients-test` installs them.
# shellcheck source=tests/clients/clients_lib.sh
. "$(dirname "$0")/clients_lib.sh"

STARTED=()

# start_jobs ERRORS SERVERS py|php|rb|js JOB...
start_jobs() {
	local -A programs=([py]=python3 [php]=php [rb]=ruby [js]=node)
	local job
	for job in "${@:4}"; do
		start_client "$job" python3 "$TOP/tests/clients/drive.py" "$WORK" "$job" "$1" "${programs[$3]}" "$TOP/tests/clients/jobs.$3" "$2"
		wait_until 60 has_begun "$job"
		STARTED+=("$job")
	done
}

# A job loses its connection at most once, so one round may fail.
start_redis_jobs() {
	start_jobs 1 "$1" py django_redis redis_py
	start_jobs 1 "$1" php php_sessions php_locked_sessions symfony laravel laravel_throttle
	start_jobs 1 "$1" rb rails rack_attack
	start_jobs 1 "$1" js node_redis ioredis connect_redis keyv rate_limiter_flexible rate_limit_redis redlock
}

# start_balancer PORT: HAProxy at 127.0.0.1:16000, with the configuration of the manual.
start_balancer() {
	sed -n '/^    listen godwit/,/^$/p' "$TOP/docs/reference/resp.md" |
		sed "s/bind .*/bind 127.0.0.1:16000/; s/10\.0\.0\./127.0.0./; s/:6380/:$1/; s,/etc/haproxy,$WORK/secrets," >"$WORK/haproxy.cfg"
	start_server haproxy 16000 /usr/sbin/haproxy -n 500 -f "$WORK/haproxy.cfg"
}

# Two workers serve the clients, but n2 has a thread for them.
form_of_two_kinds() {
	PRODUCTION_OPTIONS+=(--set data.workers=2)
	member 2 --set tcp.threads=1
	join 1 3
}

test_libraries_for_redis_work_on_one_node() {
	prefer_this_case # The libraries have their default timeouts.
	init_files --cache
	member 1 --set cluster.expect=1 --set cluster.join=127.0.0.1:7800
	wait_until 60 has_share n1
	start_redis_jobs 127.0.0.1:6380
	stop_clients "${STARTED[@]}"
	start_server exporter 9121 prometheus-redis-exporter -redis.addr rediss://127.0.0.1:6380 -redis.user "$LOGIN" -redis.password "$SECRET" \
		-tls-ca-cert-file "$CA" -web.listen-address 127.0.0.1:9121
	expect_match "the exporter" "$(in_net a curl -s http://127.0.0.1:9121/metrics)" 'redis_keyspace_hits_total [1-9].*redis_up 1'
}

test_libraries_for_redis_work_through_moves_and_a_death() {
	prefer_this_case # The libraries have their default timeouts.
	init_files --store
	PRODUCTION_SUBJECT=resp.several_keys
	PRODUCTION_OPTIONS+=(--set resp.several_keys=on) # The manual asks that of a store for the batches of the cache libraries.
	form_of_two_kinds
	start_balancer 6380
	start_redis_jobs 127.0.0.1:16000
	move_and_kill "${STARTED[@]}"
	expect_equal "commands that failed at n1" "$(counter a resp_unanswered)" 0
	expect_match "and at n2" "$(metrics_of 2)" 'godwit_resp_unanswered_total 0'
}

# batches_in --store|--cache: starts the cluster of `init`, and prints what becomes of the libraries' calls on several keys.
batches_in() {
	local program
	init_files "$1" --guests 127.0.0.0/8
	join 1 2 3
	for program in python3:py ruby:rb php:php node:js; do
		in_net a "${program%:*}" "$TOP/tests/clients/batches.${program#*:}"
	done | paste -s -d , >"$WORK/batches"
}

test_a_store_refuses_the_batches_of_libraries() {
	batches_in --store
	expect_equal "results" "$(<"$WORK/batches")" "set_many error,pipeline_of_sets error,pipeline_of_incrs error,\
pipeline_without_transaction works,rename error,mset_nonatomic works,write_multi silent,putMany error,setMany silent,deleteMany works"
}

test_a_cache_runs_the_batches_of_libraries() {
	batches_in --cache
	expect_equal "results" "$(<"$WORK/batches")" "set_many works,pipeline_of_sets works,pipeline_of_incrs error,\
pipeline_without_transaction works,rename error,mset_nonatomic works,write_multi works,putMany works,setMany works,deleteMany works"
}

# With default options, php-redis 5 gets each of these refusals from the command that it queues. After such a refusal its exec() waits for its
# time-out, as it does with Redis, so the program discards the transaction.
test_php_learns_of_a_refusal_while_it_queues() {
	net_create a
	lone_node
	expect_equal "results" "$(in_net a php "$TOP/tests/clients/queueing.php" 2>&1)" "CROSSSLOT 1 refused 1 NOTYPE 1 "
}

# The default cannot do this, because it would change the first word of the errors that other clients get.
test_marked_errors_tell_php_at_once_that_its_exec_has_failed() {
	net_create a
	lone_node --set storage.memory=32M --set resp.mark_exec_errors=on
	expect_match "results" "$(in_net a php "$TOP/tests/clients/refusals.php" 2>&1)" '^CROSSSLOT (.false,true. ){2}NOTYPE (.false,true. ){2}$'
}

# A library with a list of servers takes some failures before it skips a dead one. Most of these libraries have no TLS.
test_libraries_for_memcached_go_on_after_a_death() {
	prefer_this_case # The libraries have their default timeouts.
	local list=127.0.0.1:11211,127.0.0.2:11211,127.0.0.3:11211
	init_files --store
	open_in_clear memcached.listen 11211
	form_of_two_kinds
	start_balancer 11211
	start_jobs 50 $list rb dalli
	start_jobs 50 $list py django_pymemcache
	start_jobs 50 $list js memjs
	start_jobs 50 127.0.0.1:16000 js keyv_memcache
	start_jobs 50 127.0.0.1:16000 py django_pylibmc bmemcached
	start_jobs 1 127.0.0.1:16000 php memcached_sessions memcache_sessions memcached_symfony memcached_laravel
	move_and_kill "${STARTED[@]}"
}

test_the_recipes_in_other_languages() {
	net_create a
	start_playground --slots
	run_page reference/languages.md --only 'In other languages'
}

run_tests

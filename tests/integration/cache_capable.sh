#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# cache_capable.sh HOST -a|-b FOLDER: memccapable with its default settings, in text or binary, again and again while a node of a cache dies.
# The test makes FOLDER/killed before the kill, and FOLDER/recovered after the takeover. Runs that fail in between, or by a time-out, are counted.
# Exits 0 when no other run has failed, and one has passed after the takeover.
set -u
host=$1 dialect=$2 folder=$3 runs=0 failed=0 late=0
while true; do
	runs=$((runs + 1)) is_recovered=no
	[ ! -e "$folder/recovered" ] || is_recovered=yes
	if said=$(memccapable -h "$host" -p 11211 "$dialect" 2>&1); then
		[ $is_recovered = no ] || break
	elif [[ $said == *"timed out"* ]] && [ $SECONDS -lt 180 ]; then
		late=$((late + 1))
	elif [ -e "$folder/killed" ] && [ $is_recovered = no ]; then
		failed=$((failed + 1))
	else
		echo "$said"
		exit 1
	fi
done
echo "$runs runs, $late with a time-out, $failed with other errors between the kill and the takeover"

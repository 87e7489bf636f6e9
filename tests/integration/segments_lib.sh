# shellcheck shell=bash
# SPDX-License-Identifier: BSD-3-Clause
# Checks that the running nodes a, b and c carry values of up to 8 KB in one piece. It needs cluster_lib.sh.

# counted NAME: prints the sum of that counter over the nodes.
counted() {
	echo $(($(counter a "$1") + $(counter b "$1") + $(counter c "$1")))
}

# item_by_http NODE METHOD KEY [ARGUMENT OF CURL...]
item_by_http() {
	local address=("http://localhost:7780/v1/items/$3")
	[ -z "${HAS_LOGIN:-}" ] || address=(--cacert "$GODWIT_CA_FILE" -H "Authorization: Bearer $LOGIN_SECRET" "https://127.0.0.1:7781/v1/items/$3")
	in_net "$1" curl -sf -m 20 -X "$2" "${@:4}" "${address[@]}"
}

# Each node stores and reads each value, so two of them forward it. Then libgodwit reads it from the owner.
expect_values_without_parts() {
	local size node parts
	parts=$(($(counted op_get_part) + $(counted op_put_part)))
	for size in 1400 4096 8192; do
		for node in a b c; do
			head -c $size /dev/urandom >"$WORK/value"
			item_by_http $node PUT "long-$size" --data-binary "@$WORK/value" >/dev/null || fail "$node does not store $size bytes"
			item_by_http $node GET "long-$size" | cmp - "$WORK/value" || fail "$node does not return $size bytes"
		done
		item a get "long-$size" --raw | cmp - "$WORK/value" || fail "libgodwit does not get $size bytes"
	done
	expect_equal "operations on parts" $(($(counted op_get_part) + $(counted op_put_part))) $parts
	[ "$(counted segments_received)" -gt 0 ] || fail "the nodes have exchanged no segment"
}

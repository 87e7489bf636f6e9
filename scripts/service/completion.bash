# SPDX-License-Identifier: BSD-3-Clause
# Completion for bash. The words come from the programs' own help; names of nodes from the node that godwitctl asks.
# shellcheck shell=bash

_godwit_words() {
	COMPREPLY=()
	while IFS='' read -r word; do COMPREPLY+=("$word"); done < <(compgen -W "$1" -- "${COMP_WORDS[COMP_CWORD]}")
}

_godwit_keys() {
	_godwit_words '@KEYS@'
	compopt -o nospace 2>/dev/null
	return 0
}

_godwit_nodes() {
	godwitctl --timeout 200ms nodes 2>/dev/null | awk 'NF == 0 { exit } NR > 1 { print $1 }'
}

# What follows the first word of a command of two.
_godwitctl_second_word() {
	local words=''
	case $1 in
	# @SECOND_WORDS@
	esac
	echo "$words"
}

_godwitctl_options() {
	local words=''
	case $1 in
	# @COMMAND_OPTIONS@
	esac
	echo "$words"
}

_godwitctl() {
	local first='' name='' seconds globals='' i word
	for ((i = 1; i < COMP_CWORD; i++)); do
		word=${COMP_WORDS[i]}
		case $word in
		--server | -s | --admin | -a | --token-file | --ca-file | --cert-file | --key-file | --output | -o | --timeout) [ "${COMP_WORDS[i + 1]}" = = ] || ((++i)) ;;
		: | =) ((++i)) ;; # bash makes words of these in 127.0.0.1:7781 and --output=json
		-* | help) ;;
		*) [ -n "$first" ] && name="$first $word" && break || first=$word ;;
		esac
	done
	if ((i > COMP_CWORD)) && [[ ${COMP_WORDS[COMP_CWORD - 1]} != @(--output|-o) ]]; then
		COMPREPLY=() # the value of an option
		return
	fi
	case ${COMP_WORDS[COMP_CWORD - 1]} in
	--output | -o) _godwit_words 'table json' && return ;;
	--of | remove) [ "$first" = user ] || { _godwit_words "$(_godwit_nodes)" && return; } ;;
	--by) _godwit_words 'count load' && return ;;
	--set) _godwit_keys && return ;;
	stop | kill | skew) [ "$first" != playground ] || { _godwit_words "$(_godwit_nodes)" && return; } ;;
	esac
	if [ -z "$first" ]; then
		_godwit_words '@COMMANDS@ @CTL_OPTIONS@'
		return
	fi
	seconds=$(_godwitctl_second_word "$first")
	[[ ${COMP_WORDS[COMP_CWORD]} != -* ]] || globals='@CTL_OPTIONS@'
	if [ -n "$seconds" ] && [ -z "$name" ]; then
		_godwit_words "$seconds $(_godwitctl_options "$first") $globals"
	elif [ "$first" = migrate ] && [ -n "$name" ]; then
		_godwit_words "$(_godwit_nodes) --no-wait $globals"
	else
		[[ " $seconds " != *" ${name#* } "* || -z $name ]] || first=$name
		_godwit_words "$(_godwitctl_options "$first") $globals"
	fi
}

# Without words bash offers files.
_godwitd() {
	case ${COMP_WORDS[COMP_CWORD - 1]} in
	--set) _godwit_keys ;;
	--config | -c | --memcached-config | =) COMPREPLY=() ;;
	*) _godwit_words '@GODWITD@' ;;
	esac
}

_godwit_bench() {
	case ${COMP_WORDS[COMP_CWORD - 1]} in
	--json | : | =) COMPREPLY=() ;;
	*) _godwit_words '@GODWIT_BENCH@' ;;
	esac
}

_godwit_setup() {
	_godwit_words 'doctor status hugepages bind unbind persist @GODWIT_SETUP@'
}

complete -o default -F _godwitctl godwitctl
complete -o default -F _godwitd godwitd
complete -o default -F _godwit_bench godwit-bench
complete -o default -F _godwit_setup godwit-setup

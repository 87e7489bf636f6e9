-- SPDX-License-Identifier: BSD-3-Clause
-- Shows Godwit's UDP protocol in Wireshark and tshark; docs/internals/protocol.md describes it. Wireshark loads this file from a folder that
-- 'tshark -G folders' calls Lua plugins.

local godwit = Proto("godwit", "Godwit")

local MAGIC, VERSION = 0x47, 1
-- A node with slots refuses a client that does not know them by a HELLO_REPLY of this version.
local VERSION_OF_SLOTS = 2
local CLIENT_SEALED_VERSION = 0xc1
local SEALED_VERSIONS, SEALED_SIZE_MIN = { [0x81] = true, [CLIENT_SEALED_VERSION] = true }, 32
local SEGMENT_VERSION, SEGMENT_HEADER_SIZE, FRAGMENT_HEADER_SIZE, JOINED_SIZE_MAX = 0x41, 4, 8, 8972
local HEADER_SIZE, FORWARD_SIZE = 24, 24
local IPV6_SIZE, MAP_IPV6 = 16, 0x8000

-- ---- names: a test compares them with dataplane/wire/wire_format.h ----

local KINDS = {
	[1] = "HELLO", [2] = "HELLO_REPLY", [3] = "REQUEST", [4] = "REPLY", [5] = "FORWARD", [6] = "FORWARD_REPLY",
	[7] = "MAP_REQUEST", [8] = "MAP_REPLY", [9] = "PING", [10] = "PONG", [11] = "GOODBYE",
	[12] = "COPY", [13] = "COPIED",
}
local OPCODES = {
	[1] = "GET", [2] = "SET", [3] = "DELETE", [4] = "ADD", [5] = "REPLACE", [6] = "CAS", [7] = "INCREMENT", [8] = "APPEND",
	[9] = "TOUCH", [10] = "GET_AND_TOUCH", [11] = "EXISTS", [12] = "TTL", [13] = "GET_PART", [14] = "PUT_PART", [15] = "FLUSH",
	[16] = "COUNT", [17] = "PREPEND", [18] = "RECALL", [19] = "META", [20] = "KEYS",
}
local STATUSES = {
	[0] = "OK", [1] = "NOT_FOUND", [2] = "EXISTS_ALREADY", [3] = "VERSION_MISMATCH", [4] = "NOT_A_NUMBER", [5] = "TOO_LARGE",
	[6] = "NO_SPACE", [7] = "BAD_REQUEST", [8] = "UNSUPPORTED", [9] = "NOT_OWNER", [10] = "RETRY", [11] = "UNAVAILABLE",
	[12] = "NEED_HELLO", [13] = "NO_UPLOAD", [14] = "TOO_FEW_COPIES", [15] = "DENIED",
}
-- TOO_FEW_COPIES is sent as UNAVAILABLE with a flag.
local UNAVAILABLE, TOO_FEW_COPIES, REPLY_TOO_FEW_COPIES = 11, 14, 0x04
local RECORDS = {
	[1] = "PUT", [2] = "TOUCH", [3] = "REMOVE", [4] = "FLUSH", [5] = "PARTS", [6] = "PIECE", [7] = "CHECK",
	[8] = "ANSWER", [9] = "RECALLED", [10] = "USE", [11] = "PUT_XMETA", [12] = "PUT_ANSWERED", [13] = "DATABASE_FLUSH",
}
local REFUSALS_OF_COPIES = { [1] = "UNKNOWN", [2] = "NO_SPACE", [3] = "DIFFERS", [4] = "MALFORMED" }
local STAGES = { [1] = "send the challenge back", [2] = "granted", [3] = "refused" }

local HAS_VERSION, HAS_TTL, CLIENT_FLAGS, UPLOAD, TTL_SECONDS = 0x01, 0x02, 0x04, 0x08, 0x10
-- HAS_TTL and KEEP_TTL together make the ttl a date, whose upper 16 bits replace those of the value's size.
local HAS_DATE = 0x42
local REPLY_CLIENT_FLAGS = 0x01

-- ---- fields: what a display filter can name ----

local f = {
	version = ProtoField.uint8("godwit.protocol_version", "Protocol version"),
	kind = ProtoField.uint8("godwit.kind", "Kind", base.DEC, KINDS),
	op_count = ProtoField.uint8("godwit.op_count", "Operations"),
	session = ProtoField.uint32("godwit.session", "Session"),
	token = ProtoField.uint64("godwit.token", "Token", base.HEX),
	sequence = ProtoField.uint32("godwit.sequence", "Sequence"),
	sealer = ProtoField.uint8("godwit.sealer", "Sealed by worker"),
	stamp = ProtoField.uint32("godwit.stamp", "Receiver's clock"),
	counter = ProtoField.uint64("godwit.counter", "Counter"),
	map_version = ProtoField.uint32("godwit.map_version", "Map version"),

	opcode = ProtoField.uint8("godwit.opcode", "Opcode", base.DEC, OPCODES),
	flags = ProtoField.uint8("godwit.flags", "Flags", base.HEX),
	has_version = ProtoField.bool("godwit.flags.version", "Version", 8, nil, HAS_VERSION),
	has_ttl = ProtoField.bool("godwit.flags.ttl", "Time to live", 8, nil, HAS_TTL),
	has_client_flags = ProtoField.bool("godwit.flags.client_flags", "Client flags", 8, nil, CLIENT_FLAGS),
	is_upload = ProtoField.bool("godwit.flags.upload", "Value came in parts", 8, nil, UPLOAD),
	has_seconds = ProtoField.bool("godwit.flags.ttl_seconds", "Time to live in seconds", 8, nil, TTL_SECONDS),
	key_size = ProtoField.uint16("godwit.key_size", "Key size"),
	value_size = ProtoField.uint32("godwit.value_size", "Value size"),
	item_version = ProtoField.uint64("godwit.version", "Version", base.HEX),
	ttl_ms = ProtoField.uint32("godwit.ttl_ms", "Time to live (ms)"),
	ttl_s = ProtoField.uint32("godwit.ttl_s", "Time to live (s)"),
	key = ProtoField.string("godwit.key", "Key"),
	value = ProtoField.bytes("godwit.value", "Value"),
	text = ProtoField.string("godwit.text", "Value as text"),
	client_flags = ProtoField.uint32("godwit.client_flags", "Client flags"),
	status = ProtoField.uint8("godwit.status", "Status", base.DEC, STATUSES),
	number = ProtoField.int64("godwit.number", "Number"),
	unsigned = ProtoField.uint64("godwit.count", "Count"),
	delta = ProtoField.int64("godwit.delta", "Delta"),
	initial = ProtoField.int64("godwit.initial", "Initial number"),
	mode = ProtoField.uint8("godwit.count_mode", "Mode", base.HEX),
	left_ms = ProtoField.uint64("godwit.left_ms", "Time left (ms)"),
	retry_us = ProtoField.uint32("godwit.retry_us", "Ask again after (µs)"),

	upload = ProtoField.uint32("godwit.upload", "Upload"),
	total = ProtoField.uint32("godwit.total", "Size of the whole value"),
	offset = ProtoField.uint32("godwit.offset", "Offset"),
	part_size = ProtoField.uint16("godwit.part_size", "Part size"),
	wanted = ProtoField.uint32("godwit.wanted", "Bytes wanted"),

	owner = ProtoField.ipv4("godwit.owner", "Owner"),
	owner_ipv6 = ProtoField.ipv6("godwit.owner_ipv6", "Owner"),
	owner_port = ProtoField.uint16("godwit.owner_port", "Port of the owner"),
	epoch = ProtoField.uint32("godwit.epoch", "Epoch"),

	nonce = ProtoField.uint64("godwit.nonce", "Nonce", base.HEX),
	challenge = ProtoField.uint64("godwit.challenge", "Challenge", base.HEX),
	repeat_ms = ProtoField.uint32("godwit.repeat_ms", "Repeats requests for (ms)"),
	takes_segments = ProtoField.uint8("godwit.takes_segments", "Takes segments"),
	knows_slots = ProtoField.uint8("godwit.knows_slots", "Knows slots"),
	wants_cluster = ProtoField.uint8("godwit.wants_cluster", "Wants the cluster's tag"),
	stage = ProtoField.uint8("godwit.stage", "Stage", base.DEC, STAGES),
	version_max = ProtoField.uint8("godwit.version_max", "Highest protocol version"),
	workers = ProtoField.uint16("godwit.workers", "Workers"),
	partitions = ProtoField.uint16("godwit.partitions", "Partitions"),
	value_size_max = ProtoField.uint16("godwit.value_size_max", "Largest value"),
	datagram_size_max = ProtoField.uint32("godwit.datagram_size_max", "Largest datagram"),
	boot_id = ProtoField.uint64("godwit.boot_id", "Boot", base.HEX),
	base_port = ProtoField.uint16("godwit.base_port", "First port"),
	worker = ProtoField.uint16("godwit.worker", "Worker"),
	replay_window = ProtoField.uint32("godwit.replay_window", "Replay window"),
	uptime_ms = ProtoField.uint32("godwit.uptime_ms", "Running for (ms)"),
	node = ProtoField.ipv4("godwit.node", "Node"),
	features = ProtoField.uint32("godwit.features", "Features", base.HEX),
	has_slots = ProtoField.bool("godwit.features.slots", "Places keys by slots", 32, nil, 0x10000000),
	large_value_size_max = ProtoField.uint32("godwit.large_value_size_max", "Largest value in parts"),

	first_partition = ProtoField.uint16("godwit.first_partition", "First partition"),
	owner_count = ProtoField.uint16("godwit.owner_count", "Partitions in this datagram"),
	node_count = ProtoField.uint16("godwit.node_count", "Nodes in this datagram"),

	client = ProtoField.ipv4("godwit.client", "Client"),
	client_ipv6 = ProtoField.ipv6("godwit.client_ipv6", "Client"),
	client_port = ProtoField.uint16("godwit.client_port", "Port of the client"),
	entry_port = ProtoField.uint16("godwit.entry_port", "Port that the client asked"),
	client_mac = ProtoField.ether("godwit.client_mac", "MAC of the client"),
	hop_count = ProtoField.uint8("godwit.hop_count", "Hops"),
	forward_flags = ProtoField.uint8("godwit.forward_flags", "Flags", base.HEX),
	ownership = ProtoField.uint32("godwit.ownership", "Sum of epochs"),

	lane = ProtoField.uint32("godwit.lane", "Lane"),
	number_in_lane = ProtoField.uint64("godwit.lane.number", "Number"),
	answered = ProtoField.uint64("godwit.lane.answered", "Known to be done"),
	clock_ms = ProtoField.uint64("godwit.lane.clock_ms", "Clock of the owner (unix ms)"),
	lane_flags = ProtoField.uint8("godwit.lane.flags", "Flags", base.HEX),
	copy = ProtoField.uint64("godwit.copy", "Copy", base.HEX),
	partition = ProtoField.uint16("godwit.partition", "Partition"),
	record_count = ProtoField.uint16("godwit.record_count", "Records"),
	record = ProtoField.uint8("godwit.record", "Record", base.DEC, RECORDS),
	record_flags = ProtoField.uint8("godwit.record.flags", "Flags", base.HEX),
	expires_at_ms = ProtoField.uint64("godwit.expires_at_ms", "Expires at (unix ms)"),
	refusal = ProtoField.uint16("godwit.refusal", "Refused", base.DEC, REFUSALS_OF_COPIES),

	response_in = ProtoField.framenum("godwit.response_in", "Answer in", base.NONE, frametype.RESPONSE),
	response_to = ProtoField.framenum("godwit.response_to", "Answer to", base.NONE, frametype.REQUEST),
	copy_of = ProtoField.framenum("godwit.copy_of", "Copy of", base.NONE, frametype.RETRANS_PREV),
	time = ProtoField.relative_time("godwit.time", "Time to the answer"),
}
godwit.fields = f

local malformed = ProtoExpert.new("godwit.malformed", "Not as the protocol has it", expert.group.MALFORMED, expert.severity.ERROR)
local copied = ProtoExpert.new("godwit.copied", "Sent again: no answer has come in time", expert.group.SEQUENCE, expert.severity.NOTE)
godwit.experts = { malformed, copied }

-- ---- small helpers ----

-- Adds fields that follow each other: {field, size} or, for bytes without a meaning, {nil, size}. Returns the place behind them.
local function add_all(tree, tvb, at, fields)
	for _, field in ipairs(fields) do
		if field[1] then tree:add(field[1], tvb(at, field[2])) end
		at = at + field[2]
	end
	return at
end

local function is_text(bytes)
	return not bytes:find("[^\32-\126]")
end

-- Keys may be any bytes: what is no text is written as \xNN, in the list of packets as well.
local function printable(bytes)
	return (bytes:gsub("[^\32-\126]", function(byte) return string.format("\\x%02x", byte:byte()) end))
end

local function epoch_and_write(version)
	return string.format("epoch %d, write %s", version:rshift(40):tonumber(), tostring(version:band(UInt64(0xffffffff, 0xff))))
end

local function add_version(tree, range)
	local version = range:uint64()
	local item = tree:add(f.item_version, range)
	if version ~= UInt64(0, 0) then item:append_text(" (" .. epoch_and_write(version) .. ")") end
end

local function add_bytes(tree, range)
	tree:add(f.value, range)
	local bytes = range:raw()
	if is_text(bytes) then tree:add(f.text, range) end
end

-- ---- values that have a form ----

-- By opcode: what a request's value begins with. Bytes follow where there are more.
local REQUEST_VALUES = {
	INCREMENT = { { f.delta, 8 }, { f.initial, 8 } },
	COUNT = { { f.delta, 8 }, { f.mode, 1 }, { f.initial, 8 } },
	GET_PART = { { f.offset, 4 }, { f.wanted, 4 } },
	PUT_PART = { { f.upload, 4 }, { f.total, 4 }, { f.offset, 4 }, { f.part_size, 2 }, { nil, 2 } },
}
local STORES_VALUE = { SET = true, ADD = true, REPLACE = true, CAS = true }
-- So many bytes follow the item's value in these operations and records.
local TRAILER_SIZES = { META = 24, PUT_XMETA = 9, PUT_ANSWERED = 8 }
local UPLOAD_VALUE = { { f.upload, 4 }, { f.total, 4 } }

-- By opcode, of replies that are OK.
local REPLY_VALUES = {
	INCREMENT = { { f.number, 8 } },
	COUNT = { { f.unsigned, 8 } },
	TTL = { { f.left_ms, 8 } },
	GET_PART = { { f.total, 4 } },
}

-- By status.
local REFUSALS = {
	NOT_OWNER = { { f.owner, 4 }, { f.owner_port, 2 }, { nil, 2 }, { f.epoch, 4 }, { f.owner_ipv6, IPV6_SIZE } },
	RETRY = { { f.retry_us, 4 } },
	NO_UPLOAD = { { f.offset, 4 } },
}

-- Adds the value at 'at': the fields of 'form' (nil = none) as far as they are there, and the other bytes.
local function add_value(tree, tvb, at, size, form, has_client_flags)
	local finish = at + size
	if has_client_flags and size >= 4 then
		finish = finish - 4
		tree:add(f.client_flags, tvb(finish, 4))
	end
	for _, field in ipairs(form or {}) do
		if at + field[2] > finish then break end
		at = add_all(tree, tvb, at, { field })
	end
	if at < finish then add_bytes(tree, tvb(at, finish - at)) end
end

-- ---- operations: each returns the place behind it and a few words; nil when it does not fit ----

local function add_request_flags(tree, range)
	local flags = tree:add(f.flags, range)
	for _, field in ipairs({ f.has_version, f.has_ttl, f.has_client_flags, f.is_upload, f.has_seconds }) do
		flags:add(field, range)
	end
end

local function dissect_request_op(tvb, at, tree)
	if tvb:len() - at < 8 then return nil end
	local opcode, flags, key_size = tvb(at, 1):uint(), tvb(at + 1, 1):uint(), tvb(at + 2, 2):uint()
	local date_high = bit.band(flags, HAS_DATE) == HAS_DATE and tvb(at + 4, 2):uint()
	local size_field = date_high and tvb(at + 6, 2) or tvb(at + 4, 4)
	local value_size = size_field:uint()
	local has_version, has_ttl = bit.band(flags, HAS_VERSION) ~= 0, bit.band(flags, HAS_TTL) ~= 0
	local size = 8 + (has_version and 8 or 0) + (has_ttl and 4 or 0) + key_size + value_size
	if key_size == 0 or key_size > 250 or size > tvb:len() - at then return nil end

	local name = OPCODES[opcode] or ("opcode " .. opcode)
	local op = tree:add(godwit, tvb(at, size), name)
	op:add(f.opcode, tvb(at, 1))
	add_request_flags(op, tvb(at + 1, 1))
	op:add(f.key_size, tvb(at + 2, 2))
	op:add(f.value_size, size_field)
	at = at + 8
	if has_version then
		add_version(op, tvb(at, 8))
		at = at + 8
	end
	if date_high then
		op:add(f.expires_at_ms, tvb(at, 4), UInt64(tvb(at, 4):uint(), date_high))
		at = at + 4
	elseif has_ttl then
		op:add(bit.band(flags, TTL_SECONDS) ~= 0 and f.ttl_s or f.ttl_ms, tvb(at, 4))
		at = at + 4
	end
	local key = printable(tvb(at, key_size):raw())
	op:add(f.key, tvb(at, key_size), key)
	op:append_text(" " .. key)
	at = at + key_size
	local own_size = value_size - (TRAILER_SIZES[name] or 0)
	if own_size < 0 then return nil end
	local executed = name == "META" and OPCODES[tvb(at + own_size, 1):uint()] or name
	local form = bit.band(flags, UPLOAD) ~= 0 and UPLOAD_VALUE or REQUEST_VALUES[executed]
	add_value(op, tvb, at, own_size, form, STORES_VALUE[executed] and bit.band(flags, CLIENT_FLAGS) ~= 0)
	return at + value_size, name .. " " .. key
end

local function dissect_reply_op(tvb, at, tree)
	if tvb:len() - at < 16 then return nil end
	local opcode, status, value_size = tvb(at, 1):uint(), tvb(at + 1, 1):uint(), tvb(at + 4, 4):uint()
	if value_size > tvb:len() - at - 16 then return nil end
	if status == UNAVAILABLE and bit.band(tvb(at + 2, 1):uint(), REPLY_TOO_FEW_COPIES) ~= 0 then status = TOO_FEW_COPIES end

	local name, result = OPCODES[opcode] or ("opcode " .. opcode), STATUSES[status] or ("status " .. status)
	local op = tree:add(godwit, tvb(at, 16 + value_size), name .. ": " .. result)
	op:add(f.opcode, tvb(at, 1))
	op:add(f.status, tvb(at + 1, 1), status)
	op:add(f.flags, tvb(at + 2, 1))
	op:add(f.value_size, tvb(at + 4, 4))
	add_version(op, tvb(at + 8, 8))
	local form = REFUSALS[result]
	if result == "OK" then form = REPLY_VALUES[name] end
	add_value(op, tvb, at + 16, value_size, form, bit.band(tvb(at + 2, 1):uint(), REPLY_CLIENT_FLAGS) ~= 0)
	return at + 16 + value_size, name .. " " .. result
end

local is_godwit, dissect_datagram -- They are defined below.

-- All operations of a datagram; returns what the list of packets says.
local function dissect_operations(tvb, tree, dissect_op)
	local at, words = HEADER_SIZE, {}
	for _ = 1, tvb(3, 1):uint() do
		local behind, text = dissect_op(tvb, at, tree)
		if not behind then break end
		at = behind
		table.insert(words, text)
	end
	local text = #words > 3 and string.format("%s, %s, ... (%d)", words[1], words[2], #words) or table.concat(words, ", ")
	local rest = at < tvb:len() and tvb(at):tvb()
	if #words < tvb(3, 1):uint() or rest and not is_godwit(rest) then
		tree:add_proto_expert_info(malformed)
	elseif rest then -- A series of datagrams was captured as one frame.
		return text .. "; " .. dissect_datagram(rest, tree)
	end
	return text
end

-- ---- bodies by kind: each returns what the list of packets says ----

local bodies = {}

function bodies.HELLO(tvb, tree)
	add_all(tree, tvb, HEADER_SIZE, { { f.nonce, 8 }, { f.challenge, 8 }, { f.repeat_ms, 4 }, { f.takes_segments, 1 }, { f.knows_slots, 1 },
		{ f.wants_cluster, 1 } })
	return tvb(HEADER_SIZE + 8, 8):uint64() == UInt64(0, 0) and "first" or "with the challenge"
end

function bodies.HELLO_REPLY(tvb, tree)
	add_all(tree, tvb, HEADER_SIZE, {
		{ f.nonce, 8 }, { f.challenge, 8 }, { f.stage, 1 }, { f.version_max, 1 }, { f.workers, 2 }, { f.partitions, 2 },
		{ f.value_size_max, 2 }, { f.datagram_size_max, 4 }, { f.boot_id, 8 }, { f.base_port, 2 }, { f.worker, 2 },
		{ f.replay_window, 4 }, { f.uptime_ms, 4 }, { f.node, 4 }, { f.features, 4 }, { f.large_value_size_max, 4 },
	})
	tree:add(f.has_slots, tvb(HEADER_SIZE + 52, 4))
	return STAGES[tvb(HEADER_SIZE + 16, 1):uint()] or ""
end

function bodies.REQUEST(tvb, tree)
	return dissect_operations(tvb, tree, dissect_request_op)
end

function bodies.REPLY(tvb, tree)
	if tvb(3, 1):uint() == 0 then return "NEED_HELLO" end
	return dissect_operations(tvb, tree, dissect_reply_op)
end

function bodies.MAP_REQUEST(tvb, tree)
	tree:add(f.first_partition, tvb(HEADER_SIZE, 2))
	return "from partition " .. tvb(HEADER_SIZE, 2):uint()
end

local function add_owner(tree, tvb, partition, at, nodes)
	local owner = tvb(at, 2):uint()
	tree:add(tvb(at, 2), string.format("Partition %d: %s", partition, nodes[owner] or "nobody"))
end

function bodies.MAP_REPLY(tvb, tree)
	local at = add_all(tree, tvb, HEADER_SIZE, { { f.partitions, 2 }, { f.first_partition, 2 }, { f.owner_count, 2 }, { f.node_count, 2 } })
	local first, owners, node_count = tvb(at - 6, 2):uint(), tvb(at - 4, 2):uint(), tvb(at - 2, 2):uint()
	local is_ipv6 = node_count >= MAP_IPV6
	local size = is_ipv6 and IPV6_SIZE or 4
	node_count = node_count % MAP_IPV6
	if at + (size + 4) * node_count + 2 * owners > tvb:len() then
		tree:add_proto_expert_info(malformed)
		return ""
	end
	local nodes = {}
	for number = 0, node_count - 1 do
		local host, port = tvb(at, size), tvb(at + size, 2):uint()
		nodes[number] = string.format("%s, ports %d to %d", tostring(is_ipv6 and host:ipv6() or host:ipv4()), port,
			port + tvb(at + size + 2, 2):uint() - 1)
		tree:add(is_ipv6 and f.owner_ipv6 or f.owner, host):append_text(string.format(" (%s)", nodes[number]))
		at = at + size + 4
	end
	for i = 0, owners - 1 do add_owner(tree, tvb, first + i, at + 2 * i, nodes) end
	return string.format("partitions %d to %d", first, first + owners - 1)
end

-- A write for a copy of its partition; returns the place behind it, nil when it does not fit.
local function dissect_record(tvb, at, tree)
	if at + 24 > tvb:len() then return nil end
	local kind, value_size, key_size = RECORDS[tvb(at, 1):uint()] or "unknown", tvb(at + 2, 2):uint(), tvb(at + 16, 1):uint()
	local size = 24 + key_size + value_size
	if at + size > tvb:len() then return nil end
	local record = tree:add(godwit, tvb(at, size), kind)
	add_all(record, tvb, at, { { f.record, 1 }, { f.record_flags, 1 }, { nil, 2 }, { f.client_flags, 4 } })
	add_version(record, tvb(at + 8, 8))
	record:add(f.expires_at_ms, tvb(at + 18, 6))
	if key_size > 0 then
		local key = printable(tvb(at + 24, key_size):raw())
		record:add(f.key, tvb(at + 24, key_size), key)
		record:append_text(" " .. key)
	end
	add_value(record, tvb, at + 24 + key_size, value_size - (TRAILER_SIZES[kind] or 0))
	return at + size
end

-- The writes for one copy; returns the place behind them, nil when they do not fit.
local function dissect_section(tvb, at, tree)
	if at + 12 > tvb:len() then return nil end
	local partition, count = tvb(at + 8, 2):uint(), tvb(at + 10, 2):uint()
	local section = tree:add(godwit, tvb(at), string.format("Partition %d: %d records", partition, count))
	at = add_all(section, tvb, at, { { f.copy, 8 }, { f.partition, 2 }, { f.record_count, 2 } })
	for _ = 1, count do
		at = at and dissect_record(tvb, at, section)
	end
	return at
end

function bodies.COPY(tvb, tree)
	local at = add_all(tree, tvb, HEADER_SIZE, { { f.number_in_lane, 8 }, { f.answered, 8 }, { f.clock_ms, 8 }, { f.lane, 4 }, { nil, 4 } })
	while at and at < tvb:len() do at = dissect_section(tvb, at, tree) end
	if not at then tree:add_proto_expert_info(malformed) end
	return "number " .. tostring(tvb(HEADER_SIZE, 8):uint64())
end

function bodies.COPIED(tvb, tree)
	local at = add_all(tree, tvb, HEADER_SIZE, { { f.number_in_lane, 8 }, { f.lane, 4 }, { f.lane_flags, 1 }, { nil, 3 } })
	for _ = 1, tvb(HEADER_SIZE + 13, 1):uint() do
		if at + 12 > tvb:len() then
			tree:add_proto_expert_info(malformed)
			break
		end
		at = add_all(tree, tvb, at, { { f.copy, 8 }, { f.partition, 2 }, { f.refusal, 2 } })
	end
	return "up to number " .. tostring(tvb(HEADER_SIZE, 8):uint64())
end

function bodies.PING() return "" end
function bodies.PONG() return "" end
function bodies.GOODBYE() return "" end

-- Bytes of the body that each kind has at least.
local BODY_SIZES = { HELLO = 64, HELLO_REPLY = 64, MAP_REQUEST = 8, MAP_REPLY = 8, FORWARD = FORWARD_SIZE + HEADER_SIZE,
	FORWARD_REPLY = FORWARD_SIZE + HEADER_SIZE, COPY = 32, COPIED = 16 }

function dissect_datagram(tvb, tree)
	local kind = KINDS[tvb(2, 1):uint()]
	local subtree = tree:add(godwit, tvb(), "Godwit " .. kind)
	add_all(subtree, tvb, 1, { { f.version, 1 }, { f.kind, 1 }, { f.op_count, 1 }, { f.session, 4 }, { f.token, 8 }, { f.sequence, 4 },
		{ f.map_version, 4 } })
	if tvb:len() < HEADER_SIZE + (BODY_SIZES[kind] or 0) then
		subtree:add_proto_expert_info(malformed)
		return kind, subtree
	end
	local words = bodies[kind](tvb, subtree)
	if words ~= "" then subtree:append_text(": " .. words) end
	return words ~= "" and kind .. " " .. words or kind, subtree
end

function is_godwit(tvb)
	if tvb:len() < HEADER_SIZE or tvb(0, 1):uint() ~= MAGIC then return false end
	local version, kind = tvb(1, 1):uint(), KINDS[tvb(2, 1):uint()]
	return version == VERSION and kind ~= nil or version == VERSION_OF_SLOTS and kind == "HELLO_REPLY"
end

local ipv4_source, ipv6_source = Field.new("ip.src"), Field.new("ipv6.src")

-- What a node passes on for a client stands in there whole. On IPv6 the client's address follows it.
local function dissect_forward(tvb, tree)
	add_all(tree, tvb, HEADER_SIZE, { { f.client, 4 }, { f.client_port, 2 }, { f.entry_port, 2 }, { f.client_mac, 6 }, { f.hop_count, 1 },
		{ f.forward_flags, 1 }, { f.ownership, 4 } })
	local at, finish = HEADER_SIZE + FORWARD_SIZE, tvb:len()
	if ipv6_source() and not ipv4_source() then
		finish = finish - IPV6_SIZE
		tree:add(f.client_ipv6, tvb(finish, IPV6_SIZE))
	end
	local inner = tvb(at, finish - at):tvb()
	if not is_godwit(inner) then
		tree:add_proto_expert_info(malformed)
		return ""
	end
	return "(" .. dissect_datagram(inner, tree) .. ")"
end
bodies.FORWARD = dissect_forward
bodies.FORWARD_REPLY = dissect_forward

-- ---- requests and their answers ----

local ANSWERS = { HELLO = "HELLO_REPLY", REQUEST = "REPLY", FORWARD = "FORWARD_REPLY", MAP_REQUEST = "MAP_REPLY", PING = "PONG" }
local QUESTIONS = {}
for question, answer in pairs(ANSWERS) do QUESTIONS[answer] = question end

local questions = {} -- by key: {frame, time, answer}
local links = {} -- by frame: its question

function godwit.init()
	questions, links = {}, {}
end

-- The same for a question, its copies and its answer. Of a forwarded datagram the client's session and sequence count.
local function key_of(tvb, pinfo, question, is_answer)
	local client = is_answer and { pinfo.dst, pinfo.dst_port, pinfo.src } or { pinfo.src, pinfo.src_port, pinfo.dst }
	local at = question == "FORWARD" and HEADER_SIZE + FORWARD_SIZE or 0
	local proof = question == "HELLO" and tvb(HEADER_SIZE, 8) or tvb(at + 8, 12)
	-- the challenge tells the first HELLO from the second; only its stage does in the answer
	local stage = ""
	if question == "HELLO" then
		local is_second = is_answer and tvb(HEADER_SIZE + 16, 1):uint() == 2 or
			not is_answer and tvb(HEADER_SIZE + 8, 8):uint64() ~= UInt64(0, 0)
		stage = is_second and "2" or "1"
	end
	return table.concat({ question, stage, tostring(client[1]), client[2], tostring(client[3]), tostring(proof:bytes()) }, " ")
end

-- Notes the datagram when it is seen first.
local function note(tvb, pinfo, kind)
	local question = QUESTIONS[kind] or (ANSWERS[kind] and kind)
	if not question or tvb:len() < HEADER_SIZE + (BODY_SIZES[kind] or 0) then return end
	local key = key_of(tvb, pinfo, question, QUESTIONS[kind] ~= nil)
	if question == kind and not questions[key] then questions[key] = { frame = pinfo.number, time = pinfo.rel_ts } end
	if question ~= kind and questions[key] and not questions[key].answer then questions[key].answer = pinfo.number end
	links[pinfo.number] = questions[key]
end

local function add_links(pinfo, tree, kind)
	local question = links[pinfo.number]
	if not question then return end
	if QUESTIONS[kind] then
		local seconds = pinfo.rel_ts - question.time
		tree:add(f.response_to, question.frame):set_generated()
		tree:add(f.time, NSTime.new(math.floor(seconds), math.floor(seconds % 1 * 1e9 + 0.5))):set_generated()
		return
	end
	if question.frame ~= pinfo.number then
		tree:add(f.copy_of, question.frame):set_generated()
		tree:add_proto_expert_info(copied)
		pinfo.cols.info:append(" [copy]")
	end
	if question.answer then tree:add(f.response_in, question.answer):set_generated() end
end

-- ---- what Wireshark calls ----

local function is_sealed(tvb)
	return tvb:len() >= SEALED_SIZE_MIN and tvb(0, 1):uint() == MAGIC and SEALED_VERSIONS[tvb(1, 1):uint()] ~= nil and KINDS[tvb(2, 1):uint()] ~= nil
end

local function dissect_sealed(tvb, tree)
	local words = "sealed " .. KINDS[tvb(2, 1):uint()]
	add_all(tree:add(godwit, tvb(), "Godwit " .. words), tvb, 1, tvb(1, 1):uint() == CLIENT_SEALED_VERSION and
		{ { f.version, 1 }, { f.kind, 1 }, { f.op_count, 1 }, { f.session, 4 }, { f.sealer, 1 }, { f.counter, 7 } } or
		{ { f.version, 1 }, { f.kind, 1 }, { f.sealer, 1 }, { f.stamp, 4 }, { f.counter, 8 } })
	return words
end

local function is_segment(tvb)
	return tvb:len() > SEGMENT_HEADER_SIZE + FRAGMENT_HEADER_SIZE and tvb(0, 1):uint() == MAGIC and tvb(1, 1):uint() == SEGMENT_VERSION
end

-- A datagram that lies wholly in the segment is dissected. Of the others, only the fragment's place is shown.
local function dissect_segment(tvb, tree)
	local subtree = tree:add(godwit, tvb(), "Godwit segment")
	local at, all = SEGMENT_HEADER_SIZE, {}
	while tvb:len() - at > FRAGMENT_HEADER_SIZE do
		local total, offset = tvb(at + 4, 2):uint(), tvb(at + 6, 2):uint()
		local size = math.min(total - offset, tvb:len() - at - FRAGMENT_HEADER_SIZE)
		if size <= 0 then
			subtree:add_proto_expert_info(malformed)
			break
		end
		local words = string.format("bytes %d-%d of %d", offset, offset + size - 1, total)
		local fragment = subtree:add(tvb(at, FRAGMENT_HEADER_SIZE + size), "Datagram " .. tvb(at, 4):bytes():tohex() .. ", " .. words)
		local bytes = tvb(at + FRAGMENT_HEADER_SIZE, size):tvb()
		if size == total and is_godwit(bytes) then words = dissect_datagram(bytes, fragment) end
		if size == total and is_sealed(bytes) then words = dissect_sealed(bytes, fragment) end
		all[#all + 1] = words
		at = at + FRAGMENT_HEADER_SIZE + size
	end
	return table.concat(all, "; ")
end

-- Returns whether the first segment's header, and a possible fragment, stand at every multiple of 'size'.
local function has_segments_of(tvb, size)
	for at = size, tvb:len() - 1, size do
		local fragment = at + SEGMENT_HEADER_SIZE
		if tvb:len() - fragment <= FRAGMENT_HEADER_SIZE or tvb(at, 4):uint() ~= tvb(0, 4):uint() then return false end
		local total, offset = tvb(fragment + 4, 2):uint(), tvb(fragment + 6, 2):uint()
		if total < HEADER_SIZE or total > JOINED_SIZE_MAX or offset >= total then return false end
	end
	return true
end

-- Returns the size of one segment, which a capture does not record. A series of segments is captured as one frame if the card cuts or
-- joins them, and on a loopback.
local function find_segment_size(tvb)
	local bytes, found = tvb:raw(), SEGMENT_HEADER_SIZE + FRAGMENT_HEADER_SIZE
	repeat
		found = bytes:find(bytes:sub(1, SEGMENT_HEADER_SIZE), found + 1, true)
	until not found or has_segments_of(tvb, found - 1)
	return found and found - 1 or tvb:len()
end

local function dissect_series(tvb, tree)
	local size, all = find_segment_size(tvb), {}
	for at = 0, tvb:len() - 1, size do
		all[#all + 1] = dissect_segment(tvb(at, math.min(size, tvb:len() - at)):tvb(), tree)
	end
	return "SEGMENT " .. table.concat(all, "; ")
end

function godwit.dissector(tvb, pinfo, tree)
	if is_segment(tvb) or is_sealed(tvb) then
		pinfo.cols.protocol = "Godwit"
		pinfo.cols.info = is_segment(tvb) and dissect_series(tvb, tree) or dissect_sealed(tvb, tree)
		return tvb:len()
	end
	if not is_godwit(tvb) then return 0 end
	local kind = KINDS[tvb(2, 1):uint()]
	if not pinfo.visited then note(tvb, pinfo, kind) end
	pinfo.cols.protocol = "Godwit"
	local words, subtree = dissect_datagram(tvb, tree)
	pinfo.cols.info = words
	add_links(pinfo, subtree, kind)
	return tvb:len()
end

-- Worker w of a node listens on port 7700 + w; nodes with other ports are known by their datagrams.
DissectorTable.get("udp.port"):add("7700-7763", godwit)
godwit:register_heuristic("udp", function(tvb, pinfo, tree)
	return (is_godwit(tvb) or is_sealed(tvb) or is_segment(tvb)) and godwit.dissector(tvb, pinfo, tree) > 0
end)

// Each node's colour, pattern and label. A node keeps its colour as long as the page is open.

const COLOURS = 7;
const PATTERNS = 4;
const numbers = new Map();
let labels = new Map();

/** What is left of names without what they share at both ends: "cache-1.lan", "cache-12.lan" -> "1", "12". */
function distinctParts(names) {
	const domains = new Set(names.map((name) => name.replace(/^[^.]*/, "")));
	const heads = domains.size === 1 ? names.map((name) => name.split(".")[0]) : names;
	let shared = 0;
	while (shared < heads[0].length && heads.every((head) => head[shared] === heads[0][shared]))
		shared++;
	while (shared > 0 && /\d/.test(heads[0][shared - 1]))
		shared--;
	return heads.map((head) => head.slice(shared));
}

/** A, B, ..., Z, A1, B1, ... */
const letter = (number) => String.fromCharCode(65 + (number % 26)) + (Math.floor(number / 26) || "");

/** "cache-2" before "cache-10". */
const byName = (a, b) => a.localeCompare(b, "en", { numeric: true });

/** Learns the names of all nodes. */
function nameOwners(names) {
	const sorted = [...names].sort(byName);
	for (const name of sorted) {
		if (!numbers.has(name))
			numbers.set(name, numbers.size);
	}
	if (sorted.length === 0)
		return;
	const parts = distinctParts(sorted);
	const isShort = new Set(parts).size === parts.length && parts.every((part) => part.length > 0 && part.length <= 2);
	labels = new Map(sorted.map((name) => [name, isShort ? parts[sorted.indexOf(name)] : letter(numbers.get(name))]));
}

/** Of a node that the cluster has forgotten: the end of its name. */
const labelOf = (name) => labels.get(name) ?? name?.slice(-2) ?? "–";

/** The classes of something in the colour of 'name'; null = nobody. */
function chipClass(name) {
	const number = numbers.get(name);
	return number === undefined ? "chip owner-none" : `chip owner-${number % COLOURS} pattern-${Math.floor(number / COLOURS) % PATTERNS}`;
}

const chip = () => make("span", { class: "chip" });

function drawChip(element, name) {
	mark(element, { class: chipClass(name), title: name });
	write(element, labelOf(name));
}

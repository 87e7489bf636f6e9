// The load: a bar for each node, made of its partitions. The busier one is, the wider and hotter.

const HOT_TIMES_MEAN = 2.5;
const BARS_MAX = 10;
const PIECES_MAX = 64;
const WIDE_PIXELS = 3;

const load = { answer: null, at: 0 };

function takeLoad(answer) {
	load.answer = answer;
	load.at = Date.now();
}

/** Null while it is not known. */
function loadOf(partition) {
	const measured = fresh(load)?.partitions[partition.partition];
	return measured && measured.load !== null ? measured : null;
}

const loadSum = (loads) => loads.reduce((sum, one) => sum + one.load, 0);
const busiestFirst = (a, b) => b.load - a.load;
const shareText = (share) => `${(100 * share).toFixed(share < 0.0995 ? 1 : 0)} %`;
const describeLoad = (measured) => (measured ? ` ${count(measured.operations_per_s)} operations and ${bytes(measured.bytes_per_s)} a second.` : "");

/** The partitions with a load by the names of their owners, the busiest first. */
function loadsByOwner(nodes) {
	const owned = new Map(nodes.map(({ name }) => [name, []]));
	for (const partition of grid.partitions.filter((one) => loadOf(one)?.load > 0))
		owned.get(partition.owner)?.push(loadOf(partition));
	owned.forEach((loads) => loads.sort(busiestFirst));
	return owned;
}

/** The loads of all nodes, of a full bar, and of the hottest colour. An even load fills less than half a bar, and does not look hot. */
function loadScale({ nodes, partitions }) {
	const sum = loadSum(nodes);
	const top = (loads) => Math.max(1, Math.min(sum, HOT_TIMES_MEAN * sum / loads.length), ...loads.map((one) => one.load));
	return { sum, full: top(nodes), hot: top(partitions), pixels: at("load-rows").clientWidth };
}

/** Of many partitions, the least busy become one piece. */
function piecesOf(loads) {
	const pieces = loads.slice(0, PIECES_MAX).map((one) => ({ load: one.load, count: 1, title: `Partition ${one.partition}:${describeLoad(one)}` }));
	const rest = loads.slice(PIECES_MAX);
	return rest.length === 0 ? pieces : [...pieces, { load: loadSum(rest), count: rest.length, title: plural(rest.length, "more partition") }];
}

function drawPiece(piece, measured, scale) {
	piece.style.flexGrow = measured.load;
	piece.style.setProperty("--heat", `${Math.round(100 * measured.load / measured.count / scale.hot)}%`);
	mark(piece, { title: measured.title, class: scale.pixels * measured.load / scale.full >= WIDE_PIXELS ? "wide" : null });
}

const createLoadRow = () => make("li", {}, chip(), make("div", { class: "track", role: "img" }, make("div", { class: "bar" })), make("b"));

function drawLoadRow(row, member, loads, scale) {
	const [label, track, share] = row.children;
	const text = `${member.name}:${describeLoad(member)}`;
	drawChip(label, member.name);
	mark(track, { "aria-label": text, title: text });
	track.firstChild.style.width = `${100 * member.load / scale.full}%`;
	list(track.firstChild, piecesOf(loads), (_, place) => place, () => make("span"), (piece, measured) => drawPiece(piece, measured, scale));
	write(share, scale.sum > 0 ? shareText(member.load / scale.sum) : "–");
}

function drawLoad() {
	const answer = fresh(load);
	at("load-card").hidden = !answer;
	if (!answer)
		return;
	const nodes = [...answer.nodes].sort(busiestFirst).slice(0, BARS_MAX).sort((a, b) => byName(a.name, b.name));
	const owned = loadsByOwner(nodes);
	const scale = loadScale(answer);
	const moves = answer.balance === "load" ? `${answer.moves_last_hour} of at most ${plural(answer.moves_per_hour, "migration")}` :
		`${plural(answer.moves_last_hour, "migration")} by load`;
	write(at("load-state"), answer.state);
	write(at("load-mode"), `Balanced by ${answer.balance} · ${moves} in the last hour`);
	write(at("load-more"), answer.nodes.length > BARS_MAX ? `The ${BARS_MAX} busiest of ${answer.nodes.length} nodes` : "");
	at("load-key").hidden = scale.sum === 0;
	write(at("load-hot"), count(scale.hot));
	list(at("load-rows"), nodes, (member) => member.name, createLoadRow, (row, member) => drawLoadRow(row, member, owned.get(member.name), scale));
}

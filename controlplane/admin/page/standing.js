// Five figures that are always shown, so that a zero can be seen to be one.

const snapshots = { answer: null, at: 0 };

function takeSnapshots(answer) {
	snapshots.answer = answer;
	snapshots.at = Date.now();
}

const UNKNOWN = { value: "–", note: "not known" };
const namesOf = (nodes) => namesText(nodes.map((one) => one.name));

function ownerless() {
	const [lost, fenced] = ["lost", "fenced"].map((state) => grid.partitions.filter((partition) => partition.state === state).length);
	const note = `of ${plural(grid.partitions.length, "partition")}${fenced > 0 ? `; the owners of ${fenced} do not serve them now` : ""}`;
	return grid.partitions.length === 0 ? UNKNOWN : { value: String(lost), note, tone: lost + fenced > 0 ? "bad" : null };
}

function shortOfCopies() {
	const short = grid.partitions.filter((partition) => copiesOf(partition) < grid.copies).length;
	return grid.partitions.length === 0 ? UNKNOWN : { value: String(short), note: `of ${plural(grid.partitions.length, "partition")}`, tone: short > 0 ? "warn" : null };
}

/** Sums a counter of the overview. A node is left out if it is silent. */
function counted(field, perS) {
	const missing = freshOverview()?.nodes.filter((one) => one[field] === undefined);
	const rate = perS > 0 ? `, now ${count(Math.ceil(perS))} a second` : "";
	const note = `so far${rate}${missing?.length > 0 ? `; without ${namesOf(missing)}` : ""}`;
	return missing ? { value: count(sumOf(field)), note } : UNKNOWN;
}

const areRequestsFailing = () => freshOverview() !== null && overview.failedPerS > 0;
const failures = () => ({ ...counted("failed", overview.failedPerS), tone: areRequestsFailing() ? "bad" : null });
const evictions = () => counted("evicted", overview.evictedPerS);

/** The oldest snapshot says how much a crash of all nodes could lose. Nodes that keep no items need none. */
function oldestSnapshot() {
	const nodes = fresh(snapshots)?.nodes.filter((one) => one.is_needed !== false);
	if (!nodes)
		return UNKNOWN;
	const answering = nodes.filter((one) => one.error === null);
	if (answering.length > 0 && answering.every((one) => one.state === "off"))
		return { value: "off", note: `no node ${answering.length < nodes.length ? "that answers " : ""}saves any` };
	const [oldest] = nodes.filter((one) => one.file).sort((a, b) => b.file.age_ms - a.file.age_ms);
	const gaps = [
		["none at", answering.filter((one) => !one.file)],
		["the last save failed at", nodes.filter((one) => one.failure)],
		["no answer from", nodes.filter((one) => one.error !== null)],
	].filter(([, some]) => some.length > 0).map(([words, some]) => `${words} ${namesOf(some)}`);
	return {
		value: oldest ? `${duration(Math.max(1000, oldest.file.age_ms + node.answeredAt - snapshots.at))} old` : "none",
		note: [...(oldest ? [`at ${oldest.name}`] : []), ...gaps].join("; "),
		tone: gaps.length > 0 ? "warn" : null,
	};
}

const STANDING = { ownerless, "short-of-copies": shortOfCopies, failures, evictions, "oldest-snapshot": oldestSnapshot };

/** Says why the figures of the whole cluster leave nodes out. */
function drawUnmeasured() {
	const answer = freshOverview();
	const missing = answer?.nodes.filter((one) => answer.cluster.nodes_unmeasured.includes(one.name)) ?? [];
	at("unmeasured").hidden = missing.length === 0;
	write(at("unmeasured"), `Latency, reads, failed requests and evictions leave out ${namesOf(missing)} (no answer).`);
}

function drawStanding() {
	for (const [id, find] of Object.entries(STANDING)) {
		const { value, note, tone = null } = find();
		write(at(id).querySelector("b"), value);
		write(at(id).querySelector("small"), note);
		mark(at(id), { class: tone });
	}
	drawUnmeasured();
}

// The members of the cluster, which are the key to the colours of the grid.

const STATES = { alive: "", suspect: "warn", dead: "bad", left: "", removed: "" };

/** What a node thinks of a member, and what that says of itself. */
function stateOf(member, isSilent) {
	if (member.state === "suspect" && member.ended)
		return "has ended";
	if (member.state !== "alive")
		return member.state === "suspect" ? "does not answer" : member.state;
	if (isSilent)
		return "does not answer";
	if (member.says === "leaving")
		return member.returning ? "is about to restart" : "is leaving";
	return member.says === "active" ? "alive" : member.says;
}

function createNode(member) {
	const button = make("button", { type: "button", "aria-pressed": "false" }, chip(), make("span", {}, make("strong"), " ", make("small"), " ", make("small", { class: "release" })));
	button.addEventListener("click", () => {
		grid.only = grid.only === member.name ? null : member.name;
		draw();
	});
	return make("tr", {}, make("th", { scope: "row" }, button), ...cells());
}

/** Partitions, items, operations, the busiest worker's load, memory. */
const cells = () => [make("td"), make("td"), make("td"), make("td"), make("td", { class: "memory" }, make("span"), make("small"))];

/** 'says' has the fields of an overview; without it there are no numbers. */
function drawNumbers(row, partitions, says) {
	const memory = row.cells[5];
	const figures = says ? [count(says.items), count(says.operations_per_s), percent(says.busy_share)] : ["–", "–", "–"];
	[String(partitions), ...figures].forEach((text, i) => write(row.cells[i + 1], text));
	write(memory.firstChild, says ? bytes(says.allocated_bytes) : "–");
	write(memory.lastChild, says ? `of ${bytes(says.limit_bytes)}` : "");
	mark(memory, { title: says?.resident_bytes ? `For items. With all else, ${bytes(says.resident_bytes)} are resident.` : null });
}

/** A node's operations as the load card and godwitctl nodes show them: those of the partitions that it owns now. Its own count lags after a move. */
const operationsOf = (says) => fresh(load)?.nodes.find((one) => one.name === says.name)?.operations_per_s ?? says.operations_per_s;

function drawNode(row, member) {
	const button = row.querySelector("button");
	const says = answering().find((one) => one.name === member.name);
	const isSilent = member.state === "alive" && !says && Boolean(freshOverview()?.nodes.some((one) => one.name === member.name));
	mark(button, { "aria-pressed": grid.only === member.name, title: "Show which partitions it owns" });
	drawChip(button.querySelector(".chip"), member.name);
	write(row.querySelector("strong"), member.name);
	write(row.querySelector("small"), stateOf(member, isSilent));
	write(row.querySelector(".release"), says?.release ?? "");
	mark(row.querySelector("small"), { class: isSilent ? "warn" : STATES[member.state] ?? "" });
	drawNumbers(row, member.partitions, says && { ...says, operations_per_s: operationsOf(says) });
}

/** Those that are gone and own nothing are left out. */
const isShown = (member) => !["left", "removed"].includes(member.state) || member.partitions > 0;

function drawSums(row, members) {
	const sums = Object.fromEntries(["items", "allocated_bytes", "limit_bytes", "resident_bytes"].map((field) => [field, sumOf(field)]));
	sums.operations_per_s = answering().reduce((sum, says) => sum + operationsOf(says), 0);
	sums.busy_share = Math.max(0, ...answering().map((says) => says.busy_share));
	drawNumbers(row, members.reduce((sum, member) => sum + member.partitions, 0), freshOverview() && sums);
}

function drawNodes(members) {
	const shown = members.filter(isShown).sort((a, b) => byName(a.name, b.name));
	list(at("node-rows"), shown, (member) => member.name, createNode, drawNode);
	list(at("node-sums"), shown.length > 1 ? [shown] : [], () => "all", () => make("tr", {}, make("th", { scope: "row" }, "All nodes"), ...cells()), drawSums);
	write(at("items-head"), grid.copies > 1 ? "Items with replicas" : "Items");
}

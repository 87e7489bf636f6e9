// The partitions as a grid in the colours of their owners, which pours over to the next owner while one moves.

const grid = { version: null, copies: 1, partitions: [], jobs: new Map(), selected: -1, only: null, isFine: false };

const WORDS = { owned: "is served", migrating: "is migrating", fenced: "is not served at present", lost: "is lost: its owner is dead or cut off" };
const isOut = (partition) => partition.state === "fenced" || partition.state === "lost";

const copiesOf = (partition) => (partition.state === "lost" ? 0 : 1) + partition.backups.length;
const lacksCopies = (partition) => grid.copies > 1 && copiesOf(partition) < grid.copies;

/** Returns the partition's migration. Jobs and owners are fetched separately, so a job may still be listed when its target is the owner. */
function jobOf(partition) {
	const job = grid.jobs.get(partition.partition);
	return job?.to === partition.owner ? undefined : job;
}

/** How much of a job is copied, 0 to 1. */
const shareOf = (job) => (job.bytes_expected > 0 ? Math.min(1, job.bytes / job.bytes_expected) : 0);

/** What is known of a partition, in words. */
function describe(partition) {
	const job = jobOf(partition);
	const owner = partition.owner === null ? "has no owner" : `belongs to ${partition.owner}`;
	if (job)
		return `Partition ${partition.partition} ${owner} and migrates to ${job.to}: ${percent(shareOf(job))} copied`;
	return `Partition ${partition.partition} ${owner}${isOut(partition) ? ` and ${WORDS[partition.state]}` : ""}`;
}

/** Where its other copies are; nothing in a cluster without copies. */
function describeBackups(partition) {
	const { backups } = partition;
	if (grid.copies === 1)
		return "";
	return ` ${copiesOf(partition)} of ${grid.copies} copies${backups.length > 0 ? `, replicated to ${backups.join(" and ")}` : ""}.`;
}

function drawCell(cell, partition) {
	const job = jobOf(partition);
	const { owner } = partition;
	const hasArrived = cell.owner !== undefined && cell.owner !== owner;
	const classes = [chipClass(owner), job && "moving", isOut(partition) && "out", lacksCopies(partition) && "short",
		grid.only !== null && owner !== grid.only && job?.to !== grid.only && "dim",
		partition.partition === grid.selected && "selected", (hasArrived || cell.hasArrived) && "arrived"];
	const label = describe(partition) + (lacksCopies(partition) ? `.${describeBackups(partition)}` : "");
	mark(cell, { class: classes.filter(Boolean).join(" "), "aria-label": label, "aria-selected": partition.partition === grid.selected, title: label,
		"data-copies": lacksCopies(partition) ? `${copiesOf(partition)}/${grid.copies}` : null });
	write(cell.firstChild, job && !grid.isFine ? `${labelOf(owner)}→${labelOf(job.to)}` : labelOf(owner));
	if (job) {
		cell.style.setProperty("--to", `var(--owner-${(numbers.get(job.to) ?? 0) % COLOURS})`);
		cell.style.setProperty("--done", `${100 * shareOf(job)}%`);
	}
	if (hasArrived) {
		cell.hasArrived = true;
		setTimeout(() => { cell.hasArrived = false; }, 900);
	}
	cell.owner = owner;
}

function createRow(partition) {
	return make("tr", {}, make("th", { scope: "row" }, String(partition.partition)), ...Array.from({ length: 7 }, () => make("td")));
}

function drawRow(row, partition) {
	const job = jobOf(partition);
	const measured = loadOf(partition);
	const texts = [partition.owner ?? "nobody", partition.backups.join(", "), partition.state, job?.to ?? partition.importer ?? "", String(partition.epoch),
		measured ? count(measured.operations_per_s) : "–", measured ? bytes(measured.bytes_per_s) : "–"];
	texts.forEach((text, i) => write(row.cells[i + 1], text));
}

function drawDetail() {
	const partition = grid.partitions[grid.selected];
	if (!partition)
		write(at("partition-detail"), "Select a partition to read about it, or a node to see which ones it owns.");
	else
		write(at("partition-detail"), `${describe(partition)}.${describeBackups(partition)} Epoch ${partition.epoch}.${describeLoad(loadOf(partition))} To migrate it: godwitctl migrate ${partition.partition} NODE`);
}

/** Says what the worst marks of the grid mean. */
function drawTrouble() {
	const out = grid.partitions.filter(isOut).length;
	const number = out || grid.partitions.filter(lacksCopies).length;
	const trouble = out > 0 ? `${out === 1 ? "is" : "are"} not served` : `${number === 1 ? "has" : "have"} fewer than ${grid.copies} copies`;
	at("lacking").hidden = number === 0;
	at("lacking").classList.toggle("out", out > 0);
	write(at("lacking"), `${number} of ${grid.partitions.length} ${trouble}`);
}

function drawPartitions() {
	const { partitions } = grid;
	const box = at("partitions");
	const columns = 2 ** Math.ceil(Math.log2(Math.max(1, partitions.length)) / 2);
	box.style.setProperty("--columns", columns);
	grid.isFine = box.clientWidth / columns < 56;
	box.classList.toggle("fine", grid.isFine);
	box.classList.toggle("finest", box.clientWidth / columns < 16);
	list(box, partitions, (partition) => partition.partition,
		(partition) => make("li", { role: "option", id: `p${partition.partition}` }, make("span")), drawCell);
	mark(box, { "aria-activedescendant": grid.partitions[grid.selected] ? `p${grid.selected}` : null });
	drawDetail();
	drawTrouble();
	if (at("partition-table").open)
		list(at("partition-rows"), partitions, (partition) => partition.partition, createRow, drawRow);
}

function selectPartition(number) {
	grid.selected = Math.max(0, Math.min(grid.partitions.length - 1, number));
	drawPartitions();
	at(`p${grid.selected}`)?.scrollIntoView({ block: "nearest" });
}

function startPartitions() {
	const box = at("partitions");
	const columns = () => getComputedStyle(box).gridTemplateColumns.split(" ").length;
	const steps = { ArrowRight: () => 1, ArrowLeft: () => -1, ArrowDown: columns, ArrowUp: () => -columns(), Home: () => -Infinity, End: () => Infinity };
	box.addEventListener("keydown", (event) => {
		const step = steps[event.key];
		if (!step || event.ctrlKey || event.altKey || event.metaKey)
			return;
		event.preventDefault();
		selectPartition(grid.selected < 0 ? 0 : grid.selected + step());
	});
	box.addEventListener("click", (event) => {
		const cell = event.target.closest("li");
		if (cell)
			selectPartition(Number(cell.id.slice(1)));
	});
	at("partition-table").addEventListener("toggle", drawPartitions);
}

// One bar for the cluster's join, leave or repair, and rows for the single partitions that are stuck or slow.

const MOVES_MAX = 8;
const PAST_MAX = 5;
const SLOW_MS = 10000;

const isMove = (job) => job.kind !== "backup";

const isStuckOrSlow = (job) => job.in_doubt || job.attempt > 1 || job.running_ms > SLOW_MS;

/** Says in a few words what the cluster is doing. */
function nameWork({ kind, node: name }) {
	return {
		join: `${name ? `node ${name}` : "a node"} is joining`,
		leave: `${name ? `node ${name}` : "a node"} is leaving`,
		repair: name ? `replacing the copies of node ${name}` : "making the missing copies",
	}[kind] ?? "rebalancing";
}

/** Describes one job or the cluster's whole work, which have the same fields for that. */
const paceOf = (work) => [`${bytes(work.bytes)} of ${bytes(Math.max(work.bytes, work.bytes_expected))}`,
	...(work.bytes_per_s > 0 ? [`${bytes(work.bytes_per_s)}/s`] : []),
	...(work.eta_ms === null ? [] : [`${duration(Math.max(1000, work.eta_ms))} left`])];

function drawBar(element, work, label, facts) {
	write(element.querySelector(".percent"), percent(shareOf(work)));
	element.querySelector("progress").value = shareOf(work);
	mark(element.querySelector("progress"), { "aria-label": label });
	// A line may break between two facts, but only within a long one.
	write(element.querySelector("small"), facts.map((fact) => (fact.length < 25 ? fact.replaceAll(" ", "\u00a0") : fact)).join(" · "));
}

function drawProgress(progress) {
	at("progress").hidden = !progress;
	if (!progress)
		return;
	write(at("progress").querySelector("strong"), nameWork(progress));
	drawBar(at("progress"), progress, nameWork(progress),
		progress.bytes_expected > 0 ? paceOf(progress) : [`${plural(progress.partitions_left, "partition")} to go`]);
}

const route = () => [make("strong"), chip(), make("span", { "aria-hidden": "true" }, "→"), make("span", { class: "unseen" }), chip()];

function drawRoute(element, job) {
	const { partition, from, to } = job;
	const [source, target] = element.querySelectorAll(".chip");
	write(element.querySelector("strong"), `Partition ${partition}`);
	write(element.querySelector(".unseen"), isMove(job) ? "migrates to" : "gets a new replica at");
	drawChip(source, from);
	drawChip(target, to);
}

function createMove() {
	return make("li", {}, make("p", { class: "route" }, ...route(), make("b", { class: "percent" })), make("progress", { max: 1 }), make("small"));
}

function drawMove(item, job) {
	drawRoute(item.querySelector(".route"), job);
	drawBar(item, job, `Partition ${job.partition}, copied to ${job.to}`,
		[!isMove(job) && "new replica", job.phase, ...paceOf(job), job.reason].filter(Boolean));
}

function drawPast(item, past) {
	drawRoute(item, past);
	write(item.querySelector("small"), past.ok ? `${bytes(past.bytes)} in ${duration(past.took_ms)}, ${duration(past.ended_ms_ago)} ago` :
		`stayed: ${past.reason}, ${duration(past.ended_ms_ago)} ago`);
	mark(item.querySelector("small"), { class: past.ok ? "" : "failed" });
}

function describeQuick(number, areAll) {
	if (number === 0)
		return areAll ? "No partition is migrating." : "";
	return `${plural(number, areAll ? "partition" : "other partition")} ${number === 1 ? "is" : "are"} being copied${areAll ? "; none is stuck or slow" : ""}.`;
}

function drawMoves({ jobs, past }) {
	const keyOf = (job) => `${job.partition} ${job.job}`;
	const slow = jobs.filter(isStuckOrSlow);
	const latest = past.filter((one) => !one.ok || one.took_ms > SLOW_MS).slice(0, PAST_MAX);
	list(at("moves"), slow.slice(0, MOVES_MAX), keyOf, createMove, drawMove);
	write(at("moves-more"), slow.length > MOVES_MAX ? `and ${slow.length - MOVES_MAX} more` : "");
	write(at("moves-quick"), describeQuick(jobs.length - slow.length, slow.length === 0));
	at("past-title").hidden = latest.length === 0;
	list(at("past"), latest, keyOf, () => make("li", {}, ...route(), make("small")), drawPast);
}

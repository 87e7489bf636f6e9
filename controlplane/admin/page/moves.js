// Partitions on their way, new replicas, and partitions that have arrived lately.

const MOVES_MAX = 8;
const PAST_MAX = 5;

const isMove = (job) => job.kind !== "backup";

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
	const progress = item.querySelector("progress");
	const facts = [job.phase, `${bytes(job.bytes)} of ${bytes(Math.max(job.bytes, job.bytes_expected))}`, `${bytes(job.bytes_per_s)}/s`];
	if (!isMove(job))
		facts.unshift("new replica");
	if (job.eta_ms !== null)
		facts.push(`${duration(job.eta_ms)} left`);
	if (job.reason !== null)
		facts.push(job.reason);
	drawRoute(item.querySelector(".route"), job);
	write(item.querySelector(".percent"), percent(shareOf(job)));
	progress.value = shareOf(job);
	mark(progress, { "aria-label": `Partition ${job.partition}, copied to ${job.to}` });
	write(item.querySelector("small"), facts.join(" · "));
}

function drawPast(item, past) {
	drawRoute(item, past);
	write(item.querySelector("small"), past.ok ? `${bytes(past.bytes)} in ${duration(past.took_ms)}, ${duration(past.ended_ms_ago)} ago` :
		`stayed: ${past.reason}, ${duration(past.ended_ms_ago)} ago`);
	mark(item.querySelector("small"), { class: past.ok ? "" : "failed" });
}

function drawMoves({ jobs, past }) {
	const keyOf = (job) => `${job.partition} ${job.job}`;
	const latest = past.slice(0, PAST_MAX);
	list(at("moves"), jobs.slice(0, MOVES_MAX), keyOf, createMove, drawMove);
	at("moves-none").hidden = jobs.length > 0;
	write(at("moves-more"), jobs.length > MOVES_MAX ? `and ${jobs.length - MOVES_MAX} more` : "");
	at("past-title").hidden = latest.length === 0;
	list(at("past"), latest, keyOf, () => make("li", {}, ...route(), make("small")), drawPast);
}

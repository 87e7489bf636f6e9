// The verdict in the head of the page, and one notice for each cause of trouble.

/** With these findings requests may fail although every partition has an owner that serves it. */
const HINDRANCES = [
	"sessions_full", "data_unreachable", "data_address_taken", "awaited", "move_in_doubt"
];

/** A healthy cluster has these findings for a while. The verdict names the first one that it has. */
const WORK = new Map([
	[ "leaving", "a node is leaving" ],
	[ "rebalancing", "rebalancing" ],
	[ "no_share", "a node is joining" ],
	[ "voters_changing", "members are changing" ],
	[ "member_fenced", "a node is not ready" ],
	[ "unsaved", "saving a snapshot" ],
]);
/** Such work counts as a problem once the page has seen it stand still for so long. */
const STALL_MS = 60000;

/** Migrations do these kinds of work. The others have no progress that the page could see. */
const MIGRATING = [ "leaving", "rebalancing", "no_share" ];

/** 'at' has the time of each kind's last progress, and 'copied' the most bytes that each copy has reached. */
const progress = { at : new Map(), copied : new Map(), finished : undefined };

/** Whether a migration has succeeded, or got further than before. One that fails and begins again has not. */
function haveMigrationsAdvanced()
{
	const { jobs, past } = shown.migrations;
	const finished = past.find((job) => job.ok)?.job;
	let hasAdvanced = finished !== progress.finished;
	if (hasAdvanced)
		progress.copied.clear();
	progress.finished = finished;
	for (const job of jobs) {
		const key = `${job.partition} ${job.to}`;
		const copied = Math.min(job.bytes, job.bytes_expected);
		if (copied > (progress.copied.get(key) ?? 0)) {
			progress.copied.set(key, copied);
			hasAdvanced = true;
		}
	}
	return hasAdvanced;
}

function followProgress(notices)
{
	const hasAdvanced = haveMigrationsAdvanced();
	const since = (kind) => hasAdvanced && MIGRATING.includes(kind) ? Date.now() : progress.at.get(kind) ?? Date.now();
	progress.at = new Map(notices.filter(({ kind }) => WORK.has(kind)).map(({ kind }) => [kind, since(kind)]));
}

/** A notice is grave, and so no work, if unserved partitions or failing requests are its effects. */
const isWork = (notice) => WORK.has(notice.kind) && !isGrave(notice) && Date.now() - progress.at.get(notice.kind) < STALL_MS;

/** Returns the findings that no other one explains, each with its 'effects'. Every finding appears once. */
function groupByCause(problems)
{
	const notices =
		problems.filter(({ cause }) => !cause).map((one) => ({...one, effects : [] }));
	for (const effect of problems.filter(({ cause }) => cause))
		notices.find(({ kind }) => kind === effect.cause).effects.push(effect);
	return notices;
}

const isLoss = (problem) => problem.kind === "items_lost";
const isGrave = (notice) => [notice, ...notice.effects].some(
	(problem) => ["unserved", "full", "requests_failing"].includes(problem.kind) || isLoss(problem));

/** Says in a few words what clients suffer; null if nothing is known to fail. */
function findOutage()
{
	const { cluster, problems } = shown.cluster;
	const all = grid.partitions.length;
	const out = grid.partitions.filter(isOut).length;
	const readOnly =
		grid.partitions
			.filter((partition) => copiesOf(partition) < (cluster.copies_min ?? 1))
			.length;
	if (problems.some(({ kind }) => kind === "no_cluster" || kind === "joining"))
		return "this node is in no cluster";
	if (out > 0)
		return out === all ? "no partition is served"
				   : `${out} of ${all} partitions ${
					     out === 1 ? "is" : "are"} not served`;
	if (readOnly > 0)
		return `writes are refused in ${readOnly} of ${plural(all, "partition")}`;
	if (problems.some(({ kind }) => kind === "full"))
		return "writes are refused, because memory is full";
	if (problems.some(({ kind }) => kind === "requests_failing"))
		return "many requests fail or wait";
	return problems.some(isLoss) ? "items may be lost" : null;
}

/** Returns the tone and the text of the verdict. */
function findVerdict(notices)
{
	const outage = findOutage();
	const isServed = shown.cluster.survives.limit !== "service" &&
			 !notices.some(({ kind }) => HINDRANCES.includes(kind));
	const served = isServed ? ", all partitions are served" : "";
	const problems = notices.filter((notice) => !isWork(notice));
	const work = [...WORK.keys() ].find((kind) => notices.some((notice) => notice.kind === kind));
	if (outage)
		return [ "bad", `✕ ${outage}` ];
	if (problems.length > 0)
		return [ "warn", `! ${plural(problems.length, "problem")}${served}` ];
	return work ? [ "work", `↻ ${WORK.get(work)}${served}` ] : [ "good", "✓ all is well" ];
}

const createNotice = () =>
	make("li", {}, make("p"), make("details", {}, make("summary"), make("ul")));

function drawNotice(item, notice)
{
	const { text, effects } = notice;
	mark(item, { class : isGrave(notice) ? "bad" : isWork(notice) ? "work" : null });
	write(item.firstChild, text);
	item.lastChild.hidden = effects.length === 0;
	write(item.querySelector("summary"),
	      effects.length > 0 ? plural(effects.length, "related finding") : "");
	list(item.querySelector("ul"), effects, (_, place) => place, () => make("li"),
	     (line, effect) => write(line, effect.text));
}

/** The check may catch a partition in its hand-over, so a recent list of partitions overrules it. See takePartitions(). */
const isHandOver = ({ kind, cause }) => kind === "unserved" && !cause && Date.now() - grid.at < SILENT_MS && !grid.partitions.some(isOut);

function drawProblems(isSilent)
{
	const { problems, advice } = shown.cluster;
	const flapping = (advice ?? []).filter(({ kind }) => kind === "flapping");
	const notices = groupByCause([...problems.filter((one) => !isHandOver(one)), ...flapping ]);
	followProgress(notices);
	notices.sort((a, b) => isGrave(b) - isGrave(a) || isWork(a) - isWork(b));
	const [tone, text] = isSilent ? [ "bad", "no answer" ] : findVerdict(notices);
	mark(at("verdict"), { class : `verdict ${tone}` });
	write(at("verdict"), text);
	document.title = `${text} · ${shown.cluster.cluster.name} · Godwit`;
	at("problems").hidden = notices.length === 0;
	write(at("problems-title"), notices.every(isWork) ? "Work in progress" : "What needs attention");
	list(at("problem-list"), notices, (notice, place) => `${place} ${notice.kind}`,
	     createNotice, drawNotice);
}

// The verdict in the head of the page, and one notice for each cause of trouble.

/** With these findings requests may fail although every partition has an owner that serves it. */
const HINDRANCES = [
	"sessions_full", "data_unreachable", "data_address_taken", "awaited", "move_in_doubt"
];

/** The node weighs each finding, so the page agrees with `godwitctl cluster check` and the metrics. */
const isWork = ({ weight }) => weight === "wait";
const isProblem = ({ weight }) => weight !== "wait" && weight !== "notice";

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
	const problems = notices.filter(isProblem);
	const others = notices.filter((notice) => !isWork(notice));
	const { progress } = shown.cluster;
	if (outage)
		return [ "bad", `✕ ${outage}` ];
	if (problems.length > 0)
		return [ "warn", `! ${plural(problems.length, "problem")}${served}` ];
	if (others.length > 0)
		return [ "warn", `! ${plural(others.length, "notice")}${served}` ];
	if (notices.length > 0)
		return [ "work", `↻ ${progress ? nameWork(progress) : "work in progress"}${served}` ];
	return [ "good", "✓ all is well" ];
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

function drawProblems(isSilent)
{
	const { problems, advice } = shown.cluster;
	const flapping = (advice ?? []).filter(({ kind }) => kind === "flapping");
	const notices = groupByCause([...problems, ...flapping.map((one) => ({...one, weight : "notice" })) ]);
	notices.sort((a, b) => isGrave(b) - isGrave(a) || isWork(a) - isWork(b));
	const [tone, text] = isSilent ? [ "bad", "no answer" ] : findVerdict(notices);
	mark(at("verdict"), { class : `verdict ${tone}` });
	write(at("verdict"), text);
	document.title = `${text} · ${shown.cluster.cluster.name} · Godwit`;
	at("problems").hidden = notices.length === 0 && !shown.cluster.progress;
	write(at("problems-title"), notices.every(isWork) ? "Work in progress" : "What needs attention");
	list(at("problem-list"), notices, (notice, place) => `${place} ${notice.kind}`,
	     createNotice, drawNotice);
}

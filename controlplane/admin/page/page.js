// The page: what the node answers goes into 'shown', and draw() shows that.

const shown = {
	cluster : null,
	members : [],
	self : "",
	hasBalancer : false,
	migrations : { jobs : [], past : [] },
	status : null
};

function drawMargin()
{
	const { failures, text } = shown.cluster.survives;
	write(at("margin"), `Survives ${plural(failures, "more failure")}; ${text}.`);
}

/** A node has no table without a bus, or while its cluster starts from snapshots of an earlier release. */
function drawVoters()
{
	const { table } = shown.cluster;
	at("voters").hidden = !table;
	if (table)
		write(at("voters"),
		      `Voters: ${table.voters.join(", ")}. Leader: ${table.leader ?? "none"}.`);
}

const workerText = ({ state, busy_share, operations_per_s, mean_burst }) =>
	state === "ok" ? `${percent(busy_share)} busy, ${count(Math.round(operations_per_s))} operations/s, bursts of ${mean_burst.toFixed(1)}` : state;

const portText = (clear, tls = "off") => [clear, tls === "off" ? tls : `${tls} (TLS)`].filter((text) => text !== "off").join(", ") || "off";

function drawSelf() {
	const { node: self, data, memory, workers, sessions, listen } = shown.status;
	const facts = {
		Name: self.name,
		Version: self.version,
		Uptime: duration(self.uptime_ms),
		"Data port": `${data.address}, UDP ${data.udp_port}, ${data.port.kind}, link ${data.port.link_up ? "up" : "down"}`,
		"memcached port": portText(listen.memcached, listen.memcached_tls),
		"Redis port": portText(listen.resp, listen.resp_tls),
		"Redis cluster port": portText(listen.resp_cluster, listen.resp_cluster_tls),
		Memory: `${bytes(memory.allocated_bytes)} of ${bytes(memory.limit_bytes)}`,
		"UDP client sessions": count(sessions),
		...Object.fromEntries(workers.map((worker, number) => [`Worker ${number}`, workerText(worker)])),
	};
	list(at("self"), Object.entries(facts).flat(), (_, place) => place, (_, place) => make(place % 2 ? "dd" : "dt"), write);
}

let drawing = 0;

/** Draws once for all that has changed meanwhile. */
function draw() {
	drawing ||= requestAnimationFrame(() => {
		drawing = 0;
		const isSilent = drawSilence(drawLinks());
		if (shown.cluster) {
			write(at("cluster"), shown.cluster.cluster.name);
			write(at("viewpoint"), `${plural(shown.cluster.cluster.alive, "node")} alive, seen from node ${shown.cluster.node.name} · set to keep ${copiesText(grid.copies)}`);
			drawMargin();
			drawVoters();
			drawProblems(isSilent);
			drawProgress(shown.cluster.progress);
		}
		if (shown.status)
			drawSelf();
		drawNodes(shown.members);
		drawStanding();
		drawLoad();
		drawFailovers();
		drawMoves(shown.migrations);
		drawPartitions();
		drawPlots();
	});
}

// ---- news for those who do not see the page ----

const news = [];

/** Tells the latest news, at most one line each three seconds. */
function tell(line) {
	news.push(line);
	if (news.length === 1)
		setTimeout(() => write(at("news"), news.splice(0).slice(-3).join(". ")), 3000);
}

function tellMoves(before, now) {
	const known = new Set(before.map((job) => job.job));
	const going = new Set(now.map((job) => job.job));
	for (const job of now.filter(({ job: id }) => !known.has(id)))
		tell(`Partition ${job.partition} begins to migrate from ${job.from} to ${job.to}`);
	for (const job of before.filter(({ job: id }) => !going.has(id)))
		tell(`The migration of partition ${job.partition} has ended`);
}

// ---- what is asked for ----

const SOURCES = [
	["v1/cluster", 1000, (answer) => { shown.cluster = answer; }],
	["v1/status", 1000, (answer) => { shown.status = answer; }],
	["v1/overview", 1000, (answer) => {
		takeOverview(answer);
		takeListeners(answer);
	}],
	["v1/snapshot", 2000, takeSnapshots],
	["v1/load", 1000, takeLoad],
	["v1/nodes", 1000, (answer) => {
		shown.members = answer.nodes;
		shown.hasBalancer ||= shown.self !== "" && shown.self !== answer.self;
		shown.self = answer.self;
		nameOwners(answer.nodes.map((member) => member.name));
	}],
	["v1/migrations", 500, (answer) => {
		const moves = answer.jobs.filter(isMove);
		tellMoves(shown.migrations.jobs.filter(isMove), moves);
		shown.migrations = answer;
		grid.jobs = new Map(moves.map((job) => [job.partition, job]));
	}],
];

/** The list of partitions may be long. It changes with its version, while something moves, and when something is wrong. Backups change at any time. */
function isMapNew() {
	const { cluster, problems } = shown.cluster ?? { cluster: {}, problems: [] };
	return cluster.map_version !== grid.version || problems.length > 0 || grid.partitions.some((partition) => partition.state !== "owned") ||
		cluster.copies > 1 || grid.copies > 1 || shown.members.some((member) => member.importing + member.migrating > 0);
}

function takePartitions(answer) {
	grid.version = answer.map_version;
	grid.copies = answer.copies;
	grid.partitions = answer.partitions;
}

startPlots();
startPartitions();
for (const [path, pauseMs, take] of SOURCES)
	follow(() => path, pauseMs, (answer) => { take(answer); draw(); });
follow(() => (isMapNew() ? "v1/partitions" : null), 500, (answer) => { takePartitions(answer); draw(); });
follow(() => `v1/history?after=${historyKnownUntil()}`, 2000, (answer) => {
	takeHistory(answer);
	draw();
});
setInterval(draw, 1000);
addEventListener("resize", draw);
draw();

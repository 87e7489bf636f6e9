// What all nodes say of themselves right now. What a node said before it fell silent is not shown.

const AGE_MAX_MS = 8000;
const FAILOVERS_MAX = 6;

const overview = { answer: null, at: 0, evictedPerS: null, failedPerS: null };

/** How fast the counter 'field' has grown between two answers, per second. A node counts if it is in both, and has not started again between them. */
function rateOf(field, before, now) {
	const earlier = new Map(before.map((one) => [one.name, one]));
	return now.reduce((sum, one) => {
		const growth = one[field] - earlier.get(one.name)?.[field];
		const ms = one.uptime_ms - earlier.get(one.name)?.uptime_ms;
		return growth > 0 && ms > 0 ? sum + 1000 * growth / ms : sum;
	}, 0);
}

function takeOverview(answer) {
	overview.evictedPerS = overview.answer && rateOf("evicted", overview.answer.nodes, answer.nodes);
	overview.failedPerS = overview.answer && rateOf("failed", overview.answer.nodes, answer.nodes);
	overview.answer = answer;
	overview.at = Date.now();
}

/** While the whole page is marked as old, its last numbers stay. */
const fresh = (taken) => (node.answeredAt - taken.at < AGE_MAX_MS ? taken.answer : null);
const freshOverview = () => fresh(overview);

const answering = () => freshOverview()?.nodes.filter((one) => one.error === null) ?? [];

const sumOf = (field) => answering().reduce((sum, one) => sum + (one[field] ?? 0), 0);

/** The numbers of the whole cluster; null while they are not known. */
function totalsNow() {
	const cluster = freshOverview()?.cluster;
	return cluster ? {
		keys: cluster.items, copies: sumOf("items"), operations: sumOf("operations_per_s"), uncounted: cluster.partitions_uncounted,
		p50Ns: cluster.p50_us && 1000 * cluster.p50_us, p99Ns: cluster.p99_us && 1000 * cluster.p99_us, hitRatio: cluster.hit_ratio,
		unmeasured: cluster.nodes_unmeasured,
	} : null;
}

function drawFailover(item, failover) {
	write(item.firstChild, `${failover.to} took over ${plural(failover.partitions, "partition")} from ${failover.from}`);
	write(item.lastChild, `${duration(failover.ms_ago)} ago`);
}

function drawFailovers() {
	const all = answering().flatMap((one) => (one.failovers ?? []).map((failover) => ({ ...failover, to: one.name })));
	const latest = all.sort((a, b) => a.ms_ago - b.ms_ago).slice(0, FAILOVERS_MAX);
	at("failover-card").hidden = latest.length === 0;
	list(at("failovers"), latest, (_, place) => place, () => make("li", {}, make("span"), make("small")), drawFailover);
}

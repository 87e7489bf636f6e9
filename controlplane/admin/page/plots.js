// Small plots of the node's history, and the time that people look back at.

const HISTORY_MS = 600000;
const MINUTE_MS = 60000;
const SAMPLES_AT_ONCE_MAX = 5; // more come only after the page was hidden
const GAP_MS = 10000;          // no line joins samples that are further apart, as around a restart
const WIDTH = 300;
const HEIGHT = 60;

/** The history has latency and hits only of this node. Those of the whole cluster are known for the time in which the page was open. */
const ofCluster = (sample, total, own) => (shown.members.length === 1 ? own : sample.totals?.[total]);
const withoutNodes = (sample) => (sample.totals?.unmeasured.length > 0 ? `without ${namesText(sample.totals.unmeasured)}` : "");

/** Each plot: its lines, and how numbers are written. A sample without a value leaves a gap. */
const PLOTS = [
	{
		name: "Operations a second",
		write: count,
		lines: [
			// The others' numbers come later than this node's own.
			{ name: "all nodes", of: (sample) => Math.max(sample.totals?.operations ?? sample.cluster.operations_per_s, sample.operations_per_s) },
			{ name: "this node", of: (sample) => sample.operations_per_s },
		],
	},
	{
		name: "Latency, p99",
		write: nanoseconds,
		lines: [
			{ name: "all nodes", of: (sample) => ofCluster(sample, "p99Ns", sample.latency_p99_ns) },
			{ name: "this node", of: (sample) => sample.latency_p99_ns },
		],
		aside: { name: "p50", of: (sample) => ofCluster(sample, "p50Ns", sample.latency_p50_ns) },
		doubt: withoutNodes,
	},
	{
		name: "Reads that found their key",
		write: percent,
		top: 1,
		lines: [
			{ name: "all nodes", of: (sample) => ofCluster(sample, "hitRatio", sample.hit_ratio) },
			{ name: "this node", of: (sample) => sample.hit_ratio },
		],
		doubt: withoutNodes,
	},
	{
		name: "Items",
		write: count,
		lines: [
			{ name: "each key once", of: (sample) => sample.totals?.keys ?? (grid.copies === 1 ? sample.cluster.items : null) },
			{ name: "with replicas", of: (sample) => sample.totals?.copies ?? sample.cluster.items },
		],
		doubt: (sample) => (sample.totals?.uncounted > 0 ? `without ${plural(sample.totals.uncounted, "partition")}` : ""),
	},
];

/** Behind a balancer each answer may come from another node, and their clocks differ. So a sample's 'time' is that of the browser.
 * 'starts' says when each process began by the browser's clock; its key is the start by the process's own clock.
 */
const history = {
	starts : new Map(),
	samples : [],
	now : 0,
	span : MINUTE_MS,
	back : 0
};

/** Returns the uptime that the youngest node had at the last sample. Whichever node answers, nothing new is older than that. */
const historyKnownUntil = () => Math.max(0, history.now - Math.max(0, ...history.starts.values()));

/** Adds the samples that are later than those that the page has. */
function takeHistory(answer) {
	if (answer.samples.length === 0)
		return;
	const start = history.starts.get(answer.started_unix_ms) ??
		      Date.now() - answer.samples.at(-1).uptime_ms;
	const timed =
		answer.samples.map((sample) => ({...sample, time : start + sample.uptime_ms }));
	const samples = history.samples.concat(timed.filter((sample) => sample.time > history.now));
	history.starts.set(answer.started_unix_ms, start);
	history.now = samples.at(-1).time;
	history.samples = samples.filter((sample) => history.now - sample.time < HISTORY_MS);
	history.span = MINUTE_MS *
		       Math.max(1, Math.ceil((history.now - history.samples[0].time) / MINUTE_MS));
}

/** A node's history has what the others last told it, with their backups. While the page is open it knows better. */
function noteTotals() {
	const totals = totalsNow();
	const noted = history.samples.findLastIndex((sample) => sample.totals);
	const isNext = noted >= 0 && history.samples.length - noted <= SAMPLES_AT_ONCE_MAX;
	if (totals) {
		for (const sample of history.samples.slice(isNext ? Math.min(noted + 1, history.samples.length - 1) : -1))
			sample.totals = totals;
	}
}

const svg = (tag, attributes) => {
	const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
	mark(element, attributes);
	return element;
};

const placeOf = (sample) => WIDTH * (1 - (history.now - sample.time) / history.span);

/** The smallest round number that is not below 'number'. */
function roundUp(number) {
	const step = 10 ** Math.floor(Math.log10(number || 1));
	return step * [1, 1.5, 2, 3, 4, 5, 6, 8, 10].find((factor) => factor * step >= number);
}

/** The outline of a line, in pieces where values are missing; 'isArea' closes each piece at the bottom. A single value is a dot. */
function outline(line, top, isArea) {
	const pieces = [[]];
	for (const [place, sample] of history.samples.entries()) {
		const value = line.of(sample);
		if (place > 0 && sample.time - history.samples[place - 1].time > GAP_MS)
			pieces.push([]);
		if (value === null || value === undefined)
			pieces.push([]);
		else
			pieces.at(-1).push([placeOf(sample).toFixed(1), (HEIGHT * (1 - value / top)).toFixed(1)]);
	}
	return pieces.filter((piece) => piece.length > 0).map((piece) => {
		const path = `M${piece.map((point) => point.join(" ")).join("L")}`;
		return isArea ? `${path}L${piece.at(-1)[0]} ${HEIGHT}L${piece[0][0]} ${HEIGHT}Z` : `${path}h0.5`;
	}).join("");
}

const isMoving = (sample) => sample.moving + sample.moved > 0;

/** Where partitions were moving: one band for each stretch of time. */
function bands() {
	const found = [];
	let previous = null;
	for (const sample of history.samples) {
		if (isMoving(sample)) {
			const from = placeOf(previous ?? sample);
			if (found.length > 0 && found.at(-1).to >= from - 0.01)
				found.at(-1).to = placeOf(sample);
			else
				found.push({ from, to: placeOf(sample) });
		}
		previous = sample;
	}
	return found;
}

function createPlot(plot) {
	const figure = make("figure", {},
		make("figcaption", {}, plot.name, " ", make("span", { class: "doubt" })),
		make("p", {}, make("span", { class: "value" }), " ", make("small", { class: "aside" })),
		make("p", { class: "keys" }, ...plot.lines.map(() => make("span"))));
	const drawing = svg("svg", { viewBox: `0 -2 ${WIDTH} ${HEIGHT + 2}`, preserveAspectRatio: "none", role: "img" });
	drawing.append(svg("g", { class: "bands" }), svg("line", { class: "base", x1: 0, x2: WIDTH, y1: HEIGHT, y2: HEIGHT }),
		svg("path", { class: "area" }), ...plot.lines.map((_, i) => svg("path", { class: i ? "second" : "first" })).reverse(),
		svg("line", { class: "cursor", y1: 0, y2: HEIGHT }));
	figure.append(drawing, make("p", { class: "scale", "aria-hidden": "true" }, make("span"), make("span"), make("span")));
	return figure;
}

/** The sample that people look at: the last one, or one of the past. */
function sampleInView() {
	const wanted = history.now - history.back;
	return history.back === 0 ? history.samples.at(-1)
				  : history.samples.findLast((sample) => sample.time <= wanted) ??
					    history.samples[0];
}

const nameOfLine = ({ name }) =>
	(name === "this node" && shown.hasBalancer ? "answering node" : name);
const written = (plot, value) => (value === null || value === undefined ? "–" : plot.write(value));

function drawPlot(figure, plot) {
	const values = plot.lines.map((line) => history.samples.map(line.of).filter((value) => typeof value === "number"));
	const top = plot.top ?? roundUp(Math.max(0, ...values.flat()));
	const sample = sampleInView();
	const [first, second] = plot.lines.map((line) => (sample ? line.of(sample) : null));
	const drawing = figure.querySelector("svg");

	write(figure.querySelector(".value"), written(plot, first));
	write(figure.querySelector(".aside"), sample && plot.aside?.of(sample) ? `${plot.aside.name} ${plot.write(plot.aside.of(sample))}` : "");
	write(figure.querySelector(".doubt"), sample && plot.doubt ? plot.doubt(sample) : "");
	figure.querySelectorAll(".keys span")
		.forEach((key, i) => write(
				 key, i ? `${nameOfLine(plot.lines[i])} ${written(plot, second)}`
					: plot.lines[i].name));
	mark(drawing.querySelector(".area"), { d: outline(plot.lines[0], top, true) });
	mark(drawing.querySelector(".first"), { d: outline(plot.lines[0], top, false) });
	if (plot.lines[1])
		mark(drawing.querySelector(".second"), { d: outline(plot.lines[1], top, false) });
	list(drawing.querySelector(".bands"), bands(), (_, place) => place, () => svg("rect", { class: "band", y: 0, height: HEIGHT }),
		(band, { from, to }) => mark(band, { x: from.toFixed(1), width: Math.max(1, to - from).toFixed(1) }));
	const x = sample && history.back > 0 ? placeOf(sample).toFixed(1) : -10;
	mark(drawing.querySelector(".cursor"), { x1: x, x2: x });
	mark(drawing, { "aria-label": values[0].length === 0 ? `${plot.name}: nothing yet` :
		`${plot.name}, ${plot.lines[0].name}, in the last ${plural(history.span / MINUTE_MS, "minute")}: lowest ${plot.write(Math.min(...values[0]))}, highest ${plot.write(Math.max(...values[0]))}` });
	[`${history.span / MINUTE_MS} min ago`, `top: ${plot.write(top)}`, "now"].forEach((text, i) => write(figure.querySelectorAll(".scale span")[i], text));
}

function drawPlots() {
	noteTotals();
	list(at("plots"), PLOTS, (plot) => plot.name, createPlot, drawPlot);
	const text = history.back === 0 ? "now" : `${duration(history.back)} ago`;
	write(at("time-text"), text);
	mark(at("time"), { min: -history.span, "aria-valuetext": text });
	at("band-key").hidden = !history.samples.some(isMoving);
}

/** The slider sets the time, and so does a pointer over a plot. */
function startPlots() {
	const slider = at("time");
	mark(slider, { min: -MINUTE_MS, max: 0, step: 2000 });
	slider.value = 0;
	const lookBack = (ms) => {
		history.back = ms;
		drawPlots();
	};
	slider.addEventListener("input", () => lookBack(-slider.value));
	at("plots").addEventListener("pointermove", (event) => {
		const box = event.target.closest("svg")?.getBoundingClientRect();
		if (box)
			lookBack(Math.max(0, history.span * (1 - (event.clientX - box.left) / box.width)));
	});
	at("plots").addEventListener("pointerleave", () => lookBack(-slider.value));
}

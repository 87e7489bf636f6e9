// Questions to the node: again and again, with its token if it has one, and word of when it falls silent.

const TIMEOUT_MS = 5000;
const SILENT_MS = 3000;
const PAUSE_MAX_MS = 5000;

const node = { answeredAt: Date.now(), hasAnswered: false, token: sessionStorage.getItem("godwit-token") ?? "", tokenIsComing: null };

const sleep = (ms) => new Promise((wake) => setTimeout(wake, ms));

/** Waits while nobody looks at the page, which is no silence of the node. */
async function seen() {
	while (document.hidden) {
		await new Promise((wake) => document.addEventListener("visibilitychange", wake, { once: true }));
		node.answeredAt = Date.now();
	}
}

/** Shows the form for the token once, however many ask. */
function askForToken() {
	node.tokenIsComing ??= new Promise((done) => {
		write(at("access-refused"), node.token ? "The node does not accept this secret." : "");
		at("access").showModal();
		at("access").oncancel = (event) => event.preventDefault();
		at("access-form").onsubmit = (event) => {
			event.preventDefault();
			node.token = at("token").value.trim();
			sessionStorage.setItem("godwit-token", node.token);
			node.tokenIsComing = null;
			at("access").close();
			done();
		};
	});
	return node.tokenIsComing;
}

/** The node's answer; null when there is none. */
async function ask(path) {
	const token = node.token;
	try {
		const reply = await fetch(path, {
			headers: { Accept: "application/json", ...(token && { Authorization: `Bearer ${token}` }) },
			signal: AbortSignal.timeout(TIMEOUT_MS),
		});
		const body = await reply.json();
		node.answeredAt = Date.now();
		if (reply.status === 401 && token === node.token)
			await askForToken();
		node.hasAnswered ||= reply.ok;
		return reply.ok ? body : null;
	} catch {
		return null;
	}
}

/** Asks for 'path()' for ever, each 'pauseMs', but for no more than a tenth of the time: a long answer costs the node as well. While it is null
 * there is nothing to ask.
 */
async function follow(path, pauseMs, take) {
	for (;;) {
		await seen();
		const begun = performance.now();
		const wanted = path();
		const answer = wanted && await ask(wanted);
		if (answer)
			take(answer);
		await sleep(Math.max(pauseMs, answer ? Math.min(PAUSE_MAX_MS, 9 * (performance.now() - begun)) : 0));
	}
}

/** Says plainly when what is shown is old. */
function drawSilence(hasLinks) {
	const silentMs = Date.now() - node.answeredAt;
	const isSilent = silentMs > SILENT_MS && !node.tokenIsComing && !document.hidden;
	at("silence").hidden = !isSilent;
	at("main").classList.toggle("old", isSilent);
	write(at("silence-text"), isSilent ? `The node at ${location.host} does not answer.` : "");
	write(at("silence-age"), isSilent ? `Last answer: ${duration(silentMs)} ago. Everything below is as old as that. This page goes on when the node is back.` : "");
	at("silence-links").hidden = !hasLinks;
	return isSilent;
}

// SPDX-License-Identifier: BSD-3-Clause
// jobs.js SERVERS JOB: npm's libraries, as drive.py runs them. SERVERS is HOST:PORT, or several with commas.
const { isDeepStrictEqual } = require("util");
const { setTimeout: sleep } = require("timers/promises");

const [servers, job] = process.argv.slice(2);
const url = `rediss://${process.env.LOGIN}:${process.env.SECRET}@${servers}`;
const nodeRedis = () => require("redis").createClient({ url }).on("error", () => {}).connect();
const ioredis = () => new (require("ioredis"))(url).on("error", () => {});
const failover = { failover: true, logger: { log() {} } };

// A call of memjs never returns if the server closes the connection between the request and its answer.
const withTimeout = (round) => (key) => Promise.race([round(key), sleep(5000).then(() => Promise.reject(new Error("timed out")))]);

// Some libraries report a broken connection as a miss.
function same(found, expected) {
	if (!isDeepStrictEqual(found, expected))
		throw new (found ? RangeError : Error)(JSON.stringify([found, expected]).slice(0, 200));
}

// Some send a count again if their connection breaks, so a count that is off is an error and not a wrong value.
function counted(found, expected) {
	if (found !== expected)
		throw new Error(`counted ${found} instead of ${expected}`);
}

const store = (client, read = (value) => value) => (key) => Promise.all(Array.from({ length: 12 }, async (_, number) => {
	const value = key.repeat(1 + 20 * number);
	await client.set(key + number, value);
	same(read(await client.get(key + number)), value);
}));

const transact = (client) => async (key) => {
	await store(client)(key);
	await client.multi().set(key, "1").incr(key).expire(key, 600).exec();
	same(await client.get(key), "2");
};

// Each job connects, and returns its round.
const jobs = {
	node_redis: async () => transact(await nodeRedis()),
	ioredis: () => transact(ioredis()),
	async connect_redis() {
		// It exports itself only to import, which ignores NODE_PATH.
		const sessions = new (require(`${process.env.NODE_PATH}/connect-redis`).RedisStore)({ client: await nodeRedis() });
		return async (key) => {
			await sessions.set(key, { cookie: {}, key });
			await sessions.touch(key, { cookie: {} });
			same(await sessions.get(key), { cookie: {}, key });
			same((await sessions.ids()).includes(key), true);
			await sessions.destroy(key);
			same(await sessions.get(key), null);
		};
	},
	keyv() {
		const cache = require("@keyv/redis").createKeyv(url, { namespace: "keyv" }).on("error", () => {});
		return async (key) => {
			await store(cache)(key);
			await cache.setMany([{ key, value: 1, ttl: 600000 }, { key: key + "b", value: 2 }]);
			same(await cache.get(key + "b"), 2);
			await cache.clear();
			counted(await cache.has(key), false);
		};
	},
	rate_limiter_flexible() {
		const limiter = new (require("rate-limiter-flexible").RateLimiterRedis)({ storeClient: ioredis(), points: 50, duration: 600 });
		return async (key) => {
			const hits = await Promise.allSettled(Array.from({ length: 80 }, () => limiter.consume(key)));
			counted(hits.filter((hit) => hit.status === "fulfilled").length, 50);
			counted((await limiter.get(key)).consumedPoints, 80);
		};
	},
	async rate_limit_redis() {
		const client = await nodeRedis();
		const limiter = new (require("rate-limit-redis").RedisStore)({ sendCommand: (...words) => client.sendCommand(words) });
		await limiter.init({ windowMs: 600000 });
		return async (key) => {
			for (let hits = 1; hits < 5; hits++)
				counted((await limiter.increment(key)).totalHits, hits);
		};
	},
	redlock() {
		const client = ioredis(), Redlock = require("redlock");
		return async (key) => {
			const lock = await new Redlock([client]).lock(key, 600000);
			same(await new Redlock([client], { retryCount: 0 }).lock(key, 600000).then(() => "a second holder", () => null), null);
			await (await lock.extend(600000)).unlock();
			same(await client.get(key), null);
		};
	},
	memjs: () => withTimeout(store(require("memjs").Client.create(servers, failover), (found) => found.value?.toString())),
	keyv_memcache: () => store(new (require("keyv").Keyv)(new (require("@keyv/memcache").KeyvMemcache)(servers)).on("error", () => {})),
};

(async () => {
	const round = await jobs[job]();
	for await (const key of require("readline").createInterface({ input: process.stdin }))
		console.log(await round(key).then(() => "ok", (error) => `${error instanceof RangeError ? "wrong" : "error"} ${JSON.stringify(error.message)}`));
	process.exit();
})();

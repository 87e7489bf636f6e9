// SPDX-License-Identifier: BSD-3-Clause
// Prints whether each call of Keyv on several keys works, or is silently lost.
const cache = require("@keyv/redis").createKeyv("redis://127.0.0.1:6379").on("error", () => {});

async function main() {
	await cache.setMany([{ key: "a", value: 1, ttl: 600000 }, { key: "b", value: 2 }]);
	console.log("setMany", (await cache.get("b")) === 2 ? "works" : "silent");
	await cache.set("c", 1);
	await cache.set("d", 1);
	await cache.deleteMany(["c", "d"]);
	console.log("deleteMany", (await cache.has("d")) ? "silent" : "works");
	await cache.disconnect();
}

main();

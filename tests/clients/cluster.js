// SPDX-License-Identifier: BSD-3-Clause
// The rounds of ioredis and node-redis for cluster_drive.py. The argument names the library.
const { SEEDS, CA, LOGIN: username, SECRET: password, SCRIPT } = process.env;
const seeds = SEEDS.split(",").map((seed) => `redis${CA ? "s" : ""}://${seed}`);
const tls = CA && { ca: require("fs").readFileSync(CA) };

const libraries = {
  async ioredis() {
    const client = new (require("ioredis").Cluster)(seeds, { redisOptions: { tls, username, password } }).on("error", () => {});
    return async (key, value) => {
      await client.multi().set(key, value).incr(key).exec();
      return [await client.get(key), await client.eval(SCRIPT, 1, key)];
    };
  },
  async "node-redis"() {
    const defaults = CA && { socket: { tls: true, ...tls }, username, password };
    const client = await require("redis").createCluster({ rootNodes: seeds.map((url) => ({ url })), defaults }).on("error", () => {}).connect();
    return async (key, value) => {
      await client.multi().set(key, value).incr(key).exec();
      return [await client.get(key), await client.eval(SCRIPT, { keys: [key] })];
    };
  },
};

libraries[process.argv[2]]().then(async (round) => {
  for await (const line of require("readline").createInterface({ input: process.stdin }))
    console.log(await round(...line.split(" ")).then((values) => values.join(" "), (error) => `error ${error}`));
});

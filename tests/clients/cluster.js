// SPDX-License-Identifier: BSD-3-Clause
// The rounds of ioredis, node-redis and GLIDE for cluster_drive.py. The argument names the library.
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
  async glide() {
    const { GlideClusterClient, ClusterBatch, Script, Logger } = require("@valkey/valkey-glide");
    Logger.init("off"); // It would log to the standard output.
    const addresses = seeds.map((seed) => new URL(seed)).map((url) => ({ host: url.hostname, port: Number(url.port) }));
    const client = await GlideClusterClient.createClient({ addresses, useTLS: Boolean(CA), credentials: CA && { username, password } });
    const script = new Script(SCRIPT);
    return async (key, value) => {
      // GLIDE reads the map at most every 15 to 30 s. Meanwhile it learns a slot from the redirection of this SET, as redis-rb does.
      await client.set(key, value);
      await client.exec(new ClusterBatch(true).incr(key), true);
      return [await client.get(key), await client.invokeScript(script, { keys: [key] })];
    };
  },
};

libraries[process.argv[2]]().then(async (round) => {
  for await (const line of require("readline").createInterface({ input: process.stdin }))
    console.log(await round(...line.split(" ")).then((values) => values.join(" "), (error) => `error ${error}`));
});

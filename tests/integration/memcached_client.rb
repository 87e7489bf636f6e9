# SPDX-License-Identifier: BSD-3-Clause
# memcached_client.rb SECONDS HOST:PORT [NAME PASSWORD]: a program on Dalli, which speaks the binary protocol; exits 0 when everything it stores
# comes back.
require "dalli"

def expect(what, value, expected)
  abort "#{what}: #{value.inspect[0, 200]} instead of #{expected.inspect[0, 200]}" unless value == expected
end

# a busy machine needs more than Dalli's one second
client = Dalli::Client.new(ARGV[1], username: ARGV[2], password: ARGV[3], socket_timeout: 20)
ends = Time.now + ARGV[0].to_f
rounds = 0
client.delete("rb:count")
while rounds == 0 || Time.now < ends
  rounds += 1
  things = { "rb:text" => "Zoë #{rounds}", "rb:hash" => { id: rounds }, "rb:large" => Random.bytes(50_000) }
  client.multi { things.each { |key, value| client.set(key, value, 3600) } } # quiet
  expect("get_multi", client.get_multi(*things.keys, "rb:none"), things)
  expect("cas", !!client.cas("rb:hash") { |hash| hash.merge(seen: true) }, true)
  value, cas = client.get_cas("rb:hash")
  expect("get_cas", value, { id: rounds, seen: true })
  expect("set_cas with another version", !!client.set_cas("rb:hash", 1, cas + 1), false)
  expect("add", !!client.add("rb:text", "x"), false)
  expect("touch", client.touch("rb:large", 100), true)
  expect("gat", client.gat("rb:large", 100), things["rb:large"])
  expect("incr with a first value", client.incr("rb:count", 1, 3600, 1), rounds)
  expect("delete", client.delete("rb:text"), true)
  expect("fetch", client.fetch("rb:text") { "computed" }, "computed")
  expect("fetch again", client.fetch("rb:text") { "computed again" }, "computed")
end
expect("stats", client.stats.values.first.key?("curr_items"), true)
puts "#{rounds} rounds"

# SPDX-License-Identifier: BSD-3-Clause
# The rounds of redis-rb for cluster_drive.py.
require "redis"

$stdout.sync = true
start, options = ENV["CA"] ? ["rediss://#{ENV["LOGIN"]}:#{ENV["SECRET"]}@", { ssl_params: { ca_file: ENV["CA"] } }] : ["redis://", {}]
client = Redis.new(cluster: ENV["SEEDS"].split(",").map { |seed| start + seed }, **options)
$stdin.each_line do |line|
  key, value = line.split
  client.set(key, value)
  client.multi { |queue| queue.incr(key) }
  puts "#{client.get(key)} #{client.eval(ENV["SCRIPT"], [key])}"
rescue => error
  puts "error #{error.message.inspect}"
end

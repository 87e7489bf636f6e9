# SPDX-License-Identifier: BSD-3-Clause
# jobs.rb SERVERS JOB: Ruby's libraries, as drive.py runs them. SERVERS is HOST:PORT, or several with commas.
require "logger"
require "active_support/all"
require "dalli"
require "rack"
require "rack/attack"

SERVERS, JOB = ARGV
Wrong = Class.new(StandardError)
Dalli.logger = Logger.new(nil)
CACHE = JOB == "dalli" ? Dalli::Client.new(SERVERS) : ActiveSupport::Cache.lookup_store(:redis_cache_store, url: "rediss://#{ENV["LOGIN"]}:#{ENV["SECRET"]}@#{SERVERS}/3")
Rack::Attack.cache.store = CACHE
Rack::Attack.throttle("pages", limit: 3, period: 10**9, &:path)

# Some libraries report a broken connection as a miss.
def same(found, expected)
  raise found.present? ? Wrong : KeyError, "#{found.inspect[0, 80]} instead of #{expected.inspect[0, 80]}" if found != expected
end

def dalli(key)
  12.times do |number|
    CACHE.set("#{key}#{number}", number)
    same(CACHE.get("#{key}#{number}"), number)
  end
end

def rails(key)
  items = { "#{key}a" => [1], "#{key}b" => Random.bytes(5000) }
  CACHE.write_multi(items)
  same(CACHE.read_multi(*items.keys), items)
  same(CACHE.write("#{key}a", 2, unless_exist: true, expires_in: 600), false)
  raise "the counter is off" if CACHE.increment("#{key}n", 5, expires_in: 600) != 5
  CACHE.delete_matched("#{key}*")
  same(CACHE.read("#{key}b"), nil)
end

# The library sends a count again if its connection breaks, so a count that is off is an error and not a wrong value.
def rack_attack(key)
  site = Rack::MockRequest.new(Rack::Attack.new(->(_) { [200, {}, []] }))
  statuses = Array.new(5) { site.get("/#{key}").status }
  raise statuses.inspect if statuses != [200, 200, 200, 429, 429]
end

$stdout.sync = true
$stdin.each_line do |line|
  send(JOB, line.chomp)
  puts "ok"
rescue StandardError => error
  puts "#{error.is_a?(Wrong) ? "wrong" : "error"} #{error.message.inspect}"
end

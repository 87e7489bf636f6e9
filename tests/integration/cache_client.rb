# SPDX-License-Identifier: BSD-3-Clause
# cache_client.rb HOST:PORT: Dalli with its default settings, as cache_clients.py drives it.
require "dalli"
require "logger"

Dalli.logger = Logger.new(nil)
client = Dalli::Client.new(ARGV[0])
$stdout.sync = true
$stdin.each_line do |line|
  command, *words = line.split
  if command == "set"
    puts client.set(*words) ? "ok" : "error not stored"
  else
    found = words.size == 1 ? { words[0] => client.get(words[0]) } : client.get_multi(*words)
    puts "ok #{words.map { |key| found[key] || "-" }.join(" ")}"
  end
rescue Dalli::DalliError, Timeout::Error => error
  puts "error #{error.class}: #{error.message.lines.first&.chomp}"
end

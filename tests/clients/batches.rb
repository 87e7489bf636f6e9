# SPDX-License-Identifier: BSD-3-Clause
# Prints whether Rails' call on several keys works, or is silently lost.
require "logger"
require "active_support/all"

cache = ActiveSupport::Cache.lookup_store(:redis_cache_store, url: "redis://127.0.0.1:6379")
items = { "rails:a" => 1, "rails:b" => 2 }
cache.write_multi(items)
puts "write_multi #{cache.read_multi(*items.keys) == items ? "works" : "silent"}"

<?php
// SPDX-License-Identifier: BSD-3-Clause
// Prints whether Laravel's call on several keys works, throws, or is silently lost.
require "Illuminate/Cache/autoload.php";
require "Illuminate/Redis/autoload.php";

$redis = new Illuminate\Redis\RedisManager(null, "phpredis", ["default" => ["host" => "127.0.0.1", "port" => 6379]]);
$store = new Illuminate\Cache\RedisStore($redis);
try {
    $store->putMany(["laravel:a" => "one", "laravel:b" => "two"], 600);
    echo "putMany ", $store->get("laravel:b") === "two" ? "works" : "silent", "\n";
} catch (RedisException) {
    echo "putMany error\n";
}

<?php
// SPDX-License-Identifier: BSD-3-Clause
// Prints what php-redis makes of each kind of transaction that a small store refuses, and whether the connection works afterwards.
$redis = new Redis;
$redis->connect("127.0.0.1", 6379, 20, null, 0, 20);
try {
    for ($key = 0; $redis->set("fill$key", str_repeat("x", 100000)); $key++);
} catch (RedisException) {
}
foreach ([["set", "other", "x"], ["set", "k", str_repeat("x", 2000000)], ["sadd", "k", "x"], ["set", "k", str_repeat("x", 1000000)]] as [$name, $key, $value]) {
    try {
        $redis->multi()->get("k")->$name($key, $value);
    } catch (RedisException $error) {
        echo strtok($error->getMessage(), " "), " ";
    }
    echo json_encode([$redis->exec(), $redis->ping()]), " ";
}

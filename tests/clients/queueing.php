<?php
// SPDX-License-Identifier: BSD-3-Clause
// Prints how php-redis reports each kind of command that a transaction cannot take, and whether the connection works afterwards.
$redis = new Redis;
$redis->connect("127.0.0.1", 6379, 20, null, 0, 20);
foreach ([["set", "other", "x"], ["set", "k", str_repeat("x", 2000000)], ["sadd", "k", "x"]] as [$name, $key, $value]) {
    try {
        echo $redis->multi()->get("k")->$name($key, $value) ? "queued " : "refused ";
    } catch (RedisException $error) {
        echo strtok($error->getMessage(), " "), " ";
    }
    echo $redis->discard() && $redis->ping(), " ";
}

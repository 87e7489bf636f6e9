<?php
// SPDX-License-Identifier: BSD-3-Clause
// Prints what php-redis' cluster client makes of transactions that fail, and the value that it reads after each.
[$client, $other] = [new RedisCluster(null, ["127.0.0.1:7379"]), new RedisCluster(null, ["127.0.0.1:7379"])];

function attempt($client, $name, $key, $value)
{
    try {
        echo json_encode($client->multi()->$name($key, $value)->exec());
    } catch (RedisClusterException) {
        echo "exception";
    }
    echo " ", $client->get("k"), " ";
}

$client->watch("k");
attempt($client, "set", "k", "1");
$client->watch("k");
$other->set("k", "2");
attempt($client, "set", "k", "3");
$client->watch("k");
attempt($client, "set", "{k}other", "x");
attempt($client, "sadd", "k", "x");
attempt($client, "set", "k", str_repeat("x", 2000000));
for ($key = 0; $other->set("fill$key", str_repeat("x", 100000)); $key++);
attempt($client, "set", "k", str_repeat("x", 1000000));
$client->watch("k");
attempt($client, "set", "k", str_repeat("x", 1000000));

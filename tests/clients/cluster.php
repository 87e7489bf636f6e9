<?php
// SPDX-License-Identifier: BSD-3-Clause
// The rounds of php-redis for cluster_drive.py. It makes a new client after an exception, as the next request to a web server does.
// With an argument, it uses no transactions.
$secure = getenv("CA") ? [0, 0, false, [getenv("LOGIN"), getenv("SECRET")], ["cafile" => getenv("CA")]] : [];
while ($line = fgets(STDIN)) {
    [$key, $value] = explode(" ", trim($line));
    try {
        $client ??= @new RedisCluster(null, explode(",", getenv("SEEDS")), ...$secure);
        $results = [@$client->set($key, $value), $argc > 1 ? @$client->incr($key) : @$client->multi()->incr($key)->exec()[0] ?? false,
                    @$client->get($key), @$client->eval(getenv("SCRIPT"), [$key], 1)];
        echo in_array(false, $results, true) ? "error " . json_encode($results) : "$results[2] $results[3]", "\n";
    } catch (Exception $error) {
        $client = null;
        echo "error ", trim($error->getMessage()), "\n";
    }
}

<?php
// SPDX-License-Identifier: BSD-3-Clause
// jobs.php HOST:PORT JOB: PHP's libraries, as drive.py runs them. Each round connects anew, as a page does.
require "Symfony/Component/Cache/autoload.php";
require "Illuminate/Cache/autoload.php";
require "Illuminate/Redis/autoload.php";

use Illuminate\Cache;
use Symfony\Component\Cache\Adapter;

[, $server, $job] = $argv;
[$host, $port] = explode(":", $server);
$login = http_build_query(["auth" => [getenv("LOGIN"), getenv("SECRET")]]);
set_error_handler(fn($number, $message) => error_reporting() & $number & ~E_DEPRECATED ? throw new ErrorException($message) : true);

// Some libraries report a broken connection as a miss.
function same($found, $expected)
{
    if ($found !== $expected)
        throw new ($found ? "DomainException" : "Exception")(substr(json_encode([$found, $expected]), 0, 200));
}

function sessions($key, $handler, $path, $locks = 0)
{
    session_abort();
    ini_set("session.save_handler", $handler);
    ini_set("session.save_path", $path);
    ini_set("redis.session.locking_enabled", $locks);
    for ($visit = 0; $visit < 3; $visit++) {
        session_id($key);
        session_start();
        same($_SESSION["visits"] ?? 0, $visit);
        $_SESSION["visits"] = $visit + 1;
        session_write_close();
    }
}

function symfony($cache, $clears)
{
    foreach (["a" => [1], "b" => str_repeat("x", 5000)] as $name => $value) {
        same($cache->get($name, fn($item) => [$item->expiresAfter(600), $value][1]), $value);
        same($cache->getItem($name)->get(), $value);
    }
    same($clears ? $cache->clear() : $cache->deleteItems(["a", "b"]), true);
    same($cache->hasItem("b"), false);
}

function laravel($key, $store)
{
    $cache = new Cache\Repository($store);
    $limiter = new Cache\RateLimiter($cache);
    same($cache->putMany(["a$key" => "one", "b$key" => [2]], 600), true);
    // php-memcached returns only the result of the last key, so a broken connection may show first as a miss here.
    same($cache->get("a$key"), "one");
    same($cache->get("b$key"), [2]);
    same($cache->add("a$key", "two", 600), false);
    for ($hits = 1; $hits < 4; $hits++)
        same($limiter->hit("hits$key", 600), $hits);
    $lock = $store->lock("lock$key", 600);
    same($lock->get(), true);
    if ($store instanceof Cache\RedisStore) { // Its locks are in another database, which the flush has to spare.
        $cache->flush();
        same($cache->get("a$key"), null);
    }
    same($store->lock("lock$key", 600)->get(), false);
    same($lock->release(), true);
}

// Its script keeps the window and the count in a hash.
function laravel_throttle($key, $redis)
{
    for ($jobs = 1; $jobs < 5; $jobs++)
        same($redis->throttle($key)->allow(3)->every(600)->block(0)->then(fn() => "run", fn() => "held"), $jobs <= 3 ? "run" : "held");
    same(array_keys($redis->hgetall($key)), ["start", "end", "count"]);
}

function redis_store($host, $port)
{
    $at = ["host" => "tls://$host", "port" => $port, "password" => [getenv("LOGIN"), getenv("SECRET")]];
    $manager = new Illuminate\Redis\RedisManager(null, "phpredis", ["default" => $at + ["database" => 0], "cache" => $at + ["database" => 1]]);
    return (new Cache\RedisStore($manager, "laravel", "cache"))->setLockConnection("default");
}

while ($key = trim(fgets(STDIN))) {
    try {
        match ($job) {
            "php_sessions" => sessions($key, "redis", "tls://$server?$login"),
            "php_locked_sessions" => sessions($key, "redis", "tls://$server?$login", 1),
            "symfony" => symfony(new Adapter\RedisAdapter(Adapter\RedisAdapter::createConnection("rediss://$server?$login"), $key), true),
            "laravel" => laravel($key, redis_store($host, $port)),
            "laravel_throttle" => laravel_throttle($key, redis_store($host, $port)->lockConnection()),
            "memcached_sessions" => sessions($key, "memcached", $server),
            "memcache_sessions" => sessions($key, "memcache", "tcp://$server"),
            "memcached_symfony" => symfony(new Adapter\MemcachedAdapter(Adapter\MemcachedAdapter::createConnection("memcached://$server"), $key), false),
            "memcached_laravel" => laravel($key, new Cache\MemcachedStore((new Cache\MemcachedConnector())->connect([["host" => $host, "port" => $port, "weight" => 1]]))),
        };
        fwrite(STDOUT, "ok\n"); // No session would start after an echo.
    } catch (Exception $error) {
        fwrite(STDOUT, ($error instanceof DomainException ? "wrong " : "error ") . json_encode($error->getMessage()) . "\n");
    }
}

<?php
// SPDX-License-Identifier: BSD-3-Clause
// cache_client.php HOST:PORT: PHP's sessions with their default settings, as cache_clients.py drives them. A key is a session.
set_error_handler(function ($number, $message) use (&$warning) {
    $warning ??= $message;
});
ini_set("session.save_handler", "memcached");
ini_set("session.save_path", $argv[1]);
while ($line = fgets(STDIN)) {
    $words = explode(" ", trim($line));
    $sets = array_shift($words) == "set";
    $warning = null;
    $answer = "ok";
    foreach ($sets ? [$words[0]] : $words as $key) {
        session_id($key);
        if (!session_start()) {
            $warning ??= "no session";
            break;
        }
        if ($sets) {
            $_SESSION["value"] = $words[1];
            session_write_close();
        } else {
            $answer .= " " . ($_SESSION["value"] ?? "-");
            session_abort();
        }
    }
    // not echo: no session starts after a page has output
    fwrite(STDOUT, ($warning ? "error $warning" : $answer) . "\n");
}

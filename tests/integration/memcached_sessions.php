<?php
// SPDX-License-Identifier: BSD-3-Clause
// memcached_sessions.php SECONDS HOST:PORT [NAME PASSWORD]: PHP's sessions, which speak the binary protocol; exits 0 when none loses a visit.
set_error_handler(function ($number, $message) {
    fwrite(STDERR, "$message\n");
    exit(1);
});
ini_set("session.save_handler", "memcached");
ini_set("session.save_path", $argv[2]);
if ($argc > 4) {
    ini_set("memcached.sess_sasl_username", $argv[3]);
    ini_set("memcached.sess_sasl_password", $argv[4]);
}
$until = microtime(true) + (float)$argv[1];
$rounds = 0;
do {
    session_id(session_create_id());
    for ($visits = 0; $visits < 5; $visits++) {
        session_start();
        if (($_SESSION["visits"] ?? 0) !== $visits)
            trigger_error("visit $visits finds " . var_export($_SESSION, true));
        $_SESSION["visits"] = $visits + 1;
        session_write_close();
        // one that changes nothing touches the session
        session_start();
        session_write_close();
    }
    session_start();
    session_destroy();
    $rounds++;
} while (microtime(true) < $until);
echo "$rounds rounds\n";

// SPDX-License-Identifier: BSD-3-Clause
// The rounds of go-redis for cluster_drive.py. Version 5 has no TLS for clusters.
package main

import (
	"fmt"
	"os"
	"strings"

	"gopkg.in/redis.v5"
)

func round(client *redis.ClusterClient, key, value string) string {
	set, incr, get := client.Set(key, value, 0), client.Incr(key), client.Get(key)
	script := client.Eval(os.Getenv("SCRIPT"), []string{key})
	for _, command := range []redis.Cmder{set, incr, get, script} {
		if command.Err() != nil {
			return fmt.Sprint("error ", command.Err())
		}
	}
	return fmt.Sprint(get.Val(), " ", script.Val())
}

func main() {
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: strings.Split(os.Getenv("SEEDS"), ",")})
	for {
		var key, value string
		if _, err := fmt.Scan(&key, &value); err != nil {
			return
		}
		fmt.Println(round(client, key, value))
	}
}

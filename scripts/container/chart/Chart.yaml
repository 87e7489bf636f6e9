# SPDX-License-Identifier: BSD-3-Clause
apiVersion: v2
name: godwit
description: An in-memory key-value cluster for Redis and memcached clients that grows, shrinks and fails over by itself
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.30.0-0" # for the sleep before a pod stops
keywords: [cache, key-value, redis, memcached]

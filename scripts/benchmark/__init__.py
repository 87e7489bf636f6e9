# SPDX-License-Identifier: BSD-3-Clause
"""What scripts/bench is made of: servers and generators, measured beside each other.
docs/reference/performance.md explains the results."""

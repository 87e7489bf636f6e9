# SPDX-License-Identifier: BSD-3-Clause
"""What `make lint`, `make verify` and `make check` need to know about the sources."""

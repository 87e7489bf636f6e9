# SPDX-License-Identifier: BSD-3-Clause
name: GCC 16
description: Makes conda-forge's GCC 16 the gcc of a container whose system has none. It builds against that system's libraries.
runs:
  using: composite
  steps:
    - uses: mamba-org/setup-micromamba@v2
      with:
        environment-name: gcc
        create-args: -c conda-forge gcc=16
        init-shell: none
    # conda's specs would add its own headers and libraries, and write their folder into every program as a run path.
    - shell: bash
      run: |
        prefix=$MAMBA_ROOT_PREFIX/envs/gcc
        rm "$prefix"/lib/gcc/*/*/conda.specs
        sed -i -E 's/ ?%\{!static:-rpath [^}]*\}//' "$prefix"/lib/gcc/*/*/specs
        if grep -F -- "-rpath $prefix" "$prefix"/lib/gcc/*/*/specs; then exit 1; fi
        printf '#!/bin/sh\nexec %s/bin/gcc --sysroot=/ "$@"\n' "$prefix" >/usr/local/bin/gcc
        chmod 755 /usr/local/bin/gcc

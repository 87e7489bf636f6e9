/* SPDX-License-Identifier: BSD-3-Clause */
/* Collects the options that say who gets in. */
#ifndef CONTROLPLANE_CONFIG_OPTIONS_GATE_H
#define CONTROLPLANE_CONFIG_OPTIONS_GATE_H

#include "controlplane/config/options.h"

/* Returns the gate of a node with these checked options. */
struct gate options_gate(const struct options *options);

#endif

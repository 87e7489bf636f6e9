/* SPDX-License-Identifier: BSD-3-Clause */
/* Values that are accepted, but were probably meant otherwise. They keep their meaning, since running nodes may rely on it, and get a
 * warning.
 */
#ifndef CONTROLPLANE_CONFIG_OPTION_DOUBT_H
#define CONTROLPLANE_CONFIG_OPTION_DOUBT_H

#include "controlplane/config/option_value.h"

/* What is doubtful about 'text', which was parsed to 'value', and what to write instead: a constant. NULL: nothing. */
const char *option_doubt(const struct option *option, const char *text, enum option_form form,
			 const void *value);

#endif

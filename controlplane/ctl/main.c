/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl: the operator's command line. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/dispatch.h"
#include "controlplane/ctl/global_options.h"
#include "controlplane/ctl/same_cluster.h"
#include "controlplane/util/standard_streams.h"

int main(int argc, char **argv)
{
	struct ctl ctl;
	enum ctl_exit code;

	standard_streams_fill();
	global_options_init(&ctl);
	if (global_options_take(&ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	ctl.is_redirected = !isatty(STDOUT_FILENO);
	ctl.may_find_playground = true;
	ctl.check_addresses = same_cluster_check;
	code = dispatch(&ctl, argc - 1, argv + 1);
	errno = 0;
	if (fflush(ctl.out) != 0 || ferror(ctl.out))
		return (int)command_fail(&ctl, CTL_ERROR, "cannot write the output%s%s",
					 errno ? ": " : "", errno ? strerror(errno) : "");
	return (int)code;
}

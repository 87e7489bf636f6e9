/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl: the operator's command line. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/addresses.h"
#include "controlplane/ctl/commands/dispatch.h"
#include "controlplane/ctl/global_options.h"
#include "controlplane/ctl/url_login.h"
#include "controlplane/util/standard_streams.h"

static enum ctl_exit run(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code;

	if (global_options_take(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	ctl->is_redirected = !isatty(STDOUT_FILENO);
	ctl->may_find_playground = true;
	addresses_init(ctl);
	code = dispatch(ctl, argc - 1, argv + 1);
	errno = 0;
	if (fflush(ctl->out) != 0 || ferror(ctl->out))
		return command_fail(ctl, CTL_ERROR, "cannot write the output%s%s",
				    errno ? ": " : "", errno ? strerror(errno) : "");
	return code;
}

int main(int argc, char **argv)
{
	char **words = url_login_hide_arguments(argc, argv);
	struct ctl ctl;
	enum ctl_exit code;

	standard_streams_fill();
	global_options_init(&ctl);
	ctl.words = words;
	code = words ? run(&ctl, argc, argv) : command_fail(&ctl, CTL_ERROR, "out of memory");
	free(words);
	return (int)code;
}

/* SPDX-License-Identifier: BSD-3-Clause */
/* The files of a node's TLS, as its options name them. */
#ifndef CONTROLPLANE_CONFIG_OPTIONS_TLS_H
#define CONTROLPLANE_CONFIG_OPTIONS_TLS_H

#include "controlplane/config/options.h"
#include "controlplane/util/tls_context.h"

/* The result borrows from 'options'. */
static inline struct tls_files options_tls_files(const struct options *options)
{
	return (struct tls_files){
		.certificate = { options->tls_certificate_file, "tls.certificate_file" },
		.key = { options->tls_key_file, "tls.key_file" },
		.authorities = { options->tls_client_ca_file, "tls.client_ca_file" },
		.is_server = true,
		.admits_anonymous = !options->tls_requires_client_certificates,
		.admits_tls_1_2 = options->tls_admits_1_2,
	};
}

#endif

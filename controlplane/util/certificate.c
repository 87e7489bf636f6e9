/* SPDX-License-Identifier: BSD-3-Clause */
/* The extensions are those that strict clients demand, such as Python from 3.13 on. */
#include "controlplane/util/certificate.h"

#include <openssl/ec.h>
#include <openssl/x509v3.h>
#include <string.h>

#define SERIAL_BITS 127
/* A certificate is valid from so long before it is made, because the clock of another host may be behind. */
#define EARLY_S 3600

static bool set_serial(X509 *x509)
{
	BIGNUM *number = BN_new();
	bool is_set = number && BN_rand(number, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) &&
		      BN_to_ASN1_INTEGER(number, X509_get_serialNumber(x509));

	BN_free(number);
	return is_set;
}

static bool add_extension(X509 *x509, X509 *issuer, int nid, const char *value)
{
	X509_EXTENSION *extension;
	X509V3_CTX context = { 0 };
	bool is_added;

	X509V3_set_ctx(&context, issuer, x509, NULL, NULL, 0);
	extension = X509V3_EXT_conf_nid(NULL, &context, nid, value);
	is_added = extension && X509_add_ext(x509, extension, -1);
	X509_EXTENSION_free(extension);
	return is_added;
}

static bool add_uses(X509 *x509, X509 *issuer, enum certificate_use use)
{
	if (!add_extension(x509, issuer, NID_subject_key_identifier, "hash"))
		return false;
	if (use == CERTIFICATE_AUTHORITY)
		return add_extension(x509, issuer, NID_basic_constraints,
				     "critical,CA:TRUE,pathlen:0") &&
		       add_extension(x509, issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
	return add_extension(x509, issuer, NID_authority_key_identifier, "keyid") &&
	       add_extension(x509, issuer, NID_basic_constraints, "critical,CA:FALSE") &&
	       add_extension(x509, issuer, NID_key_usage, "critical,digitalSignature") &&
	       add_extension(x509, issuer, NID_ext_key_usage,
			     use == CERTIFICATE_SERVER ? "serverAuth" : "clientAuth");
}

static bool add_hosts(X509 *x509, const struct certificate_request *request)
{
	GENERAL_NAMES *names = GENERAL_NAMES_new();
	bool is_good = names != NULL;

	for (uint32_t i = 0; is_good && i < request->host_count; i++) {
		ASN1_OCTET_STRING *address = a2i_IPADDRESS(request->hosts[i]);
		GENERAL_NAME *name = a2i_GENERAL_NAME(
			NULL, NULL, NULL, address ? GEN_IPADD : GEN_DNS, request->hosts[i], 0);

		ASN1_OCTET_STRING_free(address);
		is_good = name && sk_GENERAL_NAME_push(names, name) > 0;
		if (!is_good)
			GENERAL_NAME_free(name);
	}
	is_good = is_good && X509_add1_ext_i2d(x509, NID_subject_alt_name, names, 0, 0) == 1;
	GENERAL_NAMES_free(names);
	return is_good;
}

bool certificate_init(struct certificate *certificate, const struct certificate_request *request,
		      const struct certificate *authority)
{
	const struct certificate *signer = authority ? authority : certificate;
	X509 *x509 = X509_new();

	*certificate = (struct certificate){ x509, EVP_EC_gen("P-256") };
	return x509 && certificate->key && X509_set_version(x509, X509_VERSION_3) &&
	       set_serial(x509) && X509_gmtime_adj(X509_getm_notBefore(x509), -EARLY_S) &&
	       X509_time_adj_ex(X509_getm_notAfter(x509), request->days, 0, NULL) &&
	       X509_NAME_add_entry_by_NID(X509_get_subject_name(x509), NID_commonName,
					  MBSTRING_UTF8, (const unsigned char *)request->name, -1,
					  -1, 0) &&
	       X509_set_issuer_name(x509, X509_get_subject_name(signer->x509)) &&
	       X509_set_pubkey(x509, certificate->key) &&
	       add_uses(x509, signer->x509, request->use) &&
	       (request->host_count == 0 || add_hosts(x509, request)) &&
	       X509_sign(x509, signer->key, EVP_sha256()) > 0;
}

void certificate_fini(struct certificate *certificate)
{
	X509_free(certificate->x509);
	EVP_PKEY_free(certificate->key);
	*certificate = (struct certificate){ 0 };
}

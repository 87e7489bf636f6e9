/* SPDX-License-Identifier: BSD-3-Clause */
/* Lists the flags and value sizes that each operation accepts, and whether it writes. */
#include "dataplane/wire/wire_opcode.h"

#include "dataplane/wire/wire_date.h"

#define TTL WIRE_HAS_TTL
#define VERSION WIRE_HAS_VERSION
#define BY_CAS WIRE_BY_CAS
#define CLIENT WIRE_CLIENT_FLAGS
#define EXPIRY (WIRE_HAS_TTL | WIRE_TTL_SECONDS)
#define STORE (EXPIRY | CLIENT | WIRE_UPLOAD)
#define SWAP (VERSION | WIRE_KEEP_TTL)
#define TIMES (WIRE_WANTS_DATE | WIRE_WANTS_CLOCK)
#define ANY_SIZE UINT16_MAX

/* clang-format off */
const struct wire_opcode_rule wire_opcode_rules[WIRE_OPCODE_COUNT] = {
	/*                       flags allowed,             needed,  value min, max,  number,  writes, stores, returns */
	[WIRE_GET] =           { CLIENT | BY_CAS,           0,       0, 0,            0,       false,  false,  true },
	[WIRE_SET] =           { STORE,                     0,       0, ANY_SIZE,     0,       true,   true,   false },
	[WIRE_DELETE] =        { VERSION | BY_CAS,          0,       0, 0,            0,       true,   false,  false },
	[WIRE_ADD] =           { STORE,                     0,       0, ANY_SIZE,     0,       true,   true,   false },
	[WIRE_REPLACE] =       { STORE,                     0,       0, ANY_SIZE,     0,       true,   true,   false },
	[WIRE_CAS] =           { SWAP | STORE | BY_CAS,     VERSION, 0, ANY_SIZE,     0,       true,   true,   false },
	[WIRE_INCREMENT] =     { EXPIRY,                    0,       8, 16,           8,       true,   false,  false },
	[WIRE_APPEND] =        { 0,                         0,       0, ANY_SIZE,     0,       true,   false,  false },
	[WIRE_TOUCH] =         { EXPIRY | VERSION | BY_CAS, TTL,     0, 0,            0,       true,   false,  false },
	[WIRE_GET_AND_TOUCH] = { EXPIRY | CLIENT | BY_CAS,  TTL,     0, 0,            0,       true,   false,  true },
	[WIRE_EXISTS] =        { BY_CAS,                    0,       0, 0,            0,       false,  false,  false },
	[WIRE_TTL] =           { TIMES,                     0,       0, 0,            8,       false,  false,  false },
	[WIRE_GET_PART] =      { VERSION | CLIENT,          0,      8, 8,            0,       false,  false,  true },
	[WIRE_PUT_PART] =      { 0,                         0,       16, ANY_SIZE,    0,       false,  false,  false },
	[WIRE_FLUSH] =         { EXPIRY,                    0,       0, 1,            0,       true,   false,  false },
	[WIRE_COUNT] =         { VERSION | EXPIRY | BY_CAS, 0,      9, 17,           8,       true,   false,  false },
	[WIRE_PREPEND] =       { 0,                         0,       0, ANY_SIZE,     0,       true,   false,  false },
	[WIRE_RECALL] =        { 0,                         0,       24, 24,          8,       false,  false,  false },
	[WIRE_META] =          { SWAP | STORE | BY_CAS,     0,       24, ANY_SIZE,    12,      true,   false,  true },
	[WIRE_KEYS] =          { 0,                         0,       8, 258,          0,       false,  false,  false },
};
/* clang-format on */

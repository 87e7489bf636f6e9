/* SPDX-License-Identifier: BSD-3-Clause */
/* Defines the packets of memcached's binary protocol. The numbers are those of memcached 1.6.
 *
 * It has no state of its own, so any thread may use it.
 */
#ifndef DATAPLANE_MEMCACHED_MEMCACHED_BINARY_H
#define DATAPLANE_MEMCACHED_MEMCACHED_BINARY_H

#include <stdbool.h>
#include <stdint.h>

/* A packet is a header and a body: extras, key and value, in this order. Numbers are big-endian. */
#define BINARY_HEADER_SIZE 24u
#define BINARY_REQUEST 0x80u
#define BINARY_RESPONSE 0x81u

enum binary_offset {
	BINARY_AT_MAGIC = 0,
	BINARY_AT_OPCODE = 1,
	BINARY_AT_KEY_SIZE = 2,
	BINARY_AT_EXTRAS_SIZE = 4,
	/* The data type is ignored in requests, and 0 in responses. */
	BINARY_AT_DATA_TYPE = 5,
	/* The status is ignored in requests. */
	BINARY_AT_STATUS = 6,
	BINARY_AT_BODY_SIZE = 8,
	BINARY_AT_OPAQUE = 12,
	BINARY_AT_CAS = 16,
};

/* These are the opcodes of memcached 1.6. A final Q marks the quiet form, and K the one that
 * returns the key.
 */
enum binary_opcode {
	BINARY_GET = 0x00,
	BINARY_SET = 0x01,
	BINARY_ADD = 0x02,
	BINARY_REPLACE = 0x03,
	BINARY_DELETE = 0x04,
	BINARY_INCREMENT = 0x05,
	BINARY_DECREMENT = 0x06,
	BINARY_QUIT = 0x07,
	BINARY_FLUSH = 0x08,
	BINARY_GETQ = 0x09,
	BINARY_NOOP = 0x0a,
	BINARY_VERSION = 0x0b,
	BINARY_GETK = 0x0c,
	BINARY_GETKQ = 0x0d,
	BINARY_APPEND = 0x0e,
	BINARY_PREPEND = 0x0f,
	BINARY_STAT = 0x10,
	BINARY_SETQ = 0x11,
	BINARY_ADDQ = 0x12,
	BINARY_REPLACEQ = 0x13,
	BINARY_DELETEQ = 0x14,
	BINARY_INCREMENTQ = 0x15,
	BINARY_DECREMENTQ = 0x16,
	BINARY_QUITQ = 0x17,
	BINARY_FLUSHQ = 0x18,
	BINARY_APPENDQ = 0x19,
	BINARY_PREPENDQ = 0x1a,
	BINARY_TOUCH = 0x1c,
	BINARY_GAT = 0x1d,
	BINARY_GATQ = 0x1e,
	BINARY_SASL_LIST = 0x20,
	BINARY_SASL_AUTH = 0x21,
	BINARY_SASL_STEP = 0x22,
	BINARY_GATK = 0x23,
	BINARY_GATKQ = 0x24,
};

enum [[nodiscard]] binary_status {
	BINARY_OK = 0x00,
	BINARY_NOT_FOUND = 0x01,
	BINARY_EXISTS = 0x02,
	BINARY_TOO_LARGE = 0x03,
	BINARY_INVALID = 0x04,
	BINARY_NOT_STORED = 0x05,
	BINARY_NO_NUMBER = 0x06,
	BINARY_AUTH_FAILED = 0x20,
	BINARY_AUTH_GOES_ON = 0x21,
	BINARY_UNKNOWN_COMMAND = 0x81,
	BINARY_NO_MEMORY = 0x82,
	BINARY_NOT_SUPPORTED = 0x83,
	BINARY_INTERNAL_ERROR = 0x84,
	BINARY_TEMPORARY_FAILURE = 0x86,
};

/* A response needs these fields of its request. */
struct memcached_binary {
	uint32_t opaque;
	/* This is an enum binary_opcode, or an unknown one that the client has sent. */
	uint8_t opcode;
	/* A request that needs no operation is answered with this enum binary_status. */
	uint8_t status;
	bool wants_key;
};

#endif

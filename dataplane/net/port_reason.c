/* SPDX-License-Identifier: BSD-3-Clause */
/* Translates known error lines of DPDK 22.11 into advice for the operator. */
#include "dataplane/net/port_reason.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static const struct {
	const char *piece;
	const char *reason;
} reasons[] = {
	{ "DDP package",
	  "the card's firmware package is missing: install the one that has "
	  "/lib/firmware/intel/ice/ddp/ice.pkg (Debian: firmware-misc-nonfree), or set "
	  "data.port.args to safe-mode-support=1, which leaves it one queue" },
	{ "Expecting 'PA' IOVA mode", "it needs physical addresses, and DPDK was started with "
				      "virtual ones: run as root, without "
				      "the EAL argument --iova-mode" },
	{ "Expecting 'VA' IOVA mode", "it needs virtual addresses, and DPDK was started with "
				      "physical ones: switch the IOMMU on, "
				      "and leave out the EAL argument --iova-mode" },
	{ "group is not viable", "another device of its IOMMU group is in use by the kernel: bind "
				 "that one to vfio-pci, too" },
	{ "Device or resource busy", "another process uses it: stop that one first" },
	{ "DMA remapping failed",
	  "this process may not lock enough memory: run as root, or raise its limit ('ulimit -l "
	  "unlimited', LimitMEMLOCK=infinity in a systemd unit)" },
	{ "failed to select IOMMU type",
	  "the kernel offers no IOMMU for it: load the module vfio_iommu_type1" },
	{ "No Verbs device matches",
	  "the kernel's RDMA driver of the card is not loaded: 'modprobe mlx5_ib' (ConnectX-3: "
	  "mlx4_ib), and install ibverbs-providers" },
};

/* These lines report a failure without its cause, and are skipped. */
static const char *const general[] = {
	"Driver cannot attach the device",
	"Failed to attach device on primary process",
};

static bool is_general(const char *line, size_t size)
{
	for (size_t i = 0; i < sizeof(general) / sizeof(general[0]); i++) {
		if (memmem(line, size, general[i], strlen(general[i])))
			return true;
	}
	return false;
}

const char *port_reason(const char *lines, char *text, size_t size)
{
	const char *line, *end;

	text[0] = '\0';
	for (size_t i = 0; i < sizeof(reasons) / sizeof(reasons[0]); i++) {
		if (strstr(lines, reasons[i].piece)) {
			snprintf(text, size, "%s", reasons[i].reason);
			return text;
		}
	}
	for (line = lines; (end = strchr(line, '\n')); line = end + 1) {
		if (!is_general(line, (size_t)(end - line)))
			snprintf(text, size, "%.*s", (int)(end - line), line);
	}
	return text;
}

/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads a PCI card's driver, vendor and IOMMU group from /sys. */
#include "dataplane/net/host/port_pci.h"

#include <dirent.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define VENDOR_VIRTIO 0x1af4u
#define VENDOR_AMAZON 0x1d0fu
#define CLASS_BRIDGE 0x06u

/* Writes "folder/name", or an empty path if that does not fit. */
static void join(char path[PATH_MAX], const char *folder, const char *name)
{
	if (snprintf(path, PATH_MAX, "%s/%s", folder, name) >= PATH_MAX)
		path[0] = '\0';
}

/* Writes the last component of a symbolic link's target to 'text', or "" if there is no link. */
static void read_link(const char *folder, const char *name, char *text, size_t size)
{
	char path[PATH_MAX], target[PATH_MAX];
	const char *last;
	ssize_t length;

	join(path, folder, name);
	length = readlink(path, target, sizeof(target) - 1);
	target[length < 0 ? 0 : length] = '\0';
	last = strrchr(target, '/');
	snprintf(text, size, "%.*s", (int)size - 1, last ? last + 1 : target);
}

/* Reads the first word of a file, "" without one. */
static void read_word(const char *folder, const char *name, char text[32])
{
	char path[PATH_MAX];
	FILE *file;

	join(path, folder, name);
	file = fopen(path, "re");
	if (!file || fscanf(file, "%31s", text) != 1)
		text[0] = '\0';
	if (file)
		fclose(file);
}

static long read_number(const char *folder, const char *name, long otherwise)
{
	char text[32];

	read_word(folder, name, text);
	return text[0] ? strtol(text, NULL, 0) : otherwise;
}

static enum port_pci_owner owner_by_driver(const char *driver)
{
	if (strncmp(driver, "vfio-", 5) == 0)
		return PORT_PCI_VFIO;
	if (strncmp(driver, "uio_", 4) == 0 || strcmp(driver, "igb_uio") == 0)
		return PORT_PCI_UIO;
	return strncmp(driver, "mlx", 3) == 0 ? PORT_PCI_SHARED : PORT_PCI_KERNEL;
}

static bool is_under_netvsc(const char *folder)
{
	char pattern[PATH_MAX], driver[32] = "";
	glob_t masters;

	join(pattern, folder, "net/*/master/device");
	if (glob(pattern, 0, NULL, &masters) == 0)
		read_link(masters.gl_pathv[0], "driver", driver, sizeof(driver));
	globfree(&masters);
	return strcmp(driver, "hv_netvsc") == 0;
}

/* ---- the group ---- */

/* Returns whether this device keeps vfio from using its IOMMU group. Bridges and devices bound to
 * pci-stub do not.
 */
static bool is_held_by_kernel(const char *folder, char driver[32])
{
	read_link(folder, "driver", driver, 32);
	return driver[0] != '\0' && strcmp(driver, "pci-stub") != 0 &&
	       owner_by_driver(driver) != PORT_PCI_VFIO &&
	       (unsigned long)read_number(folder, "class", 0) >> 16 != CLASS_BRIDGE;
}

/* Looks for another device in the card's IOMMU group that a kernel driver holds. */
static void find_sibling(struct port_pci *pci, const char *folder, const char *address)
{
	char group[PATH_MAX], sibling[PATH_MAX];
	const struct dirent *entry;
	DIR *devices;

	join(group, folder, "iommu_group/devices");
	devices = opendir(group);
	while (devices && !pci->sibling[0] && (entry = readdir(devices))) {
		join(sibling, group, entry->d_name);
		if (entry->d_name[0] != '.' && strcmp(entry->d_name, address) != 0 &&
		    is_held_by_kernel(sibling, pci->sibling_driver))
			snprintf(pci->sibling, sizeof(pci->sibling), "%.15s", entry->d_name);
	}
	if (devices)
		closedir(devices);
}

/* Returns whether this process can learn physical addresses. Without the privilege, pagemap shows
 * every page frame as 0.
 */
static bool sees_physical(void)
{
	const uint64_t frame_mask = ((uint64_t)1 << 55) - 1;
	uint64_t entry = 1;
	off_t at = (off_t)((uintptr_t)&entry / (uintptr_t)sysconf(_SC_PAGESIZE) * sizeof(entry));
	int fd = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
	bool sees = fd >= 0 && pread(fd, &entry, sizeof(entry), at) == (ssize_t)sizeof(entry) &&
		    (entry & frame_mask) != 0;

	if (fd >= 0)
		close(fd);
	return sees;
}

bool port_pci_read(struct port_pci *pci, const char *root, const char *address)
{
	char devices[PATH_MAX], folder[PATH_MAX], word[32];

	*pci = (struct port_pci){ .numa_node = -1 };
	join(devices, root, "sys/bus/pci/devices");
	join(folder, devices, address);
	if (access(folder, F_OK) != 0)
		return false;
	read_link(folder, "driver", pci->driver, sizeof(pci->driver));
	read_link(folder, "iommu_group", pci->group, sizeof(pci->group));
	pci->owner = owner_by_driver(pci->driver);
	pci->numa_node = (int)read_number(folder, "numa_node", -1);
	pci->is_virtio = read_number(folder, "vendor", 0) == VENDOR_VIRTIO;
	pci->is_ena = read_number(folder, "vendor", 0) == VENDOR_AMAZON;
	pci->lacks_interrupts = strcmp(pci->driver, "uio_pci_generic") == 0 &&
				(pci->is_ena || read_number(folder, "irq", -1) == 0);
	pci->is_under_netvsc = is_under_netvsc(folder);
	read_word(root, "sys/module/vfio/parameters/enable_unsafe_noiommu_mode", word);
	pci->has_no_iommu = pci->owner == PORT_PCI_VFIO && word[0] == 'Y';
	read_word(folder, "iommu_group/name", word);
	pci->is_group_unsafe = strcmp(word, "vfio-noiommu") == 0;
	find_sibling(pci, folder, address);
	pci->sees_physical = sees_physical();
	return true;
}

bool port_pci_needs_physical(const struct port_pci *pci)
{
	return pci->owner == PORT_PCI_UIO ||
	       (pci->owner == PORT_PCI_VFIO &&
		(pci->has_no_iommu || (pci->is_virtio && pci->sees_physical)));
}

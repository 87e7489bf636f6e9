/* SPDX-License-Identifier: BSD-3-Clause */
/* The bus carries datagrams and channels between the control threads of nodes, encrypted and authenticated with the cluster's key.
 *
 * It does not know what the messages mean. Its user decides whom it admits.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_BUS_CONTRACT_H
#define CONTROLPLANE_BUS_CONTRACT_H

#include "controlplane/bus/bus_channel.h"
#include "controlplane/bus/bus_cipher.h"
#include "controlplane/bus/bus_close.h"
#include "controlplane/bus/bus_crypto.h"
#include "controlplane/bus/bus_greeting.h"
#include "controlplane/bus/bus_transport.h"

#endif

/* SPDX-License-Identifier: BSD-3-Clause */
/* The HTTP interface for operators: routes, JSON, metrics and the status page.
 *
 * A route reads its request, calls one of the folders below, and writes the reply. Rules about the cluster do not belong here.
 *
 * Other folders may include this header, or those that it includes. Only the control thread calls them, unless a header says otherwise.
 */
#ifndef CONTROLPLANE_ADMIN_CONTRACT_H
#define CONTROLPLANE_ADMIN_CONTRACT_H

#include "controlplane/admin/http/admin_http.h"
#include "controlplane/admin/routes/admin_routes.h"
#include "controlplane/admin/http/admin_stand_in.h"
#include "controlplane/admin/routes/cluster_routes.h"
#include "controlplane/admin/routes/inspection.h"
#include "controlplane/admin/routes/item_routes.h"
#include "controlplane/admin/routes/migration_routes.h"
#include "controlplane/admin/node_history.h"
#include "controlplane/admin/node_probes.h"
#include "controlplane/admin/routes/security_routes.h"
#include "controlplane/admin/status_page.h"

#endif

/* SPDX-License-Identifier: BSD-3-Clause */
/* Has the data plane test the network card and its queues, and logs the results. */
#include "controlplane/health/queue_watch.h"

#define ERROR_SIZE 512u

static void look_after_resets(struct queue_watch *watch, struct dataplane *dataplane)
{
	char error[ERROR_SIZE] = "";
	int result = dataplane_port_restarted(dataplane, error, sizeof(error));

	if (result > 0)
		log_warning(watch->log, "port", "the network card was reset, and is set up again");
	else if (result < 0 && !watch->is_failing)
		log_error(watch->log, "port",
			  "the network card was reset, and cannot be set up again yet: nobody "
			  "reaches "
			  "this node",
			  "reason=\"%s\"", error);
	watch->is_failing = result < 0;
}

static void tell_steering(const struct queue_watch *watch, const struct dataplane *dataplane)
{
	struct dataplane_port_status port;

	dataplane_port_status(dataplane, &port);
	log_info(watch->log, "port",
		 "the network card now chooses the queue of a packet in another way",
		 "device=%s steering=%s", port.device, dataplane_steered_by(&port));
}

void queue_watch_look(struct queue_watch *watch, struct dataplane *dataplane,
		      const struct dataplane_link *link)
{
	look_after_resets(watch, dataplane);
	switch (dataplane_try_queues(dataplane, link)) {
	case DATAPLANE_QUEUES_FINE:
		break;
	case DATAPLANE_QUEUES_DEAD:
		log_warning(
			watch->log, "port",
			"the network card has fewer working queues than its driver says: workers "
			"without one send by those of others, which costs speed",
			"device=%s", link->device);
		break;
	case DATAPLANE_QUEUES_MIXED:
		if (!watch->told_mixed)
			log_info(watch->log, "port",
				 "the network card spreads packets over the workers without regard "
				 "to their ports: they are passed on, which costs speed",
				 "device=%s", link->device);
		watch->told_mixed = true;
		break;
	case DATAPLANE_QUEUES_STEERED_ANEW:
		tell_steering(watch, dataplane);
		break;
	case DATAPLANE_QUEUES_LOST:
		log_warning(
			watch->log, "port",
			"the network card loses what is sent to some workers: it is set up again "
			"with fewer queues, and workers without one get their packets from "
			"others, which costs speed",
			"device=%s", link->device);
		break;
	case DATAPLANE_QUEUES_CUT:
		log_warning(
			watch->log, "port",
			"packets to some UDP ports of this node do not arrive, and not because of "
			"its network card: check the firewalls between it and the other nodes; "
			"each worker needs its port",
			"device=%s", link->device);
		break;
	}
}

/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells cppcheck, which reads no headers of libraries, what their lists and loops are. `make lint` puts this file in front of every other one;
 * nothing includes it.
 */
#ifndef TESTS_CPPCHECK_NOTES_H
#define TESTS_CPPCHECK_NOTES_H

#define TAILQ_HEAD(name, type)                                                                     \
	struct name {                                                                              \
		struct type *tqh_first;                                                            \
	}
#define TAILQ_ENTRY(type)                                                                          \
	struct {                                                                                   \
		struct type *tqe_next;                                                             \
	}
#define TAILQ_FOREACH(item, head, link)                                                            \
	for (item = (head)->tqh_first; item; item = item->link.tqe_next)
#define json_array_foreach(array, index, value)                                                    \
	for (index = 0; (value = json_array_get(array, index)) != NULL; index++)

#endif

/* SPDX-License-Identifier: BSD-3-Clause */
/* Keeps the login of a URL out of the list of processes and out of messages. The login is all between
 * "://" and the last '@', because a single word there may be a password too.
 */
#ifndef CONTROLPLANE_CTL_URL_LOGIN_H
#define CONTROLPLANE_CTL_URL_LOGIN_H

/* If 'url' has a login, this overwrites it with stars wherever 'text' has it before an '@'. 'url' may
 * be NULL.
 */
void url_login_hide(char *text, const char *url);

/* Points 'argv' at copies of its words, and hides the logins in the originals, which other accounts
 * can read. Returns a list of the copies that ends with NULL, or NULL without memory. One free()
 * releases the list and the copies.
 */
char **url_login_hide_arguments(int argc, char **argv);

#endif

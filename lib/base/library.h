// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Loads rarely needed shared libraries on first use. An agent is started for every action, and each
 * linked library adds up to 1.5 ms to every start. Usage:
 *
 *     #define FUNCTIONS(USE) USE(SSL_new) USE(SSL_free)
 *     static struct {
 *         FUNCTIONS(LIBRARY_MEMBER)
 *     } ssl;
 *     static struct library libssl = {
 *         .file = "libssl.so.3", .names = LIBRARY_NAMES(FUNCTIONS), .functions = &ssl};
 */
#ifndef RHA_LIB_BASE_LIBRARY_H
#define RHA_LIB_BASE_LIBRARY_H

struct library {
    const char *file;         /* File name for dlopen(3). */
    const char *const *names; /* NULL-terminated list of function names. */
    void *functions;          /* Receives the function pointers, in the same order. */
    bool is_loaded;
};

#define LIBRARY_MEMBER(function) typeof(function) *function;
#define LIBRARY_NAME(function)   #function,
#define LIBRARY_NAMES(functions) ((const char *const[]){functions(LIBRARY_NAME) nullptr})

/*
 * Loads the library unless it is loaded already. This function is thread-safe. Returns false if the
 * library is not installed or lacks one of the functions.
 */
bool library_load(struct library *library);

#endif

// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Loads shared libraries with dlopen(3). POSIX guarantees that function pointers and data pointers
 * have the same size.
 */
#include "lib/base/library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

static bool load(const struct library *library)
{
    void *handle = dlopen(library->file, RTLD_NOW);
    char *pointers = library->functions;

    if (!handle)
        return false;
    for (size_t i = 0; library->names[i]; i++) {
        void *symbol = dlsym(handle, library->names[i]);

        if (!symbol)
            return false;
        memcpy(pointers + i * sizeof(symbol), &symbol, sizeof(symbol));
    }
    return true;
}

bool library_load(struct library *library)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    bool is_loaded;

    pthread_mutex_lock(&lock);
    if (!library->is_loaded)
        library->is_loaded = load(library);
    is_loaded = library->is_loaded;
    pthread_mutex_unlock(&lock);
    return is_loaded;
}

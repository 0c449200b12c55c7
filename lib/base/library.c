// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Loads a shared library on first use, by dlopen(3). POSIX has a pointer to a function in the size
 * of one to data.
 */
#include "lib/base/library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

static bool load(const struct library *library)
{
    void *handle = dlopen(library->file, RTLD_NOW);
    char *to = library->functions;

    for (size_t i = 0; handle && library->names[i]; i++) {
        void *found = dlsym(handle, library->names[i]);

        if (!found)
            return false;
        memcpy(to + i * sizeof(found), &found, sizeof(found));
    }
    return handle;
}

bool library_load(struct library *library)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    bool is_loaded;

    pthread_mutex_lock(&lock);
    is_loaded = library->is_loaded = library->is_loaded || load(library);
    pthread_mutex_unlock(&lock);
    return is_loaded;
}

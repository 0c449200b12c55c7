// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The two products that the agents run, Redis and Valkey, with the names of their programs, users
 * and files. docs/platforms.md has the sources.
 */
#ifndef RHA_LIB_HA_RESOURCE_PRODUCT_H
#define RHA_LIB_HA_RESOURCE_PRODUCT_H

enum product_id {
    PRODUCT_REDIS,
    PRODUCT_VALKEY,
    PRODUCT_COUNT
};

enum product_program {
    PROGRAM_SERVER,
    PROGRAM_SENTINEL,
    PROGRAM_CLIENT,
    PROGRAM_RDB_CHECKER,
    PROGRAM_COUNT
};

struct product {
    /* The name of the user, the group, and the directories in /etc, /var/lib and /var/log. */
    const char *name;
    const char *programs[PROGRAM_COUNT];
    const char *configs[3]; /* The default configuration is the first of these that exists. */
    const char *run_dir;
    const char *server_units[2]; /* The systemd service on Debian, and on RHEL. */
    const char *sentinel_unit;
};

extern const struct product products[PRODUCT_COUNT];

#define for_each_product(each)                                                                     \
    for (const struct product *each = products; each < products + PRODUCT_COUNT; each++)

/*
 * Identifies a server or Sentinel by the contents of its executable, because distributions install
 * Valkey under the names of Redis. The result is Redis if `binary` is NULL or cannot be read.
 */
const struct product *product_of(const char *binary);

/* Returns the product that has a program with this file name, or NULL. */
const struct product *product_with_program(enum product_program program, const char *name);

/*
 * Returns the path of the program in the standard directories, or NULL if neither product has it
 * there. That of `preferred` comes first. The result is valid until the process exits.
 */
const char *product_find_program(const struct product *preferred, enum product_program program);

/* Returns the program that an agent runs if its parameter `binary` is not set, or NULL. */
const char *product_default_program(enum product_program program);

/* Returns the name of the client that is installed, or else that of the client of `preferred`. */
const char *product_client(const struct product *preferred);

/*
 * Returns the path of the client or the RDB checker for this server, or NULL if there is none. One
 * that is installed beside the server comes first. The caller frees the path.
 */
char *product_find_tool(const char *binary, enum product_program program);

/*
 * Returns the configuration file of this server if the parameter `config` is not set, or NULL if
 * there is none. Valkey can replace Redis, so it uses the file of Redis if it has none of its own.
 */
const char *product_default_config(const char *binary);

/* Returns true if product_default_config() could return this path, which may be NULL. */
bool product_is_default_config(const char *path);

/*
 * Returns the user that the server runs as. This is `param` if it is set. Otherwise it is the user
 * that goes with the default configuration or, without one, with the server. If only that of the
 * other product exists, it is that one. The lookup may query a directory service, so a recurring
 * monitor must not call this.
 */
const char *server_user(const char *param, const char *binary);

/* Returns the distribution's directory for the sockets and PID files of a server with this user. */
const char *product_run_dir(const char *user, const char *binary);

#endif

// SPDX-License-Identifier: GPL-2.0-or-later
/* The sizes that several directories share. The size of a string includes its NUL. */
#ifndef RHA_LIB_BASE_SIZES_H
#define RHA_LIB_BASE_SIZES_H

#include <stdint.h>

#define MB (INT64_C(1) << 20)

/* A CPG group can have no more nodes. Epochs are numbered with this, so it must never change. */
#define NODES_MAX 128

#define NODE_NAME_SIZE 256 /* Corosync and Pacemaker allow 255 characters. */
#define NODE_NAME_SCAN "%255s"
/*
 * The epoch file has room only for this much of a name. The election uses such names too, because
 * they break ties, on which all releases must agree.
 */
#define NODE_SHORT_NAME_SIZE 64

#define HOST_SIZE      256 /* A host name or a numeric address. */
#define HOST_PORT_SIZE (HOST_SIZE + 8)

#define CONFIG_FILE_MAX MB /* Bytes of a configuration file that is searched or copied. */

#endif

// The part of the precompiled header that users of the admin client add.
#pragma once

#include "lib/kafka/client/admin.h"
#include "lib/kafka/client/cluster_client.h"

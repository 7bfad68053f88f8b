// The part of the precompiled header that broker/server adds: the headers that most request handlers include.
#pragma once

#include "broker/controller/controller.h"
#include "broker/replica/partition.h"
#include "broker/replica/partition_registry.h"
#include "broker/server/error_mapping.h"
#include "broker/server/request_context.h"
#include "broker/server/services.h"

// The part of the precompiled header that the operator's tests add: the simulated API server and cluster.
#pragma once

#include "tests/operator/cluster_fixture.h"

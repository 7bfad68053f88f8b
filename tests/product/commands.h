// The commands that every scenario has: edits of objects, the tool, waiting, and the faults. README.md lists them.
#pragma once

#include "tests/product/script.h"

namespace dohle::product {

void AddGeneralCommands(Script& script);

}  // namespace dohle::product

// Implements AllExtensions() of script.h.

#include "tests/product/cluster/commands.h"
#include "tests/product/promises/commands.h"
#include "tests/product/script.h"

namespace dohle::product {

std::vector<Extension> AllExtensions() {
  return {&promises::AddPromises, &AddKafkaCommands, &AddKubernetesCommands, &AddLoopCommands,
          &AddNodeCommands,       &AddZoneCommands,  &AddAdmissionCommands};
}

}  // namespace dohle::product

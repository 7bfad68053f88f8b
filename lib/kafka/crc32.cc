#include "lib/kafka/crc32.h"

#include <zlib.h>

namespace dohle::kafka {

uint32_t Crc32Extend(uint32_t crc, std::string_view data) {
  if (data.empty()) return crc;  // zlib would reset the checksum if the pointer is null.
  return static_cast<uint32_t>(crc32_z(crc, reinterpret_cast<const Bytef*>(data.data()), data.size()));
}

}  // namespace dohle::kafka

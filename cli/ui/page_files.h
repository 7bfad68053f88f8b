// Gives access to the text files that the build embeds in the program. CMakeLists.txt lists them.
#pragma once

#include <span>

namespace dohle::ui {

struct PageFile {
  const char* name;  // The name of the file without its directory, such as "page.css".
  const char* text;
};

std::span<const PageFile> PageFiles();

}  // namespace dohle::ui

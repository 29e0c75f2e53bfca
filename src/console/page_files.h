// The files of page/, as they were when the program was built.
#pragma once

#include <span>
#include <string_view>

namespace cairn::console {

struct PageFile {
  std::string_view name;  // "index.html"
  std::string_view content;
};

// Returns all files. cmake/EmbedFiles.cmake generates the definition.
std::span<const PageFile> PageFiles();

}  // namespace cairn::console

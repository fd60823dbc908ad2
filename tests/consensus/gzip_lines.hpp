// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads a text file that is compressed with gzip.

#include <array>
#include <filesystem>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <zlib.h>

namespace coterie::test {

/// Returns the lines of the file. Throws if the file is missing, damaged or truncated.
[[nodiscard]] inline std::vector<std::string> gzip_lines(const std::filesystem::path& path) {
    const std::unique_ptr<gzFile_s, int (*)(gzFile)> file(gzopen(path.string().c_str(), "rb"),
                                                          gzclose);
    if (file == nullptr) throw std::runtime_error("cannot open " + path.string());
    std::stringstream text;
    constexpr unsigned block_size = 1U << 14;
    std::array<char, block_size> block{};
    for (int size = 0; (size = gzread(file.get(), block.data(), block_size)) > 0;)
        text.write(block.data(), size);
    // gzread reports a truncated file as a normal end, so the status has to be asked for.
    int status = Z_OK;
    const char* const reason = gzerror(file.get(), &status);
    if (status != Z_OK) throw std::runtime_error(reason);
    std::vector<std::string> lines;
    for (std::string line; std::getline(text, line);) lines.push_back(line);
    return lines;
}

}  // namespace coterie::test

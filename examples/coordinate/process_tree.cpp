// SPDX-License-Identifier: BSL-1.0
#include "coordinate/process_tree.hpp"

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <system_error>
#include <vector>

#include <sys/types.h>
#include <unistd.h>
#ifdef __linux__
#include <linux/prctl.h>
#include <sys/prctl.h>
#endif

namespace coordinate {

void adopt_orphans() {
#ifdef __linux__
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
#endif
}

std::vector<pid_t> descendants(const std::function<bool(pid_t)>& is_spared) {
    std::vector<pid_t> all{::getpid()};
    for (std::size_t i = 0; i < all.size(); ++i) {
        // Each thread has its own children. A process may end at any moment, so an error only ends its list.
        std::error_code error;
        for (std::filesystem::directory_iterator
                 thread("/proc/" + std::to_string(all[i]) + "/task", error),
             end;
             thread != end; thread.increment(error)) {
            std::ifstream list(thread->path() / "children");
            for (pid_t child = 0; list >> child;)
                if (!is_spared(child)) all.push_back(child);
        }
    }
    all.erase(all.begin());
    return all;
}

}  // namespace coordinate

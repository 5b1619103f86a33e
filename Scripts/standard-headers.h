// Each of BoringSSL's 280 C++ files includes these, and parsing them takes half of its build time.
// With the flags in setup.sh, clang parses them once, as the module of standard-headers.modulemap.
#include <algorithm>
#include <array>
#include <iterator>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

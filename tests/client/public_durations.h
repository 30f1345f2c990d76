// Lists the duration fields and parameters of the public headers by scanning their text. Relies on
// the layout that clang-format gives them.
#ifndef TENURE_TESTS_CLIENT_PUBLIC_DURATIONS_H_
#define TENURE_TESTS_CLIENT_PUBLIC_DURATIONS_H_

#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace tenure::durations_test {

// Adds "Class::field" and "Class::Function(parameter)" for each duration in the header.
inline void AddDurations(std::ifstream header, std::set<std::string>* found) {
  std::string owner;     // "Class::", or empty outside of a class
  std::string function;  // the most recently declared function
  std::string previous;  // the previous line
  bool internal = false;
  bool hidden = false;
  for (std::string line; std::getline(header, line);) {
    if (line.starts_with("namespace ")) internal = absl::StrContains(line, "internal");
    // A namespace with a one-line body ends in a bare "}", because clang-format adds no comment
    // there.
    if (line.starts_with("}  // namespace") || (line == "}" && previous.starts_with("class "))) {
      internal = false;
    }
    previous = line;
    line = line.substr(0, line.find("//"));
    const std::vector<std::string> words =
        absl::StrSplit(line, absl::ByAnyChar(" (),;/*&{"), absl::SkipEmpty());
    if (words.empty() || internal) continue;
    if (line.starts_with("class ") || line.starts_with("struct ")) {
      if (!line.ends_with(";")) owner = words[1] + "::";
    }
    if (line == "};") owner.clear();
    if (line == "};" || line == " public:" || line == " private:") hidden = line == " private:";
    const std::size_t indent = line.find_first_not_of(' ');
    const bool declares = indent == (owner.empty() ? 0 : 2);
    const std::size_t open = line.find('(');
    if (declares && open != std::string::npos) {
      const std::size_t begin = line.rfind(' ', open) + 1;
      function = line.substr(begin, open - begin);
    }
    for (std::size_t i = 0; i + 1 < words.size() && !hidden; ++i) {
      if (words[i] != "absl::Duration" && words[i] != "DurationArg") continue;
      const std::string& name = words[i + 1];
      // A parameter follows "(" or ",", or begins a line that continues a declaration.
      const std::string typed = absl::StrCat(words[i], " ");
      if (absl::StrContains(line, "(" + typed) || absl::StrContains(line, ", " + typed) ||
          (i == 0 && indent > 4)) {
        found->insert(absl::StrCat(owner, function, "(", name, ")"));
      } else if (i == 0 && declares && absl::StrContains(line, typed + name) &&
                 !absl::StrContains(line, name + "(")) {
        found->insert(owner + name);
      }
    }
  }
}

inline std::set<std::string> PublicDurations(const std::string& directory) {
  std::set<std::string> found;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory)) {
    if (entry.is_regular_file()) AddDurations(std::ifstream(entry.path()), &found);
  }
  return found;
}

}  // namespace tenure::durations_test

#endif  // TENURE_TESTS_CLIENT_PUBLIC_DURATIONS_H_

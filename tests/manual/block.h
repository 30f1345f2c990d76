// Reads the manual's blocks while a test runs. blocks.cmake provides those that a test compiles.
#ifndef TENURE_TESTS_MANUAL_BLOCK_H_
#define TENURE_TESTS_MANUAL_BLOCK_H_

#include <cstdio>
#include <map>
#include <mutex>
#include <stdexcept>
#include <string>

namespace tenure::manual {

// The text of the block with that name. Throws unless the manual has exactly one. Only the first
// call for a name starts a process.
inline std::string Block(const std::string& name) {
  static std::mutex mutex;
  static std::map<std::string, std::string> texts;
  const std::lock_guard lock(mutex);
  if (texts.contains(name)) return texts[name];

  const std::string command = "'" TENURE_SOURCE_DIR "/tests/manual/block.sh' " + name;
  std::FILE* const output = popen(command.c_str(), "re");  // NOLINT(bugprone-command-processor)
  if (output == nullptr) throw std::runtime_error("cannot start " + command);
  std::string text;
  for (int c = std::getc(output); c != EOF; c = std::getc(output)) text += static_cast<char>(c);
  if (pclose(output) != 0) throw std::runtime_error(command + " failed; see its message above");
  return texts[name] = text;
}

}  // namespace tenure::manual

#endif  // TENURE_TESTS_MANUAL_BLOCK_H_

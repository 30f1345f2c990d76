// Sets an environment variable for the life of an object. For tests without other threads.
#ifndef TENURE_TESTS_CONFIG_SCOPED_VARIABLE_H_
#define TENURE_TESTS_CONFIG_SCOPED_VARIABLE_H_

#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

namespace tenure::for_testing {

class ScopedVariable {
 public:
  ScopedVariable(std::string name, const std::string& value) : name_(std::move(name)) {
    if (const char* const earlier = std::getenv(name_.c_str())) earlier_ = earlier;
    setenv(name_.c_str(), value.c_str(), 1);
  }
  ScopedVariable(const ScopedVariable&) = delete;
  ScopedVariable& operator=(const ScopedVariable&) = delete;
  ~ScopedVariable() {
    if (earlier_.has_value()) {
      setenv(name_.c_str(), earlier_->c_str(), 1);
    } else {
      unsetenv(name_.c_str());
    }
  }

 private:
  const std::string name_;
  std::optional<std::string> earlier_;
};

}  // namespace tenure::for_testing

#endif  // TENURE_TESTS_CONFIG_SCOPED_VARIABLE_H_

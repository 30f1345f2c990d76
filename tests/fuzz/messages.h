// Generates protobuf messages with random contents.
#ifndef TENURE_TESTS_FUZZ_MESSAGES_H_
#define TENURE_TESTS_FUZZ_MESSAGES_H_

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "google/protobuf/descriptor.h"
#include "google/protobuf/message.h"

namespace tenure::fuzz {

class Filler {
 public:
  explicit Filler(std::uint64_t seed) : random_(seed) {}

  void Fill(google::protobuf::Message* message) {
    const google::protobuf::Descriptor* const descriptor = message->GetDescriptor();
    for (int i = 0; i < descriptor->field_count(); ++i) {
      const google::protobuf::FieldDescriptor* const field = descriptor->field(i);
      const google::protobuf::OneofDescriptor* const one = field->containing_oneof();
      if (one != nullptr && Below(static_cast<unsigned>(one->field_count())) != 0) continue;
      for (std::uint64_t n = field->is_repeated() ? Below(3) : Below(4) != 0; n > 0; --n) {
        Fill(message, field);
      }
    }
  }

 private:
  std::uint64_t Below(std::uint64_t limit) { return random_() % limit; }
  std::uint64_t Number() { return Below(2) == 0 ? Below(4) : random_() >> Below(64); }

  void Fill(google::protobuf::Message* to, const google::protobuf::FieldDescriptor* field) {
    using google::protobuf::FieldDescriptor;
    const google::protobuf::Reflection* const by = to->GetReflection();
    const bool many = field->is_repeated();
    const auto put = [&](auto add, auto set, const auto& value) {
      many ? (by->*add)(to, field, value) : (by->*set)(to, field, value);
    };
    using R = google::protobuf::Reflection;
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_UINT64:
        return put(&R::AddUInt64, &R::SetUInt64, Number());
      case FieldDescriptor::CPPTYPE_INT64:
        return put(&R::AddInt64, &R::SetInt64, static_cast<std::int64_t>(Number()));
      case FieldDescriptor::CPPTYPE_UINT32:
        return put(&R::AddUInt32, &R::SetUInt32, static_cast<std::uint32_t>(Number()));
      case FieldDescriptor::CPPTYPE_BOOL:
        return put(&R::AddBool, &R::SetBool, Below(2) == 0);
      case FieldDescriptor::CPPTYPE_STRING:
        return put(&R::AddString, &R::SetString,
                   std::string(Below(20), static_cast<char>('a' + Below(4))));
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return Fill(many ? by->AddMessage(to, field) : by->MutableMessage(to, field));
      default:
        return;  // the schema has no other types
    }
  }

  std::mt19937_64 random_;
};

// Appends `count` messages of this type, encoded.
template <typename Schema>
void AddSeeds(int count, std::vector<std::string>* seeds) {
  for (int i = 0; i < count; ++i) {
    Schema message;
    Filler(static_cast<std::uint64_t>(i)).Fill(&message);
    seeds->push_back(message.SerializeAsString());
  }
}

}  // namespace tenure::fuzz

#endif  // TENURE_TESTS_FUZZ_MESSAGES_H_

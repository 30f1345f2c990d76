// What the program's `--json` and the status page share to write JSON.
#ifndef TENURE_MONITORING_PAGE_JSON_WRITER_H_
#define TENURE_MONITORING_PAGE_JSON_WRITER_H_

#include <string>

#include "base/escape.h"
#include "machine/fields.h"
#include "nlohmann/json.hpp"

namespace tenure::monitoring {

using Json = nlohmann::ordered_json;

// Serializes to one line. Names and values can contain any bytes, so invalid UTF-8 is replaced by
// U+FFFD instead of throwing. The line may reach a terminal.
inline std::string JsonLine(const Json& json) {
  return WithControlsEscaped(json.dump(-1, ' ', false, Json::error_handler_t::replace));
}

// Calls `visit(name, value)` for each field that machine/fields.h lists for the record.
template <typename Record, typename Visit>
void ForEachField(const Record& record, const Visit& visit) {
  codec::FieldNames names(codec::kFields<Record>.text);
  codec::WithFields(record, [&](const auto&... fields) { (visit(names.Next(), fields), ...); });
}

}  // namespace tenure::monitoring

#endif  // TENURE_MONITORING_PAGE_JSON_WRITER_H_

// `tenure value`: reads, writes and lists shared values.
#include <unistd.h>

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/escape.h"
#include "base/read_file.h"
#include "cli/commands/commands.h"
#include "cli/commands/connection.h"
#include "cli/io/print.h"
#include "cli/output/json.h"
#include "cli/output/list_printer.h"
#include "tenure/coordinator.h"
#include "tenure/errors.h"

namespace tenure::cli {
namespace {

absl::StatusOr<int> GetValue(const SharedValue& shared, const ValueFlags& flags) {
  const absl::StatusOr<StoredValue> value = shared.Get(flags.timeout);
  if (!value.ok()) return value.status();
  if (flags.json) return ExitStatusFor(Print("value", ValueJson(*value) + "\n"));
  if (value->revision == 0) return absl::AbortedError(absl::StrCat("'", flags.name, "' is absent"));
  // A terminal would obey control characters. A script needs the exact bytes.
  const std::string text = isatty(STDOUT_FILENO) == 1 ? Escaped(value->bytes) : value->bytes;
  return ExitStatusFor(Print("value", text + "\n"));
}

absl::StatusOr<int> ListAllValues(const Coordinator& coordinator, const ValueFlags& flags) {
  ListPrinter printer("value");
  ValueQuery query{.prefix = flags.name};
  for (bool more = true; more && printer.open();) {
    const absl::StatusOr<ValueList> page = coordinator.ListValues(query, flags.timeout);
    if (!page.ok()) return page.status();
    std::vector<Row> rows = {{"NAME", "REVISION", "WRITER", "VALUE"}};
    for (const StoredValue& value : page->values) {
      rows.push_back({value.name, absl::StrCat(value.revision), value.label, value.bytes});
      query.after = value.name;
    }
    flags.json ? printer.AddJson(ValuesJson(page->values)) : printer.AddRows(std::move(rows));
    more = page->more;
  }
  return ExitStatusOfList("value", printer.Finish());
}

// A producer that fails usually writes nothing, and that must not replace the value.
absl::StatusOr<std::string> ValueFromStandardInput() {
  constexpr std::size_t kBytesMax = 1 << 20;  // far above any cluster's limit
  absl::StatusOr<std::string> bytes = ReadToEnd(STDIN_FILENO, kBytesMax);
  if (bytes.ok() && !bytes->empty()) return bytes;
  return absl::InvalidArgumentError(
      bytes.ok() ? "standard input is empty. To store an empty value, give '' as VALUE"
                 : absl::StrCat("cannot use standard input: ", bytes.status().message()));
}

absl::StatusOr<int> RunValueAction(const ValueFlags& flags) {
  const absl::StatusOr<Coordinator> coordinator = ConnectTo(flags.endpoints);
  if (!coordinator.ok()) return coordinator.status();
  if (flags.action == ValueFlags::Action::kList) return ListAllValues(*coordinator, flags);
  const SharedValue shared = coordinator->shared_value(flags.name);
  if (flags.action == ValueFlags::Action::kGet) return GetValue(shared, flags);
  const WriteOptions options{flags.if_revision, flags.if_held, flags.timeout};
  if (flags.action == ValueFlags::Action::kErase) {
    const absl::Status erased = shared.Erase(options);
    if (!erased.ok()) return erased;
    return kExitOk;
  }
  const absl::StatusOr<std::string> bytes =
      flags.bytes.has_value() ? *flags.bytes : ValueFromStandardInput();
  if (!bytes.ok()) return bytes.status();
  const absl::StatusOr<Revision> written = shared.Set(*bytes, options);
  if (!written.ok()) return written.status();
  return ExitStatusFor(Print("value", absl::StrCat(*written, "\n")));
}

}  // namespace

int RunValue(const ValueFlags& flags) {
  const absl::StatusOr<int> exit_status = RunValueAction(flags);
  if (exit_status.ok()) return *exit_status;
  const absl::Status& why = exit_status.status();
  Complain("value", why.message());
  if (IsOwnershipLost(why)) return kExitLost;
  return absl::IsFailedPrecondition(why) ? kExitUsage : ExitStatusFor(why);
}

}  // namespace tenure::cli

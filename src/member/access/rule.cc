#include "member/access/rule.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/text.h"
#include "machine/quotas.h"

namespace tenure::member {
namespace {

constexpr absl::string_view kRoles[] = {"observe", "use", "break", "operate"};
// The most items in one comma-separated list. A line gives a rule for each combination of its
// lists' items, so long lists multiply.
constexpr std::size_t kItemsMax = 32;

// Word processors and web pages put these in place of plain quotes and spaces.
constexpr std::pair<absl::string_view, absl::string_view> kQuotes[] = {
    {"\"", "\""},         {"'", "'"},           {"`", "`"},          {"\u201c", "\u201d"},
    {"\u2018", "\u2019"}, {"\u201e", "\u201c"}, {"\u00ab", "\u00bb"}};
constexpr absl::string_view kSpaces[] = {"\t",     "\v",     "\f",     "\u00a0", "\u2002", "\u2003",
                                         "\u2007", "\u2009", "\u200a", "\u202f", "\u3000"};
// The soft hyphen, the zero-width space, the two direction marks, the word joiner, and the
// byte-order mark of an appended second file.
constexpr absl::string_view kInvisible[] = {"\u00ad", "\u200b", "\u200e",
                                            "\u200f", "\u2060", "\ufeff"};

// A word of a rule is a list of items with commas between them.
struct Item {
  std::string text;
  bool quoted = false;
  bool listed = false;  // the item is part of a comma-separated list
};
using Word = std::vector<Item>;

template <typename... Parts>
absl::Status ParseError(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}
// The error for a line whose lenient reading is unclear. The caller then reads the line literally,
// with a warning.
absl::Status Ambiguous(absl::string_view why) { return absl::FailedPreconditionError(why); }

// Whether `text` is a SHA-256 digest as `sha256sum` prints it: 64 lower-case hexadecimal digits.
bool IsSha256(absl::string_view text) {
  return text.size() == 64 && text.find_first_not_of("0123456789abcdef") == absl::string_view::npos;
}

// A comment begins with # at the line's start or after a space.
absl::string_view WithoutComment(absl::string_view line) {
  for (std::size_t at = line.find('#'); at != absl::string_view::npos;
       at = line.find('#', at + 1)) {
    if (at == 0 || line[at - 1] == ' ' || line[at - 1] == '\t') return line.substr(0, at);
  }
  return line;
}

// The line as it looks on a screen: with plain spaces, and without invisible characters.
absl::StatusOr<std::string> AsDisplayed(absl::string_view line) {
  std::string seen;
  while (!line.empty()) {
    const absl::string_view character = line.substr(0, CharacterBytes(line));
    if (character.empty() || character[0] == '\0') {
      return ParseError("this is not valid UTF-8: save the file as UTF-8");
    }
    line.remove_prefix(character.size());
    const auto among = [character](const auto& list) {
      return !absl::ascii_isgraph(static_cast<unsigned char>(character[0])) &&
             std::ranges::contains(list, character);
    };
    if (!among(kInvisible)) absl::StrAppend(&seen, among(kSpaces) ? " " : character);
  }
  return seen;
}

// Removes the first item from `line` and returns it. Returns nullopt if a quote is unmatched, or if
// quotes enclose only a part of the item.
std::optional<Item> ParseItem(absl::string_view& line) {
  for (const auto& [open, close] : kQuotes) {
    if (!absl::ConsumePrefix(&line, open)) continue;
    const std::size_t end = line.find(close);
    if (end == absl::string_view::npos) return std::nullopt;
    Item item{std::string(line.substr(0, end)), true};
    line.remove_prefix(end + close.size());
    if (!line.empty() && line[0] != ' ' && line[0] != ',') return std::nullopt;
    return item;
  }
  Item item{std::string(line.substr(0, line.find_first_of(" ,")))};
  line.remove_prefix(item.text.size());
  for (const auto& quotes : kQuotes) {
    if (absl::EndsWith(item.text, quotes.second)) return std::nullopt;
  }
  return item;
}

absl::StatusOr<std::vector<Word>> WordsOf(absl::string_view line) {
  std::vector<Word> words;
  bool after_comma = false;
  while (!(line = absl::StripLeadingAsciiWhitespace(line)).empty()) {
    std::optional<Item> item = ParseItem(line);
    if (!item.has_value()) return Ambiguous("its quotes do not enclose a whole word");
    if (!after_comma) words.emplace_back();
    if (words.back().size() == kItemsMax)
      return Ambiguous("its list is too long: use several lines");
    const bool before_comma = absl::ConsumePrefix(&line, ",");
    item->listed = std::exchange(after_comma, before_comma) || before_comma;
    words.back().push_back(*std::move(item));
  }
  return words;
}

// ---- The lenient reading of an item

absl::StatusOr<std::string> LenientName(const Item& item) {
  absl::string_view name = item.text;
  // Strips the labels that OpenSSL prints before a name, because people paste them along.
  const bool labelled = absl::ConsumePrefix(&name, "DNS:") || absl::ConsumePrefix(&name, "URI:") ||
                        absl::ConsumePrefix(&name, "CN=") || absl::ConsumePrefix(&name, "/CN=");
  if (absl::StartsWith(name, "\\*")) {
    name.remove_prefix(1);
  } else if (absl::StrContains(name, '*')) {
    // The `*` could mean many clients, or the one certificate whose name is this wildcard.
    return Ambiguous(
        "a * in a client's name is not a wildcard: write one rule for each client, or \\* for a "
        "certificate whose name begins with *");
  }
  if (name.empty()) return Ambiguous("a client's name is empty");
  if (!(item.quoted && !labelled) && !machine::IsDnsName(name)) {
    if (item.listed) {
      return Ambiguous(
          "a comma separates only DNS names: write one rule for each client, or quote each");
    }
    const bool other = absl::StrContains(name, '=') || absl::StrContains(name, ';') ||
                       absl::EndsWith(name, ":") || absl::StartsWith(name, "IP:") ||
                       absl::StartsWith(name, "email:");
    if (other && !absl::StrContains(name, "://")) {
      return Ambiguous(
          "a client's name is one DNS name, URI or common name: quote it if it is one");
    }
  }
  return std::string(name);
}

absl::StatusOr<std::string> LenientPrefix(const Item& item) {
  if (item.text == "*" && !item.listed) return "";
  // Only a lone `*` may become the empty prefix, which covers all names.
  std::string prefix = item.text.substr(0, item.text.find_last_not_of('*') + 1);
  if (prefix.empty()) return Ambiguous("a prefix is empty: write a lone * for all names");
  const bool starred = prefix.size() < item.text.size();
  const bool expression = starred && (prefix == "." || absl::EndsWith(prefix, "/."));
  if (expression || absl::StrContains(prefix, '*')) {
    return Ambiguous("a prefix is not a pattern: write the text with which the names begin");
  }
  if (item.quoted) {
    if (absl::StrContains(prefix, "/,"))
      return Ambiguous("quotes enclose a list: quote each prefix");
    return prefix;
  }
  if (prefix.find_first_of("?;|^$<[") != std::string::npos || prefix.back() == '%') {
    return Ambiguous(
        "a prefix is not a pattern: quote it if the names begin with exactly these characters");
  }
  // In `cn=a,dc=b`, the comma may be part of one prefix. Read as a list, the item `cn=a` would
  // cover more names than intended.
  if (item.listed && !starred && prefix.back() != '/') {
    return Ambiguous(
        "a comma separates only prefixes that end with /: write one rule for each, or quote a "
        "prefix that has a comma");
  }
  return prefix;
}

absl::StatusOr<std::string> LiteralName(const Item& item) { return item.text; }
absl::StatusOr<std::string> LiteralPrefix(const Item& item) {
  return item.text == "*" ? "" : item.text;
}

// Parses the digest in a `token` rule. The error does not quote the word, because the user may have
// written the secret token itself by mistake.
absl::StatusOr<std::string> TokenDigest(const Item& item) {
  std::string digest = absl::AsciiStrToLower(item.text);
  if (IsSha256(digest)) return digest;
  return ParseError(
      "after `token`, write its SHA-256 as `sha256sum` prints it, never the token itself");
}

// ---- From four words to rules

using ReadItem = absl::StatusOr<std::string> (*)(const Item&);

absl::StatusOr<std::vector<Rule>> RulesOf(const std::vector<Word>& words, ReadItem read_name,
                                          ReadItem read_prefix) {
  if (words.empty()) return std::vector<Rule>();
  const std::string kind = words[0].size() == 1 ? absl::AsciiStrToLower(words[0][0].text) : "";
  const bool token = kind == "token";
  if (!token && kind != "certificate") {
    return ParseError("it begins with neither `certificate` nor `token`: ", FormOfRules());
  }
  if (words.size() != 4) {
    return ParseError("it has ", words.size(), " words and not 4: ", FormOfRules());
  }
  std::vector<Rule> rules;
  for (const Item& who : words[1]) {
    const absl::StatusOr<std::string> client = token ? TokenDigest(who) : read_name(who);
    if (!client.ok()) return client.status();
    for (const Item& what : words[2]) {
      const auto* const found = std::ranges::find(kRoles, absl::AsciiStrToLower(what.text));
      if (found == std::end(kRoles)) {
        return ParseError("'", Shown(what.text), "' is not a role; the roles are ",
                          absl::StrJoin(kRoles, ", "));
      }
      const auto role = static_cast<machine::Role>(found - std::begin(kRoles));
      for (const Item& where : words[3]) {
        absl::StatusOr<std::string> prefix = read_prefix(where);
        if (!prefix.ok()) return prefix.status();
        if (role == machine::Role::kOperate && !prefix->empty()) {
          return ParseError("operate is for the whole cluster: write * in place of '",
                            Shown(where.text), "'");
        }
        rules.push_back({token, machine::CanonicalName(*client), role, *std::move(prefix)});
      }
    }
  }
  return rules;
}

}  // namespace

absl::string_view NameOf(machine::Role role) { return kRoles[std::to_underlying(role)]; }

absl::string_view FormOfRules() {
  return "a rule is `certificate NAME ROLE PREFIX`, such as `certificate orders.example.com use "
         "orders/`, or `token SHA256 ROLE PREFIX`";
}

absl::StatusOr<RuleLine> ReadRuleLine(absl::string_view line) {
  const absl::StatusOr<std::string> seen = AsDisplayed(line);
  if (!seen.ok()) return seen.status();
  RuleLine read;
  std::vector<Word> plain;
  for (const absl::string_view word :
       absl::StrSplit(WithoutComment(line), absl::ByAnyChar(" \t"), absl::SkipEmpty())) {
    absl::StrAppend(&read.text, plain.empty() ? "" : " ", word);
    plain.push_back({Item{std::string(word)}});
  }
  const absl::StatusOr<std::vector<Rule>> literal = RulesOf(plain, LiteralName, LiteralPrefix);
  const absl::StatusOr<std::vector<Word>> words = WordsOf(WithoutComment(*seen));
  absl::StatusOr<std::vector<Rule>> lenient =
      words.ok() ? RulesOf(*words, LenientName, LenientPrefix) : words.status();
  if (lenient.ok()) {
    read.rules = *std::move(lenient);
    if (literal.ok() && *literal != read.rules) read.rules.push_back(literal->front());
    return read;
  }
  if (!literal.ok()) return ParseError(lenient.status().message());
  read.rules = *literal;
  read.warning =
      absl::IsFailedPrecondition(lenient.status())
          ? std::string(lenient.status().message())
          : "a comma or an invisible space is part of a word: remove it, or quote the word";
  return read;
}

}  // namespace tenure::member

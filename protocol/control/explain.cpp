#include "protocol/control/explain.h"

#include <fmt/format.h>

#include "protocol/codec.h"
#include "protocol/ignore.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr char kExplainQueryType = 65;  // behind Report::kType
constexpr char kExplainAnswerType = 66;

void write_diagnostic(Writer& w, const PathDiagnostic& diagnostic) {
  w.bytes(text_of(diagnostic.reason).name);
  w.bytes(diagnostic.detail.substr(0, limits::error_text_bytes));
  w.varint(diagnostic.since.ms);
  w.u8(static_cast<std::uint8_t>(diagnostic.shown.kind));
  w.varint(diagnostic.shown.size);
  w.bytes(diagnostic.shown.writer.substr(0, limits::node_name_bytes));
  w.varint(diagnostic.shown.time.ms);
  w.u64(diagnostic.latest.value);
  w.bytes(diagnostic.local_path.substr(0, limits::control_path_bytes));
}

PathDiagnostic read_diagnostic(Reader& r) {
  PathDiagnostic diagnostic;
  diagnostic.reason = path_reason_named(r.bytes(limits::name_bytes)).value_or(PathReason::stuck);
  diagnostic.detail = r.bytes(limits::error_text_bytes);
  diagnostic.since.ms = r.varint();
  diagnostic.shown.kind = static_cast<Kind>(r.count(static_cast<std::size_t>(Kind::symlink)));
  diagnostic.shown.size = r.varint();
  diagnostic.shown.writer = r.bytes(limits::node_name_bytes);
  diagnostic.shown.time.ms = r.varint();
  diagnostic.latest.value = r.u64();
  diagnostic.local_path = r.bytes(limits::control_path_bytes);
  return diagnostic;
}

}  // namespace

ServerExplanation in_words(std::string server, const PathDiagnostic& diagnostic,
                           const std::string& folder, const std::string& path) {
  const PathReasonText& words = text_of(diagnostic.reason);
  std::string text(words.text);
  if (!diagnostic.detail.empty()) text += " (" + diagnostic.detail + ")";
  const std::string& file = diagnostic.local_path.empty() ? path : diagnostic.local_path;
  std::string advice = fmt::format(fmt::runtime(words.advice), fmt::arg("path", shell_word(file)),
                                   fmt::arg("folder", shell_word(folder)));
  return {std::move(server), std::string(words.name), std::move(text),
          std::move(advice), diagnostic.since,        diagnostic.shown};
}

std::vector<std::string> open_reasons(const ExplainReply& reply) {
  std::vector<std::string> lines;
  for (const ServerExplanation& each : reply.servers) {
    if (!is_settled(path_reason_named(each.reason).value_or(PathReason::stuck)))
      lines.push_back(each.server + ": " + each.text);
  }
  return lines;
}

bool is_explain_message(BytesView message) {
  return message.starts_with(kExplainQueryType) || message.starts_with(kExplainAnswerType);
}

Bytes encode_explain_message(const ExplainMessage& message) {
  Writer w;
  if (const auto* query = std::get_if<ExplainQuery>(&message)) {
    w.u8(kExplainQueryType);
    w.varint(query->id);
    w.u32(query->folder);
    w.bytes(query->path);
    return w.take();
  }
  const auto& answer = std::get<ExplainAnswer>(message);
  w.u8(kExplainAnswerType);
  w.varint(answer.id);
  write_diagnostic(w, answer.diagnostic);
  return w.take();
}

std::optional<ExplainMessage> decode_explain_message(BytesView bytes) {
  if (!is_explain_message(bytes)) return std::nullopt;
  Reader r(bytes);
  ExplainMessage message;
  if (r.u8() == kExplainQueryType) {
    const ExplainQuery query{r.varint(), r.u32(), std::string(r.bytes(limits::path_bytes))};
    if (!is_canonical_path(query.path) || is_own_path(query.path)) return std::nullopt;
    message = query;
  } else {
    message = ExplainAnswer{r.varint(), read_diagnostic(r)};
  }
  read_trailing_extensions(r);
  return r.done() ? std::optional(std::move(message)) : std::nullopt;
}

}  // namespace syncline

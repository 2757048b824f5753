#include "protocol/control/report.h"

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {

constexpr std::size_t kMaxReportNumber = std::size_t{1} << 48;  // so that sums cannot overflow

constexpr std::uint64_t kProblemKindsTag = 1, kDeclinedTag = 2, kPlacesTag = 3, kSendOnlyTag = 4;

static void write_folder_ids(Writer& fields, std::uint64_t tag, std::span<const FolderId> folders) {
  if (folders.empty()) return;
  Writer ids;
  for (const FolderId id : folders.first(std::min<std::size_t>(folders.size(), limits::folders)))
    ids.u32(id);
  fields.varint(tag);
  fields.bytes(ids.data());
}

static void read_folder_ids(Reader& field, std::vector<FolderId>& folders) {
  while (field.left() >= sizeof(FolderId) && folders.size() < limits::folders)
    folders.push_back(field.u32());
}

static Bytes extensions_of(const Report& report) {
  const std::span<const ProblemStatus> problems = report.problems;
  Writer fields;
  if (std::ranges::count(problems, ProblemKind::unknown, &ProblemStatus::kind) <
      std::ssize(problems)) {
    Writer kinds;
    for (const ProblemStatus& p :
         problems.first(std::min(problems.size(), PeerStatus::kMaxProblems)))
      kinds.bytes(traits_of(p.kind).name);
    fields.varint(kProblemKindsTag);
    fields.bytes(kinds.data());
  }
  write_folder_ids(fields, kDeclinedTag, report.declined);
  if (!report.places.empty()) {
    fields.varint(kPlacesTag);
    fields.bytes(encode_folder_places(report.places));
  }
  write_folder_ids(fields, kSendOnlyTag, report.send_only);
  return fields.take();
}

static void read_extensions_of(Report& report, BytesView extensions) {
  for (Reader fields(extensions); fields.left() > 0;) {
    const std::uint64_t tag = fields.varint();
    const BytesView bytes = fields.bytes(limits::extension_bytes);
    if (tag == kPlacesTag) report.places = decode_folder_places(bytes);
    Reader field(bytes);
    if (tag == kProblemKindsTag) {
      for (ProblemStatus& p : report.problems)
        p.kind = problem_kind_named(field.bytes(limits::name_bytes));
    }
    if (tag == kDeclinedTag) read_folder_ids(field, report.declined);
    if (tag == kSendOnlyTag) read_folder_ids(field, report.send_only);
  }
}

Bytes encode_report(const Report& report) {
  Writer w;
  const auto text = [&w](BytesView v) { w.bytes(v.substr(0, limits::error_text_bytes)); };
  const auto list = [&w](const auto& items, std::size_t limit, auto put) {
    const std::size_t count = std::min(items.size(), limit);
    w.varint(count);
    for (std::size_t i = 0; i < count; ++i) put(items[i]);
  };
  w.u8(Report::kType);
  text(report.state);
  text(report.reason);
  text(report.version);
  list(report.folders, limits::folders, [&](FolderId id) { w.u32(id); });
  w.varint(report.pending), w.varint(report.progress.done), w.varint(report.progress.left);
  w.varint(report.progress.seconds_left), w.varint(report.problem_count);
  list(report.problems, PeerStatus::kMaxProblems, [&](const ProblemStatus& p) {
    text(p.folder);
    text(p.path);
    text(p.problem);
    w.varint(p.since.ms);
  });
  list(report.latencies, Report::kMaxLatencies,
       [&](const Latency& l) { w.varint(l.us), w.varint(l.uploads); });
  for (const std::uint64_t bytes : {report.progress.bytes_done, report.progress.bytes_left,
                                    report.disk.free, report.disk.total})
    w.varint(std::min<std::uint64_t>(bytes, kMaxReportNumber));
  w.varint(std::min<std::uint64_t>(report.sent.ms, kMaxReportNumber));
  write_extensions(w, extensions_of(report));
  return w.take();
}

std::optional<Report> decode_report(BytesView message) {
  Reader r(message);
  const auto text = [&r] { return std::string(r.bytes(limits::error_text_bytes)); };
  const auto number = [&r] { return r.count(kMaxReportNumber); };
  if (r.u8() != Report::kType) return std::nullopt;
  Report report;
  report.state = text();
  report.reason = text();
  report.version = text();
  for (std::size_t n = r.count(limits::folders); n > 0; --n) report.folders.push_back(r.u32());
  report.pending = number();
  report.progress = {number(), number(), number()};
  report.problem_count = number();
  for (std::size_t n = r.count(PeerStatus::kMaxProblems); n > 0; --n)
    report.problems.push_back({text(), text(), text(), WallTime{number()}});
  for (std::size_t n = r.count(Report::kMaxLatencies); n > 0; --n)
    report.latencies.push_back({number(), r.count(UINT32_MAX)});
  report.progress.bytes_done = number();
  report.progress.bytes_left = number();
  report.disk = {number(), number()};
  report.sent = {number()};
  read_extensions_of(report, read_trailing_extensions(r));
  return r.done() ? std::optional(std::move(report)) : std::nullopt;
}

}  // namespace syncline

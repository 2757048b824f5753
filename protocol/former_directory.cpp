#include "protocol/former_directory.h"

#include "protocol/codec.h"
#include "protocol/extension_field.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

constexpr std::uint64_t kFormerDirectoryTag = 3, kRevivedTag = 7;  // in Record::extensions

struct SplitExtensions {
  BytesView field{};  // empty if there is none
  BytesView later{};  // the fields with higher tags
};

SplitExtensions split_at_former_directory(BytesView extensions) {
  SplitExtensions parts;
  for (Reader in(extensions); in.left() > 0;) {
    const BytesView rest = extensions.substr(extensions.size() - in.left());
    const std::uint64_t tag = in.varint();
    if (tag > kFormerDirectoryTag) return {parts.field, rest};
    const BytesView value = in.bytes(limits::extension_bytes);
    if (tag == kFormerDirectoryTag) parts.field = value;
  }
  return parts;
}

}  // namespace

std::optional<Content> last_directory(const Record& record) {
  Content directory = record.content;
  if (directory.kind != Kind::directory) {
    Reader in(split_at_former_directory(record.extensions).field);
    directory = read_content(in);
    if (!in.ok() || directory.kind != Kind::directory) return std::nullopt;
  }
  return directory;
}

void remember_directory(Record& record, Content directory) {
  if (directory.metadata.size() + record.content.metadata.size() > limits::metadata_bytes)
    directory = {.kind = Kind::directory, .mode = directory.mode & 0700};
  Writer field, extensions;
  write(field, directory);
  extensions.varint(kFormerDirectoryTag), extensions.bytes(field.data());
  extensions.raw(split_at_former_directory(record.extensions).later);
  record.extensions = extensions.take();
}

bool is_revived(const Record& record) {
  return record.content.kind == Kind::directory &&
         (record.cause == Cause::revival || number_field(record, kRevivedTag));
}

void set_revived(Record& record, bool revived) {
  set_number_field(record, kRevivedTag, revived ? std::optional(1u) : std::nullopt);
}

}  // namespace syncline

#pragma once
#include <string>

#include "protocol/former_directory.h"
#include "protocol/member.h"
#include "protocol/messages.h"

// Makes a node speak like a later release, by rewriting the messages that it sends. Used by the
// simulator and by the end-to-end test of mixed clusters.
namespace syncline::next_release {

// Returns the block of new fields that the next release gives to the entry with this dot.
inline Bytes fields_of(const Dot& dot) {
  Writer w;
  w.varint(100), w.bytes("next release " + std::to_string(dot.seq));
  return w.take();
}

// Adds the new fields to every record, conflict and member, as their writer would have.
inline void add_fields(Entries& entries, const LogSigner& writer) {
  for (Entries::Item& item : entries.items) {
    Record* record = std::get_if<Record>(&item.entry);
    const auto former = record ? last_directory(*record) : std::nullopt;
    std::visit([](auto& entry) { entry.extensions = fields_of(entry.dot); }, item.entry);
    if (!record) continue;
    if (former && record->content.kind != Kind::directory) remember_directory(*record, *former);
    if (auto member = decode_member(record->content.target);
        member && record->folder == kClusterFolder) {
      member->extensions = fields_of(record->dot);
      record->content.target = encode_member(*member);
    }
    writer.sign(*record);
  }
}

// Returns a message of a type that this release does not know.
inline Bytes new_message() { return "\xf0 of the next release"; }

// Encodes a message with a new field at its end. A Hello also gets a higher version.
inline Bytes encode_extended(Message message) {
  if (auto* hello = std::get_if<Hello>(&message)) hello->version = kProtocolVersion + 1;
  Writer w;
  w.raw(encode(message)), write_extensions(w, fields_of({}));
  return w.take();
}

}  // namespace syncline::next_release

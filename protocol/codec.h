#pragma once
#include <concepts>
#include <cstdint>
#include <string>
#include <vector>

#include "protocol/bytes.h"
#include "protocol/ids.h"
#include "protocol/record.h"

namespace syncline {

// Appends values to a buffer, in the forms of PROTOCOL.md, "Values".
class Writer {
 public:
  static constexpr std::size_t kPartBytes = 4096;

  void u8(std::uint8_t v) { out_.push_back(static_cast<char>(v)); }
  void u32(std::uint32_t v) { fixed(v); }
  void u64(std::uint64_t v) { fixed(v); }
  void varint(std::uint64_t v);
  void signed_varint(std::int64_t v) {  // zigzag
    varint((static_cast<std::uint64_t>(v) << 1) ^ static_cast<std::uint64_t>(v >> 63));
  }
  void bytes(BytesView v) {
    varint(v.size());
    raw(v);
  }
  void raw(BytesView v) { out_.append(v); }
  // Like bytes(), but from kPartBytes on parts() returns the value without copying it.
  void shared(const SharedBytes& v);
  template <std::size_t N, class Tag>
  void id(const FixedBytes<N, Tag>& v) {
    raw(v.view());
  }

  void reserve(std::size_t bytes) { out_.reserve(bytes); }
  const Bytes& data() const { return out_; }  // lacks the large values given to shared()
  Bytes take() { return shared_.empty() ? std::move(out_) : join(parts()); }
  // Like take(), but in parts. Both leave the writer unusable.
  SharedParts parts();

 private:
  template <std::unsigned_integral T>
  void fixed(T v) {
    for (std::size_t i = 0; i < sizeof v; ++i) u8(static_cast<std::uint8_t>(v >> (8 * i)));
  }
  struct Shared {
    std::size_t at;  // in out_
    SharedBytes bytes;
  };
  Bytes out_;
  std::vector<Shared> shared_;
};

// Reads values from a buffer, which must outlive the reader. After the first malformed value every
// read returns zero. So a decoder can read all its fields and check ok() once.
class Reader {
 public:
  // `owner`, if given, holds `in` and lets shared() avoid a copy.
  explicit Reader(BytesView in, const SharedBytes* owner = nullptr) : in_(in), owner_(owner) {}

  std::uint8_t u8();
  std::uint32_t u32() { return static_cast<std::uint32_t>(fixed(4)); }
  std::uint64_t u64() { return fixed(8); }
  std::uint64_t varint();
  std::int64_t signed_varint() {
    const std::uint64_t v = varint();
    return static_cast<std::int64_t>(v >> 1) ^ -static_cast<std::int64_t>(v & 1);
  }
  std::size_t count(std::size_t limit);   // a varint above `limit` is malformed
  BytesView bytes(std::size_t limit);     // borrowed from the input
  SharedBytes shared(std::size_t limit);  // like bytes(); a copy if the input has no owner
  BytesView raw(std::size_t size);
  template <class Id>
  Id id() {
    const BytesView v = raw(Id::size);
    return ok_ ? Id::from(v) : Id{};
  }

  void fail() {
    ok_ = false;
    in_ = {};
  }
  bool ok() const { return ok_; }
  bool done() const { return ok_ && in_.empty(); }  // everything read, nothing malformed
  std::size_t left() const { return in_.size(); }

 private:
  std::uint64_t fixed(std::size_t size);
  BytesView in_;
  const SharedBytes* owner_;
  bool ok_ = true;
};

// Write and read the values of the data model. A value beyond protocol/limits.h fails the reader.
void write(Writer& w, const Dot& v);
void write(Writer& w, const VersionVector& v);
void write(Writer& w, const Content& v);
void write(Writer& w, const Record& v);
void write(Writer& w, const Conflict& v);
Dot read_dot(Reader& r);
VersionVector read_vector(Reader& r, std::size_t limit);
Content read_content(Reader& r);
Record read_record(Reader& r);
Conflict read_conflict(Reader& r);

// A record's lineage is its base, its cause and its revision. Read the record's HLC first.
inline bool has_lineage(const Record& v) {
  return !v.base.is_zero() || v.cause != Cause::edit || v.revision;
}
void write_lineage(Writer& w, const Record& v);
void read_lineage(Reader& r, Record& v);
void write(Writer& w, const Revision& v);
Revision read_revision(Reader& r);

// The fields of later releases (PROTOCOL.md, "Growing the protocol"). An empty block is not
// written, and is malformed when read.
void write_extensions(Writer& w, BytesView extensions);
BytesView read_extensions(Reader& r);
// Reads the block that may follow the last known field of the input; empty if nothing follows.
BytesView read_trailing_extensions(Reader& r);

}  // namespace syncline

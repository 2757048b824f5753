#include "storage/kv/wal.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>

#include <fmt/format.h>

#include "protocol/codec.h"
#include "protocol/limits.h"

namespace syncline {
namespace {

namespace fs = std::filesystem;

constexpr BytesView kWalMagic = "SYNCWAL1";  // the last character is the version
constexpr BytesView kPrefix = "wal-";
constexpr std::size_t kFrameHead = 4 + 8;  // length, checksum
constexpr std::size_t kBatchHeadMax = 20;  // number and count
// Longer values are written without a copy. Signatures can have megabytes.
constexpr std::size_t kLongValue = 64 << 10;

std::uint64_t checksum(BytesView payload) { return XXH3_64bits(payload.data(), payload.size()); }

Bytes header(BytesView boot) {
  Writer w;
  w.raw(kWalMagic);
  w.bytes(boot);
  return w.take();
}

struct Decoded {
  std::uint64_t number = 0;
  KvBatch batch;
};

std::optional<Decoded> decode_payload(BytesView payload) {
  Reader r(payload);
  Decoded frame;
  frame.number = r.varint();
  const std::size_t count = r.count(r.left());
  frame.batch.reserve(count);
  for (std::size_t i = 0; i < count && r.ok(); ++i) {
    Bytes key(r.bytes(limits::kv_key_bytes));
    const std::uint8_t present = r.u8();
    if (present > 1 || key.empty()) return std::nullopt;
    auto value =
        present == 1 ? std::optional<Bytes>(r.bytes(limits::kv_batch_bytes)) : std::nullopt;
    frame.batch.emplace_back(std::move(key), std::move(value));
  }
  return r.done() ? std::optional(std::move(frame)) : std::nullopt;
}

// Reads the frames of one file, as far as their checksums are right.
class SegmentReader {
 public:
  explicit SegmentReader(const std::string& path) : in_(fs::path(path), std::ios::binary) {}

  // Returns false if a power loss destroyed the header. A newer format gives Error::unsupported.
  Result<bool> read_header(Bytes& boot) {
    if (!in_.is_open()) return fail(Error::Code::io, "cannot read the index's log");
    const Bytes magic = take(kWalMagic.size());
    if (magic.size() < kWalMagic.size()) return false;
    if (magic != kWalMagic && BytesView(magic).substr(0, kWalMagic.size() - 1) ==
                                  kWalMagic.substr(0, kWalMagic.size() - 1)) {
      return fail(Error::Code::unsupported, "the index's log was written by a newer program");
    }
    const Bytes size = take(1);
    if (magic != kWalMagic || size.empty() ||
        static_cast<std::uint8_t>(size[0]) > limits::boot_id_bytes)
      return false;
    boot = take(static_cast<std::uint8_t>(size[0]));
    return boot.size() == static_cast<std::uint8_t>(size[0]);
  }

  std::optional<Bytes> next_payload() {
    const Bytes head = take(kFrameHead);
    if (head.size() < kFrameHead) return std::nullopt;
    Reader r(head);
    const std::size_t size = r.u32();
    const std::uint64_t sum = r.u64();
    if (size > limits::kv_batch_bytes) return std::nullopt;
    Bytes payload = take(size);
    if (payload.size() < size || checksum(payload) != sum) return std::nullopt;
    return payload;
  }

  void close() { in_.close(); }
  bool failed() const { return in_.bad(); }  // a read error, as opposed to the end of the file

 private:
  Bytes take(std::size_t size) {
    Bytes out(size, '\0');
    in_.read(out.data(), static_cast<std::streamsize>(size));
    out.resize(static_cast<std::size_t>(in_.gcount()));
    return out;
  }
  std::ifstream in_;
};

std::vector<std::string> segment_paths(const std::string& directory) {
  std::vector<std::string> out;
  std::error_code ec;  // open() has just made files in this directory: it can be listed
  for (fs::directory_iterator it(directory, ec), end; !ec && it != end; it.increment(ec)) {
    if (it->path().filename().string().starts_with(kPrefix)) out.push_back(it->path().string());
  }
  std::sort(out.begin(), out.end());  // the numbers in the names have a fixed width
  return out;
}

// One batch: length, checksum, payload. Valid as long as the batch is.
struct Frame {
  Bytes bytes;  // all but the long values
  // Each long value, with its offset in `bytes`.
  std::vector<std::pair<std::size_t, BytesView>> long_values;

  // Calls take(BytesView) for all parts from bytes[from] on, in order, until one fails.
  template <class Take>
  Status each_part(std::size_t from, const Take& take) const {
    const BytesView all = bytes;
    for (const auto& [at, value] : long_values) {
      if (Status s = take(all.substr(from, at - from)).and_then([&] { return take(value); }); !s)
        return s;
      from = at;
    }
    return take(all.substr(from));
  }
  void seal() {
    XXH3_state_t state;
    XXH3_64bits_reset(&state);
    std::size_t size = 0;
    (void)each_part(kFrameHead, [&](BytesView part) {
      XXH3_64bits_update(&state, part.data(), part.size());
      size += part.size();
      return Status{};
    });
    Writer head;
    head.u32(static_cast<std::uint32_t>(size)), head.u64(XXH3_64bits_digest(&state));
    bytes.replace(0, kFrameHead, head.data());
  }
  // Returns the offset after the frame.
  Result<std::uint64_t> write(LogFile& file, std::uint64_t at) const {
    const Status done = each_part(0, [&](BytesView part) {
      const std::uint64_t begin = std::exchange(at, at + part.size());
      return file.write_at(begin, part);
    });
    return done.transform([&] { return at; });
  }
};

template <class Batch>
Result<Frame> frame_of(std::uint64_t number, const Batch& batch) {
  std::size_t size = kBatchHeadMax, copied = kFrameHead + kBatchHeadMax;
  for (const auto& [key, value] : batch) {
    if (key.empty() || key.size() > limits::kv_key_bytes) {
      return fail(Error::Code::refused, "a key of the index is empty or too long");
    }
    const std::size_t value_bytes = value ? value->size() : 0;
    size += key.size() + value_bytes + 8;
    copied += key.size() + (value_bytes < kLongValue ? value_bytes : 0) + 8;
  }
  if (size > limits::kv_batch_bytes)
    return fail(Error::Code::refused, "a batch of the index is too large");
  Frame frame;
  Writer w;
  w.reserve(copied);
  w.raw(Bytes(kFrameHead, '\0'));
  w.varint(number), w.varint(batch.size());
  for (const auto& [key, value] : batch) {
    w.bytes(key), w.u8(value ? 1 : 0);
    if (value && value->size() < kLongValue)
      w.bytes(*value);
    else if (value)
      w.varint(value->size()), frame.long_values.emplace_back(w.data().size(), *value);
  }
  frame.bytes = w.take();
  frame.seal();
  return frame;
}

}  // namespace

bool Wal::any(const std::string& directory) { return !segment_paths(directory).empty(); }

void Wal::read_lost(const std::string& directory, BytesView boot, std::uint64_t last,
                    const std::function<void(KvBatch)>& sink) {
  for (const std::string& path : segment_paths(directory)) {
    SegmentReader reader(path);
    Bytes written_in;
    if (!reader.read_header(written_in).value_or(false) || written_in == boot) continue;
    while (const auto payload = reader.next_payload()) {
      auto frame = decode_payload(*payload);
      if (!frame || frame->number > last + 1) return;
      if (frame->number <= last) continue;
      ++last;
      sink(std::move(frame->batch));
    }
  }
}

Result<Wal> Wal::open(std::string directory, Bytes boot, std::uint64_t& last,
                      const std::function<void(KvBatch)>& sink) {
  Wal wal(std::move(directory), std::move(boot));
  bool gap = false;  // batches after a gap are discarded
  bool removed = false;
  for (const std::string& path : segment_paths(wal.directory_)) {
    SegmentReader reader(path);
    Bytes written_in;
    const auto known = reader.read_header(written_in);
    if (!known) return std::unexpected(known.error());
    const std::uint64_t before = last;
    while (!gap && *known && written_in == wal.boot_) {
      const auto payload = reader.next_payload();
      if (reader.failed()) return fail(Error::Code::io, "cannot read " + path);
      if (!payload) break;
      auto frame = decode_payload(*payload);
      if (!frame)
        return fail(Error::Code::invalid,
                    "the index's log holds a batch that is malformed: " + path);
      if (frame->number <= last) continue;
      gap = frame->number != last + 1;
      if (gap) break;
      ++last;
      sink(std::move(frame->batch));
    }
    if (last > before) {
      wal.segments_.push_back({path, last});
    } else {
      reader.close();  // or Windows refuses the removal
      std::error_code ec;
      fs::remove(path, ec);
      if (ec) return fail(Error::Code::io, fmt::format("cannot delete {}: {}", path, ec.message()));
      removed = true;
    }
  }
  // The numbers of lost batches are reused, so the removal of their files must be durable.
  if (removed) {
    if (Status s = sync_directory(wal.directory_); !s) return std::unexpected(s.error());
  }
  return wal;
}

template <class Batch>
Status Wal::append_frame(std::uint64_t number, const Batch& batch) {
  const auto frame = frame_of(number, batch);
  if (!frame) return std::unexpected(frame.error());
  if (!file_) {
    std::string path = fmt::format("{}/{}{:016x}", directory_, kPrefix, number);
    auto file = LogFile::create(path);
    if (!file) return std::unexpected(file.error());
    const Bytes head = header(boot_);
    const auto end =
        file->write_at(0, head).and_then([&] { return frame->write(*file, head.size()); });
    if (!end) return std::unexpected(end.error());
    file_ = std::move(*file);
    size_ = *end;
    segments_.push_back({std::move(path), number});
    return {};
  }
  // After a failure the garbage it left has a wrong checksum or is overwritten here.
  const auto end = frame->write(*file_, size_);
  if (!end) return std::unexpected(end.error());
  size_ = *end;
  segments_.back().last = number;
  return {};
}

Status Wal::append(std::uint64_t number, const KvBatch& batch) {
  return append_frame(number, batch);
}
Status Wal::append(std::uint64_t number, const KvOverlay& batch) {
  return append_frame(number, batch);
}

std::vector<std::string> Wal::covered(std::uint64_t durable) {
  std::vector<std::string> out;
  while (!segments_.empty() && segments_.front().last <= durable &&
         !(segments_.size() == 1 && file_)) {
    out.push_back(std::move(segments_.front().path));
    segments_.erase(segments_.begin());
  }
  return out;
}

}  // namespace syncline

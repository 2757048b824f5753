#pragma once
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace syncline {

// Raw bytes, owned and borrowed. They need not be text.
using Bytes = std::string;
using BytesView = std::string_view;

// An immutable, reference-counted range of bytes. File contents travel between the disk and the
// network in it without being copied. Copies may be used on different threads.
class SharedBytes {
 public:
  SharedBytes() = default;
  SharedBytes(Bytes bytes) {
    const auto whole = std::make_shared<const Bytes>(std::move(bytes));
    whole_ = whole;
    view_ = *whole;
  }
  // Shares the first `size` bytes of the array.
  SharedBytes(std::shared_ptr<const char[]> bytes, std::size_t size) : view_(bytes.get(), size) {
    whole_ = std::move(bytes);
  }
  SharedBytes(const SharedBytes&) = default;
  SharedBytes(SharedBytes&& other) noexcept { swap(other); }
  SharedBytes& operator=(SharedBytes other) noexcept {
    swap(other);
    return *this;
  }
  SharedBytes part(std::size_t from, std::size_t size) const {
    SharedBytes out = *this;
    out.view_ = view_.substr(from, size);
    return out;
  }

  operator BytesView() const { return view_; }
  const char* data() const { return view_.data(); }
  std::size_t size() const { return view_.size(); }
  bool empty() const { return view_.empty(); }
  bool operator==(const SharedBytes& other) const { return view_ == other.view_; }

 private:
  void swap(SharedBytes& other) noexcept {
    whole_.swap(other.whole_);
    view_.swap(other.view_);
  }

  std::shared_ptr<const void> whole_;
  BytesView view_;
};

// A message as a sequence of parts, so that large parts need not be copied into one buffer.
using SharedParts = std::vector<SharedBytes>;
inline std::size_t size_of(const SharedParts& parts) {
  std::size_t size = 0;
  for (const SharedBytes& part : parts) size += part.size();
  return size;
}
inline Bytes join(const SharedParts& parts) {
  Bytes whole;
  whole.reserve(size_of(parts));
  for (const SharedBytes& part : parts) whole += BytesView(part);
  return whole;
}

// Returns the bytes as C libraries take them.
inline const unsigned char* raw(BytesView v) {
  return reinterpret_cast<const unsigned char*>(v.data());
}
inline unsigned char* raw(Bytes& v) { return reinterpret_cast<unsigned char*>(v.data()); }

}  // namespace syncline

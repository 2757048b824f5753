#pragma once
#include <optional>

#include "protocol/delta/signature.h"
#include "storage/folder/piece_pipeline.h"

namespace syncline {

// Hashes a content as it arrives. A large one is hashed on a thread of its own, while the caller
// writes the next piece. Call it from one thread at a time. `key` must outlive it.
class StreamHasher {
 public:
  // `size` is that of the whole content in bytes, or 0 if unknown.
  StreamHasher(const HashKey& key, std::uint64_t size, SignatureFor use) : builder_(key) {
    if (size > 0) builder_.expect(size, use);
    if (size < kThreadedBytes) return;
    pipeline_.emplace(size, [this](BytesView piece) {
      builder_.update(piece);
      return Status{};
    });
  }

  void update(BytesView piece) {
    if (pipeline_) {
      (void)pipeline_->add(piece);  // hashing cannot fail
    } else {
      builder_.update(piece);
    }
  }

  // Waits until all pieces are hashed. The result lives as long as this object.
  SignatureBuilder& end() {
    if (pipeline_) (void)pipeline_->end();
    pipeline_.reset();
    return builder_;
  }

 private:
  SignatureBuilder builder_;
  // Declared after `builder_`, so that its thread ends before `builder_` is destroyed.
  std::optional<PiecePipeline> pipeline_;
};

}  // namespace syncline

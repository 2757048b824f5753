#include "node/replica/retention/erased_contents.h"

namespace syncline::core {

ErasedContents::ErasedContents(FolderScope& folder, Contents& contents)
    : folder_(folder), contents_(contents), key_("erasing/" + std::to_string(folder.id)) {
  const Bytes saved = folder.env.load(key_);
  for (Reader in(saved); in.ok() && in.left() > 0;) {
    const auto hash = in.id<Hash128>();
    sizes_[hash] = in.varint();
  }
}

void ErasedContents::add(const Content& content) {
  if (!needs_bytes(content)) return;
  sizes_[content.hash] = content.size;
  pause_ms_ = kMinRetryMs;
  check_ms_ = folder_.now_ms() + pause_ms_;
}

void ErasedContents::save() {
  Writer out;
  for (const auto& [hash, size] : sizes_) {
    out.id(hash);
    out.varint(size);
  }
  if (out.data() != folder_.env.load(key_)) folder_.env.save(key_, out.data());
}

void ErasedContents::tick() {
  if (folder_.now_ms() < next_tick_ms()) return;
  is_checking_ = true;
  FindKeptJob job;
  std::vector<Hash128> checked;
  for (const auto& [hash, size] : sizes_) {
    job.sizes[hash] = size;
    checked.push_back(hash);
  }
  folder_.jobs.start<std::vector<Hash128>>(
      "", Priority::ordinary, std::move(job),
      [this, checked](const std::vector<Hash128>& found) { on_checked(checked, found); });
}

void ErasedContents::on_checked(const std::vector<Hash128>& checked,
                                const std::vector<Hash128>& found) {
  for (const Hash128& hash : checked) {
    // A version of another path, which the purge does not cover, may have the same contents.
    if (!std::ranges::binary_search(found, hash) || contents_.history.table.keeps(hash) ||
        folder_.index.conflict_needs(hash)) {
      sizes_.erase(hash);
    } else {
      contents_.history.drop_if_unreferenced(hash);
      contents_.kept.drop_later(hash);
    }
  }
  save();
  is_checking_ = false;
  pause_ms_ = std::min(2 * pause_ms_, kMaxRetryMs / 2);
  check_ms_ = folder_.now_ms() + pause_ms_;
}

}  // namespace syncline::core

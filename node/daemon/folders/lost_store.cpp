#include "node/daemon/folders/lost_store.h"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <filesystem>

#include "protocol/limits.h"
#include "protocol/text/text.h"
#include "storage/folder/history_files.h"
#include "storage/index/history_table.h"

namespace syncline {
namespace {

using FormerStores = std::vector<std::shared_ptr<FileSystem>>;

constexpr std::size_t kCarriedAtOnce = 256;  // rows of the history
constexpr std::size_t kFormerStoreNamesMax = 256;
constexpr std::uint64_t kFreePercentAfterCarrying = 5;  // the default of min_free_percent

std::string store_key(FolderId folder) { return "store/" + std::to_string(folder); }

std::string former_stores_prefix(FolderId folder) {
  return "former store/" + std::to_string(folder) + '/';
}

// Returns the contents that the store should have for these rows.
std::vector<Content> kept_contents(const HistoryTable& table, const std::vector<HistoryRow>& rows) {
  std::vector<Content> contents;
  for (const HistoryRow& row : rows) {
    if (row.has_bytes && table.keeps(row.record.content.hash))
      contents.push_back(row.record.content);
  }
  return contents;
}

// Returns some of the oldest contents that the store should have.
std::vector<Content> sample_history(const HistoryTable& table, std::uint64_t since_ms) {
  constexpr std::size_t kSampled = 32, kPageRows = 256, kMaxPages = 64;
  std::vector<Content> sample;
  if (table.totals().kept.empty()) return sample;
  Bytes after = age_position(since_ms);
  for (std::size_t pages = 0; pages < kMaxPages && sample.size() < kSampled; ++pages) {
    const auto rows = table.oldest(after, kPageRows);
    if (rows.empty()) break;
    after = age_position(rows.back());
    std::ranges::move(kept_contents(table, rows), std::back_inserter(sample));
  }
  sample.resize(std::min(sample.size(), kSampled));
  return sample;
}

Result<std::shared_ptr<FileSystem>> open_former_store(const std::string& path) {
  auto store = open_file_system(path);
  if (!store) return std::unexpected(store.error());
  if (!(*store)->stat("history"))
    return fail(Error::Code::not_found,
                printable(path) + " has no directory `history`; name the directory above that one");
  return *std::move(store);
}

// Whoever owns the top of a disk can rename the `.syncline` that holds the store. So the store's
// name is also tried in the directories beside that one, which is safe because of the hashes.
FormerStores find_former_stores(const std::filesystem::path& path) {
  std::vector<std::filesystem::path> candidates{path};
  const std::filesystem::path top = path.parent_path().parent_path();
  if (path.parent_path().filename() == kOwnDirectory) {
    const auto items = open_file_system(top.generic_string()).and_then([](const auto& fs) {
      return fs->list("");
    });
    for (const DirectoryItem& item : items.value_or(std::vector<DirectoryItem>{})) {
      if (item.type == FileType::directory && item.name != kOwnDirectory &&
          candidates.size() < kFormerStoreNamesMax)
        candidates.push_back(top / item.name / path.filename());
    }
  }
  FormerStores stores;
  for (const auto& candidate : candidates) {
    if (auto store = open_former_store(candidate.generic_string())) stores.push_back(*store);
  }
  return stores;
}

// Runs on a worker.
Status carry_over(const FormerStores& stores, const OpenFolder& open,
                  const std::vector<Content>& batch) {
  for (const Content& content : batch) {
    HistoryFiles& history = open.folder->history();
    if (history.has(content.hash, content.size)) continue;
    if (const auto disk = open.fs->usage();
        disk &&
        disk->total.percent(kFreePercentAfterCarrying).bytes + content.size > disk->free.bytes)
      return fail(Error::Code::full, "the disk is nearly full");
    for (const auto& store : stores) {
      const auto has = history.carry_over(*store, content.hash, content.size);
      if (!has) return std::unexpected(has.error());
      if (*has) break;
    }
  }
  return {};
}

}  // namespace

struct LostStore::Copy {
  FormerStores stores{};
  Bytes after{};  // the age_position() of the last row that is done
};

void LostStore::on_opened(const OpenFolder& open) {
  cancel();
  const FolderOptions& options = folder_.options();
  store_ = open.fs->store_path();
  if (store_.empty()) store_ = options.path + '/' + std::string(kOwnDirectory);
  const Bytes saved = driver_.index().meta(store_key(options.id)).value_or("");
  Reader in(saved);
  since_ms_ = in.varint();
  former_store_ = in.bytes(limits::control_path_bytes);
  missing_ = sample_history(HistoryTable(driver_.index(), options.id), since_ms_);
  failure_.clear();
  // The index keeps the former path until the copy has ended, so that a restart continues it.
  if (!missing_.empty() && !former_store_.empty() && former_store_ != store_)
    return start(former_store_);
  if (!lacks_all(open)) save(since_ms_);
}

Status LostStore::copy_from(const std::string& former) {
  if (!folder_.open() || !folder_.stopped().empty())
    return fail(Error::Code::refused,
                "the folder is not being synced; resume it without --history-from first");
  if (const auto store = open_former_store(former); !store) return std::unexpected(store.error());
  since_ms_ = 0;
  Writer out;
  out.varint(since_ms_);
  out.bytes(former);
  driver_.index().put_meta(store_key(folder_.options().id), out.data());
  driver_.post(Tick{});  // commits
  missing_ = sample_history(HistoryTable(driver_.index(), folder_.options().id), since_ms_);
  start(former);
  return {};
}

void LostStore::start(const std::string& former) {
  cancel();
  former_store_ = former;
  failure_.clear();
  copy_ = std::make_shared<Copy>();
  scheduler_.run(
      "", Priority::bulk, [former] { return find_former_stores(former); },
      [this, copy = copy_](FormerStores stores) {
        if (copy != copy_) return;
        copy->stores = std::move(stores);
        copy_next();
      });
}

void LostStore::cancel() {
  if (!copy_) return;
  for (const auto& store : copy_->stores) store->interrupt();
  copy_.reset();
}

void LostStore::copy_next() {
  const auto open = folder_.open();
  if (!open) return cancel();  // on_opened() starts again
  const HistoryTable table(driver_.index(), folder_.options().id);
  const auto rows = table.oldest(copy_->after, copy_->stores.empty() ? 0 : kCarriedAtOnce);
  const bool is_done = rows.empty();
  if (!is_done) copy_->after = age_position(rows.back());
  const std::vector<Content> batch = kept_contents(table, rows);
  scheduler_.run(
      store_key(folder_.options().id), Priority::bulk,
      [open, batch, is_done, stores = copy_->stores] {
        // The administrator discards the old disk when the message has gone.
        return is_done ? open->folder->sync() : carry_over(stores, *open, batch);
      },
      [this, batch, is_done, copy = copy_](const Status& written) {
        on_copied(batch);
        if (copy != copy_) return;
        if (is_done || !written) return finish(written);
        copy_next();
      });
}

// A version may have expired or been purged while it was copied.
void LostStore::on_copied(const std::vector<Content>& batch) {
  const auto open = folder_.options().slot->get();
  const HistoryTable table(driver_.index(), folder_.options().id);
  for (const Content& content : batch) {
    if (open && table.references(content.hash) == 0) open->folder->history().drop(content.hash);
  }
}

void LostStore::finish(const Status& written) {
  copy_.reset();
  if (!written) failure_ = written.error().message;
  const auto open = folder_.open();
  if (!written || !open || lacks_all(*open)) return;
  const FolderId id = folder_.options().id;
  spdlog::info("{}: the old versions were copied from {} to {}; you can delete the former",
               folder_.options().path, former_store_, store_);
  const std::vector<std::string> known = former_places(driver_.index(), id);
  if (std::ranges::count(known, former_store_) == 0)
    driver_.index().put_meta(former_stores_prefix(id) + std::to_string(known.size()),
                             former_store_);
  save(since_ms_);
  driver_.post(Tick{});  // commits
}

// A single file may be missing for a while: a row claims its bytes before they arrive.
bool LostStore::lacks_all(const OpenFolder& open) const {
  if (missing_.empty()) return false;
  const HistoryTable table(driver_.index(), folder_.options().id);
  const auto is_listed = [&](const Content& content) { return table.keeps(content.hash); };
  const auto is_there = [&](const Content& content) {
    return open.folder->history().has(content.hash, content.size);
  };
  return std::ranges::any_of(missing_, is_listed) && std::ranges::none_of(missing_, is_there);
}

std::string LostStore::problem() const {
  const auto open = folder_.open();
  if (!open) return {};
  if (copy_)
    return fmt::format("this server is copying its old versions from {}; keep that directory",
                       printable(former_store_));
  const std::string resume = "syncline folder resume " + shell_word(folder_.options().name);
  if (!failure_.empty())
    return fmt::format(
        "this server could not copy all of its old versions: {1}; try again with `{0} "
        "--history-from {2}`, or discard the rest with `{0}`",
        resume, failure_, shell_word(former_store_));
  if (!lacks_all(*open)) return {};
  return fmt::format(
      "this server's old versions are missing from the history directory; if you still have the "
      "old one, run `{0} --history-from OLD-DIRECTORY`, or discard them with `{0}`",
      resume);
}

std::string LostStore::last_place(const Index& index, FolderId id) {
  const Bytes saved = index.meta(store_key(id)).value_or("");
  Reader in(saved);
  (void)in.varint();
  return std::string(in.bytes(limits::control_path_bytes));
}

std::vector<std::string> LostStore::former_places(const Index& index, FolderId id) {
  std::vector<std::string> places;
  for (auto& [name, place] : index.metas(former_stores_prefix(id)))
    places.push_back(std::move(place));
  return places;
}

void LostStore::give_up() {
  if (!copy_ && !missing_.empty()) save(current_time().wall_ms);
}

// Records that `store_` has all versions since that time.
void LostStore::save(std::uint64_t since_ms) {
  since_ms_ = since_ms;
  missing_.clear();
  failure_.clear();
  Writer out;
  out.varint(since_ms);
  out.bytes(store_);
  const std::string key = store_key(folder_.options().id);
  if (driver_.index().meta(key) != out.data()) driver_.index().put_meta(key, out.data());
}

}  // namespace syncline

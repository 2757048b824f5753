#include "tests/scale/stub_disk.h"

#include <cstring>

#include "tests/scale/tree.h"

namespace syncline::scale {
namespace {

ApplyResult applied(const Content& content) {
  ApplyResult out;
  out.outcome = ApplyResult::Outcome::applied;
  out.disk.content = content;
  std::memcpy(&out.disk.fingerprint.inode, content.hash.bytes.data(),
              sizeof out.disk.fingerprint.inode);
  out.disk.fingerprint.size = content.size;
  out.disk.fingerprint.mtime_ns = out.disk.fingerprint.ctime_ns = content.mtime_ns;
  out.disk.fingerprint.trust = Fingerprint::Trust::exact;
  return out;
}

struct Answer {
  FileOutcome operator()(const ApplyJob& job) const { return applied(job.request.content); }
  FileOutcome operator()(const ReadJob& job) const {
    Hash128 seed = job.version;
    std::memcpy(seed.bytes.data(), &job.expect.inode, sizeof job.expect.inode);
    return Result<SharedBytes>(content_of(seed, job.offset, job.size));
  }
  FileOutcome operator()(const StageProgressJob&) const { return StageProgress{}; }
  FileOutcome operator()(const SpaceProbeJob&) const { return Result<std::uint64_t>(UINT64_MAX); }
  FileOutcome operator()(const HasVersionJob&) const { return true; }
  FileOutcome operator()(const MakeDeltaJob&) const {
    return Result<SharedBytes>(std::unexpected(Error{Error::Code::full, "no deltas here"}));
  }
  template <class Staging>
  FileOutcome operator()(const Staging&) const {
    return Result<Staged>(Staged{});
  }
};

}  // namespace

FileOutcome outcome_of(const FileJob& job) { return std::visit(Answer{}, job.work); }

}  // namespace syncline::scale

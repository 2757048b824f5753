#include "tests/scale/old_farm.h"

#include <fmt/format.h>

#include <ctime>
#include <stdexcept>

#include "protocol/member.h"
#include "tests/scale/comparisons.h"

namespace syncline::scale {
namespace {

constexpr std::size_t kPersistent = 0;
// Numbers for node_id().
constexpr std::size_t kRelay = 10, kFirstNewcomer = 100, kFirstServer = 10'000;
constexpr std::uint64_t kJoinMs = 600'000, kServerFileBytes = 16;

Work operator-(const Work& a, const Work& b) {
  return {a.messages - b.messages, a.bytes - b.bytes, a.lookups - b.lookups, a.cpu_ms - b.cpu_ms};
}

}  // namespace

OldFarm::OldFarm() { join_two(); }

Work OldFarm::work_so_far() const {
  const auto sent = cluster_.traffic.all();
  return {sent.messages, sent.bytes, vector_lookups(),
          1000 * static_cast<double>(std::clock()) / CLOCKS_PER_SEC};
}

Entries OldFarm::log_of_server(std::size_t number) {
  const NodeId node = node_id(kFirstServer + number);
  LogSigner signer(node, actor_secret(kFirstServer + number, 0));
  Entries log{signer.actor(), 0, 0, {}, {}, signer.head_at(3)};
  const auto append = [&](Record record) {
    record.dot = {log.actor, ++log.upto};
    record.hlc = Hlc::at_ms(cluster_.wall_ms());
    signer.sign(record);
    log.items.push_back({std::move(record), std::nullopt});
  };
  const Actor certificate{log.actor, node, {}, fmt::format("web-{}", number)};
  append({.path = actor_path(log.actor),
          .content = {.kind = Kind::value, .target = encode_actor(certificate)}});
  append({.path = member_path(node), .content = {.kind = Kind::value, .target = "a member"}});

  Record file{.folder = kFirstFolder, .path = fmt::format("image{}.jpg", number % kFiles)};
  file.content = file_on_disk(file.path, number, kServerFileBytes).content;
  file.context.raise(std::exchange(versions_[number % kFiles], Dot{log.actor, 3}));
  append(file);
  log.items.back().attachment = {Encoding::raw, content_of(file.content.hash, 0, kServerFileBytes)};
  return log;
}

Work OldFarm::replace_up_to(std::size_t total) {
  const NodeId relay = node_id(kRelay);
  cluster_.cut_node(kPersistent);
  Hello hello;
  hello.wall_ms = cluster_.wall_ms();
  cluster_.feed(kPersistent, LinkUp{relay});
  cluster_.feed(kPersistent, Received{relay, encode(hello)});
  const Work before = work_so_far();
  for (; replaced_ < total; ++replaced_) {
    cluster_.feed(kPersistent, Received{relay, encode(log_of_server(replaced_))});
    cluster_.forget_member(kPersistent, node_id(kFirstServer + replaced_));
    cluster_.run_ms(1);
  }
  const Work work = work_so_far() - before;
  cluster_.feed(kPersistent, LinkDown{relay});
  if (cluster_.vector_entries(kPersistent) < total) throw std::runtime_error("a log was refused");
  return work;
}

Work OldFarm::join_two() {
  for (const std::size_t n : {1u, 2u}) cluster_.replace(n, node_id(kFirstNewcomer + joined_++));
  const Work before = work_so_far();
  for (const std::size_t n : {1u, 2u}) cluster_.link_node(n);
  if (!cluster_.run_until_ready(kJoinMs) || !cluster_.run_until_level(kJoinMs, cluster_.size()))
    throw std::runtime_error("a newcomer does not catch up");
  return work_so_far() - before;
}

}  // namespace syncline::scale

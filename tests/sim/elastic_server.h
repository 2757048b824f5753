#pragma once
#include <functional>
#include <memory>
#include <optional>

#include "node/membership/admission.h"
#include "node/membership/members.h"
#include "storage/kv/kv.h"
#include "tests/memory_disk/file_system_memory.h"
#include "tests/sim/invariant_checker.h"
#include "tests/sim/network.h"

namespace syncline::sim {

// What the servers of an elastic farm share.
struct ElasticWorld {
  World& world;
  Network& network;
  Token key;
  std::uint64_t skipped_ms = 0;  // by which all wall clocks have jumped

  Now now() const;
  ClusterSecrets secrets() const;
};

// One container: a disk in memory and, while it runs, the real replica and membership code. It is
// wired as the daemon wires them. It has no change detector: who writes a file calls read_path().
class ElasticServer {
 public:
  struct Role {
    bool ephemeral = true, bootstraps = false;
    std::optional<Token> key{};  // in place of ElasticWorld::key
  };
  enum class End : std::uint8_t { killed, handed_over, gave_up };

  // `number` is never used twice. `slot` is its place in the Network, and gives it its address.
  ElasticServer(ElasticWorld& shared, std::size_t number, std::size_t slot, Role role);
  ~ElasticServer();

  void start();
  void kill() { end(End::killed); }
  void terminate();  // SIGTERM; only for an ephemeral server

  // The transport's calls. `peer` is a slot.
  void link_up(std::size_t peer, const NodeId& node);
  void link_down(std::size_t peer);
  void received(std::size_t peer, Bytes message);
  void writable(std::size_t peer, Lane lane);
  bool has_link(std::size_t peer) const { return process_->links.contains(peer); }
  Status request_join_at(ElasticServer& inviter, bool heeds_refusal = true);
  Bytes proof() const;              // what it sends first on each link
  void hold_key(const Token& key);  // into its key file
  const Token& key() const { return key_; }
  void tell(const MemberEvent& event);

  void write(const std::string& path, std::string bytes);
  void remove(const std::string& path);
  // Calls `over` with the result, unless the process ends first.
  void wait(const std::string& path, std::function<void(bool done)> over);
  // Calls `over` likewise.
  void find(const std::string& path, std::function<void(FindView::State)> over);
  // Asks for a barrier, and calls `over` likewise.
  void enter(const Visit& visit, std::function<void(BarrierResult)> over);

  bool running() const { return process_ != nullptr; }
  bool is_leaving() const { return process_ && process_->sigterm_us; }
  // True if it had no SIGTERM a moment ago, when it may have confirmed something.
  bool has_stayed() const;
  // Returns for how long it has been ready without a break, or nullopt.
  std::optional<std::uint64_t> ready_for_us() const;
  std::shared_ptr<const std::string> bytes(const std::string& path) {
    return disk_.app_bytes(path);
  }
  const Members& members() const { return *process_->members; }
  const Replica& replica() const { return *process_->replica; }
  const Index& index() const { return *process_->index; }

  const std::size_t number, slot;
  const Role role;
  const std::string name, address;
  const NodeId id;
  std::function<void()> on_ready;
  std::function<void(End)> on_end;  // after the process has gone

 private:
  struct Process {
    std::unique_ptr<Index> index;
    std::unique_ptr<Folder> folder;
    std::unique_ptr<Replica> replica;
    std::optional<Members> members;
    std::map<std::size_t, NodeId> links;  // by slot
    std::map<std::uint64_t, std::function<void(bool)>> waits;
    std::map<std::uint64_t, std::function<void(FindView::State)>> finds;
    std::map<std::uint64_t, std::function<void(BarrierResult)>> barriers;
    std::uint64_t tick_at_us = UINT64_MAX;
    std::optional<std::uint64_t> ready_since_us, sigterm_us;
    std::deque<ReadOrder> reads;
    bool members_changed = false;
    const std::shared_ptr<void> alive = std::make_shared<char>();
  };

  ReplicaOptions replica_options();
  // Runs `what` later, unless the process has ended by then.
  void later(std::uint64_t us, std::function<void()> what);
  void step_members(const MemberEvent& event);
  void feed(const Event& event);
  void carry_out(Effect& effect);
  void read_path(const std::string& path);
  void do_reads();
  void plan_tick(std::uint64_t due_us);
  void go_on_leaving();
  void end(End how);

  ElasticWorld& shared_;
  World& world_;
  InvariantChecker invariants_{world_, name};
  Random random_;
  MemoryFileSystem disk_;
  std::unique_ptr<MemoryKv> kv_ = make_memory_kv();
  Token key_;
  KeepMembers home_;
  std::unique_ptr<Process> process_;
};

}  // namespace syncline::sim

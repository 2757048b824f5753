#pragma once
#include <gtest/gtest.h>

#include <cstring>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "node/folder/file_jobs.h"
#include "node/replica/base/path_table.h"
#include "node/replica/replica.h"
#include "protocol/member.h"
#include "protocol/messages.h"
#include "storage/folder/folder.h"
#include "storage/folder/marker.h"
#include "storage/index/index.h"
#include "tests/memory_disk/file_system_memory.h"

namespace syncline::testing {

// Replicas with disks in memory. Messages and reads wait in queues until the test releases them, so
// the test controls their order.
class ReplicaFarm {
 public:
  struct Packet {
    std::size_t from = 0, to = 0;
    Lane lane = Lane::control;
    Bytes message;
    template <class M>
    bool is() const {
      const auto m = decode(message);
      return m && std::holds_alternative<M>(*m);
    }
  };
  struct Read : ReadOrder {
    Priority priority = Priority::ordinary;
  };
  struct Machine {
    std::unique_ptr<MemoryFileSystem> disk;
    std::unique_ptr<MemoryKv> kv = make_memory_kv();
    std::unique_ptr<Folder> folder;
    std::unique_ptr<Index> index;
    std::unique_ptr<Replica> replica;
    std::deque<Read> reads;
    std::vector<ScanSubtree> scans;  // never carried out
    std::deque<FileJob> stalled_applies;
    std::deque<FileDone> done;
    std::set<std::uint64_t> over;
    std::deque<FlushChanges> flushes;  // answered after the reads
    std::map<std::uint64_t, BarrierResult> barriers;
    std::size_t asked_reads = 0;
    std::string fifo;           // the file that reads take for a FIFO
    bool blind = false;         // reads are not performed
    bool slow = false;          // job results are held back
    bool stalls = false;        // applies do not begin
    bool flushing = false;      // a flush was requested
    bool never_syncs = false;   // flushes are held back
    bool starts_anew = false;   // a restart was requested
    std::int64_t ahead_ms = 0;  // its clock
  };

  // With `members` each knows all the others from the start.
  // Those in `without` do not have the folder.
  explicit ReplicaFarm(std::size_t count, bool members = false,
                       const std::map<std::size_t, FolderMode>& modes = {},
                       const std::set<std::size_t>& without = {})
      : machines(count), key_(Key32{}), members_(members), modes_(modes), without_(without) {
    for (std::size_t n = 0; n < count; ++n) install(n);
  }

  static NodeId node(std::size_t n) {
    NodeId id;
    id.bytes.fill(static_cast<std::uint8_t>(n + 1));
    return id;
  }
  std::vector<NodeId> all_but(std::size_t n) const {
    std::vector<NodeId> out;
    for (std::size_t i = 0; i < machines.size(); ++i)
      if (i != n) out.push_back(node(i));
    return out;
  }
  // Returns the whole log of an actor of node `n` that no replica runs. Gives the records its dots.
  static Entries log_of(std::size_t n, std::vector<Record> records, std::uint8_t actor = 1) {
    LogSigner signer(node(n), Key32::from(Bytes(Key32::size, static_cast<char>(actor))));
    Entries entries{signer.actor(), 0, 0, {}, {}, signer.head_at(records.size())};
    for (Record& record : records) {
      record.dot = {entries.actor, ++entries.upto};
      signer.sign(record);
      entries.items.push_back({std::move(record), std::nullopt});
    }
    return entries;
  }
  Now now() const { return {now_ms, epoch_ms + now_ms}; }

  Now now(std::size_t n) const {
    return {now_ms, now().wall_ms + static_cast<std::uint64_t>(machines[n].ahead_ms)};
  }

  void feed(std::size_t n, const Event& event) {
    carry_out(n, machines[n].replica->step(event, now(n)));
  }

  void link(std::size_t a, std::size_t b) {
    linked_.insert({a, b});
    linked_.insert({b, a});
    feed(a, LinkUp{node(b)});
    feed(b, LinkUp{node(a)});
  }
  void link_all() {
    for (std::size_t a = 0; a < machines.size(); ++a)
      for (std::size_t b = a + 1; b < machines.size(); ++b) link(a, b);
    run();
  }
  void cut(std::size_t a, std::size_t b) {
    linked_.erase({a, b});
    linked_.erase({b, a});
    std::erase_if(packets, [&](const Packet& p) {
      return (p.from == a && p.to == b) || (p.from == b && p.to == a);
    });
    feed(a, LinkDown{node(b)});
    feed(b, LinkDown{node(a)});
  }

  // Keeps the entries of `actor` from reaching node `n`, until `held` is reset.
  void withhold_log(const ActorId& actor, std::size_t n) {
    held = [=](const Packet& packet) {
      return packet.to == n && packet.is<Entries>() &&
             std::get<Entries>(*decode(packet.message)).actor == actor;
    };
  }

  // Restarts a node with the same index and disk, and without links.
  void restart(std::size_t n) {
    for (std::size_t other = 0; other < machines.size(); ++other)
      if (linked_.contains({n, other})) cut(n, other);
    Machine& m = machines[n];
    m.reads.clear();
    m.stalled_applies.clear();
    m.done.clear();
    m.replica.reset();
    make_replica(n);
  }

  // The same, but the index is back at its last sync. The disk keeps everything, except the log of
  // the index unless `keeps_log`.
  void restart_after_power_loss(std::size_t n, bool keeps_log = false) {
    restart(n);
    Machine& m = machines[n];
    m.replica.reset();
    m.kv->crash(true, keeps_log ? SIZE_MAX : 0);
    m.index = *Index::open(*m.kv);
    make_replica(n);
  }

  // Restarts a node with an empty disk and an empty index, and without links.
  void replace(std::size_t n) {
    for (std::size_t other = 0; other < machines.size(); ++other)
      if (linked_.contains({n, other})) cut(n, other);
    Machine& m = machines[n];
    m.reads.clear();
    m.stalled_applies.clear();
    m.done.clear();
    m.replica.reset();
    m.index.reset();
    m.folder.reset();
    m.kv = make_memory_kv();
    install(n);
  }

  // Runs until only `held` messages and the reads of `blind` nodes remain.
  void run() {
    for (bool more = true; more;) {
      more = false;
      for (auto it = packets.begin(); it != packets.end();) {
        if (held && held(*it)) {
          ++it;
          continue;
        }
        const Packet packet = std::move(*it);
        packets.erase(it);
        if (linked_.contains({packet.from, packet.to}))
          feed(packet.to, Received{node(packet.from), packet.message});
        it = packets.begin();
        more = true;
      }
      for (std::size_t n = 0; n < machines.size(); ++n) {
        if (!machines[n].stalls) {
          for (FileJob& job : std::exchange(machines[n].stalled_applies, {}))
            start_job(machines[n], std::move(job));
        }
        while (!machines[n].slow && !machines[n].done.empty()) {
          const FileDone done = std::move(machines[n].done.front());
          machines[n].done.pop_front();
          feed(n, done);
          more = true;
        }
        while (!machines[n].blind && !machines[n].reads.empty()) {
          more = true;
          read_once(n);
        }
        while (!machines[n].blind && !machines[n].flushes.empty()) {
          const FlushChanges order = machines[n].flushes.front();
          machines[n].flushes.pop_front();
          feed(n, ChangesFlushed{order.folder, order.round});
          more = true;
        }
        if (!machines[n].never_syncs && std::exchange(machines[n].flushing, false)) {
          more = true;
          machines[n].kv->make_durable();
          feed(n, Durable{machines[n].kv->durable()});
        }
      }
    }
  }
  void advance(std::uint64_t ms) {
    now_ms += ms;
    for (std::size_t n = 0; n < machines.size(); ++n) feed(n, Tick{});
    run();
  }

  // Performs the oldest pending read.
  void read_once(std::size_t n) {
    const Read read = std::move(machines[n].reads.front());
    machines[n].reads.pop_front();
    const bool hashes = read.request.force || read.request.only_attributes;
    Observation seen = machines[n].folder->observe(read.request.path, read.known,
                                                   hashes ? Reading::always : Reading::if_changed);
    if (seen.path == machines[n].fifo) {
      seen.state = Observation::State::unsupported;
      seen.problem = "a FIFO";
    }
    feed(n, Observed{1, std::move(seen)});
  }
  // Takes the order to read `path` out of the queue, so that the test can answer it.
  std::optional<Read> take_read(std::size_t n, const std::string& path) {
    std::deque<Read>& reads = machines[n].reads;
    const auto found =
        std::ranges::find_if(reads, [&](const Read& read) { return read.request.path == path; });
    if (found == reads.end()) return std::nullopt;
    Read read = std::move(*found);
    reads.erase(found);
    return read;
  }
  // Has `path` read now, and returns the result. The path stays claimed until the test feeds that.
  Observed begin_read(std::size_t n, const std::string& path) {
    machines[n].replica->read_path(1, path, [](bool) {}, now(n));
    feed(n, Tick{});
    EXPECT_TRUE(take_read(n, path)) << path << " is claimed";
    return {1, machines[n].folder->observe(path, {})};
  }
  // Has a path read with this result. If a held job has the path, a real read follows that job.
  void tell(std::size_t n, const Observation& seen) {
    const auto is_answered = std::make_shared<bool>(false);
    machines[n].replica->read_path(1, seen.path, [=](bool) { *is_answered = true; }, now(n));
    feed(n, Tick{});
    while (!*is_answered) {
      if (take_read(n, seen.path)) {
        feed(n, Observed{1, seen});
      } else if (machines[n].blind || machines[n].reads.empty() ||
                 !machines[n].replica->path_table(1)->waiting(seen.path)) {
        return;
      } else {
        read_once(n);  // that read may be in the way
      }
    }
  }
  // Reads `path`, as after a watch event.
  void observe(std::size_t n, const std::string& path, bool trusts_index = false) {
    const auto entry = machines[n].index->get(1, path);
    tell(n,
         machines[n].folder->observe(path, entry && entry->disk ? entry->disk->state : DiskState{},
                                     trusts_index ? Reading::if_changed : Reading::always));
  }
  // Reports a small file at `path` as closed. Returns whether its read has to wait.
  bool holds_back(std::size_t n, const std::string& path) {
    feed(n, PathsChanged{1, {{WatchEvent::Kind::closed_write, path, {}, false, false, {}}}});
    return std::ranges::none_of(machines[n].reads,
                                [&](const Read& read) { return read.request.path == path; });
  }
  void upload(std::size_t n, const std::string& path, const std::string& bytes) {
    machines[n].disk->app_write(path, bytes);
    observe(n, path);
  }

  std::uint64_t find(std::size_t n, const std::string& path) {
    const auto id = machines[n].replica->start_find(1, path, all_but(n), now());
    EXPECT_TRUE(id) << id.error().message;
    feed(n, Tick{});
    return id.value_or(0);
  }
  FindView view(std::size_t n, std::uint64_t find) { return machines[n].replica->find_state(find); }
  FindView::State state(std::size_t n, std::uint64_t find) { return view(n, find).state; }
  bool over(std::size_t n, std::uint64_t find) const { return machines[n].over.contains(find); }
  std::string shown(std::size_t n, const std::string& path) {
    return machines[n].disk->app_read(path).value_or("(nothing)");
  }

  std::vector<Machine> machines;
  std::deque<Packet> packets;
  std::function<bool(const Packet&)> held;
  HistoryPolicy history = kNoHistory;  // for replicas that start from now on
  std::function<void(std::size_t n, ReplicaOptions&)> configure;  // likewise
  std::size_t lookups = 0;                                        // sent so far
  std::uint64_t now_ms = 1'000'000, epoch_ms = 1'700'000'000'000;

 private:
  // Returns a secret whose actor's id begins with `rank`. So the actor that starts later wins a
  // tie.
  static Key32 secret_of(std::size_t n, std::uint8_t rank) {
    static std::map<std::pair<std::size_t, std::uint8_t>, Key32> found;
    Key32& secret = found[{n, rank}];
    for (std::uint32_t attempt = 0; LogSigner(node(n), secret).actor().bytes[0] != rank; ++attempt)
      std::memcpy(secret.bytes.data(), &attempt, sizeof attempt);
    return secret;
  }

  void install(std::size_t n) {
    Machine& m = machines[n];
    m.disk = std::make_unique<MemoryFileSystem>(
        [this, n] { return static_cast<std::int64_t>(now(n).wall_ms) * 1'000'000; });
    EXPECT_TRUE(create_marker(*m.disk, {}));
    m.folder = *Folder::open(*m.disk, key_, {});
    m.index = *Index::open(*m.kv);
    make_replica(n);
  }

  void make_replica(std::size_t n) {
    ReplicaOptions options;
    options.self = node(n);
    options.name = "n" + std::to_string(n);
    options.actor_secret = secret_of(n, ++actors_);
    options.actor = LogSigner(options.self, options.actor_secret).actor();
    options.directory_rename_min_paths = 1;
    options.actor_certificate = encode_actor(Actor{options.actor, options.self, {}, options.name});
    if (members_) options.members = all_but(machines.size());
    if (!without_.contains(n)) options.folders[1] = {.mode = modes_[n], .history = history};
    if (configure) configure(n, options);
    machines[n].replica = std::make_unique<Replica>(*machines[n].index, options);
  }

  static void start_job(Machine& m, FileJob job) {
    if (m.stalls && std::holds_alternative<ApplyJob>(job.work))
      return m.stalled_applies.push_back(std::move(job));
    m.done.push_back({job.id, run_job(*m.folder, job)});
  }

  void carry_out(std::size_t n, std::vector<Effect> effects) {
    Machine& m = machines[n];
    const auto batch = m.index->commit();
    ASSERT_TRUE(batch);
    m.replica->committed(*batch);
    for (Effect& effect : effects) {
      if (auto* send = std::get_if<Send>(&effect)) {
        std::size_t to = 0;
        while (node(to) != send->peer) ++to;
        packets.push_back({n, to, send->lane, join(send->message)});
        lookups += packets.back().is<Lookup>();
      } else if (auto* job = std::get_if<StartJob>(&effect)) {
        start_job(m, std::move(job->job));
      } else if (auto* reads = std::get_if<ReadPaths>(&effect)) {
        for (ReadOrder& order : reads->orders) {
          m.asked_reads += reads->priority == Priority::awaited && !order.request.force;
          m.reads.push_back({std::move(order), reads->priority});
        }
      } else if (auto* scan = std::get_if<ScanSubtree>(&effect)) {
        m.scans.push_back(std::move(*scan));
      } else if (std::holds_alternative<FlushIndex>(effect)) {
        m.flushing = true;
      } else if (std::holds_alternative<StartAnew>(effect)) {
        m.starts_anew = true;
      } else if (auto* flush = std::get_if<FlushChanges>(&effect)) {
        m.flushes.push_back(*flush);
      } else if (auto* barrier = std::get_if<BarrierOver>(&effect)) {
        m.barriers[barrier->barrier] = barrier->result;
      } else if (auto* over = std::get_if<FindOver>(&effect)) {
        m.over.insert(over->find);
      }
    }
  }

  HashKey key_;
  bool members_;
  std::map<std::size_t, FolderMode> modes_;
  std::set<std::size_t> without_;
  std::uint8_t actors_ = 0;
  std::set<std::pair<std::size_t, std::size_t>> linked_;
};

}  // namespace syncline::testing

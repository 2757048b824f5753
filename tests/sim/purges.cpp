#include "tests/sim/purges.h"

#include <fmt/format.h>

#include "node/replica/runs/purge_run.h"

namespace syncline::sim {
namespace {

class PurgeDrill {
 public:
  PurgeDrill(World& world, const std::vector<Node*>& members, std::function<bool()> converge)
      : world_(world),
        members_(members),
        converge_(std::move(converge)),
        random_(world.schedule.seed, 62),
        writer_(*random_.pick(members)),
        asker_(*random_.pick(members)) {
    asker_.on_death = [this] { run_.reset(); };
  }
  ~PurgeDrill() { asker_.on_death = nullptr; }

  void run() {
    if (!write(kTemporary) || !write(kTemporary)) return;
    perform({0, writer_.number(), Verb::rename, kTemporary, kSecret, 0});
    if (!converge_() || !write(kSecret)) return;
    perform({0, writer_.number(), Verb::remove, kSecret, "", 0});
    Node& victim = *random_.pick(members_);
    if (purge(&victim != &asker_ && random_.chance(500) ? &victim : nullptr)) return;
    for (Node* node : members_) node->start();
    if (converge_() && !purge(nullptr))
      world_.violation("erased is true", "a purge of a healthy cluster has not been confirmed");
  }

 private:
  static constexpr const char *kTemporary = "passport.part", *kSecret = "passport";

  void perform(const Step& step) {
    world_.trace("==== " + to_text(step));
    writer_.run_application(step);
  }

  bool write(const std::string& path) {
    const auto size = static_cast<std::int64_t>(random_.between(100, 3000));
    perform({0, writer_.number(), Verb::write, path, "", size});
    if (!converge_()) return false;
    const auto entry = writer_.index().get(1, path);
    if (!entry || !entry->live) return false;
    secrets_.emplace_back(path, entry->live->content);
    return true;
  }

  PurgeRun::Host host() {
    const auto everybody = [this] {
      std::vector<NodeId> ids{node_id(asker_.number())};
      for (const Node* node : members_) {
        if (node != &asker_) ids.push_back(node_id(node->number()));
      }
      return ids;
    };
    const auto ask = [this](const NodeId& member, const PurgeQuery& query) {
      Node& node =
          **std::ranges::find(members_, member, [](Node* n) { return node_id(n->number()); });
      if (node.running())
        run_->on_answer(member, {query.ordered, node.replica().purge_remainder(query)},
                        asker_.now());
      return node.running();
    };
    return {[this] { is_woken_ = true; }, everybody, ask};
  }

  // Returns whether the purge has said "erased". `victim` is killed meanwhile, and may come back.
  bool purge(Node* victim) {
    world_.trace(fmt::format("==== {} purges {}", asker_.name(), kSecret));
    run_.emplace(asker_.replica(), asker_.index(), host(), PurgeTarget{1, kSecret},
                 std::vector<NodeId>{}, true, asker_.now());
    constexpr std::uint64_t kPollUs = 5'000;
    const std::uint64_t kill_at = random_.below(40), start_at = kill_at + random_.below(400);
    for (std::uint64_t polls = 0;; ++polls) {
      if (!run_) return false;
      if (victim && polls == kill_at) victim->crash(false, random_.below(12));
      if (victim && polls == start_at) victim->start();
      run_->poll(asker_.now());
      if (std::exchange(is_woken_, false)) asker_.feed(Tick{});
      if (run_ && run_->phase() == PurgePhase::over) break;
      world_.queue.run_until(world_.queue.now_us() + kPollUs);
    }
    for (const auto& [relation, path] : run_->selection().related()) named_.insert(path);
    const bool is_erased =
        !run_->error() && run_->gaps().empty() && run_->selection().current() == 0;
    run_.reset();
    if (is_erased) check_disks();
    if (victim) world_.queue.run_until(world_.queue.now_us() + kSecondUs);  // it may die late
    return is_erased;
  }

  void check_disks() {
    for (Node* node : members_) {
      for (const auto& [path, content] : secrets_) {
        if (node->running() && !named_.contains(path) &&
            node->has_content(content.hash, content.size))
          world_.violation("erased is true", fmt::format("{}: {:.8} of {} is still on the disk",
                                                         node->name(), to_hex(content.hash), path));
      }
    }
  }

  World& world_;
  const std::vector<Node*>& members_;
  const std::function<bool()> converge_;
  Random random_;
  Node &writer_, &asker_;
  std::vector<std::pair<std::string, Content>> secrets_;
  std::set<std::string> named_;  // as not included in a purge
  std::optional<PurgeRun> run_;
  bool is_woken_ = false;
};

}  // namespace

void check_purge(World& world, const std::vector<Node*>& members,
                 const std::function<bool()>& converge) {
  const auto ignores = [](const Step& step) { return step.verb == Verb::ignore; };
  const auto is_two_way = [](Node* node) { return node->mode() == FolderMode::send_receive; };
  // Only the daemon looks for ignored copies, and a one-way folder keeps its files.
  if (std::ranges::any_of(world.schedule.steps, ignores) ||
      !std::ranges::all_of(members, is_two_way) || !std::ranges::all_of(members, &Node::running))
    return;
  world.conditions.ambush_per_mille = 0;
  PurgeDrill(world, members, converge).run();
}

}  // namespace syncline::sim

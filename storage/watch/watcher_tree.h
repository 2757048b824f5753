#pragma once
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <vector>

namespace syncline {

// The directories of a watched folder. Each stores its parent and name, not its path. So a rename
// costs O(1), and 50,000 directories take about 8 MiB. Platform-independent. One thread.
class WatchTree {
 public:
  using Id = std::uint32_t;
  static constexpr Id root = 0;
  static constexpr Id none = UINT32_MAX;

  // Why a directory must be listed: `initial` at the start, `again` (with its subtree) after lost
  // events, `fresh` because it is new. A greater value overrides a lesser one.
  enum class Walk : std::uint8_t { none, initial, again, fresh };

  struct Node {
    Id parent = none;
    Id first_child = none, previous = none, next = none;  // siblings are a list
    int watch = -1;          // the kernel's descriptor, -1 = not watched
    std::uint32_t seen = 0;  // the number of the listing that met it last
    Walk walk = Walk::none;
    bool unwatchable = false;
    std::string name;
  };

  WatchTree();
  const Node& node(Id id) const { return nodes_[id]; }
  Id find(Id parent, std::string_view name) const;
  Id find_watch(int watch) const;
  std::string path(Id id) const;
  bool is_below(Id id, Id ancestor) const;  // true also for ancestor itself
  std::uint64_t watched() const { return watches_.size(); }
  std::uint64_t unwatchable() const { return unwatchable_; }
  // Returns up to `most` of the unwatchable directories.
  std::vector<Id> list_unwatchable(std::size_t most) const;
  std::uint64_t initial_walks() const { return initial_walks_; }

  // Adds a directory. `parent` must have no child of this name.
  Id add(Id parent, std::string_view name);
  // Moves a directory. The new name must be free, and not below `id`.
  void move(Id id, Id parent, std::string_view name);
  // Removes a subtree other than the root. Calls `each` for every directory in it.
  void remove(Id id, const std::function<void(Id, int watch)>& each);
  void set_watch(Id id, int watch);  // -1 to forget it
  void set_walk(Id id, Walk walk);
  void set_seen(Id id, std::uint32_t listing) { nodes_[id].seen = listing; }
  void set_unwatchable(Id id, bool unwatchable);

 private:
  struct Place {
    Id parent;
    std::string_view name;
  };
  struct Hash {
    using is_transparent = void;
    const std::vector<Node>* nodes;
    std::size_t operator()(const Place& place) const;
    std::size_t operator()(Id id) const {
      return (*this)(Place{(*nodes)[id].parent, (*nodes)[id].name});
    }
  };
  struct Equal {
    using is_transparent = void;
    const std::vector<Node>* nodes;
    bool operator()(Id a, Id b) const { return a == b; }
    bool operator()(const Place& place, Id id) const {
      return place.parent == (*nodes)[id].parent && place.name == (*nodes)[id].name;
    }
    bool operator()(Id id, const Place& place) const { return (*this)(place, id); }
  };

  WatchTree(const WatchTree&) = delete;  // the hash looks into nodes_
  void link(Id id, Id parent, std::string_view name);
  void unlink(Id id);
  void release(Id id);

  std::vector<Node> nodes_;
  std::vector<Id> free_;
  std::unordered_set<Id, Hash, Equal> places_;
  std::unordered_map<int, Id> watches_;
  std::uint64_t unwatchable_ = 0;
  std::uint64_t initial_walks_ = 0;
};

}  // namespace syncline

#pragma once
#include "node/replica/history/restorer.h"
#include "node/replica/history/survey.h"

namespace syncline::core {

// Gives a returning file its protection first. It has the Restorer bring back the access rules that
// were above the file when it was deleted, and reports what cannot be brought back: a rule whose
// contents are gone, a directory that admits more users by now, and the protection that a copy
// leaves behind. The run's own Survey covers only the selected paths, so this class asks the
// members about each rule and directory that has changed since.
class Protector {
 public:
  // The references must outlive this object. `run` is the survey of the run.
  Protector(const FolderScope& folder, const Peers& peers, const Survey& run, Survey::Ask ask,
            const HistoryOrder& order, Restorer& restorer)
      : folder_(folder),
        peers_(peers),
        run_(run),
        ask_(std::move(ask)),
        order_(order),
        restorer_(restorer) {}

  // Call with each chosen version, in preorder, before the Restorer gets it. Returns false while it
  // waits for the members; call it again with the same version then.
  [[nodiscard]] bool protect(const FoundVersion& version);
  void on_link_up(const NodeId& member);
  bool has_local_work() const { return survey_ && survey_->has_local_work(); }

 private:
  using Past = std::vector<FoundVersion>;  // the versions of one path, the newest first
  // Where a directory above the restored path is, relative to the path that --as names.
  enum class Place : std::uint8_t {
    shared,  // above both paths, as all are without --as
    left,    // above the original only
    copied,  // it is copied itself
  };
  // One directory above the current path.
  struct Level {
    std::string directory;
    Place place = Place::shared;
    std::optional<Record> live{};      // as it was before the run brought anything back
    std::vector<std::string> rules{};  // those that a file may still need
    bool is_settled = false;           // its own attributes need no further check
    bool has_old_rules = false;        // `rules` has the names whose tombstones may be collected
    std::map<std::string, Past> pasts{};
  };

  void enter(const std::string& path);
  Level level_of(std::string directory) const;
  void add_collected_rules(Level& level) const;
  const Past* past_of(Level& level, const std::string& path);
  bool check_directory(Level& level, std::uint64_t at_ms);
  bool check_rules(Level& level, const std::string& path, std::uint64_t at_ms);
  bool settle_rule(const Level& level, const std::string& rule, const Past& past,
                   std::uint64_t at_ms);
  template <class Predicate>
  bool any_directory_of_copy(Predicate holds) const;

  const FolderScope& folder_;
  const Peers& peers_;
  const Survey& run_;
  const Survey::Ask ask_;
  const HistoryOrder& order_;
  Restorer& restorer_;
  std::vector<Level> levels_;  // the outermost first
  // The question that is open, its path, and the answers so far.
  std::optional<Survey> survey_;
  std::string surveyed_;
  Past found_;
  std::vector<NodeId> silent_;  // members that are not asked again
};

}  // namespace syncline::core

// Creates the new entries of one directory in a batch. In a new directory a file then needs no
// rename and no further stat, which saves a third of the time for a small file.
#include <algorithm>
#include <iterator>

#include "protocol/record.h"
#include "storage/folder/apply.h"

namespace syncline {

namespace names = folder_names;

void Applier::build_in_place() {
  Built built;
  if (!build(built, within_->owner)) return;
  out_.disk = {r_.content, built.print, built.local};
  if (hides_a_write(built.print)) out_.disk.print.make_racy();
  set(Outcome::applied);
}

bool Applier::run_with(Requests& requests, const Folder::NextRequests& next,
                       const Folder::BeforeShowing& before_showing,
                       std::vector<ApplyResult>& results) {
  const auto plan = f_.attributes.plan(r_.content, f_.owner_in(parent_path(r_.path)));
  if (!plan) return false;
  Within here{names::building(f_.staging.next_number()), plan->owner};
  Built built;
  built.at = here.at;
  if (!f_.fs.make_directory(here.at, r_.content.mode | 0700)) return false;
  results.resize(1);
  while (results.size() < requests.size()) {
    for (std::size_t i = results.size(); i < requests.size(); ++i)
      results.push_back(Applier(f_, *requests[i], hold_, &here).run());
    std::ranges::copy(next(), std::back_inserter(requests));
  }
  const bool is_complete = finish_other(built, *plan) && !here.spoiled;
  hold_.renew();  // directories may have been renamed meanwhile
  if (is_complete && before_showing) before_showing(here.at, r_.path);
  if (is_complete) create(built);
  results[0] = std::move(out_);
  if (is_complete && results[0].outcome == Outcome::applied) return true;
  f_.remove_new(here.at);
  return false;
}

// The directory is renamed first. After the folder was reopened, an earlier job may still be
// filling it, and must not make the remains visible.
void Folder::Impl::remove_new(const std::string& made) {
  const std::string directory = names::building(staging.next_number());
  if (!fs.rename_new(made, directory)) return;
  for (const DirectoryItem& item : fs.list(directory).value_or(std::vector<DirectoryItem>{}))
    (void)fs.remove_file(directory + '/' + item.name);
  (void)fs.remove_directory(directory);
}

std::vector<ApplyResult> Folder::apply_new(const NextRequests& next,
                                           const BeforeShowing& before_showing) {
  std::vector<ApplyResult> results;
  const auto hold = impl_->fs.hold_directories();
  std::vector<const ApplyRequest*> requests = next();
  const ApplyRequest& first = *requests.front();
  const bool is_whole = traits().stages_directories && requests.size() > 1 &&
                        parent_path(requests[1]->path) == first.path;
  if (is_whole && Applier(*impl_, first, *hold).run_with(requests, next, before_showing, results))
    return results;
  std::vector<std::string> made_parents =
      results.empty() ? std::vector<std::string>{} : std::move(results[0].made_parents);
  for (results.clear(); !requests.empty(); requests = next()) {
    for (const ApplyRequest* request : requests) {
      hold->renew();  // an application may have put another directory there
      results.push_back(Applier(*impl_, *request, *hold).run());
    }
  }
  std::ranges::move(results[0].made_parents, std::back_inserter(made_parents));
  results[0].made_parents = std::move(made_parents);
  return results;
}

}  // namespace syncline

// The step of Folder::apply() that creates the missing parent directories of a new path.
#include <fmt/format.h>

#include "protocol/subtree.h"
#include "storage/folder/apply.h"

namespace syncline {

// Sets the outcome and returns false if a parent cannot be made.
bool PathWriter::make_parents() {
  hold_.renew();  // drop the cached directory handles, as one may have been removed
  for (std::size_t slash = request_.path.find('/'); slash != std::string::npos;
       slash = request_.path.find('/', slash + 1)) {
    const std::string directory = request_.path.substr(0, slash);
    auto stat = folder_.fs.stat(directory);
    if (!stat && stat.error().code == Error::Code::not_found) {
      out_.lacks_parent = is_at_or_below(request_.existing_parent, directory);
      if (out_.lacks_parent)
        return give_up(Outcome::blocked, fmt::format("'{}' has been removed", directory));
      if (!make_parent(directory)) return false;
      stat = folder_.fs.stat(directory);
    }
    if (!stat) return give_up(stat.error());
    if (stat->type != FileType::directory)
      return give_up(Outcome::blocked, fmt::format("'{}' is not a directory", directory));
  }
  return true;
}

// It is no failure if something else has just been created at the directory's path.
bool PathWriter::make_parent(const std::string& directory) {
  const auto known = request_.parents.find(directory);
  if (known == request_.parents.end()) {
    const Status made = make_implicit_directory(directory);
    if (made) out_.made_parents.push_back({directory, {implicit_directory(), {}}});
    return made || made.error().code == Error::Code::exists || give_up(made.error());
  }
  ApplyRequest request{.path = directory,
                       .content = known->second,
                       .expect = {},
                       .existing_parent = std::string(parent_path(directory))};
  request.content.mode |= 0700;  // the path has yet to be created in it
  ApplyResult made = PathWriter(folder_, request, hold_).run();
  if (made.outcome == Outcome::applied) out_.made_parents.push_back({directory, made.disk});
  if (made.outcome == Outcome::applied || made.outcome == Outcome::changed) return true;
  out_.problem_kind = made.problem_kind;
  return give_up(made.outcome, std::move(made.problem));
}

// The owner is set in staging, because in the tree an application could swap the directory for one
// of root's just before the chown, and gain that one.
Status PathWriter::make_implicit_directory(const std::string& directory) {
  const Content content = implicit_directory();
  if (!folder_.attributes.traits.stages_directories)
    return folder_.fs.make_directory(directory, content.mode);
  const std::string at = folder_names::building(folder_.staging.next_number());
  Status done = folder_.fs.check_free_space(0).and_then(
      [&] { return folder_.fs.make_directory(at, content.mode); });
  if (!done) return done;
  const AttributePlan plan{folder_.owner_in(parent_path(directory)), content.mode};
  done = set_metadata(at, Kind::directory, plan).and_then([&](const LocalAttributes& local) {
    // Set the mode explicitly, because the umask may have removed bits.
    return folder_.fs.set_attributes(at, local.mode, std::nullopt);
  });
  if (done)
    done = folder_.fs.label_at(directory).transform(
        [&](const Bytes& to) { folder_.fs.relabel(at, 0, to); });
  if (done) done = folder_.fs.rename_new(at, directory);
  if (!done) (void)folder_.fs.remove_directory(at);
  return done;
}

}  // namespace syncline

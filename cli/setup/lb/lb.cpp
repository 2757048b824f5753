#include "cli/setup/lb/lb.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sodium.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>

#include "cli/setup/lb/parts.h"
#include "cli/site_files.h"

namespace syncline {
namespace {

// A comment in XML must not contain two hyphens in a row.
std::string without_dashes(std::string_view text) {
  std::string out(text);
  for (std::size_t at = out.find(" --"); at != out.npos; at = out.find(" --"))
    out.replace(at, 3, " the option ");
  for (std::size_t at = out.find("--"); at != out.npos; at = out.find("--"))
    out.insert(at + 1, " ");
  return out;
}

std::string comment_of(const LbPart& part, std::string_view text) {
  if (part.file.ends_with(".config")) return fmt::format("<!-- {} -->\n", without_dashes(text));
  if (part.file.ends_with(".cs")) return fmt::format("// {}\n", text);
  return fmt::format("{} {}\n", part.file.ends_with(".lua") ? "--" : "#", text);
}

struct OutputFile {
  std::string path, text;  // the path is relative to the output directory
};

std::vector<OutputFile> output_files(const std::vector<LbPart>& parts) {
  std::vector<OutputFile> files;
  for (const LbPart& part : parts) {
    std::vector<std::filesystem::path> machines;
    for (const std::string& node : part.nodes) machines.push_back("app/" + node);
    if (machines.empty()) machines.push_back("balancer");
    const auto file = std::filesystem::path(part.file).relative_path();
    for (const std::filesystem::path& machine : machines)
      files.push_back({(machine / file).generic_string(), render({part})});
  }
  return files;
}

// This file in the output directory has the checksum of each text that was written there, so that a
// later run can tell its own files from those that somebody has edited.
constexpr const char* kChecksumsFile = ".checksums";
constexpr std::size_t kMaxOutputBytes = 1 << 20;

std::string checksum_line(std::string_view text) {
  unsigned char sum[crypto_hash_sha256_BYTES];
  crypto_hash_sha256(sum, reinterpret_cast<const unsigned char*>(text.data()), text.size());
  return to_hex(BytesView(reinterpret_cast<const char*>(sum), sizeof sum)) + '\n';
}

std::string output_path(const std::string& directory, const std::string& path) {
  return (directory / std::filesystem::path(path).make_preferred()).string();
}

// Returns nullopt for a file that does not exist.
Result<std::optional<std::string>> read_output(const std::string& path) {
  auto text = read_trusted_file(path, kMaxOutputBytes);
  if (text) return std::optional(*std::move(text));
  if (text.error().code == Error::Code::not_found) return std::optional<std::string>();
  return std::unexpected(text.error());
}

// Returns those of `files` that have to be written, after the new checksums if there are any.
Result<std::vector<OutputFile>> changed_files(const std::vector<OutputFile>& files,
                                              const std::string& directory) {
  const auto stored = read_output(output_path(directory, kChecksumsFile));
  if (!stored) return std::unexpected(stored.error());
  const std::string known = stored->value_or("");
  std::string checksums = known;
  std::vector<OutputFile> changed;
  for (const OutputFile& file : files) {
    const std::string path = output_path(directory, file.path), line = checksum_line(file.text);
    if (checksums.find(line) == checksums.npos) checksums += line;
    const auto found = read_output(path);
    if (!found) return std::unexpected(found.error());
    if (*found == file.text) continue;
    if (*found && known.find(checksum_line(**found)) == known.npos)
      return fail(Error::Code::exists, path + " exists, and may have changes of yours");
    changed.push_back(file);
  }
  if (checksums != known) changed.insert(changed.begin(), OutputFile{kChecksumsFile, checksums});
  return changed;
}

std::unexpected<Error> unusable_output(const Error& error) {
  if (error.code == Error::Code::refused) return std::unexpected(error);  // has its own advice
  return fail(error.code, error.message + "; choose another --output-dir");
}

}  // namespace

std::vector<LbPart> make_lb_parts(const LbPlan& plan) {
  std::vector<LbPart> parts = balancer_parts(plan);
  const std::vector<std::string> advice = lb_advice(plan);
  parts.front().notes.insert(parts.front().notes.begin(), advice.begin(), advice.end());
  std::ranges::move(web_server_parts(plan), std::back_inserter(parts));
  for (LbPart& part : parts) part.command = plan.options.command;
  return parts;
}

Result<LbPart> find_lb_part(const std::vector<LbPart>& parts, std::string_view name) {
  const auto count = std::ranges::count(parts, name, &LbPart::name);
  if (count == 1) return *std::ranges::find(parts, name, &LbPart::name);
  if (count > 1)
    return fail(
        Error::Code::invalid,
        fmt::format("--part {}: this part differs between the web servers; use --output-dir DIR",
                    name));
  std::set<std::string> names;
  for (const LbPart& part : parts) names.insert(part.name);
  return fail(Error::Code::invalid,
              fmt::format("--part {}: no such part; add the option that generates it, such as "
                          "--barrier, or choose one of: {}",
                          name, fmt::join(names, ", ")));
}

Result<std::vector<std::string>> write_lb_parts(const std::vector<LbPart>& parts,
                                                const std::string& directory) {
  const std::vector<OutputFile> files = output_files(parts);
  const auto changed = changed_files(files, directory);
  if (!changed) return unusable_output(changed.error());
  for (const OutputFile& file : *changed) {
    remove_file_below(directory, file.path);  // if an old file stays, the next step says so
    const Status created = create_trusted_file(output_path(directory, file.path), file.text);
    if (!created) return unusable_output(created.error());
  }
  std::vector<std::string> written;
  for (const OutputFile& file : files) written.push_back(output_path(directory, file.path));
  return written;
}

std::string render(const std::vector<LbPart>& parts) {
  std::string out;
  for (const LbPart& part : parts) {
    const std::string rule(72, '=');
    // PHP would send a comment before its opening tag to the visitor.
    const std::string opening = part.text.starts_with("<?php\n") ? "<?php\n" : "";
    // Several parts together are no file of any program, so a plain comment can do for all.
    std::string origin;
    if (out.empty() && !part.command.empty())
      origin = parts.size() > 1 ? "# " + part.command + '\n' : comment_of(part, part.command);
    out += out.empty() ? "" : "\n";
    out += opening + origin + comment_of(part, rule) + comment_of(part, "For " + part.title) +
           comment_of(part, "File: " + part.file) + comment_of(part, "Part: " + part.name);
    for (const std::string& note : part.notes) out += comment_of(part, note);
    out += comment_of(part, rule) + part.text.substr(opening.size());
  }
  return out;
}

std::string lb_json(const LbPlan& plan, const std::vector<LbPart>& parts) {
  using Json = nlohmann::ordered_json;
  Json out{{"command", plan.options.command},
           {"balancer", program_name(plan.options.balancer)},
           {"app_server", program_name(*plan.options.app_server)},
           {"servers", Json::array()},
           {"parts", Json::array()}};
  for (const LbServer& s : plan.servers)
    out["servers"].push_back({{"name", s.name}, {"address", s.address()}, {"node", s.node}});
  for (const LbPart& p : parts)
    out["parts"].push_back({{"name", p.name},
                            {"for", p.title},
                            {"nodes", p.nodes},
                            {"file", p.file},
                            {"notes", p.notes},
                            {"text", p.text}});
  return out.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace syncline

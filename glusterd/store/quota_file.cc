// Writes and reads quota.json.
#include "glusterd/store/quota_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "glusterd/state/state_text.h"
#include "protocol/json/bytes.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

void append_json_string(std::string& text, const std::string& value) {
  const auto is_plain = [](char one) {
    return one >= ' ' && one <= '~' && one != '"' && one != '\\';
  };
  if (std::ranges::all_of(value, is_plain))
    text.append("\"").append(value).append("\"");
  else
    text += json_bytes::encode(value);
}

/// Returns the same text as encode() of a SetQuotaLimits. Every change of a limit writes all of
/// them, and building a JSON document first would take most of the command's time.
std::string quota_file_text(const VolumeRecord& record) {
  std::string text = R"({"command":"set-quota-limits","fields":{"is_import":false,"limits":[)";
  for (const QuotaLimit& limit : *record.quota_limits) {
    text += text.back() == '[' ? R"({"account":)" : R"(,{"account":)";
    append_json_string(text, limit.account);
    text.append(R"(,"hard":)").append(std::to_string(limit.hard));
    text.append(R"(,"is_objects":)").append(limit.is_objects ? "true" : "false");
    text += R"(,"name":)";
    append_json_string(text, limit.name);
    text.append(R"(,"soft_percent":)").append(std::to_string(limit.soft_percent)).append("}");
  }
  text += fmt::format(R"(],"quota_version":{},"volume":)", record.volume.quota_version);
  append_json_string(text, record.volume.name);
  return text += "}}";
}

}  // namespace

Result<Void> save_quota_limits(FileOps& ops, const VolumeRecord& record,
                               const std::string& directory) {
  if (!record.has_quota_limits) return Void{};
  const std::string file = directory + "/quota.json";
  const std::string text = quota_file_text(record);
  if (read_file(file) == text) return Void{};
  return replace_file(ops, file, text);
}

Result<Void> load_quota_limits(VolumeRecord& record, const std::string& directory) {
  if (!is_enabled(record.volume, "features.quota")) return Void{};
  const std::string file = directory + "/quota.json";
  const Result<std::string> text = read_file(file);
  if (!text && text.error() == Errno::noent) return Void{};  // GlusterFS has enabled quota
  if (!text) return std::unexpected(text.error());
  Result<Command> command = decode_command(*text);
  SetQuotaLimits* const saved = command ? std::get_if<SetQuotaLimits>(&*command) : nullptr;
  if (saved == nullptr)
    return fail(Errno::inval, "glusterd",
                file + " is damaged; restore it, or remove it and set the quota limits again");
  if (saved->quota_version != record.volume.quota_version) return Void{};
  record.quota_limits = std::move(saved->limits);
  record.has_quota_limits = true;
  return Void{};
}

}  // namespace ashlar::glusterd

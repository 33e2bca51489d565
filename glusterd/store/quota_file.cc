// Writes and reads quota.json.
#include "glusterd/store/quota_file.h"

#include <utility>

#include "glusterd/state/state_text.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {

Result<Void> save_quota_limits(FileOps& ops, const VolumeRecord& record,
                               const std::string& directory) {
  if (!record.has_quota_limits) return Void{};
  const std::string file = directory + "/quota.json";
  const std::string text = encode(SetQuotaLimits{.volume = record.volume.name,
                                                 .quota_version = record.volume.quota_version,
                                                 .limits = record.quota_limits});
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

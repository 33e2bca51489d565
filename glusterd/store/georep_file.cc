// Writes and reads georep.json.
#include "glusterd/store/georep_file.h"

#include <utility>

#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {

Result<Void> save_georep(FileOps& ops, const VolumeRecord& record, const std::string& directory) {
  const std::string file = directory + "/georep.json", text = encode(record.georep);
  const Result<std::string> stored = read_file(file);
  if (stored ? *stored == text : record.georep == Georep()) return Void{};
  return replace_file(ops, file, text);
}

Result<Void> load_georep(VolumeRecord& record, const std::string& directory) {
  const std::string file = directory + "/georep.json";
  const Result<std::string> text = read_file(file);
  if (!text && text.error() == Errno::noent) return Void{};
  if (!text) return std::unexpected(text.error());
  Result<Georep> georep = decode_georep(*text);
  if (!georep)
    return fail(Errno::inval, "glusterd",
                file + " is damaged; restore it, or remove it and set up geo-replication again");
  record.georep = *std::move(georep);
  return Void{};
}

}  // namespace ashlar::glusterd

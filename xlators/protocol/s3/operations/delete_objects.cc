// DeleteObject and DeleteObjects.
#include <algorithm>
#include <map>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/store/removal.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/text/xml_reader.h"

namespace ashlar::s3 {
namespace {

/// The paths that may need pruning, each with the identity of a deletion below it.
using PathSet = std::map<std::vector<std::string>, Bucket>;

/// A key that cannot exist counts as deleted.
/// emptied  gets the path that may need pruning
Result<Absence> delete_key(const Bucket& bucket, std::string_view text,
                           const DeleteCondition& condition, PathSet& emptied) {
  const Result<Key> key = Key::parse(text);
  if (!key) return Absence::durable;
  TRY(const Absence absence, remove_object(bucket, *key, condition));
  emptied.emplace(prune_path(*key), bucket);
  return absence;
}

Result<Absence> delete_listed(const Exchange& exchange, const Bucket& found,
                              const XmlElement& object, PathSet& emptied) {
  const std::optional<std::string_view> version_id = object.text_of("VersionId");
  TRY_VOID(check_version_id(version_id));
  TRY(const Bucket bucket,
      authorize(exchange, found, version_id ? "DeleteObjectVersion" : "DeleteObject",
                *object.text_of("Key")));
  TRY(const DeleteCondition condition,
      DeleteCondition::parse(object.text_of("ETag"), object.text_of("Size"),
                             object.text_of("LastModifiedTime")));
  return delete_key(bucket, *object.text_of("Key"), condition, emptied);
}

Result<std::vector<const XmlElement*>> objects_to_delete(const XmlElement& root) {
  std::vector<const XmlElement*> objects;
  for (const XmlElement& element : root.children) {
    if (element.name != "Object") continue;
    if (element.child("Key") == nullptr)
      return refuse(codes::malformed_xml, "Each Object needs a Key.");
    objects.push_back(&element);
  }
  if (objects.empty() || objects.size() > 1000)
    return refuse(codes::malformed_xml, "DeleteObjects takes 1 to 1,000 keys.");
  return objects;
}

/// One sync serves all keys that need one. If it fails, they get its error.
void sync_outcomes(const Bucket& bucket, std::vector<Result<Absence>>& outcomes) {
  const auto needs_sync = [](const Result<Absence>& one) {
    return one && *one == Absence::needs_sync;
  };
  if (std::ranges::none_of(outcomes, needs_sync)) return;
  if (const Result<Void> synced = sync_removals(bucket); !synced)
    std::ranges::replace_if(outcomes, needs_sync, Result<Absence>(std::unexpected(synced.error())));
}

}  // namespace

Result<Void> delete_object(Exchange& exchange) {
  const Fields& headers = exchange.request.headers;
  TRY(const Bucket bucket, exchange.bucket());
  if (headers.has("if-none-match") || headers.has("if-unmodified-since"))
    return unsupported("If-None-Match and If-Unmodified-Since on a deletion");
  TRY(const DeleteCondition condition,
      DeleteCondition::parse(headers.find("if-match"), headers.find("x-amz-if-match-size"),
                             headers.find("x-amz-if-match-last-modified-time")));
  PathSet emptied;
  TRY(const Absence absence, delete_key(bucket, exchange.request.key, condition, emptied));
  for (const auto& [path, view] : emptied) view.prune(path);
  if (absence == Absence::needs_sync) TRY_VOID(sync_removals(bucket));
  return exchange.response.send_empty(204);
}

Result<Void> delete_objects(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.find_bucket());  // the policy decides for each key
  TRY(const XmlElement root, parse_xml(exchange.document, "Delete"));
  TRY(const std::vector<const XmlElement*> objects, objects_to_delete(root));
  std::vector<Result<Absence>> outcomes(objects.size());
  TRY_VOID(exchange.response.keep_client_waiting([&] {
    PathSet emptied;
    Result<Void> done = for_each_in_parallel(objects.size(), [&](std::size_t i) {
      outcomes[i] = delete_listed(exchange, bucket, *objects[i], emptied);
      return Void{};
    });
    for (const auto& [path, view] : emptied) view.prune(path);
    sync_outcomes(bucket, outcomes);
    return done;
  }));
  const bool is_quiet = lowercase(trim(root.text_of("Quiet").value_or(""))) == "true";
  XmlWriter xml("DeleteResult");
  for (std::size_t i = 0; i < objects.size(); ++i) {
    if (outcomes[i] && is_quiet) continue;
    xml.open(outcomes[i] ? "Deleted" : "Error");
    xml.text("Key", *objects[i]->text_of("Key"));
    if (const auto version = objects[i]->text_of("VersionId")) xml.text("VersionId", *version);
    if (!outcomes[i]) {
      xml.text("Code", code_of(outcomes[i].error()).name);
      xml.text("Message", message_of(outcomes[i].error()));
    }
    xml.close();
  }
  return exchange.response.send_xml(xml.finish());
}

}  // namespace ashlar::s3

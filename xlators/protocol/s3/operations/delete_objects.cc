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
using Outcomes = std::vector<Result<Deleted>>;

Intent intent_of(const Deletion& deletion, std::string_view key) {
  return {deletion.version_id ? "DeleteObjectVersion" : "DeleteObject", key, deletion.version_id};
}

/// Returns the view with which to delete, and adds to the deletion what the policy permits.
Result<Bucket> admit_deletion(const Exchange& exchange, const Bucket& found, std::string_view key,
                              Deletion& deletion) {
  const std::optional<std::string_view> id = deletion.version_id;
  TRY(Bucket bucket, authorize(exchange, found, intent_of(deletion, key)));
  const DeleteCondition& condition = deletion.condition;
  if (condition.if_match.value_or("*") != "*" || condition.size || condition.mtime_s)
    TRY_VOID(
        check_further_action(exchange, bucket, {id ? "GetObjectVersion" : "GetObject", key, id}));
  deletion.may_destroy_null =
      check_not_denied(exchange, found, {id ? "DeleteObject" : "DeleteObjectVersion", key, id});
  deletion.bypasses_governance = bypasses_governance(exchange, found, key, id);
  return bucket;
}

/// Carries out deletions of one key in their order. A key that cannot exist counts as deleted.
/// emptied  gets the path that may need pruning
Outcomes delete_key(const Exchange& exchange, const Bucket& found, std::string_view text,
                    std::span<Deletion> deletions, PathSet& emptied) {
  std::vector<Result<Bucket>> views;
  for (Deletion& deletion : deletions)
    views.push_back(admit_deletion(exchange, found, text, deletion));
  const Result<Key> key = Key::parse(text);
  Outcomes outcomes;
  while (outcomes.size() < deletions.size()) {
    const std::size_t first = outcomes.size();
    const Result<Bucket>& view = views[first];
    if (!view || !key) {
      outcomes.push_back(view.transform([](const Bucket&) { return Deleted{Absence::durable}; }));
      continue;
    }
    // A condition on the version ID can give the deletions different identities.
    const Call& caller = view->files().call();
    const auto has_same_identity = [&](const Result<Bucket>& other) {
      return other && other->files().call().uid == caller.uid &&
             other->files().call().gid == caller.gid;
    };
    std::size_t end = first + 1;
    while (end < views.size() && has_same_identity(views[end])) ++end;
    const std::string missing = missing_permission(*view, intent_of(deletions[first], text));
    for (Result<Deleted>& one :
         remove_versions(*view, *key, deletions.subspan(first, end - first))) {
      if (one) emptied.emplace(prune_path(*key), *view);
      outcomes.push_back(std::move(one).transform_error(
          [&](const Error& error) { return with_missing_permission(error, missing); }));
    }
  }
  return outcomes;
}

Result<std::vector<const XmlElement*>> objects_to_delete(const XmlElement& root) {
  std::vector<const XmlElement*> objects;
  for (const XmlElement& element : root.children) {
    if (element.name != "Object") continue;
    if (element.child("Key") == nullptr)
      return refuse(codes::malformed_xml, "Each Object needs a Key.");
    // An element of a later version of S3 may be a condition.
    constexpr std::string_view known[] = {"Key", "VersionId", "ETag", "Size", "LastModifiedTime"};
    for (const XmlElement& child : element.children)
      if (!std::ranges::contains(known, child.name))
        return unsupported("the element " + child.name.substr(0, 100) + " in DeleteObjects");
    objects.push_back(&element);
  }
  if (objects.empty() || objects.size() > 1000)
    return refuse(codes::malformed_xml, "DeleteObjects takes 1 to 1,000 keys.");
  return objects;
}

Result<Deletion> listed_deletion(const XmlElement& object) {
  Deletion deletion{.version_id = object.text_of("VersionId")};
  TRY_VOID(check_version_id(deletion.version_id));
  TRY(deletion.condition, DeleteCondition::parse(object.text_of("ETag"), object.text_of("Size"),
                                                 object.text_of("LastModifiedTime")));
  return deletion;
}

/// Deletions that share one reading of their key's history.
struct DeletionGroup {
  std::string_view key;
  std::vector<Deletion> deletions;
  std::vector<std::size_t> positions;  ///< In the request.
};

/// outcomes  gets the error of each object that is malformed
std::vector<DeletionGroup> group_deletions(const std::vector<const XmlElement*>& objects,
                                           Outcomes& outcomes) {
  std::vector<DeletionGroup> groups;
  std::map<std::pair<std::string_view, bool>, std::size_t> indexes;
  for (std::size_t i = 0; i < objects.size(); ++i) {
    Result<Deletion> deletion = listed_deletion(*objects[i]);
    if (!deletion) {
      outcomes[i] = std::unexpected(deletion.error());
      continue;
    }
    const std::string_view key = *objects[i]->text_of("Key");
    const auto [index, is_new] =
        indexes.try_emplace({key, deletion->version_id.has_value()}, groups.size());
    if (is_new) groups.push_back({key});
    groups[index->second].deletions.push_back(*std::move(deletion));
    groups[index->second].positions.push_back(i);
  }
  return groups;
}

/// One sync serves all keys that need one. If it fails, they get its error.
void sync_outcomes(const Bucket& bucket, Outcomes& outcomes) {
  const auto needs_sync = [](const Result<Deleted>& one) {
    return one && one->absence == Absence::needs_sync;
  };
  if (std::ranges::none_of(outcomes, needs_sync)) return;
  if (const Result<Void> synced = sync_removals(bucket); !synced)
    std::ranges::replace_if(outcomes, needs_sync, Result<Deleted>(std::unexpected(synced.error())));
}

Result<Void> delete_listed(const Exchange& exchange, const Bucket& bucket,
                           const std::vector<const XmlElement*>& objects, Outcomes& outcomes) {
  std::vector<DeletionGroup> groups = group_deletions(objects, outcomes);
  PathSet emptied;
  Result<Void> done = for_each_in_parallel(groups.size(), [&](std::size_t index) {
    DeletionGroup& group = groups[index];
    const Outcomes own = delete_key(exchange, bucket, group.key, group.deletions, emptied);
    for (std::size_t i = 0; i < group.positions.size(); ++i) outcomes[group.positions[i]] = own[i];
    return Void{};
  });
  for (const auto& [path, view] : emptied) view.prune(path);
  sync_outcomes(bucket, outcomes);
  return done;
}

void write_outcome(XmlWriter& xml, const XmlElement& object, const Result<Deleted>& outcome) {
  xml.open(outcome ? "Deleted" : "Error");
  xml.text("Key", *object.text_of("Key"));
  if (const auto version = object.text_of("VersionId")) xml.text("VersionId", *version);
  if (!outcome) {
    xml.text("Code", code_of(outcome.error()).name);
    xml.text("Message", message_of(outcome.error()));
  } else if (!outcome->marker_id.empty()) {
    xml.boolean("DeleteMarker", true);
    xml.text("DeleteMarkerVersionId", outcome->marker_id);
  }
  xml.close();
}

}  // namespace

Result<Void> delete_object(Exchange& exchange) {
  const Fields& headers = exchange.request.headers;
  TRY(const Bucket bucket, exchange.find_bucket());
  if (headers.has("if-none-match") || headers.has("if-unmodified-since"))
    return unsupported("If-None-Match and If-Unmodified-Since on a deletion");
  std::vector<Deletion> deletions{{.version_id = exchange.version_id()}};
  TRY(deletions.front().condition,
      DeleteCondition::parse(headers.find("if-match"), headers.find("x-amz-if-match-size"),
                             headers.find("x-amz-if-match-last-modified-time")));
  PathSet emptied;
  Outcomes outcomes = delete_key(exchange, bucket, exchange.request.key, deletions, emptied);
  TRY(const Deleted deleted, std::move(outcomes.front()));
  for (const auto& [path, view] : emptied) view.prune(path);
  if (deleted.absence == Absence::needs_sync) TRY_VOID(sync_removals(bucket));
  if (!deleted.marker_id.empty()) exchange.response.headers.add("x-amz-delete-marker", "true");
  if (bucket.settings().has_versions())
    exchange.add_version_header(exchange.version_id().value_or(deleted.marker_id));
  return exchange.response.send_empty(204);
}

Result<Void> delete_objects(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.find_bucket());
  TRY(const XmlElement root, parse_xml(exchange.document, "Delete"));
  TRY(const std::vector<const XmlElement*> objects, objects_to_delete(root));
  Outcomes outcomes(objects.size());
  TRY_VOID(exchange.response.keep_client_waiting(
      [&] { return delete_listed(exchange, bucket, objects, outcomes); }));
  const bool is_quiet = lowercase(trim(root.text_of("Quiet").value_or(""))) == "true";
  XmlWriter xml("DeleteResult");
  for (std::size_t i = 0; i < objects.size(); ++i)
    if (!outcomes[i] || !is_quiet) write_outcome(xml, *objects[i], outcomes[i]);
  return exchange.response.send_xml(xml.finish());
}

}  // namespace ashlar::s3

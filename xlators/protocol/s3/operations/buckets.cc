// ListBuckets, CreateBucket, HeadBucket and DeleteBucket.
#include <algorithm>

#include "protocol/s3/bucket_name.h"
#include "protocol/s3/locked_objects.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/operations/operations.h"
#include "xlators/protocol/s3/operations/permissions.h"
#include "xlators/protocol/s3/store/removal.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"
#include "xlators/protocol/s3/versions/history_directory.h"

namespace ashlar::s3 {
namespace {

/// Returns the bucket if the caller may list some of it. The owner and root always see it.
Result<std::optional<Bucket>> visible_bucket(const Exchange& exchange, const std::string& name) {
  TRY(Bucket bucket, Bucket::find(exchange.files(), name));
  if (!bucket.check_owner()) {
    const Result<Bucket> configured = load_settings(bucket);
    // Damaged settings of one bucket must not hide the others.
    if (!configured && !is_refused(configured.error())) return std::unexpected(configured.error());
    const auto verdict =
        configured ? verdict_on_listing(exchange, *configured) : BucketPolicy::Verdict::none;
    if (verdict == BucketPolicy::Verdict::allow) return bucket;
    if (verdict == BucketPolicy::Verdict::deny) return std::nullopt;
  }
  TRY_VOID(bucket.files().check_readable(bucket.node().inode));
  return bucket;
}

/// Returns the visible buckets among the names with the prefix after `marker`.
Result<std::map<std::string, FileTime>> visible_buckets(const Exchange& exchange,
                                                        std::string_view prefix,
                                                        std::string_view marker) {
  TRY(std::vector<std::string> names, bucket_names(exchange.files()));
  std::erase_if(names,
                [&](const auto& name) { return !name.starts_with(prefix) || name <= marker; });
  std::map<std::string, FileTime> buckets;
  TRY_VOID(for_each_in_parallel(names.size(), [&](std::size_t i) -> Result<Void> {
    const Result<std::optional<Bucket>> bucket = visible_bucket(exchange, names[i]);
    if (bucket && *bucket) buckets.emplace(names[i], (*bucket)->node().stat.ctime);
    if (bucket || is_gone(bucket.error()) || code_of(bucket.error()).status < 500) return Void{};
    return std::unexpected(bucket.error());
  }));
  return buckets;
}

Result<bool> asks_for_object_lock(const Exchange& exchange) {
  const std::string value =
      lowercase(exchange.request.headers.get("x-amz-bucket-object-lock-enabled"));
  if (value.empty() || value == "false") return false;
  if (value != "true")
    return refuse(codes::invalid_argument,
                  "x-amz-bucket-object-lock-enabled must be true or false.");
  const Settings& settings = *exchange.settings;
  if (settings.is_striped) return unsupported("object lock on a striped volume");
  if (settings.is_worm || settings.has_file_level_worm)
    return unsupported("object lock on a volume with features.worm or features.worm-file-level");
  return true;
}

/// Succeeds also if another request has just taken the name.
Result<Void> make_bucket(const Exchange& exchange, bool has_object_lock) {
  const Files files = exchange.files();
  const Files creator = exchange.authentication.key->may_create_buckets ? files.unchecked() : files;
  Dict xdata;
  if (has_object_lock)
    xdata.set_gfid(keys::gfid_req, locked_objects::with_mark(files.lane().new_gfid()));
  const Result<Node> made =
      creator.make_directory(files.inodes().root(), exchange.request.bucket, 0700, xdata);
  if (made) return files.sync(files.inodes().root());
  if (made.error() == Errno::exist) return Void{};
  if (made.error() == Errno::acces)
    return refuse(codes::access_denied,
                  "To create a bucket, the access key needs the flag create-buckets, or its user "
                  "needs write permission on the root of the volume.");
  if (made.error() == Errno::opnotsupp && has_object_lock)
    return unsupported("object lock until the volume's bricks are upgraded and restarted");
  return std::unexpected(made.error());
}

}  // namespace

Result<Void> list_buckets(Exchange& exchange) {
  const Fields& query = exchange.request.query;
  TRY(const std::uint64_t count_max, exchange.page_size("max-buckets", 10'000));
  const std::optional<std::string> marker = from_base64(query.get("continuation-token"));
  if (count_max == 0 || !marker)
    return refuse(codes::invalid_argument,
                  "max-buckets must be positive, and the continuation token must be from a reply.");
  TRY(const auto buckets, visible_buckets(exchange, query.get("prefix"), *marker));
  XmlWriter xml("ListAllMyBucketsResult");
  exchange.write_user(xml, "Owner", exchange.authentication.key->uid);
  xml.open("Buckets");
  std::uint64_t count = 0;
  std::string_view last;
  for (const auto& [name, ctime] : buckets) {
    if (count++ == count_max) break;
    xml.open("Bucket");
    xml.text("Name", last = name);
    xml.text("CreationDate", iso_date(ctime.sec));
    xml.close();
  }
  xml.close();
  if (buckets.size() > count_max) xml.text("ContinuationToken", to_base64(last));
  if (query.has("prefix")) xml.text("Prefix", query.get("prefix"));
  return exchange.response.send_xml(xml.finish());
}

Result<Void> create_bucket(Exchange& exchange) {
  const std::string& name = exchange.request.bucket;
  if (!is_bucket_name(name))
    return refuse(
        codes::invalid_bucket_name,
        "A bucket's name has 3 to 63 lowercase letters, digits, dots and dashes. It begins "
        "and ends with a letter or digit, has no dot beside a dot or dash, and is not an "
        "IP address.");
  TRY(const bool has_object_lock, asks_for_object_lock(exchange));
  const Files files = exchange.files();
  const InodePtr root = files.inodes().root();
  TRY(std::optional<Node> existing, files.find(root, name));
  if (!existing) {
    TRY_VOID(make_bucket(exchange, has_object_lock));
    TRY(existing, files.find(root, name));
  }
  if (!existing || !existing->stat.is_dir() || existing->stat.uid != files.call().uid)
    return refuse(codes::bucket_already_exists, "The name is taken. Choose another one.");
  if (has_object_lock && !locked_objects::is_marked(existing->stat.gfid))
    return refuse(codes::bucket_already_owned,
                  "You have this bucket already, without object lock. Choose another name.");
  if (has_object_lock) TRY_VOID(ensure_old_directory(Bucket(files, name, *existing)));
  // A bucket that existed may come from a request that failed before its sync.
  TRY_VOID(files.sync_path_once(existing->inode));
  exchange.response.headers.add("Location", "/" + name);
  return exchange.response.send_empty(200);
}

Result<Void> head_bucket(Exchange& exchange) {
  TRY_VOID(exchange.readable_bucket());
  exchange.response.headers.add("x-amz-bucket-region", "us-east-1");
  return exchange.response.send_empty(200);
}

Result<Void> delete_bucket(Exchange& exchange) {
  TRY(const Bucket bucket, exchange.bucket());
  TRY_VOID(bucket.check_owner());
  TRY_VOID(remove_bucket(bucket));
  TRY_VOID(bucket.files().sync(bucket.files().inodes().root()));
  return exchange.response.send_empty(204);
}

}  // namespace ashlar::s3

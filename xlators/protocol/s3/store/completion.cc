// Checks the list of parts, and either finishes the data file or copies the parts to a new file.
#include "xlators/protocol/s3/store/completion.h"

#include <fcntl.h>
#include <fmt/core.h>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/store/transfer.h"
#include "xlators/protocol/s3/store/upload.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

struct ChosenPart {
  std::uint64_t number = 0;
  const PartRecord* record = nullptr;
  std::uint64_t offset = 0;  ///< In the object.
};
using ChosenParts = std::vector<ChosenPart>;

Result<ChosenParts> choose_parts(const Completion& completion, const Upload::Parts& stored) {
  ChosenParts chosen;
  std::uint64_t offset = 0;
  for (const Completion::Part& part : completion.parts) {
    const auto found = stored.find(part.number);
    const PartRecord* record = found == stored.end() ? nullptr : &found->second;
    const std::string etag = record != nullptr ? to_hex(record->md5) : "";
    if (etag.empty() || (part.etag != etag && part.etag != in_quotes(etag)) ||
        (part.checksum_kind != nullptr &&
         (part.checksum_kind != record->checksum.kind || !record->checksum.matches(part.checksum))))
      return refuse(codes::invalid_part,
                    fmt::format("Part {} has not been uploaded, or has another ETag or checksum.",
                                part.number));
    chosen.push_back({part.number, record, offset});
    offset += record->bytes;
  }
  for (const ChosenPart& part : std::span(chosen).first(chosen.size() - 1))
    if (part.record->bytes < part_bytes_min)
      return refuse(codes::entity_too_small,
                    fmt::format("Part {} is smaller than 5 MiB, which only the last part may be.",
                                part.number));
  return chosen;
}

Result<Checksum> checksum_of_parts(const ChosenParts& parts, const ChecksumKind& kind,
                                   bool is_full_object) {
  Digest composite(kind.algorithm);
  std::string crc(digest_bytes(kind.algorithm), '\0');
  for (const ChosenPart& part : parts) {
    const Checksum& checksum = part.record->checksum;
    if (checksum.kind != &kind)
      return refuse(
          codes::invalid_request,
          fmt::format("Part {} has no {} checksum. Name the algorithm when you create the upload.",
                      part.number, kind.name));
    if (is_full_object)
      crc = combine_crcs(kind.algorithm, crc, checksum.bytes, part.record->bytes);
    else
      composite.add(checksum.bytes);
  }
  if (is_full_object) return Checksum{&kind, crc};
  return Checksum{&kind, composite.finish(), parts.size()};
}

/// If the upload was created without an algorithm, the checksum in the request selects one.
Result<Checksum> object_checksum(const UploadDescription& description, const Completion& completion,
                                 const ChosenParts& parts) {
  const bool was_named = description.checksum_kind != nullptr;
  const ChecksumKind* kind = was_named ? description.checksum_kind : completion.checksum_kind;
  if (kind == nullptr) return Checksum{};
  const bool is_full_object = was_named
                                  ? description.has_full_object_checksum
                                  : is_crc(kind->algorithm) && !completion.checksum.contains('-') &&
                                        completion.checksum_type != "COMPOSITE";
  TRY(Checksum checksum, checksum_of_parts(parts, *kind, is_full_object));
  if (completion.checksum_kind != nullptr && completion.checksum_kind != kind)
    return refuse(codes::invalid_request,
                  fmt::format("The upload was created for {} checksums.", kind->name));
  if ((completion.checksum_kind != nullptr && !checksum.matches(completion.checksum)) ||
      (!completion.checksum_type.empty() && completion.checksum_type != checksum.type()))
    return refuse(codes::bad_digest, "The checksum or its type does not match the parts.");
  return checksum;
}

Result<NewObject> describe_object(const Upload& upload, const Completion& completion,
                                  const ChosenParts& parts) {
  NewObject object{.metadata = {.upload_id = upload.id(), .headers = upload.description().headers},
                   .tags = upload.description().tags,
                   .condition = completion.condition,
                   .lock = upload.description().lock};
  Digest etag(Algorithm::md5);
  std::vector<std::uint64_t> sizes;
  for (const ChosenPart& part : parts) {
    etag.add(part.record->md5);
    sizes.push_back(part.record->bytes);
    object.metadata.size += part.record->bytes;
  }
  if (completion.bytes && *completion.bytes != object.metadata.size)
    return refuse(codes::invalid_request,
                  "x-amz-mp-object-size is not the sum of the parts' sizes.");
  object.metadata.etag = fmt::format("{}-{}", to_hex(etag.finish()), parts.size());
  object.metadata.set_part_sizes(sizes);
  TRY(object.metadata.checksum, object_checksum(upload.description(), completion, parts));
  return object;
}

/// Puts the chosen parts together in one file, and publishes it.
class Assembly {
 public:
  /// files  the caller's view, for the data. Only the final name depends on the upload's lock.
  Assembly(const Upload& upload, const Files& files, const MemoryBudget& budget,
           const ChosenParts& parts)
      : upload_(upload), files_(files), budget_(budget), parts_(parts) {}

  Result<Void> publish_as(NewObject& object, const Upload::Parts& stored) {
    TRY(const std::optional<Node> directory,
        upload_.bucket().find_directory(upload_.key().parents()));
    if (!directory) return part_lost(parts_.front());
    directory_ = directory->inode;
    TRY(layout_, upload_.read_data_file_record());
    TRY(const std::optional<Node> data_file, files_.find(directory_, upload_.data_file_name()));
    if (data_file && can_use_data_file(*data_file, stored))
      return finish_data_file(*data_file, object);
    return write_object(upload_.bucket(), upload_.key(), object,
                        [&](const FdPtr& fd) -> Result<Void> {
                          for (const ChosenPart& part : parts_) TRY_VOID(copy_part(part, fd));
                          return Void{};
                        });
  }

 private:
  static std::unexpected<Error> part_lost(const ChosenPart& part) {
    return refuse(
        codes::invalid_part,
        fmt::format("The file of part {} has been changed or removed. Upload the part again.",
                    part.number));
  }

  /// Whether every part that is in the data file is at its final offset, nothing else there is
  /// needed, and nobody else can change the file.
  bool can_use_data_file(const Node& file, const Upload::Parts& stored) const {
    // The completion that has sealed the file may only be paused, and then goes on changing it.
    if (layout_.is_sealed) return false;
    // An interrupted completion can leave the file with a second name, which is an object's.
    if (!file.stat.is_regular() || file.stat.nlink != 1 || file.stat.uid != files_.call().uid)
      return false;
    for (const auto& [number, record] : stored)
      if (record.is_writing_data_file || (record.is_stored() && number > parts_.size()))
        return false;
    for (const ChosenPart& part : parts_)
      if (part.number > parts_.size() || part.offset != (part.number - 1) * layout_.part_bytes)
        return false;
    return true;
  }

  Result<Void> finish_data_file(const Node& node, NewObject& object) {
    for (const ChosenPart& part : parts_)
      if (part.record->location == 0 && !has_range(node, {part.offset, part.record->bytes}))
        return part_lost(part);
    layout_.is_sealed = true;
    TRY_VOID(upload_.write_data_file_record(layout_));
    TRY_VOID(upload_.sync());
    TemporaryFile file{.directory = directory_, .name = upload_.data_file_name()};
    TRY(file.fd, files_.open(node.inode, O_RDWR));
    for (const ChosenPart& part : parts_)
      if (part.record->location != 0) TRY_VOID(copy_part(part, file.fd));
    if (node.stat.size != object.metadata.size)
      TRY_VOID(files_.send(Ftruncate{.fd = file.fd, .offset = object.metadata.size}));
    return publish(upload_.bucket(), upload_.key(), file, object);
  }

  static bool has_range(const Node& file, ByteRange range) {
    return file.stat.is_regular() &&
           (range.bytes == 0 || file.stat.size >= range.offset + range.bytes);
  }

  Result<Void> copy_part(const ChosenPart& part, const FdPtr& target) {
    const std::uint64_t location = part.record->location;
    const ByteRange range{location == 0 ? (part.number - 1) * layout_.part_bytes : 0,
                          part.record->bytes};
    const std::string name =
        location == 0 ? upload_.data_file_name() : upload_.file_name(part.number, location);
    TRY(const std::optional<Node> source, files_.find(directory_, name));
    if (!source || !has_range(*source, range)) return part_lost(part);
    TRY(const FdPtr fd, files_.open(source->inode, O_RDONLY));
    return transfer(file_blocks(budget_, files_, fd, range), nullptr,
                    file_writer(files_, target, part.offset));
  }

  const Upload& upload_;
  const Files& files_;
  const MemoryBudget& budget_;
  const ChosenParts& parts_;
  InodePtr directory_;
  DataFileRecord layout_;
};

/// Returns the object that an earlier request has made of this upload, if any.
Result<std::optional<NewObject>> earlier_result(const Bucket& bucket,
                                                const Completion& completion) {
  Result<Object> object = bucket.find_object(completion.key);
  if (!object && code_of(object.error()) != codes::no_such_key)
    return std::unexpected(object.error());
  if (!object || completion.upload_id.empty() || object->metadata.upload_id != completion.upload_id)
    return std::nullopt;
  return NewObject{.metadata = object->metadata,
                   .tags = tags_from_xattr(object->node.xattrs.get_bytes(xattrs::tags)),
                   .version_id = object->metadata.is_versioned ? object->version_id : ""};
}

Result<NewObject> assemble(const Upload& upload, const Bucket& bucket, const MemoryBudget& budget,
                           const Completion& completion) {
  TRY(std::optional<NewObject> earlier, earlier_result(bucket, completion));
  if (earlier) {
    // The upload still exists, so that request may have failed before the name was durable.
    TRY(const std::optional<Node> directory, bucket.find_directory(upload.key().parents()));
    if (directory) TRY_VOID(bucket.files().sync(directory->inode));
    return *std::move(earlier);
  }
  TRY(const Upload::Parts stored, upload.read_parts());
  TRY(const ChosenParts parts, choose_parts(completion, stored));
  TRY(NewObject object, describe_object(upload, completion, parts));
  TRY_VOID(check_destination(bucket, upload.key(), object.condition));
  TRY_VOID(Assembly(upload, bucket.files(), budget, parts).publish_as(object, stored));
  return object;
}

}  // namespace

Result<NewObject> complete_upload(const Bucket& bucket, const MemoryBudget& budget,
                                  const Completion& completion) {
  std::optional<NewObject> object;
  const Result<Void> outcome = Upload::with(
      bucket, completion.upload_id, completion.key, [&](const Upload& upload) -> Result<Void> {
        TRY(object, assemble(upload, bucket, budget, completion));
        if (const Result<Void> removed = upload.remove(); !removed)
          bucket.files().log().warning("the completed upload {} stays until it expires: {}",
                                       upload.id(), describe(removed.error()));
        return Void{};
      });
  if (!outcome && code_of(outcome.error()) == codes::no_such_upload) {
    TRY(object, earlier_result(bucket, completion));
  }
  if (object) return *std::move(object);
  return std::unexpected(outcome.error());
}

}  // namespace ashlar::s3

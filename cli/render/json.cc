// XML has no types, so tables in this file say which elements are arrays, numbers and booleans.
#include "cli/render/json.h"

#include <libxml/parser.h>
#include <libxml/tree.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <nlohmann/json.hpp>

#include "core/name_text.h"
#include "protocol/json/bytes.h"

namespace ashlar::cli {
namespace {

using Ordered = nlohmann::ordered_json;  // members as in the document

/// An element that may come several times, by its path below the root.
struct List {
  std::string_view path;
  /// If this sibling is present, the document is a summary and omits the list.
  std::string_view unless = {};
};

constexpr List lists[] = {
    {"option"},  // of volume set help-xml, which has no envelope
    {"console/node"},
    {"console/token"},
    {"dropped/option"},
    {"doctor/checks/check"},
    {"geoRep/accepting"},
    {"geoRep/volume"},
    {"geoRep/volume/sessions/session"},
    {"geoRep/volume/sessions/session/pair"},
    {"healInfo/bricks/brick"},
    {"healInfo/bricks/brick/file", "totalNumberOfEntries"},
    {"healProgress/set"},
    {"peerLabels/peer"},
    {"peerStatus/peer"},
    {"peerStatus/peer/hostnames/hostname"},
    {"snapConfig/volumeConfig/volume", "name"},
    {"snapDelete/snapshots/snapshot"},
    {"snapInfo/snapshots/snapshot"},
    {"snapList/snapshot"},
    {"snapSchedule/schedule"},
    {"snapSchedule/schedule/keep"},
    {"snapStatus/snapshots/snapshot"},
    {"snapStatus/snapshots/snapshot/volume/brick"},
    {"volBitrot/node"},
    {"volBitrot/node/brick"},
    {"volBitrot/node/brick/file"},
    {"volClassRun/node"},
    {"volClassRun/remaining/group"},
    {"volClassRun/remaining/group/path"},
    {"volClasses/class"},
    {"volClasses/class/brick"},
    {"volClasses/directory"},
    {"volClasses/rule"},
    {"volGetopts/Opt"},
    {"volInfo/volumes/volume"},
    {"volInfo/volumes/volume/bricks/brick"},
    {"volInfo/volumes/volume/options/option"},
    {"volList/volume"},
    {"volProfile/brick"},
    {"volProfile/brick/cumulativeStats/blockStats/block"},
    {"volProfile/brick/cumulativeStats/fopStats/fop"},
    {"volProfile/brick/intervalStats/blockStats/block"},
    {"volProfile/brick/intervalStats/fopStats/fop"},
    {"volQos/rule"},
    {"volQos/silentBrick"},
    {"volProvisioners/provisioner"},
    {"volQuota/limit"},
    {"volRebalance/node"},
    {"volRebalance/remaining/group"},
    {"volRebalance/remaining/group/path"},
    {"volRemoveBrick/node"},
    {"volRemoveBrick/remaining/group"},
    {"volRemoveBrick/remaining/group/path"},
    {"volS3Keys/key"},
    {"volS3Keys/key/groups/gid"},
    {"volS3Status/gateway"},
    {"volSpare/offline"},
    {"volSpare/spare"},
    {"volStatus/volumes/volume"},
    {"volStatus/volumes/volume/node"},
    {"volStatus/volumes/volume/node/callpoolStatus/callStack"},
    {"volStatus/volumes/volume/node/callpoolStatus/callStack/callFrame"},
    {"volStatus/volumes/volume/node/clientsStatus/client"},
    {"volStatus/volumes/volume/node/fdStatus/connection"},
    {"volStatus/volumes/volume/node/fdStatus/connection/fdTable/fd"},
    {"volStatus/volumes/volume/node/inodeStatus/connection"},
    {"volStatus/volumes/volume/node/memStatus/mempool/pool"},
    {"volStatus/volumes/volume/tasks/task"},
    {"volStatus/volumes/volume/tasks/task/params/brick"},
    {"volTop/brick"},
    {"volTop/brick/file"},
};

// Numeric elements, sorted. A value that is not a number ("Connected") stays a string.
constexpr auto numbers = std::to_array<std::string_view>({
    "activeSize",
    "arbiterCount",
    "arena",
    "atRisk",
    "avail_space",
    "available",
    "avgLatency",
    "bandwidth",
    "blockSize",
    "brickCount",
    "bytes",
    "bytesPerSecond",
    "bytesRead",
    "bytesWrite",
    "bytes_sent",
    "clientCount",
    "connections",
    "count",
    "currentOpen",
    "data",
    "delayedPercent",
    "dir_count",
    "disperseCount",
    "distCount",
    "duration",
    "effectiveHardLimit",
    "entry",
    "errorCount",
    "failures",
    "file_count",
    "files",
    "filesPerSecond",
    "filesWithoutChecksums",
    "firstFree",
    "flags",
    "fordblks",
    "frameCount",
    "fsmblks",
    "gid",
    "hardLimit",
    "hard_limit",
    "hblkhd",
    "hblks",
    "hits",
    "index",
    "inodeSize",
    "inodesFree",
    "inodesTotal",
    "intervalSeconds",
    "iops",
    "keepcost",
    "lag_seconds",
    "largerThanBytes",
    "lookups",
    "lruSize",
    "maxFds",
    "maxLatency",
    "maxOpen",
    "members",
    "meta",
    "minLatency",
    "newHardLimit",
    "newSoftLimit",
    "nodeCount",
    "numberOfEntries",
    "numberOfEntriesInHealPending",
    "numberOfEntriesInSplitBrain",
    "numberOfEntriesPossiblyHealing",
    "olderThanSeconds",
    "op",
    "opErrno",
    "opRet",
    "opVersion",
    "optCount",
    "ordblks",
    "percentDone",
    "pid",
    "port",
    "problems",
    "profileOp",
    "purgeSize",
    "rdma",
    "reads",
    "redundancyCount",
    "refCount",
    "repairedBlocks",
    "replicaCount",
    "runtime",
    "scan_percent",
    "scrubbedFiles",
    "secondsLeft",
    "size",
    "sizeFree",
    "sizeTotal",
    "skipped",
    "smblks",
    "snapCount",
    "snapRemaining",
    "snapshotCount",
    "softLimit",
    "soft_limit_value",
    "spareAfter",
    "state",
    "status",
    "tcp",
    "throughput",
    "timeLeft",
    "timeTaken",
    "topOp",
    "totalNumberOfEntries",
    "totalRead",
    "totalWrite",
    "transport",
    "type",
    "uid",
    "unique",
    "until",
    "uordblks",
    "used_space",
    "usmblks",
    "volCount",
    "warnings",
    "weight",
    "writes",
});
static_assert(std::ranges::is_sorted(numbers));

constexpr std::string_view booleans[] = {"connected", "createBuckets", "enabled",   "isArbiter",
                                         "isDryRun",  "isLowerBound",  "isRemoved", "maintenance",
                                         "online",    "readOnly"};
// Strings that become null when they are unknown, as for an offline brick.
constexpr std::string_view optional_texts[] = {"hostUuid", "lastScrubTime", "lastSnapshotTime",
                                               "maxOpenTime"};
// Elements that become an object even when they are empty.
constexpr std::string_view objects[] = {"callFrame", "connection", "uuidGenerate", "uuidReset"};
// The member for the text of an element that also has attributes. Only files are such elements.
constexpr const char* text_member = "path";

template <class Names>
bool is_among(const Names& names, std::string_view name) {
  return std::ranges::find(names, name) != std::end(names);
}

template <class Number>
bool read_number(std::string_view text, Ordered& into) {
  Number number{};
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size()) return false;
  into = number;
  return true;
}

Ordered leaf(std::string_view name, std::string text) {
  const bool is_number = std::ranges::binary_search(numbers, name);
  const bool is_unknown = text == "N/A" || text == "-";
  if (is_unknown && (is_number || is_among(optional_texts, name))) return nullptr;
  if (is_among(booleans, name) && (text == "0" || text == "1")) return text == "1";
  Ordered value;
  if (is_number && (read_number<std::int64_t>(text, value) ||
                    read_number<std::uint64_t>(text, value) || read_number<double>(text, value)))
    return value;
  return text;
}

std::string_view text_of(const xmlChar* text) {
  return text == nullptr ? "" : reinterpret_cast<const char*>(text);
}

std::string content_of(const xmlNode* node) {
  const std::unique_ptr<xmlChar, void (*)(void*)> content(xmlNodeGetContent(node), xmlFree);
  return name_text::from_unicode(text_of(content.get()));
}

bool has_elements(const xmlNode* node) {
  for (const xmlNode* child = node->children; child != nullptr; child = child->next)
    if (child->type == XML_ELEMENT_NODE) return true;
  return false;
}

/// Adds an empty array for each list that the element at `path` can contain but does not.
void add_empty_lists(const std::string& path, Ordered& object) {
  const std::string prefix = path.empty() ? path : path + "/";
  for (const List& list : lists) {
    if (!list.path.starts_with(prefix)) continue;
    const std::string name(list.path.substr(prefix.size()));
    const bool is_below = name.find('/') == std::string::npos && (!path.empty() || object.empty());
    const bool is_reported = list.unless.empty() || !object.contains(std::string(list.unless));
    if (is_below && is_reported && !object.contains(name)) object[name] = Ordered::array();
  }
}

// Recursion is safe: the documents are our own and only a few levels deep.
Ordered value_of(const xmlNode* node, const std::string& path) {  // NOLINT(misc-no-recursion)
  const std::string_view name = text_of(node->name);
  Ordered object = Ordered::object();
  for (const xmlAttr* one = node->properties; one != nullptr; one = one->next) {
    const std::string_view value = one->children == nullptr ? "" : text_of(one->children->content);
    object[std::string(text_of(one->name))] =
        leaf(text_of(one->name), name_text::from_unicode(value));
  }
  for (const xmlNode* child = node->children; child != nullptr; child = child->next) {
    if (child->type != XML_ELEMENT_NODE) continue;
    const std::string key(text_of(child->name));
    std::string child_path = path;
    if (!path.empty()) child_path += '/';
    child_path += key;
    Ordered value = value_of(child, child_path);
    const bool is_list = std::ranges::find(lists, child_path, &List::path) != std::end(lists);
    if (is_list)
      object[key].push_back(std::move(value));
    else
      object[key] = std::move(value);
  }
  add_empty_lists(path, object);
  if (has_elements(node) || (object.empty() && is_among(objects, name))) return object;
  if (object.empty()) return leaf(name, content_of(node));
  if (const std::string text = content_of(node); !text.empty()) object[text_member] = text;
  return object;
}

std::string print(const Ordered& document) { return json_bytes::print(document, 2) + "\n"; }

Ordered envelope(int op_ret, int op_errno, std::string_view reason) {
  return {{"opRet", op_ret}, {"opErrno", op_errno}, {"opErrstr", reason}};
}

std::string trimmed(std::string text) {
  const auto is_blank = [](char c) { return c == '\n' || c == ' '; };
  while (!text.empty() && is_blank(text.back())) text.pop_back();
  return text;
}

}  // namespace

std::string json_of_xml(std::string_view xml) {
  const std::unique_ptr<xmlDoc, void (*)(xmlDocPtr)> document(
      xmlReadMemory(xml.data(), static_cast<int>(xml.size()), nullptr, nullptr,
                    XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING | XML_PARSE_HUGE),
      xmlFreeDoc);
  const xmlNode* root = document == nullptr ? nullptr : xmlDocGetRootElement(document.get());
  return root == nullptr ? "" : print(value_of(root, ""));
}

Output as_json(const Reply& reply, Output shown) {
  if (reply.op_ret != 0 && shown.exit_code == 0) {
    const int code = -reply.op_ret & 0xff;
    shown.exit_code = code == 0 ? 1 : code;
  }
  std::string json = shown.out.starts_with("<?xml") ? json_of_xml(shown.out) : "";
  if (json.empty()) {
    const std::string text = trimmed(shown.out + shown.err);
    const bool has_failed = reply.op_ret != 0 || shown.exit_code != 0;
    const std::string& reason = reply.op_errstr.empty() && has_failed ? text : reply.op_errstr;
    Ordered document = envelope(has_failed ? -1 : 0, reply.op_errno, reason);
    document["output"] = text;
    json = print(document);
    shown.err.clear();
  }
  return {.out = std::move(json), .err = std::move(shown.err), .exit_code = shown.exit_code};
}

std::string json_failure(int op_errno, std::string_view reason) {
  return print(envelope(-1, op_errno, reason));
}

}  // namespace ashlar::cli

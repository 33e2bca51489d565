// Accumulates the counters of debug/io-stats, and formats them as text and as JSON.
#include "tally.h"

#include <fmt/format.h>

namespace ashlar {
namespace {

template <class... F>
constexpr std::array<std::string_view, counted_fops> names_of(FopList<F...>) {
  return {F::name..., "forget", "release", "releasedir"};
}
constexpr auto names = names_of(AllFops{});

}  // namespace

void Tally::count(std::size_t fop, Nanos latency) {
  Line& line = fops_[fop];
  const auto ns = static_cast<std::uint64_t>(latency.count());
  line.min_ns = line.total_ns == 0 ? ns : std::min(line.min_ns, ns);
  line.max_ns = std::max(line.max_ns, ns);
  line.total_ns += ns;
  ++line.hits;
}

IoProfile Tally::profile() const {
  IoProfile profile;
  profile.read_bytes = read_bytes_;
  profile.written_bytes = written_bytes_;
  profile.reads = reads_;
  profile.writes = writes_;
  for (std::size_t i = 0; i < counted_fops; ++i)
    if (fops_[i].hits > 0)
      profile.fops.push_back({.name = counted_name(i),
                              .hits = fops_[i].hits,
                              .latency_total_ns = fops_[i].total_ns,
                              .latency_min_ns = fops_[i].min_ns,
                              .latency_max_ns = fops_[i].max_ns});
  return profile;
}

void TopList::record(const Gfid& gfid, double value, FileTime time) {
  if (entries_.size() == entries_max && value <= smallest_) return;
  auto entry = std::ranges::find(entries_, gfid, &TopEntry::gfid);
  if (entry == entries_.end()) {
    if (entries_.size() < entries_max) {
      entries_.push_back({});
      entry = entries_.end() - 1;
    } else {
      entry = std::ranges::min_element(entries_, {}, &TopEntry::value);
    }
    *entry = {.gfid = gfid, .value = value, .time = time};
  } else if (value > entry->value) {
    entry->value = value;
    entry->time = time;
  }
  smallest_ = std::ranges::min_element(entries_, {}, &TopEntry::value)->value;
}

std::vector<TopEntry> TopList::first(std::size_t count) const {
  std::vector<TopEntry> sorted = entries_;
  std::ranges::stable_sort(sorted, std::greater{}, &TopEntry::value);
  if (sorted.size() > count) sorted.resize(count);
  return sorted;
}

std::string counted_name(std::size_t index) {
  std::string name(names[index]);
  std::ranges::transform(name, name.begin(), [](unsigned char c) { return std::toupper(c); });
  return name;
}

std::string profile_text(std::string_view title, const IoProfile& profile) {
  std::string text = fmt::format(
      "=== {} stats ===\n      Duration : {} secs\n     BytesRead : {}\n"
      "  BytesWritten : {}\n\nBlock Size            Read Count      Write Count\n",
      title, profile.duration_s, profile.read_bytes, profile.written_bytes);
  for (std::size_t i = 0; i < IoProfile::block_kinds; ++i)
    if (profile.reads[i] || profile.writes[i])
      text += fmt::format("{:>10}+ {:>20} {:>16}\n", std::uint64_t{1} << i, profile.reads[i],
                          profile.writes[i]);
  text += fmt::format("\n{:<16} {:>10} {:>18} {:>18} {:>18}\n", "Fop", "Call Count", "Avg-Latency",
                      "Min-Latency", "Max-Latency");
  for (const FopProfile& fop : profile.fops)
    text += fmt::format("{:<16} {:>10} {:>15.2f} ns {:>15} ns {:>15} ns\n", fop.name, fop.hits,
                        fop.latency_average_ns(), fop.latency_min_ns, fop.latency_max_ns);
  return text + '\n';
}

namespace {

// Names and numbers only: nothing here needs escaping.
std::string json_of(const IoProfile& profile) {
  std::string text = fmt::format(R"({{"duration":{},"read_bytes":{},"written_bytes":{},"blocks":[)",
                                 profile.duration_s, profile.read_bytes, profile.written_bytes);
  std::string_view comma = "";
  for (std::size_t i = 0; i < IoProfile::block_kinds; ++i) {
    if (!profile.reads[i] && !profile.writes[i]) continue;
    text += fmt::format(R"({}{{"size":{},"reads":{},"writes":{}}})", comma, std::uint64_t{1} << i,
                        profile.reads[i], profile.writes[i]);
    comma = ",";
  }
  text += R"(],"fops":{)";
  comma = "";
  for (const FopProfile& fop : profile.fops) {
    text += fmt::format(R"({}"{}":{{"hits":{},"avg_ns":{:.2f},"min_ns":{},"max_ns":{}}})", comma,
                        fop.name, fop.hits, fop.latency_average_ns(), fop.latency_min_ns,
                        fop.latency_max_ns);
    comma = ",";
  }
  return text + "}}";
}

}  // namespace

std::string profile_json(const IoProfile& cumulative, const IoProfile& interval) {
  return fmt::format("{{\"cumulative\":{},\"interval\":{}}}\n", json_of(cumulative),
                     json_of(interval));
}

}  // namespace ashlar

// Encodes and decodes the statistics of a self-heal daemon's crawls.
#include "protocol/heal.h"

#include <fmt/format.h>

#include <sstream>

namespace ashlar {

std::string encode(const std::list<HealCrawl>& crawls) {
  std::string text;
  for (const HealCrawl& crawl : crawls)
    text += fmt::format("{:d} {:d} {} {} {} {} {}\n", crawl.is_full, crawl.is_running,
                        crawl.start_s, crawl.end_s, crawl.healed, crawl.split_brain, crawl.failed);
  return text;
}

std::list<HealCrawl> decode_crawls(std::string_view text) {
  std::list<HealCrawl> crawls;
  std::istringstream in{std::string(text)};
  HealCrawl crawl;
  while (in >> crawl.is_full >> crawl.is_running >> crawl.start_s >> crawl.end_s >> crawl.healed >>
         crawl.split_brain >> crawl.failed)
    crawls.push_back(crawl);
  return crawls;
}

}  // namespace ashlar

#include "xlators/mount/fuse/cache/page_version.h"

#include <gtest/gtest.h>

namespace ashlar::fuse {
namespace {

Iatt version(std::int64_t ctime_s, std::int64_t mtime_s, std::uint64_t size = 5) {
  Iatt stat;
  stat.ctime.sec = ctime_s;
  stat.mtime.sec = mtime_s;
  stat.size = size;
  return stat;
}

/// The kernel has read its pages from version(50, 50).
PageVersion current_pages() {
  PageVersion pages;
  pages.observe(version(50, 50));
  EXPECT_FALSE(pages.are_pages_current()) << "they may be of what was there before";
  pages.pages_dropped(pages.number());
  return pages;
}

TEST(PageVersion, PagesOfAnUnchangedFileStayCurrent) {
  PageVersion pages = current_pages();
  pages.observe(version(50, 50));
  EXPECT_TRUE(pages.are_pages_current());
}

TEST(PageVersion, ANewCtimeMtimeOrSizeIsANewVersion) {
  for (const Iatt& changed : {version(60, 50), version(50, 60), version(50, 50, 6)}) {
    PageVersion pages = current_pages();
    pages.observe(changed);
    EXPECT_FALSE(pages.are_pages_current());
  }
}

TEST(PageVersion, AnOwnChangeIsANewVersion) {
  PageVersion pages = current_pages();
  pages.outdated(Nanos(7));
  EXPECT_FALSE(pages.are_pages_current());
  EXPECT_TRUE(pages.is_outdated_since(Nanos(7)));
  EXPECT_FALSE(pages.is_outdated_since(Nanos(8)));
}

TEST(PageVersion, ADropThatAChangeOvertakesDoesNotCount) {
  PageVersion pages = current_pages();
  const std::uint64_t began = pages.number();
  pages.observe(version(60, 60));
  pages.pages_dropped(began);
  EXPECT_FALSE(pages.are_pages_current());
}

TEST(PageVersion, ARecentOrFutureChangeIsNotSettled) {
  const PageVersion pages = current_pages();
  EXPECT_FALSE(pages.is_stable({.sec = 10}));
  EXPECT_FALSE(pages.is_stable({.sec = 52}));
  EXPECT_TRUE(pages.is_stable({.sec = 53}));
}

}  // namespace
}  // namespace ashlar::fuse

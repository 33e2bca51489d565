#include "protocol/local_file.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

namespace ashlar {
namespace {

/// An open file of this process, as a brick would name it.
class NearFileTest : public testing::Test {
 public:
  NearFileTest() {
    struct stat st{};
    ::fstat(fd, &st);
    file = {.pid = ::getpid(), .descriptor = fd, .device = st.st_dev, .ino = st.st_ino};
  }
  ~NearFileTest() override { ::close(fd); }

  const int fd = ::open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
  LocalFile file;
};

TEST_F(NearFileTest, IsOpenedForReadingThroughItsText) {
  const auto told = LocalFile::parse(file.text());
  ASSERT_TRUE(told);
  const Result<int> opened = told->open(O_RDWR);
  ASSERT_TRUE(opened) << describe(opened.error());
  char magic[4];
  EXPECT_EQ(::pread(*opened, magic, sizeof magic, 0), 4);
  EXPECT_EQ(std::string_view(magic, 4), "\177ELF");
  EXPECT_EQ(::fcntl(*opened, F_GETFL) & O_ACCMODE, O_RDONLY);
  ::close(*opened);
}

TEST_F(NearFileTest, AnotherFileUnderTheNumberIsRefused) {
  ++file.ino;
  EXPECT_EQ(file.open(0).error(), Errno::stale);
  file.descriptor = 1 << 20;
  EXPECT_EQ(file.open(0).error(), Errno::noent);
}

TEST_F(NearFileTest, BrokenTextsAreRefused) {
  for (const char* text : {"", "1", "1 2 3", "1 2 3 4 5", "x 2 3 4", "0 2 3 4", "-1 2 3 4",
                           "1 -2 3 4", "99999999999 2 3 4", "1 2 3 4x", "1 2 -3 4"})
    EXPECT_FALSE(LocalFile::parse(text)) << text;
}

}  // namespace
}  // namespace ashlar

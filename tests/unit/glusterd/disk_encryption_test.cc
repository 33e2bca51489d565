// The recognition of dm-crypt below a file system, on imitations of sysfs.
#include "glusterd/services/disk_encryption.h"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace ashlar::glusterd {
namespace {

class DiskEncryption : public testing::Test {
 public:
  void SetUp() override {
    std::string pattern = testing::TempDir() + "sysfs.XXXXXX";
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    sysfs = pattern;
  }
  void TearDown() override { std::filesystem::remove_all(sysfs); }

  /// name  "DISK/PARTITION" for a partition
  void device(const std::string& name, const std::vector<std::string>& slaves = {},
              const std::string& dm_uuid = {}) const {
    const std::filesystem::path path = sysfs / "devices" / name;
    if (name.contains('/')) {
      std::filesystem::create_directories(path);
      std::ofstream(path / "partition") << "1\n";
      return;
    }
    link(path / "slaves", slaves);
    if (dm_uuid.empty()) return;
    std::filesystem::create_directories(path / "dm");
    std::ofstream(path / "dm/uuid") << dm_uuid << '\n';
  }
  void link(const std::filesystem::path& directory, const std::vector<std::string>& names) const {
    std::filesystem::create_directories(directory);
    for (const std::filesystem::path name : names)
      std::filesystem::create_symlink(sysfs / "devices" / name, directory / name.filename());
  }
  static std::string text_of(const Outcome<Void>& checked) {
    return checked ? "encrypted" : checked.error().text;
  }
  std::string verdict(const std::string& name) const {
    std::filesystem::create_directories(sysfs / "dev/block");
    std::filesystem::remove(sysfs / "dev/block/253:7");
    std::filesystem::create_symlink(sysfs / "devices" / name, sysfs / "dev/block/253:7");
    return text_of(check_encrypted_device(sysfs, "253:7"));
  }

  std::filesystem::path sysfs;
};

TEST_F(DiskEncryption, LvmOnLuksIsEncryptedButThePartitionBelowIsNot) {
  device("sda");
  device("sda/sda2");
  device("dm-0", {"sda/sda2"}, "CRYPT-LUKS2-0123-disk");
  device("dm-1", {"dm-0"}, "LVM-abc");
  EXPECT_EQ(verdict("dm-1"), "encrypted");
  EXPECT_EQ(verdict("sda/sda2"), "the device sda2 is not encrypted");
}

TEST_F(DiskEncryption, LuksOnRaidIsEncrypted) {
  device("sda");
  device("sdb");
  device("md0", {"sda", "sdb"});
  device("dm-0", {"md0"}, "CRYPT-LUKS1-0123-disk");
  EXPECT_EQ(verdict("dm-0"), "encrypted");
}

TEST_F(DiskEncryption, APartitionOfARaidOnDmCryptIsEncrypted) {
  device("dm-0", {}, "CRYPT-LUKS2-0123-one");
  device("dm-1", {}, "CRYPT-PLAIN-two");
  device("md0", {"dm-0", "dm-1"});
  device("md0/md0p1");
  EXPECT_EQ(verdict("md0/md0p1"), "encrypted");
}

TEST_F(DiskEncryption, OnePlainDiskSpoilsALogicalVolume) {
  device("sda");
  device("sdb");
  device("dm-0", {"sda"}, "CRYPT-LUKS2-0123-disk");
  device("dm-1", {"dm-0", "sdb"}, "LVM-abc");
  EXPECT_EQ(verdict("dm-1"), "the device sdb is not encrypted");
}

TEST_F(DiskEncryption, IntegrityAloneIsNotEncryption) {
  device("sda");
  device("dm-0", {"sda"}, "CRYPT-INTEGRITY-disk");
  EXPECT_EQ(verdict("dm-0"), "the device sda is not encrypted");
}

TEST_F(DiskEncryption, WhatCannotBeFollowedIsNotEncrypted) {
  EXPECT_EQ(text_of(check_encrypted_device(sysfs, "0:40")),
            "its file system is not on a block device");
  EXPECT_FALSE(check_encrypted_btrfs(sysfs, "unknown"));
  device("dm-0", {"gone"}, "LVM-abc");
  EXPECT_TRUE(verdict("dm-0").contains("cannot be read"));
}

TEST_F(DiskEncryption, BtrfsNeedsEncryptionBelowEachOfItsDevices) {
  device("dm-0", {}, "CRYPT-LUKS2-0123-one");
  device("dm-1", {}, "CRYPT-LUKS2-4567-two");
  device("sdc");
  link(sysfs / "fs/btrfs/id/devices", {"dm-0", "dm-1"});
  EXPECT_EQ(text_of(check_encrypted_btrfs(sysfs, "id")), "encrypted");
  link(sysfs / "fs/btrfs/id/devices", {"sdc"});
  EXPECT_EQ(text_of(check_encrypted_btrfs(sysfs, "id")), "the device sdc is not encrypted");
}

}  // namespace
}  // namespace ashlar::glusterd
